#pragma once
/// --offsets-from: asks the program's own store how far it has got.

#include <optional>
#include <string>

#include "engine/programs/command.h"
#include "engine/programs/outcome.h"

namespace spool {

class ExternalOffsets {
 public:
  ExternalOffsets(const GroupOptions& options, const EngineContext& common,
                  std::string scratch_dir);

  /// Runs the command to its end. nullopt while a status of --retry-on is being waited out.
  [[nodiscard]] Result<std::optional<PartitionOffsets>> ask();

 private:
  GroupOptions options_;  ///< with that command
  const Reporter reporter_;
  CommandLauncher launcher_;
  Attempts attempts_;
  std::int64_t due_ms_ = 0;
};

}  // namespace spool
