#include "remote/group_reader.h"

#include <cerrno>
#include <chrono>
#include <future>
#include <sys/eventfd.h>
#include <thread>
#include <unistd.h>

#include <fmt/format.h>

#include "base/clock.h"
#include "kafka/errors.h"
#include "remote/partition_list.h"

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

}  // namespace

bool has_moved(rd_kafka_resp_err_t code) {
  return code == RD_KAFKA_RESP_ERR_ILLEGAL_GENERATION ||
         code == RD_KAFKA_RESP_ERR_UNKNOWN_MEMBER_ID ||
         code == RD_KAFKA_RESP_ERR_REBALANCE_IN_PROGRESS ||
         code == RD_KAFKA_RESP_ERR__ASSIGNMENT_LOST || code == RD_KAFKA_RESP_ERR__FENCED;
}

Result<std::unique_ptr<GroupReader>> GroupReader::open(Options options, Owner& owner) {
  configure_consumer(options.client, options.read_committed, 1);
  // Where there is no group the name is never told to the cluster.
  options.client.overrides.push_back(options.group.empty()
                                         ? Override{"group.id", "spool", kGroupByFlagOnly}
                                         : Override{"group.id", options.group});
  auto slot = std::make_unique<GroupReader*>(nullptr);
  options.client.owner = slot.get();
  TRY_ASSIGN(
      auto client,
      Client::open(Client::Role::kConsumer, std::move(options.client), [](rd_kafka_conf_t* conf) {
        load_rdkafka().value()->conf_set_rebalance_cb(conf, on_rebalance);
      }));
  std::unique_ptr<GroupReader> out(new GroupReader(std::move(client), owner));
  *slot = out.get();
  out->self_ = std::move(slot);
  (void)out->rd_.poll_set_consumer(out->client_->handle());
  out->wake_fd_ = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (out->wake_fd_ < 0) return fail(system_error(errno, "cannot make an event descriptor"));
  rd_kafka_queue_t* const queue = out->rd_.queue_get_consumer(out->client_->handle());
  const std::uint64_t one = 1;
  out->rd_.queue_io_event_enable(queue, out->wake_fd_, &one, sizeof one);
  out->rd_.queue_destroy(queue);
  return out;
}

GroupReader::~GroupReader() {
  *self_ = nullptr;
  struct Ends {
    std::promise<void> left, destroyed;
  };
  const auto ends = std::make_shared<Ends>();
  const auto left = ends->left.get_future();
  const auto destroyed = ends->destroyed.get_future();
  // It waits a minute for a server that does not answer; and for ever, before 2.1, where a topic
  // was deleted that it read. What is not destroyed by then stays until the process ends.
  std::thread([ends, self = std::move(self_), client = std::move(client_)]() mutable {
    (void)client->rd().consumer_close(client->handle());
    ends->left.set_value();
    client.reset();
    ends->destroyed.set_value();
  }).detach();
  if (left.wait_for(kLeaveMax) == std::future_status::ready &&
      destroyed.wait_for(kDestroyMax) == std::future_status::ready && wake_fd_ >= 0)
    ::close(wake_fd_);
}

Result<void> GroupReader::subscribe(const std::vector<std::string>& topics) {
  topics_ = {topics.begin(), topics.end()};
  client_->leave_events_to_messages();
  std::map<TopicPartition, Offset> all;
  for (const std::string& topic : topics)
    all[{topic, PartitionId(RD_KAFKA_PARTITION_UA)}] = Offset(RD_KAFKA_OFFSET_INVALID);
  const auto code = topics.empty() ? rd_.unsubscribe(client_->handle())
                                   : rd_.subscribe(client_->handle(), make_list(rd_, all).get());
  if (code == RD_KAFKA_RESP_ERR_NO_ERROR) return {};
  return fail(error_of(rd_, code, "cannot join the group"));
}

