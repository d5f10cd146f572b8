#pragma once
/// Interprets the rows of a `reset-offsets --from-file` plan. Each file syntax is reduced to rows
/// of named fields, so that column names and conflicts follow the same rules in all of them.

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "reset_offsets/reset_plan.h"

namespace spool {

/// A table column or a JSON key.
struct PlanColumn {
  enum class Role {
    kIgnored,
    kGroup,
    kTopic,
    kTopicId,
    kPartition,
    kOffset,
    kNewOffset,    ///< takes precedence over kOffset
    kMaybeGroup,   ///< an unknown name that mentions a group
    kMaybeOffset,  ///< an unknown name that mentions an offset
  };
  /// Derives the role from the name, ignoring letter case, spaces and punctuation.
  explicit PlanColumn(std::string_view column_name);

  std::string name;
  Role role;
};

struct PlanField {
  PlanColumn column;
  std::string value;  ///< empty for an empty cell or a JSON null
};
using PlanRow = std::vector<PlanField>;

/// Collects rows. Errors are Errc::kInvalid and name the file and the `place`, such as "line 3".
class PlanRows {
 public:
  explicit PlanRows(std::string file_name) : file_name_(std::move(file_name)) {}

  /// Skips a row whose offset is empty. A row may repeat an earlier one but not contradict it.
  [[nodiscard]] Result<void> add(const PlanRow& row, const std::string& place);
  [[nodiscard]] Result<void> add_topic_id(const std::string& topic, const Uuid& id,
                                          const std::string& place);
  [[nodiscard]] Unexpected invalid(const std::string& place, std::string_view why) const;
  [[nodiscard]] FileOffsets offsets() const;

  struct Entry {
    Offset offset;
    std::string place;
  };
  /// Adds an offset that is already validated. An empty `group` means every group.
  [[nodiscard]] Result<void> insert(const std::string& group, const TopicPartition& at,
                                    const Entry& entry);

 private:
  [[nodiscard]] Result<const PlanField*> field(const PlanRow& row, PlanColumn::Role role,
                                               const std::string& place) const;

  std::string file_name_;
  std::map<TopicPartition, std::map<std::string, Entry>> entries_;  ///< by partition, then group
  TopicIds topic_ids_;
};

[[nodiscard]] inline std::string_view skip_plan_bom(std::string_view text) {
  return text.starts_with("\xef\xbb\xbf") ? text.substr(3) : text;
}

/// Adds the rows of a delimited or aligned table.
[[nodiscard]] Result<void> parse_plan_table(std::string_view text, PlanRows& rows);

}  // namespace spool
