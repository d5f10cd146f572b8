#include "client/cluster/fetch_group.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "base/clock.h"
#include "client/cluster/legacy_messages.h"
#include "client/cluster/retry.h"
#include "client/cluster/servers.h"
#include "protocol/messages/list_offsets.h"
#include "record/batch.h"

namespace spool::remote {
namespace {

using kafka::ErrorCode;

constexpr std::size_t kReadAheadBytes = std::size_t{8} << 20;
constexpr std::int32_t kShareBytesMin = std::int32_t{64} << 10;
constexpr std::size_t kBlockingStreamsMax = 1000;
constexpr std::int32_t kLongPollMs = 500;
constexpr std::int32_t kRefetchMs = 100;
/// With fetch.min.bytes, the wait of a read that has an end, where nothing more may come.
constexpr std::int32_t kBoundedPollMs = 20;
/// Beyond its own wait, so long a request may go unanswered before the cluster is asked whether it
/// has replaced the leader.
constexpr std::int64_t kOverdueMs = 1500;
constexpr std::int64_t kFetchSilenceMs = 30'000;
constexpr std::int64_t kAwaitMs = 1000;
constexpr std::int64_t kRetryMinMs = 20;
constexpr std::int64_t kRetryMaxMs = 500;
/// Longer than an election, and than it takes to be sure that a topic was deleted.
constexpr std::int64_t kTellFailureMs = 4000;
/// A leader epoch that stays below a known one for longer belongs to a restored cluster.
constexpr std::int64_t kStaleMetadataMs = 10'000;
/// Before this version of Metadata, leader epochs can be stale for good (KAFKA-9212).
constexpr std::int16_t kReliableEpochsFirst = 9;
/// Before this version, OffsetForLeaderEpoch needs the rights of a broker.
constexpr std::int16_t kEpochCheckFirst = 3;
/// Requests grow only while a response would take less.
constexpr std::int64_t kResponseMs = 1400;
/// Chunks that are not taken for this long make way for other partitions.
constexpr std::int64_t kEvictMs = 200;
constexpr std::int16_t kFetchByNameLast = 12;

/// Where the last whole batch ends; `from` if there is none. Notes the epochs of the batches.
Offset end_of(Bytes records, Offset from, ReadEpochs* epochs) {
  while (records.size() >= kBatchHeaderBytes) {
    const BatchHeader h = BatchHeader::decode(records.data());
    if (h.length < kBatchLengthMin || h.size() > std::ssize(records)) break;
    from = std::max(from, h.next_offset());
    if (epochs != nullptr) epochs->note_batch(h.leader_epoch, from);
    records = records.subspan(static_cast<std::size_t>(h.size()));
  }
  return from;
}

bool is_outage(const Error& error) {
  return error.code == Errc::kUnreachable || error.code == Errc::kTimeout ||
         error.code == Errc::kCancelled;
}

Bytes records_of(const kafka::FetchResponse::Partition& row) {
  const auto* const records = std::get_if<Bytes>(&row.records);
  return records == nullptr ? Bytes() : *records;
}

}  // namespace

FetchGroup::FetchGroup(Session& session) : session_(session) {
  const auto property = [&](std::string_view name) -> std::optional<std::int32_t> {
    const auto value = number_property(session.options().settings, name);
    return value ? std::optional(static_cast<std::int32_t>(*value)) : std::nullopt;
  };
  limits_.request_bytes = std::max(property("fetch.max.bytes").value_or(kRequestBytesMax), 1);
  limits_.partition_bytes = property("max.partition.fetch.bytes");
  if (!limits_.partition_bytes) limits_.partition_bytes = property("fetch.message.max.bytes");
  limits_.min_bytes = property("fetch.min.bytes").value_or(1);
  limits_.wait_ms = property("fetch.wait.max.ms");
  limits_.read_ahead_bytes =
      std::max(kReadAheadBytes, 2 * static_cast<std::size_t>(limits_.request_bytes));
  limits_.silence_ms = property("socket.timeout.ms").value_or(kFetchSilenceMs);
  request_bytes_ = std::min(std::max(request_bytes_, limits_.min_bytes), limits_.request_bytes);
}

void FetchGroup::add(Stream& stream) {
  stream.place = streams_.insert(streams_.end(), &stream);
  const std::int32_t most = limits_.partition_bytes.value_or(limits_.request_bytes);
  stream.bytes_max = stream.bytes_max == kRequestBytesMax ? most : std::min(stream.bytes_max, most);
  stream.bytes_least = std::min(kShareBytesMin, stream.bytes_max);
  may_ask_ = true;
}

void FetchGroup::remove(Stream& stream) {
  evict(stream);
  streams_.erase(stream.place);
  if (awaited_ == &stream) awaited_ = nullptr;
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
  if (s.asked_at || s.evicted || s.error != ErrorCode::kNone || s.failure || s.retry_ms != 0 ||
      s.next >= s.until)
    return false;
  return (s.chunks.empty() && &s == awaited_) || ((s.chunks.empty() || trickles) && !is_full());
}

Result<std::int32_t> FetchGroup::leader_of(const Stream& stream) {
  TRY_ASSIGN(const std::int32_t node, session_.leader_id(stream.at));
  if (session_.topic(stream.at.topic).id == stream.topic_id) return node;
  return fail(Errc::kDeleted, "topic '" + stream.at.topic + "' was deleted and created again");
}

/// `complete`: no other partition of the broker would wait for the end of a long poll.
std::int32_t FetchGroup::wait_for_records(const std::vector<Stream*>& streams,
                                          bool complete) const {
  const std::int32_t longest = limits_.wait_ms.value_or(kLongPollMs);
  std::int64_t ms = longest;
  if (streams.front()->reading != Reading::kInTurns) {
    ms = limits_.min_bytes > 1 && !limits_.wait_ms ? kBoundedPollMs : kLongPollMs;
  } else if (!complete) {
    ms = std::clamp<std::int64_t>(steady_ms() - taken_ms_, 1, kLongPollMs);
  }
  for (const Stream* s : streams)
    if (s->empty_replies > 0 && s->empty_replies < kQuickRefetches)
      ms = std::min<std::int64_t>(ms, kRefetchMs);
  return static_cast<std::int32_t>(std::min<std::int64_t>(ms, longest));
}

/// Sends a request to each idle broker that leads a hungry stream. With `needed_at`, that node is
/// idle and leads `first`, and only its failure is returned.
Result<void> FetchGroup::ask(Stream* first, std::optional<std::int32_t> needed_at) {
  struct Wanted {
    std::vector<Stream*> streams;
    bool complete = true;
  };
  std::map<std::int32_t, Wanted> by_node;
  const auto consider = [&](Stream& s) {
    const bool turns = s.reading == Reading::kInTurns;
    const bool hungry = is_hungry(s);
    if (!hungry && (!turns || s.asked_at || s.next >= s.until)) return;
    if (!session_.knows_leader(s.at)) {  // a blocking stream looks it up once it is needed
      if (hungry && s.yields) doubted_topics_.insert(s.at.topic);
      return;
    }
    const auto node = leader_of(s);
    if (!node) return note_failure(s, node.error());
    Wanted& wanted = by_node[*node];
    if (!hungry) {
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
  share_bytes_ = limits_.request_bytes / std::max(backlogs, 1);
  may_ask_ = is_full();
  asked_ms_ = steady_ms();
  for (const auto& [node, wanted] : by_node) {
    Link& link = links_[node];
    const std::int64_t began = steady_ms();
    if (wanted.streams.empty() || !link.asked.empty() || began < link.not_before_ms) continue;
    auto sent = send(node, wanted.streams, wait_for_records(wanted.streams, wanted.complete));
    if (sent) continue;
    if (node == needed_at) return sent;
    drop(link);
    for (Stream* s : wanted.streams)
      note_failure(*s, sent.error());
    // A broker that is slow to fail must leave most of the time to the others.
    link.not_before_ms = steady_ms() + std::max(kRetryMinMs, 2 * (steady_ms() - began));
  }
  return {};
}

Result<void> FetchGroup::send(std::int32_t node, const std::vector<Stream*>& streams,
                              std::int32_t wait_ms) {
  Link& link = links_.at(node);
  if (!link.connection) {
    TRY_ASSIGN(link.connection, session_.take_connection(node));
    link.connection_id = ++last_connection_id_;
  }
  std::vector<Stream*> unchecked;
  for (Stream* s : streams)
    if (needs_epoch_check(*s, node)) unchecked.push_back(s);
  link.sent_ms = steady_ms();
  link.wait_ms = unchecked.empty() ? wait_ms : 0;
  link.overdue_ms = link.sent_ms + link.wait_ms + kOverdueMs;
  return unchecked.empty() ? send_fetch(link, node, streams)
                           : send_epoch_check(link, node, unchecked);
}

void FetchGroup::warn_unchecked(const Stream& stream) {
  if (std::exchange(warned_unchecked_, true)) return;
  session_.options().reporter.warning(
      fmt::format("{} has a new leader, and the cluster cannot tell whether that has truncated it",
                  name_of(stream.at)));
}

/// Chooses the leader epoch of the stream's next request. The broker rejects any but its own, so no
/// records arrive from a new leader before the position is checked.
bool FetchGroup::needs_epoch_check(Stream& s, std::int32_t node) {
  if (s.epochs == nullptr) return false;
  const client::Connection& broker = *links_.at(node).connection;
  const auto& known = session_.topic(s.at.topic).leader_epochs;
  const bool reliable = broker.version_of(kafka::ApiKey::kMetadata) >= kReliableEpochsFirst;
  s.leader_epoch = reliable ? known.at(s.at.partition) : Epoch(-1);
  const bool moved = std::exchange(s.leader, node) != node && s.stable >= Offset(0);
  if (s.leader_epoch < Epoch(0) && moved) warn_unchecked(s);
  const Epoch last = s.epochs->leader();
  if (s.leader_epoch < Epoch(0) || last < Epoch(0)) return false;
  if (s.leader_epoch >= last) s.stale_since_ms.reset();
  if (s.leader_epoch < last) {
    // With the epoch that is known, a deposed leader refuses and the metadata is read again.
    if (!s.stale_since_ms) s.stale_since_ms = steady_ms();
    if (steady_ms() - *s.stale_since_ms < kStaleMetadataMs) s.leader_epoch = last;
  }
  if (s.leader_epoch == last) return false;
  if (broker.version_of(kafka::ApiKey::kOffsetForLeaderEpoch) >= kEpochCheckFirst) return true;
  warn_unchecked(s);
  return false;
}

Result<void> FetchGroup::send_epoch_check(Link& link, std::int32_t node,
                                          const std::vector<Stream*>& streams) {
  for (Stream* s : streams)
    if (link.asked.emplace(s->at, s).second) s->asked_at = node;
  kafka::OffsetForLeaderEpochRequest request;
  request.replica_id = -1;
  for (const auto& [at, s] : link.asked) {
    if (request.topics.empty() || request.topics.back().topic != at.topic)
      request.topics.push_back({at.topic, {}});
    request.topics.back().partitions.push_back(
        {at.partition.value(), s->leader_epoch.value(), s->epochs->last_before(s->next).value()});
  }
  link.request = kafka::ApiKey::kOffsetForLeaderEpoch;
  return link.connection->send(request);
}

Result<void> FetchGroup::send_fetch(Link& link, std::int32_t node,
                                    const std::vector<Stream*>& streams) {
  const Stream& first = *streams.front();
  kafka::FetchRequest request;
  request.max_wait_ms = link.wait_ms;
  request.min_bytes = limits_.min_bytes;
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
    partition.current_leader_epoch = s->leader_epoch.value();
    partition.fetch_offset = s->next.value();
    partition.partition_max_bytes = std::max(
        s->bytes_least,
        std::min(s->bytes_max, s->reading == Reading::kInOrder ? INT32_MAX : share_bytes_));
  }
  link.first = &first;
  link.request = kafka::ApiKey::kFetch;
  return link.connection->send(request, version);
}

Result<void> FetchGroup::receive(Link& link) {
  receiving_ = link.connection.get();
  const auto received =
      link.request == kafka::ApiKey::kFetch ? receive_fetch(link) : receive_epoch_check(link);
  receiving_ = nullptr;
  TRY(received);
  for (const auto& [at, s] : std::exchange(link.asked, {}))
    if (s != nullptr) s->asked_at.reset();
  may_ask_ = true;
  return {};
}

Result<void> FetchGroup::receive_epoch_check(Link& link) {
  TRY_ASSIGN(const auto reply, link.connection->receive<kafka::OffsetForLeaderEpochResponse>());
  link.not_before_ms = steady_ms() + reply.throttle_time_ms;
  std::size_t rows = 0;
  for (const auto& topic : reply.topics)
    for (const auto& row : topic.partitions) {
      const auto asked = link.asked.find({std::string(topic.topic), PartitionId(row.partition)});
      if (asked == link.asked.end()) continue;
      ++rows;
      if (asked->second == nullptr) continue;
      Stream& s = *asked->second;
      if (is_passing(row.error_code)) {
        s.error = row.error_code;
      } else if (row.error_code != ErrorCode::kNone) {
        warn_unchecked(s);
        s.epochs->note_leader(s.leader_epoch, s.next);
      } else if (const auto lost = s.epochs->divergence(s.next, Epoch(row.leader_epoch),
                                                        Offset(row.end_offset))) {
        s.failure = log_truncated(s.at, *lost, s.next);
      } else {
        if (row.end_offset < 0) warn_unchecked(s);
        s.epochs->note_leader(s.leader_epoch, s.next);
      }
    }
  if (rows == link.asked.size()) return {};
  return fail(Errc::kIo, "the broker's response is for the wrong partition");
}

Result<void> FetchGroup::receive_fetch(Link& link) {
  const std::int64_t began = steady_ms();
  link.connection->offer_response_buffer(spare_);
  TRY_ASSIGN(const auto reply, link.connection->receive<kafka::FetchResponse>());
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
      if (asked->second != nullptr) deliver(link, *asked->second, row, bytes, pause_ms > 0);
    }
  }
  if (bytes >= static_cast<std::size_t>(request_bytes_ / 2)) {
    const auto growth = std::clamp<std::int64_t>(kResponseMs / (steady_ms() - began + 1), 1, 4);
    request_bytes_ = static_cast<std::int32_t>(
        std::min<std::int64_t>(growth * request_bytes_, limits_.request_bytes));
  }
  for (const auto& [at, s] : link.asked) {
    if (s == nullptr) continue;
    if (reply.error_code != ErrorCode::kNone) s->error = reply.error_code;
    // A broker does not wait if it thinks that it has records to return.
    if (bytes == 0 && s->empty_replies > 0)
      link.not_before_ms =
          std::max(link.not_before_ms, link.sent_ms + std::min(link.wait_ms, kRefetchMs));
  }
  return {};
}

