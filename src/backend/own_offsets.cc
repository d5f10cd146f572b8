#include "backend/own_offsets.h"

namespace spool {

void OwnOffsets::assign(const TopicPartition& at) {
  const std::lock_guard guard(mutex_);
  owned_[at] = {};
}

void OwnOffsets::release(const TopicPartition& at) {
  const std::lock_guard guard(mutex_);
  owned_.erase(at);
}

void OwnOffsets::release_topic(const std::string& topic) {
  const std::lock_guard guard(mutex_);
  std::erase_if(owned_, [&](const auto& entry) { return entry.first.topic == topic; });
}

void OwnOffsets::on_fetched(const TopicPartition& at, Offset offset, const std::string& metadata) {
  const std::lock_guard guard(mutex_);
  const auto found = owned_.find(at);
  if (found != owned_.end() && (!found->second.offset || found->second.in_doubt))
    found->second = {offset, metadata};
}

void OwnOffsets::on_sent(const TopicPartition& at) {
  const std::lock_guard guard(mutex_);
  if (const auto found = owned_.find(at); found != owned_.end()) found->second.in_doubt = true;
}

void OwnOffsets::on_committed(const TopicPartition& at, Offset offset,
                              const std::string& metadata) {
  const std::lock_guard guard(mutex_);
  if (const auto found = owned_.find(at); found != owned_.end()) found->second = {offset, metadata};
}

bool OwnOffsets::is_due() const {
  constexpr std::int64_t kDayMs = 86'400'000;
  return SystemClock().now() - repeated_ >= kDayMs;
}

std::vector<OffsetChange> OwnOffsets::to_repeat() {
  repeated_ = SystemClock().now();
  const std::lock_guard guard(mutex_);
  std::vector<OffsetChange> out;
  for (const auto& [at, entry] : owned_) {
    if (entry.in_doubt) return {};
    if (entry.offset) out.push_back({at, entry.offset, entry.metadata});
  }
  return out;
}

}  // namespace spool
