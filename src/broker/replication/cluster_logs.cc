// What the disk of this node says of its partitions: the high watermarks that are kept there, and
// what it has of those that nobody leads.

#include "base/text_file.h"
#include "broker/broker.h"
#include "broker/replication/cluster_node.h"
#include "broker/replication/directory_stamp.h"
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

/// nullopt if the file is missing or damaged.
std::optional<std::map<cluster::PartitionKey, Offset>> read_verified_watermarks(const LogEnv& env) {
  const std::string path = join_path(env.root, kWatermarksFile);
  const auto text = read_file(env.fs, path);
  if (!text) return std::nullopt;
  auto body = version_1_body(*text, "watermarks", path);
  if (!body) {
    env.note_rebuilt(path);
    return std::nullopt;
  }
  std::map<cluster::PartitionKey, Offset> out;
  while (!body->empty()) {
    const auto topic = Uuid::parse(take_field(*body));
    std::int32_t partition = 0;
    std::int64_t offset = 0;
    if (!topic || !number(take_field(*body), partition) || !number(next_line(*body), offset))
      return std::nullopt;
    out.emplace(cluster::PartitionKey{*topic, partition}, Offset(offset));
  }
  return out;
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
  // It may never have had them: a follower learns the high watermark before it has caught up.
  return fmt::format("this node lacks the acknowledged records at offsets {} to {}",
                     log.end.value(), log.high.value() - 1);
}

}  // namespace

/// Kafka's file has no checksum, so it counts only for partitions that ours does not name.
void ClusterNode::load_watermarks() {
  const LogEnv& env = broker_.store().env();
  const auto verified =
      read_verified_watermarks(env).value_or(std::map<cluster::PartitionKey, Offset>());
  for (const auto& [key, offset] : verified) {
    const TopicPtr topic = broker_.topics().find(key.topic);
    if (const auto p = topic ? topic->partition(key.number) : nullptr) p->know_high({offset});
  }
  const std::string path = join_path(env.root, kWatermarkCheckpoint);
  const Checkpoint known = read_checkpoint(env.fs, path).value_or(Checkpoint{{}, true});
  bool damaged = known.damaged;
  for (const CheckpointEntry& e : known.entries) {
    const TopicPtr topic = broker_.topics().find(e.topic);
    const auto p = topic ? topic->partition(e.partition.value()) : nullptr;
    if (!p) continue;
    const auto ours = verified.find({topic->info.id.value_or(Uuid()), e.partition.value()});
    if (ours == verified.end()) p->know_high({e.offset, false});
    damaged = damaged || (ours != verified.end() && e.offset > ours->second);
  }
  if (damaged) env.note_rebuilt(path);
  // The agreed start offsets restore this one.
  const std::string starts = join_path(env.root, kLogStartCheckpoint);
  if (read_checkpoint(env.fs, starts).value_or(Checkpoint()).damaged) env.note_rebuilt(starts);
}

void ClusterNode::write_watermarks() {
  const LogEnv& env = broker_.store().env();
  const auto write = [&]() -> Result<void> {
    for (;;) {
      // Partitions are asked before the byte is taken: they take it themselves while they are busy.
      const auto moment = broker_.topics().moment();
      const std::vector<TopicPtr> topics = broker_.topics().all();
      std::vector<Watermark> now;
      for (const TopicPtr& topic : topics)
        for (const auto& p : topic->partitions)
          now.push_back(p ? p->high_for_disk() : Watermark());
      if (now == watermarks_ && moment == watermarks_moment_) return {};
      std::vector<CheckpointEntry> all;
      std::string verified = "spool watermarks 1\n";
      auto high = now.begin();
      for (const TopicPtr& topic : topics) {
        const std::string id = topic->info.id.value_or(Uuid()).text();
        for (std::int32_t p = 0; p < std::ssize(topic->partitions); ++p, ++high) {
          if (high->offset == Offset(0)) continue;
          all.push_back({topic->info.name, PartitionId(p), high->offset});
          if (high->verified) verified += fmt::format("{} {} {}\n", id, p, high->offset.value());
        }
      }
      TRY_ASSIGN(const auto operation, env.locks.begin());
      TRY_ASSIGN(const auto byte, env.locks.lock_byte("topics"));
      TRY(replace_file(env.fs, join_path(env.root, kWatermarksFile),
                       with_checksum(std::move(verified)), env.file_mode, Durability::kSynced));
      TRY(replace_file(env.fs, join_path(env.root, kWatermarkCheckpoint), format_checkpoint(all),
                       env.file_mode, Durability::kNamed));
      watermarks_ = std::move(now);
      watermarks_moment_ = moment;
      // One that was deleted meanwhile must not leave it to another one of its name.
      if (broker_.topics().moment() == moment) return {};
    }
  };
  const auto written = write();
  if (!written && !told_watermarks_) broker_.log(written.error().message());
  told_watermarks_ = !written;
}

/// A restored node keeps its stamp until it has caught up and told the controller, in case it is
/// restarted before. If writing fails, the old stamp stays valid.
void ClusterNode::renew_stamp() {
  const std::int64_t version = image()->version();
  if (abstains_ || (restored_ && !registered_)) return;
  if (version != stamped_version_ && stamp_directory(broker_.store().env()))
    stamped_version_ = version;
}

void ClusterNode::keep_watermarks() {
  control_->loop().post([this] {
    control_->loop().after(kWatermarksMs, [this] {
      makers_.run([this] {
        write_watermarks();
        renew_stamp();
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
      auto log = partition->tell_log();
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
      log->unsure = log->unsure || restored_;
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
