#pragma once
/// What a server does without being asked: it removes what topics do not keep any longer, compacts
/// those that say so, and forgets offsets of groups that have gone. One thread, of low priority at
/// the disk, one partition after the other; a compaction reads no faster than
/// log.cleaner.io.max.bytes.per.second.

#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <utility>

#include "base/result.h"
#include "broker/metadata/topics.h"
#include "group/offset_store.h"

namespace spool::broker {

class Broker;

/// Gives the calling thread the lowest I/O priority.
void yield_the_disk();

/// Thread-safe, but for begin() and stop().
class Upkeep {
 public:
  explicit Upkeep(Broker& broker) : broker_(broker) {}
  ~Upkeep() { stop(); }

  void begin();
  /// What is under way is given up; nothing is lost by that.
  void stop();

  /// A segment of a compacted partition has ended.
  void compact_soon(const std::string& topic, std::int32_t partition);

 private:
  void run();
  void look_at_all();
  void queue_compactions();
  void look_at(const Topic& topic, std::int32_t number);
  [[nodiscard]] Result<void> expire(const TopicInfo& kept, Partition& partition,
                                    PartitionId number);
  void compact(const std::string& name, std::int32_t number);
  [[nodiscard]] Result<void> compact(const Topic& topic, Partition& partition, PartitionId number);
  void forget_offsets();
  void forget_group(const std::string& name, TimestampMs cutoff);
  [[nodiscard]] bool stopping();

  Broker& broker_;
  bool told_unknown_ = false;  ///< of a retention; for the thread
  /// Compactions that wait for replication; for the thread.
  std::set<std::pair<std::string, std::int32_t>> deferred_;
  std::thread thread_;
  std::mutex mutex_;  ///< guards all below
  std::condition_variable changed_;
  std::set<std::pair<std::string, std::int32_t>> due_;  ///< to be compacted
  bool stop_ = false;
};

}  // namespace spool::broker
