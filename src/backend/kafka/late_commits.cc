#include "backend/kafka/late_commits.h"

#include <algorithm>

#include <fmt/format.h>

#include "backend/kafka/kafka_backend.h"
#include "base/shell_words.h"
#include "client/cluster/session.h"
#include "client/group_calls.h"
#include "group/partition_metadata.h"

namespace spool {
namespace {

constexpr std::int64_t kLateCommitMs = 3000;

/// The consumer's own connections may have fetches in flight.
auto open_late_session(const KafkaBackend& backend) {
  return remote::Session::create(backend.best_effort_options(kLateCommitMs), kLateCommitMs, 0);
}

}  // namespace

void LateCommits::on_sent(const PartitionOffsets& offsets, const std::string& metadata) {
  const auto shared = std::make_shared<const std::string>(metadata);
  const std::lock_guard guard(mutex_);
  for (const auto& [at, offset] : offsets)
    sent_[at] = {offset, shared};
}

void LateCommits::find(const std::set<std::string>& deleted) {
  const std::lock_guard guard(mutex_);
  for (const std::string& topic : deleted) {
    const auto is_its = [&](const auto& sent) { return sent.first.topic == topic; };
    // A late commit is rare, so a cluster that does not answer is no reason to warn.
    if (const auto old = ids_.extract(topic); old && std::ranges::any_of(sent_, is_its))
      (void)find_in(topic, old.mapped());
    std::erase_if(sent_, is_its);
  }
}

Result<void> LateCommits::find_in(const std::string& topic, const Uuid& old_id) {
  TRY_ASSIGN(const auto session, open_late_session(backend_));
  TRY_ASSIGN(const auto told, session->ask_metadata({topic}));
  // A topic that is restored has its old ID, and its offsets are right.
  const auto is_new = [&](const auto& t) { return t.topic_id != Uuid() && t.topic_id != old_id; };
  if (std::ranges::none_of(told.topics, is_new)) return {};
  TRY_ASSIGN(client::Connection* const coordinator, session->group_coordinator(group_));
  TRY_ASSIGN(const auto stored, client::fetch_offsets(*coordinator, group_));
  for (const auto& [at, sent] : sent_)
    if (at.topic == topic &&
        client::is_stored({at, sent.offset, partition_metadata(*sent.metadata, at)}, stored))
      found_.push_back({at, std::nullopt, {}});
  return {};
}

void LateCommits::remove() {
  if (found_.empty()) return;
  const std::vector<OffsetChange> late = std::exchange(found_, {});
  const auto answer = [&]() -> Result<kafka::ErrorCode> {
    TRY_ASSIGN(const auto session, open_late_session(backend_));
    TRY_ASSIGN(client::Connection* const coordinator, session->group_coordinator(group_));
    return client::delete_offsets(*coordinator, group_, late);
  }();
  if (answer == kafka::ErrorCode::kNone) return;
  std::set<std::string> topics;
  for (const OffsetChange& commit : late)
    topics.insert(commit.at.topic);
  for (const std::string& topic : topics)
    backend_.options().reporter.warning(
        fmt::format("group '{}' has an offset of the deleted topic '{}', so it may skip records of "
                    "the new one",
                    group_, topic),
        {"stop its members, and plan the way back; run: " +
         spool_command(
             fmt::format("reset-offsets -g {} -t {} --to-earliest", shell_word(group_), topic))});
}

}  // namespace spool
