#pragma once
/// Tiered storage in a broker. One thread offloads the partitions that the broker leads, applies
/// local retention to those that it follows, and runs the jobs that local commands ask for. It
/// starts once the directory has a store.

#include <atomic>
#include <condition_variable>
#include <deque>
#include <map>
#include <mutex>
#include <thread>

#include "broker/tier/remote_fetches.h"
#include "broker/tier/replicated_tier.h"
#include "tier/broker_request.h"

namespace spool::broker {

/// Thread-safe, but for stop().
class TierService {
 public:
  explicit TierService(Broker& broker);
  ~TierService() { stop(); }

  void start_if_configured();
  /// Makes requests to the store fail from now on.
  void cancel() { stopping_ = true; }
  void stop();

  /// Answers a tier::BrokerRequest of a local command. May wait for the store and for other nodes.
  [[nodiscard]] std::string answer_command(const std::string& text);
  /// Answers one that another node has passed on. Does not wait.
  [[nodiscard]] std::string answer_node(const std::string& text);

  [[nodiscard]] std::int64_t errors() const { return errors_; }
  [[nodiscard]] RemoteFetches& fetches() { return fetches_; }
  [[nodiscard]] ReplicatedTier& replicated() { return replicated_; }
  /// The broker's environment, with a `stop` that cancel() triggers.
  [[nodiscard]] const LogEnv& env() const { return env_; }

 private:
  using Key = std::pair<Uuid, std::int32_t>;
  /// Work that is repeated when `trigger` changes, and retried with backoff until it succeeds.
  struct Task {
    std::string trigger;
    std::optional<std::int64_t> retry_at_ms;
    std::int64_t backoff_ms = 0;
    std::int64_t next_log_ms = 0;
  };
  struct Job {
    Result<tier::JobStatus> status;
    std::int64_t asked_ms = 0;
  };

  [[nodiscard]] Result<tier::JobStatus> submit(const tier::BrokerRequest& request);
  [[nodiscard]] Result<void> set_store(const std::string& url);
  void run();
  void run_jobs();
  [[nodiscard]] Result<bool> run_job(const tier::BrokerRequest& request);
  void check_all();
  void check(Task& task, std::string trigger, const std::string& action,
             const std::function<Result<bool>()>& work);
  [[nodiscard]] Result<bool> offload(Partition& partition, bool upload);
  [[nodiscard]] Result<bool> purge();

  Broker& broker_;
  std::atomic<bool> stopping_ = false;
  std::atomic<std::int64_t> errors_ = 0;
  LogEnv env_;
  RemoteFetches fetches_{env_};
  ReplicatedTier replicated_{broker_};
  // For the thread.
  std::map<Key, Task> partitions_;
  Task purging_;
  Task claiming_;
  std::shared_ptr<const void> topics_seen_;
  std::int64_t topic_changes_ = 0;

  std::mutex mutex_;  ///< guards all below
  std::condition_variable changed_;
  std::deque<tier::BrokerRequest> queue_;
  std::map<Uuid, Job> jobs_;  ///< by request ID
  Key uploading_;
  tier::JobStatus progress_;  ///< of uploading_
  bool started_ = false;
  std::thread thread_;
};

}  // namespace spool::broker
