#include "engine/sinks/stores/table_totals.h"

#include <cstring>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "backend/stage_mark.h"
#include "base/job_fault.h"
#include "base/shell_words.h"
#include "base/text_file.h"
#include "base/units.h"
#include "engine/stages/core/record_copy.h"
#include "engine/stages/totals/input_checks.h"
#include "format/escapes.h"
#include "format/jq/program_facts.h"
#include "format/json_members.h"
#include "format/json_type.h"
#include "format/local_zone.h"
#include "format/utf8.h"

namespace spool {

/// What a program needs of a record, apart from the value, which is the text of its item.
struct HeldRecord {
  RecordCopy record;
  std::string topic;
  std::int32_t partition;
  std::shared_ptr<const JsonType> type;
  std::int64_t window_start;
  std::string terms;
};

namespace {

/// PostgreSQL cannot index much more.
constexpr std::size_t kTotalKeyBytesMax = 2000;

/// Before each term's text stands twice its size, plus 1 for JSON. That never leaves the process.
void pack_terms(const JsonResults& terms, std::string& out) {
  std::size_t bytes = terms.entries.size() * sizeof(std::uint32_t);
  for (const JsonResults::Entry& entry : terms.entries)
    bytes += entry.size;
  out.reserve(bytes);
  for (const JsonResults::Entry& entry : terms.entries) {
    const auto head = static_cast<std::uint32_t>(entry.size * 2 + (entry.is_json ? 1 : 0));
    out.append(reinterpret_cast<const char*>(&head), sizeof head).append(terms.text_of(entry));
  }
}
void unpack_terms(std::string_view packed, JsonResults& out) {
  out.text = packed;
  out.entries.clear();
  for (std::size_t at = 0; at < packed.size(); at += out.entries.back().size) {
    std::uint32_t head = 0;
    std::memcpy(&head, packed.data() + at, sizeof head);
    out.entries.push_back({at += sizeof head, head / 2, head % 2 == 1});
  }
}

}  // namespace

Result<void> TableTotals::prepare(const RecordContext& record, StoreItem& item) {
  JsonInput input{record.record->value.value_or(""), record.record, record.topic, record.partition};
  TRY(reader_.read(input));
  const JsonResults& terms = reader_.terms();
  for (const JsonResults::Entry& key : std::span(terms.entries).subspan(options_.measures.size()))
    if (const std::string_view text = terms.text_of(key);
        text.size() > kTotalKeyBytesMax || text.contains('\0') || !is_utf8(text))
      return fail(Errc::kInvalid,
                  fmt::format("{}: with --to-table, a key is at most 2,000 bytes of UTF-8, and has "
                              "no \\u0000",
                              options_.is_unique ? "--unique" : "--by"));
  if (!needs_record()) {
    item.timestamp = TimestampMs(reader_.window_start());
    pack_terms(terms, item.text);
    return {};
  }
  HeldRecord held{RecordCopy(*input.record, false), std::string(record.topic), record.partition,
                  find_json_type(input.json),       reader_.window_start(),    {}};
  pack_terms(terms, held.terms);
  item.timestamp = reader_.time();
  item.held = std::make_shared<const HeldRecord>(std::move(held));
  return {};
}

std::vector<NewColumn> TableTotals::columns() const {
  std::vector<NewColumn> out;
  // A key gets the type of its first value, unless a default such as "none" may follow numbers.
  for (const KeyPart& part : options_.keys)
    out.push_back({part.name, program_tokens(part.query).contains("// \"") ? "text" : "", true});
  if (options_.window_ms > 0)
    out.push_back({options_.window_name, options_.has_dates ? "date" : "timestamptz", true});
  if (out.empty()) out.push_back(kRecordKeyColumn);
  if (options_.reduce) return out;
  const bool is_optional = options_.totals_jq.has_value();
  out.push_back({"count", "bigint", false, is_optional});
  for (const MeasureColumn& column : options_.columns) {
    std::string_view type =
        column.function == MeasureColumn::Function::kCount ? "bigint" : "numeric";
    if (options_.measures[column.measure].takes_times) {
      const auto seen = types_.empty() ? Measures::Type::kUnknown : types_[column.measure];
      if (seen == Measures::Type::kUnknown) continue;
      if (seen == Measures::Type::kTimes) type = "timestamptz";
    }
    out.push_back({column.name, type, false, is_optional});
  }
  return out;
}

/// With any other key, the versions of a total would pile up, or two totals would share a row.
Result<void> TableTotals::check_primary_key() const {
  std::set<std::string> wanted;
  std::set<std::string> found;
  for (const NewColumn& column : columns())
    if (column.is_key) wanted.insert(folded_name(column.name));
  for (const SqlColumn& column : table_.columns)
    if (column.is_key) found.insert(folded_name(column.name));
  if (!table_.exists || wanted == found) return {};
  return fail(Errc::kUsage,
              fmt::format("these totals need the primary key ({}), but table {} has {}",
                          fmt::join(wanted, ", "), table_.name,
                          found.empty() ? "none" : fmt::format("({})", fmt::join(found, ", "))),
              {"name a table that does not exist, and spool creates it",
               found.empty() ? "" : "--by NAME=PATH and --window NAME=DUR name the key columns"});
}

/// PostgreSQL would cut the start of each window to its day, as after a rebuild with shorter
/// windows.
Result<void> TableTotals::check_window_type() const {
  if (options_.window_ms % units::kDayMs == 0) return {};
  for (const SqlColumn& column : table_.columns)
    if (column.type == SqlColumn::Type::kDate &&
        folded_name(column.name) == folded_name(options_.window_name))
      return fail(
          Errc::kUsage,
          fmt::format("the column {} of table {} holds dates, but these windows are not whole days",
                      in_quotes(column.name), table_.name),
          {fmt::format("in SQL, run: alter table {} alter {} type timestamptz", table_.name,
                       sql_name(column.name))});
  return {};
}

const std::string& TableTotals::group() const {
  const JobOptions& job = context_.options.group;
  return job.name ? *job.name : *job.peeked;
}

Error TableTotals::misfit(std::string_view why, std::string way_on) const {
  // Errc::kConflict would make the runner read the positions and try again.
  Error out{Errc::kExists, 0, fmt::format("the state of table {} {}", table_.name, why)};
  out.hints = {std::move(way_on), rebuild_hint(group())};
  return out;
}

/// A rebuild needs commits that name the table, which a group that has never filled it lacks.
Error TableTotals::foreign(std::string_view why) const {
  Error out = misfit(why);
  out.hints.back() =
      "to rebuild from the records that the input still has, rename the table, and run: " +
      spool_command(fmt::format("reset-offsets -g {} --all-topics --to-earliest --execute",
                                shell_word(group())));
  return out;
}

/// Returns whether all rows must be written again.
Result<bool> TableTotals::continue_job(const SavedJob& saved, const SavedJob& job,
                                       bool is_reset) const {
  const JobChanges changes = compare_jobs(saved, job);
  if (changes.refusal)
    return fail(saved.setting("group") == job.setting("group")
                    ? misfit(*changes.refusal, changes.way_on)
                    : foreign(*changes.refusal));
  for (const SqlColumn& column : table_.columns) {
    const std::string name = fmt::format("{:?}:", column.name);
    if (!table_.grows && saved.setting("columns").contains(name) &&
        !job.setting("columns").contains(name))
      return fail(
          misfit(fmt::format("has filled the column {}, which would now keep its old values",
                             in_quotes(column.name)),
                 "drop the column, or keep its option"));
  }
  if (changes.edit && !is_reset)
    return fail(
        misfit(*changes.edit).with_hint(accept_hint("to go on from the saved state", group())));
  if (changes.warning) context_.reporter().report(Level::kWarning, misfit(*changes.warning));
  return changes.reshapes_totals;
}

Result<void> TableTotals::ask_for_states(const StoreItem& item) {
  unpack_terms(item.held ? item.held->terms : item.text, scratch_);
  const std::int64_t start = item.held ? item.held->window_start : item.timestamp.value();
  for (const auto& key : std::span(scratch_.entries).subspan(options_.measures.size())) {
    TRY(rows_.ask(start, scratch_.text_of(key)));
    if (options_.within_ms == 0) continue;
    TRY(rows_.ask(start - options_.within_ms, scratch_.text_of(key)));
    TRY(rows_.ask(start + options_.within_ms, scratch_.text_of(key)));
  }
  return {};
}

/// Adds a record to its states, and its own result, if it has one, to the rows of `out`.
Result<void> TableTotals::add(const StoreItem& item, Aggregator& states, DerivedBatch& out) {
  if (!item.held) {
    unpack_terms(item.text, scratch_);
    return states.keep_terms(item.timestamp.value(), scratch_);
  }
  const HeldRecord& held = *item.held;
  std::vector<HeaderView> headers;
  RecordView record{held.record.offset, item.timestamp, held.record.view(headers).key, item.text,
                    &headers};
  if (item.is_tombstone) record.value.reset();
  TRY(states.evaluate_timed({item.text, &record, held.topic, held.partition, held.type.get()},
                            scratch_));
  states.keep();
  if (options_.gives_totals() || (scratch_.entries.empty() && !item.is_tombstone)) return {};
  StoreItem& row = out.rows.emplace_back(item);
  if (!options_.jq || item.is_tombstone) return {};
  row.text.clear();
  for (const JsonResults::Entry& entry : scratch_.entries)
    row.text.append(scratch_.text_of(entry)) += '\n';
  return {};
}

/// Its name is its primary key, as a tombstone needs it.
Result<StoreItem> TableTotals::row_of(const Aggregator::Total& total) const {
  StoreItem row{.name = std::string(total.key_members),
                .text = std::string(total.record.value.value_or("")),
                .timestamp = total.record.timestamp,
                .has_key = total.key_members == "{",
                .is_tombstone = !total.record.value,
                .is_new = total.is_new};
  // As in a topic of totals, a measure that the job has dropped must not keep an old value.
  row.is_whole = !options_.totals_jq;
  row.name.back() = '}';
  if (row.has_key) row.name = *total.record.key;
  if (total.results == nullptr) return row;
  row.text = total.results->text_of(total.results->entries.front());
  const auto members_of = [](std::string_view json) {
    std::vector<JsonMember> out;
    (void)take_json_members(json, out);
    return out;
  };
  const auto members = members_of(row.text);
  const auto is_kept = [&](const JsonMember& key) { return std::ranges::count(members, key) > 0; };
  if (total.results->entries.size() == 1 && std::ranges::all_of(members_of(row.name), is_kept))
    return row;
  return fail(job_fault(
      fmt::format("--jq must give at most one row for the total {}, with that key", row.name),
      {"--by NAME=PATH and --window NAME=DUR name the key columns"}));
}

/// Refuses a state that does not belong to the table's rows.
Result<std::optional<SavedJob>> TableTotals::read_job(Facts facts) {
  TRY_ASSIGN(const std::string text, rows_.read_job());
  auto saved = SavedJob::parse(text);
  if (!saved && !text.empty()) return fail(misfit("belongs to a newer spool"));
  if (!saved && facts.has_counted)
    return fail(misfit("is gone", "restore the database, if a backup has spool_state"));
  if (!saved && !facts.is_empty && options_.gives_totals())
    return fail(foreign("is new, but the table has rows, which its totals would replace"));
  if (saved && options_.window_ms > 0 && !saved->setting("zone").empty()) {
    JobZone zone{std::string(saved->setting("zone"))};
    keep_job_zone(zone, table_.name, context_.reporter());
  }
  return saved;
}

Result<DerivedBatch> TableTotals::update(StoreItems items, Facts facts) {
  if (options_.gives_totals()) TRY(check_primary_key());
  TRY(check_later_input(context_, checked_topics_));
  rows_.use = facts.use;
  const bool stores = facts.use == StateRows::Use::kStore;
  TRY_ASSIGN(const auto saved, read_job(facts));
  SavedJob job = SavedJob::of_command(context_.options, context_.filter);
  // A dry run may try any edit.
  TRY_ASSIGN(const bool reshapes,
             saved ? continue_job(*saved, job, facts.is_reset || !stores) : Result<bool>(false));
  if (options_.gives_totals()) TRY(check_window_type());

  // A reset may have accepted a new table.
  const bool writes_all =
      stores && options_.gives_totals() && (reshapes || (facts.is_reset && facts.is_empty));
  if (writes_all) TRY(rows_.ask_all());
  for (const StoreItem* const item : writes_all ? StoreItems() : items)
    TRY(ask_for_states(*item));
  Aggregator states(options_, Aggregator::Use::kStore, context_.reporter());
  TRY_ASSIGN(const bool is_intact, rows_.load(states));
  if (!is_intact) return fail(misfit("is damaged, or belongs to a newer spool"));
  if (writes_all) states.change_all_totals();
  states.has_estimated = saved && saved->has_estimated;

  DerivedBatch out;
  for (std::size_t i = 0; i < items.size(); ++i) {
    if (auto added = add(*items[i], states, out); !added)
      out.refusals.emplace_back(i, std::move(added.error()));
    out.sources.resize(out.rows.size(), i);
  }
  if (!out.refusals.empty()) return DerivedBatch{std::move(out.refusals), {}, {}};
  TRY(states.give_totals([&](const Aggregator::Total& total) -> Result<bool> {
    TRY_ASSIGN(out.rows.emplace_back(), row_of(total));
    return true;
  }));
  types_.clear();
  for (std::size_t i = 0; i < options_.measures.size(); ++i)
    types_.push_back(states.measures().type_of(i));

  states.save(std::bind_front(&StateRows::write, &rows_));
  job.has_estimated = states.has_estimated;
  // A job that has counted nothing can still be corrected in any way.
  if (saved ? job.text() != saved->text() : !items.empty()) rows_.write(SavedJob::kKey, job.text());
  TRY(rows_.finish());
  return out;
}

Result<void> TableTotals::take_over(const std::string& original) {
  TRY_ASSIGN(const std::string text, rows_.read_job());
  auto saved = SavedJob::parse(text);
  if (!saved || saved->setting("group") != fmt::format("{:?}", original)) return {};
  saved->settings["group"] = fmt::format("{:?}", group());
  rows_.write(SavedJob::kKey, saved->text());
  return rows_.finish();
}

Result<bool> TableTotals::forget(bool is_rebuilt) {
  if (!is_rebuilt && table_.exists && options_.gives_totals()) {
    TRY_ASSIGN(const bool was_emptied, rows_.has_stored_total());
    if (!was_emptied) return false;
  }
  TRY(rows_.delete_all());
  return true;
}

}  // namespace spool
