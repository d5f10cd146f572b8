#include "engine/produce/input_filter.h"

namespace spool {

Result<InputFilter::Verdict> InputFilter::test(const ProducerRecord& record, std::string_view topic,
                                               FieldEvidence* evidence) {
  if (evidence != nullptr && evidence->is_settled()) evidence = nullptr;
  const JsonQuery::Witness witness(evidence);
  headers_.assign(record.headers.begin(), record.headers.end());
  const JsonQuery::Doubts before = JsonQuery::doubts_in_thread();
  const auto wanted = filter_.test_value(
      {Offset(-1), record.timestamp, record.key, record.value, &headers_}, topic);
  if (wanted == true && evidence != nullptr && !has_jq_) evidence->gave_data = true;
  if (wanted == true) return Verdict::kWanted;
  if (!wanted) return fail(wanted.error().why);
  return JsonQuery::doubts_in_thread().suggest_typo(before, reads_table_)
             ? Verdict::kFilteredByLikelyTypo
             : Verdict::kFiltered;
}

}  // namespace spool
