#pragma once
/// What a command appends with. Each open partition takes four descriptors, so all caches of a
/// process share one budget, and park the partitions that were used longest ago. Each cache
/// also parks its idle partitions, because a deleted segment keeps its space while it is open.

#include <condition_variable>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <span>
#include <thread>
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

  explicit AppenderCache(Store& store);
  ~AppenderCache();
  AppenderCache(const AppenderCache&) = delete;
  AppenderCache& operator=(const AppenderCache&) = delete;

  /// The budget is otherwise nearly all that the limit of open files allows.
  static void use_half_of_the_files();

  /// The writer of a partition, which is not parked while someone has the pointer. What was
  /// appended must be synced, where that is wanted, before the pointer is let go. nullptr if the
  /// caller has to let go of others first.
  [[nodiscard]] Result<Writer> get(const TopicInfo& topic, PartitionId partition);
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
    Writer writer;
    std::optional<std::list<Entry*>::iterator> open;  ///< its place in Budget::open
    bool used = false;                                ///< since park_idle() last looked
  };
  struct Budget;
  [[nodiscard]] static Budget& budget();
  static void park_unless_held(Budget& all, Entry& entry);
  void watch_idle();
  void park_idle();
  [[nodiscard]] bool make_room(Budget& all);
  [[nodiscard]] std::vector<Writer> take(bool parked_only);
  [[nodiscard]] Result<void> close(std::span<const Writer> writers);

  Store& store_;
  client::DirServer server_;
  IoPool pool_;

  // Guarded by Budget::mutex.
  std::unordered_map<std::string, Entry> entries_;
  std::condition_variable wake_parker_;
  std::thread parker_;
  bool any_open_ = false;  ///< false lets the parker sleep
  bool stop_ = false;
};

}  // namespace spool
