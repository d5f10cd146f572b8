#pragma once
/// All the waiting of produce: for input, for --linger and for --rate. Meanwhile it keeps the
/// producer or program going, and notices each reason to stop reading.

#include <optional>
#include <string_view>

#include "base/clock.h"
#include "engine/files/input.h"
#include "engine/produce/load_observer.h"
#include "engine/produce/produce_options.h"

namespace spool {

/// For one thread. Borrows everything. A function that waits returns false if reading is to stop.
class InputWaiter {
 public:
  InputWaiter(Input& input, Downstream& downstream, const ProduceOptions& options,
              std::optional<std::int64_t> timeout_ms, const LoadObserver& observer)
      : input_(input),
        downstream_(downstream),
        options_(options),
        timeout_ms_(timeout_ms),
        observer_(observer) {}

  /// Waits for input, and flushes the producer once --linger has passed. Also returns at
  /// `until_ms`, unless that is 0. With tracked files, `watch_fd` stands for the input.
  [[nodiscard]] bool wait(std::int64_t until_ms = 0, int watch_fd = -1);
  /// Delays the record after so many as --rate requires, except after a signal or a failure of
  /// stdout.
  [[nodiscard]] bool pace(std::int64_t records);
  /// If only stdout has failed, the records already read are still stored.
  [[nodiscard]] bool must_stop() {
    return pending_signal() != 0 || output_problem() != 0 || downstream_.failed();
  }

  /// Restarts --timeout.
  void note_input() {
    if (timeout_ms_) last_input_ms_ = steady_ms();
  }
  /// After each read of a stream. If `fresh` shows a writer of small pieces, the next wait() begins
  /// with a pause in which input does not wake spool.
  void note_read(std::string_view fresh);
  /// Whether a signal is the only reason to stop, and may have overtaken input during a pause.
  [[nodiscard]] bool signalled_after_pause();
  /// Starts --linger.
  void note_record() {
    if (options_.producer.linger_ms && flush_at_ms_ == 0)
      flush_at_ms_ = steady_ms() + *options_.producer.linger_ms;
  }
  void note_output_problem(int problem) { tee_problem_ = problem; }

  /// The program if there is one, else the producer.
  [[nodiscard]] Downstream& downstream() const { return downstream_; }
  [[nodiscard]] bool timed_out() const { return timed_out_; }
  /// The errno of a failed write to stdout, or 0.
  [[nodiscard]] int output_problem() const {
    return tee_problem_ != 0 ? tee_problem_ : observer_.report_problem();
  }

 private:
  /// Since the last read.
  enum class Pause { kNone, kDue, kTaken };

  void flush() {
    if (downstream_.flush()) flush_at_ms_ = 0;
  }

  Input& input_;
  Downstream& downstream_;
  const ProduceOptions& options_;
  const std::optional<std::int64_t> timeout_ms_;
  const LoadObserver& observer_;
  std::int64_t flush_at_ms_ = 0;  ///< when --linger ends; 0 if no record lingers
  std::int64_t last_input_ms_ = 0;
  std::int64_t rate_start_ms_ = 0;
  Pause pause_ = Pause::kNone;
  bool timed_out_ = false;
  int tee_problem_ = 0;
};

}  // namespace spool
