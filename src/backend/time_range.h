#pragma once
/// A range of timestamps, whose end is exclusive. The default range has all of them.

#include <cstdint>

#include "base/ids.h"

namespace spool {

struct TimeRange {
  TimestampMs from{0};
  TimestampMs before{INT64_MAX};

  bool operator==(const TimeRange&) const = default;
};

}  // namespace spool
