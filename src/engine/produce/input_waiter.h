#pragma once
/// Does the waiting of `spool produce`: for input, for --linger and for --rate. While it waits, it
/// keeps the Downstream (the user's program, or else the producer) working. It also notices the
/// reasons to stop reading: a signal, --timeout, a failed Downstream, or a failed write to stdout.

#include <optional>
#include <string_view>

#include "base/clock.h"
#include "engine/produce/load_observer.h"
#include "engine/produce/produce_options.h"
#include "engine/sources/files/input.h"

namespace spool {

/// The reader calls wait() before a read, on_input() and on_read() after it, and on_record() for
/// each record that it sends. The waiter serves one attempt, on one thread, and borrows its
/// arguments.
class InputWaiter {
 public:
  InputWaiter(Input& input, Downstream& downstream, const ProduceOptions& options,
              std::optional<std::int64_t> timeout_ms, const LoadObserver& observer)
      : input_(input),
        downstream_(downstream),
        options_(options),
        timeout_ms_(timeout_ms),
        observer_(observer) {}

  /// Waits until the input is readable, or until `until_ms` on the steady clock (0 for no limit).
  /// Returns false if reading must stop. Meanwhile, it flushes the Downstream when --linger has
  /// passed, or at once without --linger.
  ///
  /// With --resume or --follow on files, it waits for `watch_fd` in place of the input. That
  /// descriptor signals changes of the files, and is -1 if there is none.
  [[nodiscard]] bool wait(std::int64_t until_ms = 0, int watch_fd = -1);
  /// Waits until --rate allows the next record, given the number of `records` before it. A signal
  /// or a failure of stdout ends the wait early. Returns false only if the Downstream has failed.
  [[nodiscard]] bool pace(std::int64_t records);
  /// Returns whether reading must stop, for any reason but --timeout. If only stdout has failed,
  /// the records that were already read are still stored.
  [[nodiscard]] bool must_stop() {
    return pending_signal() != 0 || output_problem() != 0 || downstream_.failed();
  }

  /// Restarts --timeout.
  void on_input() {
    if (timeout_ms_) last_input_ms_ = steady_ms();
  }
  /// Saves wake-ups when a pipe's writer sends many small pieces. `fresh` is the text just read.
  /// If it is under 32 KiB and from a busy, uncompressed pipe, the next wait() begins with a pause
  /// of 1 ms, in which more input gathers. There is no pause:
  /// - if `fresh` has at most one record;
  /// - with --report or -T (--tee), because the writer may be waiting for spool's output;
  /// - with --rate, which has its own pauses;
  /// - with a program, which after a signal would not take the records that have gathered.
  void on_read(std::string_view fresh);
  /// Returns whether the caller should read the input, a pipe, to its end after a signal. Returns
  /// false if the Downstream has failed, or if those records would not be stored: a signal stops an
  /// external program and aborts a transaction, and --rate forbids the burst.
  [[nodiscard]] bool wants_rest_of_pipe();
  /// Starts --linger, unless an earlier record is still waiting for its flush.
  void on_record() {
    if (options_.producer.linger_ms && flush_at_ms_ == 0)
      flush_at_ms_ = steady_ms() + *options_.producer.linger_ms;
  }
  /// Saves the errno of a failed write by -T, which makes must_stop() true.
  void remember_tee_errno(int problem) { tee_errno_ = problem; }

  [[nodiscard]] Downstream& downstream() const { return downstream_; }
  /// Returns whether wait() has ended because of --timeout.
  [[nodiscard]] bool timed_out() const { return timed_out_; }
  /// Returns the errno of a failed write to stdout by -T or --report, or 0.
  [[nodiscard]] int output_problem() const {
    return tee_errno_ != 0 ? tee_errno_ : observer_.report_problem();
  }

 private:
  void flush() {
    if (downstream_.flush()) flush_at_ms_ = 0;
  }

  Input& input_;
  Downstream& downstream_;
  const ProduceOptions& options_;
  const std::optional<std::int64_t> timeout_ms_;
  const LoadObserver& observer_;
  std::int64_t flush_at_ms_ = 0;    ///< The end of --linger, or 0 if no record waits.
  std::int64_t last_input_ms_ = 0;  ///< The start of --timeout.
  std::int64_t rate_start_ms_ = 0;  ///< The time of the first record, for --rate.
  bool pause_is_due_ = false;       ///< The next wait() begins with a pause.
  bool timed_out_ = false;
  int tee_errno_ = 0;
};

}  // namespace spool