Result<void> GroupReader::assign(const std::map<TopicPartition, Offset>& partitions) {
  if (partitions.empty()) return {};
  client_->leave_events_to_messages();
  const Partitions list = make_list(rd_, partitions);
  TRY(done(rd_.incremental_assign(client_->handle(), list.get())));
  // A pause outlives an assignment.
  (void)rd_.resume_partitions(client_->handle(), list.get());
  return {};
}

/// What librdkafka says of a change of what is read.
Result<void> GroupReader::done(rd_kafka_resp_err_t code) const {
  if (code == RD_KAFKA_RESP_ERR_NO_ERROR) return {};
  return fail(error_of(rd_, code, "cannot read these partitions"));
}
Result<void> GroupReader::done(rd_kafka_error_t* error) const {
  if (error == nullptr) return {};
  const auto code = rd_.error_code(error);
  rd_.error_destroy(error);
  return done(code);
}

void GroupReader::unassign(const std::vector<TopicPartition>& partitions) {
  std::map<TopicPartition, Offset> all;
  for (const TopicPartition& at : partitions)
    all[at] = Offset(RD_KAFKA_OFFSET_INVALID);
  // An error says that they were not assigned.
  (void)done(rd_.incremental_unassign(client_->handle(), make_list(rd_, all).get()));
}

void GroupReader::on_rebalance(rd_kafka_t* handle, rd_kafka_resp_err_t code,
                               rd_kafka_topic_partition_list_t* partitions, void* opaque) {
  const auto* const client = static_cast<const Client*>(opaque);
  GroupReader* const self = *static_cast<GroupReader**>(client->options().owner);
  if (self != nullptr) return self->rebalance(code, *partitions);
  (void)client->rd().assign(handle, nullptr);
}

/// Where the group shares out in steps (partition.assignment.strategy=cooperative-sticky) it names
/// what changes, and one could read the rest meanwhile. Here all is left and begun anew, as with
/// the other strategies: so what a commit was refused for comes again. Where something is given up
/// a second call says what is left, and the group shares out once more right after it: what began
/// in between would have to end at once, and its commits would be refused.
void GroupReader::rebalance(rd_kafka_resp_err_t code,
                            const rd_kafka_topic_partition_list_t& partitions) {
  const char* const protocol = rd_.rebalance_protocol(client_->handle());
  const bool in_steps = protocol != nullptr && std::string_view(protocol) == "COOPERATIVE";
  const bool gains = code == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS;
  const auto check = [this](const Result<void>& result) {
    if (!result) owner_.on_failure(result.error());
  };
  const bool lost = rd_.assignment_lost(client_->handle()) != 0;
  if (std::exchange(owner_has_some_, false)) owner_.on_leaving(lost);
  if (!gains || !assigned_.empty()) {
    const Partitions list = make_list(rd_, std::exchange(assigned_, {}));
    check(in_steps ? done(rd_.incremental_unassign(client_->handle(), list.get()))
                   : done(rd_.assign(client_->handle(), nullptr)));
  }
  if (!in_steps) share_.clear();
  const bool between = std::exchange(shares_again_, false);
  for (int i = 0; i < partitions.cnt; ++i) {
    const TopicPartition at{partitions.elems[i].topic, PartitionId(partitions.elems[i].partition)};
    if (gains) share_.insert(at);
    if (!gains) share_.erase(at);
    // Topics that are left are given up without that second call.
    if (!gains && in_steps && !lost && topics_.contains(at.topic)) shares_again_ = true;
  }
  if (!gains) return;
  if (between)
    return check(done(rd_.incremental_assign(client_->handle(), make_list(rd_, {}).get())));
  assigned_ = owner_.on_gained({share_.begin(), share_.end()});
  owner_has_some_ = true;
  std::vector<TopicPartition> later;
  for (auto& [at, offset] : assigned_)
    if (offset == Owner::kLater) {
      later.push_back(at);
      offset = Offset(0);
    }
  const Partitions list = make_list(rd_, assigned_);
  check(in_steps ? done(rd_.incremental_assign(client_->handle(), list.get()))
                 : done(rd_.assign(client_->handle(), list.get())));
  (void)rd_.resume_partitions(client_->handle(), list.get());  // a pause outlives an assignment
  for (const TopicPartition& at : later)
    pause(at, true);
}

