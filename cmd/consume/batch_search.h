#pragma once
/// One search of a batch for a literal of --grep rules out all values before its next occurrence.

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "format/byte_scan.h"
#include "record/batch.h"

namespace spool {

/// For the records of one batch, in order.
class BatchSearch {
 public:
  /// `literal` is borrowed; an empty one rules out nothing.
  explicit BatchSearch(std::string_view literal) : literal_(literal) {}

  /// False if the value lacks the literal. `record` is the last one that `records` has returned.
  [[nodiscard]] bool may_match(const RecordView& record, const RecordIterator& records) {
    if (literal_.empty() || !record.value) return true;
    const std::string_view rest(record.value->data(),
                                reinterpret_cast<const char*>(records.block_end()));
    if (found_ > rest.size())
      found_ = rest.size() - std::min(find_literal(rest, literal_), rest.size());
    return found_ > rest.size() - record.value->size();
  }

 private:
  std::string_view literal_;
  std::size_t found_ = SIZE_MAX;  ///< the next occurrence, in bytes before the end of the batch
};

}  // namespace spool
