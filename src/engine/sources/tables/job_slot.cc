#include "engine/sources/tables/job_slot.h"

#include <fmt/format.h>

#include "engine/sources/tables/change_stream.h"

namespace spool {
namespace {

constexpr const char* kOfRestoredServer = "is that of a restored server";
constexpr const char* kIsReplacedSlot = "which this job replaces";

std::uint64_t history_of(const ChangeStream& stream,
                         const ServerObjects::Publication& publication) {
  return hash_of_rows({{stream.timeline, std::to_string(publication.id)}});
}

/// Returns why the slot cannot continue the topics, or nothing.
std::string_view gap_of_slot(const CaptureState& state, std::optional<Lsn> confirmed,
                             std::uint64_t history, Lsn log_end) {
  if (!confirmed) return "is missing or invalidated";
  if (history != state.history) return "has another timeline or publication";
  if (*confirmed > state.position.lsn) return "has passed the job's position";
  return log_end < state.position.lsn ? kOfRestoredServer : "";
}

}  // namespace

Result<void> report_capture_gap(const CaptureContext& context, const std::string& why) {
  return context.engine.counters->lose_file(
      {Level::kWarning,
       why + "; the topic has the latest rows again, but may lack changes before them"});
}

/// A publication that exists spares a user who does not own the tables a request for another.
Result<std::string> JobSlot::choose_name() {
  if (std::ranges::contains(names_, state_.slot)) return state_.slot;
  for (const std::string& name : names_) {
    TRY_ASSIGN(const bool exists, ServerObjects(db_, name).has_any());
    if (exists) return name;
  }
  return names_.front();
}

/// Looks at the slot that has the name of a topic which the job no longer writes.
Result<std::optional<Lsn>> JobSlot::open_previous(const std::vector<SourceTable>& tables) {
  ServerObjects previous(db_, state_.slot);
  TRY_ASSIGN(followed_, previous.publication());
  const auto is_removed = [&](const CaptureOptions::Table& table) {
    const SavedTable& saved = state_.tables.at(table.topic);
    return saved.membership != 0 && std::ranges::contains(tables, saved.id, &SourceTable::id) &&
           followed_.membership(static_cast<std::uint32_t>(saved.id)) == 0;
  };
  if (followed_.members.empty() || std::ranges::none_of(context_.options.tables, is_removed))
    return previous.slot();
  // A new job for that topic has taken it over, so it must stay.
  gap_ = fmt::format("the slot {} belongs to another job now", std::exchange(state_.slot, {}));
  return std::nullopt;
}

Result<void> JobSlot::retire_others(const std::string& kept, std::string_view why) {
  for (const std::string& name : names_)
    if (name != kept) TRY(ServerObjects(db_, name).retire(reporter_, why));
  return {};
}

Result<std::optional<Lsn>> JobSlot::open(const std::vector<SourceTable>& tables,
                                         ChangeStream& stream) {
  TRY_ASSIGN(const std::string name, choose_name());
  if (!objects_ || objects_->name() != name) objects_.emplace(db_, name);
  // This fails if another job is reading the slot, so it comes before any change.
  TRY_ASSIGN(std::optional<Lsn> confirmed, objects_->slot());
  TRY_ASSIGN(publication_, objects_->prepare(tables, stream, context_.options.database));
  followed_ = publication_;
  const auto is_new = [&](const CaptureOptions::Table& table) {
    return state_.tables.at(table.topic).membership == 0;
  };
  if (state_.slot != name || std::ranges::any_of(context_.options.tables, is_new))
    TRY(retire_others(name, kIsReplacedSlot));
  if (state_.history != 0 && state_.slot != name) {
    TRY_ASSIGN(confirmed, open_previous(tables));
  }
  if (state_.history != 0 && gap_.empty())
    if (const std::string_view why =
            gap_of_slot(state_, confirmed, history_of(stream, followed_), stream.log_end);
        !why.empty())
      gap_ = fmt::format("the slot {} {}", state_.slot, why);

  if (state_.history == 0 || !gap_.empty()) {
    if (!state_.slot.empty() && state_.slot != name)
      TRY(ServerObjects(db_, state_.slot).retire(reporter_, kIsReplacedSlot));
    state_.slot = name;
    state_.position = {};  // Any slot is beyond this, so a kill cannot hide the gap.
    confirmed.reset();
  }
  needs_new_ = !confirmed || state_.slot != name;
  if (needs_new_) TRY(objects_->drop_slot());
  return confirmed;
}

void JobSlot::on_diverged() {
  gap_ = fmt::format("the slot {} {}", state_.slot, kOfRestoredServer);
}

Result<void> JobSlot::keep(ChangeStream& session, Lsn lsn) {
  TRY(objects_->keep_slot(session));
  // A kill after this only reports a needless gap. In the other order it would leave a slot behind.
  if (state_.slot != objects_->name())
    TRY(ServerObjects(db_, state_.slot).retire(reporter_, kIsReplacedSlot));
  TRY(gap_.empty() ? objects_->announce(reporter_)
                   : report_capture_gap(context_, std::exchange(gap_, {})));
  state_.slot = objects_->name();
  state_.history = history_of(session, publication_);
  state_.position = {lsn, lsn - 1};
  return {};
}

Result<bool> JobSlot::inspect(const ChangeStream& stream) {
  TRY(objects_->check_not_synchronous(stream));
  TRY(report_size());
  TRY_ASSIGN(const auto now, objects_->publication());
  return now != publication_;
}

Result<void> JobSlot::report_size() {
  const auto& on_slot_bytes = context_.options.on_slot_bytes;
  if (!on_slot_bytes || state_.slot.empty()) return {};
  TRY_ASSIGN(const auto bytes, ServerObjects(db_, state_.slot).kept_bytes());
  on_slot_bytes(bytes.value_or(0));
  return {};
}

Result<void> JobSlot::retire_all() {
  constexpr const char* kWhy = "which --compare does not need";
  TRY(retire_others(state_.slot, kWhy));
  if (!state_.slot.empty()) TRY(ServerObjects(db_, state_.slot).retire(reporter_, kWhy));
  state_.slot.clear();
  state_.history = 0;
  return {};
}

void JobSlot::clean_up() {
  if (!objects_ || !objects_->has_made_publication() || state_.history != 0) return;
  // The slot exists only if the run has failed in its last step.
  (void)objects_->drop_slot();
  objects_->drop_publication(reporter_);
}

}  // namespace spool
