#include "group/membership.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>

#include "base/clock.h"
#include "base/host_name.h"
#include "group/members_cache.h"

namespace spool {

namespace {

/// After somebody went his locks may be freed a little later than his files are closed.
constexpr std::array<std::int64_t, 4> kLookAgainMs{1, 5, 20, 50};
/// How often to look all the same: with a share that is not complete, and with one that is.
constexpr std::int64_t kWantingMs = 100;
constexpr std::int64_t kContentMs = 1000;
constexpr std::int64_t kAdoptMs = 1500;
constexpr int kFileToken = 0;
/// With many topics a look takes long, and may take only a small part of the time.
constexpr std::int64_t kRestPerLookMs = 20;
constexpr std::int64_t kRestingTopicsMin = 64;

/// When this process began, in clock ticks since boot: with the pid it names the process for good.
std::int64_t start_ticks(Fs& fs) {
  const auto text = read_file(fs, "/proc/self/stat", 4096);
  if (!text) return 0;
  // Behind the name, which may hold anything, stand the fields from the third on.
  std::size_t at = text->rfind(')');
  constexpr int kFieldsBetween = 20;
  for (int i = 0; i < kFieldsBetween && at != std::string::npos; ++i)
    at = text->find(' ', at + 1);
  std::int64_t out = 0;
  if (at != std::string::npos)
    (void)std::from_chars(text->data() + at + 1, text->data() + text->size(), out);
  return out;
}

}  // namespace

std::int64_t member_base(const std::string& group, const std::string& topic) {
  // No topic's name holds a blank, so no two pairs make the same name.
  return RangeLocks::base_of(fmt::format("member {} {}", group, topic), kMemberBits);
}
std::int64_t claim_base(const std::string& group, const std::string& topic) {
  return RangeLocks::base_of(fmt::format("claim {} {}", group, topic), kClaimBits);
}
std::string group_byte(const std::string& group) {
  return fmt::format("group {}", group);
}

Share fair_share(std::int32_t partitions, std::int32_t members, std::int32_t rank) {
  const std::int32_t least = partitions / members;
  const std::int32_t extra = partitions % members;
  return {rank * least + std::min(rank, extra), least + (rank < extra ? 1 : 0)};
}

Membership::Membership(Store& store, OffsetStore& offsets, Options options)
    : store_(store),
      offsets_(offsets),
      options_(std::move(options)),
      locks_(store.env().fs, store.root(), store.env().file_mode),
      file_(store.env().fs, store.root()),
      watcher_(!store.shared_host_fs()) {}

Membership::~Membership() {
  // The locks first: whoever is woken by the file's closing finds them free.
  for (auto& [name, topic] : topics_) {
    for (const PartitionId p : topic.held)
      locks_.unlock(topic.claims + p.value());
    want_no_more(topic);
    locks_.unlock(topic.members + topic.slot);
  }
}

/// The slot that it has for other topics, so that its rank is the same; else the lowest free one.
Result<std::int32_t> Membership::take_slot(std::int64_t base) {
  const std::int32_t first = options_.is_static ? kStaticSlots : 0;
  const std::int32_t end = options_.is_static ? kSlots : kStaticSlots;
  if (!topics_.empty()) {
    const std::int32_t usual = topics_.begin()->second.slot;
    TRY_ASSIGN(const bool got, locks_.try_lock(base + usual));
    if (got) return usual;
  }
  TRY_ASSIGN(const auto taken, locks_.held_by_others(base, kSlots));
  for (std::int32_t slot = first; slot < end; ++slot) {
    if (std::binary_search(taken.begin(), taken.end(), slot)) continue;
    TRY_ASSIGN(const bool got, locks_.try_lock(base + slot));
    if (got) return slot;
  }
  return fail(
      Errc::kConflict,
      fmt::format("group '{}' already has the maximum of {} members", options_.group, end - first),
      {"stop one before starting another"});
}

/// Whether a record's member is gone, so that another one may have its place.
Result<bool> Membership::is_free(const MembersFile::Place& place) {
  if (place.record.group.empty()) return true;
  if (group_hash(place.record.group) != place.group_hash) return false;  // cut: no way to ask
  const std::int64_t at = member_base(place.record.group, place.record.topic) + place.record.slot;
  if (locks_.holds(at)) {
    const auto own = topics_.find(place.record.topic);
    return own != topics_.end() && own->second.index != place.index;
  }
  TRY_ASSIGN(const bool alive, locks_.others_in(at, 1));
  return !alive;
}

Result<void> Membership::join(const std::string& name, const std::vector<PartitionId>& partitions) {
  if (!partitions.empty() && partitions.back().value() >= 1 << kClaimBits)
    return fail(
        Errc::kUnsupported,
        fmt::format("a group can consume at most {} partitions of a topic, and topic '{}' has more",
                    1 << kClaimBits, name));
  const LogEnv& env = store_.env();
  TRY_ASSIGN(const auto byte, env.locks.lock_byte(group_byte(options_.group)));
  // Where a server has the directory there is no operation to begin, and the generation is its own.
  std::optional<DirLocks::Operation> operation;
  if (!told_) {
    TRY_ASSIGN(operation, env.locks.begin());
  }
  Topic topic;
  topic.partitions = partitions;
  topic.members = member_base(options_.group, name);
  topic.claims = claim_base(options_.group, name);
  topic.wants = RangeLocks::base_of(fmt::format("want {} {}", options_.group, name), kClaimBits);
  // Opens the file of the locks before that of the members: the kernel closes them in this order.
  TRY_ASSIGN(topic.slot, take_slot(topic.members));
  const auto undo = [&](const Error& error) {
    want_no_more(topic);
    locks_.unlock(topic.members + topic.slot);
    return fail(error);
  };
  if (!told_) {
    const auto generation = offsets_.generation(options_.group);
    if (!generation) return undo(generation.error());
    if (joined_ && *generation != generation_)
      return undo(Error{Errc::kConflict, 0,
                        fmt::format("group '{}' was reset by another process; restart the consumer",
                                    options_.group)});
    generation_ = *generation;
  }
  // Before the record is written, which wakes the others.
  if (auto wanted = want(topic); !wanted) return undo(wanted.error());
  joined_ = true;
  topic.record.group = options_.group;
  topic.record.topic = name;
  topic.record.slot = topic.slot;
  topic.record.pid = static_cast<std::int32_t>(::getpid());
  topic.record.start_ticks = start_ticks(env.fs);
  topic.record.since = env.clock.now();
  topic.record.generation = generation_;
  topic.record.is_static = options_.is_static;
  topic.record.server = server_;
  topic.record.host = host_name();
  topic.record.client_id = options_.client_id;
  const std::lock_guard guard(mutex_);
  if (auto opened = file_.open_for_writing(env.locks, env.file_mode); !opened)
    return undo(opened.error());
  const auto index = file_.add(env.locks, topic.record,
                               [this](const MembersFile::Place& p) { return is_free(p); });
  if (!index) return undo(index.error());
  topic.index = *index;
  topics_[name] = std::move(topic);
  looks_.push_back(0);
  return {};
}

void Membership::follow(std::optional<std::set<TopicPartition>> told) {
  if (told == told_) return;
  told_ = std::move(told);
  looks_.push_back(0);
}

void Membership::set_server(std::int32_t number) {
  if (std::exchange(server_, number) == number) return;
  for (auto& [name, topic] : topics_) {
    topic.record.server = number;
    publish(topic);
  }
}

void Membership::set_partitions(const std::string& topic,
                                const std::vector<PartitionId>& partitions) {
  const auto found = topics_.find(topic);
  if (found == topics_.end() || found->second.partitions == partitions) return;
  found->second.partitions = partitions;
  looks_.push_back(0);
}

void Membership::leave(const std::string& name) {
  const auto found = topics_.find(name);
  if (found == topics_.end()) return;
  Topic& topic = found->second;
  for (const PartitionId p : topic.held) {
    locks_.unlock(topic.claims + p.value());
    claims_.erase({name, p});
  }
  topic.held.clear();
  want_no_more(topic);
  locks_.unlock(topic.members + topic.slot);
  publish(topic);  // wakes the others; the record counts no more
  const std::lock_guard guard(mutex_);
  topics_.erase(found);
  file_.rewind();
}

void Membership::publish(Topic& topic) {
  const std::lock_guard guard(mutex_);
  topic.record.partition_count = static_cast<std::int32_t>(topic.held.size());
  topic.record.partitions.clear();
  for (const PartitionId p : topic.held)
    topic.record.partitions.insert(p.value());
  // It only tells others; those who are not told look from time to time.
  (void)file_.write(topic.index, topic.record);
}

void Membership::set_blocked(TimestampMs since) {
  const std::lock_guard guard(mutex_);
  for (auto& [name, topic] : topics_) {
    if (topic.record.blocked_since == since) continue;
    topic.record.blocked_since = since;
    (void)file_.write(topic.index, topic.record);
  }
}

/// Shows what is chosen statically. Of what another one has chosen too, nothing: his turn is first.
Result<void> Membership::want(const Topic& topic) {
  if (!options_.is_static) return {};
  for (const PartitionId p : topic.partitions)
    TRY(locks_.try_lock(topic.wants + p.value()));
  return {};
}

void Membership::want_no_more(const Topic& topic) {
  if (!options_.is_static) return;
  for (const PartitionId p : topic.partitions)
    locks_.unlock(topic.wants + p.value());
}

/// All partitions but those that members with a static choice have, or wait for.
Result<std::vector<PartitionId>> Membership::shared(const Topic& topic) {
  std::vector<PartitionId> out = topic.partitions;
  TRY_ASSIGN(const bool any, locks_.others_in(topic.members + kStaticSlots, kSlots - kStaticSlots));
  if (!any) return out;
  TRY_ASSIGN(const auto wanted, locks_.held_by_others(topic.wants, std::int64_t{1} << kClaimBits));
  std::erase_if(out, [&](PartitionId p) {
    return std::binary_search(wanted.begin(), wanted.end(), p.value());
  });
  return out;
}

Result<bool> Membership::claim(Topic& topic, PartitionId p, Change& change) {
  const std::string& name = topic.record.topic;
  if (topic.held.contains(p)) return true;
  TRY_ASSIGN(const bool got, locks_.try_lock(topic.claims + p.value()));
  if (!got) return false;
  topic.held.insert(p);
  topic.free_since.erase(p);
  topic.adopted.erase(p);
  claims_.insert({name, p});
  change.gained.push_back({name, p});
  return true;
}

/// Shares partitions among `members`. `all` are those of the topics that have that many.
Result<void> Membership::share(const std::vector<Shared>& all, std::int32_t members,
                               std::int32_t rank, Change& change) {
  const auto count = static_cast<std::int32_t>(all.size());
  const Share own = fair_share(count, members, rank);
  // Of several topics, a member prefers some partitions of each to all of one.
  const bool several = count > 0 && all.front().topic != all.back().topic;
  const auto preferred = [&](std::int32_t i) {
    return several ? i % members == rank : i >= own.first && i < own.first + own.count;
  };
  const auto counts = [](const Shared& s) {
    return s.topic->held.contains(s.partition) && !s.topic->adopted.contains(s.partition);
  };
  auto have = std::ranges::count_if(all, counts);
  // What is not preferred goes first, and comes last.
  for (const bool inside : {false, true})
    for (std::int32_t i = 0; i < count && have > own.count; ++i) {
      const Shared& s = all[static_cast<std::size_t>(i)];
      if (preferred(i) != inside || !counts(s)) continue;
      change.give_up.push_back({s.topic->record.topic, s.partition});
      --have;
    }
  for (const bool inside : {true, false})
    for (std::int32_t i = 0; i < count && have < own.count; ++i) {
      const Shared& s = all[static_cast<std::size_t>(i)];
      if (preferred(i) != inside || s.topic->held.contains(s.partition)) continue;
      TRY_ASSIGN(const bool got, claim(*s.topic, s.partition, change));
      if (got) ++have;
    }
  if (have < own.count) change.wanting = true;
  if (!several || members == 1) return {};
  // Members with other topics, or of an older version, count differently. What all of them leave
  // alone is adopted.
  for (const Shared& s : all) {
    Topic& topic = *s.topic;
    if (topic.held.contains(s.partition)) continue;
    TRY_ASSIGN(const bool taken, locks_.others_in(topic.claims + s.partition.value(), 1));
    if (taken) topic.free_since.erase(s.partition);
    if (taken || looked_ - topic.free_since.emplace(s.partition, looked_).first->second < kAdoptMs)
      continue;
    TRY_ASSIGN(const bool got, claim(topic, s.partition, change));
    if (got) topic.adopted.insert(s.partition);
    if (got) adopted_ms_ = looked_;
  }
  return {};
}

Result<void> Membership::share_all(Change& change) {
  // Members that start together may get different slots, and so ranks, in different topics. They
  // must all pool the same topics, so the rank in the pool's first topic counts.
  struct Pool {
    std::int32_t rank = 0;
    std::vector<Shared> all;
  };
  std::map<std::int32_t, Pool> by_members;
  // Its rightful member may only have been slow, so it is offered back, ever more seldom.
  const bool offers = adopted_ms_ != 0 && looked_ - adopted_ms_ >= kAdoptMs << (adoptions_ + 1);
  if (offers) {
    adopted_ms_ = 0;
    ++adoptions_;
  }
  for (auto& [name, topic] : topics_) {
    TRY_ASSIGN(auto others, locks_.held_by_others(topic.members, kStaticSlots));
    const auto rank =
        static_cast<std::int32_t>(std::ranges::lower_bound(others, topic.slot) - others.begin());
    const auto members = static_cast<std::int32_t>(others.size()) + 1;
    auto& all = by_members.try_emplace(members, Pool{rank, {}}).first->second.all;
    const bool changed = std::exchange(topic.others, others) != others;
    if (changed) adoptions_ = 0;
    if (changed || offers) topic.adopted.clear();
    TRY_ASSIGN(const std::vector<PartitionId> partitions, shared(topic));
    for (const PartitionId p : topic.held)
      if (!std::ranges::binary_search(partitions, p)) change.give_up.push_back({name, p});
    for (const PartitionId p : partitions)
      all.push_back({&topic, p});
  }
  for (const auto& [members, pool] : by_members)
    TRY(share(pool.all, members, pool.rank, change));
  return {};
}

/// For a static choice, and for what a server has assigned.
Result<void> Membership::take_chosen(Topic& topic, Change& change) {
  const auto chosen = [&](PartitionId p) {
    return options_.is_static || told_->contains({topic.record.topic, p});
  };
  TRY(want(topic));  // others may have had the same choice
  for (const PartitionId p : topic.held)
    if (!chosen(p)) change.give_up.push_back({topic.record.topic, p});
  for (const PartitionId p : topic.partitions) {
    if (!chosen(p)) continue;
    TRY_ASSIGN(const bool got, claim(topic, p, change));
    if (!got) change.wanting = true;
  }
  return {};
}

Result<void> Membership::check() {
  TRY_ASSIGN(const bool named, locks_.named());
  if (named) return {};
  return fail(Errc::kConflict,
              fmt::format("'{}/spool.locks' was removed while members of group '{}' were using it",
                          store_.root(), options_.group),
              {"restart the consumer"});
}

Result<Membership::Change> Membership::look() {
  TRY(check());
  const std::int64_t now = steady_ms();
  std::erase_if(looks_, [&](std::int64_t at) { return at <= now; });
  looked_ = now;
  Change change;
  if (options_.is_static || told_) {
    for (auto& [name, topic] : topics_)
      TRY(take_chosen(topic, change));
  } else {
    TRY(share_all(change));
  }
  std::set<std::string> grown;
  for (const TopicPartition& at : change.gained)
    if (grown.insert(at.topic).second) publish(topics_.at(at.topic));
  wanting_ = change.wanting;
  rested_ = steady_ms() + kRestPerLookMs * (steady_ms() - now);
  if (std::ssize(topics_) < kRestingTopicsMin) rested_ = 0;
  return change;
}

void Membership::release(const std::vector<TopicPartition>& claims) {
  std::set<std::string> touched;
  for (const TopicPartition& tp : claims) {
    const auto topic = topics_.find(tp.topic);
    if (topic == topics_.end() || topic->second.held.erase(tp.partition) == 0) continue;
    locks_.unlock(topic->second.claims + tp.partition.value());
    claims_.erase(tp);
    touched.insert(tp.topic);
  }
  for (const std::string& name : touched)
    publish(topics_.find(name)->second);
}

void Membership::watch() {
  if (watched_ || topics_.empty()) return;
  watched_ = watcher_.add_file(file_.path(), kFileToken);
  if (watched_) looks_.push_back(0);  // for what happened since the last one
}

void Membership::after_wake() {
  if (watcher_.fd() < 0) return;
  bool all = false;
  if (watcher_.drain(all).empty() && !all) return;
  const std::int64_t now = steady_ms();
  looks_.assign(1, now);
  for (const std::int64_t later : kLookAgainMs)
    looks_.push_back(now + later);
}

int Membership::due_in_ms() const {
  const std::int64_t now = steady_ms();
  const std::int64_t every = !watched_ ? kProbeMs : wanting_ ? kWantingMs : kContentMs;
  std::int64_t at = looked_ + every;
  for (const std::int64_t look : looks_)
    at = std::min(at, look);
  return static_cast<int>(std::clamp<std::int64_t>(std::max(at, rested_) - now, 0, kContentMs));
}

namespace {

Result<std::vector<LiveMember>> live_members_among(const LogEnv& env,
                                                   const std::vector<MembersFile::Place>& places,
                                                   const std::optional<std::string>& group,
                                                   const std::vector<std::string>& topics) {
  RangeView view(env.fs, env.root);
  const std::string hash = group ? group_hash(*group) : std::string();
  std::vector<LiveMember> out;
  std::map<std::int64_t, std::size_t> by_slot;  // the slot's byte, and the place in `out`
  for (const MembersFile::Place& p : places) {
    if (p.group_hash.empty() || (group && p.group_hash != hash)) continue;
    const std::string name = group ? *group : p.record.group;
    const std::int64_t slot = member_base(name, p.record.topic) + p.record.slot;
    TRY_ASSIGN(const auto alive, view.held(slot, 1));
    if (alive.empty()) continue;
    LiveMember m{p.record, {}};
    m.record.group = name;
    for (const std::int32_t partition : p.record.partitions) {
      TRY_ASSIGN(const auto claimed, view.held(claim_base(name, p.record.topic) + partition, 1));
      if (!claimed.empty()) m.claimed.insert(partition);
    }
    const auto [known, added] = by_slot.emplace(slot, out.size());
    if (added) {
      out.push_back(std::move(m));
    } else if (m.record.since > out[known->second].record.since) {  // the other had the slot before
      out[known->second] = std::move(m);
    }
  }
  if (!group) return out;
  for (const std::string& topic : topics) {
    TRY_ASSIGN(const auto slots, view.held(member_base(*group, topic), kSlots));
    for (const std::int32_t slot : slots) {
      if (by_slot.contains(member_base(*group, topic) + slot)) continue;
      LiveMember m;
      m.record.group = *group;
      m.record.topic = topic;
      m.record.slot = slot;
      out.push_back(std::move(m));
    }
  }
  return out;
}

}  // namespace

Result<std::vector<LiveMember>> live_members(const LogEnv& env,
                                             const std::optional<std::string>& group,
                                             const std::vector<std::string>& topics) {
  TRY_ASSIGN(const auto places, MembersFile(env.fs, env.root).read_all());
  return live_members_among(env, places, group, topics);
}

Result<void> MembersCache::refresh() {
  MembersFile file(env_.fs, env_.root);
  const TimestampMs now = env_.clock.now();
  const auto stat = env_.fs.stat(file.path());
  if (stat && stat_ && stat->same_file(*stat_) && stat->size == stat_->size &&
      stat->modified == stat_->modified)
    return {};
  stat_.reset();
  by_group_hash_.clear();
  TRY_ASSIGN(auto places, file.read_all());
  for (MembersFile::Place& place : places)
    by_group_hash_[place.group_hash].push_back(std::move(place));
  // Writes within one tick of the file system's clock get the same time. Some tick in seconds.
  constexpr std::int64_t kFineTickMs = 50, kCoarseTickMs = 2000;
  if (stat &&
      now - stat->modified > (stat->modified.value() % 1000 == 0 ? kCoarseTickMs : kFineTickMs))
    stat_ = *stat;
  return {};
}

Result<std::vector<LiveMember>> MembersCache::of(const std::string& group,
                                                 const std::vector<std::string>& topics) {
  TRY(refresh());
  return live_members_among(env_, by_group_hash_[group_hash(group)], group, topics);
}

}  // namespace spool
