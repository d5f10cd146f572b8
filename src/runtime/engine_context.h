#pragma once
/// What the engine gets from the command that runs it: the options that all commands share, a
/// reporter, and the account.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/reporter.h"
#include "io/fs.h"
#include "runtime/record_counters.h"

namespace spool {

namespace client {
class Transport;
}
class DryRun;
class Process;

struct EngineContext {
  explicit EngineContext(Reporter to)
      : reporter(std::move(to)), account(std::make_shared<RecordCounters>(reporter)) {}

  Reporter reporter;
  std::string dir;
  bool verbose = false;
  std::optional<std::int64_t> timeout_ms;
  std::shared_ptr<RecordCounters> account;  ///< copies share it
  std::shared_ptr<DryRun> dry_run = {};     ///< with --dry-run
  /// Says where a topic was created as a side effect, if that may surprise the user.
  std::function<void(const std::string& topic)> on_created = {};
  // A simulator's, instead of the real ones: for log directories and state files, and for clusters.
  Fs* fs = nullptr;
  client::Transport* transport = nullptr;
  std::function<std::unique_ptr<Process>()> make_process = {};  ///< and for --exec
  std::optional<std::string> scratch_dir = {};  ///< a real one, for what the program reads
  std::size_t part_bytes = SIZE_MAX;  ///< so that small output of --pipe is stored in parts too
};

}  // namespace spool
