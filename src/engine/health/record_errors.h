#pragma once
/// Keeps the text of records out of the reports of --name, which every job and monitor may read.

#include <string>
#include <string_view>

#include "base/result.h"

namespace spool {

/// Returns what a report may say of an error of this kind. An error about a record can quote it
/// anywhere, so it is reduced to the record's position, the option that has failed, and the kind,
/// as in "orders-0 offset 7: --jq: bad record". A missing column is named as the cause, without
/// its field. Any other error is unchanged.
[[nodiscard]] std::string without_record_text(Errc kind, std::string_view text);

}  // namespace spool
