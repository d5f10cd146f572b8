#pragma once
/// Reads JSON objects as the rows of a table, and the keys of records as its primary keys.

#include <string>
#include <string_view>
#include <vector>

#include "engine/stores/database.h"
#include "format/json_members.h"

namespace spool {

struct TableRow {
  std::vector<SqlValue> values;  ///< There is one for each column, but only the given ones count.
  std::string shape;             ///< It has a '1' for each given column, and a '0' for the others.

  [[nodiscard]] bool has(std::size_t column) const { return shape[column] == '1'; }
};

/// Errc::kInvalid means a bad record.
class RowReader {
 public:
  /// `name` is that for messages. `has_jq` says that the rows are the results of --jq.
  RowReader(std::string name, const SqlTable& table, bool has_jq);

  [[nodiscard]] const std::vector<SqlColumn>& columns() const { return columns_; }
  [[nodiscard]] bool has_primary_key() const { return first_key_ != std::string::npos; }
  /// Returns whether the primary key is kRecordKeyColumn.
  [[nodiscard]] bool takes_record_key() const { return takes_record_key_; }
  void set_record_key(std::string_view key, TableRow& out) const {
    out.values[first_key_] = {std::string(key)};
    out.shape[first_key_] = '1';
  }
  [[nodiscard]] bool grows() const { return grows_; }

  /// Takes one object, and the blanks around it, off `json`.
  [[nodiscard]] Result<void> read_row(std::string_view& json, TableRow& out);
  /// Reads an object with the columns of the primary key, or the value of its only column. Either
  /// may be the `payload` of Kafka Connect's envelope. Returns false for any other key.
  [[nodiscard]] bool read_key(std::string_view key, TableRow& out);
  /// Returns whether a tombstone with `key` would delete `row`.
  [[nodiscard]] bool is_row_of_key(const TableRow& row, const TableRow& key) const;
  /// Names the primary key for a message, as in `(id)`, or with `row` as in `(id='7')`.
  [[nodiscard]] std::string primary_key_text(const TableRow* row = nullptr) const;

 private:
  [[nodiscard]] Unexpected no_object(std::string_view json) const;
  [[nodiscard]] Result<void> read_members(TableRow& out);
  [[nodiscard]] Result<std::size_t> find_column(std::string_view quoted, std::size_t likely);
  [[nodiscard]] std::optional<std::string_view> payload() const;

  const std::string table_;
  const std::vector<SqlColumn> columns_;
  const bool has_jq_;
  const bool grows_;
  bool takes_record_key_ = false;
  std::string key_shape_;  ///< This is the shape of a row that has only the primary key.
  std::size_t first_key_ = std::string::npos;
  // These are scratch space.
  std::vector<JsonMember> members_;
  std::string name_;
};

}  // namespace spool
