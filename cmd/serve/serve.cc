/// `spool serve`: the directory as a Kafka broker, until a signal comes.

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <mutex>
#include <optional>
#include <poll.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <fmt/format.h>

#include "broker/broker.h"
#include "broker/listeners.h"
#include "broker/replication/leave_cluster.h"
#include "cli/context.h"
#include "commands.h"
#include "io/posix_fs.h"
#include "replication/quorum/quorum.h"
#include "serve/serve_log.h"
#include "serve/serve_options.h"

namespace spool {

namespace {

constexpr std::int64_t kDrainMs = 5000;
/// For a cluster that is just choosing a leader, and for the change itself.
constexpr std::int64_t kOrderMs = 20'000;

/// SIGHUP reloads the certificates of a broker that has some, and stops any other. Returns a
/// descriptor that receives the signal, or -1. Call it before any thread starts.
int watch_sighup(const ServeOptions& options) {
  if (!(options.cluster && options.cluster->certificates) &&
      std::ranges::none_of(options.broker.listeners,
                           [](const auto& l) { return l.tls.has_value(); }))
    return -1;
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, SIGHUP);
  ::pthread_sigmask(SIG_BLOCK, &set, nullptr);
  return ::signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

/// Waits for a signal, or the end of stdin where that was asked for.
void wait_for_end(broker::Broker& broker, int sighup, bool stdin_too) {
  std::array<char, 4096> dropped{};
  for (;;) {
    std::array<pollfd, 3> fds{{{signal_fd(), POLLIN, 0},
                               {stdin_too ? STDIN_FILENO : -1, POLLIN, 0},
                               {sighup, POLLIN, 0}}};
    (void)::poll(fds.data(), fds.size(), -1);
    if (pending_signal() != 0) return;
    if (fds[2].revents != 0 && ::read(sighup, dropped.data(), dropped.size()) > 0)
      (void)broker.listeners().reload_certificates();
    if (fds[1].revents == 0) continue;
    const ssize_t n = ::read(STDIN_FILENO, dropped.data(), dropped.size());
    if (n == 0 || (n < 0 && errno != EINTR && errno != EAGAIN)) return;
  }
}

std::string addresses(const broker::Broker& broker) {
  std::string out;
  for (const net::Address& a : broker.addresses())
    if (!a.local) out += (out.empty() ? "" : ",") + net::format_address(a);
  return out;
}

Result<void> tell_ready(const ServeOptions& options, const broker::Broker& broker) {
  if (options.print_address && !write_all(STDOUT_FILENO, "BROKERS=" + addresses(broker) + "\n"))
    return fail(system_error(errno, "cannot write to stdout"));
  if (options.ready_fd) {
    if (!write_all(*options.ready_fd, "ready\n"))
      return fail(system_error(errno, "cannot write to --ready-fd"));
    if (*options.ready_fd > STDERR_FILENO) ::close(*options.ready_fd);
  }
  notify_manager("READY=1");
  return {};
}

/// Why this node can take no part in its cluster: then the server ends.
class Refusal {
 public:
  void say(const Error& error) {
    const std::lock_guard guard(mutex_);
    error_ = error;
    ::kill(::getpid(), SIGTERM);
  }
  [[nodiscard]] std::optional<Error> said() const {
    const std::lock_guard guard(mutex_);
    return error_;
  }

