#include "broker/replication/leave_cluster.h"

#include <fmt/format.h>

#include "broker/replication/directory_stamp.h"
#include "broker/tier/replicated_tier.h"
#include "log/appender.h"
#include "log/checkpoint.h"
#include "log/cluster_member.h"
#include "log/deletion/remove_segments.h"
#include "log/lookup.h"
#include "replication/quorum/quorum.h"
#include "replication/quorum/vote_file.h"
#include "store/brokers_file.h"
#include "store/jobs_topic.h"

namespace spool::broker {

namespace {

struct LastImage final : quorum::StateMachine {
  void apply(std::uint64_t, std::string_view command) override {
    if (const auto change = cluster::decode_change(command)) image.apply(*change);
  }
  [[nodiscard]] std::string snapshot() const override { return image.snapshot(); }
  [[nodiscard]] Result<void> restore(std::string_view snapshot) override {
    TRY_ASSIGN(image, cluster::Image::restore(snapshot));
    return {};
  }
  cluster::Image image;
};

/// Makes the local log continue after the offloaded segments.
Result<void> adopt_archive(const LogEnv& env, const PartitionPlace& place, const RemoteLog& log,
                           Epoch epoch) {
  Appender appender(env, place);
  TRY(appender.open());
  if (appender.next_offset() < log.end()) {
    TRY(appender.begin_anew(log.end(), /*keep=*/true));
    TRY(appender.lead(epoch));
  }
  return write_remote_log(env, place, log);
}

Result<void> keep_what_is_known(Store& store, NodeId me, const cluster::Image& image,
                                const Reporter& reporter) {
  TRY_ASSIGN(const auto manifests, manifests_by_partition(image));
  TRY_ASSIGN(const auto topics, store.list_topics());
  for (const auto& [name, topic] : image.topics()) {
    const auto here = std::ranges::find(topics, topic->id, &TopicInfo::id);
    for (std::int32_t p = 0; p < std::ssize(topic->partitions); ++p) {
      const cluster::PartitionState& state = *image.partition(topic->id, p);
      const auto manifest = manifests.find({topic->id, p});
      const bool known = here != topics.end() && p < std::ssize(here->partitions);
      const bool archived = known && manifest != manifests.end();
      if (!known || !cluster::contains(state.replicas, me)) {
        reporter.warning(
            fmt::format("{}-{}: this node is not a replica, so {}", name, p,
                        archived ? fmt::format("only the offloaded records below offset {} remain",
                                               manifest->second->end().value())
                                 : "the partition starts again empty, at offset 0"));
      } else if (!cluster::contains(state.isr, me) && !cluster::contains(state.eligible, me)) {
        reporter.warning(fmt::format(
            "{}-{}: this node was not in sync, so it may lack acknowledged records", name, p));
      }
      if (archived)
        TRY(adopt_archive(store.env(), store.place(*here, PartitionId(p)), *manifest->second,
                          Epoch(state.leader_epoch + 1)));
    }
  }
  return {};
}

}  // namespace

Result<void> leave_cluster(Store& store, const Reporter& reporter) {
  const LogEnv& env = store.env();
  const auto promise = quorum::read_promise(env.fs, env.root);
  LastImage last;
  // Without the log, an interrupted run has got past this step.
  if (promise && *promise && env.fs.stat(join_path(env.root, "spool.quorum-log"))) {
    if (const auto read = quorum::replay_files(env.root, last); read) {
      TRY(keep_what_is_known(store, (*promise)->node, last.image, reporter));
    } else {
      reporter.warning("cannot tell which partitions this node lacks: " + read.error().message());
    }
  }
  TRY(unlink_if_there(env.fs, join_path(env.root, kBrokersFile)));
  for (const char* name : {"spool.quorum-log", "spool.quorum-snapshot", "spool.quorum"}) {
    const std::string path = join_path(env.root, name);
    const auto moved = env.fs.rename(path, path + ".lost");
    if (!moved && moved.error().code != Errc::kNotFound) return moved;
  }
  return env.fs.sync_dir(env.root);
}

Result<void> become_standalone(Store& store, const Reporter& reporter) {
  const LogEnv& env = store.env();
  const std::string node_file = join_path(env.root, "spool.node");
  if (!is_cluster_node(env) && !env.fs.stat(node_file))
    return fail(Errc::kConflict,
                fmt::format("'{}' is not the directory of a cluster node", env.root));
  if (const auto cluster = BrokersFile::read(env.fs, env.root))
    if (const auto kept = mirror_own_jobs(store, cluster->own_directory()); !kept)
      reporter.warning("cannot keep the checkpoints of this node's jobs: " +
                       kept.error().message());
  TRY(leave_cluster(store, reporter));
  // spool.quorum.lost would make a later --new-cluster a no-op.
  for (const std::string& path :
       {join_path(env.root, kWatermarkCheckpoint), join_path(env.root, kWatermarksFile),
        join_path(env.root, kStampFile), join_path(env.root, "spool.quorum.lost"), node_file})
    TRY(unlink_if_there(env.fs, path));
  return env.fs.sync_dir(env.root);
}

}  // namespace spool::broker
