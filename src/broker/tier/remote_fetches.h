#pragma once
/// Serves fetches of offloaded records. Threads of its own load chunks of whole batches, so that a
/// slow store holds up neither an event loop nor a worker that producers need.

#include <list>
#include <memory>
#include <mutex>
#include <optional>

#include "broker/partition/partition.h"
#include "net/workers.h"

namespace spool::broker {

/// Thread-safe.
class RemoteFetches {
 public:
  /// `env` is borrowed.
  explicit RemoteFetches(const LogEnv& env) : env_(env) {}

  struct Records {
    std::shared_ptr<const void> keep;  ///< owns `bytes`
    Bytes bytes;
    std::vector<AbortedEntry> aborted;
    /// Set instead if no offloaded record follows: the offset at which the local log continues.
    std::optional<Offset> local;
  };
  /// nullopt while the records are being loaded. The limits are as in Partition::read().
  [[nodiscard]] Result<std::optional<Records>> read(const std::shared_ptr<Partition>& partition,
                                                    Offset offset, std::int64_t bytes_max,
                                                    bool whole_first);
  /// Counts finished loads.
  [[nodiscard]] std::uint64_t loads();
  /// Calls `tell` once, when loads() is no longer `seen`.
  void when_loaded(std::uint64_t seen, const std::shared_ptr<std::function<void()>>& tell);

  /// Runs another job that may wait for the store.
  void run(std::function<void()> job);
  /// Frees the chunks that no consumer has come back for.
  void drop_idle();
  void stop();

 private:
  struct Stream;
  struct Chunk {
    std::shared_ptr<Partition> partition;
    Offset first;
    std::shared_ptr<Stream> stream;  ///< passed on to the next chunk
    std::int64_t used_ms = 0;
    bool loaded = false;  ///< until then, only the loading thread uses what follows
    Offset end = {};
    Buffer bytes = {};
    std::shared_ptr<const std::vector<AbortedEntry>> aborted = {};
    std::optional<Error> error = {};
  };

  void start(Chunk chunk);
  [[nodiscard]] Result<void> load(Chunk& chunk) const;
  void drop_older(std::int64_t idle_ms);
  void drop(const std::shared_ptr<Chunk>& chunk);

  const LogEnv& env_;
  std::mutex mutex_;  ///< guards all below
  std::list<std::shared_ptr<Chunk>> chunks_;
  std::uint64_t loads_ = 0;
  WaitingFetches waiting_;
  std::int64_t next_log_ms_ = 0;
  std::optional<net::Workers> workers_;  ///< started on first use
};

}  // namespace spool::broker