void FetchGroup::deliver(Link& link, Stream& s, const kafka::FetchResponse::Partition& row,
                         std::size_t response_bytes, bool throttled) {
  s.error = row.error_code;
  if (s.error != ErrorCode::kNone) return;
  s.failing_since_ms.reset();
  Bytes records = records_of(row);
  if (throttled && records.empty()) return;  // which says nothing about the log
  s.high_watermark = Offset(row.high_watermark);
  // A broker without transactions may leave the last stable offset out.
  const Offset stable = s.read_committed && row.last_stable_offset >= 0
                            ? Offset(row.last_stable_offset)
                            : s.high_watermark;
  // Earlier responses prove nothing about the offsets that are new.
  if (std::exchange(s.stable, stable) < stable) s.empty_replies = 0;
  Buffer upgraded;
  if (has_legacy_messages(records)) {
    auto batches = s.upgrades ? upgrade_messages(records)
                              : fail(Errc::kCorrupt, "the data is not a v2 record batch");
    if (!batches) {
      s.failure = {Errc::kCorrupt, 0,
                   fmt::format("{}: cannot read offset {}: {}", name_of(s.at), s.next.value(),
                               batches.error().message())};
      return;
    }
    upgraded = std::move(*batches);
    records = upgraded.bytes();
  }
  if (s.epochs != nullptr) s.epochs->note_leader(s.leader_epoch, s.next);
  const Offset end = end_of(records, s.next, s.epochs);
  // A broker returns the first batch of a response whole, whatever the limits.
  const bool had_room = &s == link.first || response_bytes == 0;
  if (end > s.next || (s.next >= s.stable && s.reading == Reading::kInTurns)) {
    s.empty_replies = 0;
  } else if (had_room) {
    if (!throttled && s.empty_replies++ == 0) s.empty_since_ms = steady_ms();
  } else if (response_bytes < static_cast<std::size_t>(request_bytes_ / 2)) {
    // Under max.partition.fetch.bytes, a larger batch waits until its partition comes first.
    s.bytes_least = static_cast<std::int32_t>(std::min<std::int64_t>(
        std::int64_t{4} * s.bytes_least, limits_.partition_bytes.value_or(limits_.request_bytes)));
  }
  if (end == s.next && (records.empty() || !had_room)) return;  // else the owner finds the damage
  Chunk& chunk = s.chunks.emplace_back();
  if (upgraded.size() > 0) {
    chunk.memory = std::move(upgraded);
    chunk.records = chunk.memory.bytes();
  } else if (2 * records.size() > response_bytes && std::ssize(records) > kShareBytesMin &&
             4 * records.size() > link.connection->response_capacity()) {
    chunk.memory = link.connection->take_response_buffer();
    chunk.records = records;
  } else {
    chunk.memory.append(records);
    chunk.records = chunk.memory.bytes();
  }
  chunk.from = std::exchange(s.next, end);
  chunk.arrived_ms = steady_ms();
  chunk.connection_id = link.connection_id;
  if (row.aborted_transactions)
    for (const auto& a : *row.aborted_transactions)
      chunk.aborted.insert({Offset(a.first_offset), a.producer_id});
  queued_bytes_ += records.size();
  if (s.reading != Reading::kInOrder) streams_.splice(streams_.end(), streams_, s.place);
}

