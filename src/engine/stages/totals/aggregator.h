#pragma once
/// Holds $state for each key of --by, and runs the measures, --reduce and --jq on it.
///
/// States are filed by window. With --within, that is the multiple of its length in which the state
/// last changed. A window never closes, and no record's time drops another record. Only memory
/// makes old windows go; a record for one is then bad.

#include <array>

#include "engine/options/consume_options.h"
#include "engine/shaping/event_times.h"
#include "engine/stages/totals/key_types.h"
#include "engine/stages/totals/measures.h"
#include "engine/stages/totals/term_run.h"
#include "engine/stages/totals/windowed_states.h"

namespace spool {

/// Returns whether the totals are counts, by default or by the same --reduce.
[[nodiscard]] bool counts_records(const AggregateOptions& options);
/// Returns whether $state is only a mark that the key has occurred, in place of its last record.
[[nodiscard]] bool keeps_only_keys(const AggregateOptions& options);
/// Returns whether the totals are arrays to which each record only adds elements.
[[nodiscard]] bool only_appends(const AggregateOptions& options);

/// For each record, call evaluate(), and then keep() unless the record or a result of it is bad.
/// One thread uses the class.
class Aggregator {
 public:
  enum class Use : std::uint8_t {
    kOnce,    ///< It prints totals at the end, so it forgets none.
    kFollow,  ///< It prints as it goes.
    kStore,   ///< The same, and it remembers what save() must write.
  };
  /// Borrows the options.
  Aggregator(const AggregateOptions& options, Use use, Reporter reporter);

  /// Does what evaluate() and keep() would for the terms of a TermRun, until one is unusual.
  /// Returns how many it has added, which is none if forget_old() is long overdue.
  [[nodiscard]] std::size_t add_run(const RecordRun& run);
  /// Sets `out` to the results of --jq. Returns Errc::kInvalid or Errc::kTooLarge for a bad record.
  [[nodiscard]] Result<void> evaluate(JsonInput input, JsonResults& out);
  /// Does only the part of that which needs no state: it reads the record's terms and its time.
  [[nodiscard]] Result<void> read(JsonInput& input);
  /// Works as evaluate() for a record that has the time() which an earlier read() has found.
  [[nodiscard]] Result<void> evaluate_timed(JsonInput input, JsonResults& out);
  /// Returns the time of the record of the last evaluate(), which --timestamp-from may have read.
  [[nodiscard]] TimestampMs time() const { return TimestampMs(current_.time); }
  /// Makes the record of the last evaluate() count.
  void keep();
  /// A record of a job with measures is no more than its window and its terms. These are those of
  /// the last evaluate(), and keep_terms() makes them count in any Aggregator of the same job.
  [[nodiscard]] std::int64_t window_start() const { return current_.start; }
  [[nodiscard]] const JsonResults& terms() const { return current_.terms; }
  [[nodiscard]] Result<void> keep_terms(std::int64_t start, const JsonResults& terms);

  struct Total {
    /// Without a value, it takes back an earlier total that --jq no longer selects.
    RecordView record;
    const JsonResults* results = nullptr;  ///< --jq has made these of it, unless this is null.
    /// The receiver may set this to the key under which it has stored the total, and then finds it
    /// here the next time.
    std::string stored_key = {};
    /// This is the start of a row's JSON, up to the comma after its keys and its window.
    std::string_view key_members = {};
    bool is_new = false;  ///< The receiver does not have an earlier version of it.
  };
  /// Returns false if there is no room for another total.
  using Give = std::function<Result<bool>(Total& total)>;
  /// Gives the changed totals, sorted by window and key.
  [[nodiscard]] Result<void> give_totals(const Give& give);
  [[nodiscard]] bool has_changed_totals() const {
    return states_.first_pending_window().has_value();
  }
  void change_all_totals() { states_.mark_all_pending(); }

  /// Returns whether so much was added that forget_old() should be called.
  [[nodiscard]] bool is_crowded() const {
    return kept_ > 0 && states_.added_bytes() >= next_check_bytes_;
  }
  /// Lets forget_old() drop windows before memory is short. A backlog may have older records after
  /// newer ones, as when two logs of one month are loaded in turn.
  void on_caught_up() {
    if (!std::exchange(has_caught_up_, true)) next_check_bytes_ = 0;
  }
  /// Gives and drops the oldest windows. Fails if the rest take half of the memory.
  [[nodiscard]] Result<void> forget_old(const Give& give);
  /// Earlier windows are gone. The caller saves and restores this.
  std::int64_t forgotten_before = INT64_MIN;
  /// The job has said that a total is an estimate. The caller saves and restores this too.
  bool has_estimated = false;
  [[nodiscard]] const Measures& measures() const { return measures_; }

