/// `spool replay`: opens the source and the target, each a directory or a cluster.

#include <fmt/format.h>

#include "cli/endpoint.h"
#include "commands.h"
#include "consume/read_range.h"
#include "io/posix_fs.h"
#include "replay/replayer.h"
#include "store/internal_topics.h"

namespace spool {
namespace {

Result<void> check_renamed(const ReplayOptions& options) {
  for (const std::string& topic : options.read.topics)
    if (options.to_topic.value_or(topic) == topic)
      return fail(Errc::kUsage, fmt::format("topic '{}' would be replayed into itself: choose "
                                            "another topic, directory or cluster",
                                            topic));
  return {};
}

bool same_directory(const std::string& a, const std::string& b) {
  const auto first = posix_fs().stat(a);
  const auto second = posix_fs().stat(b);
  return first && second && first->same_file(*second);
}

Result<void> check_verbatim_from_cluster(const ReplayOptions& options) {
  if (!options.to_dir)
    return fail(Errc::kUsage,
                "--verbatim cannot copy to a cluster, because brokers assign their own offsets; "
                "use --to-dir DIR");
  if (options.resume)
    return fail(
        Errc::kUsage,
        "--verbatim from a cluster always resumes at the target's log end offset; omit --resume");
  for (const std::string& topic : options.read.topics)
    for (const std::string& name : {topic, options.to_topic.value_or(topic)})
      if (!check_not_state(name))
        return fail(Errc::kUsage,
                    fmt::format("cannot replay internal topic '{}'; copy group offsets with "
                                "'groups export' and 'reset-offsets --from-file'",
                                name));
  return {};
}

/// The backend of --to-dir or --to-bootstrap-server.
Result<std::unique_ptr<Backend>> open_destination(const Args& args, const ReplayOptions& options,
                                                  const Endpoint& from, Backend& source) {
  Endpoint to{from.common};
  if (options.to_servers) {
    TRY_ASSIGN(to, cluster_endpoint(args, *options.to_servers));
  } else {
    to.common.dir = *options.to_dir;
  }
  TRY_ASSIGN(auto destination, to.open(Intent::kCreate));
  if (!from.cluster && !to.cluster) return destination;
  // A directory that a node of the cluster serves has the cluster's topics.
  TRY_ASSIGN(const std::string id, destination->cluster_id());
  if (!id.empty() && source.cluster_id().value_or("") == id) TRY(check_renamed(options));
  return destination;
}

Result<int> open_and_replay(const Args& args, const Endpoint& from, const ReplayOptions& options,
                            const Printer& printer) {
  const bool elsewhere = options.to_dir || options.to_servers;
  const bool in_place = options.to_topic && !elsewhere;
  if (options.verbatim && from.cluster) TRY(check_verbatim_from_cluster(options));
  if (in_place ||
      (options.to_dir && !from.cluster && same_directory(from.common.dir, *options.to_dir)))
    TRY(check_renamed(options));
  TRY_ASSIGN(schema::Serdes serdes, schema::open_serdes(from.schemas));

  install_signals();
  TRY_ASSIGN(const auto source, from.open(in_place ? Intent::kWrite : Intent::kRead));
  std::int64_t damages = 0;
  ConsumerOptions reading = consumer_options(options.read, from.common, printer, damages);
  reading.stored = options.verbatim;
  reading.resumable = options.resume.has_value();
  TRY_ASSIGN(const auto consumer, source->consumer(reading));
  ReplayEnds ends{*consumer, damages};
  ends.clone = options.verbatim && from.cluster;
  // Before anything is created at the destination.
  for (const std::string& name : options.read.topics) {
    TRY_ASSIGN(TopicInfo topic, consumer->find_topic(name));
    TRY_ASSIGN(const auto partitions, choose_partitions(topic, options.read));
    TRY_ASSIGN(const auto id, consumer->subscribe(topic, partitions));
    if (from.cluster) topic.id = id;
    if (options.to_target()) TRY(consumer->load_config(topic));
    ends.topics.push_back(std::move(topic));
  }

  std::unique_ptr<Backend> destination;
  if (elsewhere) {
    TRY_ASSIGN(destination, open_destination(args, options, from, *source));
  }
  std::unique_ptr<ReplayTarget> target;
  if (options.to_target()) {
    Backend& to = elsewhere ? *destination : *source;
    target = to.replay_target({});
    ends.target = target.get();
    ends.store = to.store();
    ends.writer = target->directory();
  }
  return Replayer(ends, options, from.common, printer, std::move(serdes), args).run();
}

}  // namespace

int run_replay(const Args& args) {
  const auto from = read_endpoint("replay", args);
  if (!from) return usage_error("replay", from.error());
  auto options = read_replay_options(args, SystemClock().now());
  if (!options) return usage_error("replay", options.error());
  // A clone of a cluster ends before an open transaction, which may still be aborted.
  options->read.read_committed =
      options->verbatim ? from->cluster.has_value() : from->read_committed;
  const auto printer = Printer::make(options->read);
  if (!printer) return usage_error("replay", printer.error());
  const auto result = open_and_replay(args, *from, *options, *printer);
  return result ? *result : report_failure("replay", result.error());
}

}  // namespace spool
