#pragma once
/// The ProgramInput of consume: the partitions that its Subscription owns, by their assignments.

#include "pipeline/program_input.h"
#include "reading/sink.h"

namespace spool {

class SubscribedInput final : public ProgramInput {
 public:
  explicit SubscribedInput(SinkContext& context)
      : context_(context), subscription_(context.subscription) {}

  std::optional<Status> find(int id) const override {
    const ConsumedPartition* const p = subscription_.find(id);
    if (p == nullptr) return std::nullopt;
    return Status{.has_records = p->has_records(),
                  .caught_up = p->caught_up,
                  .finished = p->finished || context_.counted(),
                  .revoking = p->state == ConsumedPartition::State::kRevoking,
                  .in_flight = p->in_flight(),
                  .start = p->start};
  }
  bool has_records(const Among& among) const override {
    return !context_.counted() &&
           std::ranges::any_of(subscription_.partitions(), [&](const ConsumedPartition& p) {
             return p.has_records() && (!among || among(p.id));
           });
  }
  bool ended() const override { return context_.counted() || subscription_.all_finished(); }
  bool expects_partitions() const override {
    return !context_.counted() && subscription_.expects_partitions();
  }

  void give_back(std::int64_t records) override {
    context_.records -= records;
    context_.account().give_back(records);
  }
  void rewind(int id, Offset offset) override { subscription_.rewind(id, offset); }
  void hold_partitions(bool held) override { subscription_.delay_revoking(held); }
  Result<void> keep_alive() override { return subscription_.poll_group(); }
  void note_activity() override { context_.activity_ms = steady_ms(); }

  InputPlace place(const TopicPartition& at, Offset offset) const override { return {at, offset}; }
  bool has_topic(const std::string& name) const override {
    return !subscription_.readers(name).empty();
  }

 private:
  SinkContext& context_;
  Subscription& subscription_;
};

}  // namespace spool
