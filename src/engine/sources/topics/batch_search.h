#pragma once
/// Speeds up --grep in consume by ruling out values without running the regular expression. A
/// pattern often needs a literal string: a match of `error.*[0-9]` must contain "error". One search
/// for such literals through the bytes of a batch rules out every value before the next occurrence.
/// RecordFilter::required() supplies the literals.

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "format/byte_scan.h"
#include "record/batch.h"

namespace spool {

/// Make a new object for each batch, and give it the records in order.
class BatchSearch {
 public:
  /// Borrows `literals`. An empty set rules out nothing.
  explicit BatchSearch(const LiteralSet& literals) : literals_(&literals) {}

  /// Returns false if the value contains none of the literals, and so cannot match. After true, the
  /// caller must still run the filter. A tombstone always gives true. `records` is the batch's
  /// iterator, and `record` must be the last record that it has returned.
  [[nodiscard]] bool may_match(const RecordView& record, const RecordIterator& records) {
    if (literals_->empty() || !record.value) return true;
    const std::string_view rest(record.value->data(),
                                reinterpret_cast<const char*>(records.block_end()));
    if (found_ > rest.size()) found_ = rest.size() - std::min(literals_->find(rest), rest.size());
    return found_ > rest.size() - record.value->size();
  }

 private:
  const LiteralSet* literals_;
  /// The next occurrence begins this many bytes before the end of the batch. The value is 0 if
  /// there is none, and SIZE_MAX before the first search.
  std::size_t found_ = SIZE_MAX;
};

}  // namespace spool
