#pragma once
/// Searching a batch for the literals of --grep rules out all values before the next occurrence.

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "format/byte_scan.h"
#include "record/batch.h"

namespace spool {

/// For the records of one batch, in order.
class BatchSearch {
 public:
  /// `literals` is borrowed; an empty set rules out nothing.
  explicit BatchSearch(const LiteralSet& literals) : literals_(&literals) {}

  /// False if the value has none of them. `record` is the last one that `records` has returned.
  [[nodiscard]] bool may_match(const RecordView& record, const RecordIterator& records) {
    if (literals_->empty() || !record.value) return true;
    const std::string_view rest(record.value->data(),
                                reinterpret_cast<const char*>(records.block_end()));
    if (found_ > rest.size()) found_ = rest.size() - std::min(literals_->find(rest), rest.size());
    return found_ > rest.size() - record.value->size();
  }

 private:
  const LiteralSet* literals_;
  std::size_t found_ = SIZE_MAX;  ///< the next occurrence, in bytes before the end of the batch
};

}  // namespace spool
