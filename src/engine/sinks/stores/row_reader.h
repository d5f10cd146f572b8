#pragma once
/// Reads JSON objects as the rows of a table, and the keys of records as its primary keys.

#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "engine/databases/database.h"
#include "engine/sinks/stores/record_store.h"
#include "format/json_members.h"

namespace spool {

/// Errc::kInvalid means a bad record.
class RowReader {
 public:
  /// Borrows `db` and `table`. `name` is that for messages. `has_jq` says that the rows are the
  /// results of --jq.
  RowReader(const Database& db, const SqlTable& table, std::string name, bool has_jq);

  /// These are the indexes of the primary key's columns.
  [[nodiscard]] const std::vector<std::size_t>& keys() const { return keys_; }
  /// Returns whether the primary key is kRecordKeyColumn.
  [[nodiscard]] bool takes_record_key() const { return takes_record_key_; }

  /// Takes one object, and the blanks around it, off `json`, which is a part of the item's text.
  [[nodiscard]] Result<void> read_row(const StoreItem& item, std::string_view& json, TableRow& out);
  /// Reads an object with the columns of the primary key, or the value of its only column. Either
  /// may be the `payload` of Kafka Connect's envelope. Returns false for any other key.
  [[nodiscard]] bool read_key(std::string_view key, TableRow& out);
  /// Returns whether a tombstone with `key` would delete `row`.
  [[nodiscard]] bool is_row_of_key(const TableRow& row, const TableRow& key) const;
  /// Takes one object off `json` like read_row(), but only hashes the fields of its primary key. If
  /// it has none, or is no object, the result is nullopt.
  [[nodiscard]] std::optional<std::size_t> take_key_hash(std::string_view& json);
  /// Names the primary key for a message, as in `(id)`, or with `row` as in `(id='7')`.
  [[nodiscard]] std::string primary_key_text(const TableRow* row = nullptr) const;

 private:
  static constexpr std::size_t kNoColumn = SIZE_MAX;

  [[nodiscard]] Unexpected no_object(std::string_view json) const;
  [[nodiscard]] Unexpected no_column(std::string_view quoted) const;
  void clear(TableRow& out) const;
  [[nodiscard]] Result<std::size_t> read_members(TableRow& out);
  void restore_marked_json(const StoreItem& item, TableRow& out);
  [[nodiscard]] std::size_t column_of(std::size_t member);
  [[nodiscard]] std::size_t find_column(std::string_view quoted) const;
  [[nodiscard]] std::optional<std::string_view> payload() const;

  const Database& db_;
  const SqlTable& table_;
  const std::vector<SqlColumn>& columns_ = table_.columns;
  const std::string name_;
  const bool has_jq_;
  bool takes_record_key_ = false;
  std::vector<std::size_t> keys_;

  struct NameHash : std::hash<std::string_view> {
    using is_transparent = void;
  };
  /// It has the column for each name of a field so far, as that is written in JSON.
  using Fields = std::unordered_map<std::string, std::size_t, NameHash, std::equal_to<>>;
  Fields fields_;
  std::vector<const Fields::value_type*> last_fields_;  ///< The next object probably has the same.
  std::vector<JsonMember> members_;                     ///< These are of the current object.
};

}  // namespace spool