Result<void> FetchGroup::fetch(Stream& stream) {
  CHECK(!stream.yields && stream.chunks.empty() && stream.error == ErrorCode::kNone);
  // Another turn is needed if a request has only checked the epochs of other streams.
  while (!stream.asked_at) {
    TRY_ASSIGN(const std::int32_t node, leader_of(stream));
    Link& link = links_[node];
    if (!link.asked.empty() && link.wait_ms > kLongPollMs) drop(link);
    if (!link.asked.empty()) TRY(receive(link));
    if (link.connection)
      TRY(back_off(link.not_before_ms - steady_ms(), session_.options().give_up));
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
  } else if (is_hungry(stream) || (may_ask_ && queued_bytes_ < limits_.read_ahead_bytes / 2)) {
    (void)ask(&stream, std::nullopt);
  }
  return chunk;
}

void FetchGroup::recycle(Buffer memory) {
  memory.shrink(limits_.read_ahead_bytes);
  if (memory.capacity() > spare_.capacity()) spare_ = std::move(memory);
}

void FetchGroup::retry_later(Stream& stream, const Error& why) {
  CHECK(stream.yields);
  const std::int64_t now = steady_ms();
  if (!stream.failing_since_ms) stream.failing_since_ms = now;
  const std::int64_t failing_ms = now - *stream.failing_since_ms;
  stream.retry_ms = now + std::clamp(failing_ms / 2, kRetryMinMs, kRetryMaxMs);
  retry_ms_ = std::min(retry_ms_, stream.retry_ms);
  doubted_topics_.insert(stream.at.topic);
  if (failing_ms > kTellFailureMs && why.code != Errc::kCancelled)
    outage_.note_failure(session_.options(), why.message() + "; trying again");
}

