#include "engine/stages/command/external_offsets.h"

#include <fmt/format.h>

#include "backend/signals.h"
#include "base/clock.h"
#include "base/job_pulse.h"
#include "base/long_wait.h"
#include "base/text_file.h"
#include "engine/child_processes/shell_command.h"
#include "engine/sources/topics/offsets_file.h"
#include "engine/stages/failures/failure_hints.h"
#include "format/escapes.h"
#include "format/values.h"
#include "runtime/engine_context.h"

namespace spool {
namespace {

constexpr std::size_t kExternalOffsetsBytesMax = std::size_t{16} << 20;
constexpr std::size_t kQuotedOffsetLineBytes = 80;
constexpr int kExternalOffsetsPollMs = 50;

Result<PartitionOffsets> parse_external_offsets(std::string_view text) {
  PartitionOffsets out;
  for (const std::string_view line : split(text, '\n')) {
    if (line.find_first_not_of(" \t\r") == std::string_view::npos) continue;
    const auto entry = parse_offset_line(line);
    if (!entry || out.insert(*entry).first->second != entry->second)
      return fail(Errc::kInvalid, fmt::format("--offsets-from: the line {} {}",
                                              in_quotes(line.substr(0, kQuotedOffsetLineBytes)),
                                              entry ? "contradicts an earlier one"
                                                    : "is not TOPIC PARTITION OFFSET"));
  }
  return out;
}

/// Returns the options with the command of --offsets-from in place of the user's program.
JobOptions with_offsets_command(JobOptions options) {
  options.kind = options.batches() ? ProgramOptions::Kind::kBatches : ProgramOptions::Kind::kEach;
  options.command = *options.offsets_from;
  options.run.clear();
  // A job with --run must also work without bash.
  if (!has_bash()) options.run = {"sh", "-c", options.command};
  return options;
}

}  // namespace

ExternalOffsets::ExternalOffsets(const JobOptions& options, const EngineContext& engine,
                                 std::string scratch_dir)
    : options_(with_offsets_command(options)),
      reporter_(engine.reporter),
      launcher_(options_, engine, std::move(scratch_dir)) {}

Result<std::optional<PartitionOffsets>> ExternalOffsets::ask() {
  if (steady_ms() < due_ms_) return std::nullopt;
  const std::unique_ptr<Process> process = launcher_.make();
  Process& command = *process;
  TRY(command.start(Process::Output::kPipe, {}));
  command.close_input();
  const LongWait waiting("the command of --offsets-from", Level::kEvent);
  Buffer output;
  for (const std::int64_t since = steady_ms();;) {
    const bool ended = command.poll().has_value();
    TRY_ASSIGN(const std::size_t got, command.read(output));
    if (output.size() > kExternalOffsetsBytesMax)
      return fail(Errc::kTooLarge, fmt::format("--offsets-from: more than {} MiB of output",
                                               kExternalOffsetsBytesMax >> 20));
    if (ended && got == 0) break;
    if (steady_ms() - since >= options_.exec_timeout_ms.value_or(INT64_MAX)) command.stop(true);
    WaitSet wait{{}, kExternalOffsetsPollMs};
    command.prepare_wait(wait, false, true);
    wait.wait();
  }
  const CommandEnd& end = *command.poll();
  const Outcome outcome = outcome_of(end, options_, pending_signal() != 0);
  if (outcome == Outcome::kDone) {
    attempts_ = {};
    return parse_external_offsets(output.text());
  }
  const std::string why = "--offsets-from: " + describe_failure(end, options_, 0, false);
  if (outcome != Outcome::kTryLater) return fail(program_failure(why, end.hints));
  ++attempts_.waits;
  const std::int64_t delay_ms = attempts_.delay_ms(outcome, options_);
  reporter_.event(fmt::format("{}; retrying in {} ms", why, delay_ms));
  job_pulse::on_retry(job_pulse::Retry::kProgram, why, delay_ms);
  due_ms_ = steady_ms() + delay_ms;
  return std::nullopt;
}

}  // namespace spool
