// Fetch: the bytes of the files as they are, when there are enough of them or the client has waited
// long enough.

#include <algorithm>
#include <atomic>
#include <set>

#include "broker/handlers/fetch_session.h"
#include "broker/handlers/handlers.h"
#include "broker/metadata/whereabouts.h"
#include "broker/security/access.h"
#include "broker/security/security_service.h"
#include "broker/security/throttle.h"
#include "broker/tier/tier_service.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

constexpr std::int64_t kSliceMax = std::int64_t{1} << 30;
constexpr std::int64_t kBacklogBytesMin = std::int64_t{4} << 20;
/// Clients may take an empty response for a gap in the log, so a fetch that waits for the store
/// gets this much more time, and then an error that they retry.
constexpr std::int64_t kRemoteWaitMs = 5000;

/// Of a log that does not read.
ErrorCode code_for_reader(Errc code) {
  if (code == Errc::kOutOfRange) return ErrorCode::kOffsetOutOfRange;
  if (code == Errc::kCorrupt) return ErrorCode::kCorruptMessage;
  if (code == Errc::kTimeout) return ErrorCode::kReplicaNotAvailable;
  if (code == Errc::kUnsupported) return ErrorCode::kUnsupportedForMessageFormat;
  return ErrorCode::kKafkaStorageError;
}

/// A replica checks the CRCs that many clients do not, so that damage gets repaired, not consumed.
Result<IntactBatches> verify_slice(Slice slice) {
  constexpr std::int64_t kVerifiedBytesMax = std::int64_t{4} << 20;
  thread_local std::string buffer;
  slice.bytes = std::min(slice.bytes, std::max(slice.checked_bytes, kVerifiedBytesMax));
  auto intact = read_intact(slice, slice.checked_end - 1, {}, buffer);
  if (buffer.capacity() > 2 * kVerifiedBytesMax) std::string().swap(buffer);
  return intact;
}

std::int64_t record_bytes(const wire::Records& records) {
  if (const auto* slice = std::get_if<wire::FileSlice>(&records)) return slice->bytes;
  const auto* bytes = std::get_if<Bytes>(&records);
  return bytes != nullptr ? std::ssize(*bytes) : 0;
}

/// A fetch until it is answered. In its loop's thread.
class Fetch : public std::enable_shared_from_this<Fetch> {
 public:
  /// `changes`: only what the client was not told yet goes into the answer.
  Fetch(const Context& context, const kafka::FetchRequest& request,
        std::shared_ptr<FetchSession> session, bool changes);
  void begin();

 private:
  using Row = kafka::FetchResponse::Partition;
  struct Found {
    kafka::FetchResponse response;
    std::vector<std::pair<FetchPart*, FetchPart::Told>> told;  ///< of each row
    std::vector<FetchPart*> with_records;
    std::vector<Slice> slices;                        ///< of the rows with local records, in order
    std::vector<std::shared_ptr<const void>> remote;  ///< owns the offloaded records
    std::int64_t bytes = 0;
    bool failed = false;  ///< a partition has an error, which is told at once
  };
  [[nodiscard]] std::int64_t now_ms() const { return context_.connection->loop().now_ms(); }
  void authorize();
  [[nodiscard]] Found look();
  [[nodiscard]] Row read(FetchPart& part, std::int64_t budget, Found& found);
  [[nodiscard]] Result<void> read_records(const FetchPart& part, std::int64_t bytes_max, Row& row,
                                          Found& found);
  [[nodiscard]] bool is_news(const FetchPart& part, const Row& row) const;
  static void add(Found& found, FetchPart& part, Row row);
  [[nodiscard]] bool ends_backlog(std::int64_t bytes);
  void look_and_answer();
  void wait();
  void validate(Found& found) const;
  static void count(const Found& found);
  void answer(Found found);
  void reply(kafka::FetchResponse& response) const;

