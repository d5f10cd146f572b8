#pragma once
/// A table as it was at some point of the log, which may be before or after an ALTER TABLE. It says
/// which cells of a change are stored, and where the topic has those that an update leaves out.

#include <span>

#include "engine/sources/tables/table_source.h"
#include "format/json_members.h"

namespace spool {

class LoggedTable {
 public:
  /// `relation` describes `table`, whose topic was last compared when it was as `saved` says.
  [[nodiscard]] static Result<LoggedTable> read(const LogMessage& relation,
                                                const SourceTable& table, const SavedTable& saved,
                                                TableSource& source);

  /// It has no key if the log lacks a part of it.
  [[nodiscard]] const RowFormat& format() const { return format_; }
  /// Removes the cells that format() lacks. Returns false if the row has another width.
  [[nodiscard]] bool remove_excluded(std::vector<SqlCell>& row) const;
  /// Returns the value of a column among the fields of the row's last record, if it is there and
  /// still valid.
  [[nodiscard]] std::optional<std::string_view> last_value(
      std::size_t column, std::span<const JsonMember> fields) const;

 private:
  /// What the topic's records have of a column.
  struct Past {
    bool is_valid = true;  ///< It was not retyped, and has not taken the name of another column.
    std::optional<std::uint32_t> earlier_name = {};  ///< This is the hash of it, after a rename.
  };
  [[nodiscard]] static Past past_of(const RowColumn& column, const SavedTable& saved,
                                    std::span<const TableAttribute> now, bool has_saved_names);

  RowFormat format_;
  std::size_t width_ = 0;
  // These two have an entry for each column of `format_`.
  std::vector<std::size_t> places_;
  std::vector<Past> pasts_;
};

}  // namespace spool
