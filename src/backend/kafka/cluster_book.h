#pragma once
/// What a replay with --resume into a cluster knows of the runs before it. Its records go in
/// transactions, and the file says, before each commit, what it brings: resume_file.h.

#include <memory>
#include <optional>
#include <string>

#include "backend/replay_book.h"
#include "io/fs.h"

namespace spool {

/// What the book asks of the target.
class TransactionalTarget {
 public:
  virtual ~TransactionalTarget() = default;
  [[nodiscard]] virtual const TopicInfo& topic(std::size_t number) const = 0;
  /// Where the records of the open transaction end; empty when there is none.
  [[nodiscard]] virtual Result<std::vector<ReplayProgress::End>> open_ends() = 0;
  /// Records given to it by this run.
  [[nodiscard]] virtual std::int64_t added() const = 0;
};

class ClusterBook final : public ReplayBook {
 public:
  /// Makes the file when it is missing. Waits while another replay uses it.
  [[nodiscard]] static Result<std::unique_ptr<ClusterBook>> open(Fs& fs, const std::string& path,
                                                                 ResumeKind kind,
                                                                 TransactionalTarget& target);

  [[nodiscard]] const std::string& transactional_id() const { return progress_.transactional_id; }
  /// Whether there was a run before.
  [[nodiscard]] bool loaded() const { return loaded_; }
  /// The transaction that the last run may have committed.
  [[nodiscard]] const std::optional<ReplayProgress::Open>& open_transaction() const {
    return progress_.open;
  }
  /// What became of the open transaction.
  void settle(bool committed);
  /// After the last transaction.
  [[nodiscard]] Result<void> save();

  const ReplayProgress& progress() const override { return progress_; }
  void set_notes(std::vector<std::string> notes) override { notes_ = std::move(notes); }
  void accept_new_topics() override { progress_.accepts_new_topics = true; }
  std::optional<Offset> found(std::size_t) const override { return std::nullopt; }
  std::optional<Offset> known(const std::string& topic, PartitionId partition) override;
  Result<std::size_t> add_source(const TopicInfo& topic, PartitionId partition,
                                 Offset start) override;
  Result<PartitionRule> add_target(std::size_t number, const PartitionRule& wanted) override;
  bool has(std::size_t, const std::string&, PartitionId, Offset) const override { return false; }
  std::int64_t producer_id(std::size_t) const override { return -1; }
  bool must_save(std::size_t, Offset) const override { return false; }
  std::int64_t count() const override { return progress_.count; }
  void note_appended(const std::string&, PartitionId, Offset, std::int64_t) override {}
  /// To be called when all is acknowledged and the transaction, if there is one, is still open.
  std::function<Result<void>()> saving(const Positions& next, bool ended) override;

 private:
  ClusterBook(Fs& fs, std::string path, TransactionalTarget& target)
      : fs_(fs), path_(std::move(path)), target_(target) {}
  [[nodiscard]] Result<void> lock();
  [[nodiscard]] Result<void> note(const Positions& next, bool ended);

  Fs& fs_;
  const std::string path_;
  TransactionalTarget& target_;
  std::unique_ptr<File> file_;  ///< locked; the one that the path names
  ReplayProgress progress_;
  std::vector<std::string> notes_;  ///< for the next save
  std::int64_t count_before_ = 0;   ///< this run
  bool loaded_ = false;
};

}  // namespace spool
