#pragma once
/// What became of each record that one produce, consume or replay has read.
///
/// Invariant: a record is taken once, and then either settled once or given back to be read again.
/// It is settled when it is written, processed by a program, filtered, skipped or dead-lettered.
/// Records that vanished before they could be taken are lost.

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "base/ids.h"
#include "base/reporter.h"
#include "base/result.h"

namespace spool {

/// One thread counts. Another prints the reports that fall due, and answers SIGUSR1.
class RecordCounters : public std::enable_shared_from_this<RecordCounters> {
 public:
  enum class Cause : std::uint8_t {
    kNotJson,
    kWrongType,
    kNoObject,
    kUndecodable,
    kKeyless,
    kBadInput,
    kDeadLetter,  ///< this and the next are not for skip()
    kLost,
  };
  struct Totals {
    std::int64_t read = 0;     ///< all that are settled
    std::int64_t written = 0;  ///< with a program: its results
    std::int64_t processed = 0;
    std::int64_t filtered = 0;
    std::int64_t skipped = 0;
    std::int64_t dead_lettered = 0;
    std::int64_t lost = 0;
    std::int64_t pending = 0;  ///< taken, and not settled
    std::int64_t files_skipped = 0;
    std::int64_t dropped = 0;  ///< the part of `filtered` for which --jq has stored no result
  };

  struct Options {
    bool strict = false;
    bool verbose = false;
    bool has_program = false;
    /// With --summary: takes a line of JSON, with its line end.
    std::function<void(std::string_view)> print_summary;
  };

  explicit RecordCounters(Reporter reporter) : reporter_(std::move(reporter)) {}
  ~RecordCounters() { stop_thread(); }
  RecordCounters(const RecordCounters&) = delete;
  RecordCounters& operator=(const RecordCounters&) = delete;

  /// Call it before any thread is started.
  void begin(Options options);
  /// Prints the last reports of the account that has begun, if any. Further calls do nothing.
  static void end();
  [[nodiscard]] bool strict() const { return options_.strict; }
  /// With --exec: what else SIGUSR1 does, on the other thread.
  void set_status(std::function<void()> print) {
    const std::lock_guard guard(status_mutex_);
    print_status_ = std::move(print);
  }

  void take(std::int64_t records = 1) {
    if (!has_read_ && records > 0) [[unlikely]]
      note_first_record();
    taken_.add(records);
  }
  void give_back(std::int64_t records) { taken_.add(-records); }
  void give_back_pending() { give_back(totals().pending); }
  void write(std::int64_t records = 1) { copied_.add(records); }
  /// Corrects write() to what the target is known to have.
  void set_written(std::int64_t records) {
    Counter& written = options_.has_program ? results_ : copied_;
    written.add(records - written.get());
  }
  void process(std::int64_t records, std::int64_t results) {
    processed_.add(records);
    results_.add(results);
  }
  /// Makes processed records count as filtered.
  void drop(std::int64_t records) { dropped_.add(records); }
  void filter(std::int64_t records = 1) { filtered_.add(records); }
  void dead_letter(std::int64_t records = 1) { dead_lettered_.add(records); }
  /// As for skipped records, only the first gets a line of its own, unless the user wants details.
  void report_dead_letter(Diagnostic what) {
    note(Cause::kDeadLetter, 1, std::move(what.text), std::move(what.hints), false);
  }

  // Under --strict these count nothing and return the error.
  /// `why` names the record's place.
  [[nodiscard]] Result<void> skip(Cause cause, Error why);
  /// The offsets [from, to) of a partition are gone. An empty `message` was said by the caller.
  [[nodiscard]] Result<void> lose(const std::string& partition, Offset from, Offset to,
                                  const std::string& message);
  /// The same for a target's stored records, in the account that has begun. For any thread.
  [[nodiscard]] static Result<void> lose_stored(const std::string& partition, Offset from,
                                                Offset to);
  /// A file, or an unknown number of its records, will not be read. `way_past` replaces the usual
  /// hint of a strict stop.
  [[nodiscard]] Result<void> skip_file(Diagnostic what, Hints way_past = {});

  [[nodiscard]] Totals totals() const;
  [[nodiscard]] bool has_taken() const { return taken_.get() > 0; }
  /// For a command that has succeeded.
  void check_settled() const;

 private:
  /// With one writer, an addition needs no locked instruction.
  class Counter {
   public:
    void add(std::int64_t n) { value_.store(get() + n, std::memory_order_relaxed); }
    [[nodiscard]] std::int64_t get() const { return value_.load(std::memory_order_relaxed); }

   private:
    std::atomic<std::int64_t> value_{0};
  };
  struct Tally {
    std::int64_t count = 0;
    std::int64_t reported = 0;
    std::string last;  ///< the message about the latest one
  };

  void note_first_record();
  void note(Cause cause, std::int64_t records, std::string message, Hints hints, bool at_once);
  void report_tallies(bool ended);
  void print_summary() const;
  void start_thread();
  void stop_thread();

  const Reporter reporter_;
  Options options_;
  bool answers_signal_ = false;
  bool has_read_ = false;
  std::mutex status_mutex_;  ///< held while `print_status_` changes or runs
  std::function<void()> print_status_;
  Counter taken_, copied_, processed_, results_, filtered_, skipped_, dead_lettered_, lost_, files_,
      dropped_;
  std::map<std::string, std::pair<Offset, Offset>> last_losses_;  ///< by partition
  std::mutex mutex_;                                              ///< guards `tallies_`
  std::array<Tally, static_cast<std::size_t>(Cause::kLost) + 1> tallies_;
  Counter stored_lost_;  ///< this and the next change under the lock of the account that has begun
  std::set<std::pair<std::string, Offset>> stored_losses_;
  std::thread thread_;
  int stop_fd_ = -1;
};

/// The object of --summary.
[[nodiscard]] std::string summary_json(const RecordCounters::Totals& totals);

}  // namespace spool
