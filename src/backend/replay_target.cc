#include "backend/replay_target.h"

#include <fmt/format.h>

namespace spool {

Error record_too_large(const OutgoingRecord& record, std::string_view topic) {
  return {Errc::kTooLarge, 0,
          fmt::format("a record of {} bytes exceeds max.message.bytes of topic '{}'",
                      record.contents().bytes(), topic)};
}

}  // namespace spool