  const Context context_;
  const std::shared_ptr<FetchSession> session_;
  const bool changes_;
  std::int64_t min_bytes_ = 0;
  std::int64_t max_bytes_ = 0;
  std::int64_t until_ms_ = 0;
  bool committed_ = false;
  bool as_replica_ = false;
  bool answered_ = false;
  /// Set while offloaded records are being loaded: RemoteFetches::loads() before they were.
  std::optional<std::uint64_t> loading_;
  std::optional<net::Loop::TimerId> timer_;
  /// Given to the partitions; called by whoever appends.
  std::shared_ptr<std::function<void()>> tell_;
  std::shared_ptr<std::atomic<bool>> told_;
};

Fetch::Fetch(const Context& context, const kafka::FetchRequest& request,
             std::shared_ptr<FetchSession> session, bool changes)
    : context_(context),
      session_(std::move(session)),
      changes_(changes),
      min_bytes_(request.min_bytes),
      max_bytes_(std::min<std::int64_t>(request.max_bytes, context.broker.fetch_bytes_max())),
      until_ms_(context.connection->loop().now_ms() + std::max(request.max_wait_ms, 0)),
      committed_(request.isolation_level == 1),
      as_replica_(request.replica_id >= 0 ||
                  (request.replica_state && request.replica_state->replica_id >= 0)) {
  const std::int64_t quota_bytes = fetch_quota_bytes(context);
  min_bytes_ = std::min(min_bytes_, quota_bytes);
  max_bytes_ = std::min(max_bytes_, quota_bytes);
  session_->busy = true;
}

/// Runs before every read, so a revocation also reaches a session and a fetch that is waiting.
/// A denial stands until the fetch is answered.
void Fetch::authorize() {
  if (!acls_apply(context_)) return;
  auto& parts = session_->parts();
  if (as_replica_) {
    if (!parts.empty() && !parts.front().denied && !authorized(context_, right::kClusterAction))
      for (FetchPart& part : parts)
        part.denied = true;
    return;
  }
  const std::uint64_t generation = context_.broker.security().generation();
  const FetchPart* previous = nullptr;
  for (FetchPart& part : parts) {
    if (part.denied || part.granted_in == generation || part.missing == ErrorCode::kUnknownTopicId)
      continue;
    part.denied = previous != nullptr && previous->acl_name == part.acl_name
                      ? previous->denied
                      : !authorized(context_, right::kReadTopic, part.acl_name);
    if (!part.denied) part.granted_in = generation;
    previous = &part;
  }
}

void Fetch::begin() {
  if (acls_apply(context_))
    for (FetchPart& p : session_->parts())
      p.denied = false;
  authorize();
  std::vector<std::shared_ptr<Partition>> partitions;
  for (const FetchPart& p : session_->parts())
    if (!p.denied && p.partition && !p.partition->is_open()) partitions.push_back(p.partition);
  when_open(context_, Use::kRead, std::move(partitions),
            [self = shared_from_this()] { self->look_and_answer(); });
}

