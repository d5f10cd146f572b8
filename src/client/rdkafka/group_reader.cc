#include "client/rdkafka/group_reader.h"

#include <cerrno>
#include <chrono>
#include <cstring>
#include <future>
#include <sys/eventfd.h>
#include <thread>
#include <tuple>
#include <unistd.h>

#include <fmt/format.h>

#include "base/clock.h"
#include "base/long_wait.h"
#include "client/rdkafka/constraints.h"
#include "client/rdkafka/group_metadata.h"
#include "client/rdkafka/partition_list.h"
#include "protocol/errors.h"
#include "protocol/rebalance_errors.h"

namespace spool::remote {

namespace {

constexpr int kGroupAskMs = 30'000;
constexpr int kGroupAskOnceMs = 3000;
constexpr int kGroupTickMs = 100;
/// So long an answer is waited for when the caller gives up, and to leave the group.
constexpr std::int64_t kLastAnswerMs = 3000;
constexpr std::chrono::seconds kLeaveMax{6};
constexpr std::chrono::seconds kDestroyMax{1};
constexpr std::chrono::milliseconds kAgainMs{100};
/// So long a commit is tried while the cluster does not take it.
constexpr std::chrono::seconds kCommitFor{60};

bool may_pass(rd_kafka_resp_err_t code) {
  if (code > 0) return kafka::is_retriable(static_cast<kafka::ErrorCode>(code));
  return code == RD_KAFKA_RESP_ERR__TRANSPORT || code == RD_KAFKA_RESP_ERR__TIMED_OUT ||
         code == RD_KAFKA_RESP_ERR__WAIT_COORD || code == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN ||
         code == RD_KAFKA_RESP_ERR__TIMED_OUT_QUEUE;
}

/// Leaks a client that has left its group, and the place where its callback looks for the reader.
void keep_until_exit(std::unique_ptr<GroupReader*> self, std::unique_ptr<Client> client) {
  std::ignore = self.release();
  std::ignore = client.release();
}

}  // namespace

bool has_moved(rd_kafka_resp_err_t code) {
  return (code > 0 && kafka::means_rebalance(static_cast<kafka::ErrorCode>(code))) ||
         code == RD_KAFKA_RESP_ERR__ASSIGNMENT_LOST || code == RD_KAFKA_RESP_ERR__FENCED;
}

Result<std::unique_ptr<GroupReader>> GroupReader::open(Options options) {
  TRY_ASSIGN(const Rdkafka* const rd, load_rdkafka());
  configure_consumer(options.client, options.read_committed, 1);
  // The range assignor gives all topics of one partition to the same member. With the consumer
  // protocol the broker assigns, and librdkafka refuses the property.
  if (!uses_consumer_protocol(options.client.settings, rd->version()))
    options.client.presets.emplace_back("partition.assignment.strategy", "roundrobin,range");
  options.client.overrides.push_back({"group.id", options.group});
  auto slot = std::make_unique<GroupReader*>(nullptr);
  options.client.owner = slot.get();
  TRY_ASSIGN(
      auto client,
      Client::open(Client::Role::kConsumer, std::move(options.client), [](rd_kafka_conf_t* conf) {
        load_rdkafka().value()->conf_set_rebalance_cb(conf, on_rebalance);
      }));
  std::unique_ptr<GroupReader> out(new GroupReader(std::move(client)));
  *slot = out.get();
  out->self_ = std::move(slot);
  out->on_metadata_ = std::move(options.on_metadata);
  out->commit_timeout_ms_ = options.commit_timeout_ms;
  (void)out->rd_.poll_set_consumer(out->client_->handle());
  out->wake_fd_ = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (out->wake_fd_ < 0) return fail(system_error(errno, "cannot create an eventfd"));
  rd_kafka_queue_t* const queue = out->rd_.queue_get_consumer(out->client_->handle());
  const std::uint64_t one = 1;
  out->rd_.queue_io_event_enable(queue, out->wake_fd_, &one, sizeof one);
  out->rd_.queue_destroy(queue);
  // With a group, librdkafka connects when its main thread next wakes up, which may take a second.
  (void)out->rd_.unsubscribe(out->client_->handle());
  return out;
}

GroupReader::~GroupReader() {
  *self_ = nullptr;
  if (expired_) (void)rd_.unsubscribe(client_->handle());  // or the next step would rejoin
  if (pending_) (void)complete_rebalance();
  struct Ends {
    std::promise<void> left, destroyed;
  };
  const auto ends = std::make_shared<Ends>();
  const auto left = ends->left.get_future();
  const auto destroyed = ends->destroyed.get_future();
  // It waits a minute for a server that does not answer; and for ever, before 2.1, where a topic
  // was deleted that it read. What is not destroyed by then stays until the process ends.
  const bool must_stay = aborts_if_destroyed();
  std::thread([ends, must_stay, self = std::move(self_), client = std::move(client_)]() mutable {
    // After a refused login it would go on connecting while the process exits.
    const bool is_logged_in = client->check_login().has_value();
    if (is_logged_in) (void)client->rd().consumer_close(client->handle());
    ends->left.set_value();
    if (is_logged_in && must_stay) keep_until_exit(std::move(self), std::move(client));
    client.reset();
    ends->destroyed.set_value();
  }).detach();
  if (left.wait_for(unanswered_ || expired_ ? kDestroyMax : kLeaveMax) ==
          std::future_status::ready &&
      destroyed.wait_for(kDestroyMax) == std::future_status::ready && wake_fd_ >= 0)
    ::close(wake_fd_);
}

/// Before 2.3, librdkafka aborts the process if it destroys a member that has joined with the
/// sticky assignor and has not had an assignment yet.
bool GroupReader::aborts_if_destroyed() const {
  constexpr int kFixedVersion = 0x020300ff;
  const std::string* const assignors = client_->resolved().find("partition.assignment.strategy");
  return !was_assigned_ && rd_.version() < kFixedVersion && assignors != nullptr &&
         assignors->find("cooperative-sticky") != std::string::npos;
}

Permissions GroupReader::permissions(const rd_kafka_topic_partition_list_t& list) const {
  return {on_group("READ", group()), on_topics("READ", topics_of(list))};
}

Result<GroupIdentity> GroupReader::identity() {
  auto* const metadata = rd_.consumer_group_metadata(client_->handle());
  if (metadata == nullptr)
    return fail(Errc::kIo, "cannot get the consumer group metadata from librdkafka");
  GroupIdentity out = read_group_metadata(rd_, *metadata).value_or(GroupIdentity{group()});
  out.opaque.reset(metadata, rd_.consumer_group_metadata_destroy);
  return out;
}

/// librdkafka delays the join until it has the topics' metadata.
void GroupReader::expect_topics(const std::vector<std::string>& names) {
  if (names.size() > Client::kTopicsInTurnMax) return (void)client_->metadata(std::nullopt);
  for (const std::string& name : names)
    (void)client_->metadata(name);
}

Result<void> GroupReader::subscribe(const std::vector<std::string>& topics) {
  const std::set<std::string> wanted(topics.begin(), topics.end());
  if (std::exchange(topics_, wanted) != wanted) stable_ = false;
  std::map<TopicPartition, Offset> all;
  for (const std::string& topic : topics)
    all[{topic, PartitionId(RD_KAFKA_PARTITION_UA)}] = Offset(RD_KAFKA_OFFSET_INVALID);
  const auto code = topics.empty() ? rd_.unsubscribe(client_->handle())
                                   : rd_.subscribe(client_->handle(), make_list(rd_, all).get());
  if (code == RD_KAFKA_RESP_ERR_NO_ERROR) return {};
  return fail(error_of(rd_, code, "cannot join the group"));
}

/// What librdkafka says of a change of what is read.
Result<void> GroupReader::done(rd_kafka_resp_err_t code) const {
  if (code == RD_KAFKA_RESP_ERR_NO_ERROR) return {};
  return fail(error_of(rd_, code, "cannot assign the partitions"));
}
Result<void> GroupReader::done(rd_kafka_error_t* error) const {
  if (error == nullptr) return {};
  const auto code = rd_.error_code(error);
  rd_.error_destroy(error);
  return done(code);
}

void GroupReader::on_rebalance(rd_kafka_t* handle, rd_kafka_resp_err_t code,
                               rd_kafka_topic_partition_list_t* partitions, void* opaque) {
  const auto* const client = static_cast<const Client*>(opaque);
  GroupReader* const self = *static_cast<GroupReader**>(client->options().owner);
  if (self == nullptr) return (void)client->rd().assign(handle, nullptr);
  self->stable_ = false;
  self->pending_ = Change{code == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS, {}};
  self->was_assigned_ = self->was_assigned_ || self->pending_->gains;
  for (const auto& p : std::span(partitions->elems, static_cast<std::size_t>(partitions->cnt)))
    self->pending_->partitions.push_back({p.topic, PartitionId(p.partition)});
}

/// A cooperative rebalance names only what changes, but is handled like an eager one, because
/// commits are rejected while it runs. After a revocation it has a second round, so the assignment
/// between the two is not read from. The consumer protocol has no second round.
Result<void> GroupReader::complete_rebalance() {
  const Change change = *std::exchange(pending_, std::nullopt);
  const char* const protocol = rd_.rebalance_protocol(client_->handle());
  const bool cooperative = protocol != nullptr && std::string_view(protocol) == "COOPERATIVE";
  const bool two_rounds =
      cooperative && !uses_consumer_protocol(client_->resolved(), rd_.version());
  stable_ = !std::exchange(shares_again_, false) && change.gains;
  if (change.gains && is_static() && !uses_consumer_protocol(client_->resolved(), rd_.version())) {
    TRY_ASSIGN(const GroupIdentity member, identity());
    if (!member_id_ || !member.member_id.empty()) member_id_ = member.member_id;
  }
  if (!cooperative) share_.clear();
  for (const TopicPartition& at : change.partitions) {
    if (change.gains) share_.insert(at);
    if (!change.gains) share_.erase(at);
    // Unsubscribing from a topic needs no second round.
    if (!change.gains && two_rounds && !lost() && topics_.contains(at.topic)) shares_again_ = true;
  }
  const Partitions none = make_list(rd_, {});
  if (!cooperative) return done(rd_.assign(client_->handle(), change.gains ? none.get() : nullptr));
  return done(change.gains ? rd_.incremental_assign(client_->handle(), none.get())
                           : rd_.incremental_unassign(client_->handle(), none.get()));
}

bool GroupReader::is_static() const {
  const std::string* const instance = client_->resolved().find("group.instance.id");
  return instance != nullptr && !instance->empty();
}

rd_kafka_resp_err_t GroupReader::fatal_error() const {
  char unused = 0;
  return rd_.fatal_error(client_->handle(), &unused, 1);
}

/// A member that gets no partitions gets no rebalance callback either, but it has an epoch.
InstanceClaim GroupReader::instance_claim() {
  if (!is_static() || !uses_consumer_protocol(client_->resolved(), rd_.version()))
    return InstanceClaim::kGranted;
  if (static_cast<kafka::ErrorCode>(fatal_error()) == kafka::ErrorCode::kUnreleasedInstanceId)
    return InstanceClaim::kRefused;
  const bool joined = stable_ || pending_ || identity().value_or(GroupIdentity()).generation > 0;
  return joined ? InstanceClaim::kGranted : InstanceClaim::kPending;
}

/// After its session has expired, librdkafka sends heartbeats without a member ID. A coordinator
/// that still knows the member answers those as if there were a successor.
bool GroupReader::is_fenced() const {
  return fatal_error() == RD_KAFKA_RESP_ERR_FENCED_INSTANCE_ID;
}

Result<void> GroupReader::poll(bool released) {
  std::uint64_t count = 0;
  [[maybe_unused]] const ssize_t n = ::read(wake_fd_, &count, sizeof count);
  client_->leave_events_to_messages();
  for (;;) {
    const Reader::Message message{rd_.consumer_poll(client_->handle(), 0), rd_.message_destroy};
    expired_ =
        expired_ || (member_id_ && (is_fenced() || (pending_ && !pending_->gains && lost())));
    if (expired_) {
      stable_ = false;
      return client_->check_login();
    }
    if (message != nullptr) {
      if (message->err == RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED)
        return fail(error_of(rd_, message->err, fmt::format("group '{}'", group()), {},
                             {on_group("READ", group())}));
      Error error = problem_of(rd_, *message);
      if (message->err == RD_KAFKA_RESP_ERR_INCONSISTENT_GROUP_PROTOCOL) {
        error.context = fmt::format(
            "cannot join group '{}': its members use another assignor or protocol", group());
        error.hints = {
            "name their assignor, as in -X partition.assignment.strategy=cooperative-sticky",
            "or use another group"};
      }
      // librdkafka reconnects, and reading reports a deleted topic.
      if (error.code != Errc::kUnreachable && error.code != Errc::kDeleted) return fail(error);
    } else if (pending_ && released) {
      TRY(complete_rebalance());
    } else {
      return client_->check_login();
    }
  }
}

Result<std::map<TopicPartition, Offset>> GroupReader::committed(
    const std::vector<TopicPartition>& partitions, std::string* metadata) {
  const LongWait waiting("the group's offsets, which an open transaction may hold back");
  std::map<TopicPartition, Offset> wanted;
  for (const TopicPartition& at : partitions)
    wanted[at] = Offset(RD_KAFKA_OFFSET_INVALID);
  const Partitions list = make_list(rd_, wanted);
  const auto until = std::chrono::steady_clock::now() + kCommitFor;
  for (;;) {
    auto code = RD_KAFKA_RESP_ERR__TIMED_OUT;
    for (int asked = 0, wait_ms = client_->request_timeout_ms(kGroupAskOnceMs);
         code == RD_KAFKA_RESP_ERR__TIMED_OUT && asked < kGroupAskMs && !overdue();
         asked += wait_ms, wait_ms += kGroupAskOnceMs)
      code = rd_.committed(client_->handle(), list.get(), wait_ms);
    for (int i = 0; i < list->cnt && code == RD_KAFKA_RESP_ERR_NO_ERROR; ++i)
      if (list->elems[i].err == RD_KAFKA_RESP_ERR_UNSTABLE_OFFSET_COMMIT) code = list->elems[i].err;
    if (code == RD_KAFKA_RESP_ERR_NO_ERROR) break;
    TRY(client_->check_login());
    // The cluster ends the transaction of who died in it when its time is up.
    if (!may_pass(code) || code == RD_KAFKA_RESP_ERR__TIMED_OUT || client_->gives_up() ||
        std::chrono::steady_clock::now() > until)
      return fail(error_of(rd_, code, "cannot fetch the group's committed offsets", {},
                           permissions(*list)));
    std::this_thread::sleep_for(kAgainMs);
  }
  std::map<TopicPartition, Offset> out;
  for (int i = 0; i < list->cnt; ++i) {
    const rd_kafka_topic_partition_t& p = list->elems[i];
    if (p.err != RD_KAFKA_RESP_ERR_NO_ERROR)
      return fail(error_of(rd_, p.err, fmt::format("{}-{}", p.topic, p.partition), {},
                           {on_group("READ", group()), on_topic("READ", p.topic)}));
    if (p.offset >= 0) out[{p.topic, PartitionId(p.partition)}] = Offset(p.offset);
    const std::string text =
        p.metadata == nullptr ? ""
                              : std::string(static_cast<const char*>(p.metadata), p.metadata_size);
    if (metadata != nullptr && p.metadata != nullptr) *metadata = text;
    if (on_metadata_) on_metadata_({p.topic, PartitionId(p.partition)}, text);
  }
  return out;
}

/// Whether the caller has given up, or a login was refused, too long ago to wait for an answer.
bool GroupReader::overdue() {
  if (!client_->gives_up() && client_->check_login()) return false;
  const std::int64_t now = steady_ms();
  std::int64_t since = -1;
  return !gives_up_since_ms_.compare_exchange_strong(since, now) && now - since > kLastAnswerMs;
}

/// The first error, if there is one that is not about a topic.
rd_kafka_resp_err_t GroupReader::try_commit(const rd_kafka_topic_partition_list_t& list,
                                            std::int64_t until_ms) {
  rd_kafka_queue_t* const queue = rd_.queue_new(client_->handle());
  auto code = rd_.commit_queue(client_->handle(), &list, queue, nullptr, nullptr);
  rd_kafka_event_t* answer = nullptr;
  while (code == RD_KAFKA_RESP_ERR_NO_ERROR && answer == nullptr) {
    answer = rd_.queue_poll(queue, kGroupTickMs);
    if (answer == nullptr && (overdue() || steady_ms() >= until_ms))
      code = RD_KAFKA_RESP_ERR__TIMED_OUT;
  }
  if (answer != nullptr) {
    code = rd_.event_error(answer);
    const auto* const each = rd_.event_topic_partition_list(answer);
    for (int i = 0; each != nullptr && i < each->cnt; ++i)
      if (each->elems[i].err != RD_KAFKA_RESP_ERR_NO_ERROR &&
          (code == RD_KAFKA_RESP_ERR_NO_ERROR || code == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART))
        code = each->elems[i].err;
    rd_.event_destroy(answer);
  }
  rd_.queue_destroy(queue);
  return code;
}

Result<void> GroupReader::commit(const std::map<TopicPartition, Offset>& offsets,
                                 const std::string& metadata) {
  const LongWait waiting("the cluster to confirm a commit");
  const Partitions list = make_list(rd_, offsets, metadata);
  const auto until = std::chrono::steady_clock::now() + kCommitFor;
  const std::int64_t began_ms = steady_ms();
  const std::int64_t timeout_at_ms =
      commit_timeout_ms_ ? began_ms + *commit_timeout_ms_ : INT64_MAX;
  for (;; std::this_thread::sleep_for(kAgainMs)) {
    const auto code = try_commit(*list, timeout_at_ms);
    unanswered_ = may_pass(code) && steady_ms() >= timeout_at_ms;
    if (code == RD_KAFKA_RESP_ERR_NO_ERROR) return {};
    TRY(client_->check_login());
    if (unanswered_)
      return fail(Errc::kUnreachable,
                  fmt::format("cannot commit: the cluster gave no response for {} ms",
                              *commit_timeout_ms_));
    // The heartbeat with the new epoch is on its way.
    if (static_cast<kafka::ErrorCode>(code) == kafka::ErrorCode::kStaleMemberEpoch &&
        steady_ms() - began_ms < kLastAnswerMs)
      continue;
    if (has_moved(code) || is_fenced())
      return fail(Errc::kConflict,
                  "the group rebalanced: the last records printed are not committed and will be "
                  "delivered again");
    if (code == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART || !may_pass(code) || client_->gives_up() ||
        std::chrono::steady_clock::now() > until)
      return fail(error_of(rd_, code, "cannot commit", {}, permissions(*list)));
  }
}

}  // namespace spool::remote
