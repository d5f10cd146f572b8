#include "protocol/frame.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/messages/metadata.h"
#include "protocol/messages/produce.h"
#include "wire/support/cases.h"

namespace spool::wire {

std::vector<Case> log_cases() {
  return {SPOOL_CASE(RequestHeader), SPOOL_CASE(ResponseHeader),
          SPOOL_CASES(ApiVersions),  SPOOL_CASES(Metadata),
          SPOOL_CASES(Produce),      SPOOL_CASES(Fetch),
          SPOOL_CASES(ListOffsets),  SPOOL_CASES(OffsetForLeaderEpoch)};
}

}  // namespace spool::wire
