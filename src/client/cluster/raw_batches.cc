#include "client/cluster/raw_batches.h"

#include <algorithm>

#include <fmt/format.h>

#include "store/topic_config.h"

namespace spool::remote {

namespace {

using kafka::ErrorCode;

/// On a compacted topic, empty responses are taken for an empty tail after this long, if there were
/// FetchGroup::kQuickRefetches of them.
constexpr std::int64_t kEmptyTailMs = 1000;
/// Elsewhere they end a read after this long. A new leader may need as long to return all that was
/// stable before.
constexpr std::int64_t kEmptyRepliesMs = 30'000;
constexpr std::int64_t kTellEmptyMs = 10'000;
constexpr std::int64_t kPolicyRetryMs = 5000;

}  // namespace

RawBatches::RawBatches(RawTopic topic, PartitionId partition, Offset from, Offset until,
                       std::int32_t bytes, bool read_committed, Reading reading)
    : topic_(std::move(topic)),
      group_(topic_.session().fetches()),
      stream_{{topic_.name(), partition}, topic_.id(), from, until, reading, read_committed, bytes},
      position_(from) {
  stream_.yields = reading == Reading::kInTurns;
  group_.add(stream_);
}

bool RawBatches::has_news() const {
  return !stream_.chunks.empty() || stream_.error != ErrorCode::kNone || stream_.failure ||
         stream_.empty_replies > explained_replies_;
}

/// nullopt if the topic's configs cannot be read.
std::optional<RawBatches::Policy> RawBatches::policy() {
  if (policy_ || steady_ms() < policy_retry_ms_) return policy_;
  const auto all = topic_.configs(/*defaults=*/true);
  policy_retry_ms_ = steady_ms() + kPolicyRetryMs;
  if (!all) return std::nullopt;
  TopicConfig config;
  for (const auto& [name, value] : *all)
    config.keep(name, value);
  return policy_ = {config.compacts(), config.remote_storage()};
}

/// Clears the error of the last response, and returns it. Errc::kUnreachable may pass, unless
/// store_failed().
Result<void> RawBatches::take_error() {
  const ErrorCode code = std::exchange(stream_.error, ErrorCode::kNone);
  last_error_ = LastError::kOther;
  if (code == ErrorCode::kNone) return {};
  const std::string place = name_of(stream_.at);
  if (code == ErrorCode::kKafkaStorageError && policy().value_or(Policy()).tiered) {
    last_error_ = LastError::kStoreFailed;
    return fail(
        Errc::kUnreachable,
        fmt::format("{}: the broker cannot read offset {} from its tiered storage; see its log",
                    place, position_.value()));
  }
  if (code != ErrorCode::kOffsetOutOfRange)
    return check_code(code, place, {on_topic("READ", stream_.at.topic)});
  last_error_ = LastError::kOutOfRange;
  return fail(Errc::kOutOfRange, fmt::format("{}: offset {} was deleted before it was read", place,
                                             position_.value()));
}

/// Waits for one response, unless the stream yields.
Result<void> RawBatches::fetch() {
  const auto may_pass = [&](const Result<void>& result) {
    return !result && result.error().code == Errc::kUnreachable && !store_failed();
  };
  Result<void> result;
  if (stream_.yields) {
    if (stream_.reading != Reading::kInTurns && !has_news()) group_.await(stream_);
    if (!stream_.chunks.empty()) return {};
    result = take_error();
    if (!may_pass(result)) return result;
    group_.retry_later(stream_, result.error());
    return {};
  }
  TRY(topic_.session().retry([&]() -> Result<void> {
    if (stream_.error == ErrorCode::kNone) TRY(group_.fetch(stream_));
    result = take_error();
    return may_pass(result) ? result : Result<void>();
  }));
  return result;
}

/// Recognizes a tail that compaction has emptied, and gives up on records that do not come.
Result<void> RawBatches::explain_empty_replies() {
  if (std::exchange(explained_replies_, stream_.empty_replies) == stream_.empty_replies ||
      stream_.empty_replies < FetchGroup::kQuickRefetches)
    return {};
  const std::int64_t empty_ms = steady_ms() - stream_.empty_since_ms;
  if (empty_ms < kEmptyTailMs) return {};
  if (stream_.reading != Reading::kInTurns && stream_.stable < stream_.until) {
    if (empty_ms < kEmptyRepliesMs) return {};
    return fail(Errc::kOutOfRange,
                fmt::format("{} was truncated: it now ends at offset {} instead of {}",
                            name_of(stream_.at), stream_.stable.value(), stream_.until.value()));
  }
  const std::optional<Policy> known = policy();
  if (known && known->compacted && !known->tiered) {
    empty_tail_end_ = stream_.stable;
    return {};
  }
  const std::string problem = fmt::format(
      "{}: the broker returns no records at offset {}, although the partition ends at {}{}",
      name_of(stream_.at), position_.value(), stream_.stable.value(),
      known ? "" : ", and the topic's configs cannot be read to see whether it is compacted");
  const bool follows = stream_.until == Offset(INT64_MAX);
  if (empty_ms >= kEmptyRepliesMs && !follows) return fail(Errc::kUnreachable, problem);
  if (empty_ms >= kTellEmptyMs && !std::exchange(told_empty_, true))
    topic_.session().options().reporter.warning(problem + "; trying again");
  return {};
}

Result<std::optional<BatchView>> RawBatches::next() {
  stream_.evicted = false;
  for (bool fetched = false;;) {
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
      empty_tail_end_ = Offset(-1);
      told_empty_ = false;
      return BatchView{header, batch};
    }
    group_.recycle(std::exchange(chunk_, {}).memory);
    if (!stream_.chunks.empty()) {
      chunk_ = group_.take(stream_);
      aborting_.clear();
      continue;
    }
    if (position_ >= stream_.until) return std::optional<BatchView>();
    if (stream_.failure) {
      last_error_ = LastError::kOther;
      return fail(*stream_.failure);
    }
    TRY(explain_empty_replies());
    if (ended() || (stream_.yields && std::exchange(fetched, true)))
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
