#include "backend/directory/group_seat.h"

#include <algorithm>
#include <limits>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>

#include "backend/directory/dir_server.h"
#include "backend/directory/local_server.h"
#include "backend/signals.h"
#include "client/group_calls.h"
#include "io/served_error.h"

namespace spool {

using kafka::ErrorCode;

namespace {

/// So long the members here are given to commit what they have read, before the first of them joins
/// the group of a server that has come: those that are no members can commit only till then. Mostly
/// it takes a moment; only one that is stopped is waited for in vain.
constexpr std::int64_t kSeatLooksMs = 3000;
/// How often to look while the group changes hands.
constexpr std::int64_t kHasteMs = 1000;
constexpr int kHastyLookMs = 5;
constexpr int kPatientLookMs = 100;
/// A broker serves a new partition only once it is synced, but its files are visible earlier.
constexpr std::int64_t kNewPartitionServedMs = 60'000;
constexpr std::int64_t kResetCheckMs = 1000;
constexpr std::int64_t kRetainSilenceMs = 2000;

std::set<TopicPartition> flat(const client::Share& share) {
  std::set<TopicPartition> out;
  for (const auto& [topic, partitions] : share)
    for (const std::int32_t p : partitions)
      out.insert({topic, PartitionId(p)});
  return out;
}

}  // namespace

GroupSeat::GroupSeat(Store& store, OffsetStore& offsets, const std::string& group, bool is_static,
                     std::optional<std::int32_t> rebalance_timeout_ms)
    : store_(store),
      offsets_(offsets),
      group_(group),
      is_static_(is_static),
      rebalance_timeout_ms_(rebalance_timeout_ms),
      membership_(store, offsets, {group, "spool", is_static}),
      members_file_(store.env().fs, store.root()) {}

GroupSeat::~GroupSeat() = default;

void GroupSeat::move(Phase phase, std::int32_t generation, bool lost) {
  const std::lock_guard guard(mutex_);
  names_ = {phase, generation, {}};
  lost_ = lost_ || lost;
}

void GroupSeat::lose() {
  const std::lock_guard guard(mutex_);
  lost_ = true;
}

bool GroupSeat::is_lost() const {
  const std::lock_guard guard(mutex_);
  return lost_;
}

bool GroupSeat::syncs() const {
  const std::lock_guard guard(mutex_);
  return names_.phase != Phase::kLocal;
}

std::vector<std::string> GroupSeat::topic_names() const {
  const std::lock_guard guard(mutex_);
  std::vector<std::string> out;
  for (const auto& [name, id] : topics_)
    out.push_back(name);
  return out;
}

Result<std::unique_ptr<client::Connection>> GroupSeat::connect() {
  client::Connection::Options options;
  options.client_id = fmt::format("spool-{}", ::getpid());
  options.give_up = signal_overdue;
  return client::connect_local(store_.env().fs, store_.root(), std::move(options));
}

Result<void> GroupSeat::join(const TopicInfo& topic, const std::vector<PartitionId>& partitions) {
  TRY_ASSIGN(const std::int64_t begun, members_file_.servers_begun());
  auto joined = membership_.join(topic.name, partitions);
  if (!joined && joined.error().code == Errc::kServed) {
    TRY(follow_server());
    joined = membership_.join(topic.name, partitions);
  }
  TRY(joined);
  subscribed_ms_ = steady_ms();
  {
    const std::lock_guard guard(mutex_);
    topics_[topic.name] = topic.id;
    if (names_.phase == Phase::kLocal) names_.generation = membership_.generation();
  }
  servers_begun_ = begun;
  if (member_) member_->subscribe(topic_names());
  return {};
}

void GroupSeat::set_partitions(const std::string& topic,
                               const std::vector<PartitionId>& partitions) {
  membership_.set_partitions(topic, partitions);
  subscribed_ms_ = steady_ms();
}

void GroupSeat::leave(const std::string& topic) {
  membership_.leave(topic);
  {
    const std::lock_guard guard(mutex_);
    topics_.erase(topic);
  }
  if (member_) member_->subscribe(topic_names());
}

/// Whether the group has another generation than we have: then what is ours may have been read by
/// others.
Result<bool> GroupSeat::others_went_on() {
  if (membership_.claims().empty()) return false;
  TRY_ASSIGN(const std::int32_t now, offsets_.generation(group_));
  const std::lock_guard guard(mutex_);
  return now != names_.generation;
}

/// A commit reveals a forced reset, but an idle member makes none and would keep its partitions.
Result<void> GroupSeat::check_not_reset() {
  if (steady_ms() < reset_check_ms_) return {};
  reset_check_ms_ = steady_ms() + kResetCheckMs;
  Names names;
  {
    const std::lock_guard guard(mutex_);
    if (lost_ || topics_.empty()) return {};
    names = names_;
  }
  TRY_ASSIGN(const std::int32_t now, offsets_.generation(group_));
  if (now <= names.generation) return {};
  const auto judged = judge_here(
      names, fail(Errc::kConflict, fmt::format("group '{}' was reset by another process", group_),
                  {"restart the consumer"}));
  return judged.error().code == Errc::kRebalancing ? Result<void>() : judged;
}

Result<void> GroupSeat::refuse_among_members() {
  const std::function<bool()> give_up = signal_overdue;
  client::Turns turns(store_.root(), give_up);
  std::size_t count = 0;
  for (bool told = false; !told;) {
    TRY_ASSIGN(const auto server, connect());
    if (!server) return {};
    const auto groups = client::describe_groups(*server, {group_});
    told = groups.has_value();
    if (told && !groups->empty()) count = groups->front().members.size();
    if (told) continue;
    if (groups.error().code != Errc::kUnreachable) return fail(groups.error());
    TRY(turns.next(groups.error()));  // it has just ended, and another one may have come
  }
  if (count == 0) return {};
  return fail(
      Errc::kConflict,
      fmt::format(
          "{}, where group '{}' has {} member{}; a consumer of chosen partitions cannot join them",
          served_error(store_.env().fs, store_.root()).context, group_, count,
          count == 1 ? "" : "s"),
      {"consume all partitions, or use another group"});
}

/// A server has the directory now.
Result<void> GroupSeat::follow_server() {
  met_server_ = true;
  if (is_static_) TRY(refuse_among_members());
  TRY_ASSIGN(const bool lost, others_went_on());
  membership_.follow(std::set<TopicPartition>());
  between_since_ms_ = steady_ms();
  move(Phase::kBetween, membership_.generation(), lost);
  return {};
}

/// The server has gone.
Result<void> GroupSeat::go_on_alone() {
  member_.reset();
  TRY_ASSIGN(servers_begun_, members_file_.servers_begun());
  TRY_ASSIGN(const bool lost, others_went_on());
  TRY_ASSIGN(const std::int32_t now, offsets_.generation(group_));
  membership_.set_generation(now);
  membership_.follow(std::nullopt);
  move(Phase::kLocal, now, lost);
  return {};
}

/// After all that was lost is dropped.
Result<void> GroupSeat::begin_anew() {
  TRY_ASSIGN(servers_begun_, members_file_.servers_begun());
  TRY_ASSIGN(const std::int32_t now, offsets_.generation(group_));
  const std::lock_guard guard(mutex_);
  lost_ = false;
  if (names_.phase != Phase::kLocal) return {};
  membership_.set_generation(now);
  names_.generation = now;
  return {};
}

/// Whether the other members here have given up what they had before the server came.
Result<bool> GroupSeat::others_settled() {
  TRY_ASSIGN(const std::int64_t server, members_file_.servers_begun());
  TRY_ASSIGN(const auto members, live_members(store_.env(), group_, topic_names()));
  return std::none_of(members.begin(), members.end(), [&](const LiveMember& m) {
    const bool blocked = m.record.blocked_since > TimestampMs(0);  // it may take for ever
    return m.record.server != server && !m.record.is_static && !blocked && !m.claimed.empty();
  });
}

void GroupSeat::start_member() {
  client::GroupMember::Options options;
  options.group = group_;
  if (rebalance_timeout_ms_) options.rebalance_timeout_ms = *rebalance_timeout_ms_;
  options.client_id = fmt::format("spool-{}", ::getpid());
  options.connect = [this](client::Connection::Options o) {
    return client::connect_local(store_.env().fs, store_.root(), std::move(o));
  };
  options.partitions = [this](const std::string& topic) -> Result<std::int32_t> {
    const auto found = store_.find_topic(topic);
    if (!found && found.error().code == Errc::kIo) return fail(found.error());
    return found && !found->partitions.empty() ? found->partitions.back().value() + 1 : 0;
  };
  member_ = std::make_unique<client::GroupMember>(std::move(options), topic_names());
}

Result<void> GroupSeat::look_between() {
  TRY_ASSIGN(const bool served, client::is_served(store_.env().fs, store_.root()));
  if (!served) return go_on_alone();
  if (is_static_ || !membership_.claims().empty() || topic_names().empty()) return {};
  if (steady_ms() - between_since_ms_ < kSeatLooksMs) {
    TRY_ASSIGN(const bool settled, others_settled());
    if (!settled) return {};
  }
  TRY_ASSIGN(const std::int64_t server, members_file_.servers_begun());
  membership_.set_server(static_cast<std::int32_t>(server));
  start_member();
  move(Phase::kMember, -1, false);
  return {};
}

Result<void> GroupSeat::look_at_member() {
  using State = client::GroupMember::State;
  member_->drain();
  const client::GroupMember::Seen seen = member_->look();
  switch (seen.state) {
    case State::kJoining:
      membership_.follow(std::set<TopicPartition>());
      return {};
    case State::kAssigned: {
      settled_ = true;
      membership_.follow(flat(seen.share));
      const std::lock_guard guard(mutex_);
      names_ = {Phase::kMember, seen.generation, seen.member_id};
      return {};
    }
    case State::kLost:
      lose();
      [[fallthrough]];
    case State::kRevoked:
      membership_.follow(std::set<TopicPartition>());
      if (membership_.claims().empty()) member_->gave_up();
      return {};
    case State::kFailed:
      break;
  }
  if (seen.error->code != Errc::kUnreachable || seen.error->sys_errno == EMFILE)
    return fail(*seen.error);
  membership_.set_server(0);
  TRY_ASSIGN(const bool served, client::is_served(store_.env().fs, store_.root()));
  if (!served) return go_on_alone();
  // Another one, or the old one is still at its end.
  ++servers_left_;
  member_.reset();
  TRY_ASSIGN(const bool lost, others_went_on());
  membership_.follow(std::set<TopicPartition>());
  between_since_ms_ = steady_ms();
  std::int32_t generation = -1;
  {
    const std::lock_guard guard(mutex_);
    generation = names_.generation;
  }
  move(Phase::kBetween, generation, lost);
  return {};
}

Result<GroupSeat::Change> GroupSeat::look() {
  look_now_ = false;
  Phase phase{};
  {
    const std::lock_guard guard(mutex_);
    phase = names_.phase;
  }
  settled_ = is_static_;
  switch (phase) {
    case Phase::kLocal: {
      TRY_ASSIGN(const bool served, client::is_served(store_.env().fs, store_.root()));
      TRY(served ? follow_server() : check_not_reset());
      settled_ = is_static_ || !served;
      break;
    }
    case Phase::kBetween:
      TRY(look_between());
      break;
    case Phase::kMember:
      TRY(look_at_member());
      break;
  }
  Change out;
  if (is_lost()) {
    out.lost.assign(membership_.claims().begin(), membership_.claims().end());
    if (!out.lost.empty()) return out;
    TRY(begin_anew());
  }
  TRY_ASSIGN(auto change, membership_.look());
  out.gained = std::move(change.gained);
  out.give_up = std::move(change.give_up);
  settled_ = settled_ && !change.wanting;
  return out;
}

void GroupSeat::release(const std::vector<TopicPartition>& claims) {
  membership_.release(claims);
  if (membership_.claims().empty()) look_now_ = true;
}

void GroupSeat::add_fds(std::vector<pollfd>& fds) const {
  if (membership_.fd() >= 0) fds.push_back({membership_.fd(), POLLIN, 0});
  if (member_) fds.push_back({member_->fd(), POLLIN, 0});
}

void GroupSeat::after_wake() {
  membership_.after_wake();
  if (!member_) return;
  pollfd news{member_->fd(), POLLIN, 0};
  if (::poll(&news, 1, 0) > 0) look_now_ = true;
}

int GroupSeat::due_in_ms() const {
  if (look_now_) return 0;
  const int due = membership_.due_in_ms();
  const std::lock_guard guard(mutex_);
  if (names_.phase != Phase::kBetween || is_static_) return due;
  return std::min(due, steady_ms() - between_since_ms_ < kHasteMs ? kHastyLookMs : kPatientLookMs);
}

Unexpected GroupSeat::not_now() {
  look_now_ = true;
  return fail(Errc::kRebalancing, fmt::format("group '{}' is rebalancing", group_));
}

Result<void> GroupSeat::commit(const std::vector<OffsetChange>& changes,
                               const std::function<Result<void>()>& still) {
  TRY(membership_.check());
  Names names;
  {
    const std::lock_guard guard(mutex_);
    if (lost_) return not_now();
    names = names_;
  }
  return names.phase == Phase::kLocal ? commit_here(names, changes, still)
                                      : commit_there(names, changes, still);
}

Result<void> GroupSeat::commit_here(const Names& names, const std::vector<OffsetChange>& changes,
                                    const std::function<Result<void>()>& still) {
  // The commit locks the offset store, for which the reading thread should not wait.
  reset_check_ms_ = std::numeric_limits<std::int64_t>::max();
  auto done = offsets_.commit(group_, names.generation, changes, still);
  reset_check_ms_ = steady_ms() + kResetCheckMs;
  return judge_here(names, std::move(done));
}

/// What it means that a commit to the files went so.
Result<void> GroupSeat::judge_here(const Names& names, Result<void> done) {
  if (done) return done;
  if (done.error().code == Errc::kServed || done.error().code == Errc::kRebalancing)
    return not_now();
  if (done.error().code != Errc::kConflict) return done;
  // A cluster's node was here, and nobody else may write to its directory: the next one takes it.
  if (met_server_ && store_.env().fs.stat(join_path(store_.root(), "spool.quorum")))
    return not_now();
  // A server that came and went unseen had the group meanwhile; else somebody reset it.
  TRY_ASSIGN(const std::int64_t begun, members_file_.servers_begun());
  TRY_ASSIGN(const std::int32_t now, offsets_.generation(group_));
  if (begun == servers_begun_ || now == names.generation) return done;
  lose();
  return not_now();
}

Result<void> GroupSeat::commit_in(client::Transaction& transaction,
                                  const std::vector<OffsetChange>& changes,
                                  const std::function<Result<void>()>& still) {
  TRY(membership_.check());
  Names names;
  {
    const std::lock_guard guard(mutex_);
    if (lost_) return not_now();
    names = names_;
  }
  const bool here = names.phase == Phase::kLocal;
  const bool member = names.phase == Phase::kMember;
  const client::Transaction::Consumed consumed{
      {group_, here || member ? names.generation : -1, member ? names.member_id : std::string()},
      !here,
      offsets_,
      changes,
      still};
  if (!here) TRY(still());  // the request has no topic ids
  auto done = transaction.commit(&consumed);
  if (here) return judge_here(names, std::move(done));
  if (!done && done.error().code == Errc::kDeleted) TRY(still());  // finds out which topic
  if (!done && (done.error().code == Errc::kServed || done.error().code == Errc::kRebalancing))
    return not_now();
  return done;
}

Result<void> GroupSeat::commit_there(const Names& names, const std::vector<OffsetChange>& changes,
                                     const std::function<Result<void>()>& still) {
  // Before the connection is made: one that is made now is to no server that has ended.
  const int left = servers_left_;
  if (commits_since_ != left) commits_.reset();
  if (!commits_) {
    commits_since_ = left;
    auto connection = connect();
    if (!connection && connection.error().code != Errc::kUnreachable)
      return fail(connection.error());
    if (!connection || !*connection) return not_now();
    commits_ = std::move(*connection);
  }
  client::Committing who{group_, -1, {}};
  if (names.phase == Phase::kMember) who = {group_, names.generation, names.member_id};
  const auto id = [this](const std::string& topic) {
    const std::lock_guard guard(mutex_);
    const auto known = topics_.find(topic);
    return known == topics_.end() ? std::nullopt : known->second;
  };
  TopicPartition at;
  const auto told = client::commit_offsets(*commits_, who, changes, id, &at);
  if (!told) {
    commits_.reset();
    if (told.error().code == Errc::kUnreachable) return not_now();
    return fail(told.error());
  }
  return *told == ErrorCode::kNone ? Result<void>() : refused(names, *told, at, still);
}

std::vector<std::string> GroupSeat::client_ids() {
  const auto server = connect();
  if (!server || !*server) return {};
  return client::member_client_ids(**server, group_).value_or(std::vector<std::string>());
}

void GroupSeat::retain(const std::vector<OffsetChange>& offsets) {
  client::Committing who{group_};
  {
    const std::lock_guard guard(mutex_);
    if (lost_ || names_.phase == Phase::kLocal || offsets.empty()) return;
    if (names_.phase == Phase::kMember) who = {group_, names_.generation, names_.member_id};
  }
  // A signal may be overdue by now, after the user's program has had its time to finish.
  client::Connection::Options options;
  options.timeout_ms = kRetainSilenceMs;
  if (const auto server = client::connect_local(store_.env().fs, store_.root(), std::move(options));
      server && *server)
    (void)client::retain_offsets(**server, {{who, offsets}});
}

Result<void> GroupSeat::refused(const Names& names, ErrorCode error, const TopicPartition& at,
                                const std::function<Result<void>()>& still) {
  switch (error) {
    case ErrorCode::kUnknownTopicOrPartition:
    case ErrorCode::kUnknownTopicId:
      TRY(still());
      if (steady_ms() - subscribed_ms_ < kNewPartitionServedMs) return not_now();
      break;
    case ErrorCode::kUnknownMemberId:
    case ErrorCode::kIllegalGeneration:
    case ErrorCode::kFencedInstanceId:
    case ErrorCode::kGroupIdNotFound:
      if (is_static_)
        return fail(Errc::kConflict,
                    fmt::format("subscribing members joined group '{}', so a consumer of chosen "
                                "partitions can no longer commit",
                                group_),
                    {"use another group"});
      // Of a member the next heartbeat tells the same.
      if (names.phase == Phase::kBetween) lose();
      return not_now();
    case ErrorCode::kRebalanceInProgress:
    case ErrorCode::kCoordinatorLoadInProgress:
    case ErrorCode::kCoordinatorNotAvailable:
    case ErrorCode::kNotCoordinator:
      return not_now();
    default:
      break;
  }
  return fail(kafka::local_error_of(
      error, fmt::format("group '{}', {}-{}", group_, at.topic, at.partition.value())));
}

}  // namespace spool
