#include "backend/receipt_key.h"

#include <fmt/format.h>

namespace spool {

std::string receipt_key(ResumeFile& file, std::int64_t job, const std::string& topic) {
  constexpr int kUnusedBits = 16;
  for (std::string key = std::to_string(job);;) {
    key = fmt::format("{:012x}", record_checksum(topic, key) >> kUnusedBits);
    if (!file.remembers("retired:" + key)) return key;
  }
}

void retire_receipt(ResumeFile& file, std::int64_t job, const std::string& topic) {
  file.remember("retired:" + receipt_key(file, job, topic));
}

}  // namespace spool