Result<void> Fetch::read_records(const FetchPart& part, std::int64_t bytes_max, Row& row,
                                 Found& found) {
  // One batch is given whatever the limits say, or a large one would never be.
  const bool whole_first = found.bytes == 0;
  auto slice = part.partition->read(part.offset, bytes_max, whole_first, committed_);
  if (const Bounds now = slice ? Bounds() : part.partition->bounds();
      !slice && slice.error().code == Errc::kOutOfRange && part.offset >= now.start &&
      part.offset < now.local_start) {
    RemoteFetches& fetches = context_.broker.tier().fetches();
    const std::uint64_t loads = fetches.loads();
    TRY_ASSIGN(const auto remote,
               fetches.read(part.partition, part.offset, bytes_max, whole_first));
    if (!remote && now_ms() >= until_ms_ + kRemoteWaitMs) return fail(Errc::kTimeout, {});
    if (!remote) {
      loading_ = loading_.value_or(loads);
      return {};
    }
    if (!remote->local) {
      row.records = remote->bytes;
      found.remote.push_back(remote->keep);
      if (committed_)
        for (const AbortedEntry& e : remote->aborted)
          row.aborted_transactions->push_back({e.producer_id, e.first.value()});
      return {};
    }
    slice =
        part.partition->read(*remote->local, bytes_max, whole_first, committed_).value_or(Slice{});
  }
  if (!slice && context_.broker.cluster() != nullptr && is_damage(slice.error())) {
    row.error_code = part.partition->report_damage(part.offset, slice.error());
  } else if (!slice && slice.error().code != Errc::kOutOfRange) {
    context_.broker.log(slice.error().message());
  }
  if (!slice) return fail(slice.error());
  if (slice->bytes == 0) return {};
  row.records = wire::FileSlice{slice->file->descriptor(), slice->position,
                                static_cast<std::uint32_t>(slice->bytes), slice->file};
  found.slices.push_back(std::move(*slice));
  return {};
}

Fetch::Row Fetch::read(FetchPart& part, std::int64_t budget, Found& found) {
  Row out;
  out.partition_index = part.index;
  out.records = Bytes{};
  out.high_watermark = -1;
  out.aborted_transactions.reset();
  if (part.denied || !part.partition) {
    out.error_code = part.denied ? ErrorCode::kTopicAuthorizationFailed : part.missing;
    return out;
  }
  if (!part.partition->is_open()) {
    const TopicPtr topic = part.topic.empty() ? context_.broker.topics().find(part.topic_id)
                                              : context_.broker.topics().find(part.topic);
    const bool there = topic && topic->partition(part.index) == part.partition;
    out.error_code = there                ? ErrorCode::kKafkaStorageError
                     : part.topic.empty() ? ErrorCode::kUnknownTopicId
                                          : ErrorCode::kUnknownTopicOrPartition;
    return out;
  }
  const Bounds bounds = part.partition->bounds();
  part.seen = bounds.end;
  const Partition::Standing standing = part.partition->standing();
  if (standing == Partition::Standing::kElsewhere) {
    const cluster::PartitionState now = part.partition->replicas();
    out.error_code = ErrorCode::kNotLeaderOrFollower;
    out.current_leader = {now.leader, now.leader_epoch};
    return out;
  }
  if (part.leader_epoch >= 0 && part.leader_epoch != bounds.epoch.value()) {
    out.error_code = part.leader_epoch < bounds.epoch.value() ? ErrorCode::kFencedLeaderEpoch
                                                              : ErrorCode::kUnknownLeaderEpoch;
    return out;
  }
  // The client may have read up to there, or further, from the leader before: to it this is not the
  // end. What is below was told by that one too.
  if (standing == Partition::Standing::kSettling && part.offset >= bounds.end) {
    out.error_code = ErrorCode::kOffsetNotAvailable;
    return out;
  }
  const std::int64_t bytes_max =
      std::clamp<std::int64_t>(std::min(part.bytes_max, budget), 0, kSliceMax);
  if (committed_) out.aborted_transactions.emplace();  // for local records, filled by validate()
  if (const auto read = read_records(part, bytes_max, out, found); !read) {
    if (out.error_code == ErrorCode::kNone) out.error_code = code_for_reader(read.error().code);
    out.aborted_transactions.reset();
    return out;
  }
  out.high_watermark = bounds.end.value();
  out.last_stable_offset = bounds.stable.value();
  out.log_start_offset = bounds.start.value();
  return out;
}

bool Fetch::is_news(const FetchPart& part, const Row& row) const {
  if (!changes_ || row.error_code != ErrorCode::kNone) return true;
  return record_bytes(row.records) > 0 || row.high_watermark != part.told.high_watermark ||
         row.log_start_offset != part.told.log_start;
}

