/// `spool replay`: opens both ends, whatever they are.

#include <csignal>

#include <fmt/format.h>

#include "backend/directory/dir_owner.h"
#include "cli/endpoint.h"
#include "commands.h"
#include "io/posix_fs.h"
#include "replay/cluster_clone.h"
#include "replay/cluster_replay.h"
#include "replay/replayer.h"

namespace spool {

namespace {

tl::unexpected<Error> into_itself(const std::string& topic) {
  return fail(Errc::kUsage,
              fmt::format("topic '{}' would be replayed into itself: give another topic, directory "
                          "or cluster",
                          topic));
}

/// Where a replay goes to. `from_dir` and `from_cluster`: one of them is where it comes from.
class Target {
 public:
  Target(const Args& args, const ReplayOptions& options, const Common& common)
      : args_(args), options_(options), common_(common) {}

  /// Errc::kUsage for what can be known before anything is opened.
  [[nodiscard]] Result<void> check(const std::string* from_dir) const {
    if (!options_.to_target() || options_.to_servers) return {};
    if (options_.to_dir) {
      if (from_dir == nullptr) return {};
      const auto from = posix_fs().stat(*from_dir);
      const auto to = posix_fs().stat(*options_.to_dir);
      if (!from || !to || !from->same_file(*to)) return {};
    }
    return check_names();
  }

  /// Opens it, and sets it in `ends`. The exit status of what failed, else 0.
  [[nodiscard]] int open(ReplayEnds& ends, Store* from_dir, const ClusterCommon* from_cluster,
                         ClusterInput* input) {
    if (!options_.to_target()) return status::kOk;
    if (options_.to_servers || (from_cluster != nullptr && !options_.to_dir))
      return open_cluster(ends, from_dir, from_cluster, input);
    std::signal(SIGXFSZ, SIG_IGN);  // an error like a full disk
    ends.store = from_dir;
    if (options_.to_dir) {
      auto opened = Store::open_for_writing(store_options(common_), *options_.to_dir, true);
      if (!opened) return report_open_error(opened.error(), *options_.to_dir);
      store_ = std::move(*opened);
      ends.store = store_.get();
      if (input != nullptr)
        if (const auto other =
                check_clusters(input->client().cluster_id(), cluster_of(store_->env()));
            !other)
          return fail_with(other.error());
    }
    ends.target = ends.writer = &writer_.emplace(*ends.store);
    return status::kOk;
  }

 private:
  [[nodiscard]] Result<void> check_names() const {
    for (const std::string& topic : options_.read.topics)
      if (options_.to_topic.value_or(topic) == topic) return into_itself(topic);
    return {};
  }

  /// A directory whose server is one of the cluster has the cluster's topics.
  [[nodiscard]] Result<void> check_clusters(const std::string& from, const std::string& to) const {
    return from.empty() || from != to ? Result<void>() : check_names();
  }

  int open_cluster(ReplayEnds& ends, Store* from_dir, const ClusterCommon* from_cluster,
                   ClusterInput* input) {
    if (options_.to_servers) {
      auto read = read_target_cluster(args_, *options_.to_servers);
      if (!read) return usage_error("replay", read.error());
      cluster_ = std::move(*read);
    } else {
      cluster_ = *from_cluster;
    }
    auto opened = Endpoint{cluster_->common, cluster_->settings}.open(Intent::kCreate);
    if (!opened) return fail_with(opened.error());
    backend_ = std::move(*opened);
    cluster_target_ = backend_->replay_target();
    const auto id = backend_->cluster_id();
    if (!id) return fail_with(id.error());
    const std::string from =
        input != nullptr ? input->client().cluster_id() : cluster_of(from_dir->env());
    if (const auto other = check_clusters(from, *id); !other) return fail_with(other.error());
    ends.target = cluster_target_.get();
    return status::kOk;
  }

  static int fail_with(const Error& error) {
    if (pending_signal() != 0 && error.code == Errc::kCancelled) die_of(pending_signal());
    return error.code == Errc::kUsage ? usage_error("replay", error) : report_error(error);
  }

  const Args& args_;
  const ReplayOptions& options_;
  const Common& common_;
  std::unique_ptr<Store> store_;
  std::optional<ReplayWriter> writer_;
  std::optional<ClusterCommon> cluster_;
  std::unique_ptr<Backend> backend_;
  std::unique_ptr<ReplayTarget> cluster_target_;
};

/// Before anything is made for them.
int check_topics(ReplayInput& input, const ReplayOptions& options) {
  for (const std::string& topic : options.read.topics)
    if (const auto found = input.find_topic(topic); !found) {
      if (pending_signal() != 0 && found.error().code == Errc::kCancelled) die_of(pending_signal());
      return report_error(found.error());
    }
  return status::kOk;
}

}  // namespace

int run_replay(const Args& args) {
  const auto common = read_common(args);
  if (!common) return usage_error("replay", common.error());
  const Store::Options store_opts = store_options(*common);
  const auto options = read_replay_options(args, store_opts.clock.now());
  if (!options) return usage_error("replay", options.error());
  auto printer = Printer::make(options->read);
  if (!printer) return usage_error("replay", printer.error());
  Target target(args, *options, *common);
  if (const auto good = target.check(&common->dir); !good)
    return usage_error("replay", good.error());
  install_signals();
  const bool one_dir = options->to_topic && !options->to_dir && !options->to_servers;
  auto source = one_dir ? Store::open_for_writing(store_opts, common->dir, false)
                        : Store::open(store_opts, common->dir);
  if (!source) return report_open_error(source.error(), common->dir);
  LaneInput input(**source, options->read, *common);
  if (const int result = check_topics(input, *options); result != status::kOk) return result;
  ReplayEnds ends{input};
  ends.lanes = &input;
  if (const int result = target.open(ends, source->get(), nullptr, nullptr); result != status::kOk)
    return result;
  return Replayer(ends, *options, *common, std::move(*printer), args).run();
}

int run_cluster_replay(const Args& args) {
  const auto cluster = read_cluster_common(args);
  if (!cluster) return usage_error("replay", cluster.error());
  if (const auto refused = refuse_on_cluster(
          args, {{"skip-damaged", "its servers do not give out what is damaged"}});
      !refused)
    return usage_error("replay", refused.error());
  SystemClock clock;
  auto options = read_replay_options(args, clock.now());
  if (!options) return usage_error("replay", options.error());
  if (options->verbatim) {
    if (const auto good = check_clone(*options); !good) return usage_error("replay", good.error());
    return clone_from_cluster(args, *options, *cluster);
  }
  options->read.read_committed = cluster->read_committed;
  auto printer = Printer::make(options->read);
  if (!printer) return usage_error("replay", printer.error());
  Target target(args, *options, cluster->common);
  if (const auto good = target.check(nullptr); !good) return usage_error("replay", good.error());
  install_signals();
  auto input = ClusterInput::open(*cluster, options->read);
  if (!input)
    return input.error().code == Errc::kUsage ? usage_error("replay", input.error())
                                              : report_error(input.error());
  if (const int result = check_topics(**input, *options); result != status::kOk) return result;
  ReplayEnds ends{**input};
  if (const int result = target.open(ends, nullptr, &*cluster, input->get()); result != status::kOk)
    return result;
  return Replayer(ends, *options, cluster->common, std::move(*printer), args).run();
}

}  // namespace spool
