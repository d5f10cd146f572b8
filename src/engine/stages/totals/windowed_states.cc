#include "engine/stages/totals/windowed_states.h"

#include <algorithm>

#include "base/check.h"
#include "engine/stages/totals/key_order.h"

namespace spool {
namespace {

constexpr std::size_t kWindowOverheadBytes = 300;
constexpr std::size_t kRowOverheadBytes = 100;

/// A row with a null state means the same as none, unless a total depends on it.
bool is_row_needed(std::string_view state, unsigned flags) {
  return !state.empty() || (flags & (WindowedStates::kPending | WindowedStates::kGiven)) != 0;
}

}  // namespace

WindowedStates::Row WindowedStates::row_at(std::int64_t start, Window& window, StringTable::Id id) {
  StringTable& table = window.table;
  return {start, table.key(id), table.value(id), table.flags(id) & kAllFlags, &window, id};
}

WindowedStates::Row WindowedStates::find(std::int64_t start, std::string_view key,
                                         StringTable::Id guess) {
  const auto found = windows_.find(start);
  if (found == windows_.end()) return {start, key};
  const StringTable::Id id = found->second.table.find(key, guess);
  if (id == StringTable::kNone) return {.start = start, .key = key, .window = &found->second};
  return row_at(start, found->second, id);
}

/// Also lists the row as pending and as unsaved, if it has become so.
void WindowedStates::set_flags(std::int64_t start, Window& window, StringTable::Id id,
                               unsigned flags) {
  if (is_saved_) flags |= kUnsaved;
  const unsigned added = flags & ~window.table.flags(id);
  window.table.set_flags(id, flags);
  if ((added & kPending) != 0) {
    if (window.pending.empty()) with_pending_.insert(start);
    window.pending.push_back(id);
    window.is_sorted = false;
  }
  if ((added & kUnsaved) != 0) {
    if (window.unsaved.empty()) with_unsaved_.push_back(start);
    window.unsaved.push_back(id);
  }
}

char* WindowedStates::edit(const Row& row) {
  set_flags(row.start, *row.window, row.id, row.flags | kPending);
  return row.window->table.edit_value(row.id);
}

void WindowedStates::put(const Row& row, unsigned flags, std::string_view state) {
  flags |= row.flags & kPending;
  const bool is_needed = is_row_needed(state, flags);
  if (!row.exists()) {
    if (!is_needed) return;
    Window& window = row.window != nullptr ? *row.window : windows_[row.start];
    added_bytes_ += row.key.size() + state.size() + kRowOverheadBytes;
    return set_flags(row.start, window, window.table.add(row.key, state), flags);
  }
  if (!is_needed && !is_saved_) return row.window->table.erase(row.id);
  if (state.size() > row.state.size()) added_bytes_ += state.size() - row.state.size();
  row.window->table.set_value(row.id, state);
  set_flags(row.start, *row.window, row.id, flags);
}

void WindowedStates::extend(const Row& row, std::string_view end) {
  added_bytes_ += end.size() - 1;
  row.window->table.extend_value(row.id, end);
  set_flags(row.start, *row.window, row.id, row.flags | kPending);
}

std::optional<std::int64_t> WindowedStates::first_pending_window() const {
  return with_pending_.empty() ? std::nullopt : std::optional(*with_pending_.begin());
}

std::optional<WindowedStates::Row> WindowedStates::next_pending(std::int64_t start) {
  Window& window = windows_.at(start);
  if (window.pending.empty()) return std::nullopt;
  const auto key_of = [&table = window.table](StringTable::Id id) {
    return TotalKey{table.key(id), (table.flags(id) & kKeyIsJson) != 0};
  };
  // Unlike sort(), this stays within bounds if rounded numbers make the order inconsistent.
  if (!std::exchange(window.is_sorted, true))
    std::ranges::stable_sort(window.pending, [&](StringTable::Id a, StringTable::Id b) {
      return key_precedes(key_of(b), key_of(a));
    });
  return row_at(start, window, window.pending.back());
}

void WindowedStates::mark_given(const Row& row, bool is_in_target) {
  Window& window = *row.window;
  CHECK(window.pending.back() == row.id);
  window.pending.pop_back();
  set_flags(row.start, window, row.id,
            (row.flags & kKeyIsJson) | (is_in_target ? unsigned{kGiven} : 0U));
  if (!window.pending.empty()) return;
  window.pending.shrink_to_fit();
  with_pending_.erase(row.start);
}

void WindowedStates::mark_all_pending() {
  for (auto& [start, window] : windows_)
    for (const StringTable::Id id : window.table.ids())
      set_flags(start, window, id, window.table.flags(id) | kPending);
}

std::vector<std::pair<std::int64_t, std::size_t>> WindowedStates::window_bytes() const {
  std::vector<std::pair<std::int64_t, std::size_t>> out;
  for (const auto& [start, window] : windows_) {
    const std::size_t listed = window.pending.capacity() + window.unsaved.capacity();
    out.emplace_back(
        start, window.table.bytes() + listed * sizeof(StringTable::Id) + kWindowOverheadBytes);
  }
  return out;
}

void WindowedStates::drop_before(std::int64_t start) {
  while (!windows_.empty() && windows_.begin()->first < start) {
    auto oldest = windows_.extract(windows_.begin());
    CHECK(oldest.mapped().pending.empty());
    if (is_saved_) dropped_.insert(std::move(oldest));
  }
}

void WindowedStates::save(const Write& write) {
  for (auto& [start, window] : std::exchange(dropped_, {}))
    for (const StringTable::Id id : window.table.ids())
      write(row_at(start, window, id), true);
  for (const std::int64_t start : std::exchange(with_unsaved_, {})) {
    const auto found = windows_.find(start);
    if (found == windows_.end()) continue;  // It was dropped.
    Window& window = found->second;
    for (const StringTable::Id id : std::exchange(window.unsaved, {})) {
      window.table.set_flags(id, window.table.flags(id) & ~kUnsaved);
      const Row row = row_at(start, window, id);
      const bool is_deleted = !is_row_needed(row.state, row.flags);
      write(row, is_deleted);
      if (is_deleted) window.table.erase(id);
    }
  }
}

void WindowedStates::restore(const Row& saved, bool is_deleted) {
  StringTable& table = windows_[saved.start].table;
  StringTable::Id id = table.find(saved.key);
  if (is_deleted) {
    if (id != StringTable::kNone) table.erase(id);
    if (table.empty()) windows_.erase(saved.start);
    return;
  }
  if (id == StringTable::kNone) {
    id = table.add(saved.key, saved.state);
  } else {
    table.set_value(id, saved.state);
  }
  table.set_flags(id, saved.flags);
}

/// Lists the pending rows only now, because a later update may have stored their totals.
void WindowedStates::finish_restore() {
  for (auto& [start, window] : windows_) {
    for (const StringTable::Id id : window.table.ids())
      if ((window.table.flags(id) & kPending) != 0) window.pending.push_back(id);
    window.is_sorted = window.pending.empty();
    if (!window.pending.empty()) with_pending_.insert(start);
  }
}

}  // namespace spool
