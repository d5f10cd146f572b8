#include "engine/replay/print_sink.h"

#include <csignal>
#include <unistd.h>

#include "base/clock.h"
#include "engine/output_formats/record_output.h"

namespace spool {
namespace {

constexpr std::int64_t kSearchFlushMs = 2;

}  // namespace

PrintSink::PrintSink(ReplaySources& sources, const ReplayOptions& options,
                     const RecordFilter& filter, const Printer& printer, RecordCounters& counters)
    : sources_(sources),
      options_(options),
      filter_(filter),
      printer_(printer),
      counters_(counters),
      output_(::isatty(STDOUT_FILENO) == 1 && !options.read.raw) {
  if (options.read.unbuffered) output_.write_directly();
}

Result<bool> PrintSink::accept(ReplaySource& source, const RecordView& decoded) {
  if (!print_record(record_context(source, decoded, sources_.tally().records), filter_.results(),
                    printer_, output_)) {
    TRY(JsonQuery::check_appends());
    return false;
  }
  counters_.write();
  return options_.read.unbuffered ? output_.flush() : output_.flush_if_full();
}

Result<bool> PrintSink::flush() {
  if (!options_.speed || output_.escapes()) return output_.flush();
  // A paced record is written here and not by the writing thread, which saves a thread switch.
  piece_.swap(output_.text());
  const bool good = output_.write_through(piece_);
  piece_.clear();
  return good;
}

Result<bool> PrintSink::poll(bool /*caught_up*/) {
  output_.note_records(counters_.totals().written);
  sources_.show_progress(output_.bytes());
  // The search for late records may print nothing for a long time, and must not hold up head(1).
  const bool flushes = options_.read.before && steady_ms() - flushed_ms_ > kSearchFlushMs;
  if ((std::exchange(has_waited_, false) || flushes) && stdout_is_closed()) die_of(SIGPIPE);
  if (!flushes) return true;
  flushed_ms_ = steady_ms();
  return flush();
}

void PrintSink::prepare_wait(WaitSet& wait, bool /*caught_up*/) {
  wait.fds.push_back({STDOUT_FILENO, 0, 0});
  has_waited_ = true;
}

std::optional<int> PrintSink::finish() {
  const bool written = output_.finish();
  output_.note_records(counters_.totals().written);
  if (written) return std::nullopt;
  counters_.set_written(output_.written_records());
  return output_.problem();
}

}  // namespace spool