/// A blocking stream meets the failure again when it is needed.
void FetchGroup::note_failure(Stream& stream, const Error& why) {
  if (!stream.yields) return;
  if (is_outage(why)) return retry_later(stream, why);
  stream.failure = why;
}

void FetchGroup::drop(Link& link, const std::optional<Error>& why) {
  link.connection.reset();
  for (const auto& [at, s] : std::exchange(link.asked, {})) {
    if (s == nullptr) continue;
    s->asked_at.reset();
    if (why) note_failure(*s, *why);
  }
  may_ask_ = true;
}

void FetchGroup::disconnect() {
  for (auto& [node, link] : links_) {
    drop(link);
    link.not_before_ms = 0;
  }
  for (Stream* s : streams_)
    if (is_passing(s->error)) s->error = ErrorCode::kNone;
}

/// Silence alone is no failure, because a quota or a slow link causes it too.
void FetchGroup::poll_link(Link& link) {
  const std::int64_t now = steady_ms();
  if (link.connection->readable()) {
    const auto received = receive(link);
    if (received) return session_.note_alive();
    drop(link, received.error());
  } else if (now - link.sent_ms > link.wait_ms + limits_.silence_ms) {
    for (const auto& [at, s] : link.asked)
      if (s != nullptr && !s->failing_since_ms) s->failing_since_ms = link.sent_ms + link.wait_ms;
    drop(link, Error{Errc::kUnreachable, 0,
                     fmt::format("the server at {} does not answer",
                                 net::format_address(link.connection->address()))});
  } else if (now > link.overdue_ms) {
    link.overdue_ms = now + kOverdueMs;
    for (const auto& [at, s] : link.asked)
      if (s != nullptr && s->yields) doubted_topics_.insert(at.topic);
  }
}

