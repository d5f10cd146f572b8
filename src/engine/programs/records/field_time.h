#pragma once
/// The times that --timestamp-from accepts.

#include <functional>
#include <string>

#include "base/ids.h"
#include "format/jq/json_query.h"
#include "format/values.h"

namespace spool {

/// Not thread-safe.
class FieldTimes {
 public:
  /// Errc::kInvalid. `place` names the record, for a warning that is given once.
  [[nodiscard]] Result<TimestampMs> read(const JsonQuery& query, const JsonInput& input,
                                         const Reporter& reporter,
                                         const std::function<std::string()>& place);
  [[nodiscard]] CivilTimeParser& civil() { return civil_; }

 private:
  CivilTimeParser civil_;
  std::string text_;
  bool warned_ = false;
};

}  // namespace spool
