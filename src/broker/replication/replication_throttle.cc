#include "broker/replication/replication_throttle.h"

#include <algorithm>
#include <charconv>
#include <limits>

namespace spool::broker {

bool lists_replica(std::string_view list, std::int32_t partition, NodeId node) {
  if (list.find('*') != std::string_view::npos) return true;
  const auto next_number = [&list] {
    list.remove_prefix(std::min(list.find_first_of("0123456789"), list.size()));
    std::int32_t out = -1;
    const char* const end = std::from_chars(list.data(), list.data() + list.size(), out).ptr;
    list.remove_prefix(static_cast<std::size_t>(end - list.data()));
    return out;
  };
  while (!list.empty()) {
    const std::int32_t listed = next_number();
    if (next_number() == node && listed == partition) return true;
  }
  return false;
}

bool ReplicationThrottle::enabled() const {
  const std::int64_t rate = settings_.number(side_.rate);
  return rate >= 0 && rate != std::numeric_limits<std::int64_t>::max();
}

bool ReplicationThrottle::applies(const ReplicaAsk& ask, NodeId follower) const {
  const TopicPtr topic = topics_.find(ask.topic);
  if (!topic || !topic->info.config.is_set(side_.replicas)) return false;
  const auto partition = topic->partition(ask.number);
  return partition && !cluster::contains(partition->replicas().isr, follower) &&
         lists_replica(topic->info.config.text(side_.replicas).value_or(""), ask.number, me_);
}

std::int64_t ReplicationThrottle::available(std::int64_t now_ms) {
  const double rate = std::max(settings_.real(side_.rate), 0.0);
  const std::lock_guard guard(mutex_);
  const std::int64_t elapsed_ms = std::max<std::int64_t>(now_ms - refilled_ms_, 0);
  refilled_ms_ += elapsed_ms;
  tokens_ = std::min(tokens_ + rate * static_cast<double>(elapsed_ms) / 1000, rate);
  return static_cast<std::int64_t>(
      std::clamp(tokens_, 0.0, static_cast<double>(kReplicaAnswerBytesMax)));
}

void ReplicationThrottle::record(std::int64_t bytes) {
  const std::lock_guard guard(mutex_);
  tokens_ -= static_cast<double>(bytes);
}

}  // namespace spool::broker
