#pragma once
/// The message formats v0 and v1, which Kafka wrote before 0.11, and until 4.0 on request. A broker
/// returns them as they are stored, so any fetch response may hold some.

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/result.h"

namespace spool::remote {

/// Whether an entry of a fetch response's records is in one of those formats.
[[nodiscard]] bool has_legacy_messages(Bytes records);

/// The same records as v2 batches, without a partial entry at the end. A damaged message ends the
/// result; it is Errc::kCorrupt only if nothing precedes it.
[[nodiscard]] Result<Buffer> upgrade_messages(Bytes records);

}  // namespace spool::remote
