#include "engine/produce/input_filter.h"

namespace spool {

Result<bool> InputFilter::test(const ProducerRecord& record, std::string_view topic) {
  headers_.assign(record.headers.begin(), record.headers.end());
  const auto wanted = filter_.test_value(
      {Offset(-1), record.timestamp, record.key, record.value, &headers_}, topic);
  if (!wanted) return fail(wanted.error().why);
  return *wanted;
}

}  // namespace spool
