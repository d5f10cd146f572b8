#include "engine/stores/table_totals.h"

#include <unordered_set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "backend/stage_mark.h"
#include "base/job_fault.h"
#include "base/shell_words.h"
#include "base/text_file.h"
#include "engine/programs/aggregate/input_checks.h"
#include "format/escapes.h"
#include "format/json_members.h"
#include "format/local_zone.h"

namespace spool {
namespace {

/// PostgreSQL cannot index much more.
constexpr std::size_t kTotalKeyBytesMax = 2000;

/// Each term is `j` for JSON or else `s`, its size, a blank, and its text.
void pack_terms(const JsonResults& terms, std::string& out) {
  for (const JsonResults::Entry& entry : terms.entries) {
    (out += entry.is_json ? 'j' : 's').append(fmt::format_int(entry.size).c_str()) += ' ';
    out += terms.text_of(entry);
  }
}
void unpack_terms(std::string_view packed, JsonResults& out) {
  out.text = packed;
  out.entries.clear();
  while (!packed.empty()) {
    JsonResults::Entry& entry = out.entries.emplace_back();
    entry.is_json = packed[0] == 'j';
    (void)number(take_field(packed).substr(1), entry.size);
    entry.begin = out.text.size() - packed.size();
    packed.remove_prefix(entry.size);
  }
}

}  // namespace

Result<StoreItem> TableTotals::prepare(const RecordContext& record) {
  TRY(reader_.evaluate(
      {record.record->value.value_or(""), record.record, record.topic, record.partition},
      unpacked_));
  const JsonResults& terms = reader_.terms();
  for (const JsonResults::Entry& key : std::span(terms.entries).subspan(options_.measures.size()))
    if (key.size > kTotalKeyBytesMax || terms.text_of(key).contains('\0'))
      return fail(Errc::kInvalid,
                  "--by: the key of a table's row takes 2,000 bytes, and no \\u0000");
  StoreItem item{{}, {}, TimestampMs(reader_.window_start())};
  pack_terms(terms, item.text);
  return item;
}

std::vector<NewColumn> TableTotals::columns() const {
  std::vector<NewColumn> out;
  // Keys are compared as text, and a default such as "none" may follow numbers.
  for (const KeyPart& part : options_.keys)
    out.push_back({part.name, "text", true});
  if (options_.window_ms > 0) out.push_back({options_.window_name, "timestamptz", true});
  if (out.empty()) out.push_back(kRecordKeyColumn);
  if (options_.totals_jq) return out;
  out.push_back({"count", "bigint"});
  for (const MeasureColumn& column : options_.columns)
    out.push_back({column.name, "numeric"});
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

Error TableTotals::misfit(std::string_view why, std::string way_on) const {
  // Errc::kConflict would make the runner read the positions and try again.
  Error out{Errc::kExists, 0, fmt::format("the state of table {} {}", table_.name, why)};
  out.hints = {std::move(way_on), rebuild_hint(*context_.options.group.name)};
  return out;
}

/// A rebuild needs commits that name the table, which a group that has never filled it lacks.
Error TableTotals::foreign(std::string_view why) const {
  Error out = misfit(why);
  out.hints.back() =
      "to rebuild from the records that the input still has, rename the table, and run: " +
      spool_command(fmt::format("reset-offsets -g {} --all-topics --to-earliest --execute",
                                shell_word(*context_.options.group.name)));
  return out;
}

/// Returns whether all rows must be written again.
Result<bool> TableTotals::continue_job(const SavedJob& saved, const SavedJob& job,
                                       bool is_reset) const {
  const JobChanges changes = compare_jobs(saved, job);
  if (changes.refusal)
    return fail(saved.setting("group") == job.setting("group") ? misfit(*changes.refusal)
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
        misfit(*changes.edit)
            .with_hint(accept_hint("to go on from the saved state", *context_.options.group.name)));
  if (changes.warning) context_.reporter().report(Level::kWarning, misfit(*changes.warning));
  return changes.reshapes_totals;
}

Result<void> TableTotals::load(StoreItems items, bool loads_all, Aggregator& states) {
  const std::string select = "select name, state from spool_state where target = $1 and name ";
  std::array<SqlValue, 2> values{{{table_.name}, {std::string(SavedJob::kKey)}}};
  if (loads_all) TRY(db_.send(select + "<> $2", values));
  const std::string select_one = select + "= $2";
  std::unordered_set<std::string> asked;
  for (const StoreItem* const item : loads_all ? StoreItems() : items) {
    unpack_terms(item->text, unpacked_);
    for (const auto& key : std::span(unpacked_.entries).subspan(options_.measures.size())) {
      values[1].text = Aggregator::saved_key(item->timestamp.value(), unpacked_.text_of(key));
      if (asked.insert(values[1].text).second) TRY(db_.send(select_one, values));
    }
  }
  TRY_ASSIGN(const auto rows, db_.sync());
  for (const auto& row : rows)
    if (!states.load(row[0], row[1]))
      return fail(misfit("is damaged, or belongs to a newer spool"));
  states.finish_load();
  if (loads_all) states.change_all_totals();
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

Result<std::vector<StoreItem>> TableTotals::update(StoreItems items, Facts facts) {
  TRY(check_primary_key());
  TRY(check_later_input(context_, checked_topics_));
  // Locking the job's row makes the batches of two workers follow each other.
  TRY_ASSIGN(const auto locked,
             db_.query("insert into spool_state values ($1, $2, '') on conflict (target, name) "
                       "do update set state = spool_state.state returning state",
                       {{table_.name}, {std::string(SavedJob::kKey)}}));
  const std::string& saved_text = locked.at(0).at(0);
  const auto saved = SavedJob::parse(saved_text);
  if (!saved && !saved_text.empty()) return fail(misfit("belongs to a newer spool"));
  if (!saved && facts.has_counted)
    return fail(misfit("is gone", "restore the database, if a backup has spool_state"));
  if (!saved && !facts.is_empty)
    return fail(foreign("is new, but the table has rows, which its totals would replace"));
  if (saved && options_.window_ms > 0 && !saved->setting("zone").empty()) {
    JobZone zone{std::string(saved->setting("zone"))};
    keep_job_zone(zone, table_.name, context_.reporter());
  }
  const SavedJob job = SavedJob::of_command(context_.options, context_.filter);
  TRY_ASSIGN(const bool reshapes,
             saved ? continue_job(*saved, job, facts.is_reset) : Result<bool>(false));

  Aggregator states(options_, Aggregator::Use::kStore, context_.reporter());
  // A reset may have accepted a new table.
  TRY(load(items, reshapes || (facts.is_reset && facts.is_empty), states));
  for (const StoreItem* const item : items) {
    unpack_terms(item->text, unpacked_);
    TRY(states.keep_terms(item->timestamp.value(), unpacked_));
  }
  std::vector<StoreItem> rows;
  TRY(states.give_totals([&](const Aggregator::Total& total) -> Result<bool> {
    TRY_ASSIGN(rows.emplace_back(), row_of(total));
    return true;
  }));
  Result<void> sent;
  const std::string upsert =
      "insert into spool_state values ($1, $2, $3) on conflict (target, name) "
      "do update set state = excluded.state";
  const auto write = [&](std::string_view name, std::optional<std::string_view> state) {
    const std::array<SqlValue, 3> values{
        {{table_.name}, {std::string(name)}, {std::string(*state)}}};
    if (sent) sent = db_.send(upsert, values);
  };
  states.save(write);
  // A job that has counted nothing can still be corrected in any way.
  if ((saved || !items.empty()) && job.text() != saved_text) write(SavedJob::kKey, job.text());
  TRY(sent);
  TRY(db_.sync());
  return rows;
}

Result<bool> TableTotals::forget(bool is_rebuilt) {
  TRY_ASSIGN(const auto flags, db_.query("select max(substr(state, 1, 1)) from spool_state "
                                         "where target = $1 and name <> 'job'",
                                         {{table_.name}}));
  if (unsigned most = 0; !is_rebuilt && table_.exists && number(flags.at(0).at(0), most) &&
                         most < WindowedStates::kGiven)
    return false;
  TRY(db_.query("delete from spool_state where target = $1", {{table_.name}}));
  return true;
}

}  // namespace spool
