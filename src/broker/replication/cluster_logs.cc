// What the disk of this node says of its partitions: the high watermarks that are kept there, and
// what it has of those that nobody leads.

#include "broker/broker.h"
#include "broker/replication/cluster_node.h"
#include "io/atomic_file.h"
#include "log/checkpoint.h"

namespace spool::broker {

namespace {

/// A server that is killed may have forgotten so much of the high watermarks.
constexpr std::int64_t kWatermarksMs = 1000;
/// Another controller may not know what the one before was told.
constexpr std::int64_t kTellAgainMs = 1000;
/// The first ones need not wait until all logs are open, see acts_again().
constexpr std::size_t kLogsAtOnce = 100;

std::string watermarks_path(const LogEnv& env) {
  return join_path(env.root, kWatermarkCheckpoint);
}

/// Empty unless all replicas are running and this one cannot be elected.
std::string why_offline(const cluster::Image& image, const cluster::PartitionState& state,
                        const cluster::LogTold& log) {
  const auto is_down = [&](NodeId id) {
    return image.node(id) != nullptr && image.node(id)->fenced;
  };
  if (std::ranges::any_of(state.replicas, is_down)) return {};
  if (log.end == Offset(0) && (state.eligible.empty() || log.high > log.end))
    return "this node has none of its records; if its disk is not mounted, mount it and restart";
  if (log.end >= log.high || state.replicas.size() == 1) return {};
  return fmt::format("this node has lost the acknowledged records at offsets {} to {}",
                     log.end.value(), log.high.value() - 1);
}

}  // namespace

/// Kafka's file, and read as Kafka does: a line that is damaged costs its own partition what it
/// said.
void ClusterNode::load_watermarks() {
  const LogEnv& env = broker_.store().env();
  const auto known = read_checkpoint(env.fs, watermarks_path(env));
  if (!known) return broker_.log(known.error().message());
  if (known->damaged)
    broker_.log(watermarks_path(env) +
                " is damaged; some checkpointed high watermarks are unknown");
  for (const CheckpointEntry& e : known->entries) {
    const TopicPtr topic = broker_.topics().find(e.topic);
    if (const auto p = topic ? topic->partition(e.partition.value()) : nullptr)
      p->know_high(e.offset);
  }
}

void ClusterNode::write_watermarks() {
  const LogEnv& env = broker_.store().env();
  const auto write = [&]() -> Result<void> {
    for (;;) {
      // Partitions are asked before the byte is taken: they take it themselves while they are busy.
      const auto moment = broker_.topics().moment();
      std::vector<CheckpointEntry> all;
      for (const TopicPtr& topic : broker_.topics().all())
        for (const auto& p : topic->partitions)
          if (const Offset high = p ? p->high_for_disk() : Offset(0); high > Offset(0))
            all.push_back({topic->info.name, p->place().partition, high});
      std::string text = format_checkpoint(all);
      if (text == watermarks_) return {};
      TRY_ASSIGN(const auto operation, env.locks.begin());
      TRY_ASSIGN(const auto byte, env.locks.lock_byte("topics"));
      TRY(replace_file(env.fs, watermarks_path(env), text, env.file_mode, Durability::kNamed));
      watermarks_ = std::move(text);
      // One that was deleted meanwhile must not leave it to another one of its name.
      if (broker_.topics().moment() == moment) return {};
    }
  };
  const auto written = write();
  if (!written && !told_watermarks_) broker_.log(written.error().message());
  told_watermarks_ = !written;
}

void ClusterNode::keep_watermarks() {
  control_->loop().post([this] {
    control_->loop().after(kWatermarksMs, [this] {
      makers_.run([this] {
        write_watermarks();
        keep_watermarks();
      });
    });
  });
}

bool ClusterNode::acts_again() {
  const std::lock_guard guard(mutex_);
  return due_ || stop_;
}

/// In the thread that changes roles, behind them: nothing is written to these logs any more.
void ClusterNode::tell_logs(const cluster::Image& image) {
  cluster::LogsTold told{me_, life_, {}};
  const auto send = [&] {
    if (!told.logs.empty())
      control_->ask(ControlOp::kTellLogs, told, kTellAgainMs, false, [](const ControlTold&) {});
    told.logs.clear();
  };
  bool any = false;
  bool one = false;
  for (const auto& [name, topic] : image.topics())
    for (std::size_t p = 0; p < topic->partitions.size(); ++p) {
      const cluster::PartitionState& state = topic->partitions[p];
      if (state.leader != cluster::kNobody || !cluster::contains(state.replicas, me_)) continue;
      any = true;
      // It may be about one that this node leads now: the others have their turn behind it.
      if (one && acts_again()) return send();
      const auto number = static_cast<std::int32_t>(p);
      if (told_logs_.contains({topic->id, number, state.leader_epoch, told.life})) continue;
      const TopicPtr here = broker_.topics().find(topic->id);
      const auto partition = here ? here->partition(number) : nullptr;
      if (!partition) continue;
      const auto log = partition->tell_log();
      if (!log) {
        failed(partition->place().name() + ": " + log.error().message());
        continue;
      }
      if (const std::string why = why_offline(image, state, *log); !why.empty())
        broker_.log(fmt::format("{} is offline, and {}. If no replica has them, continue without "
                                "them by 'spool topics alter {} -c "
                                "unclean.leader.election.enable=true'",
                                partition->place().name(), why, name),
                    LogLevel::kError);
      told_logs_.emplace(topic->id, number, state.leader_epoch, told.life);
      told.logs.push_back(*log);
      one = true;
      if (told.logs.size() == kLogsAtOnce) send();
    }
  send();
  if (!any || std::exchange(tells_again_, true)) return;
  control_->loop().post([this] {
    control_->loop().after(kTellAgainMs, [this] {
      roles_.run([this] {
        tells_again_ = false;
        told_logs_.clear();
        const ImagePtr now = this->image();
        const cluster::Node* const me = now->node(me_);
        if (me != nullptr && me->life == life_) tell_logs(*now);
      });
    });
  });
}

}  // namespace spool::broker
