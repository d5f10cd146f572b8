#pragma once
/// Applies --where and --grep in `spool produce`, to the input or to the output of --pipe.

#include <vector>

#include "backend/producer.h"
#include "engine/sources/topics/record_filter.h"

namespace spool {

/// Wraps a RecordFilter. It is not thread-safe.
class InputFilter {
 public:
  /// Borrows `filter`.
  explicit InputFilter(const RecordFilter& filter) : filter_(filter) {}

  /// Returns whether a record that is bound for `topic` is wanted. An error means that the record
  /// is bad, as when --where meets a value that is not JSON. A blank value is filtered out instead.
  [[nodiscard]] Result<bool> test(const ProducerRecord& record, std::string_view topic);

 private:
  const RecordFilter& filter_;
  std::vector<HeaderView> headers_;
};

}  // namespace spool
