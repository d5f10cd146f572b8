#include "member.h"

namespace spool::sim {
namespace {

using State = Group::View::State;

/// As long as the real member repeats a request.
constexpr std::int64_t kRequestMs = 60 * kSecond;

class Member final : public remote::GroupMembership {
 public:
  Member(World& world, Group& group, std::string name)
      : world_(world), group_(group), name_(std::move(name)) {
    world_.wakes = [this] { return polled_ != group_.view().state; };
  }
  ~Member() override {
    world_.wakes = {};
    group_.disconnect();
  }

  Result<void> subscribe(const std::vector<std::string>& /*topics*/) override {
    if (world_.step() && group_.view().state == State::kAbsent) group_.join();
    return {};
  }

  Result<void> poll(bool released) override {
    world_.pass(0);
    polled_ = group_.view().state;
    if (revoking() && released && world_.step()) {
      group_.join();
      polled_ = State::kJoining;
    }
    assignment_.clear();
    for (const int partition : group_.view().partitions)
      assignment_.insert({kSourceTopic, PartitionId(partition)});
    return {};
  }

  int wake_fd() const override { return World::kWakeFd; }
  bool stable() const override { return polled_ == State::kAssigned; }
  const std::set<TopicPartition>& assignment() const override { return assignment_; }
  bool revoking() const override { return polled_ == State::kRevoked || polled_ == State::kLost; }
  bool lost() const override { return group_.view().state == State::kLost; }

  Result<remote::GroupIdentity> identity() override {
    const Group::Identity& known = group_.view().identity;
    return remote::GroupIdentity{name_, known.generation, known.member_id};
  }

  Result<std::map<TopicPartition, Offset>> committed(const std::vector<TopicPartition>& partitions,
                                                     std::string* metadata) override {
    TRY(await_coordinator(partitions));
    std::map<TopicPartition, Offset> out;
    for (const TopicPartition& at : partitions) {
      const auto found = group_.committed().find(at.partition.value());
      if (found == group_.committed().end()) continue;
      out[at] = found->second.offset;
      if (metadata != nullptr) *metadata = found->second.metadata;
    }
    return out;
  }

  Result<void> commit(const std::map<TopicPartition, Offset>& offsets,
                      const std::string& metadata) override {
    TRY(await_coordinator({}));
    Group::Commits commits;
    for (const auto& [at, offset] : offsets) {
      world_.trace("the command commits in-{} offset {}", at.partition.value(), offset.value());
      commits[at.partition.value()] = {offset, metadata};
    }
    if (group_.commit(group_.view().identity, commits, std::nullopt) == kafka::ErrorCode::kNone)
      return {};
    return fail(Errc::kConflict, "the group rebalanced");
  }

 private:
  /// Also waits until no transaction has offsets of these partitions.
  Result<void> await_coordinator(const std::vector<TopicPartition>& partitions) {
    const auto answers = [&] {
      return group_.node() >= 0 && std::ranges::all_of(partitions, [&](const TopicPartition& at) {
               return group_.is_stable(at.partition.value());
             });
    };
    if (world_.step()) world_.pass(0);
    world_.pass(kRequestMs, answers);
    if (world_.dead()) return fail(Errc::kCancelled, "killed");
    if (answers()) return {};
    return fail(Errc::kUnreachable, "the group's offsets are not available");
  }

  World& world_;
  Group& group_;
  const std::string name_;
  State polled_ = State::kAbsent;
  std::set<TopicPartition> assignment_;
};

}  // namespace

std::unique_ptr<remote::GroupMembership> make_member(World& world, Group& group,
                                                     std::string group_name) {
  return std::make_unique<Member>(world, group, std::move(group_name));
}

}  // namespace spool::sim
