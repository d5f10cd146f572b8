#pragma once
/// What the engine gets from the command that runs it: the options that all commands share, a
/// reporter for messages, and the record counters. The code in cmd fills it in from the command
/// line, and the engine only reads its fields.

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
class FieldNotice;
class Process;

struct EngineContext {
  explicit EngineContext(Reporter to)
      : reporter(std::move(to)), counters(std::make_shared<RecordCounters>(reporter)) {}

  Reporter reporter;
  std::string dir;  ///< The log directory. It is empty if the command works on a cluster.
  bool verbose = false;
  std::optional<std::int64_t> timeout_ms;    ///< The value of --timeout.
  std::shared_ptr<RecordCounters> counters;  ///< Copies of the context share the same counters.
  std::shared_ptr<DryRun> dry_run = {};      ///< It is null without --dry-run.
  /// It reports the fields that no record has. It is null unless a job that stores has expressions.
  std::shared_ptr<FieldNotice> notice = {};
  /// If set, this is called when a topic is created implicitly, as by a produce to a missing topic.
  /// The command can then tell the user where the topic is.
  std::function<void(const std::string& topic)> on_created = {};

  // Only the simulators in the tests set the remaining fields.
  Fs* fs = nullptr;  ///< Replaces the real file system for log directories and resume files.
  client::Transport* transport = nullptr;  ///< Replaces the real network for clusters.
  std::function<std::unique_ptr<Process>()> make_process = {};  ///< Replaces processes of --exec.
  std::optional<std::string> scratch_dir = {};  ///< A real folder for files that the program reads.
  /// Forces a checkpoint after this many bytes of a --pipe program's output are stored, so that a
  /// test can split even a small output over several checkpoints.
  std::size_t part_bytes = SIZE_MAX;
};

}  // namespace spool
