#pragma once
/// The Producer of `produce --resume`. It writes to one topic through a ReplayTarget, and shares
/// replay's checkpoints (resume_file.h): each input file is a source, and its records are counted.
///
/// After a kill the caller sends again all that followed the last checkpoint. It must send the same
/// records in the same order; those that the target has already are dropped here.

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "backend/producer.h"
#include "backend/replay_target.h"

namespace spool {

class ResumingProducer final : public Producer {
 public:
  /// Waits while another process uses the state file at `path`.
  [[nodiscard]] static Result<std::unique_ptr<ResumingProducer>> open(
      Backend& backend, const ProducerOptions& options, const std::string& path);
  ~ResumingProducer() override;

  /// Of the last checkpoint of the previous run.
  [[nodiscard]] const std::vector<std::string>& notes() const { return book_->progress().notes; }
  /// Whether that run was killed, or failed.
  [[nodiscard]] bool interrupted() const { return interrupted_; }

  // The rest requires that the topic is open.

  /// Makes a source known. A checkpoint must be saved between this and its first record.
  [[nodiscard]] Result<void> add_source(std::int32_t source);
  /// The records that follow are the next ones of this source.
  void select(std::int32_t source);
  /// Whether the target has records of the source that have not been sent again yet.
  [[nodiscard]] bool is_ahead(std::int32_t source) const;
  /// Those records will never be sent again.
  void abandon(std::int32_t source);

  enum class Save : std::uint8_t {
    kBeside,  ///< may complete in the background
    kNow,
    kLast,
  };
  /// Saves `notes` once all that was sent is durable; they must describe exactly that.
  [[nodiscard]] Result<void> checkpoint(std::vector<std::string> notes, Save save);
  /// Whether the amount sent calls for a checkpoint, whatever the time.
  [[nodiscard]] bool wants_checkpoint();

  int wake_fd() const override { return -1; }
  void poll() override {}
  bool flush() override;
  bool failed() override { return !status_; }
  /// Requires a checkpoint with Save::kLast, unless something failed.
  Result<void> finish() override { return status_; }
  std::string_view doubt() const override;
  Result<void> commit_transaction(const TransactionOffsets* offsets) override;
  void discard() override {}
  Result<bool> settle() override { return false; }
  Result<void> abort_transaction() override { return {}; }
  Result<void> close() override;

 private:
  class Topic;
  struct Source {
    std::size_t number = 0;  ///< in the book
    Offset next;
    Offset saved;
  };

  ResumingProducer(Backend& backend, const ProducerOptions& options, std::string path);
  Result<TopicInfo> find_topic(const std::string& name) override;
  Result<TopicInfo> create_topic(const std::string& name) override;
  Result<TopicProducer*> add_topic(const TopicInfo& topic) override;
  /// Keeps the first error.
  bool note(const Result<void>& done);

  Backend& backend_;
  const std::string path_;
  const bool directory_;
  std::unique_ptr<ReplayTarget> target_;
  std::unique_ptr<ReplayBook> book_;
  std::unique_ptr<Topic> topic_;
  std::map<std::int32_t, Source> sources_;
  std::int64_t sent_ = 0;
  bool interrupted_ = false;
  Result<void> status_;
};

}  // namespace spool
