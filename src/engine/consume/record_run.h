#pragma once
/// Consecutive records of one batch, which a sink may complete in one call if they need no message,
/// no output and no decision. Every other record takes the usual path, so errors have one.

#include <span>

#include "backend/consumer.h"
#include "format/jq/json_query.h"

namespace spool {

struct RecordRun {
  const TopicPartition& at;
  /// The taker moves it past the records that it completes, and leaves at least one.
  RecordIterator& records;
  std::span<const JsonQuery> where;  ///< A record counts only if it passes all of them.

  // The taker sets these.
  std::int64_t taken = 0;
  std::int64_t filtered = 0;
  Offset after_taken = {};     ///< It follows the last record that counts.
  Offset after_filtered = {};  ///< It follows the last one that does not.
};

}  // namespace spool
