// A partition that other nodes have too: leading it, following another leader, and the high
// watermark that both keep.

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

#include "base/clock.h"
#include "broker/partition/partition.h"
#include "log/recover.h"

namespace spool::broker {

namespace {

using cluster::LeaderState;
using cluster::PartitionState;
using kafka::ErrorCode;

/// With nothing held.
void run_all(const std::vector<std::function<void()>>& calls) {
  for (const auto& call : calls)
    call();
}

}  // namespace

void Partition::replicate(NodeId me, Listeners listeners) {
  const std::lock_guard guard(mutex_);
  place_.replicated = true;
  if (replicas_) return;
  listeners_ = std::move(listeners);
  replicas_ = std::make_unique<ReplicaState>(me, workers_);
}

/// The log was opened, or its files are other ones. Where batches end that were there before is not
/// known, so that the high watermark passes all of them at once: before that no leader is settled.
void Partition::know_end(Appender* opened) {
  ReplicaState& r = *replicas_;
  load_epochs(opened != nullptr ? opened : appender_.get());
  // On a full disk a leader's epoch is not in the file yet.
  if (r.state().leader == r.me() && end_.epoch == Epoch(r.state().leader_epoch) &&
      (r.epochs().empty() || r.epochs().back().epoch < end_.epoch)) {
    cluster::cut_epochs(r.epochs(), end_.next_offset);
    r.epochs().push_back({end_.epoch, end_.next_offset});
  }
  // Deleted records were committed, but lost ones may not have been.
  const Offset start = start_lost_ ? std::min(log_start_, due_local_start()) : log_start_;
  r.reopened(start, end_, [this](Offset offset) { return end_at(offset); });
}

/// Needs the mutex. As an end, `offset` or, where no batch begins there, what is before it. Where
/// the log does not read the old high watermark stays: it is a lower bound.
Appender::End Partition::end_at(Offset offset) {
  if (offset >= end_.next_offset) return end_;
  const auto slice = slices_->find(offset, 0, true, end_);
  std::array<std::byte, kBatchHeaderBytes> raw{};
  if (!slice || !slice->file) return replicas_->high();
  const auto got = slice->file->read_at(raw, slice->position);
  if (!got || *got < raw.size()) return replicas_->high();
  const Offset next = std::min(offset, BatchHeader::decode(raw.data()).base_offset);
  if (next <= replicas_->high().next_offset) return replicas_->high();
  return {slice->segment, slice->position, next, end_.epoch};
}

/// Needs the mutex. The log is shorter than it was while this replica may be in the ISR: it must
/// neither lead nor be counted on, until the node has registered anew.
void Partition::note_lost_end() {
  ++truncations_;
  if (!replicas_->lose_end()) return;
  env_.reporter.warning(
      fmt::format("{}: the end of the log was lost, up to offset {}; fetching it again",
                  place_.name(), end_.next_offset.value()));
  workers_.run(listeners_.lost);
}

/// Needs the mutex.
void Partition::close_if_end_is_lost() {
  if (appender_ && appender_->lost_end()) close_as_lost();
}

/// Needs the mutex. A topic that is being deleted has no replicas any more.
void Partition::close_if_folder_is_lost() {
  if (!replicas_ || replicas_->state().replicas.empty() || end_.next_offset == Offset(0)) return;
  const auto folder = env_.fs.stat(place_.dir);
  if ((appender_ || parked_) && !folder && folder.error().code == Errc::kNotFound) close_as_lost();
}

/// Needs the mutex.
void Partition::close_as_lost() {
  appender_.reset();
  parked_ = false;
  closed_for_lost_end_ = true;
  note_lost_end();
}

void Partition::left_isr() {
  const std::lock_guard guard(mutex_);
  replicas_->left_isr();
}

Result<void> Partition::set_remote(RemoteLogPtr log) {
  const std::lock_guard guard(mutex_);
  replicated_remote_ = std::move(log);
  return slices_ ? look_at_start() : Result<void>();
}

void Partition::know_high(Watermark high) {
  const std::lock_guard guard(mutex_);
  if (high.verified) return replicas_->set_checkpoint(high.offset);
  replicas_->set_unverified_checkpoint(high.offset);
}

Watermark Partition::high_for_disk() {
  const std::lock_guard guard(mutex_);
  return replicas_->renew_checkpoint();
}

Result<cluster::LogTold> Partition::tell_log() {
  TRY(open_if_written());
  while (install_replacement()) {
  }
  cluster::LogTold out;
  std::string cut;
  {
    const std::lock_guard guard(mutex_);
    if (!appender_ && !parked_) return fail(Errc::kIo, place_.name() + " was closed");
    ReplicaState& r = *replicas_;
    if (place_.topic_id) out.topic = *place_.topic_id;
    out.partition = place_.partition.value();
    out.leader_epoch = r.state().leader_epoch;
    out.end = end_.next_offset;
    out.last = cluster::epoch_before(r.epochs(), out.end);
    out.high = std::max(r.checkpoint(), r.high().next_offset);
    out.original = !uncompared_ && (!resync_ || resync_->cause != Resync::Cause::kCopy);
    out.unsure = r.end_in_doubt(out.end) || start_lost_ || !out.original;
    cut = cut_path(place_, out.end);
    // After a power cut, only its index may show that the newest segment is missing.
    if (end_.segment < out.end && env_.fs.stat(segment_path(place_.dir, out.end, kIndexSuffix)))
      out.unsure = true;
  }
  // What was cut there by a recovery may have been half a batch, or one that has rotted since it
  // was acknowledged.
  out.unsure = out.unsure || out.end == Offset(0) || env_.fs.stat(cut).has_value();
  return out;
}

void Partition::raise_high(Offset high, DeferredCalls& later) {
  if (replicas_->raise_high(high, end_, later)) later.emplace_back([this] { wake_clients(); });
}

/// Whether this node leads in that epoch already; then it knows the new state.
bool Partition::lead_on(const PartitionState& state, std::int32_t min_isr) {
  DeferredCalls later;
  {
    const std::lock_guard guard(mutex_);
    ReplicaState& r = *replicas_;
    r.assign(state);
    if (state.isr.size() == state.replicas.size()) uncompared_ = false;
    if (!r.leads_in(state.leader_epoch)) return false;
    r.leader()->renew(state, min_isr);
    raise_high(r.leader()->high(), later);
    // Nobody knows when there will be: who waits tries again, and is refused until then.
    if (!r.leader()->enough()) replicas_->fail_pending();
  }
  run_all(later);
  return true;
}

Result<void> Partition::lead(const PartitionState& state, std::int32_t min_isr) {
  if (lead_on(state, min_isr)) return {};
  {
    const std::lock_guard guard(mutex_);
    if (!replicas_->may_lead(state.leader_epoch))
      return fail(Errc::kIo, place_.name() + " has lost records and needs a new leader epoch");
  }
  TRY(open_if_written());
  while (install_replacement()) {
  }
  {
    const std::lock_guard one(open_mutex_);
    const Epoch epoch(state.leader_epoch);
    std::shared_ptr<Appender> appender;
    Offset least_end;
    {
      const std::lock_guard guard(mutex_);
      least_end = std::max(agreed_start_.value_or(Offset(0)),
                           replicated_remote_ ? replicated_remote_->end() : Offset(0));
      replicas_->step_down();  // of an epoch before: nothing is appended under that any more
      if (!appender_ && !parked_) return fail(Errc::kIo, place_.name() + " was closed");
    }
    // The epoch is written down where there are records.
    if (std::max(log_end(), least_end) > Offset(0) && !has_log()) TRY(open_now());
    {
      const std::lock_guard guard(mutex_);
      appender = appender_;
      // After an unclean election this log may end before the store's, or below the agreed start.
      if (appender && end_.next_offset < least_end) TRY(begin_anew(least_end, true));
      if (least_end > Offset(0)) TRY(look_at_start());
      discard_malformed_epochs(place_.dir);
    }
    const auto led = appender ? appender->lead(epoch) : Result<void>();
    const std::lock_guard guard(mutex_);
    close_if_end_is_lost();
    TRY(led);
    if (!replicas_->may_lead(state.leader_epoch))
      return fail(Errc::kIo, place_.name() + " has lost records and needs a new leader epoch");
    if (appender_ != appender) return fail(Errc::kIo, place_.name() + " was closed");
    if (appender) end_ = appender->end();
    end_.epoch = epoch;
    know_end();
    ReplicaState& r = *replicas_;
    if (!appender) r.epochs() = {{epoch, Offset(0)}};
    if (end_.next_offset < r.checkpoint())
      env_.reporter.warning(fmt::format(
          "{}: leading without the acknowledged records at offsets {} to {}; new records reuse "
          "these offsets, so reset the groups that have committed one of them",
          place_.name(), end_.next_offset.value(), r.checkpoint().value() - 1));
    producers_.verifications().clear();  // their coordinator is asked again
    if (resync_) {
      uncompared_ = state.replicas.size() > 1;
      end_resync();
    }
    r.become_leader(state, min_isr, end_.next_offset, on_disk_);
  }
  synced_for_followers(true);
  longer();
  return {};
}

Result<void> Partition::follow(const PartitionState& state) {
  {
    const std::lock_guard guard(mutex_);
    ReplicaState& r = *replicas_;
    r.step_down();
    r.assign(state);
    if (!state.isr.empty() && state.isr.size() == state.replicas.size()) uncompared_ = false;
    replicas_->fail_pending();
  }
  longer();
  wake_clients();  // they are told to go elsewhere
  if (state.leader == cluster::kNobody) return {};
  TRY(open_if_written());
  const std::lock_guard guard(mutex_);
  replicas_->become_follower();
  return {};
}

Result<bool> Partition::drop(const std::function<Result<bool>()>& remove) {
  const std::lock_guard one(open_mutex_);
  {
    const std::lock_guard guard(mutex_);
    ReplicaState& r = *replicas_;
    // Of a node that stops, or a topic that goes, nothing is known: then nothing is removed either.
    if (r.state().replicas.empty() || std::ranges::count(r.state().replicas, r.me()) > 0)
      return false;
    appender_.reset();
    begin_without_files();
    replicas_->set_checkpoint(Offset(0));  // nothing is lost that is removed
  }
  return remove();
}

void Partition::suspend(bool suspended) {
  {
    const std::lock_guard guard(mutex_);
    if (!replicas_ || !replicas_->suspend(suspended)) return;
    if (suspended) replicas_->fail_pending();
  }
  if (suspended) wake_clients();
}

/// Asked for each batch: without replicas it costs nothing. They are there before anybody else
/// finds the partition, or never.
Partition::Standing Partition::standing() {
  if (!replicas_) return Standing::kLeads;
  const std::lock_guard guard(mutex_);
  if (!replicas_->leader() || replicas_->suspended()) return Standing::kElsewhere;
  return replicas_->leader()->settled() ? Standing::kLeads : Standing::kSettling;
}

PartitionState Partition::replicas() {
  const std::lock_guard guard(mutex_);
  return replicas_ ? replicas_->state() : PartitionState();
}

Offset Partition::agreed() {
  const std::lock_guard guard(mutex_);
  return replicas_ ? replicas_->high().next_offset : kAllAgreed;
}

bool Partition::may_be_cleaned() {
  const std::lock_guard guard(mutex_);
  if (resync_) return false;
  return !replicas_ || ((appender_ || parked_) && replicas_->high().next_offset >= end_.segment);
}

std::optional<Offset> Partition::unseen() {
  if (!replicas_) return std::nullopt;
  const std::lock_guard guard(mutex_);
  if (!replicas_->leader() || replicas_->high().next_offset >= end_.next_offset)
    return std::nullopt;
  return end_.next_offset;
}

bool Partition::enough_in_sync() {
  if (!replicas_) return true;
  const std::lock_guard guard(mutex_);
  return replicas_->enough_in_sync();
}

cluster::ReplicationWindows::Isr Partition::window_isr() {
  if (!replicas_) return {};
  const std::lock_guard guard(mutex_);
  ReplicaState& r = *replicas_;
  if (!r.enough_in_sync() || r.state().isr.size() < 2) return {};
  auto isr = r.state().isr;
  std::ranges::sort(isr);
  return isr;
}

void Partition::hold_until_replicated(Offset upto,
                                      cluster::ReplicationWindows::Reservation reservation) {
  const std::lock_guard guard(mutex_);
  replicas_->hold(upto, std::move(reservation));
}

bool Partition::trimmed_everywhere(Offset start) {
  if (!replicas_) return true;
  const std::lock_guard guard(mutex_);
  return replicas_->trimmed_everywhere(start);
}

/// The disk takes no more: another one in sync leads on, where there is one.
void Partition::hand_over() {
  if (const std::lock_guard guard(mutex_); !replicas_->hand_over()) return;
  listeners_.lost();
}

// --- a follower

/// A leader counts what it hears of as safe. A log that was just opened may have more than the
/// disk: its process was killed, or another leader came during a sync.
std::optional<ReplicaAsk> Partition::ask(std::function<void(bool soon)> later) {
  Offset end;
  {
    std::unique_lock guard(mutex_);
    ReplicaState& r = *replicas_;
    end = end_.next_offset;
    const bool fetches = r.follows() && (!resync_ || steady_ms() >= resync_->retry_ms);
    if (fetches && (appender_ || parked_) && end <= on_disk_) {
      if (resync_ && resync_->phase == Resync::Phase::kInstalling) {
        guard.unlock();
        workers_.run([this, keep = weak_from_this().lock(), later = std::move(later)] {
          later(install_replacement());
        });
        return std::nullopt;
      }
      if (resync_ && end == log_start_) end_resync();  // nothing to compare or to keep
      ReplicaAsk out;
      if (place_.topic_id) out.topic = *place_.topic_id;
      out.number = place_.partition.value();
      out.leader_epoch = r.state().leader_epoch;
      out.offset = end;
      out.last = cluster::epoch_before(r.epochs(), end);
      out.high = r.high().next_offset;
      out.start = start_;
      out.idle = out.high == end && cluster::contains(r.state().isr, r.me());
      if (resync_) {
        out.offset = resync_->next;
        out.last = resync_->last;
        out.start = resync_->cause == Resync::Cause::kCopy ? kStartOfCopy : kStartAfterPurge;
        out.idle = false;
      }
      return out;
    }
    if (!fetches) end = Offset(-1);
  }
  if (end < Offset(0)) {
    later(false);
  } else {
    follow_on_disk(end, std::move(later));
  }
  return std::nullopt;
}

/// What the disk did not take is asked for again.
void Partition::follow_on_disk(Offset upto, std::function<void(bool ok)> done) {
  wait_for_disk(upto, [this, done = std::move(done)](bool ok) {
    if (!ok && follows())
      if (const auto opened = open(); !opened) env_.reporter.warning(opened.error().message());
    done(ok);
  });
}

bool Partition::follows() {
  const std::lock_guard guard(mutex_);
  return replicas_->follows();
}

/// Needs the mutex.
Result<void> Partition::cut(Offset end) {
  if (end <= log_start_) return begin_anew(end, false);
  env_.reporter.warning(
      fmt::format("{}: truncating from offset {} to {}, where the log diverges from the leader's; "
                  "the removed records are kept in '{}'",
                  place_.name(), end_.next_offset.value(), end.value(), cut_path(place_, end)));
  const Offset high = replicas_->high().next_offset;
  const auto done = appender_->cut_back(end);
  if (!done) appender_.reset();  // the next open() finds what is left
  TRY(done);
  // Damage before `end` makes the truncation go further.
  if (appender_->next_offset() < high && end >= high) note_lost_end();
  return look_at_cut();
}

/// Needs the mutex. Nothing of the log is its leader's: as an empty one it begins where that
/// starts, for good, so that whoever leads next gives no offset again. `expired`: it was older than
/// all that the leader has.
Result<void> Partition::begin_anew(Offset start, bool expired) {
  const bool replaced = expired && start < end_.next_offset;
  if (!replaced && end_.next_offset > log_start_) {
    env_.reporter.report(
        {expired ? Level::kEvent : Level::kWarning,
         fmt::format(
             "{}: truncating fully and restarting at offset {}: the leader does not have offsets "
             "{} to {}{}",
             place_.name(), start.value(), log_start_.value(), end_.next_offset.value() - 1,
             expired ? "" : fmt::format("; they are kept in '{}/spool.cut-*'", place_.dir))});
  }
  const auto done = appender_->begin_anew(start, !expired);
  if (!done) appender_.reset();
  TRY(done);
  on_disk_ = restarted_at_ = start;
  return look_at_cut();
}

/// Needs the mutex.
Result<void> Partition::look_at_cut() {
  ReplicaState& r = *replicas_;
  ++truncations_;
  producers_.unload();
  end_ = appender_->end();
  on_disk_ = std::min(on_disk_, end_.next_offset);
  slices_->forget();
  TRY(look_at_start());
  r.truncated(end_.next_offset);
  know_end();
  cluster::cut_epochs(r.epochs(), end_.next_offset);
  return producers_.ensure_loaded();
}

/// Needs the mutex. What is no whole batch comes again.
Result<void> Partition::take_batches(Bytes batches) {
  ReplicaState& r = *replicas_;
  while (!batches.empty()) {
    BatchView view;
    const BatchState state = check_batch(batches, view.header);
    if (state == BatchState::kPartial) return {};
    if (state != BatchState::kWhole)
      return fail(Errc::kCorrupt, fmt::format("{}: the leader's records at offset {} are damaged",
                                              place_.name(), end_.next_offset.value()));
    view.bytes = batches.first(static_cast<std::size_t>(view.header.size()));
    batches = batches.subspan(view.bytes.size());
    // A fetch may begin within a batch that compaction has left.
    if (view.header.next_offset() <= end_.next_offset) continue;
    // Here a batch ends where the leader has the middle of one: another log, from there on.
    if (view.header.base_offset < end_.next_offset) {
      TRY(cut(view.header.base_offset));
      if (end_.next_offset < view.header.base_offset) return {};
    }
    if (view.header.producer_id >= 0) TRY(producers_.ensure_loaded());
    const Appender::End before = end_;
    TRY(appender_->append_as_it_stands(view.bytes, before.next_offset));
    if (r.epochs().empty() || r.epochs().back().epoch != view.header.leader_epoch) {
      cluster::cut_epochs(r.epochs(), view.header.base_offset);
      if (r.epochs().empty() || r.epochs().back().epoch != view.header.leader_epoch)
        r.epochs().push_back({view.header.leader_epoch, view.header.base_offset});
    }
    note_placed(view, before);
  }
  return {};
}

void Partition::take(const ReplicaAsk& asked, const ReplicaNews& news,
                     std::function<void(bool soon)> done) {
  const bool changes = asked.start < Offset(0) || !news.records.empty() || news.diverging ||
                       news.error == ErrorCode::kOffsetOutOfRange;
  if (changes && follows() && !has_log())
    if (const auto opened = open(); !opened) {
      env_.reporter.warning(opened.error().message());
      return done(false);
    }
  DeferredCalls later;
  Result<void> taken;
  Offset upto(-1);
  bool soon = news.error == ErrorCode::kNone || news.error == ErrorCode::kOffsetOutOfRange;
  {
    const std::lock_guard guard(mutex_);
    ReplicaState& r = *replicas_;
    const bool current =
        r.follows() && (appender_ || !changes) && r.state().leader_epoch == asked.leader_epoch &&
        resync_.has_value() == (asked.start < Offset(0)) &&
        (resync_ ? resync_->next == asked.offset && resync_->phase != Resync::Phase::kInstalling
                 : end_.next_offset == asked.offset);
    if (!current) {
      // It is about a log that was another one.
    } else if (resync_) {
      r.set_checkpoint(std::max(r.checkpoint(), news.high));
      const auto at_once = take_for_resync(news);
      if (!at_once) taken = fail(at_once.error());
      soon = at_once.value_or(false);
    } else if (news.error == ErrorCode::kOffsetOutOfRange &&
               std::max(news.log_start, log_start_) < end_.next_offset) {
      begin_full_copy();
    } else if (news.error == ErrorCode::kOffsetOutOfRange ||
               (news.diverging && news.log_start == end_.next_offset)) {
      // What comes next has expired there, or else all of this log has, and its epochs with it.
      taken = begin_anew(news.log_start, true);
    } else if (news.error == ErrorCode::kNone && news.diverging) {
      const Offset end = cluster::cut_for(r.epochs(), end_.next_offset, *news.diverging);
      // What would be left of the log has expired there, or nothing would be.
      taken = end <= std::max(log_start_, news.log_start) ? begin_anew(news.log_start, false)
                                                          : cut(end);
    } else if (news.error == ErrorCode::kNone) {
      taken = take_batches(as_bytes(news.records));
      r.set_checkpoint(
          std::max(r.checkpoint(), news.high));  // also where this log is not so far yet
      if (end_.next_offset > asked.offset) upto = end_.next_offset;
      raise_high(std::min(news.high, end_.next_offset), later);
    }
    if (!taken) discard_malformed_epochs(place_.dir);
    if (!taken) close_if_sync_failed();
    close_if_end_is_lost();
  }
  run_all(later);
  if (!taken) env_.reporter.warning(taken.error().message());
  soon = soon && taken;
  if (upto < Offset(0)) return done(soon);
  follow_on_disk(upto, [soon, done = std::move(done)](bool ok) { done(ok && soon); });
}

// --- a leader

ReplicaNews Partition::tell(NodeId follower, std::int64_t life, const ReplicaAsk& asked,
                            std::int64_t bytes_max, std::int64_t now_ms) {
  ReplicaNews out;
  out.topic = asked.topic;
  out.number = asked.number;
  out.asked = asked.offset;
  DeferredCalls later;
  Result<Slice> slice;
  std::vector<EpochStart> epochs;
  bool check_crc = true;
  {
    const std::lock_guard guard(mutex_);
    if (!replicas_ || (!appender_ && !parked_) || !replicas_->leads_in(asked.leader_epoch)) {
      out.error = ErrorCode::kNotLeaderOrFollower;
      return out;
    }
    ReplicaState& r = *replicas_;
    // One that may lead as well knows better: what was acknowledged is gone here without a trace.
    if (asked.high > end_.next_offset && (cluster::contains(r.state().eligible, follower) ||
                                          cluster::contains(r.state().isr, follower))) {
      env_.reporter.warning(fmt::format(
          "{}: resigning as leader: the log ends at offset {}, but node {} has high watermark {}",
          place_.name(), end_.next_offset.value(), follower, asked.high.value()));
      r.abandon_epoch();
      workers_.run(listeners_.lost);
      out.error = ErrorCode::kNotLeaderOrFollower;
      return out;
    }
    if (uncompared_ && asked.start == kStartOfCopy) {
      out.error = ErrorCode::kReplicaNotAvailable;
      return out;
    }
    out.log_start = std::min(log_start_, due_local_start());
    if (asked.offset < out.log_start) {
      out.error = ErrorCode::kOffsetOutOfRange;
      return out;
    }
    out.diverging = cluster::diverging(r.epochs(), end_.next_offset, asked.offset, asked.last);
    if (out.diverging) return out;
    if (asked.offset <= out.log_start) r.copiers().emplace(follower, life);
    // It may have records whose tombstone or marker it would never get.
    if (asked.offset < std::min(agreed_purge_, end_.next_offset) &&
        !r.copiers().contains({follower, life}) && !cluster::contains(r.state().isr, follower)) {
      out.error = ErrorCode::kOffsetOutOfRange;
      return out;
    }
    out.log_start = start_;
    r.follower_starts_at(follower, asked.start);
    if (asked.start >= Offset(0) && r.leader()->fetched(follower, life, asked.offset, now_ms))
      raise_high(r.leader()->high(), later);
    out.high = r.leader()->high();
    if (bytes_max > 0) {
      // The follower checks the CRC of new records, and asks again if it is wrong.
      check_crc = r.asks_again(follower, asked.offset, end_.next_offset) || asked.offset < out.high;
      slice = find_slice(asked.offset, bytes_max, true, end_);
      if (!slice && slice.error().code == Errc::kOutOfRange) slice = Slice{};  // it asks again
      if (slice && slice->bytes > 0) epochs = r.epochs();
    }
  }
  run_all(later);
  if (slice && slice->bytes == 0) return out;
  const auto intact =
      slice ? read_intact(*slice, asked.offset, {.crc = check_crc, .epochs = epochs}, out.records)
            : fail(slice.error());
  if (intact) return out;
  out.records.clear();
  out.error = ErrorCode::kKafkaStorageError;
  if (is_damage(intact.error())) {
    (void)report_damage(asked.offset, intact.error());
    const std::lock_guard guard(mutex_);
    ReplicaState& r = *replicas_;
    if (asked.start >= Offset(0) && r.leads_in(asked.leader_epoch))
      r.leader()->blocked(follower, cluster::contains(r.state().eligible, follower), now_ms);
  } else {
    env_.reporter.warning(intact.error().message());
  }
  return out;
}

void Partition::when_longer(Offset seen, const std::shared_ptr<std::function<void()>>& tell) {
  {
    const std::lock_guard guard(mutex_);
    if (replicas_ && replicas_->leader() && end_.next_offset <= seen) return followers_.add(tell);
  }
  (*tell)();
}

/// The log is longer, or another one leads: followers look again, and the leader's own disk is one
/// of those that count.
void Partition::longer() {
  followers_.wake_all(std::unique_lock(mutex_));
  sync_for_followers();
}

void Partition::sync_for_followers() {
  Offset upto;
  {
    const std::lock_guard guard(mutex_);
    ReplicaState& r = *replicas_;
    if (!r.leader() || sync_asked_ || !appender_) return;
    upto = end_.next_offset;
    if (upto <= on_disk_) return;
    sync_asked_ = true;
  }
  wait_for_disk(upto, [this](bool ok) { synced_for_followers(ok); });
}

void Partition::synced_for_followers(bool ok) {
  DeferredCalls later;
  {
    const std::lock_guard guard(mutex_);
    ReplicaState& r = *replicas_;
    sync_asked_ = false;
    if (!ok && r.leader()) {
      // Followers may have more now than this log, and it must not give those offsets again.
      r.abandon_epoch();
      replicas_->fail_pending();
      later.push_back(listeners_.lost);
    } else if (r.leader()) {
      // A new leader that is alone in the ISR has raised its high watermark already.
      (void)r.leader()->synced(on_disk_);
      raise_high(r.leader()->high(), later);
    }
  }
  run_all(later);
  if (ok) sync_for_followers();
}

std::optional<cluster::IsrProposal> Partition::propose(
    std::int64_t lag_ms, std::int64_t now_ms, const std::function<bool(NodeId)>& may_join) {
  const std::lock_guard guard(mutex_);
  if (!replicas_ || !replicas_->leader()) return std::nullopt;
  return replicas_->leader()->propose(lag_ms, now_ms, may_join);
}

void Partition::answered(const cluster::IsrProposal& proposal, LeaderState::Answer answer,
                         std::int64_t now_ms) {
  const std::lock_guard guard(mutex_);
  if (!replicas_ || !replicas_->leads_in(proposal.leader_epoch)) return;
  replicas_->leader()->answered(proposal, answer, now_ms);
}

}  // namespace spool::broker
