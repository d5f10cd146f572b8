#pragma once
/// What a job with --from-table saves in the notes of its checkpoints. A text is a word that begins
/// with an apostrophe, and the other words are decimal numbers:
///
///     capture SLOT ORIGIN ADDRESS HISTORY LSN LAST_LSN LAST_TIME LAST_CHANGES
///     exclude NAME
///     table TOPIC NAME ID MEMBERSHIP LAYOUT SHAPE [NUMBER:NAME_HASH:TYPE_HASH]...
///     hidden TOPIC NUMBER GIVEN NAME

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "engine/sources/tables/pgoutput.h"

namespace spool {

struct LogPosition {
  Lsn lsn = 0;  ///< The transactions that have committed before this are stored.
  // These name the last transaction with a stored change. A log without it is another log.
  Lsn last_lsn = 0;
  std::int64_t last_time = 0;
  std::int64_t last_changes = 0;  ///< So many of its changes are stored.

  bool operator==(const LogPosition&) const = default;
};

/// A column that the records have. Its name and type are known only by their hashes.
struct SavedColumn {
  int number = 0;  ///< This is PostgreSQL's attnum, which a rename keeps, or SQLite's position.
  std::uint32_t name = 0;
  std::uint32_t type = 0;
};

/// A column that --exclude-column has kept out of the records.
struct HiddenColumn {
  int number = 0;     ///< It is 0 if the table has been replaced since.
  std::string given;  ///< The option has named it so, after any `TABLE.`.
  std::string name;   ///< It differs from that if the column was renamed.

  bool operator==(const HiddenColumn&) const = default;
};

/// What a table was like when it was last compared with its topic. A hash is 0 if it is unknown.
struct SavedTable {
  std::string name;
  std::uint64_t id = 0;
  std::uint64_t membership = 0;  ///< While this holds, the slot has all changes of the table.
  std::uint64_t layout = 0;      ///< While this holds, no row has changed without them.
  std::uint64_t shape = 0;       ///< While this holds, the topic's records are made the same way.
  std::vector<SavedColumn> columns = {};
  /// It also has those that runs have excluded since then, because the log may have their values.
  std::vector<HiddenColumn> hidden = {};

  // These two return null if there is no such column.
  [[nodiscard]] const SavedColumn* column_named(std::string_view column) const;
  [[nodiscard]] const SavedColumn* column_numbered(int number) const;
};

struct CaptureState {
  std::string slot;           ///< The publication has the same name.
  std::string origin;         ///< It names the database, and has no password.
  std::string address;        ///< It has the hosts and ports of the connection.
  std::uint64_t history = 0;  ///< While this holds, `position` is one of the slot's stream.
  LogPosition position;
  std::vector<std::string> excluded;         ///< The last run had these --exclude-column.
  std::map<std::string, SavedTable> tables;  ///< The key is the topic.

  [[nodiscard]] std::vector<std::string> notes() const;
  /// Adds what one of those says. Returns false for any other text.
  [[nodiscard]] bool read_note(std::string_view note);
};

/// The hash of SavedColumn.
[[nodiscard]] std::uint32_t hash_of_word(std::string_view word);

}  // namespace spool
