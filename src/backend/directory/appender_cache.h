#pragma once
/// What a command appends with: a bounded number of partitions is open at a time, for each takes
/// three descriptors.

#include <cstdint>
#include <list>
#include <memory>
#include <mutex>
#include <unordered_map>

#include "client/partition_writer.h"
#include "store/store.h"

namespace spool {

/// Thread-safe.
class AppenderCache {
 public:
  /// As many are open as the limit of open files allows. `reads_too`: half of that is left to a
  /// LaneMerge.
  explicit AppenderCache(Store& store, bool reads_too = false);

  /// The writer of a partition; who has the pointer keeps it open. Where too many are, the one
  /// that was not used for the longest time is closed first; nullptr when all are in use. What was
  /// appended must be synced, where that is wanted, before the pointer is let go.
  [[nodiscard]] Result<std::shared_ptr<client::PartitionWriter>> get(const TopicInfo& topic,
                                                                     PartitionId partition);
  /// What many appends in a row need only once; a moment at most, for a server waits for it.
  /// Nothing where a server has the directory.
  [[nodiscard]] DirLocks::Operation operation();
  /// Closes all; nobody may use one any more. The first error.
  [[nodiscard]] Result<void> close_all();

 private:
  struct Entry {
    std::string name;
    std::shared_ptr<client::PartitionWriter> appender;
  };
  [[nodiscard]] std::shared_ptr<client::PartitionWriter> take_idle();

  Store& store_;
  const std::size_t open_max_;
  client::DirServer server_;
  std::mutex mutex_;          ///< guards all below
  std::list<Entry> entries_;  ///< the one used last is at the end
  std::unordered_map<std::string, std::list<Entry>::iterator> by_name_;
};

}  // namespace spool
