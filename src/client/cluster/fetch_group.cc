#include "client/cluster/fetch_group.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/clock.h"
#include "client/cluster/retry.h"
#include "record/batch.h"

namespace spool::remote {
namespace {

using kafka::ErrorCode;

constexpr std::size_t kReadAheadBytes = std::size_t{8} << 20;
constexpr std::int32_t kShareBytesMin = std::int32_t{64} << 10;
constexpr std::size_t kBlockingStreamsMax = 1000;
constexpr std::int32_t kLongPollMs = 500;
constexpr std::int32_t kRefetchMs = 100;
/// Beyond its own wait, so long a request may go unanswered before its owners look into that.
constexpr std::int64_t kOverdueMs = 1500;
constexpr std::int64_t kBrokenLinkMs = 5000;
/// Requests grow only while a response would take less.
constexpr std::int64_t kResponseMs = 1400;
/// Chunks that are not taken for this long make way for other partitions.
constexpr std::int64_t kEvictMs = 200;
constexpr std::int16_t kFetchByNameLast = 12;

/// Where the last whole batch ends; `from` if there is none.
Offset end_of(Bytes records, Offset from) {
  while (records.size() >= kBatchHeaderBytes) {
    const BatchHeader h = BatchHeader::decode(records.data());
    if (h.length < kBatchLengthMin || h.size() > std::ssize(records)) break;
    from = std::max(from, h.next_offset());
    records = records.subspan(static_cast<std::size_t>(h.size()));
  }
  return from;
}

Bytes records_of(const kafka::FetchResponse::Partition& row) {
  const auto* const records = std::get_if<Bytes>(&row.records);
  return records == nullptr ? Bytes() : *records;
}

}  // namespace

void FetchGroup::add(Stream& stream) {
  stream.place = streams_.insert(streams_.end(), &stream);
  stream.bytes_least = std::min(kShareBytesMin, stream.bytes_max);
  may_ask_ = true;
}

void FetchGroup::remove(Stream& stream) {
  evict(stream);
  streams_.erase(stream.place);
}

void FetchGroup::evict(Stream& stream) {
  if (stream.asked_at) links_.at(*stream.asked_at).asked.at(stream.at) = nullptr;
  stream.asked_at.reset();
  for (; !stream.chunks.empty(); stream.chunks.pop_back()) {
    queued_bytes_ -= stream.chunks.back().records.size();
    stream.next = stream.chunks.back().from;
  }
  stream.evicted = true;
}

bool FetchGroup::is_hungry(const Stream& s) const {
  // A trickle must not keep a partition out of the next long poll, and the rest of a partition that
  // a full response has cut short must not cost a request of its own.
  const bool trickles =
      s.chunks.size() == 1 && std::ssize(s.chunks.front().records) < kShareBytesMin &&
      (s.reading == Reading::kInTurns ? s.next >= s.stable
                                      : s.reading == Reading::kInOrder && s.next < s.stable);
  return !s.asked_at && !s.evicted && s.error == ErrorCode::kNone && s.next < s.until &&
         (s.chunks.empty() || trickles) && queued_bytes_ < kReadAheadBytes;
}

Result<std::int32_t> FetchGroup::leader_of(const Stream& stream) {
  TRY_ASSIGN(const std::int32_t node, session_.leader_id(stream.at));
  if (session_.topic(stream.at.topic).id == stream.topic_id) return node;
  return fail(Errc::kDeleted, "topic '" + stream.at.topic + "' was deleted and created again");
}

/// Sends a request to each idle broker that leads a hungry stream. With `needed_at`, that node is
/// idle and leads `first`, and only its failure is returned.
Result<void> FetchGroup::ask(Stream* first, std::optional<std::int32_t> needed_at) {
  struct Wanted {
    std::vector<Stream*> streams;
    bool complete = true;  ///< no partition would wait for the end of a long poll
  };
  std::map<std::int32_t, Wanted> by_node;
  const auto consider = [&](Stream& s) {
    const bool turns = s.reading == Reading::kInTurns;
    if (!is_hungry(s) && (!turns || s.asked_at || s.next >= s.until)) return;
    if (!turns && !session_.knows_leader(s.at)) return;  // until it is needed
    if (turns && !session_.knows_leader(s.at) && s.error == ErrorCode::kNone)
      s.error = ErrorCode::kLeaderNotAvailable;
    if (!session_.knows_leader(s.at)) return;
    const auto node = leader_of(s);
    if (!node) s.error = ErrorCode::kInconsistentTopicId;
    if (!node) return;
    Wanted& wanted = by_node[*node];
    if (!is_hungry(s)) {
      wanted.complete = false;
    } else if (turns || wanted.streams.size() < kBlockingStreamsMax) {
      wanted.streams.push_back(&s);
    }
  };
  if (needed_at) by_node[*needed_at].streams.push_back(first);
  if (!needed_at && first != nullptr) consider(*first);
  std::int32_t backlogs = 0;
  for (Stream* s : streams_) {
    if (s != first) consider(*s);
    if (s->next < s->until && (s->stable < Offset(0) || s->next < s->stable)) ++backlogs;
  }
  share_bytes_ = kRequestBytesMax / std::max(backlogs, 1);
  may_ask_ = queued_bytes_ >= kReadAheadBytes;
  for (const auto& [node, wanted] : by_node) {
    Link& link = links_[node];
    if (wanted.streams.empty() || !link.asked.empty() || steady_ms() < link.not_before_ms) continue;
    std::int64_t wait_ms = wanted.streams.front()->empty_replies > 0 ? kRefetchMs : kLongPollMs;
    if (wanted.streams.front()->reading == Reading::kInTurns) {
      wait_ms = wanted.complete ? kLongPollMs
                                : std::clamp<std::int64_t>(steady_ms() - taken_ms_, 1, kLongPollMs);
      if (node == needed_at) wait_ms = 0;
    }
    auto sent = send(node, wanted.streams, static_cast<std::int32_t>(wait_ms));
    if (sent) continue;
    if (node == needed_at) return sent;
    drop(link, ErrorCode::kNetworkException);
    link.not_before_ms = steady_ms() + kBrokenLinkMs;
  }
  return {};
}

Result<void> FetchGroup::send(std::int32_t node, const std::vector<Stream*>& streams,
                              std::int32_t wait_ms) {
  Link& link = links_.at(node);
  const Stream& first = *streams.front();
  kafka::FetchRequest request;
  request.max_wait_ms = wait_ms;
  request.min_bytes = 1;
  request.max_bytes = request_bytes_;
  request.isolation_level = first.read_committed ? 1 : 0;
  std::int16_t version = client::kNewest;
  std::map<std::string_view, std::size_t> rows;
  for (Stream* s : streams) {
    if (s->read_committed != first.read_committed || !link.asked.emplace(s->at, s).second) continue;
    s->asked_at = node;
    const auto [row, is_new] = rows.try_emplace(s->at.topic, rows.size());
    auto& topic = is_new ? request.topics.emplace_back() : request.topics[row->second];
    topic.topic = s->at.topic;
    topic.topic_id = s->topic_id.value_or(Uuid());
    if (!s->topic_id) version = kFetchByNameLast;
    auto& partition = topic.partitions.emplace_back();
    partition.partition = s->at.partition.value();
    partition.fetch_offset = s->next.value();
    partition.partition_max_bytes = std::max(
        s->bytes_least,
        std::min(s->bytes_max, s->reading == Reading::kInOrder ? INT32_MAX : share_bytes_));
  }
  link.first = &first;
  if (!link.connection) {
    TRY_ASSIGN(link.connection, session_.take_connection(node));
  }
  link.overdue_ms = steady_ms() + wait_ms + kOverdueMs;
  return link.connection->send(request, version);
}

Result<void> FetchGroup::receive(Link& link) {
  const std::int64_t began = steady_ms();
  receiving_ = link.connection.get();
  const auto received = link.connection->receive<kafka::FetchResponse>();
  receiving_ = nullptr;
  TRY(received);
  const kafka::FetchResponse& reply = *received;
  std::size_t bytes = 0;
  for (const auto& topic : reply.responses)
    for (const auto& row : topic.partitions)
      bytes += records_of(row).size();
  std::map<Uuid, const std::string*> names;
  for (const auto& [at, s] : link.asked)
    if (s != nullptr && s->topic_id) names.try_emplace(*s->topic_id, &at.topic);
  // Kafka answers a client that is over its quota with no partitions at all.
  const std::int32_t pause_ms = reply.responses.empty()
                                    ? std::max(reply.throttle_time_ms, kRefetchMs)
                                    : reply.throttle_time_ms;
  link.not_before_ms = steady_ms() + pause_ms;
  for (const auto& topic : reply.responses) {
    if (topic.topic.empty() && !names.contains(topic.topic_id)) continue;
    TopicPartition at{topic.topic.empty() ? *names.at(topic.topic_id) : std::string(topic.topic),
                      {}};
    for (const auto& row : topic.partitions) {
      at.partition = PartitionId(row.partition_index);
      const auto asked = link.asked.find(at);
      if (asked == link.asked.end())
        return fail(Errc::kIo, "the broker's response is for the wrong partition");
      if (asked->second != nullptr &&
          (pause_ms == 0 || bytes > 0 || row.error_code != ErrorCode::kNone))
        deliver(link, *asked->second, row, bytes);
    }
  }
  if (bytes >= static_cast<std::size_t>(request_bytes_ / 2)) {
    const auto growth = std::clamp<std::int64_t>(kResponseMs / (steady_ms() - began + 1), 1, 4);
    request_bytes_ = std::min(static_cast<std::int32_t>(growth) * request_bytes_, kRequestBytesMax);
  }
  for (const auto& [at, s] : std::exchange(link.asked, {})) {
    if (s == nullptr) continue;
    s->asked_at.reset();
    if (reply.error_code != ErrorCode::kNone) s->error = reply.error_code;
  }
  may_ask_ = true;
  return {};
}

void FetchGroup::deliver(Link& link, Stream& s, const kafka::FetchResponse::Partition& row,
                         std::size_t response_bytes) {
  s.error = row.error_code;
  if (s.error != ErrorCode::kNone) return;
  s.high_watermark = Offset(row.high_watermark);
  const Offset stable = s.read_committed ? Offset(row.last_stable_offset) : s.high_watermark;
  // Earlier responses prove nothing about the offsets that are new.
  if (std::exchange(s.stable, stable) < stable) s.empty_replies = 0;
  const Bytes records = records_of(row);
  const Offset end = end_of(records, s.next);
  // A broker returns the first batch of a response whole, whatever the limits.
  const bool had_room = &s == link.first || response_bytes == 0;
  if (end > s.next || (s.next >= s.stable && s.reading == Reading::kInTurns)) {
    s.empty_replies = 0;
  } else if (had_room) {
    ++s.empty_replies;
  } else if (response_bytes < static_cast<std::size_t>(request_bytes_ / 2)) {
    s.bytes_least = std::min(4 * s.bytes_least, kRequestBytesMax);
  }
  if (end == s.next && (records.empty() || !had_room)) return;  // else the owner finds the damage
  Chunk& chunk = s.chunks.emplace_back();
  if (2 * records.size() > response_bytes && std::ssize(records) > kShareBytesMin) {
    chunk.memory = link.connection->take_response_buffer();
    chunk.records = records;
  } else {
    chunk.memory.append(records);
    chunk.records = chunk.memory.bytes();
  }
  chunk.from = std::exchange(s.next, end);
  chunk.arrived_ms = steady_ms();
  if (row.aborted_transactions)
    for (const auto& a : *row.aborted_transactions)
      chunk.aborted.insert({Offset(a.first_offset), a.producer_id});
  queued_bytes_ += records.size();
  if (s.reading != Reading::kInOrder) streams_.splice(streams_.end(), streams_, s.place);
}

Result<void> FetchGroup::fetch(Stream& stream) {
  CHECK(stream.chunks.empty() && stream.error == ErrorCode::kNone);
  if (!stream.asked_at) {
    TRY_ASSIGN(const std::int32_t node, leader_of(stream));
    Link& link = links_[node];
    if (!link.asked.empty()) TRY(receive(link));
    throttled_ = link.connection != nullptr;
    auto paused =
        back_off(throttled_ ? link.not_before_ms - steady_ms() : 0, session_.options().give_up);
    throttled_ = false;
    TRY(paused);
    link.not_before_ms = 0;
    TRY(ask(&stream, node));
  }
  return receive(links_.at(*stream.asked_at));
}

FetchGroup::Chunk FetchGroup::take(Stream& stream) {
  Chunk chunk = std::move(stream.chunks.front());
  stream.chunks.pop_front();
  queued_bytes_ -= chunk.records.size();
  taken_ms_ = steady_ms();
  if (stream.reading == Reading::kInTurns) {
    may_ask_ = true;
  } else if (is_hungry(stream) || (may_ask_ && queued_bytes_ < kReadAheadBytes / 2)) {
    (void)ask(&stream, std::nullopt);
  }
  return chunk;
}

void FetchGroup::drop(Link& link, ErrorCode error) {
  link.connection.reset();
  for (const auto& [at, s] : std::exchange(link.asked, {})) {
    if (s == nullptr) continue;
    s->asked_at.reset();
    if (s->reading == Reading::kInTurns) s->error = error;
  }
}

void FetchGroup::disconnect() {
  for (auto& [node, link] : links_) {
    drop(link, ErrorCode::kNone);
    link.not_before_ms = 0;
  }
  for (Stream* s : streams_)
    if (is_passing(s->error)) s->error = ErrorCode::kNone;
  may_ask_ = true;
}

void FetchGroup::poll() {
  if (queued_bytes_ >= kReadAheadBytes)
    for (Stream* s : streams_)
      if (s->reading == Reading::kInTurns && !s->chunks.empty() &&
          steady_ms() - s->chunks.front().arrived_ms > kEvictMs)
        evict(*s);
  for (auto& [node, link] : links_) {
    if (link.asked.empty()) continue;
    if (link.connection->readable() ? !receive(link) : steady_ms() > link.overdue_ms)
      drop(link, ErrorCode::kNetworkException);
  }
  (void)ask(nullptr, std::nullopt);
}

std::int64_t FetchGroup::prepare_wait(std::vector<pollfd>& fds) const {
  std::int64_t ms = queued_bytes_ >= kReadAheadBytes ? kEvictMs : may_ask_ ? 0 : kLongPollMs;
  for (const auto& [node, link] : links_) {
    if (!link.asked.empty()) fds.push_back({link.connection->fd(), POLLIN, 0});
    if (const std::int64_t left = link.not_before_ms - steady_ms(); left > 0)
      ms = std::min(ms, left);
  }
  return ms;
}

}  // namespace spool::remote
