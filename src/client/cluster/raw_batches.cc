#include "client/cluster/raw_batches.h"

#include <algorithm>
#include <limits>

#include <fmt/format.h>

#include "kafka/messages/fetch.h"
#include "store/topic_config.h"

namespace spool::remote {

namespace {

using kafka::ErrorCode;

constexpr std::int32_t kWaitMs = 500;
/// A leader that has just become one may not give out all that was stable before.
constexpr int kEmptyRepliesMax = 60;
constexpr std::int16_t kFetchByNameLast = 12;
constexpr std::int32_t kRefetchMs = 100;
/// This many unthrottled empty responses below the last stable offset mean that no batch is left.
constexpr int kEmptyRepliesCompacted = 4;

/// Where the last whole batch of a reply ends; `from` when there is none.
Offset end_of(Bytes records, Offset from) {
  while (records.size() >= kBatchHeaderBytes) {
    const BatchHeader h = BatchHeader::decode(records.data());
    if (h.length < kBatchLengthMin || h.size() > static_cast<std::int64_t>(records.size())) break;
    from = std::max(from, h.next_offset());
    records = records.subspan(static_cast<std::size_t>(h.size()));
  }
  return from;
}

}  // namespace

RawBatches::~RawBatches() {
  if (asked_) topic_.session().drop_leader({topic_.name(), partition_});
}

Result<void> RawBatches::send(client::Connection& leader) {
  kafka::FetchRequest request;
  request.max_wait_ms = empty_replies_ > 0 && stable_ >= until_ ? kRefetchMs : kWaitMs;
  request.min_bytes = 1;
  request.max_bytes = bytes_;
  request.isolation_level = read_committed_ ? 1 : 0;
  auto& topic = request.topics.emplace_back();
  topic.topic = topic_.name();
  topic.topic_id = topic_.id().value_or(Uuid());
  auto& partition = topic.partitions.emplace_back();
  partition.partition = partition_.value();
  partition.fetch_offset = position_.value();
  partition.partition_max_bytes = bytes_;
  TRY(leader.send(request, topic_.id() ? client::kNewest : kFetchByNameLast));
  asked_ = true;
  return {};
}

/// Takes the reply to the last send().
Result<ErrorCode> RawBatches::receive(client::Connection& leader) {
  asked_ = false;
  TRY_ASSIGN(const auto reply, leader.receive<kafka::FetchResponse>());
  if (reply.error_code != ErrorCode::kNone) return reply.error_code;
  // Kafka answers a client that is over its quota with no partitions at all.
  if (reply.responses.empty() || reply.responses.front().partitions.empty()) {
    throttle_ms_ = std::max(reply.throttle_time_ms, kRefetchMs);
    return ErrorCode::kNone;
  }
  if (reply.responses.size() != 1 || reply.responses.front().partitions.size() != 1)
    return fail(Errc::kIo, "the broker's response is for the wrong partition");
  const auto& row = reply.responses.front().partitions.front();
  if (row.error_code != ErrorCode::kNone) return row.error_code;
  const auto* const records = std::get_if<Bytes>(&row.records);
  records_ = records == nullptr ? Bytes() : *records;
  stable_ = Offset(read_committed_ ? row.last_stable_offset : row.high_watermark);
  aborted_.clear();
  aborting_.clear();
  if (row.aborted_transactions)
    for (const auto& a : *row.aborted_transactions)
      aborted_.insert({Offset(a.first_offset), a.producer_id});
  if (records_.empty()) throttle_ms_ = reply.throttle_time_ms;
  return ErrorCode::kNone;
}

/// While the caller has the reply, the leader gets the next one ready. What fails here fails again
/// where it is looked at.
void RawBatches::ask_ahead(client::Connection& leader) {
  const Offset next = end_of(records_, position_);
  if (next == position_ || next >= until_) return;
  const Offset now = std::exchange(position_, next);
  (void)send(leader);
  position_ = now;
}

/// False if the topic's configs cannot be read.
bool RawBatches::tiered() {
  if (tiered_) return *tiered_;
  TopicConfig config;
  if (const auto set = topic_.configs())
    for (const auto& [name, value] : *set)
      config.keep(name, value);
  return tiered_.emplace(config.remote_storage());
}

/// On return there are records, or the leader has none for now.
Result<void> RawBatches::fetch() {
  records_ = {};
  at_ = 0;
  TRY(topic_.wait(std::exchange(throttle_ms_, 0)));
  TRY_ASSIGN(const ErrorCode code,
             topic_.ask_leader(partition_, [&](client::Connection& leader) -> Result<ErrorCode> {
               if (!asked_) TRY(send(leader));
               TRY_ASSIGN(const ErrorCode got, receive(leader));
               if (got == ErrorCode::kNone) ask_ahead(leader);
               store_failed_ = got == ErrorCode::kKafkaStorageError && tiered();
               return store_failed_ ? ErrorCode::kNone : got;
             }));
  if (store_failed_)
    return fail(
        Errc::kUnreachable,
        fmt::format("{}: the broker cannot read offset {} from its tiered storage; see its log",
                    topic_.place(partition_), position_.value()));
  if (code == ErrorCode::kOffsetOutOfRange)
    return fail(Errc::kOutOfRange, fmt::format("{}: offset {} was deleted before it was read",
                                               topic_.place(partition_), position_.value()));
  if (code != ErrorCode::kNone) return fail(kafka::error_of(code, topic_.place(partition_)));
  return {};
}

Result<std::optional<BatchView>> RawBatches::next() {
  for (;;) {
    const Bytes left = records_.subspan(at_);
    BatchHeader header;
    const BatchState state = left.empty() ? BatchState::kPartial : check_batch(left, header);
    if (state == BatchState::kBad)
      return fail(Errc::kCorrupt,
                  fmt::format("{}: the data at offset {} is damaged or is not a v2 record batch",
                              topic_.place(partition_), position_.value()));
    if (state == BatchState::kWhole) {
      const auto size = static_cast<std::size_t>(header.size());
      at_ += size;
      if (header.next_offset() <= position_) continue;
      position_ = header.next_offset();
      empty_replies_ = 0;
      return BatchView{header, left.first(size)};
    }
    if (position_ >= until_) return std::optional<BatchView>();
    // A reply without a whole batch: older servers keep to the size that they were given.
    if (!left.empty() && at_ == 0) {
      if (bytes_ > std::numeric_limits<std::int32_t>::max() / 2)
        return fail(Errc::kTooLarge, fmt::format("{}: the batch at offset {} is too large",
                                                 topic_.place(partition_), position_.value()));
      bytes_ *= 2;
    }
    TRY(fetch());
    if (!records_.empty() || throttle_ms_ > 0) continue;
    if (++empty_replies_ >= kEmptyRepliesCompacted && stable_ >= until_) {
      // Kafka also answers without records while it waits for its remote store.
      if (!tiered()) return std::optional<BatchView>();
      if (empty_replies_ > kEmptyRepliesMax)
        return fail(Errc::kUnreachable,
                    fmt::format("{}: the broker returns no records at offset {}",
                                topic_.place(partition_), position_.value()));
    }
    if (empty_replies_ > kEmptyRepliesMax)
      return fail(Errc::kOutOfRange,
                  fmt::format("{} was truncated: it now ends at offset {} instead of {}",
                              topic_.place(partition_), position_.value(), until_.value()));
  }
}

Result<std::optional<BatchView>> RawBatches::next_committed() {
  for (;;) {
    auto batch = next();
    if (!batch || !*batch) return batch;
    const BatchHeader& h = (*batch)->header;
    while (!aborted_.empty() && aborted_.begin()->first <= h.last_offset())
      aborting_.insert(aborted_.extract(aborted_.begin()).value().producer_id);
    if (h.control()) {  // the end of its producer's transaction
      aborting_.erase(h.producer_id);
    } else if (!h.transactional() || !aborting_.contains(h.producer_id)) {
      return batch;
    }
  }
}

}  // namespace spool::remote
