#pragma once
/// What a command appends with: a bounded number of partitions is open at a time, for each takes
/// three descriptors.

#include <cstdint>
#include <list>
#include <memory>
#include <mutex>
#include <span>
#include <unordered_map>
#include <vector>

#include "backend/directory/io_pool.h"
#include "backend/directory/partition_writer.h"
#include "store/store.h"

namespace spool {

/// Thread-safe.
class AppenderCache {
 public:
  using Writer = std::shared_ptr<client::PartitionWriter>;
  /// Partitions created or closed in one concurrent step. A starting server waits for the step.
  static constexpr std::size_t kStepMax = 64;

  /// As many are open as the limit of open files allows. `reads_too`: half of that is left to a
  /// LaneMerge.
  explicit AppenderCache(Store& store, bool reads_too = false);

  /// The writer of a partition; who has the pointer keeps it open. Where too many are, the least
  /// recently used ones are closed first; nullptr when all are in use. What was
  /// appended must be synced, where that is wanted, before the pointer is let go.
  [[nodiscard]] Result<std::shared_ptr<client::PartitionWriter>> get(const TopicInfo& topic,
                                                                     PartitionId partition);
  /// What many appends in a row need only once; a moment at most, for a server waits for it.
  /// Nothing where a server has the directory.
  [[nodiscard]] DirLocks::Operation operation();
  /// Concurrently creates those of at most kStepMax partitions that have no folder, unless a server
  /// owns the directory. One result per writer; a writer that failed must not be appended to.
  [[nodiscard]] std::vector<Result<void>> create_missing(std::span<const Writer> writers);
  /// Syncs distinct writers concurrently. One result per writer.
  [[nodiscard]] std::vector<Result<void>> sync(std::span<const Writer> writers);
  /// Closes all; nobody may use one any more. The first error.
  [[nodiscard]] Result<void> close_all();

 private:
  struct Entry {
    std::string name;
    std::shared_ptr<client::PartitionWriter> appender;
  };
  [[nodiscard]] std::vector<Writer> take_idle();
  [[nodiscard]] Result<void> close(std::span<const Writer> writers);

  Store& store_;
  const std::size_t open_max_;
  client::DirServer server_;
  IoPool pool_;
  std::mutex mutex_;          ///< guards all below
  std::list<Entry> entries_;  ///< the one used last is at the end
  std::unordered_map<std::string, std::list<Entry>::iterator> by_name_;
};

}  // namespace spool
