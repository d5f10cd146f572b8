#pragma once
/// The headers with which `produce --from-table` tells `consume --to-table` about a row.

#include <string_view>

namespace spool {

/// It names a column whose null is JSON's and not SQL's, which the row itself cannot show.
inline constexpr std::string_view kJsonNullHeader = "spool.json-null";
/// It names a JSON column whose value is a string that begins like an object or an array.
inline constexpr std::string_view kJsonStringHeader = "spool.json-string";
/// Every record of `produce --from-table` has it.
inline constexpr std::string_view kCaptureOpHeader = "spool.op";

}  // namespace spool
