#pragma once
/// Parses the frames of PostgreSQL's logical replication, with version 1 of the plugin pgoutput.

#include <cstdint>
#include <string_view>
#include <vector>

#include "engine/databases/database.h"

namespace spool {

/// A position in PostgreSQL's write-ahead log.
using Lsn = std::uint64_t;
/// Parses a text such as "16/B374D848".
[[nodiscard]] Lsn parse_lsn(std::string_view text);

/// A column as it was at some point of the log. The log has no dropped or generated columns.
struct LoggedColumn {
  bool is_identity = false;  ///< It is part of the replica identity.
  std::string_view name;
  std::uint32_t type = 0;
  std::int32_t modifier = 0;
};

/// One frame, from which it borrows. Only the fields of its kind are set.
struct LogMessage {
  enum class Kind : std::uint8_t {
    kKeepalive,
    kBegin,
    kCommit,
    kRelation,  ///< It describes a table before its first change, and after ALTER TABLE.
    kInsert,
    kUpdate,
    kDelete,
    kTruncate,
    kIgnored,  ///< It names a type, or the origin of a transaction.
  };
  Kind kind = Kind::kIgnored;

  /// For kBegin, this is where the commit begins, and for kCommit, where it ends. For kKeepalive,
  /// the server has sent all before it.
  Lsn lsn = 0;
  std::int64_t time = 0;  ///< For kBegin, this is the commit's, in microseconds since 2000.
  bool asks = false;      ///< The kKeepalive wants an answer.

  std::uint32_t table = 0;         ///< This is set for kRelation, and for the change of a row.
  bool has_full_identity = false;  ///< The kRelation has REPLICA IDENTITY FULL.
  std::vector<LoggedColumn> columns;

  bool has_old = false;  ///< It is set for kDelete, and for some kUpdate.
  bool has_new = false;  ///< It is set for kInsert and kUpdate.
  std::vector<SqlCell> old_row;
  std::vector<SqlCell> new_row;
  std::vector<std::uint32_t> truncated;

  /// Returns false if the frame is malformed. The memory of the previous frame is used again.
  [[nodiscard]] bool parse(std::string_view frame);
};

}  // namespace spool
