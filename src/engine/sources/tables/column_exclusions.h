#pragma once
/// Decides which columns --exclude-column keeps out of the records. Such a column may hold secrets,
/// and a record cannot be taken back, so a column that may be an excluded one counts as one.
///
/// Names match without regard to the case of ASCII letters.

#include <span>
#include <vector>

#include "engine/sources/tables/table_source.h"

namespace spool {

/// Sets the fields of each table that say which columns are stored. `state` has what earlier runs
/// have excluded, and is empty in a first run.
/// - Errc::kUsage for a key, and in a first run for a name that no table has.
/// - Errc::kConflict if a column that was excluded would be stored now.
[[nodiscard]] Result<void> apply_exclusions(const CaptureOptions& options,
                                            const CaptureState& state, const Reporter& reporter,
                                            std::vector<SourceTable>& tables);

/// Returns the places of the `logged` columns that may be stored. The log has only the names that
/// they had at the time, which is between those of `saved` and of `now`.
[[nodiscard]] std::vector<std::size_t> unhidden_columns(std::span<const LoggedColumn> logged,
                                                        const SourceTable& table,
                                                        const SavedTable& saved,
                                                        std::span<const TableAttribute> now);

}  // namespace spool
