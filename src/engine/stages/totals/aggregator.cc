#include "engine/stages/totals/aggregator.h"

#include <numeric>

#include <fmt/format.h>

#include "base/clock.h"
#include "base/text_file.h"
#include "base/units.h"
#include "format/escapes.h"
#include "format/jq/program_facts.h"
#include "format/json_members.h"
#include "format/json_record.h"
#include "format/local_calendar.h"
#include "format/values.h"
#include "runtime/process_limits.h"

namespace spool {
namespace {

/// The latest windows are always kept. Older ones are kept until they take so much memory.
constexpr std::int64_t kCurrentWindows = 3;
constexpr std::size_t kOldWindowBytes = std::size_t{64} << 20;
constexpr std::size_t kBytesPerMemoryCheck = std::size_t{4} << 20;
/// A state must fit into one record of its topic.
constexpr std::size_t kStateBytesMax = std::size_t{512} << 10;
/// The key of a saved Total::stored_key begins with this.
constexpr std::string_view kStoredKeyRow = "key ";
constexpr std::string_view kEmptyArray = "[]";

Unexpected state_is_too_large() {
  return fail(Errc::kTooLarge, "one key and its state would exceed 512 KiB",
              {"keep counts and sums in $state, or only the last few values, as with .[-100:]",
               "to count distinct values, use --distinct PATH"});
}

bool is_short_count(std::string_view state) {
  constexpr std::size_t kDigitsMax = 18;
  return state.size() <= kDigitsMax && std::ranges::all_of(state, is_digit);
}

}  // namespace

bool counts_records(const AggregateOptions& options) {
  return options.gives_totals() && options.reduce &&
         program_tokens(*options.reduce) == "$state + 1";
}

bool keeps_only_keys(const AggregateOptions& options) {
  return options.is_unique ||
         (options.jq && !options.reduce && only_tests_state_for_null(*options.jq));
}

bool only_appends(const AggregateOptions& options) {
  return options.gives_totals() && options.reduce && appends_to_state(*options.reduce);
}

Aggregator::Aggregator(const AggregateOptions& options, Use use, Reporter reporter)
    : options_(options), use_(use), reporter_(std::move(reporter)) {
  current_.values.resize(options.measures.size());
}

Result<void> Aggregator::read_terms(const JsonInput& input) {
  TRY(terms_.read(input, current_.terms));
  for (const JsonResults::Entry& key : keys_in(current_.terms))
    if (key.size > kStateBytesMax) return state_is_too_large();
  return has_measures_ ? measures_.read(current_.terms, current_.values) : Result<void>();
}

Result<void> Aggregator::read(JsonInput& input) {
  TRY(read_terms(input));
  if (options_.times.timestamp_from && input.record->value) {
    current_.timed = *input.record;
    TRY_ASSIGN(current_.timed.timestamp, times_.of_field(input, current_.timed.timestamp));
    input.record = &current_.timed;
  }
  return find_window(input.record->timestamp.value());
}

[[gnu::always_inline]] inline Aggregator::Row Aggregator::find(std::int64_t start,
                                                               std::string_view key,
                                                               StringTable::Id guess) {
  const Row row = states_.find(start, key, guess);
  if (row.exists() || options_.keys.size() < 2) return row;
  for (const std::string& spelling : key_types_.other_spellings(key))
    if (const Row other = states_.find(start, spelling); other.exists()) return other;
  return row;
}

/// Makes the time and its window the current ones.
Result<void> Aggregator::find_window(std::int64_t time) {
  current_.time = time;
  if (length_ms_ == 0) return {};
  const std::string_view option = options_.within_ms > 0 ? "--within" : "--window";
  if (time < 0 || time > INT64_MAX / 2)
    return fail(Errc::kInvalid, fmt::format("{}: the record has no usable timestamp", option),
                {"--timestamp-from PATH takes the time from its value"});
  if (time < step_begin_ || time >= step_end_) {
    // A zone's offset is whole minutes, so no window begins within such a step.
    const std::int64_t step_ms = std::gcd(length_ms_, units::kMinuteMs);
    step_begin_ = time - time % step_ms;
    step_end_ = step_begin_ + step_ms;
    if (options_.within_ms > 0) {
      step_start_ = time - time % length_ms_;
    } else if (options_.window_months > 0) {
      step_start_ = local_month_start(TimestampMs(time), options_.window_months).value();
    } else {
      step_start_ = local_window_start(TimestampMs(time), length_ms_).value();
    }
  }
  current_.start = step_start_;
  if (current_.start - options_.within_ms >= forgotten_before) return {};
  return fail(Errc::kInvalid, fmt::format("{}: the state for the time {} is forgotten", option,
                                          rfc3339_text(TimestampMs(time))));
}

/// With --within, a row has the time of its last change, a blank, and the state. Returns the newest
/// state whose time is that near to the record's, and chooses the row for the next one. A state
/// that is far ahead is in another row, so it neither hides nor replaces the key's current state.
std::string_view Aggregator::find_recent(std::string_view key) {
  const std::int64_t own = current_.start;
  current_.changed_ms = current_.time;
  for (const std::int64_t start : {own + length_ms_, own, own - length_ms_}) {
    const Row row = find(start, key);
    std::string_view state = row.state;
    std::int64_t time = 0;
    const bool is_recent = number(take_field(state), time) && time > current_.time - length_ms_ &&
                           time < current_.time + length_ms_;
    if (start == own || (start > own && is_recent)) current_.row = row;
    if (!is_recent) continue;
    current_.changed_ms = std::max(time, current_.time);
    return state;
  }
  return {};
}

/// After an edit of --reduce, a state may be something other than a count. It then returns false.
bool Aggregator::add_to_count(std::string_view state) {
  std::uint64_t count = 0;
  if (!state.empty() && !number(state, count)) return false;
  const fmt::format_int digits(count + 1);
  current_.next.assign(digits.data(), digits.size());
  return current_.changes = true;
}

/// Gives what `$state + term` does, or returns false if that is not exact.
bool Aggregator::add_to_sum(std::string_view state, const Measures::Value& term) {
  std::string_view number = term.text;
  std::array<char, ExactNumber::kTextBytesMax> text;
  if (ExactNumber sum; !state.empty()) {
    if (!sum.parse(state)) return false;
    sum.add(term.exact);
    if (!sum.is_exact()) return false;
    number = {text.data(), sum.write(text.data())};
  }
  current_.changes = number != state;
  current_.next.assign(number);
  return true;
}

/// Sets the state that follows that of `input`, and returns whether the record counts.
Result<bool> Aggregator::compute_next(const JsonInput& input, JsonResults& out) {
  std::string& next = current_.next;
  next.clear();
  if (!input.record->value) return true;
  if (options_.is_unique) {
    if (!input.state.empty()) return false;
    next = "true";
    // Without --jq, the result is the record itself, which the caller has.
    if (!options_.jq) out.entries.emplace_back();
    const auto gave = options_.jq ? options_.jq->transform(input, out) : JsonQuery::Match(true);
    return gave ? Result<bool>(true) : fail(gave.error().error());
  }
  if (counts_ && add_to_count(input.state)) return true;
  const auto gave =
      options_.reduce ? options_.reduce->reduce(input, next) : options_.jq->transform(input, out);
  if (!gave) return fail(gave.error().error());
  if (*gave && !options_.reduce) {
    const std::string_view record = input.json.empty() ? R"("")" : input.json;
    next = keeps_only_keys_ && record != "null" ? "true" : record;
  }
  if (next == "null") next.clear();
  return *gave;
}

/// Sets the text that the record adds to an array. The array itself is neither parsed nor printed,
/// which would take a time that is quadratic in the number of a key's records.
Result<void> Aggregator::compute_appended(JsonInput input) {
  const std::size_t kept_bytes = std::exchange(input.state, kEmptyArray).size() - 1;
  std::string& next = current_.next;
  const auto gave = options_.reduce->reduce(input, next);
  if (!gave) return fail(gave.error().error());
  current_.changes = *gave && next != kEmptyArray;
  if (!current_.changes) return {};
  next.front() = ',';
  if (kept_bytes + next.size() + current_.row.key.size() > kStateBytesMax)
    return state_is_too_large();
  return {};
}

Result<void> Aggregator::run_programs(JsonInput& input, JsonResults& out) {
  const bool has_one_key = keys_in(current_.terms).size() == 1;
  current_.extends = appends_ && has_one_key && input.record->value &&
                     input.state.starts_with('[') && input.state != kEmptyArray;
  if (current_.extends) return compute_appended(input);
  TRY_ASSIGN(current_.changes, compute_next(input, out));
  if (!current_.changes) return {};
  if (current_.next.size() + current_.row.key.size() > kStateBytesMax) return state_is_too_large();
  // A first total counts as a change, even if it is null.
  if (options_.reduce && (options_.jq || current_.row.exists()))
    current_.changes = current_.next != input.state;
  if (options_.reduce && options_.jq && input.record->value) {
    input.state = current_.next;
    if (const auto gave = options_.jq->transform(input, out); !gave)
      return fail(gave.error().error());
  }
  if (options_.within_ms > 0) current_.next.insert(0, fmt::format("{} ", current_.changed_ms));
  return {};
}

/// Keys are compared as text, as by --lookup. A total shows the type that its key had first.
unsigned Aggregator::flags_of(const Row& row, bool key_is_json) const {
  if (!options_.gives_totals()) return row.flags;
  return row.flags | WindowedStates::kPending |
         (!row.exists() && key_is_json ? unsigned{WindowedStates::kKeyIsJson} : 0U);
}

Result<void> Aggregator::evaluate(JsonInput input, JsonResults& out) {
  out.entries.clear();
  TRY(read(input));
  return has_measures_ ? Result<void>() : evaluate_read(input, out);
}

Result<void> Aggregator::evaluate_timed(JsonInput input, JsonResults& out) {
  out.entries.clear();
  TRY(read_terms(input));
  TRY(find_window(input.record->timestamp.value()));
  return has_measures_ ? Result<void>() : evaluate_read(input, out);
}

/// Runs the programs for each key of the current terms.
Result<void> Aggregator::evaluate_read(JsonInput input, JsonResults& out) {
  const JsonResults& terms = current_.terms;
  current_.earlier.clear();
  current_.changes = false;
  for (const JsonResults::Entry& key : keys_in(terms)) {
    if (current_.changes) current_.earlier.emplace_back(&key - 1, current_.next);
    if (options_.within_ms > 0) {
      input.state = find_recent(terms.text_of(key));
    } else {
      current_.row = find(current_.start, terms.text_of(key));
      input.state = current_.row.state;
    }
    for (const auto& [other, next] : current_.earlier)
      if (terms.text_of(*other) == terms.text_of(key)) input.state = next;
    TRY(run_programs(input, out));
  }
  return {};
}

[[gnu::always_inline]] inline void Aggregator::add_to_measures(
    Row row, TotalKey key, std::span<const Measures::Value> values) {
  if (row.exists() && !measures_.changes(values)) return;
  if (measures_.make_room(row.state, current_.next)) {
    states_.put(row, flags_of(row, key.is_json), current_.next);
    row = find(row.start, key.text, row.id);
  }
  measures_.add(values, states_.edit(row));
}

void Aggregator::add_to_each_key(const JsonResults& terms) {
  for (const JsonResults::Entry& entry : keys_in(terms)) {
    const TotalKey key{terms.text_of(entry), entry.is_json};
    add_to_measures(find(current_.start, key.text), key, current_.values);
  }
}

/// Returns false if the term needs the usual path.
[[gnu::always_inline]] inline bool Aggregator::add_term(const TermRun::Term& term,
                                                        std::span<const Measures::Value> values,
                                                        StringTable::Id guess) {
  current_.time = term.time;
  if ((length_ms_ > 0 && !find_window(term.time)) || !measures_.admits(values)) return false;
  const Row row = find(current_.start, term.key.text, guess);
  if (has_measures_) {
    add_to_measures(row, term.key, values);
  } else if (counts_ && !row.state.empty() && row.state.back() != '9' &&
             is_short_count(row.state)) {
    // Nine counts in ten change only in their last digit.
    ++states_.edit(row)[row.state.size() - 1];
  } else if (counts_ ? !add_to_count(row.state) : !add_to_sum(row.state, values[0])) {
    return false;
  } else if (current_.changes) {
    states_.put(row, flags_of(row, term.key.is_json), current_.next);
  }
  note_time();
  return true;
}

/// A search waits for a slot, a row and its bytes in turn. So those of later terms are fetched in
/// three steps meanwhile, from the window of the last term.
std::size_t Aggregator::add_run(const RecordRun& run) {
  constexpr std::size_t kLead = 4;
  if (states_.added_bytes() > next_check_bytes_ + 2 * kBytesPerMemoryCheck) return 0;
  const auto& term_run = static_cast<const TermRun&>(run);
  const auto terms = term_run.terms();
  std::array<StringTable::Id, 4 * kLead> guesses;
  guesses.fill(StringTable::kNone);
  const auto guess = [&](std::size_t i) -> StringTable::Id& { return guesses[i % guesses.size()]; };
  const StringTable* table = nullptr;
  for (std::size_t i = 0; i < terms.size(); ++i) {
    if (i + 3 * kLead < terms.size()) {
      if (i % guesses.size() == 0) table = states_.table_of(current_.start);
      if (table != nullptr) {
        table->prefetch_slot(terms[i + 3 * kLead].hash);
        guess(i + 2 * kLead) = table->prefetch_row(terms[i + 2 * kLead].hash);
        table->prefetch_bytes(guess(i + kLead));
      }
    }
    if (!add_term(terms[i], term_run.values(i), guess(i))) return i;
  }
  return terms.size();
}

Result<void> Aggregator::keep_terms(std::int64_t start, const JsonResults& terms) {
  current_.start = start;
  TRY(measures_.read(terms, current_.values));
  add_to_each_key(terms);
  return {};
}

void Aggregator::keep() {
  note_time();
  if (has_measures_) return add_to_each_key(current_.terms);
  if (current_.changes && current_.extends) return states_.extend(current_.row, current_.next);
  const auto put = [&](const JsonResults::Entry& key, std::string_view next) {
    const Row row =
        current_.earlier.empty() ? current_.row : find(current_.start, current_.terms.text_of(key));
    states_.put(row, flags_of(row, key.is_json), next);
  };
  for (const auto& [key, next] : current_.earlier)
    put(*key, next);
  if (current_.changes) put(current_.terms.entries.back(), current_.next);
}

/// Sets a total's key, and begins its value. `window` is the text of the row's start, or empty
/// without --window.
void Aggregator::write_keys(const Row& row, std::string_view window, std::string& key,
                            std::string& value) const {
  key = options_.by ? row.key : "all";
  value = "{";
  const auto begin_member = [&](std::string_view name) -> std::string& {
    append_json_bytes(name, value);
    return value += ':';
  };
  if (options_.gives_rows && options_.keys.size() > 1) {
    std::vector<JsonMember> parts;
    std::string_view array = row.key;
    (void)take_json_members(array, parts);
    for (std::size_t i = 0; i < std::min(parts.size(), options_.keys.size()); ++i)
      begin_member(options_.keys[i].name).append(parts[i].value) += ',';
  } else if (options_.by) {
    begin_member(options_.gives_rows ? std::string_view(options_.keys.front().name) : "key");
    if ((row.flags & WindowedStates::kKeyIsJson) != 0) {
      value += row.key;
    } else {
      append_json_bytes(row.key, value);
    }
    value += ',';
  }
  if (window.empty()) return;
  key.append("@").append(window);
  begin_member(options_.window_name).append(1, '"').append(window).append(R"(",)");
}

void Aggregator::write_value(const Row& row, std::string& value) {
  if (has_measures_ && options_.gives_rows) {
    const Measure* const estimated = measures_.append_columns(row.state, value);
    if (estimated != nullptr && !std::exchange(has_estimated, true))
      reporter_.event(
          fmt::format("{} {}: a total with over 4,096 different values is an estimate, usually "
                      "within 1%",
                      estimated->option, estimated->query.text()));
  } else if (has_measures_) {
    measures_.append_columns(row.state, value += R"("value":{)");
    value += '}';
  } else {
    value.append(R"("value":)").append(row.state.empty() ? "null" : row.state);
  }
  value += '}';
}

/// Returns false if `give` has no more room.
Result<bool> Aggregator::give_window(std::int64_t start, const Give& give) {
  std::string window = length_ms_ > 0 ? rfc3339_text(TimestampMs(start)) : "";
  if (options_.has_dates) window.resize(std::min(window.find('T'), window.size()));
  const TimestampMs timestamp =
      length_ms_ > 0 ? TimestampMs(std::max<std::int64_t>(start, 0)) : SystemClock().now();
  const std::vector<HeaderView> no_headers;
  const auto& jq = options_.totals_jq;
  std::string key;
  std::string value;
  JsonResults results;
  bool has_room = true;
  for (std::optional<Row> row; has_room && (row = states_.next_pending(start));) {
    write_keys(*row, window, key, value);
    const std::size_t key_members = value.size();
    write_value(*row, value);
    const Row stored = stored_keys_.find(start, row->key);
    Total total{.record = {Offset(-1), timestamp, key, value, &no_headers},
                .stored_key = std::string(stored.state),
                .key_members = std::string_view(value).substr(0, key_members),
                .is_new = (row->flags & WindowedStates::kGiven) == 0};
    const auto selected =
        jq ? jq->transform({value, &total.record}, results) : JsonQuery::Match(true);
    if (!selected) return fail(selected.error().error().at("the total of " + in_quotes(key)));
    if (!*selected) total.record.value.reset();
    if (*selected && jq) total.results = &results;
    if (*selected || !total.is_new) {
      TRY_ASSIGN(has_room, give(total));
    }
    if (total.stored_key != stored.state) stored_keys_.put(stored, 0, total.stored_key);
    states_.mark_given(*row, *selected);
  }
  return has_room;
}

Result<void> Aggregator::give_totals(const Give& give) {
  for (bool has_room = true; has_room && has_changed_totals();) {
    TRY_ASSIGN(has_room, give_window(*states_.first_pending_window(), give));
  }
  return {};
}

/// Returns the latest start of a window that may be forgotten, if any may.
std::optional<std::int64_t> Aggregator::newest_old_window() const {
  if (length_ms_ == 0 || (use_ == Use::kOnce && options_.gives_totals())) return std::nullopt;
  // It takes a median of past times, so that no odd record makes current windows look old.
  const auto known = std::span(recent_times_).first(std::min(kept_, recent_times_.size()));
  std::vector<std::int64_t> times(known.begin(), known.end());
  std::erase_if(times, [now = SystemClock().now().value()](auto time) { return time > now; });
  if (times.empty()) return std::nullopt;
  std::ranges::sort(times);
  return times[times.size() / 2] - kCurrentWindows * length_ms_;
}

Result<void> Aggregator::forget_old(const Give& give) {
  next_check_bytes_ = states_.added_bytes() + kBytesPerMemoryCheck;
  const std::int64_t newest_old = newest_old_window().value_or(INT64_MIN);
  const auto windows = states_.window_bytes();
  std::size_t old_bytes = 0;
  std::size_t current_bytes = 0;
  for (const auto& [start, bytes] : windows)
    (start <= newest_old ? old_bytes : current_bytes) += bytes;
  static const std::size_t bytes_max = usable_memory() / 2;
  const std::size_t spare_bytes = bytes_max / 4 * 3 - std::min(bytes_max / 4 * 3, current_bytes);
  const std::size_t kept_bytes = std::max(kOldWindowBytes, has_caught_up_ ? 0 : spare_bytes);
  for (const auto& [start, bytes] : windows) {
    if (old_bytes <= kept_bytes) break;
    old_bytes -= bytes;
    TRY_ASSIGN(const bool has_room, give_window(start, give));
    if (!has_room) {
      // It stays crowded, so that the next transaction takes the rest.
      next_check_bytes_ = 0;
      break;
    }
    forgotten_before = start + 1;
    states_.drop_before(forgotten_before);
    stored_keys_.drop_before(forgotten_before);
  }
  if (current_bytes <= bytes_max) return {};
  return fail(
      Errc::kIo,
      fmt::format("the state needs more than {} MiB, which is half of the memory", bytes_max >> 20),
      {"use fewer keys or a smaller state; with --window or --within, old keys go"});
}

void Aggregator::save(const Write& write) {
  std::string key;
  std::string value;
  const auto write_row = [&](std::string_view prefix, const Row& row, bool is_deleted) {
    key.assign(prefix).append(fmt::format_int(row.start).c_str()).append(" ").append(row.key);
    value.assign(1, static_cast<char>('0' + row.flags));
    if (has_measures_ && prefix.empty()) {
      measures_.save(row.state, value);
    } else {
      value += row.state;
    }
    write(key, is_deleted ? std::nullopt : std::optional<std::string_view>(value));
  };
  states_.save(std::bind_front(write_row, ""));
  stored_keys_.save(std::bind_front(write_row, kStoredKeyRow));
}

bool Aggregator::load(std::string_view key, std::optional<std::string_view> value) {
  const bool is_stored_key = key.starts_with(kStoredKeyRow);
  if (is_stored_key) key.remove_prefix(kStoredKeyRow.size());
  Row row;
  if (!number(take_field(key), row.start)) return false;
  row.key = key;
  if (options_.keys.size() > 1) key_types_.note(key);
  if (value) {
    if (!number(value->substr(0, 1), row.flags) || row.flags > WindowedStates::kAllFlags)
      return false;
    row.state = value->substr(1);
    if (has_measures_ && !is_stored_key) {
      if (!measures_.load(row.state, current_.next)) return false;
      row.state = current_.next;
    }
  }
  (is_stored_key ? stored_keys_ : states_).restore(row, !value);
  return true;
}

}  // namespace spool
