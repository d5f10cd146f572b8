#include "engine/sinks/stores/state_rows.h"

#include <fmt/format.h>

#include "base/text_file.h"
#include "engine/stages/totals/saved_job.h"

namespace spool {
namespace {

const std::string kSelectState =
    "select name, state from spool_state where target = $1 and name = $2";
const std::string kSelectOtherStates =
    "select name, state from spool_state where target = $1 and name <> $2";
const std::string kUpsertState =
    "insert into spool_state values ($1, $2, $3) on conflict (target, name) "
    "do update set state = excluded.state";
const std::string kDeleteState = "delete from spool_state where target = $1 and name = $2";

/// If the key has another spelling than the row's name, a line with that name follows the state.
bool load_state_row(std::string_view name, std::string_view text, Aggregator& states) {
  const std::string_view state = take_field(text, '\n');
  return states.load(text.empty() ? name : text, state);
}

}  // namespace

Result<void> StateRows::select(const std::string& sql, std::string_view name) {
  if (use == Use::kScratch || previewed_.contains(name)) return {};
  const std::array<SqlValue, 2> values{{{table_.name}, {std::string(name)}}};
  return db_.send(sql, values);
}

Result<std::string> StateRows::read_job() {
  asked_.clear();
  written_ = {};
  if (const auto own = previewed_.find(SavedJob::kKey); own != previewed_.end())
    return own->second.value_or("");
  static const std::string lock =
      "insert into spool_state values ($1, $2, '') on conflict (target, name) "
      "do update set state = spool_state.state returning name, state";
  if (use == Use::kScratch) return {};
  TRY(select(use == Use::kStore ? lock : kSelectState, SavedJob::kKey));
  TRY_ASSIGN(const auto rows, db_.sync());
  return rows.empty() ? "" : rows.front().at(1);
}

Result<void> StateRows::ask(std::int64_t start, std::string_view key) {
  name_.assign(fmt::format_int(start).c_str()).append(" ").append(key);
  if (has_parts_) name_.replace(name_.size() - key.size(), key.size(), bare_spelling(key));
  if (asked_.contains(name_)) return {};
  asked_.insert(name_);
  return select(kSelectState, name_);
}

Result<void> StateRows::ask_all() {
  return select(kSelectOtherStates, SavedJob::kKey);
}

Result<bool> StateRows::load(Aggregator& states) {
  TRY_ASSIGN(const auto rows, use == Use::kScratch ? Database::Rows() : db_.sync());
  for (const auto& row : rows)
    if (!load_state_row(row[0], row[1], states)) return false;
  for (const std::string& name : asked_)
    if (const auto own = previewed_.find(name); own != previewed_.end() && own->second)
      if (!load_state_row(name, *own->second, states)) return false;
  states.finish_load();
  return true;
}

void StateRows::write(std::string_view name, std::optional<std::string_view> state) {
  std::array<SqlValue, 3> values{
      {{table_.name}, {std::string(name)}, {std::string(state.value_or(""))}}};
  auto& [target, own_name, text] = values;
  if (const std::size_t blank = name.find(' '); has_parts_ && blank != name.npos)
    own_name.text.replace(blank + 1, name.size(), bare_spelling(name.substr(blank + 1)));
  if (own_name.text != name) text.text.append("\n").append(name);
  if (use != Use::kStore) {
    previewed_[own_name.text] = state ? std::optional(text.text) : std::nullopt;
  } else if (written_) {
    written_ =
        state ? db_.send(kUpsertState, values) : db_.send(kDeleteState, std::span(values).first(2));
  }
}

Result<void> StateRows::finish() {
  TRY(written_);
  if (use == Use::kStore) TRY(db_.sync());
  return {};
}

Result<bool> StateRows::has_stored_total() {
  TRY_ASSIGN(const auto flags, db_.query("select max(substr(state, 1, 1)) from spool_state "
                                         "where target = $1 and name <> 'job'",
                                         {{table_.name}}));
  unsigned most = 0;
  return !number(flags.at(0).at(0), most) || most >= WindowedStates::kGiven;
}

Result<void> StateRows::delete_all() {
  TRY(db_.query("delete from spool_state where target = $1", {{table_.name}}));
  return {};
}

}  // namespace spool
