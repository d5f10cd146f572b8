#pragma once
/// Turns the cells of a table's row into the key and the JSON value of a record. PostgreSQL writes
/// the same text for COPY and for a change, so one function serves both, and they cannot differ.

#include <span>
#include <string>
#include <vector>

#include "engine/stores/database.h"
#include "engine/stores/record_store.h"

namespace spool {

/// Fixes the text of all types. It is set in each session that reads rows.
inline constexpr const char* kRowSettings = R"sql(
  select set_config(name, value, false) from pg_settings join (values ('DateStyle', 'ISO'),
    ('TimeZone', 'UTC'), ('IntervalStyle', 'iso_8601'), ('extra_float_digits', '3'),
    ('bytea_output', 'hex'), ('lc_monetary', 'C'), ('row_security', 'off'),
    ('synchronize_seqscans', 'off'), ('statement_timeout', '0'), ('transaction_timeout', '0'),
    ('idle_session_timeout', '0'), ('idle_in_transaction_session_timeout', '0'),
    ('tcp_keepalives_idle', '30')) wanted (name, value) using (name))sql";

struct RowColumn {
  /// For an array, this is the type of its elements.
  enum class Type : std::uint8_t { kString, kBool, kNumber, kJson, kTimestamp };

  std::string name;
  Type type = Type::kString;
  bool is_array = false;
  bool is_key = false;
  std::string signature = {};  ///< It is "NAME:TYPE,", with a hash of each.

  /// Returns whether the `earlier` signatures have this column with another type.
  [[nodiscard]] bool is_retyped_since(std::string_view earlier) const {
    return earlier.contains(signature.substr(0, signature.find(':') + 1)) &&
           !earlier.contains(signature);
  }

  bool operator==(const RowColumn&) const = default;
};

struct SourceRow {
  std::string key;
  std::string json;
  std::vector<HeaderView> json_nulls;  ///< These borrow from the RowFormat.
};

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
  std::vector<std::size_t> keys_;
};

}  // namespace spool
