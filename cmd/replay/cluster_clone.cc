#include "replay/cluster_clone.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "backend/directory/replay_writer.h"
#include "cli/progress.h"
#include "consume/cluster_lanes.h"
#include "remote/raw_batches.h"
#include "replay/replay_verbatim.h"
#include "store/internal_topics.h"
#include "store/shared_id.h"

namespace spool {

namespace {

/// What was appended is synced so often, or after so much.
constexpr std::int64_t kSyncEveryMs = 500;
constexpr std::int64_t kSyncBytes = std::int64_t{32} << 20;

/// A partition of a cluster as the copy takes it.
class ClusterBatches final : public BatchSource {
 public:
  ClusterBatches(remote::RawTopic& topic, const ClusterLane& lane) : topic_(topic) {
    partition = lane.at.partition;
    log_start = lane.first;
    log_end = lane.log_end;
    start = lane.start;
    limit = lane.limit();
  }
  void seek(Offset from) override {
    if (batches_ && from == next_) return;
    batches_.reset();
    batches_.emplace(topic_, partition, from, log_end);
  }
  [[nodiscard]] Result<std::optional<BatchView>> next() override {
    auto got = batches_->next();
    if (got && *got) next_ = (*got)->header.next_offset();
    return got;
  }

 private:
  remote::RawTopic& topic_;
  std::optional<remote::RawBatches> batches_;
  Offset next_;
};

class ClusterClone {
 public:
  ClusterClone(const ReplayOptions& options, const ClusterCommon& cluster, const Args& args)
      : options_(options), cluster_(cluster), common_(cluster.common), progress_(args, true) {}

  int run();

 private:
  struct Topic {
    std::unique_ptr<remote::RawTopic> source;
    std::vector<PartitionId> partitions;
    std::size_t target = 0;  ///< by the writer's numbers
    bool same = false;       ///< the target has the source's id
  };

  [[nodiscard]] Result<void> find_sources();
  [[nodiscard]] Result<void> open_target();
  [[nodiscard]] Result<TopicConfig> config_of(remote::RawTopic& topic);
  [[nodiscard]] Result<TopicInfo> find_or_create(remote::RawTopic& topic);
  [[nodiscard]] Result<ClusterLane> look(Topic& topic, PartitionId partition);
  [[nodiscard]] Result<void> copy();
  [[nodiscard]] Result<bool> go_on(const VerbatimCopy& copy, const ClusterLane& lane);
  [[nodiscard]] Result<void> work();
  [[nodiscard]] bool gives_up();
  void tell(const std::string& text) const {
    if (!common_.quiet) say(text);
  }

