#include "broker/handlers/fetch_session.h"

#include <limits>

namespace spool::broker {

using kafka::ErrorCode;

bool FetchSession::take_epoch(std::int32_t epoch) {
  if (epoch != next_epoch_) return false;
  next_epoch_ = epoch == std::numeric_limits<std::int32_t>::max() ? 1 : epoch + 1;
  return true;
}

void FetchSession::find(FetchPart& part, bool by_id, const Topics& topics) {
  const TopicPtr topic = by_id ? topics.find(part.topic_id) : topics.find(part.topic);
  part.acl_name = topic ? topic->info.name : part.topic;
  part.granted_in.reset();
  part.partition = topic ? topic->partition(part.index) : nullptr;
  part.missing = part.partition    ? ErrorCode::kNone
                 : by_id && !topic ? ErrorCode::kUnknownTopicId
                                   : ErrorCode::kUnknownTopicOrPartition;
}

void FetchSession::update(const kafka::FetchRequest& request, bool by_id, const Topics& topics) {
  for (const auto& t : request.forgotten_topics_data)
    for (const std::int32_t index : t.partitions) {
      const auto at = by_key_.find(Key(t.topic_id, t.topic, index));
      if (at == by_key_.end()) continue;
      parts_.erase(at->second);
      by_key_.erase(at);
    }
  // Topics come and go: what was found in another list is looked for again.
  std::shared_ptr<const void> now = topics.moment();
  if (now != moment_)
    for (FetchPart& part : parts_)
      find(part, by_id, topics);
  moment_ = std::move(now);
  for (const auto& t : request.topics)
    for (const auto& p : t.partitions) {
      const auto [at, added] =
          by_key_.try_emplace(Key(t.topic_id, t.topic, p.partition), parts_.end());
      if (added) {
        at->second = parts_.insert(parts_.end(), FetchPart{});
        at->second->topic_id = t.topic_id;
        at->second->topic = t.topic;
        at->second->index = p.partition;
        find(*at->second, by_id, topics);
      }
      FetchPart& part = *at->second;
      part.offset = Offset(p.fetch_offset);
      part.bytes_max = p.partition_max_bytes;
      part.leader_epoch = p.current_leader_epoch;
    }
}

void FetchSession::move_to_end(FetchPart& part) {
  parts_.splice(parts_.end(), parts_, by_key_.at(key_of(part)));
}

std::shared_ptr<FetchSession> FetchSessions::begin(const net::Connection* connection) {
  const std::lock_guard guard(mutex_);
  last_id_ = last_id_ == std::numeric_limits<std::int32_t>::max() ? 1 : last_id_ + 1;
  return sessions_[connection] = std::make_shared<FetchSession>(last_id_);
}

std::shared_ptr<FetchSession> FetchSessions::find(const net::Connection* connection,
                                                  std::int32_t id) {
  const std::lock_guard guard(mutex_);
  const auto at = sessions_.find(connection);
  return at == sessions_.end() || at->second->id() != id ? nullptr : at->second;
}

void FetchSessions::end(const net::Connection* connection) {
  const std::lock_guard guard(mutex_);
  sessions_.erase(connection);
  backlogs_.erase(connection);
}

void FetchSessions::add_backlog(const net::Connection* connection, std::int64_t bytes) {
  const std::lock_guard guard(mutex_);
  backlogs_[connection] += bytes;
}

std::int64_t FetchSessions::take_backlog(const net::Connection* connection) {
  const std::lock_guard guard(mutex_);
  const auto entry = backlogs_.extract(connection);
  return entry ? entry.mapped() : 0;
}

}  // namespace spool::broker