/// Rows of one topic that follow each other share its entry.
void Fetch::add(Found& found, FetchPart& part, Row row) {
  auto& topics = found.response.responses;
  if (topics.empty() || topics.back().topic_id != part.topic_id ||
      topics.back().topic != part.topic) {
    topics.emplace_back();
    topics.back().topic_id = part.topic_id;
    topics.back().topic = part.topic;
  }
  // After an error all is told anew.
  const bool good = row.error_code == ErrorCode::kNone;
  found.told.emplace_back(
      &part, good ? FetchPart::Told{row.high_watermark, row.log_start_offset} : FetchPart::Told{});
  topics.back().partitions.push_back(std::move(row));
}

Fetch::Found Fetch::look() {
  authorize();
  Found found;
  found.response.session_id = session_->id();
  std::int64_t budget = max_bytes_;
  loading_.reset();
  for (FetchPart& part : session_->parts()) {
    Row row = read(part, budget, found);
    if (const std::int64_t bytes = record_bytes(row.records); bytes > 0) {
      found.bytes += bytes;
      budget -= bytes;
      found.with_records.push_back(&part);
      // Each keeps a file open until it is sent; the others come first the next time.
      if (context_.broker.topics().few_descriptors()) budget = 0;
    }
    // A new leader knows in a moment up to where clients have seen.
    found.failed = found.failed || (row.error_code != ErrorCode::kNone &&
                                    row.error_code != ErrorCode::kOffsetNotAvailable);
    if (is_news(part, row)) add(found, part, std::move(row));
  }
  return found;
}

/// Counts the `bytes` found, and tells whether the consumer has just caught up after a backlog.
/// librdkafka reports the end of a partition only on an empty response, so that one is not delayed.
bool Fetch::ends_backlog(std::int64_t bytes) {
  if (timer_ || min_bytes_ > 1 || (loading_ && bytes == 0)) return false;
  FetchSessions& sessions = context_.broker.fetch_sessions();
  if (bytes == 0) return sessions.take_backlog(context_.connection.get()) >= kBacklogBytesMin;
  sessions.add_backlog(context_.connection.get(), bytes);
  return false;
}

void Fetch::look_and_answer() {
  if (answered_ || context_.connection->closed()) return;
  Found found = look();
  const bool caught_up = ends_backlog(found.bytes);
  const bool awaits_store = loading_ && found.bytes == 0;
  // Offloaded records are handed out once, so they cannot wait for min_bytes.
  const bool enough = found.bytes >= min_bytes_ || !found.remote.empty() || caught_up;
  if (((enough || now_ms() >= until_ms_) && !awaits_store) || found.failed ||
      session_->parts().empty() || context_.broker.ends() || context_.connection->ended())
    return answer(std::move(found));
  if (!timer_)
    timer_ = context_.connection->loop().after(
        until_ms_ + (now_ms() >= until_ms_ ? kRemoteWaitMs : 0) - now_ms(),
        [self = shared_from_this()] {
          self->timer_.reset();
          self->look_and_answer();
        });
  wait();
}

/// Looks again when there is more than now in one of the partitions.
void Fetch::wait() {
  told_ = std::make_shared<std::atomic<bool>>(false);
  tell_ = std::make_shared<std::function<void()>>(
      [weak = weak_from_this(), told = told_, &loop = context_.connection->loop()] {
        if (told->exchange(true)) return;
        loop.post([weak] {
          if (const auto self = weak.lock()) self->look_and_answer();
        });
      });
  for (const FetchPart& p : session_->parts())
    if (p.partition) p.partition->when_more(p.seen, tell_);
  if (loading_) context_.broker.tier().fetches().when_loaded(*loading_, tell_);
}

