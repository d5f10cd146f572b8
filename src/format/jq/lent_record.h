#pragma once
/// Lets this thread's queries read a record's value where it is. They would otherwise copy it, and
/// each would compare it with that copy.

#include "format/jq/json_text.h"
#include "format/shapes/json_tokens.h"
#include "record/record.h"

namespace spool {

/// The batch must outlive it.
class LentRecords {
 public:
  explicit LentRecords(const RecordIterator& batch)
      : end_(reinterpret_cast<const char*>(batch.block_end())) {}
  ~LentRecords() { document_.borrow({}); }
  LentRecords(const LentRecords&) = delete;
  LentRecords& operator=(const LentRecords&) = delete;

  /// The count of a record's headers follows its value, and is usually the zero that ends a text.
  /// Returns false if the value will be copied after all.
  bool lend(const RecordView& record) {
    if (!record.value) return false;
    const char* const after = record.value->data() + record.value->size();
    if (end_ - after < static_cast<std::ptrdiff_t>(kJsonPadding) || *after != '\0') return false;
    document_.borrow({record.value->data(), after});
    return true;
  }

 private:
  jq::Document& document_ = jq::value_document();
  const char* const end_;
};

}  // namespace spool