  const ReplayOptions& options_;
  const ClusterCommon& cluster_;
  const Common& common_;
  Progress progress_;
  std::vector<Topic> topics_;
  std::unique_ptr<Store> store_;
  std::optional<ReplayWriter> writer_;
  std::int64_t records_ = 0;
  std::int64_t next_sync_ms_ = 0;
  std::int64_t last_moved_ms_ = 0;
  bool timed_out_ = false;
};

bool ClusterClone::gives_up() {
  if (pending_signal() != 0) return true;
  if (common_.timeout_ms && steady_ms() - last_moved_ms_ > *common_.timeout_ms) timed_out_ = true;
  return timed_out_;
}

Result<void> ClusterClone::find_sources() {
  remote::Client::Options client = cluster_.client();
  client.give_up = [this] { return gives_up(); };
  for (const std::string& name : options_.read.topics) {
    Topic& topic = topics_.emplace_back();
    TRY_ASSIGN(topic.source, remote::RawTopic::open(client, name));
    TopicInfo info;
    info.name = name;
    info.partitions = topic.source->partitions();
    TRY_ASSIGN(topic.partitions, choose_partitions(info, options_.read));
  }
  return {};
}

/// What was set for the topic there; nothing disappears here that was not asked to.
Result<TopicConfig> ClusterClone::config_of(remote::RawTopic& topic) {
  TopicConfig out;
  const auto set = topic.configs();
  if (!set && set.error().code != Errc::kDenied) return fail(set.error());
  if (!set) tell(set.error().message() + ": the copy has the defaults");
  if (set)
    for (const auto& [name, value] : *set)
      if (const auto taken = out.set(name, value); !taken)
        tell(fmt::format("{}={} is not copied: {}", name, value, taken.error().message()));
  if (!out.is_set("retention.ms")) TRY(out.set("retention.ms", "-1"));
  return out;
}

Result<TopicInfo> ClusterClone::find_or_create(remote::RawTopic& topic) {
  const std::string name = options_.to_topic.value_or(topic.name());
  const std::int32_t partitions = topic.partitions().back().value() + 1;
  auto found = store_->find_topic(name);
  if (!found && found.error().code == Errc::kNotFound) {
    TRY_ASSIGN(const TopicConfig config, config_of(topic));
    found = store_->create_topic(name, partitions, config);
    if (!found && found.error().code == Errc::kExists) found = store_->find_topic(name);
  }
  if (!found) return found;
  found = grow_copy(*store_, std::move(*found), partitions);
  if (!found) return found;
  if (!topic.id()) return found;
  return share_topic_id(*store_, *found, *topic.id());
}

Result<void> ClusterClone::open_target() {
  writer_.emplace(*store_);
  for (Topic& topic : topics_) {
    TRY_ASSIGN(TopicInfo info, find_or_create(*topic.source));
    for (const PartitionId p : topic.partitions)
      if (!std::binary_search(info.partitions.begin(), info.partitions.end(), p))
        return fail(Errc::kNotFound,
                    fmt::format("topic '{}' in '{}' has no partition {}, where {} would go to",
                                info.name, store_->root(), p.value(), topic.source->place(p)));
    topic.same = topic.source->id() && info.id == topic.source->id();
    topic.target = writer_->add_topic(std::move(info));
  }
  return {};
}

/// When the partition's turn comes: what is old may be deleted there while others are copied.
Result<ClusterLane> ClusterClone::look(Topic& topic, PartitionId partition) {
  ClusterLane lane;
  lane.at = {topic.source->name(), partition};
  // Before the stable end: so no record that just came is taken for one of an open transaction.
  TRY_ASSIGN(const auto all, topic.source->list_offsets({{lane.at, remote::kAtEnd}}, false));
  TRY(find_spans(
      [&](const auto& wanted) {
        return remote::list_record_offsets(*topic.source, wanted, true,
                                           [this] { last_moved_ms_ = steady_ms(); });
      },
      all, options_.read, {&lane}, false, [this](const std::string& text) { tell(text); }));
  if (all.at(lane.at) > lane.log_end && lane.limit() >= lane.log_end)
    tell(fmt::format("{}: a transaction is open from offset {} on; nothing behind it is copied",
                     lane.name(), lane.log_end.value()));
  return lane;
}

/// Between batches.
Result<bool> ClusterClone::go_on(const VerbatimCopy& copy, const ClusterLane& lane) {
  const std::int64_t now = steady_ms();
  if (copy.records() != records_) last_moved_ms_ = now;
  records_ = copy.records();
  if (progress_.enabled())
    progress_.update(writer_->bytes(), records_,
                     {std::max<std::int64_t>(copy.end() - lane.start, 0),
                      std::max<std::int64_t>(lane.limit() - lane.start, 0)});
  if ((now >= next_sync_ms_ || writer_->unsynced_bytes() > kSyncBytes) && writer_->may_sync()) {
    next_sync_ms_ = now + kSyncEveryMs;
    TRY(writer_->sync_beside({}));
  }
  return pending_signal() == 0;
}

Result<void> ClusterClone::copy() {
  const ClusterLane* now_copied = nullptr;
  VerbatimCopy* self = nullptr;
  VerbatimCopy copy(*store_, *writer_, [&] { return go_on(*self, *now_copied); });
  self = &copy;
  for (Topic& topic : topics_) {
    const bool compacts = writer_->topic(topic.target).config.compacts();
    for (const PartitionId partition : topic.partitions) {
      TRY_ASSIGN(const ClusterLane lane, look(topic, partition));
      now_copied = &lane;
      ClusterBatches batches(*topic.source, lane);
      batches.rewritten = topic.same && compacts;
      TRY_ASSIGN(const bool all, copy.copy(batches, topic.target));
      if (!all) return {};
    }
  }
  return {};
}

Result<void> ClusterClone::work() {
  TRY(open_target());
  return copy();
}

int ClusterClone::run() {
  last_moved_ms_ = steady_ms();
  Result<void> done = find_sources();
  if (done) {  // else nothing is made
    auto opened = Store::open_for_writing(store_options(common_), *options_.to_dir, true);
    if (!opened) return report_open_error(opened.error(), *options_.to_dir);
    store_ = std::move(*opened);
    done = work();
  }
  Result<void> stored;
  if (writer_) stored = writer_->sync_now({});
  if (writer_ && stored) stored = writer_->close();
  progress_.clear();
  const bool cancelled = !done && done.error().code == Errc::kCancelled;
  if (!done && done.error().code == Errc::kUsage) return usage_error("replay", done.error());
  int result = done || cancelled ? status::kOk : report_error(done.error());
  if (!stored) result = std::max(result, report_error(stored.error()));
  if (result != status::kOk) return result;
  if (const int signal = pending_signal(); signal != 0) die_of(signal);
  if (timed_out_) {
    say(fmt::format("nothing came for {} ms", *common_.timeout_ms));
    return status::kTimeout;
  }
  return options_.read.fail_empty && records_ == 0 ? status::kFailure : status::kOk;
}

}  // namespace

Result<void> check_clone(const ReplayOptions& options) {
  if (!options.to_dir)
    return fail(Errc::kUsage,
                "--verbatim copies to a directory: a cluster gives offsets itself (--to-dir DIR)");
  if (options.resume)
    return fail(Errc::kUsage,
                "--verbatim from a cluster goes on where the directory ends: "
                "--resume is not for it");
  for (const std::string& topic : options.read.topics)
    for (const std::string& name : {topic, options.to_topic.value_or(topic)})
      if (const auto legal = check_not_state(name); !legal)
        return fail(Errc::kUsage,
                    fmt::format("topic '{}' is the state of brokers ('groups export' and "
                                "'reset-offsets --from-file' copy the offsets of groups)",
                                name));
  return {};
}

int clone_from_cluster(const Args& args, const ReplayOptions& options,
                       const ClusterCommon& cluster) {
  install_signals();
  return ClusterClone(options, cluster, args).run();
}

}  // namespace spool