void FetchGroup::refresh_leaders() {
  const std::int64_t began = steady_ms();
  std::map<std::string, Result<void>> results;
  std::optional<Error> outage;  // which the other topics would meet too
  for (const std::string& topic : std::exchange(doubted_topics_, {})) {
    const Result<void>& result = results[topic] =
        outage ? Result<void>(fail(*outage)) : session_.refresh(topic);
    if (!result && is_outage(result.error())) outage = result.error();
  }
  for (Stream* s : streams_) {
    const auto found = results.find(s->at.topic);
    if (!s->yields || found == results.end() || s->failure || s->next >= s->until) continue;
    const Result<void>& result = found->second;
    if (!result && !is_outage(result.error())) {
      s->failure = result.error();
      if (s->failure->code == Errc::kNotFound) s->failure->code = Errc::kDeleted;
    } else if (!session_.knows_leader(s->at)) {
      if (s->retry_ms != 0) continue;
      retry_later(*s, result ? Error{Errc::kUnreachable, 0, name_of(s->at) + " has no leader"}
                             : result.error());
    } else if (s->asked_at &&
               session_.topic(s->at.topic).leaders.at(s->at.partition) != s->asked_at) {
      drop(links_.at(*s->asked_at));
    }
  }
  doubted_topics_.clear();  // a stream that still has no leader adds its topic after its pause
  refresh_ms_ = steady_ms() + std::max<std::int64_t>(kRefetchMs, steady_ms() - began);
}

