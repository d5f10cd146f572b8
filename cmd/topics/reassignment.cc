#include "topics/reassignment.h"

#include <algorithm>
#include <poll.h>
#include <utility>

#include <fmt/format.h>

#include "base/shell_words.h"
#include "base/text_file.h"
#include "cli/console.h"
#include "cli/progress.h"
#include "format/values.h"

namespace spool::reassign {
namespace {

/// A broker's metadata lags behind the controller's, so a mismatch counts only if it lasts.
constexpr int kStalePollsMax = 20;

Result<void> pause_before_poll(int round) {
  (void)::poll(nullptr, 0, 50 * std::min(round, 10));
  if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
  return {};
}

bool needs_election(const ClusterState::Partition& p, const Replicas& target) {
  return p.leader >= 0 && p.leader != target.front() && holds(p.in_sync, target.front());
}

}  // namespace

Result<void> Reassignment::read_options() {
  if (const auto factor = call_.args.value("replication-factor")) {
    TRY_ASSIGN(const std::int64_t n, read_number("replication-factor", *factor, 1, INT16_MAX));
    goal_.replication_factor = static_cast<std::size_t>(n);
  }
  for (const std::string& list : call_.args.list("drain")) {
    if (list.empty()) return fail(Errc::kUsage, "--drain needs a node ID");
    for (const std::string_view word : split(list, ',')) {
      TRY_ASSIGN(const std::int64_t node, read_number("drain", word, 0, INT32_MAX));
      goal_.drain.insert(static_cast<Node>(node));
    }
  }
  if (const auto rate = call_.args.value("throttle")) {
    throttle_ = parse_size_bytes(*rate).value_or(0);
    if (throttle_ == 0)
      return fail(Errc::kUsage,
                  fmt::format("--throttle takes bytes per second, such as 50M, not '{}'", *rate));
  }
  return {};
}

Result<bool> Reassignment::connect() {
  TRY_ASSIGN(admin_, open_replica_admin(*call_.backend));
  if (!admin_) return false;
  TRY_ASSIGN(cluster_, admin_->state());
  return true;
}

Error Reassignment::needs_cluster() const {
  return Error{
      Errc::kUsage, 0,
      fmt::format("'{}' is not a node of a spool cluster and holds one replica of each partition",
                  call_.engine.dir)}
      .with_hint("name a cluster with -b");
}

Result<void> Reassignment::select(const std::vector<TopicInfo>& topics) {
  topics_.clear();
  for (const TopicInfo& topic : topics) {
    if (topic.partitions.empty()) continue;
    const TopicPartition last{topic.name, topic.partitions.back()};
    for (int round = 0; !cluster_.partitions.contains(last); ++round) {
      if (round == kStalePollsMax)
        return fail(Errc::kNotFound, fmt::format("partition {} does not exist", label(last)));
      TRY(pause_before_poll(round));
      TRY_ASSIGN(cluster_, admin_->state());
    }
    topics_.insert(topic.name);
  }
  return {};
}

void Reassignment::select_all() {
  for (const auto& [at, p] : cluster_.partitions)
    topics_.insert(at.topic);
}

Result<void> Reassignment::check_node(Node node) const {
  const auto uses = [&](const auto& entry) {
    return holds(entry.second.replicas, node) || holds(entry.second.target, node);
  };
  if (cluster_.racks.contains(node) || std::ranges::any_of(cluster_.partitions, uses)) return {};
  return fail(Errc::kNotFound, fmt::format("node {} is not running and holds no replicas", node));
}

void Reassignment::include(const TopicPartition& at, const Replicas& target, bool elect) {
  const auto& p = cluster_.partitions.at(at);
  if (p.moving || target != p.replicas || (elect && needs_election(p, target)))
    targets_[at] = target;
}

Result<void> Reassignment::plan_goal() {
  for (const Node node : goal_.drain)
    TRY(check_node(node));
  std::vector<Placement> chosen;
  std::map<Node, int> other_load;
  for (const auto& [at, p] : cluster_.partitions) {
    if (topics_.contains(at.topic)) {
      chosen.push_back({at.topic, at.partition.value(), p.target, p.in_sync});
      continue;
    }
    for (const Node node : p.target)
      ++other_load[node];
  }
  TRY_ASSIGN(const auto planned, plan(cluster_.racks, chosen, goal_, other_load));
  targets_.clear();
  for (std::size_t i = 0; i < chosen.size(); ++i)
    include({chosen[i].topic, PartitionId(chosen[i].partition)}, planned[i], goal_.spread_leaders);
  return {};
}

Result<void> Reassignment::plan_given(const Assignment& wanted) {
  targets_.clear();
  topics_.clear();
  for (const auto& [at, target] : wanted) {
    if (!cluster_.partitions.contains(at))
      return fail(Errc::kNotFound, fmt::format("partition {} does not exist", label(at)));
    for (const Node node : target)
      TRY(check_node(node));
    topics_.insert(at.topic);
    include(at, target, true);
  }
  return {};
}

void Reassignment::plan_in_progress(bool cancel) {
  cancel_ = cancel;
  targets_.clear();
  for (const auto& [at, p] : cluster_.partitions)
    if (p.moving && topics_.contains(at.topic)) targets_[at] = cancel ? p.replicas : p.target;
}

void Reassignment::plan_current() {
  targets_.clear();
  for (const auto& [at, p] : cluster_.partitions)
    if (topics_.contains(at.topic)) targets_[at] = p.replicas;
}

Result<void> Reassignment::check_min_isr(const TopicChange& change) {
  ReplicaAdmin::Topics shrinking;
  std::map<std::string, std::set<std::size_t>> factors;
  for (const auto& [at, target] : targets_) {
    if (target.size() >= cluster_.partitions.at(at).target.size()) continue;
    shrinking.insert(at.topic);
    factors[at.topic].insert(target.size());
  }
  if (std::ranges::count(change.erase, "min.insync.replicas") > 0) return {};
  TRY_ASSIGN(auto configs, admin_->configs(shrinking));
  for (const std::string& topic : shrinking) {
    if (!configs.contains(topic))
      console().event(
          fmt::format("topic '{}': cannot read min.insync.replicas to check it", topic));
    ReplicationConfig& config = configs[topic];
    for (const auto& [name, value] : change.set)
      if (name == "min.insync.replicas") config.min_isr_of_topic = number(value, config.min_isr);
    const std::size_t factor = *factors[topic].begin();
    if (factor >= config.min_isr) continue;
    const std::string problem =
        fmt::format("topic '{}': replication factor {} is below {} min.insync.replicas={}", topic,
                    factor, config.min_isr_of_topic ? "its" : "the default", config.min_isr);
    const Hints hints{"to lower that, run: " +
                      spool_command(fmt::format("topics alter {} -c min.insync.replicas={}",
                                                shell_word(topic), factor))};
    if (config.min_isr_of_topic) return fail(Errc::kUsage, problem, hints);
    console().warning(problem, hints);
  }
  return {};
}

Table Reassignment::table() const {
  Table out{{"topic", "partition", "replicas", "new_replicas", "isr", "action"}, {}};
  for (const auto& [at, target] : targets_) {
    const auto& p = cluster_.partitions.at(at);
    std::string action = std::ranges::is_permutation(target, p.replicas) ? "elect" : "move";
    if (p.moving) action = target == p.target ? "moving" : "move";
    if (cancel_) action = "cancel";
    out.rows.push_back({at.topic, std::int64_t{at.partition.value()},
                        numbers(cancel_ ? p.target : p.replicas), numbers(target),
                        numbers(p.in_sync), action});
  }
  return out;
}

std::string Reassignment::text() const {
  Table out = table();
  out.columns = {"TOPIC", "PARTITION", "REPLICAS", "NEW-REPLICAS", "ISR", "ACTION"};
  return out.rows.empty() ? "" : format_table(out, TableFormat::kText);
}

Result<void> Reassignment::submit() {
  Assignment request;
  ReplicaAdmin::Refusals refused;
  for (const auto& [at, target] : targets_) {
    const auto& p = cluster_.partitions.at(at);
    if (cancel_) {
      request.try_emplace(at);
    } else if (target != p.target && p.leader < 0) {
      refused[at] = {Errc::kUnreachable, 0,
                     fmt::format("{} has no leader to copy from: start one of its replicas, {}",
                                 label(at), numbers(p.replicas))};
    } else if (target != p.target) {
      request[at] = target;
    }
  }
  if (throttle_) TRY(admin_->throttle(cluster_, targets_, *throttle_));
  auto by_cluster = admin_->start(request);
  if (!by_cluster) {
    // The moves may have started, so the throttle stays.
    if (throttle_)
      console().error("the throttle is still set", {"repeat this command to finish and remove it"});
    return fail(by_cluster.error());
  }
  refused.merge(*by_cluster);
  for (const auto& [at, error] : refused) {
    call_.failed(error);
    targets_.erase(at);
  }
  return {};
}

/// Whether the partition has reached its target, or is reported as never going to.
bool Reassignment::finished(const TopicPartition& at, const Replicas& target,
                            Assignment& elections) {
  Error problem{Errc::kNotFound, 0, "the topic was deleted"};
  if (const auto found = cluster_.partitions.find(at); found != cluster_.partitions.end()) {
    const auto& p = found->second;
    if (cancel_ ? !std::ranges::is_permutation(p.target, target) : p.target != target) {
      problem = {Errc::kConflict, 0,
                 cancel_ ? "the reassignment finished before it could be cancelled"
                         : "another client cancelled or replaced the reassignment"};
    } else if (p.moving) {
      stale_polls_.erase(at);
      return false;
    } else if (!cancel_ && needs_election(p, target)) {
      elections[at] = target;
      problem = {Errc::kIo, 0, fmt::format("node {} did not become the leader", target.front())};
    } else {
      return true;
    }
  }
  if (++stale_polls_[at] < kStalePollsMax) return false;
  problem.context.insert(0, label(at) + ": ");
  call_.failed(problem);
  return true;
}

Result<void> Reassignment::wait() {
  const Progress progress(call_.args, true);
  const std::int64_t begin = steady_ms();
  std::int64_t progressed = begin;
  std::string last;
  Assignment pending = targets_;
  for (int round = 0; !pending.empty(); ++round) {
    TRY(pause_before_poll(round));
    TRY_ASSIGN(cluster_, admin_->state());
    Assignment elections;
    std::erase_if(pending, [&](const auto& e) { return finished(e.first, e.second, elections); });
    TRY(admin_->elect(elections));
    std::size_t copying = 0;
    for (const auto& [at, target] : pending)
      if (cluster_.partitions.contains(at))
        copying += without(target, cluster_.partitions.at(at).in_sync).size();
    const std::string line =
        fmt::format("{} of {} partitions done, {} replicas catching up",
                    targets_.size() - pending.size(), targets_.size(), copying);
    const std::int64_t now = steady_ms();
    if (std::exchange(last, line) != line) progressed = now;
    if (progress.enabled()) show_status(line + ", " + human_seconds((now - begin) / 1000));
    if (now - progressed > call_.engine.timeout_ms.value_or(INT64_MAX))
      return fail(Errc::kTimeout, "timed out with " + line);
  }
  return {};
}

Result<void> Reassignment::execute() {
  // A throttle belongs to this command if it asks for one, or takes over a reassignment.
  ReplicaAdmin::Topics owned = throttle_ ? topics_ : ReplicaAdmin::Topics();
  for (const auto& [at, target] : targets_)
    if (cluster_.partitions.at(at).moving) owned.insert(at.topic);
  install_signals();
  TRY(submit());
  if (auto done = wait(); !done) {
    if (!cancel_)
      console().error(
          "the cluster continues the reassignment",
          {"repeat this command to finish it",
           "to preview cancelling it, run: " + spool_command("topics reassign --cancel")});
    return done;
  }
  TRY_ASSIGN(auto configs, admin_->configs(owned));
  std::erase_if(owned, [&](const std::string& topic) { return !configs[topic].throttled; });
  return owned.empty() ? Result<void>() : admin_->unthrottle(owned);
}

}  // namespace spool::reassign
