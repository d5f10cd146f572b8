#include "client/cluster/topic_watch.h"

#include <fmt/format.h>

#include "base/clock.h"
#include "client/cluster/retry.h"

namespace spool::remote {

namespace {

using kafka::ErrorCode;

/// Whoever reads waits so long at most for a server that does not answer, and a tenth of the time.
constexpr std::int64_t kWatchAnswerMs = 3000;
constexpr std::int64_t kWatchPause = 9;
/// A server that has just begun may not know all topics yet.
constexpr std::int64_t kWatchSureMs = 3000;
constexpr std::int64_t kWatchAgain = 100;

}  // namespace

TopicWatch::TopicWatch(const ClientOptions& options, bool enabled) : timeout_ms_(kWatchAnswerMs) {
  if (enabled) session_ = Session::create(options, timeout_ms_).value_or(nullptr);
}

std::optional<Uuid> TopicWatch::add(const std::string& topic, std::optional<Uuid> id) {
  const std::lock_guard guard(mutex_);
  topics_[topic] = {id, id.has_value()};
  if (!id) look();
  return topics_[topic].id;
}

void TopicWatch::remove(const std::string& topic) {
  const std::lock_guard guard(mutex_);
  topics_.erase(topic);
}

std::set<std::string> TopicWatch::deleted(std::int64_t age_ms) {
  const std::lock_guard guard(mutex_);
  if (!topics_.empty() && steady_ms() - looked_ms_ >= age_ms) look();
  while (age_ms == 0 && connected_ && doubts_ && back_off(kWatchAgain, session_->options().give_up))
    look();
  std::set<std::string> out;
  for (const auto& [name, topic] : topics_)
    if (topic.gone) out.insert(name);
  return out;
}

Result<void> TopicWatch::check(std::int64_t age_ms) {
  const auto gone = deleted(age_ms);
  if (gone.empty()) return {};
  return fail(Errc::kDeleted, fmt::format("topic '{}' was deleted", *gone.begin()));
}

void TopicWatch::look() {
  looked_ms_ = steady_ms();
  if (!session_ || looked_ms_ < next_try_ms_) return;
  std::vector<std::string> names;
  for (auto& [name, topic] : topics_) {
    names.push_back(name);
    topic.told = topic.told && connected_;
  }
  const auto told = session_->ask_metadata(names);
  const bool reused = std::exchange(connected_, told.has_value());
  if (!reused) connected_ms_ = steady_ms();
  if (told) return take(*told);
  const std::int64_t now = steady_ms();
  // Brokers close idle connections and those whose SASL session has expired.
  if (reused && now - looked_ms_ < kWatchAnswerMs) return look();
  // A slow cluster gets more time, so that the check does not fail for ever.
  if (now - looked_ms_ >= timeout_ms_) timeout_ms_ = std::min(2 * timeout_ms_, 8 * kWatchAnswerMs);
  session_->set_timeout(timeout_ms_);
  next_try_ms_ = now + kWatchPause * (now - looked_ms_);
}

void TopicWatch::take(const kafka::MetadataResponse& told) {
  const bool sure = steady_ms() - connected_ms_ > kWatchSureMs;
  looked_ms_ = steady_ms();
  doubts_ = false;
  for (const auto& t : told.topics) {
    const auto at = topics_.find(t.name.value_or(std::string_view()));
    if (at == topics_.end()) continue;
    Topic& topic = at->second;
    const bool there = t.error_code != ErrorCode::kUnknownTopicOrPartition;
    // Without a leader it has an error, too, and its id.
    if (there && t.error_code != ErrorCode::kNone && t.topic_id == Uuid()) continue;
    const std::optional<Uuid> id = t.topic_id == Uuid() ? std::nullopt : std::optional(t.topic_id);
    if (there && !topic.known) {
      topic.id = id;
      topic.known = true;
    }
    if (there && topic.id == id) {
      topic.told = true;
    } else if (topic.known && !topic.gone) {
      topic.gone = topic.told || sure;
      doubts_ = doubts_ || !topic.gone;
    }
  }
}

}  // namespace spool::remote
