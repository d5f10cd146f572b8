#pragma once
/// Turns the cells of a table's row into the key and the JSON value of a record. PostgreSQL writes
/// the same text for COPY and for a change, so one function serves both, and they cannot differ.

#include <span>
#include <string>
#include <vector>

#include "engine/databases/database.h"
#include "engine/databases/row_headers.h"
#include "record/record.h"

namespace spool {

struct RowColumn {
  /// For an array, this is the type of its elements.
  enum class Type : std::uint8_t { kString, kBool, kNumber, kJson, kTimestamp };

  std::string name;
  Type type = Type::kString;
  bool is_array = false;
  bool is_key = false;
  std::uint32_t type_hash = 0;  ///< While this holds, a value keeps its text.

  bool operator==(const RowColumn&) const = default;
};

struct SourceRow {
  std::string key;
  std::string_view json;  ///< It borrows from `space`.
  /// These name the JSON columns whose values --to-table would take for something else. They borrow
  /// from the RowFormat.
  std::vector<HeaderView> marks;
  std::string space;
  std::string scratch;
};

/// Returns whether a header of this name is among the SourceRow::marks.
[[nodiscard]] bool is_row_mark(std::string_view header);

class RowFormat {
 public:
  explicit RowFormat(std::vector<RowColumn> columns = {});

  [[nodiscard]] const std::vector<RowColumn>& columns() const { return columns_; }
  [[nodiscard]] std::size_t key_count() const { return keys_.size(); }

  /// Sets all of `out` but its key. The JSON is an object with a field for each column.
  void write_row(std::span<const SqlCell> cells, SourceRow& out) const;
  /// Sets `out` to the text of a single number or string, as --key-from would. Any other key is an
  /// object, and so is a string that --to-table would take for JSON. Returns false if a cell of
  /// the key has no value.
  [[nodiscard]] bool write_key(std::span<const SqlCell> cells, std::string& out) const;
  /// Returns the name of a column as a JSON string.
  [[nodiscard]] std::string_view quoted_name(std::size_t column) const {
    return std::string_view(labels_[column]).substr(1, labels_[column].size() - 2);
  }

 private:
  std::vector<RowColumn> columns_;
  std::vector<std::string> labels_;  ///< Each is such as `,"id":`.
  std::size_t labels_bytes_ = 0;
  std::vector<std::size_t> keys_;
};

}  // namespace spool
