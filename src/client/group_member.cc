#include "client/group_member.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <limits>
#include <poll.h>
#include <sys/eventfd.h>
#include <system_error>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>

#include "base/clock.h"
#include "base/signals_blocked.h"
#include "client/group_calls.h"
#include "protocol/messages/coordinator.h"
#include "protocol/messages/groups.h"

namespace spool::client {

using kafka::ErrorCode;

namespace {

constexpr int kLaterMs = 100;               ///< before a request that was too early is made again
constexpr std::int64_t kAnswerMs = 30'000;  ///< more than the time that members have to rejoin
constexpr std::int64_t kGoodbyeMs = 1000;
constexpr std::int64_t kCountEveryMs = 1000;  ///< whether topics have got more partitions

void ring(int fd) {
  const std::uint64_t one = 1;
  [[maybe_unused]] const ssize_t n = ::write(fd, &one, sizeof one);  // full is loud enough
}

void silence(int fd) {
  std::uint64_t count = 0;
  [[maybe_unused]] const ssize_t n = ::read(fd, &count, sizeof count);
}

}  // namespace

GroupMember::GroupMember(Options options, std::vector<std::string> topics)
    : options_(std::move(options)),
      news_fd_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      control_fd_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      patient_until_ms_(std::numeric_limits<std::int64_t>::max()),
      topics_(std::move(topics)) {
  const SignalsBlocked blocked;
  if (news_fd_ < 0 || control_fd_ < 0) {
    set(State::kFailed, system_error(errno, "cannot create an eventfd"));
    return;
  }
  try {
    thread_ = std::thread([this] { run(); });
  } catch (const std::system_error& e) {
    set(State::kFailed, system_error(e.code().value(), "cannot start a thread"));
  }
}

GroupMember::~GroupMember() {
  stop_ = true;
  patient_until_ms_ = 0;
  ring(control_fd_);
  if (thread_.joinable()) thread_.join();
  ::close(news_fd_);
  ::close(control_fd_);
}

GroupMember::Seen GroupMember::look() const {
  const std::lock_guard guard(mutex_);
  return seen_;
}

void GroupMember::gave_up() {
  {
    const std::lock_guard guard(mutex_);
    if (seen_.state != State::kRevoked && seen_.state != State::kLost) return;
    gave_up_ = true;
  }
  ring(control_fd_);
}

void GroupMember::subscribe(std::vector<std::string> topics) {
  {
    const std::lock_guard guard(mutex_);
    if (topics == topics_) return;
    topics_ = std::move(topics);
    resubscribed_ = true;
  }
  ring(control_fd_);
}

void GroupMember::drain() const {
  silence(news_fd_);
}

void GroupMember::set(State to, std::optional<Error> error) {
  {
    const std::lock_guard guard(mutex_);
    seen_.state = to;
    seen_.error = std::move(error);
    if (to != State::kAssigned && to != State::kRevoked) seen_.share.clear();
  }
  ring(news_fd_);
}

void GroupMember::move(State from, State to) {
  {
    const std::lock_guard guard(mutex_);
    if (seen_.state != from) return;
  }
  set(to, std::nullopt);
}

void GroupMember::wait(int ms) const {
  std::array<pollfd, 2> fds{
      {{control_fd_, POLLIN, 0}, {connection_ ? connection_->fd() : -1, POLLIN, 0}}};
  (void)::poll(fds.data(), fds.size(), ms);
  silence(control_fd_);
}

void GroupMember::run() try {
  const auto ended = live();
  if (stop_) return say_goodbye();
  set(State::kFailed,
      ended ? Error{Errc::kUnreachable, 0, "the server closed the connection"} : ended.error());
} catch (const std::exception&) {
  set(State::kFailed, current_exception_error());
}

Result<std::unique_ptr<Connection>> GroupMember::connect(std::int64_t timeout_ms) {
  Connection::Options options;
  options.client_id = options_.client_id;
  options.timeout_ms = timeout_ms;
  options.give_up = [this] { return steady_ms() > patient_until_ms_; };
  auto connection = options_.connect(std::move(options));
  if (connection && !*connection)
    return fail(Errc::kUnreachable, "the server closed the connection");
  return connection;
}

/// Its place is free at once then; else the group waits until its session has lapsed.
void GroupMember::say_goodbye() {
  if (member_id_.empty()) return;
  patient_until_ms_ = steady_ms() + kGoodbyeMs;
  // A reply that is still awaited would come first.
  if (!connection_ || connection_->under_way() > 0) {
    auto fresh = connect(kGoodbyeMs);
    if (!fresh) return;
    connection_ = std::move(*fresh);
  }
  kafka::LeaveGroupRequest request;
  request.group_id = options_.group;
  request.member_id = member_id_;
  request.members.push_back({member_id_, std::nullopt, "the consumer is closing"});
  (void)connection_->call<kafka::LeaveGroupResponse>(request);
}

Result<void> GroupMember::live() {
  TRY_ASSIGN(connection_, connect(options_.rebalance_timeout_ms + kAnswerMs));
  while (!stop_) {
    TRY_ASSIGN(const Next next, join());
    if (next == Next::kLater) wait(kLaterMs);
    if (next != Next::kLater) elsewhere_since_ms_ = 0;
    if (next == Next::kStay) TRY(stay());
  }
  return {};
}

/// What to do after a join or a sync that failed.
Result<GroupMember::Next> GroupMember::after(ErrorCode error) {
  switch (error) {
    case ErrorCode::kUnknownMemberId:
    case ErrorCode::kFencedInstanceId:
      member_id_.clear();
      return Next::kAgain;
    case ErrorCode::kMemberIdRequired:
    case ErrorCode::kRebalanceInProgress:
    case ErrorCode::kIllegalGeneration:
      return Next::kAgain;
    case ErrorCode::kCoordinatorLoadInProgress:
    case ErrorCode::kCoordinatorNotAvailable:
      return Next::kLater;
    case ErrorCode::kNotCoordinator:
      if (elsewhere_since_ms_ == 0) {
        TRY(find_coordinator(*connection_, kafka::kGroupKey, options_.group));
        elsewhere_since_ms_ = steady_ms();
      }
      if (steady_ms() - elsewhere_since_ms_ < kElsewhereMs) return Next::kLater;
      return fail(Errc::kConflict,
                  fmt::format("another node is the coordinator of group '{}', which only a Kafka "
                              "client or a newly started spool command can reach",
                              options_.group));
    case ErrorCode::kInconsistentGroupProtocol:
      return fail(
          Errc::kConflict,
          fmt::format(
              "cannot join group '{}': its members do not support spool's assignors '{}' and '{}'",
              options_.group, kRange, kRoundRobinAssignor),
          {"if they use cooperative-sticky, connect with -b and -X "
           "partition.assignment.strategy=cooperative-sticky",
           "or use another group"});
    default:
      return fail(kafka::local_error_of(error, fmt::format("group '{}'", options_.group)));
  }
}

Result<GroupMember::Next> GroupMember::join() {
  std::vector<std::string> topics;
  {
    const std::lock_guard guard(mutex_);
    topics = topics_;
    resubscribed_ = gave_up_ = false;
  }
  TRY_ASSIGN(const std::string subscription, encode_subscription(topics));
  kafka::JoinGroupRequest request;
  request.group_id = options_.group;
  request.session_timeout_ms = options_.session_timeout_ms;
  request.rebalance_timeout_ms = options_.rebalance_timeout_ms;
  request.member_id = member_id_;
  request.protocol_type = kConsumerProtocol;
  for (const char* assignor : {kRange, kRoundRobinAssignor})
    request.protocols.push_back({assignor, as_bytes(subscription)});
  TRY_ASSIGN(const auto told, connection_->call<kafka::JoinGroupResponse>(request));
  if (told.error_code == ErrorCode::kMemberIdRequired) member_id_ = told.member_id;
  if (told.error_code != ErrorCode::kNone) return after(told.error_code);
  Joined joined;
  joined.member_id = member_id_ = told.member_id;
  joined.generation = told.generation_id;
  joined.protocol = told.protocol_name.value_or(kRange);
  joined.leads = told.leader == told.member_id;
  for (const auto& m : told.members) {
    Subscriber s{std::string(m.member_id), std::nullopt, {}};
    if (m.group_instance_id) s.instance_id = *m.group_instance_id;
    TRY_ASSIGN(s.topics, decode_subscription(as_text(m.metadata)));
    joined.members.push_back(std::move(s));
  }
  return sync(joined);
}

Result<GroupMember::Next> GroupMember::sync(const Joined& joined) {
  kafka::SyncGroupRequest request;
  request.group_id = options_.group;
  request.generation_id = joined.generation;
  request.member_id = joined.member_id;
  request.protocol_type = kConsumerProtocol;
  request.protocol_name = joined.protocol;
  std::map<std::string, std::string> shares;
  leads_ = joined.leads;
  if (leads_) {
    counts_.clear();
    for (const Subscriber& s : joined.members)
      for (const std::string& topic : s.topics) {
        if (counts_.contains(topic)) continue;
        TRY_ASSIGN(counts_[topic], options_.partitions(topic));
      }
    counted_ms_ = steady_ms();
    const auto assigned = joined.protocol == kRoundRobinAssignor
                              ? assign_round_robin(joined.members, counts_)
                              : assign_ranges(joined.members, counts_);
    for (const auto& [id, share] : assigned) {
      TRY_ASSIGN(shares[id], encode_share(share));
    }
    for (const auto& [id, bytes] : shares)
      request.assignments.push_back({id, as_bytes(bytes)});
  }
  TRY_ASSIGN(const auto told, connection_->call<kafka::SyncGroupResponse>(request));
  if (told.error_code != ErrorCode::kNone) return after(told.error_code);
  TRY_ASSIGN(Share mine, decode_share(as_text(told.assignment)));
  {
    const std::lock_guard guard(mutex_);
    seen_.generation = joined.generation;
    seen_.member_id = joined.member_id;
    seen_.share = std::move(mine);
  }
  heard_ms_ = steady_ms();
  set(State::kAssigned, std::nullopt);
  return Next::kStay;
}

bool GroupMember::topics_grew() const {
  return std::ranges::any_of(counts_, [&](const auto& known) {
    return options_.partitions(known.first).value_or(known.second) != known.second;
  });
}

/// Until the group is to be joined anew.
Result<void> GroupMember::stay() {
  std::int64_t next_ms = steady_ms() + options_.heartbeat_ms;
  while (!stop_) {
    wait(static_cast<int>(std::max<std::int64_t>(next_ms - steady_ms(), 0)));
    if (stop_) break;
    State state{};
    bool resubscribed = false;
    {
      const std::lock_guard guard(mutex_);
      state = seen_.state;
      resubscribed = resubscribed_;
      if (gave_up_) break;
    }
    if (resubscribed) move(State::kAssigned, State::kRevoked);
    if (leads_ && steady_ms() - counted_ms_ >= kCountEveryMs) {
      counted_ms_ = steady_ms();
      if (topics_grew()) move(State::kAssigned, State::kRevoked);
    }
    // Bytes that nobody asked for are the end of the connection.
    pollfd gone{connection_->fd(), POLLIN, 0};
    if (::poll(&gone, 1, 0) > 0)
      return fail(Errc::kUnreachable, "the server closed the connection");
    if (steady_ms() < next_ms) continue;
    next_ms = steady_ms() + options_.heartbeat_ms;
    if (state != State::kLost) TRY(heartbeat());
  }
  if (!stop_) set(State::kJoining, std::nullopt);
  return {};
}

Result<void> GroupMember::heartbeat() {
  kafka::HeartbeatRequest request;
  request.group_id = options_.group;
  {
    const std::lock_guard guard(mutex_);
    request.generation_id = seen_.generation;
  }
  request.member_id = member_id_;
  TRY_ASSIGN(const auto told, connection_->call<kafka::HeartbeatResponse>(request));
  switch (told.error_code) {
    case ErrorCode::kNone:
      heard_ms_ = steady_ms();
      return {};
    case ErrorCode::kRebalanceInProgress:
      heard_ms_ = steady_ms();
      move(State::kAssigned, State::kRevoked);
      return {};
    case ErrorCode::kUnknownMemberId:
    case ErrorCode::kFencedInstanceId:
      member_id_.clear();
      set(State::kLost, std::nullopt);
      return {};
    case ErrorCode::kIllegalGeneration:
    case ErrorCode::kNotCoordinator:  // join() finds out whether that lasts
      set(State::kLost, std::nullopt);
      return {};
    default:
      // The next one may do better; if none does, the session has lapsed.
      if (steady_ms() - heard_ms_ > options_.session_timeout_ms) set(State::kLost, std::nullopt);
      return {};
  }
}

}  // namespace spool::client
