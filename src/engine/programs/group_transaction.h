#pragma once
/// Stores the results of `spool consume --to TOPIC` exactly once. One Kafka transaction has the
/// results, the dead letters, the updates of --state and the group's offsets. It is the
/// ProgramOutput of consume: RunnerSink owns it, and it commits through the Subscription and the
/// Committer.

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "backend/overlapping_producer.h"
#include "engine/consume/sink.h"
#include "engine/programs/program_output.h"
#include "engine/programs/program_state.h"

namespace spool {

/// Call resolve_commit() first, and close() last. Without --to and --dead-letter it opens no
/// producer, and only hands released offsets to the Committer. One thread uses it.
///
/// When a transaction is abandoned, its partitions are assigned again and restart at the group's
/// committed offsets, as after a crash. So no result is stored twice, even if the outcome is
/// unknown.
class GroupTransaction final : public ProgramOutput {
 public:
  GroupTransaction(SinkContext& context, Backend& backend);

  State state() const override { return state_; }
  /// Opens a producer if there is none or it is broken, and creates missing topics to suit the
  /// input. For a static member, that aborts the open transaction of a killed run. Then it finds
  /// out whether a commit in doubt has taken effect.
  Result<bool> resolve_commit() override;
  /// Also picks up the topic's added partitions and changed configs.
  ResultRoute route(int id) override;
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

  /// Returns Commit::kLater while the group rebalances, and Commit::kAbandoned if a partition was
  /// lost or an outage is to be waited out. With --dry-run it only flushes the printed records.
  Result<Commit> commit(const InputPositions& positions) override;
  /// Works only on a cluster, and without --state and --dead-letter.
  bool send_ahead() override;
  bool is_sending() const override { return overlapping_->is_sending(); }
  bool outlasts(const Error& error) override;
  /// Returns false once the command has read as many records as it was asked to.
  bool abandon(const InputPositions& positions) override;
  void release(const InputPositions& positions) override;
  Result<void> commit_released() override { return committer_.commit_now(); }
  bool has_uncommitted_release(int id) override {
    return !committer_.up_to_date(id, Extent::kTaken);
  }
  Offset position(int id) override;
  Result<bool> commit_with_metadata(int id, Offset position, const std::string& text) override;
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
