#pragma once
/// Reads a result of `-J --jq`, which may give its record a key, headers, a time and a place.

#include <string>

#include "format/jq/json_query.h"
#include "format/json_record.h"

namespace spool {

/// Owns the fields of the result that it has read last.
class ResultFields {
 public:
  /// Gives `record` the fields that the result sets, so that --key-from and --timestamp-from see
  /// them. The value of `record` must be the result's text. If a schema `encodes` the value, plain
  /// text becomes a JSON string.
  [[nodiscard]] Result<void> read(const JsonResults& results, const JsonResults::Entry& entry,
                                  bool encodes, RecordView& record);
  [[nodiscard]] const ParsedRecord& changes() const { return changes_; }

 private:
  JsonRecordParser parser_;
  ParsedRecord changes_;
  std::string quoted_;
};

}  // namespace spool
