#pragma once
/// What a run with a resume file establishes about a cluster before it writes: the outcome of the
/// last commit, that the target has what was committed, and that no later run has used the id.
///
/// The coordinator keeps only an id's latest epoch, and with it the transaction timeout that was
/// asked for. That timeout therefore carries the number of commits before the epoch, so that a
/// client which may only write can still tell a kill from an outdated file. The protocol does not
/// promise that, so a file gets a count only after the coordinator was seen to replace a timeout.

#include <optional>

#include "backend/kafka/sender.h"
#include "backend/kafka/target_log.h"
#include "backend/resume/resume_file.h"
#include "client/cluster/native_transactions.h"

namespace spool {

/// The transaction timeout of the epoch that follows so many commits.
[[nodiscard]] std::int32_t timeout_after(std::int64_t commits);

/// For one thread. Borrows everything.
class ResumeChecks {
 public:
  /// `coordinator` is null where only librdkafka can connect.
  ResumeChecks(ResumeFile& file, TargetLog& log, remote::NativeTransactions* coordinator)
      : file_(file), log_(log), coordinator_(coordinator) {}

  /// Whether the pending transaction was committed, if the coordinator can tell.
  [[nodiscard]] Result<std::optional<bool>> ask_coordinator();
  /// The same from the target, or else from the user. The transaction must have ended.
  [[nodiscard]] Result<bool> read_outcome();
  /// Errc::kConflict if the topic has lost committed records.
  [[nodiscard]] Result<void> check_topic(const TopicInfo& topic);
  /// After all topics, and just before a new epoch is taken. Errc::kConflict if the id has commits
  /// that the file lacks.
  [[nodiscard]] Result<void> check_newest();
  /// After that epoch is taken: the same for a commit in between, whose count the epoch has
  /// replaced. Errc::kProducerLost if committed records are aborted by now. Moves the file's ends
  /// to those of the logs.
  [[nodiscard]] Result<void> check_overtaken(const kafka::TxnProducer& taken);
  /// Whether a partition has kept what was committed and what was sent since, although its leader
  /// epoch has changed. `sent_under` is the oldest epoch that may have taken the latter.
  [[nodiscard]] Result<bool> survived(const TopicPartition& at,
                                      const TargetProgress::End& committed,
                                      const TargetProgress::End& sent, Epoch sent_under);
  /// Before a checkpoint replaces the witnesses of the last one. Errc::kProducerLost if the target
  /// has lost one of them while this run was disconnected.
  [[nodiscard]] Result<void> check_after_outage();
  /// Before a first count of commits: makes sure that its timeout differs from the coordinator's.
  [[nodiscard]] Result<void> prepare_to_count();
  /// Whether a later check_newest() can detect another process with a copy of the file.
  [[nodiscard]] bool detects_copies() const { return described_; }
  [[nodiscard]] Result<std::optional<remote::NativeTransactions::Latest>> describe();

 private:
  using Latest = remote::NativeTransactions::Latest;

  [[nodiscard]] std::optional<std::int64_t> unknown_commits(const Latest& latest) const;
  [[nodiscard]] Result<std::string> loss_in(const TopicPartition& at,
                                            const TargetProgress::End& end, Offset start,
                                            const TargetProgress::End& now, Offset stable,
                                            const UnseenRestores& unseen = {});
  [[nodiscard]] Result<std::map<TopicPartition, Offset>> expect_witnesses(
      const std::vector<TopicPartition>& partitions);
  [[nodiscard]] Result<void> check_witnesses(const std::map<TopicPartition, Offset>& ends);
  [[nodiscard]] std::vector<TopicPartition> partitions() const;
  [[nodiscard]] Result<void> search_later_commits(bool thorough);
  [[nodiscard]] Result<void> search_directory_run(const std::map<TopicPartition, Offset>& stable);

  ResumeFile& file_;
  TargetLog& log_;
  remote::NativeTransactions* const coordinator_;
  std::map<TopicPartition, TargetProgress::End> ends_;  ///< as check_topic() found them
  /// The ends of the partitions where an open transaction hid the outcome of the witness.
  std::map<TopicPartition, Offset> unstable_;
  std::map<TopicPartition, Offset> starts_;
  std::map<TopicPartition, Offset> checked_;  ///< no commit below these is unknown
  std::optional<Latest> latest_;              ///< as check_newest() found it
  bool moved_away_ = false;                   ///< a run in the directory has retired the id
  bool may_read_ = true;                      ///< until the cluster denies it
  bool described_ = false;
};

}  // namespace spool
