#include "consume/group_lanes.h"

#include <algorithm>
#include <poll.h>

#include <fmt/format.h>

#include "backend/directory/server_options.h"
#include "cli/context.h"
#include "client/local_server.h"
#include "io/posix_fs.h"
#include "log/appender.h"
#include "log/transactions.h"

namespace spool {

namespace {

/// As long as a server gives a producer that is gone, and a little more.
constexpr std::int64_t kSettleMaxMs = 70'000;
constexpr int kSettleTickMs = 20;

}  // namespace

namespace {

/// Whether somebody is there to end what is open: a server, or a command that lives. What a broker
/// has left open is nobody's here, and counts for nothing until it comes back.
Result<bool> will_end(Store& store) {
  TRY_ASSIGN(const bool served, client::is_served(store.env().fs, store.root()));
  if (served) return true;
  TRY_ASSIGN(const auto all, client::TxnLog(store).all());
  return std::any_of(all.begin(), all.end(), [](const auto& one) {
    return client::txn_slot_of(one.first) && one.second.record.open();
  });
}

}  // namespace

/// Waits for the end of transactions that commit offsets of these; who had a partition before may
/// have died in one.
Result<void> GroupOffsets::settle(const std::vector<TopicPartition>& wanted) {
  if (wanted.empty()) return {};
  const std::int64_t since = steady_ms();
  for (;;) {
    TRY_ASSIGN(const auto open, group_.undecided(*options_.name));
    const auto undecided = std::find_if(wanted.begin(), wanted.end(),
                                        [&](const auto& at) { return open.contains(at); });
    if (undecided == wanted.end()) return {};
    TRY_ASSIGN(const int ended, client::end_abandoned(store_, server_options()));
    if (ended > 0) continue;
    TRY_ASSIGN(const bool wait, will_end(store_));
    if (!wait) return {};
    if (steady_ms() - since > kSettleMaxMs || signal_overdue())
      return fail(Errc::kConflict,
                  fmt::format("group '{}': a transaction that commits an offset of {}-{} does not "
                              "end; 'spool topics describe {}' shows it",
                              *options_.name, undecided->topic, undecided->partition.value(),
                              kOffsetsTopic));
    (void)::poll(nullptr, 0, kSettleTickMs);
  }
}

Result<void> GroupOffsets::know(const TopicInfo& topic) {
  if (!options_.offsets_file) return {};  // a group's offsets go with their topic
  std::optional<Uuid> id = topic.id;
  if (!id && !topic.partitions.empty()) {
    const PartitionPlace first = store_.place(topic, topic.partitions.front());
    TRY_ASSIGN(id, read_topic_id(store_.env().fs, first.dir));
  }
  const std::lock_guard guard(mutex_);
  ids_.erase(topic.name);
  if (id) ids_.emplace(topic.name, *id);
  return {};
}

TopicIds GroupOffsets::ids() {
  const std::lock_guard guard(mutex_);
  return ids_;
}

Result<std::map<TopicPartition, Offset>> GroupOffsets::committed(
    const std::vector<TopicPartition>& settled) {
  if (options_.offsets_file) return read_offsets_file(posix_fs(), *options_.offsets_file, ids());
  std::map<TopicPartition, Offset> out;
  if (!options_.name) return out;
  TRY(settle(settled));
  TRY_ASSIGN(const auto group, group_.group(*options_.name));
  if (!group) return out;
  for (const auto& [at, value] : group->offsets)
    out[at] = value.offset;
  return out;
}

Result<void> GroupOffsets::commit(std::map<TopicPartition, Offset> offsets,
                                  const std::map<TopicPartition, PartitionPlace>& places) {
  while (!offsets.empty()) {
    TRY_ASSIGN(const auto gone, try_commit(offsets, places, nullptr));
    if (!gone) break;
    std::erase_if(offsets, [&](const auto& each) { return each.first.topic == *gone; });
    const std::lock_guard guard(mutex_);
    gone_.insert(*gone);
  }
  return {};
}

Result<void> GroupOffsets::commit_in(client::Transaction& transaction,
                                     const std::map<TopicPartition, Offset>& offsets,
                                     const std::map<TopicPartition, PartitionPlace>& places) {
  TRY_ASSIGN(const auto gone, try_commit(offsets, places, &transaction));
  if (!gone) return {};
  const std::lock_guard guard(mutex_);
  gone_.insert(*gone);
  return fail(Errc::kServed, fmt::format("topic '{}' was deleted", *gone));
}

std::set<std::string> GroupOffsets::take_gone() {
  const std::lock_guard guard(mutex_);
  return std::exchange(gone_, {});
}

void GroupOffsets::forget_gone(const std::string& topic) {
  const std::lock_guard guard(mutex_);
  gone_.erase(topic);
}

namespace {

/// Whether a failure with the partition's files is that its topic was deleted.
bool was_deleted(Fs& fs, const PartitionPlace& place) {
  if (place.confirm) {
    const auto there = place.confirm();
    return !there && there.error().code == Errc::kDeleted;
  }
  const auto folder = fs.stat(place.dir);
  return !folder && folder.error().code == Errc::kNotFound;
}

}  // namespace

/// Nothing is committed where it gives a topic: that was deleted.
Result<std::optional<std::string>> GroupOffsets::try_commit(
    const std::map<TopicPartition, Offset>& offsets,
    const std::map<TopicPartition, PartitionPlace>& places, client::Transaction* transaction) {
  const bool syncs = options_.offsets_file || !seat_ || !seat_->syncs();
  for (const auto& [at, offset] : offsets) {
    if (!syncs) break;
    const auto synced = sync_.sync(places.at(at), offset);
    if (synced) continue;
    if (was_deleted(store_.env().fs, places.at(at))) return std::optional(at.topic);
    return fail(synced.error());
  }
  // Of a topic that was deleted nothing is committed any more: one that is made again under its
  // name would be read from there.
  std::optional<std::string> gone;
  const auto still = [&]() -> Result<void> {
    std::string asked;
    for (const auto& [at, offset] : offsets) {
      const PartitionPlace& place = places.at(at);
      if (!place.confirm || at.topic == asked) continue;
      const auto there = place.confirm();
      if (!there && there.error().code == Errc::kDeleted) gone = at.topic;
      TRY(there);
      asked = at.topic;
    }
    return {};
  };
  if (options_.offsets_file) {
    // Members of one group may share the file.
    std::optional<DirLocks::ByteLock> byte;
    if (options_.name) {
      TRY_ASSIGN(const std::string file, name_of_file(posix_fs(), *options_.offsets_file));
      TRY_ASSIGN(byte, store_.env().locks.lock_byte("offsets-file " + file));
    }
    if (const auto there = still(); !there && !gone) return fail(there.error());
    if (gone) return gone;
    TRY(update_offsets_file(posix_fs(), *options_.offsets_file, offsets, ids()));
    return gone;
  }
  if (seat_ == nullptr) return gone;
  std::vector<OffsetChange> changes;
  for (const auto& [at, offset] : offsets)
    changes.push_back({at, offset, ""});
  const auto done = transaction != nullptr ? seat_->commit_in(*transaction, changes, still)
                                           : seat_->commit(changes, still);
  if (!done && !gone) return fail(done.error());
  return gone;
}

Result<Offset> end_for(LaneContext& context, const TopicPartition& at,
                       const PartitionPlace& place) {
  Offset until = kNoLimit;
  if (end_is_given(context.options, at.partition)) {
    LaneContext silent = context;  // who reads it says what there is to say
    silent.tell = [](const std::string&) {};
    Lane lane(at.topic, place);
    TRY(lane.look(silent, true));
    until = lane.until;
  }
  if (context.options.follow) return until;
  TRY_ASSIGN(const PartitionView view, view_partition(context.env, place));
  if (!context.options.read_committed) return std::min(until, view.log_end);
  TRY_ASSIGN(const Offset stable, context.stable_end(place, view));
  return std::min(until, stable);
}

namespace {

/// Without a commit that holds.
Result<void> start_by_policy(const LaneContext& context, const std::string& why, GroupLane& lane) {
  const ResetPolicy policy = context.options.group.reset;
  if (policy == ResetPolicy::kError)
    return fail(Errc::kOutOfRange,
                fmt::format("{}: {} (--reset error); 'spool reset-offsets' sets one",
                            lane.place.name(), why));
  lane.start = lane.view.log_start;
  if (policy == ResetPolicy::kEarliest) return {};
  if (context.options.read_committed) {
    TRY_ASSIGN(lane.stable,
               last_stable_offset(context.env, lane.place, lane.view.log_start, lane.view.log_end));
  }
  lane.start = lane.stable;
  // Else the next run would start at the end of then, and what comes between were lost.
  lane.start_counts = true;
  return {};
}

}  // namespace

Result<void> set_group_span(LaneContext& context, std::optional<Offset> committed, bool first_time,
                            GroupLane& lane) {
  const GroupOptions& group = context.options.group;
  TRY(lane.look(context, !first_time));
  const Offset log_start = lane.view.log_start;
  const Offset log_end = lane.view.log_end;
  if (first_time && start_is_given(context.options, lane.tp.partition)) {
    lane.start_counts = true;
  } else if (!committed) {
    const std::string where = group.name           ? fmt::format("group '{}'", *group.name)
                              : group.offsets_file ? fmt::format("'{}'", *group.offsets_file)
                                                   : std::string("nobody");
    TRY(start_by_policy(context, where + " has no offset for it", lane));
  } else if (*committed > log_end) {
    const std::string why = fmt::format("the committed offset {} is behind the end, which is {}",
                                        committed->value(), log_end.value());
    TRY(start_by_policy(context, why, lane));
    context.tell(
        fmt::format("{}: {}; reading starts at {}", lane.place.name(), why, lane.start.value()));
  } else {
    lane.start = *committed;
    // It may be behind a transaction that is open.
    if (context.options.follow && context.options.read_committed && lane.start > log_start) {
      TRY_ASSIGN(lane.stable, context.stable_end(lane.place, lane.view));
    }
  }
  if (lane.start < log_start) {
    context.tell(gone_notice(lane.place.name(), lane.start, log_start));
    lane.start = log_start;
  }
  lane.printed = lane.handled = lane.start;
  return {};
}

}  // namespace spool
