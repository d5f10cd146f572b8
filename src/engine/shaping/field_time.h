#pragma once
/// Reads the field of --timestamp-from, for EventTimes. It accepts ISO 8601, and seconds,
/// milliseconds, microseconds or nanoseconds since 1970, which it tells apart by their number of
/// digits. Eight digits that form a date, such as 20260131, are read as that date.

#include <functional>
#include <string>

#include "base/ids.h"
#include "format/jq/json_query.h"
#include "format/values.h"

namespace spool {

/// Keeps a parser and a buffer between records. It is not thread-safe.
class FieldTimes {
 public:
  /// Returns the time that `query` selects in `input`. Fails with Errc::kInvalid if the field is
  /// missing, or is not a time from 1970 on.
  ///
  /// Warns once of a number that gives a time before 1980, and so is probably no time at all.
  /// `place` returns the record's position for that warning, such as "offset 5".
  [[nodiscard]] Result<TimestampMs> read(const JsonQuery& query, const JsonInput& input,
                                         const Reporter& reporter,
                                         const std::function<std::string()>& place);
  /// Returns the parser of calendar times, which knows whether it has used the local zone.
  [[nodiscard]] CivilTimeParser& civil() { return civil_; }

 private:
  CivilTimeParser civil_;
  std::string text_;
  bool warned_ = false;
};

}  // namespace spool
