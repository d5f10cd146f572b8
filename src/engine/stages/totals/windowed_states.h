#pragma once
/// Holds the states of a job by window and key, as bytes. It lists the rows whose totals have yet
/// to be given, and those that have yet to be saved, so that neither step searches the others.

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "format/string_table.h"

namespace spool {

/// A window is named by its start. An empty state stands for null. One thread uses the class.
class WindowedStates {
  struct Window;

 public:
  /// These are saved with a row, so their values are a format.
  enum Flag : std::uint8_t {
    kPending = 1,    ///< The total has changed since it was given.
    kKeyIsJson = 2,  ///< The key is no string.
    kGiven = 4,      ///< The target has a total for this row.
    kAllFlags = 7,
  };
  /// A row, or the place for a new one. It is valid until the states change.
  struct Row {
    std::int64_t start = 0;
    std::string_view key;
    std::string_view state = {};
    unsigned flags = 0;
    Window* window = nullptr;
    StringTable::Id id = StringTable::kNone;

    [[nodiscard]] bool exists() const { return id != StringTable::kNone; }
  };

  /// With `is_saved`, it remembers what save() must write.
  explicit WindowedStates(bool is_saved) : is_saved_(is_saved) {}

  [[nodiscard]] Row find(std::int64_t start, std::string_view key,
                         StringTable::Id guess = StringTable::kNone);
  /// Marks a row that exists as pending, and returns its state for a change in place.
  [[nodiscard]] char* edit(const Row& row);
  /// Returns null if the window has no rows.
  [[nodiscard]] const StringTable* table_of(std::int64_t start) const {
    const auto found = windows_.find(start);
    return found != windows_.end() ? &found->second.table : nullptr;
  }
  /// Adds or replaces a row. Only mark_given() takes kPending away.
  void put(const Row& row, unsigned flags, std::string_view state);
  /// Replaces the last byte of a row's state with `end`, and marks the row as pending.
  void extend(const Row& row, std::string_view end);

  /// Returns the oldest window that has pending rows.
  [[nodiscard]] std::optional<std::int64_t> first_pending_window() const;
  /// Returns the window's pending row with the lowest key.
  [[nodiscard]] std::optional<Row> next_pending(std::int64_t start);
  /// Takes the row that next_pending() has just returned.
  void mark_given(const Row& row, bool is_in_target);
  void mark_all_pending();

  /// Returns the start and the memory of each window, oldest first.
  [[nodiscard]] std::vector<std::pair<std::int64_t, std::size_t>> window_bytes() const;
  /// Returns about how much memory put() has ever added.
  [[nodiscard]] std::size_t added_bytes() const { return added_bytes_; }
  /// None of those windows may have a pending row.
  void drop_before(std::int64_t start);

  /// `is_deleted` says that only the start and the key of the row count.
  using Write = std::function<void(const Row& row, bool is_deleted)>;
  /// Writes the rows that have changed or were dropped since the last call.
  void save(const Write& write);
  /// Repeats what save() has written, in the same order. Call finish_restore() after the last row.
  void restore(const Row& saved, bool is_deleted);
  void finish_restore();
  [[nodiscard]] bool empty() const { return windows_.empty(); }

 private:
  static constexpr unsigned kUnsaved = kAllFlags + 1;
  struct Window {
    StringTable table;
    std::vector<StringTable::Id> pending;
    bool is_sorted = true;  ///< `pending` has the lowest key last.
    std::vector<StringTable::Id> unsaved;
  };

  [[nodiscard]] static Row row_at(std::int64_t start, Window& window, StringTable::Id id);
  void set_flags(std::int64_t start, Window& window, StringTable::Id id, unsigned flags);

  const bool is_saved_;
  std::map<std::int64_t, Window> windows_;
  std::map<std::int64_t, Window> dropped_;  ///< save() deletes their rows.
  std::set<std::int64_t> with_pending_;
  std::vector<std::int64_t> with_unsaved_;
  std::size_t added_bytes_ = 0;
};

}  // namespace spool
