#pragma once
/// Counts what became of each record that one produce, consume or replay has read. The counts are
/// the output of --summary and a part of the reports of --name. This class also reports skipped and
/// lost records, and turns them into errors under --strict.
///
/// Invariant: count_read() makes a record pending. Exactly one of these then happens to it:
/// - It is completed, by write(), process(), filter(), skip() or dead_letter().
/// - It is given back, by give_back(), because it will be read and counted again.
///
/// Records that vanished before they were read are never pending, and count as lost.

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

/// The engine reaches the counters through its EngineContext. The command calls begin() first and
/// end() last. In between, this object is the process's "active" one, which the static functions
/// use.
///
/// One thread counts, and any thread may call totals(). A background thread prints the counts on
/// SIGUSR1. To avoid a flood of messages, only the first record of each Cause gets its own, unless
/// --verbose is given. The other records are summed up in a tally, which the background thread
/// prints every 5 to 300 seconds.
class RecordCounters : public std::enable_shared_from_this<RecordCounters> {
 public:
  /// Why a record was left out. The values index a table of texts.
  enum class Cause : std::uint8_t {
    kNotJson,      ///< The value is not JSON.
    kWrongType,    ///< --where or --jq has failed on the value.
    kNoObject,     ///< --csv '*' needs a JSON object.
    kUndecodable,  ///< The schema cannot decode it.
    kKeyless,      ///< --last-per-key needs a key.
    kBadInput,     ///< Any other bad record.
    kDeadLetter,   ///< Only report_dead_letter() uses this.
    kLost,         ///< Only lose() uses this.
  };
  struct Totals {
    std::int64_t read = 0;       ///< The records that were read and completed, so not `pending`.
    std::int64_t written = 0;    ///< The records written. With a program, the count of its results.
    std::int64_t processed = 0;  ///< The records that a program has completed, minus `dropped`.
    std::int64_t filtered = 0;
    std::int64_t skipped = 0;
    std::int64_t dead_lettered = 0;
    std::int64_t lost = 0;  ///< The offsets that vanished from a source or a target.
    std::int64_t pending = 0;
    std::int64_t files_skipped = 0;
    std::int64_t files_lost = 0;  ///< The part of `files_skipped` that no later run will load.
    std::int64_t dropped = 0;     ///< The part of `filtered` for which --jq has stored no result.
  };

  struct Options {
    bool strict = false;
    bool verbose = false;
    bool has_program = false;
    /// Prints the JSON of --summary, which is given with its newline. Unset without --summary.
    std::function<void(std::string_view)> print_summary;
  };

  explicit RecordCounters(Reporter reporter) : reporter_(std::move(reporter)) {}
  ~RecordCounters() { stop_thread(); }
  RecordCounters(const RecordCounters&) = delete;
  RecordCounters& operator=(const RecordCounters&) = delete;

  /// Makes these the active counters. With --summary or a program, they answer SIGUSR1 from now on.
  /// Call it before any thread is started, because all threads must block that signal.
  void begin(Options options);
  /// Prints the last tallies and the summary of the active counters. Further calls do nothing.
  static void end();
  [[nodiscard]] bool strict() const { return options_.strict; }
  /// Sets what SIGUSR1 prints before the summary, for --exec. `print` runs on the background
  /// thread.
  void set_status(std::function<void()> print) {
    const std::lock_guard guard(status_mutex_);
    print_status_ = std::move(print);
  }

  void count_read(std::int64_t records = 1) {
    if (!reported_first_record_ && records > 0) [[unlikely]]
      on_first_record();
    counted_read_.add(records);
  }
  /// Undoes count_read() for pending records that will be read again.
  void give_back(std::int64_t records) { counted_read_.add(-records); }
  void give_back_pending() { give_back(totals().pending); }
  /// Completes records that were stored or printed without a program.
  void write(std::int64_t records = 1) { copied_.add(records); }
  /// Overwrites Totals::written. Use it when the target has another number of records than was
  /// counted, as after a failed write or an aborted transaction.
  void set_written(std::int64_t records) {
    Counter& written = options_.has_program ? results_ : copied_;
    written.add(records - written.get());
  }
  /// Completes `records` input records, from which a program has made `results` results.
  void process(std::int64_t records, std::int64_t results) {
    processed_.add(records);
    results_.add(results);
  }
  /// Recounts records as filtered that process() has counted, because --jq gave no result for them.
  void drop(std::int64_t records) { dropped_.add(records); }
  void filter(std::int64_t records = 1) { filtered_.add(records); }
  void dead_letter(std::int64_t records = 1) { dead_lettered_.add(records); }
  /// Reports a dead letter, at once or in the tally. Only dead_letter() counts it, so call both.
  void report_dead_letter(Diagnostic what) {
    report_or_tally(Cause::kDeadLetter, 1, std::move(what.text), std::move(what.hints), false);
  }