  using Write = std::function<void(std::string_view key, std::optional<std::string_view> value)>;
  /// Writes the rows of the state topic that have changed since the last call.
  void save(const Write& write);
  /// Takes a row that save() has written, in place of an earlier one of that key. Returns false if
  /// it is no such row. Call finish_load() after the last.
  [[nodiscard]] bool load(std::string_view key, std::optional<std::string_view> value);
  void finish_load() { states_.finish_restore(); }
  [[nodiscard]] bool has_rows() const { return !states_.empty() || !stored_keys_.empty(); }

 private:
  using Row = WindowedStates::Row;

  [[nodiscard]] Result<void> read_terms(const JsonInput& input);
  [[nodiscard]] Result<void> evaluate_read(JsonInput input, JsonResults& out);
  [[nodiscard]] Row find(std::int64_t start, std::string_view key,
                         StringTable::Id guess = StringTable::kNone);
  [[nodiscard]] Result<void> find_window(std::int64_t time);
  [[nodiscard]] std::string_view find_recent(std::string_view key);
  [[nodiscard]] std::span<const JsonResults::Entry> keys_in(const JsonResults& terms) const {
    return std::span(terms.entries).subspan(options_.measures.size());
  }
  [[nodiscard]] unsigned flags_of(const Row& row, bool key_is_json) const;
  void add_to_measures(Row row, TotalKey key, std::span<const Measures::Value> values);
  void add_to_each_key(const JsonResults& terms);
  [[nodiscard]] bool add_to_count(std::string_view state);
  [[nodiscard]] bool add_to_sum(std::string_view state, const Measures::Value& term);
  void note_time() { recent_times_[kept_++ % recent_times_.size()] = current_.time; }
  [[nodiscard]] bool add_term(const TermRun::Term& term, std::span<const Measures::Value> values,
                              StringTable::Id guess);
  [[nodiscard]] Result<bool> compute_next(const JsonInput& input, JsonResults& out);
  [[nodiscard]] Result<void> compute_appended(JsonInput input);
  [[nodiscard]] Result<void> run_programs(JsonInput& input, JsonResults& out);
  void write_keys(const Row& row, std::string_view window, std::string& key,
                  std::string& value) const;
  void write_value(const Row& row, std::string& value);
  [[nodiscard]] Result<bool> give_window(std::int64_t start, const Give& give);
  [[nodiscard]] std::optional<std::int64_t> newest_old_window() const;

  const AggregateOptions& options_;
  TermReader terms_{options_};
  const Use use_;
  const bool counts_ = counts_records(options_);
  const bool keeps_only_keys_ = keeps_only_keys(options_);
  const bool appends_ = only_appends(options_);
  const bool has_measures_ = options_.has_measures();
  /// The length of a window. If it is 0, there is one window, which starts at 0.
  const std::int64_t length_ms_ = std::max(options_.window_ms, options_.within_ms);
  const Reporter reporter_;
  EventTimes times_{options_.times, reporter_};
  Measures measures_{options_};
  KeyTypes key_types_;
  WindowedStates states_{use_ == Use::kStore};
  WindowedStates stored_keys_{use_ == Use::kStore};  ///< These are the Total::stored_key of each.

  /// The times from `step_begin_` to before `step_end_` are in the window `step_start_`.
  std::int64_t step_begin_ = 0;
  std::int64_t step_end_ = 0;
  std::int64_t step_start_ = 0;
  std::array<std::int64_t, 256> recent_times_{};  ///< It is a ring.
  std::size_t kept_ = 0;                          ///< keep() was called so often.
  std::size_t next_check_bytes_ = 0;              ///< So each run checks at least once.
  bool has_caught_up_ = false;

  /// What evaluate() has found, for keep().
  struct Current {
    RecordView timed;  ///< This is the record with the time of --timestamp-from.
    JsonResults terms;
    std::vector<Measures::Value> values;
    std::int64_t time = 0;
    std::int64_t start = 0;
    std::int64_t changed_ms = 0;  ///< With --within, this is the time of the next state.
    Row row;
    bool changes = false;
    bool extends = false;  ///< `next` replaces only the closing bracket of the state.
    std::string next;
    /// These are the next states of the record's earlier keys, if it has several.
    std::vector<std::pair<const JsonResults::Entry*, std::string>> earlier;
  } current_;
};

}  // namespace spool
