#pragma once
/// Checksums by which a later run recognizes a record in a log. Files hold them, so they never
/// change.

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "record/record.h"

namespace spool {

struct BatchView;

[[nodiscard]] std::uint64_t record_checksum(const std::optional<std::string_view>& key,
                                            const std::optional<std::string_view>& value);
/// Of a record that was read. It covers the timestamp too.
[[nodiscard]] std::uint64_t source_checksum(const RecordView& record);

/// Calls `visit` for the record at `offset`, if the batch has one.
[[nodiscard]] Result<void> with_record(const BatchView& batch, Offset offset,
                                       const std::function<void(const RecordView&)>& visit);

}  // namespace spool
