#include "broker/monitor.h"

#include <algorithm>

#include <fmt/format.h>

#include "broker/broker.h"
#include "broker/replication/cluster_node.h"
#include "broker/replication/replica_status.h"
#include "io/disk_watch.h"

namespace spool::broker {

namespace {

constexpr std::int64_t kDiskLookMs = 250;
/// A disk that completes other syncs is slow, not stalled, until one call takes this many timeouts.
constexpr std::int64_t kSlowDiskTimeouts = 6;
/// Each recovery doubles the timeout for an hour, so that a slow disk does not come and go.
constexpr std::int64_t kDiskPatienceMax = 16;
constexpr std::int64_t kDiskPatienceMs = 3'600'000;
/// A scrape does not wait for a disk that has been busy with one call for so long.
constexpr std::int64_t kScrapeDiskWaitMs = 2000;

/// For a broker that is ready. Looks only at the cluster metadata.
net::HttpAnswer answer_in_sync(const ClusterNode* node) {
  const std::string why = node == nullptr ? "" : why_out_of_sync(*node->image(), node->me());
  if (why.empty()) return {200, {}, "in sync\n"};
  return {503, {}, why + '\n'};
}

}  // namespace

Result<void> Monitor::start() {
  const BrokerOptions& options = broker_.options();
  const LogEnv& env = broker_.store().env();
  TRY_ASSIGN(lock_file_, env.fs.stat(join_path(env.root, ".lock")));
  had_socket_ = env.fs.stat(join_path(env.root, "spool.sock")).has_value();
  if (options.metrics) {
    scraper_.emplace(1);
    const auto handle = [this](const std::string& path, const Answer& answer) {
      if (path != "/metrics") return answer({404, {}, "the metrics are at /metrics\n"});
      scrape(answer);
    };
    TRY_ASSIGN(auto server, net::HttpServer::open(loop_, *options.metrics, handle));
    broker_.log("metrics at http://" + net::format_address(server->address()) + "/metrics",
                LogLevel::kInfo);
    servers_.push_back(std::move(server));
  }
  if (options.health) {
    prober_.emplace(1);
    const auto handle = std::bind_front(&Monitor::check_health, this);
    TRY_ASSIGN(auto server, net::HttpServer::open(loop_, *options.health, handle));
    servers_.push_back(std::move(server));
  }
  loop_.after(kDiskLookMs, [this] { look_at_disk(); });
  thread_ = std::thread([this] { loop_.run(); });
  return {};
}

void Monitor::stop() {
  if (thread_.joinable()) {
    loop_.stop();
    thread_.join();
  }
  servers_.clear();
  if (scraper_) scraper_->stop();
  if (prober_) prober_->stop();
}

/// On a worker. `rm -r DIR/*` spares the lock file, but not the socket.
void Monitor::look_at_directory() {
  const LogEnv& env = broker_.store().env();
  const auto is_gone = [](const Result<FileStat>& file) {
    return !file && file.error().code == Errc::kNotFound;
  };
  const auto lock = env.fs.stat(join_path(env.root, ".lock"));
  const bool lost = is_gone(lock) || (lock && !lock->same_file(lock_file_)) ||
                    (had_socket_ && is_gone(env.fs.stat(join_path(env.root, "spool.sock"))));
  const bool was_ready = broker_.ready();  // a broker that stops removes the socket itself
  lost_ = lost;
  if (lost && was_ready) broker_.log(broker_.why_not_ready(), LogLevel::kError);
}

/// Answers after a look at the directory, or without one if the disk is slow.
void Monitor::check_health(const std::string& path, const Answer& answer) {
  const auto finish = [this, path, answer, answered = std::make_shared<std::atomic<bool>>()] {
    if (answered->exchange(true)) return;
    if (!broker_.ready()) return answer({503, {}, broker_.why_not_ready() + '\n'});
    if (path == "/in-sync") return answer(answer_in_sync(broker_.cluster()));
    answer({200, {}, "ready\n"});
  };
  if (stalled_) return finish();
  loop_.after(kDiskLookMs, finish);
  prober_->run([this, finish] {
    look_at_directory();
    finish();
  });
}

void Monitor::look_at_disk() {
  loop_.after(kDiskLookMs, [this] { look_at_disk(); });
  const DiskWatch::Waits waits = DiskWatch::instance().look();
  wait_ms_ = waits.oldest_call * kDiskLookMs;
  if (!stalled_ && loop_.now_ms() - recovered_ms_ > kDiskPatienceMs) patience_ = 1;
  const std::int64_t timeout_ms = patience_ * broker_.settings().number("log.stall.timeout.ms");
  const bool stalled =
      wait_ms_ >= timeout_ms && (stalled_ || waits.since_sync * kDiskLookMs >= timeout_ms ||
                                 wait_ms_ >= kSlowDiskTimeouts * timeout_ms);
  if (stalled != stalled_.exchange(stalled)) {
    if (stalled) {
      broker_.log(broker_.why_not_ready(), LogLevel::kError);
    } else {
      patience_ = std::min(2 * patience_, kDiskPatienceMax);
      recovered_ms_ = loop_.now_ms();
      broker_.log(fmt::format("the disk of '{}' answers again", broker_.store().root()));
    }
  }
  for (const auto& scrape : scrapes_)
    if (!scrape->answered && wait_ms_ >= std::min(kScrapeDiskWaitMs, timeout_ms))
      scrape->finish(metrics_.read_without_disk());
  std::erase_if(scrapes_, [](const auto& scrape) { return scrape->answered.load(); });
}

void Monitor::Scrape::finish(std::string text) {
  if (!answered.exchange(true))
    answer({200, "text/plain; version=0.0.4; charset=utf-8", std::move(text)});
}

void Monitor::scrape(const Answer& answer) {
  const auto scrape = scrapes_.emplace_back(std::make_shared<Scrape>());
  scrape->answer = answer;
  if (stalled_) return;  // the next look answers
  scraper_->run([this, scrape] {
    look_at_directory();
    if (!scrape->answered) scrape->finish(metrics_.read());
  });
}

}  // namespace spool::broker
