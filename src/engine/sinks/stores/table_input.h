#pragma once
/// Makes the items of --to-table from records, by what their topics and headers say. It also
/// refuses a new job that would leave wrong rows from a compacted topic: one that filters it by
/// value into a table with a primary key, as in table_rules.h, and one that appends its records.
/// In a table that spool has made, it also refuses an old job that has gained such a filter, or
/// that reads another compacted topic in place of its own.

#include <map>
#include <set>

#include "engine/databases/database.h"
#include "engine/sinks/stores/record_store.h"

namespace spool {

class TableInput {
 public:
  /// Borrows `context`.
  explicit TableInput(SinkContext& context);

  /// Reads the configs of the job's topics, and takes note of the positions of all the table's
  /// jobs. The first call refuses a new job that does not suit the table.
  [[nodiscard]] Result<void> start(const SqlTable& table, std::span<const StorePosition> positions);
  [[nodiscard]] bool has_started() const { return has_started_; }

  /// The arguments are those of RecordStore::prepare().
  [[nodiscard]] Result<StoreItem> item_of(const RecordContext& context, const JsonResults* results);
  /// Returns whether the table has a primary key, or will get one if it is new. That is so for
  /// compacted topics, and for `items` of --from-table.
  [[nodiscard]] bool has_keys(const SqlTable& table, StoreItems items = {}) const;

 private:
  [[nodiscard]] Result<void> read_topics();
  [[nodiscard]] Result<void> check_same_input(const SqlTable& table, const std::string& group,
                                              const std::set<std::string>& stored_topics) const;
  [[nodiscard]] Result<void> check_new_job(const SqlTable& table) const;

  SinkContext& context_;
  std::vector<TopicInfo> topics_;
  std::map<std::string, bool, std::less<>> is_compacted_;
  bool keeps_history_ =
      false;                   ///< --where leaves out tombstones, as a table of all versions needs.
  bool has_appended_ = false;  ///< A job that has appended rows goes on, as after an upgrade.
  bool has_started_ = false;
};

/// Returns the hint that shows how a row gets its primary key from the key of its record.
[[nodiscard]] std::string record_key_hint(const SqlTable& table);
/// Returns the error for a job that would append the records of a compacted topic.
[[nodiscard]] Error piled_versions_error(const SqlTable& table);

}  // namespace spool