void FetchGroup::poll() {
  if (is_full())
    for (Stream* s : streams_)
      if (s->reading == Reading::kInTurns && !s->chunks.empty() && !s->failure &&
          steady_ms() - s->chunks.front().arrived_ms > kEvictMs)
        evict(*s);
  bool idle = true;
  for (auto& [node, link] : links_) {
    if (!link.asked.empty()) poll_link(link);
    idle = idle && link.asked.empty();
  }
  if (idle) session_.expire();
  const std::int64_t now = steady_ms();
  bool failing = false;
  retry_ms_ = INT64_MAX;
  for (Stream* s : streams_) {
    if (s->yields && s->error != ErrorCode::kNone && s->error != ErrorCode::kKafkaStorageError &&
        is_passing(s->error))
      retry_later(*s,
                  check_code(std::exchange(s->error, ErrorCode::kNone), name_of(s->at)).error());
    if (s->retry_ms <= now) s->retry_ms = 0;
    if (s->retry_ms != 0) retry_ms_ = std::min(retry_ms_, s->retry_ms);
    failing = failing || s->failing_since_ms;
  }
  if (!failing) outage_ = {};
  if (!doubted_topics_.empty() && now >= refresh_ms_) refresh_leaders();
  (void)ask(awaited_, std::nullopt);
}

void FetchGroup::await(Stream& stream) {
  CHECK(stream.yields && stream.chunks.empty());
  awaited_ = &stream;
  const int empty_replies = stream.empty_replies;
  const auto& give_up = session_.options().give_up;
  for (const std::int64_t end = steady_ms() + kAwaitMs;;) {
    poll();
    const std::int64_t left = end - steady_ms();
    if (!stream.chunks.empty() || stream.error != ErrorCode::kNone || stream.failure ||
        stream.empty_replies != empty_replies || left <= 0 || (give_up && give_up()))
      return;
    std::vector<pollfd> fds;
    const std::int64_t ms = prepare_wait(fds);
    wait_for(fds, static_cast<int>(std::min(ms, left)));
  }
}

std::int64_t FetchGroup::prepare_wait(std::vector<pollfd>& fds) const {
  const std::int64_t now = steady_ms();
  std::int64_t ms = is_full() ? kEvictMs : may_ask_ ? 0 : kLongPollMs;
  for (const auto& [node, link] : links_) {
    if (!link.asked.empty()) fds.push_back({link.connection->fd(), POLLIN, 0});
    if (link.not_before_ms > asked_ms_) ms = std::min(ms, link.not_before_ms - now);
  }
  if (!doubted_topics_.empty()) ms = std::min(ms, refresh_ms_ - now);
  return std::max<std::int64_t>(std::min(ms, retry_ms_ - now), 0);
}

}  // namespace spool::remote