 private:
  mutable std::mutex mutex_;
  std::optional<Error> error_;
};

/// --remove-node, --transfer-leader: nothing is served, and no directory touched.
int give_order(const ServeOptions& options, std::int64_t timeout_ms) {
  peer::Options nodes;
  nodes.certificates = options.cluster->certificates;
  nodes.plaintext = options.cluster->plaintext;
  for (const quorum::Member& m : options.cluster->peers)
    nodes.peers[m.id] = m.address;
  auto done = options.remove_node
                  ? quorum::remove_node(nodes, *options.remove_node, timeout_ms)
                  : quorum::transfer_leader(nodes, *options.transfer_leader, timeout_ms);
  if (!done && done.error().code == Errc::kConflict && options.force) {
    const std::string refusal = done.error().message();
    console().warning(
        refusal.substr(0, refusal.find(';')) +
        "; removing it leaves that offline until a node with its ID joins, or the topic is "
        "deleted");
    done = quorum::remove_node(nodes, *options.remove_node, timeout_ms, /*force=*/true);
  }
  return done ? status::kOk : report_error(done.error());
}

void log_if_shown(broker::LogLevel level, const std::string& text) {
  if (level < broker::LogLevel::kLoss && !console().shows(Level::kEvent)) return;
  if (level > broker::LogLevel::kInfo || console().shows(Level::kDetail)) log_line(level, text);
}

void log_diagnostic(const Diagnostic& diagnostic) {
  auto level = broker::LogLevel::kInfo;
  if (diagnostic.level >= Level::kAdvice) level = broker::LogLevel::kWarn;
  if (diagnostic.level == Level::kWarning) level = broker::LogLevel::kLoss;
  if (diagnostic.level == Level::kError) level = broker::LogLevel::kError;
  log_if_shown(level, diagnostic.line());
}

int leave_cluster(const EngineContext& engine) {
  const auto store = Store::open_for_writing(store_options(engine), engine.dir, false);
  if (!store) return report_open_error(store.error(), engine.dir);
  Result<void> done = (*store)->env().locks.take_over({});
  if (done) done = broker::become_standalone(**store, console());
  return done ? status::kOk : report_error(done.error());
}

/// A build without libraft refuses before it changes anything in the directory.
Result<void> check_cluster_support(const ServeOptions& options) {
  const auto raft = quorum::libraft_version();
  if (raft || !(options.cluster || log_dir_fs().stat(join_path(options.dir, "spool.quorum"))))
    return {};
  return fail(
      Errc::kUnsupported,
      fmt::format("cannot serve the cluster node in '{}': {}", options.dir, raft.error().context),
      raft.error().hints);
}

}  // namespace

int run_serve(const Args& args) {
  auto engine = read_engine_context(args);
  if (!engine) return usage_error("serve", engine.error());
  auto serve = read_serve_options(args, engine->dir);
  if (!serve) return usage_error("serve", serve.error());
  engine->dir = serve->dir;
  if (serve->remove_node || serve->transfer_leader) return give_order(*serve, kOrderMs);
  if (serve->leave_cluster) return leave_cluster(*engine);
  if (const auto able = check_cluster_support(*serve); !able) return report_error(able.error());
  install_signals();
  const int sighup = watch_sighup(*serve);
  std::signal(SIGPIPE, SIG_IGN);  // sendfile(2) has no flag for a client that has left
  for (const std::string& note : serve->notes)
    log_if_shown(broker::LogLevel::kWarn, note);
  serve->broker.log = log_if_shown;
  broker::Broker* running = nullptr;
  Store::Options options = store_options(*engine);
  options.reporter = Reporter::to(log_diagnostic);
  options.compact_later = [&running](const LogEnv&, const PartitionPlace& place) {
    if (running != nullptr) running->compact_later(place);
  };
  // What is under way is still answered, also where a log has to be searched for that.
  options.stop = [] { return ms_since_signal() > kDrainMs; };
  // What groups have read of a topic is all nodes' to forget.
  if (serve->cluster) options.on_deleted = {};
  const auto store = Store::open_for_writing(options, engine->dir, true);
  if (!store) return report_open_error(store.error(), engine->dir);
  if (!serve->cluster && (*store)->env().fs.stat(join_path(engine->dir, "spool.quorum")))
    return report_error(
        Error{Errc::kConflict, 0, fmt::format("'{}' belongs to a cluster node", engine->dir)}
            .with_hint("start it with --peers, or see --leave-cluster in spool-cluster(7)"));
  broker::Broker broker(**store, std::move(serve->broker));
  Refusal refusal;
  if (serve->cluster) {
    serve->cluster->refused = [&refusal](const Error& error) { refusal.say(error); };
    broker.join_cluster(*std::move(serve->cluster));
  }
  running = &broker;
  if (const auto started = broker.start(); !started) return report_error(started.error());
  if (const auto told = tell_ready(*serve, broker); !told) return report_error(told.error());
  const std::string serving = fmt::format("serving '{}' on {}", engine->dir, addresses(broker));
  log_if_shown(broker::LogLevel::kInfo, serving);
  if (!console().shows(Level::kDetail)) console().routine(serving);
  wait_for_end(broker, sighup, serve->stdin_eof_exits);
  notify_manager("STOPPING=1");
  log_if_shown(broker::LogLevel::kInfo, "stopping");
  const auto stopped = broker.stop(kDrainMs);
  if (!stopped) return report_error(stopped.error());
  if (const auto error = refusal.said()) return report_error(*error);
  if (pending_signal() == SIGINT || pending_signal() == SIGTERM) return status::kOk;
  if (pending_signal() != 0) die_of(pending_signal());
  return status::kOk;
}

}  // namespace spool
