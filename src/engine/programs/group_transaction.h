#pragma once
/// The ProgramOutput of consume: one transaction has the results, the state and the group's
/// offsets.

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "backend/overlapping_producer.h"
#include "engine/consume/sink.h"
#include "engine/programs/program_output.h"
#include "engine/programs/program_state.h"

namespace spool {

/// Without --to and --dead-letter it only passes offsets to the Committer.
class GroupTransaction final : public ProgramOutput {
 public:
  GroupTransaction(SinkContext& context, Backend& backend);

  State state() const override { return state_; }
  /// Creates missing topics to suit the input.
  Result<bool> settle() override;
  ResultRoute route(int id) override;
  std::optional<ResultRoute> route_to(std::string_view topic, int id) override;
  TopicProducer* dead_letters() override { return dead_letters_; }
  ProgramState* program_state() override { return program_state_ ? &*program_state_ : nullptr; }

  Result<void> add(TopicProducer& topic, PartitionId partition,
                   const ProducerRecord& record) override {
    return note_sent(topic.send(partition, record));
  }
  Result<void> add_lines(TopicProducer& topic, PartitionId partition,
                         const ResultLines& lines) override {
    return note_sent(send_lines(topic, partition, lines));
  }
  std::size_t bytes_max() const override {
    return producer_ ? producer_->transaction_bytes_max() : SIZE_MAX;
  }
  void discard() override;

  Result<Commit> commit(const InputPositions& positions) override;
  bool send_ahead() override;
  bool is_sending() const override { return overlapping_->is_sending(); }
  bool outlasts(const Error& error) override;
  bool abandon(const InputPositions& positions) override;
  void release(const InputPositions& positions) override;
  Result<void> commit_released() override { return committer_.commit_now(); }
  bool has_uncommitted_release(int id) override {
    return !committer_.up_to_date(id, Extent::kTaken);
  }
  Offset position(int id) override;
  Result<bool> set_mark(int id, Offset position, const std::string& text) override;
  Result<std::optional<std::string>> mark(int id) override;

  /// After the last commit.
  void close();

 private:
  [[nodiscard]] Result<void> open();
  [[nodiscard]] ResultRoute route_of(TopicProducer& topic, int id);
  [[nodiscard]] Result<void> note_sent(bool sent);
  void start_over(const InputPositions& positions, State next);

  SinkContext& context_;
  Subscription& subscription_;
  Committer& committer_;
  Backend& backend_;
  State state_ = State::kReady;
  std::optional<ProgramState> program_state_;
  std::unique_ptr<Producer> producer_;
  OverlappingProducer* overlapping_ = nullptr;  ///< the same, on a cluster
  TopicProducer* topic_ = nullptr;
  std::map<std::string, TopicProducer*, std::less<>> other_outputs_;
  TopicProducer* dead_letters_ = nullptr;
  bool holds_records_ = false;
};

}  // namespace spool
