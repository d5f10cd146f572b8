#pragma once
/// Watches the disk, and answers health checks and scrapes. Its thread never waits for the disk or
/// for a partition, so that it can tell of a broker whose other threads all do.

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <thread>
#include <vector>

#include "broker/metrics.h"
#include "io/fs.h"
#include "net/http.h"
#include "net/loop.h"
#include "net/workers.h"

namespace spool::broker {

class Broker;

/// Thread-safe, but for start() and stop().
class Monitor {
 public:
  explicit Monitor(Broker& broker) : broker_(broker), metrics_(broker) {}
  ~Monitor() { stop(); }
  [[nodiscard]] Result<void> start();
  void stop();

  /// The disk has not answered for log.stall.timeout.ms.
  [[nodiscard]] bool disk_stalled() const { return stalled_; }
  /// As of the last health check or scrape, the directory's path no longer leads to its files.
  [[nodiscard]] bool directory_lost() const { return lost_; }
  /// The age of the oldest call to the disk that is under way.
  [[nodiscard]] std::int64_t disk_wait_ms() const { return wait_ms_; }

 private:
  using Answer = std::function<void(net::HttpAnswer)>;
  struct Scrape {
    Answer answer;
    std::atomic<bool> answered{false};
    void finish(std::string text);
  };
  void look_at_disk();
  void look_at_directory();
  void check_health(const std::string& path, const Answer& answer);
  void scrape(const Answer& answer);

  Broker& broker_;
  MetricsReader metrics_;
  net::Loop loop_;
  std::thread thread_;
  std::vector<std::unique_ptr<net::HttpServer>> servers_;
  std::optional<net::Workers> scraper_;  ///< reads folders, one scrape at a time
  std::optional<net::Workers> prober_;   ///< looks at the directory for health checks
  FileStat lock_file_;  ///< the broker keeps it open, so no new file gets its inode
  bool had_socket_ = false;
  std::atomic<bool> lost_{false};
  std::atomic<bool> stalled_{false};
  std::atomic<std::int64_t> wait_ms_{0};

  // In the loop's thread.
  std::vector<std::shared_ptr<Scrape>> scrapes_;
  std::int64_t patience_ = 1;  ///< multiplies the timeout
  std::int64_t recovered_ms_ = 0;
};

}  // namespace spool::broker
