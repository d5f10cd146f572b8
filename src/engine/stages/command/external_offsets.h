#pragma once
/// Runs the command of `consume --offsets-from`, which prints the offsets that the user's own
/// store, such as a database, has reached. consume starts newly assigned partitions at those
/// offsets. It also runs the command after a job has failed, because the job may have stored its
/// records anyway.

#include <optional>
#include <string>

#include "engine/child_processes/command.h"
#include "engine/child_processes/outcome.h"

namespace spool {

/// It borrows the engine context, and is not thread-safe.
class ExternalOffsets {
 public:
  ExternalOffsets(const JobOptions& options, const EngineContext& engine, std::string scratch_dir);

  /// Runs the command, waits for its end, and returns the next offset of each partition that it has
  /// printed as a line `TOPIC PARTITION OFFSET`. --exec-timeout applies, but --retries does not.
  ///
  /// Returns nullopt, meaning "ask again later", if the command exits with a status of --retry-on.
  /// Until the retry delay is over, further calls return nullopt without running the command. Any
  /// other failure of the command is an error. So are a malformed line, two different offsets for a
  /// partition, and more than 16 MiB of output.
  [[nodiscard]] Result<std::optional<PartitionOffsets>> ask();

 private:
  JobOptions options_;  ///< This is a copy in which `exec` is the command of --offsets-from.
  const Reporter reporter_;
  CommandLauncher launcher_;
  Attempts attempts_;
  std::int64_t due_ms_ = 0;  ///< The command does not run before this time on the steady clock.
};

}  // namespace spool
