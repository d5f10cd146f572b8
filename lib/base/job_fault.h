#pragma once
/// Marks an error that a record brings to light, but that is not the record's fault. It has the
/// status of bad input. Later records would fail alike, so neither --dead-letter nor --on-bad skip
/// gets past it, and no hint suggests them.

#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"

namespace spool {

/// The Error::subject of such an error.
inline constexpr std::string_view kJobFault = "job";

[[nodiscard]] inline Error job_fault(std::string context, Hints hints) {
  return {.code = Errc::kInvalid,
          .context = std::move(context),
          .subject = std::string(kJobFault),
          .hints = std::move(hints)};
}

[[nodiscard]] inline bool is_job_fault(const Error& error) {
  return error.subject == kJobFault;
}

/// The Error::subject of an error that an expression raises whatever the record is. The record
/// counts as bad, as for any failed expression, but no hint suggests getting past it.
inline constexpr std::string_view kExpressionFault = "expression";

[[nodiscard]] inline bool is_expression_fault(const Error& error) {
  return error.subject == kExpressionFault;
}

}  // namespace spool
