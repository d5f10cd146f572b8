#include "client/cluster/truncation_watch.h"

#include <algorithm>
#include <set>
#include <utility>

#include "client/cluster/read_epochs.h"

namespace spool::remote {
namespace {

constexpr std::int64_t kSampleEveryMs = 500;
constexpr std::int64_t kSampleAnswerMs = 3000;
/// The reader waits for the samples, for a fifth of the time at most.
constexpr std::int64_t kSamplePauseFactor = 4;

}  // namespace

TruncationWatch::TruncationWatch(ClientOptions options) {
  options.tell = options.on_outage = nullptr;
  session_ = Session::create(options, kSampleAnswerMs, 0).value_or(nullptr);
}

std::map<TopicPartition, Error> TruncationWatch::check(const OffsetsFound& positions) {
  std::erase_if(samples_, [&](const auto& s) { return !positions.contains(s.first); });
  std::map<TopicPartition, Error> lost;
  if (positions.empty()) return lost;  // so the first sample precedes the first record
  const std::int64_t began = steady_ms();
  if (const auto done = sample(positions, lost); !done && done.error().code == Errc::kDeleted)
    for (const auto& [at, position] : positions)
      session_->forget(at.topic);
  next_ms_ = steady_ms() + std::max(kSampleEveryMs, kSamplePauseFactor * (steady_ms() - began));
  return lost;
}

Result<void> TruncationWatch::sample(const OffsetsFound& positions,
                                     std::map<TopicPartition, Error>& lost) {
  std::set<std::string> unknown;
  for (const auto& [at, position] : positions)
    if (!session_->knows_leader(at)) unknown.insert(at.topic);
  for (const std::string& topic : unknown)
    session_->forget(topic);  // it may have been created again, which TopicWatch reports
  if (!unknown.empty()) session_->find_topics({unknown.begin(), unknown.end()});
  OffsetsWanted wanted;
  for (const auto& [at, position] : positions)
    if (session_->knows_leader(at)) wanted.emplace_back(at, kAtEnd);
  if (wanted.empty()) return {};
  std::map<TopicPartition, Epoch> epochs;
  TRY_ASSIGN(const OffsetsFound ends, list_offsets(*session_, wanted, false, &epochs));
  for (const auto& [at, when] : wanted) {
    const Sample now{epochs.at(at), ends.at(at)};
    Sample& last = samples_.try_emplace(at, now).first->second;
    if (now.leader < last.leader) continue;  // a deposed leader has answered
    if (last.leader >= Epoch(0) && now.leader > last.leader) {
      TRY_ASSIGN(const auto end,
                 RawTopic(session_, at.topic).end_of_epoch(at.partition, last.leader));
      // Records beyond the last sample may have come from the new leader, if it has that many.
      const Offset position = positions.at(at);
      const Offset from_old_leader =
          position > now.high_watermark ? position : std::min(position, last.high_watermark);
      if (end && *end < from_old_leader) lost.emplace(at, log_truncated(at, *end, position));
    }
    last = now;
  }
  return {};
}

}  // namespace spool::remote