/// Ends each row before its first corrupt batch, and lists the aborted transactions that overlap
/// the rest. Runs once per response, not on every wake-up of a fetch that waits for min_bytes.
void Fetch::validate(Found& found) const {
  auto slice = found.slices.begin();
  auto next_part = found.with_records.begin();
  for (auto& topic : found.response.responses)
    for (Row& row : topic.partitions) {
      if (record_bytes(row.records) == 0) continue;
      const FetchPart& part = **next_part++;
      auto* const records = std::get_if<wire::FileSlice>(&row.records);
      if (records == nullptr) continue;
      const Offset from = std::max(part.offset, slice->segment);
      Offset end;
      if (context_.broker.cluster() == nullptr) {
        records->bytes = static_cast<std::uint32_t>(sendable_bytes(*slice++, &end));
      } else if (const auto intact = verify_slice(*slice++)) {
        records->bytes = static_cast<std::uint32_t>(intact->bytes);
        end = intact->end;
      } else {
        row.records = Bytes{};
        row.error_code = part.partition->report_damage(from, intact.error());
        continue;
      }
      if (!row.aborted_transactions) continue;
      for (const AbortedEntry& e : part.partition->aborted(part.offset, end))
        row.aborted_transactions->push_back({e.producer_id, e.first.value()});
      // Retention may have dropped entries since the read. The client will fetch again.
      if (part.partition->bounds().local_start > from) row.records = Bytes{};
    }
}

/// Rows of the reply are in the order in which they were noted.
void Fetch::count(const Found& found) {
  std::size_t at = 0;
  for (const auto& topic : found.response.responses)
    for (const Row& row : topic.partitions) {
      const FetchPart* part = found.told[at++].first;
      if (const std::int64_t bytes = record_bytes(row.records); bytes > 0)
        part->partition->traffic().bytes_out += bytes;
    }
}

void Fetch::answer(Found found) {
  answered_ = true;
  if (timer_) context_.connection->loop().cancel(*timer_);
  tell_.reset();
  validate(found);
  count(found);
  for (const auto& [part, told] : found.told)
    part->told = told;
  found.response.throttle_time_ms = throttle_fetch(context_, found.bytes);
  reply(found.response);
  for (FetchPart* part : found.with_records)
    session_->move_to_end(*part);
  session_->busy = false;
}

/// Who is sent to another leader is told where that is (KIP-951).
void Fetch::reply(kafka::FetchResponse& response) const {
  std::set<std::int32_t> leaders;
  for (const auto& topic : response.responses)
    for (const Row& row : topic.partitions)
      if (row.current_leader) leaders.insert(row.current_leader->leader_id);
  if (leaders.empty()) return context_.reply(response);
  const Whereabouts where(context_);
  for (const std::int32_t id : leaders)
    if (const Whereabouts::Node* const n = where.node(id))
      response.node_endpoints.push_back({n->id, n->host, n->port, n->rack});
  context_.reply(response);
}

void refuse(const Context& context, ErrorCode code) {
  kafka::FetchResponse out;
  out.error_code = code;
  context.reply(out);
}

}  // namespace

void handle(const Context& context, const kafka::FetchRequest& request) {
  constexpr std::int32_t kFirst = 0;  // -1: without a session
  FetchSessions& sessions = context.broker.fetch_sessions();
  const net::Connection* client = context.connection.get();
  const bool by_id = context.header.api_version >= 13;
  std::shared_ptr<FetchSession> session;
  const bool goes_on = request.session_epoch > kFirst;
  if (goes_on) {
    session = sessions.find(client, request.session_id);
    if (!session) return refuse(context, ErrorCode::kFetchSessionIdNotFound);
    if (session->busy || !session->take_epoch(request.session_epoch))
      return refuse(context, ErrorCode::kInvalidFetchSessionEpoch);
  } else if (request.session_epoch == kFirst && !request.topics.empty()) {
    session = sessions.begin(client);
  } else {
    if (request.session_id != 0) sessions.end(client);
    session = std::make_shared<FetchSession>(0);
  }
  session->update(request, by_id, context.broker.topics());
  std::make_shared<Fetch>(context, request, std::move(session), goes_on)->begin();
}

}  // namespace spool::broker
