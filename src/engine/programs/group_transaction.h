#pragma once
/// Stores the results of `spool consume --to TOPIC` exactly once. One Kafka transaction has the
/// results, the dead letters, the updates of --state and the group's offsets. This is the
/// ProgramOutput of consume, and RunnerSink owns it. It commits through the Subscription (the group
/// membership) and the Committer (which commits offsets in the background).

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "backend/overlapping_producer.h"
#include "engine/consume/sink.h"
#include "engine/programs/program_output.h"
#include "engine/programs/program_state.h"

namespace spool {

/// Call resolve_commit() first, and close() last. In between, add() results, and then either
/// commit() and release(), or discard(). With neither --to nor --dead-letter there is no producer,
/// and only release() has work to do. One thread uses the class.
///
/// To abandon a transaction is to drop its results, and to read its partitions again from the
/// group's committed offsets, as after a crash. So no result is stored twice, even if it is unknown
/// whether the commit took effect.
class GroupTransaction final : public ProgramOutput {
 public:
  GroupTransaction(SinkContext& context, Backend& backend);

  State state() const override { return state_; }
  /// Opens a producer if there is none or it is broken, and creates missing topics to suit the
  /// input. For a static group member, opening also aborts the transaction that a killed run has
  /// left open. Returns true if the last commit was in doubt and turns out to have taken effect.
  Result<bool> resolve_commit() override;
  /// Returns the target for the results of an input partition, which is the last --to topic. It
  /// first picks up added partitions and changed configs.
  ResultRoute route(int id) override;
  /// Returns the target for a result that names one of the other --to topics, or else nullopt.
  std::optional<ResultRoute> route_to(std::string_view topic, int id) override;
  TopicProducer* dead_letters() override { return dead_letters_; }
  ProgramState* program_state() override { return program_state_ ? &*program_state_ : nullptr; }

  Result<void> add(TopicProducer& topic, PartitionId partition,
                   const ProducerRecord& record) override {
    return on_sent(topic.send(partition, record));
  }
  Result<void> add_lines(TopicProducer& topic, PartitionId partition,
                         const ResultLines& lines) override {
    return on_sent(send_lines(topic, partition, lines));
  }
  std::size_t bytes_max() const override {
    return producer_ ? producer_->transaction_bytes_max() : SIZE_MAX;
  }
  void discard() override;

  /// Commits the results with `positions` as the group's offsets. Returns Commit::kLater while the
  /// group rebalances. Returns Commit::kAbandoned if a partition was lost, or if an outage is to be
  /// waited out. With --dry-run it only flushes the printed records.
  Result<Commit> commit(const InputPositions& positions) override;
  /// Starts sending the results in the background, so that the next transaction can fill meanwhile.
  /// Returns false if it cannot: that needs a cluster, and neither --state nor --dead-letter.
  bool send_ahead() override;
  bool is_sending() const override { return overlapping_->is_sending(); }
  /// Returns whether the caller should retry after `error`, as in an outage that is waited out.
  bool outlasts(const Error& error) override;
  /// Abandons the transaction after a failed commit(). Returns false, and does nothing, once the
  /// command has read as many records as it was asked to.
  bool abandon(const InputPositions& positions) override;
  /// Marks the records below `positions` as done, so that the Committer may commit their offsets.
  void release(const InputPositions& positions) override;
  Result<void> commit_released() override { return committer_.commit_now(); }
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
  TopicProducer* dead_letters_ = nullptr;
  bool holds_records_ = false;  ///< The producer may have uncommitted records.
};

}  // namespace spool
