#pragma once
/// Stores the results of `spool consume --to TOPIC` exactly once. One Kafka transaction has the
/// results, the dead letters, the updates of --state and the group's offsets. This is the
/// ProgramOutput of consume, and RunnerSink owns it. It commits through the Subscription (the group
/// membership) and the Committer (which commits offsets in the background).

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "backend/deletion/retention_guard.h"
#include "backend/overlapping_producer.h"
#include "engine/sources/topics/sink.h"
#include "engine/stages/core/program_output.h"
#include "engine/stages/core/program_state.h"

namespace spool {

/// Call resolve_commit() first, and close() last. In between, add() results, and then either
/// commit() and release(), or discard(). With neither --to nor --dead-letter there is no producer,
/// and only release() has work to do. An `id` names an input partition for one assignment, and
/// `positions` maps each id to the next offset to read. One thread uses the class.
///
/// To abandon a transaction is to drop its results, and to read its partitions again from the
/// group's committed offsets, as after a crash. So no result is stored twice, even if it is unknown
/// whether the commit took effect. After a failed commit or abandon(), state() may not be
/// State::kReady. Call resolve_commit() then, before the next add() or commit().
class GroupTransaction final : public ProgramOutput {
 public:
  GroupTransaction(SinkContext& context, Backend& backend);

  State state() const override { return state_; }
  /// Makes state() State::kReady. Returns true only if the last commit was in doubt and turns out
  /// to have taken effect.
  ///
  /// It opens a producer if there is none or the old one is broken, and creates missing topics,
  /// with settings such as max.message.bytes taken from the input topics. For a static group
  /// member, it then aborts any transaction that a killed run has left open.
  Result<bool> resolve_commit() override;
  /// Returns the default topic for the results of an input partition, with the rules for
  /// partitioning them. The default is the last --to topic. The producer first picks up any added
  /// partitions and changed configs of its topics.
  ResultRoute route(int id) override;
  /// Does the same for a result that names its `topic`. Returns nullopt unless a --to
  /// covers that topic.
  Result<std::optional<ResultRoute>> route_to(std::string_view topic, int id) override;
  /// Returns the topic of --dead-letter, or null without that option.
  TopicProducer* dead_letters() override { return dead_letters_; }
  /// Returns the store of --state, or null without that option.
  ProgramState* program_state() override { return program_state_ ? &*program_state_ : nullptr; }
  /// All targets share one value, so that it fits into a commit.
  KeyMismatch key_mismatch(const std::string& /*topic*/) override {
    return subscription_.key_mismatch;
  }
  void raise_key_mismatch(const std::string& /*topic*/, KeyMismatch mismatch) override {
    subscription_.key_mismatch = mismatch;
  }

  Result<void> add(TopicProducer& topic, PartitionId partition,
                   const ProducerRecord& record) override {
    return on_sent(topic.send(partition, record));
  }
  Result<void> add_lines(TopicProducer& topic, PartitionId partition,
                         const ResultLines& lines) override {
    return on_sent(send_lines(topic, partition, lines));
  }
  /// Returns how many bytes of results one transaction can send before it would time out.
  std::size_t partition_count() const override;
  std::size_t bytes_max() const override {
    return producer_ ? producer_->transaction_bytes_max() : SIZE_MAX;
  }
  void discard() override;

  /// Commits the results with `positions` as the group's offsets. With --dry-run it only flushes
  /// the printed records. Besides Commit::kDone, it may return:
  /// - Commit::kLater: repeat the commit, as while the group rebalances.
  /// - Commit::kAbandoned: a partition was lost, or an outage is to be waited out.
  Result<Commit> commit(const InputPositions& positions) override;
  /// Starts sending the results in the background, so that the next transaction can fill meanwhile.
  /// Returns false if nothing was started; the caller then just commits. It always returns false
  /// for a log directory, with --state or --dead-letter, and with a pattern in --to.
  bool send_ahead() override;
  /// Returns whether the results of send_ahead() are still on their way. Call it only after
  /// send_ahead() has returned true, because otherwise `overlapping_` may be null.
  bool is_sending() const override { return overlapping_->is_sending(); }
  /// Returns whether the caller should retry after `error`, as in an outage that is waited out.
  bool outlasts(const Error& error) override;
  /// Abandons the transaction after a failed commit(), and returns true. Returns false, and does
  /// nothing, if consume has reached its record limit (-c) and so would not read the records again.
  bool abandon(const InputPositions& positions) override;
  /// Marks the records below `positions` as done, so that the Committer may commit their offsets.
  void release(const InputPositions& positions) override;
  /// Commits the offsets that release() has marked, without waiting for the Committer's timer.
  Result<void> commit_released() override { return committer_.commit_now(); }
  /// Returns whether release() has marked an offset of the partition that is not committed yet.
  bool has_uncommitted_release(int id) override {
    return !committer_.up_to_date(id, Extent::kTaken);
  }
  /// Returns the offset below which the partition's records are done.
  Offset position(int id) override;
  /// Commits an offset with `text` as its metadata. Returns false while the group rebalances.
  Result<bool> commit_with_metadata(int id, Offset position, const std::string& text) override;
  /// Returns the metadata of the partition's committed offset, or nullopt during an outage.
  Result<std::optional<std::string>> committed_metadata(int id) override;

  /// Closes the producer. It ignores errors, because all results are committed by then.
  void close();

 private:
  [[nodiscard]] Result<void> open();
  [[nodiscard]] Result<std::optional<std::string>> find_compacted_target(Producer& producer);
  [[nodiscard]] Result<void> check_target_name(Producer& producer, const std::string& name);
  [[nodiscard]] Result<void> check_tables(Producer& producer, std::span<const TopicInfo> sources);
  [[nodiscard]] Result<TopicProducer*> open_matching(const std::string& name,
                                                     const std::string& pattern);
  [[nodiscard]] Result<void> check_topic_limits(const std::string& name,
                                                const std::string& pattern);
  [[nodiscard]] ResultRoute route_of(TopicProducer& topic, int id);
  /// Remembers that the producer holds records, and returns the producer's error unless `sent`.
  [[nodiscard]] Result<void> on_sent(bool sent);
  /// Drops the held results, has the partitions of `positions` assigned again, and enters `next`.
  void start_over(const InputPositions& positions, State next);

  SinkContext& context_;
  Subscription& subscription_;
  Committer& committer_;
  Backend& backend_;
  State state_ = State::kReady;
  std::optional<ProgramState> program_state_;
  std::unique_ptr<Producer> producer_;
  OverlappingProducer* overlapping_ = nullptr;  ///< This is `producer_` if that can send ahead.
  TopicProducer* topic_ = nullptr;              ///< This is the last --to, or null.
  /// These are the topics of the other --to options, which a result may name.
  std::map<std::string, TopicProducer*, std::less<>> other_outputs_;
  std::map<std::string, SourceRetention> retentions_;  ///< The key is an input topic.
  TopicSpec output_spec_;                  ///< A topic that matches a pattern is created like this.
  int created_by_patterns_ = 0;            ///< This run has created so many of them.
  std::set<const TopicProducer*> routed_;  ///< Results have named these among `other_outputs_`.
  TopicProducer* dead_letters_ = nullptr;
  bool holds_records_ = false;  ///< The producer may have uncommitted records.
};

}  // namespace spool