  // Under --strict, the next five functions count nothing and return an error that ends the
  // command.

  /// Completes a record as skipped, and reports it. `why` must name the record's position.
  [[nodiscard]] Result<void> skip(Cause cause, Error why);
  /// Counts the offsets [from, to) of an input partition as lost, and reports `message` unless it
  /// is empty. `partition` is its name for messages. A reader that starts over may find its last
  /// gap again; those offsets count only once.
  [[nodiscard]] Result<void> lose(const std::string& partition, Offset from, Offset to,
                                  const std::string& message);
  /// Counts the offsets [from, to) of a partition that is being written as lost, because they are
  /// damaged or missing. Each gap counts once, and gets no message. Any thread may call it. It does
  /// nothing if no counters are active.
  [[nodiscard]] static Result<void> lose_stored(const std::string& partition, Offset from,
                                                Offset to);
  /// Counts and reports an input file that is skipped entirely, or with an unknown number of its
  /// records. `remedy` replaces the usual hint of the error under --strict.
  [[nodiscard]] Result<void> skip_file(Diagnostic what, Hints remedy = {});
  /// Works as skip_file() for a file whose text is known to be lost, which fails the run at its
  /// end.
  [[nodiscard]] Result<void> lose_file(Diagnostic what);

  [[nodiscard]] Totals totals() const;
  /// Remembers ConsumerOptions::on_overtaken, for the exit status.
  void note_overtaken() { overtaken_ = true; }
  [[nodiscard]] bool was_overtaken() const { return overtaken_; }
  /// Returns whether any record is pending or completed.
  [[nodiscard]] bool has_read_any() const { return counted_read_.get() > 0; }
  /// Aborts if a record is still pending. A command calls it once it has succeeded.
  void check_none_pending() const;

 private:
  /// A count that one thread changes and others read. An addition needs no locked instruction.
  class Counter {
   public:
    void add(std::int64_t n) { value_.store(get() + n, std::memory_order_relaxed); }
    [[nodiscard]] std::int64_t get() const { return value_.load(std::memory_order_relaxed); }

   private:
    std::atomic<std::int64_t> value_{0};
  };
  struct Tally {
    std::int64_t count = 0;
    std::int64_t reported = 0;  ///< The part of `count` that messages have covered.
    std::string last;           ///< The message about the latest record, which was not printed.
  };

  void on_first_record();
  void report_or_tally(Cause cause, std::int64_t records, std::string message, Hints hints,
                       bool at_once);
  void report_tallies(bool ended);
  void print_summary() const;
  void start_thread();
  void stop_thread();

  const Reporter reporter_;
  Options options_;
  bool answers_signal_ = false;
  bool overtaken_ = false;
  bool reported_first_record_ = false;  ///< The reporter knows that this run has read records.
  std::mutex status_mutex_;             ///< It is held while `print_status_` changes or runs.
  std::function<void()> print_status_;
  Counter counted_read_, copied_, processed_, results_, filtered_, skipped_, dead_lettered_, lost_,
      files_, files_lost_, dropped_;
  std::map<std::string, std::pair<Offset, Offset>> last_losses_;  ///< Each partition's last gap.
  std::mutex mutex_;                                              ///< Guards `tallies_`.
  std::array<Tally, static_cast<std::size_t>(Cause::kLost) + 1> tallies_;
  // lose_stored() changes the next two, under the global lock that guards the active counters.
  Counter stored_lost_;
  std::set<std::pair<std::string, Offset>> stored_losses_;
  std::thread thread_;
  int stop_fd_ = -1;  ///< An eventfd that makes `thread_` exit.
};

/// Returns the JSON object of --summary, without a line end.
[[nodiscard]] std::string summary_json(const RecordCounters::Totals& totals);

}  // namespace spool
