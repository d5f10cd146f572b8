#pragma once
/// Finds damage in this node's replicas and repairs it from the other replicas.
///
/// One thread reads all logs in the background, at log.scrub.bytes.per.second. Damage that it or a
/// reader finds is reported to the controller, which moves leadership to an intact replica. The
/// segment is then rewritten, the whole log is verified, and the replica is reported intact again.

#include <atomic>
#include <condition_variable>
#include <deque>
#include <map>
#include <mutex>
#include <set>
#include <thread>

#include "broker/partition/partition.h"
#include "replication/controller/replica_records.h"

namespace spool::broker {

class Broker;
class ClusterNode;

/// Thread-safe, but for start() and stop().
class Scrubber {
 public:
  using Key = cluster::PartitionKey;

  Scrubber(Broker& broker, ClusterNode& node) : broker_(broker), node_(node) {}
  ~Scrubber() { stop(); }
  void start();
  void stop();

  /// A read at `offset` has failed. Does not block, and may be called under a partition's mutex.
  DamageState report(const Key& key, Offset offset, const std::string& what);
  /// Verifies the whole log soon, and then reports its health to the controller.
  void check(const Key& key);
  /// Verifies the whole log now. False if it has damage that another replica may still repair.
  [[nodiscard]] bool verify_now(const Key& key);
  /// Answers another replica's request for intact batches. Reads the disk.
  [[nodiscard]] std::string answer(const std::string& request);

  struct Counts {
    std::int64_t damaged = 0;       ///< partitions
    std::int64_t unrepairable = 0;  ///< of these
    std::int64_t repairs = 0;
    std::int64_t scrubbed_bytes = 0;
  };
  [[nodiscard]] Counts counts();

 private:
  struct Damage {
    std::string what;
    DamageState state = DamageState::kRepairing;
    bool logged = false;
    std::int64_t since_ms = 0;
    std::int64_t retry_ms = 0;
  };
  /// A position in a log that is being verified.
  struct Scan {
    Key key;
    std::optional<Offset> next = {};  ///< unset before the first step
    Offset end = {};
    std::vector<Offset> segments = {};  ///< whose indexes are still to be checked
  };
  /// A partition that is damaged or has to be verified.
  struct Job {
    std::map<Offset, Damage> damage;
    std::optional<Scan> scan;
    bool was_damaged = false;
    std::int64_t report_ms = 0;  ///< when the controller may be told again
  };

  void run();
  /// Returns the bytes read.
  std::int64_t work_on(const Key& key);
  std::int64_t scrub_in_background();
  /// Returns the bytes read, or nullopt at the end of the log.
  std::optional<std::int64_t> step(Scan& scan, std::string& buffer);
  void repair(const Key& key, Partition& partition, Offset offset, Damage damage);
  void note_lost(Partition& partition, const std::string& sentence);
  [[nodiscard]] Result<std::string> ask_replicas(const Key& key, Offset offset);
  /// nullptr unless this node is a replica.
  [[nodiscard]] std::shared_ptr<Partition> replica(const Key& key) const;

  Broker& broker_;
  ClusterNode& node_;
  std::thread thread_;
  std::atomic<std::int64_t> repairs_{0};
  std::atomic<std::int64_t> scrubbed_bytes_{0};

  // For the thread.
  std::string buffer_;
  std::deque<Scan> pass_;
  std::int64_t pass_began_ms_ = 0;
  std::int64_t next_step_ms_ = 0;

  std::mutex mutex_;  ///< guards all below; no partition's mutex is taken under it
  std::condition_variable changed_;
  std::map<Key, Job> jobs_;
  bool news_ = false;
  bool stop_ = false;
};

}  // namespace spool::broker