void GroupReader::begin(const std::map<TopicPartition, Offset>& partitions) {
  if (partitions.empty()) return;
  const Partitions list = make_list(rd_, partitions);
  // Without waiting: where they are somebody else's by now, we are told so in a moment.
  (void)rd_.seek_partitions(client_->handle(), list.get(), 0);
  (void)rd_.resume_partitions(client_->handle(), list.get());
}

Reader::Message GroupReader::next(int timeout_ms) {
  return {rd_.consumer_poll(client_->handle(), timeout_ms), rd_.message_destroy};
}

void GroupReader::clear_wake() const {
  std::uint64_t count = 0;
  [[maybe_unused]] const ssize_t n = ::read(wake_fd_, &count, sizeof count);
}

void GroupReader::pause(const TopicPartition& at, bool paused) {
  const Partitions list = make_list(rd_, {{at, Offset(RD_KAFKA_OFFSET_INVALID)}});
  (void)(paused ? rd_.pause_partitions(client_->handle(), list.get())
                : rd_.resume_partitions(client_->handle(), list.get()));
}

Result<std::map<TopicPartition, Offset>> GroupReader::committed(
    const std::vector<TopicPartition>& partitions) {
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
    // The cluster ends the transaction of who died in it when its time is up.
    if (!may_pass(code) || code == RD_KAFKA_RESP_ERR__TIMED_OUT || client_->gives_up() ||
        std::chrono::steady_clock::now() > until)
      return fail(error_of(rd_, code, "cannot ask what the group has committed"));
    std::this_thread::sleep_for(kAgainMs);
  }
  std::map<TopicPartition, Offset> out;
  for (int i = 0; i < list->cnt; ++i) {
    const rd_kafka_topic_partition_t& p = list->elems[i];
    if (p.err != RD_KAFKA_RESP_ERR_NO_ERROR)
      return fail(error_of(rd_, p.err, fmt::format("{}-{}", p.topic, p.partition)));
    if (p.offset >= 0) out[{p.topic, PartitionId(p.partition)}] = Offset(p.offset);
  }
  return out;
}

/// Whether the caller has given up so long ago that no answer is waited for any more.
bool GroupReader::overdue() {
  if (!client_->gives_up()) return false;
  const std::int64_t now = steady_ms();
  std::int64_t since = -1;
  return !gives_up_since_ms_.compare_exchange_strong(since, now) && now - since > kLastAnswerMs;
}

/// The first error, if there is one that is not about a topic.
rd_kafka_resp_err_t GroupReader::try_commit(const rd_kafka_topic_partition_list_t& list) {
  rd_kafka_queue_t* const queue = rd_.queue_new(client_->handle());
  auto code = rd_.commit_queue(client_->handle(), &list, queue, nullptr, nullptr);
  rd_kafka_event_t* answer = nullptr;
  while (code == RD_KAFKA_RESP_ERR_NO_ERROR && answer == nullptr) {
    answer = rd_.queue_poll(queue, kGroupTickMs);
    if (answer == nullptr && overdue()) code = RD_KAFKA_RESP_ERR__TIMED_OUT;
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

Result<void> GroupReader::commit(const std::map<TopicPartition, Offset>& offsets) {
  const Partitions list = make_list(rd_, offsets);
  const auto until = std::chrono::steady_clock::now() + kCommitFor;
  for (;;) {
    const auto code = try_commit(*list);
    if (code == RD_KAFKA_RESP_ERR_NO_ERROR) return {};
    if (has_moved(code))
      return fail(Errc::kConflict,
                  "the members of the group have changed: what was printed last is "
                  "not committed, and comes again");
    if (code == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART || !may_pass(code) || client_->gives_up() ||
        std::chrono::steady_clock::now() > until)
      return fail(error_of(rd_, code, "cannot commit"));
    std::this_thread::sleep_for(kAgainMs);
  }
}

}  // namespace spool::remote
