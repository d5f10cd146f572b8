#pragma once
/// A producer whose batch gets an offset that it was given before.

#include <string>

#include <fmt/format.h>

#include "base/ids.h"
#include "base/reporter.h"

namespace spool {

[[nodiscard]] inline Diagnostic shorter_log(const std::string& partition, Offset now,
                                            Offset before) {
  return {Level::kWarning,
          fmt::format("{} was restored or truncated: the records that it had at offsets {} to {} "
                      "are lost",
                      partition, now.value(), before.value() - 1)};
}

}  // namespace spool
