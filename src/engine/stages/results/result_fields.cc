#include "engine/stages/results/result_fields.h"

namespace spool {

Result<void> ResultFields::read(const JsonResults& results, const JsonResults::Entry& entry,
                                bool encodes, RecordView& record) {
  if (const auto read = parser_.parse(results.fields_of(entry), changes_); !read)
    return fail(read.error().at("--jq"));
  if (changes_.value_given) {
    record.value = changes_.value;
  } else if (!entry.is_json && encodes) {
    quoted_.clear();
    append_json_bytes(*record.value, quoted_);
    record.value = quoted_;
  }
  if (changes_.key_given) record.key = changes_.key;
  if (changes_.headers_given) record.headers = &changes_.headers;
  if (changes_.timestamp) record.timestamp = *changes_.timestamp;
  return {};
}

}  // namespace spool
