#include "client/cluster/raw_batches.h"

#include <algorithm>

#include <fmt/format.h>

#include "store/topic_config.h"

namespace spool::remote {

namespace {

using kafka::ErrorCode;

/// A leader that has just become one may not give out all that was stable before.
constexpr int kEmptyRepliesMax = 60;
/// This many unthrottled empty responses below the last stable offset mean that no batch is left.
constexpr int kEmptyRepliesCompacted = 4;

}  // namespace

RawBatches::RawBatches(RawTopic topic, PartitionId partition, Offset from, Offset until,
                       std::int32_t bytes, bool read_committed, Reading reading)
    : topic_(std::move(topic)),
      group_(topic_.session().fetches()),
      stream_{{topic_.name(), partition}, topic_.id(), from, until, reading, read_committed, bytes},
      position_(from) {
  group_.add(stream_);
}

bool RawBatches::has_news() const {
  return !stream_.chunks.empty() || stream_.error != ErrorCode::kNone ||
         stream_.empty_replies > explained_replies_;
}

/// nullopt if the topic's configs cannot be read.
std::optional<bool> RawBatches::tiered() {
  if (tiered_) return tiered_;
  const auto set = topic_.configs();
  if (!set) return std::nullopt;
  TopicConfig config;
  for (const auto& [name, value] : *set)
    config.keep(name, value);
  return tiered_ = config.remote_storage();
}

/// On return there are records, or the leader has none for now.
Result<void> RawBatches::fetch() {
  const std::string place = name_of(stream_.at);
  TRY_ASSIGN(const ErrorCode code, topic_.session().retry([&]() -> Result<ErrorCode> {
    if (stream_.error == ErrorCode::kNone) TRY(group_.fetch(stream_));
    const ErrorCode got = std::exchange(stream_.error, ErrorCode::kNone);
    store_failed_ = got == ErrorCode::kKafkaStorageError && tiered().value_or(false);
    if (is_passing(got) && !store_failed_) TRY(check_code(got, place));
    return got;
  }));
  if (store_failed_)
    return fail(
        Errc::kUnreachable,
        fmt::format("{}: the broker cannot read offset {} from its tiered storage; see its log",
                    place, position_.value()));
  if (code == ErrorCode::kOffsetOutOfRange)
    return fail(Errc::kOutOfRange, fmt::format("{}: offset {} was deleted before it was read",
                                               place, position_.value()));
  return check_code(code, place, {on_topic("READ", stream_.at.topic)});
}

/// Passes over an end that compaction has emptied, and gives up on a log that stays short.
Result<void> RawBatches::explain_empty_replies() {
  const int empty = explained_replies_ = stream_.empty_replies;
  const Offset goal = stream_.reading == Reading::kInTurns ? std::min(stream_.until, stream_.stable)
                                                           : stream_.until;
  const bool reaches = stream_.stable >= goal;
  // Kafka also answers without records while it waits for its remote store.
  const bool gap = empty >= kEmptyRepliesCompacted && reaches;
  const std::optional<bool> remote = gap ? tiered() : std::nullopt;
  if (gap && !remote.value_or(!trusts_gaps_)) {
    position_ = stream_.next = std::max(position_, goal);
    explained_replies_ = stream_.empty_replies = 0;
    return {};
  }
  if (empty <= kEmptyRepliesMax && (!gap || remote.has_value())) return {};
  if (reaches)
    return fail(Errc::kUnreachable, fmt::format("{}: the broker returns no records at offset {}",
                                                name_of(stream_.at), position_.value()));
  return fail(Errc::kOutOfRange,
              fmt::format("{} was truncated: it now ends at offset {} instead of {}",
                          name_of(stream_.at), position_.value(), goal.value()));
}

Result<std::optional<BatchView>> RawBatches::next() {
  for (stream_.evicted = false;;) {
    BatchHeader header;
    Bytes& left = chunk_.records;
    const BatchState state = left.empty() ? BatchState::kPartial : check_batch(left, header);
    if (state == BatchState::kBad)
      return fail(Errc::kCorrupt,
                  fmt::format("{}: the data at offset {} is damaged or is not a v2 record batch",
                              name_of(stream_.at), position_.value()));
    if (state == BatchState::kWhole) {
      const auto size = static_cast<std::size_t>(header.size());
      const Bytes batch = std::exchange(left, left.subspan(size)).first(size);
      if (header.next_offset() <= position_) continue;
      position_ = header.next_offset();
      return BatchView{header, batch};
    }
    chunk_ = {};
    if (!stream_.chunks.empty()) {
      chunk_ = group_.take(stream_);
      aborting_.clear();
      continue;
    }
    TRY(explain_empty_replies());
    if (position_ >= stream_.until || (stream_.reading == Reading::kInTurns && !has_news()))
      return std::optional<BatchView>();
    TRY(fetch());
  }
}

Result<std::optional<BatchView>> RawBatches::next_committed() {
  auto& aborted = chunk_.aborted;
  for (;;) {
    auto batch = next();
    if (!batch || !*batch) return batch;
    const BatchHeader& h = (*batch)->header;
    while (!aborted.empty() && aborted.begin()->first <= h.last_offset())
      aborting_.insert(aborted.extract(aborted.begin()).value().producer_id);
    if (h.control()) {  // the end of its producer's transaction
      aborting_.erase(h.producer_id);
    } else if (!h.transactional() || !aborting_.contains(h.producer_id)) {
      return batch;
    }
  }
}

}  // namespace spool::remote
