#include "broker/partition/partition.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/clock.h"
#include "log/checkpoint.h"
#include "log/deletion/deletion.h"
#include "log/deletion/reserve.h"
#include "log/inventory.h"
#include "log/lookup.h"

namespace spool::broker {

using kafka::ErrorCode;

constexpr std::int64_t kAppendErrorLogMs = 10'000;
/// Keeps timers within the range of the clock; syncing earlier than flush.ms is harmless.
constexpr std::int64_t kFlushDelayMsMax = 86'400'000;

namespace {

/// Whether nothing on the disk suggests that the partition has ever had a record.
Result<bool> was_never_written(const LogEnv& env, const PartitionPlace& place) {
  TRY_ASSIGN(const PartitionView view, view_partition(env, place));
  TRY_ASSIGN(const RemoteLogPtr remote, read_remote_log(env, place));
  TRY_ASSIGN(const auto start, checkpoint_offset(env, kLogStartCheckpoint, place));
  return view.log_end == Offset(0) && start.value_or(Offset(0)) == Offset(0) && !remote &&
         partition_bytes(env, place, view) == 0;
}

}  // namespace

Partition::Partition(const LogEnv& env, PartitionPlace place, const TopicConfig& config,
                     net::Executor& workers, Descriptors& descriptors)
    : env_(env),
      workers_(workers),
      descriptors_(descriptors),
      place_(std::move(place)),
      flush_messages_(config.flush_messages()),
      flush_ms_(config.flush_ms()),
      validator_(env.clock, config) {}

/// One that another node leads is not opened for clients: they are told to go there.
bool Partition::is_open() {
  const std::lock_guard guard(mutex_);
  return appender_ != nullptr || parked_ || (replicas_ && !replicas_->leader());
}

bool Partition::takes_appends() {
  const std::lock_guard guard(mutex_);
  used_ms_ = steady_ms();
  return appender_ != nullptr || (replicas_ && !replicas_->leader());
}

bool Partition::has_log() {
  const std::lock_guard guard(mutex_);
  close_if_end_is_lost();
  used_ms_ = steady_ms();
  return appender_ != nullptr;
}

std::optional<std::int64_t> Partition::files_used_ms() {
  const std::lock_guard guard(mutex_);
  if (appender_ || (slices_ && slices_->has_files())) return used_ms_;
  return std::nullopt;
}

Result<void> Partition::open() {
  auto opened = descriptors_.open([this]() -> Result<void> {
    const std::lock_guard one(open_mutex_);
    if (has_log()) return {};
    return open_now();
  });
  const std::lock_guard guard(mutex_);
  no_space_ = !opened && opened.error().code == Errc::kNoSpace;
  return opened;
}

/// Needs the mutex. A standalone broker has no other leader to send the client to.
Appended Partition::refused_without_log() const {
  if (replicas_ || !no_space_) return refused_as_closed();
  return refused(ErrorCode::kKafkaStorageError, "no space left to open the log for writing");
}

/// Takes the mutex, and opens a parked log before: whoever looked may have seen it open, and others
/// needed its descriptors since.
std::unique_lock<std::mutex> Partition::lock_open() {
  std::unique_lock guard(mutex_);
  while (!appender_ && parked_) {
    guard.unlock();
    const auto opened = open();
    guard.lock();
    if (!opened) break;  // the caller finds it closed
  }
  return guard;
}

/// Where there is no folder there is no record: it is led and followed without files until there is
/// one, so that a thousand new partitions cost no more than their names.
Result<void> Partition::open_if_written() {
  return descriptors_.open([this] { return open_now_if_written(); });
}

Result<void> Partition::open_now_if_written() {
  const std::lock_guard one(open_mutex_);
  PartitionPlace place;
  {
    const std::lock_guard guard(mutex_);
    close_if_end_is_lost();
    if (appender_ || parked_) return {};
    place = place_;
  }
  const auto folder = env_.fs.stat(place.dir);
  if (folder || folder.error().code != Errc::kNotFound || !place.ours) {
    auto opened = open_now();
    // A full disk can leave a folder without its first files, which must not stop readers.
    if (opened || opened.error().code != Errc::kNoSpace || replicas_ || !place.ours ||
        !was_never_written(env_, place).value_or(false))
      return opened;
  }
  const std::lock_guard guard(mutex_);
  begin_without_files();
  return {};
}

/// Needs both mutexes.
void Partition::begin_without_files() {
  end_ = Appender::End();
  on_disk_ = log_start_ = start_ = restarted_at_ = Offset(0);
  start_lost_ = false;
  resync_.reset();
  ++truncations_;
  remote_.reset();
  slices_.emplace(env_, place_);
  producers_.unload();
  if (replicas_) know_end();
  parked_ = true;
}

void Partition::park(std::int64_t idle_ms) {
  const std::unique_lock one(open_mutex_, std::try_to_lock);
  if (!one) return;
  std::shared_ptr<Appender> appender;
  Offset end;
  bool synced = false;
  {
    const std::lock_guard guard(mutex_);
    if (steady_ms() - used_ms_ < idle_ms) return;
    if (slices_) slices_->forget();
    if (!appender_) return;
    appender = appender_;
    end = end_.next_offset;
    synced = end <= on_disk_;
  }
  // First, so that who waits for the disk, or asks later, finds all of a parked partition there.
  if (!synced) synced = appender->sync().has_value();
  {
    const std::lock_guard guard(mutex_);
    if (appender_ != appender) return;
    if (synced && end_.next_offset != end) return;  // in use again
    appender_.reset();
    parked_ = synced;
    if (synced) on_disk_ = std::max(on_disk_, end);
  }
  // Elsewhere: who hears of it may need this partition, or another one.
  if (replicas_)
    workers_.run([this, synced, keep = weak_from_this().lock()] { synced_for_followers(synced); });
  // One that is closed for others may be opened again in a moment.
  if (!synced || appender->close(Appender::kMuch, idle_ms < kParkMs)) return;
  const std::lock_guard guard(mutex_);
  parked_ = false;  // the next open() finds what the disk has
}

/// Nobody else uses the partition but those who find it closed.
Result<void> Partition::open_now() {
  PartitionPlace place;
  std::optional<Epoch> leads;
  Offset synced_end(0);
  {
    const std::lock_guard guard(mutex_);
    place = place_;
    if (replicas_) {
      // Recovery may truncate synced records only if another replica can supply them again.
      const auto& assigned = replicas_->state().replicas;
      if (assigned.empty() && !appender_ && !parked_)
        return fail(
            Errc::kIo,
            fmt::format("cannot open {} until this node has caught up with the cluster metadata",
                        place_.name()),
            {"try again"});
      place.replicated = assigned != std::vector{replicas_->me()};
      synced_end = std::max(on_disk_, replicas_->high().next_offset);
    }
    // There was no folder to write it down in, see open_if_written().
    if (parked_ && replicas_ && replicas_->leader())
      leads = Epoch(replicas_->leader()->leader_epoch());
  }
  if (replicas_) discard_malformed_epochs(place.dir);
  auto appender = std::make_shared<Appender>(env_, place);
  if (replicas_) appender->agree(kNoneAgreed);
  TRY(appender->open());
  const bool shorter = appender->next_offset() < synced_end;
  if (leads && !shorter) TRY(appender->lead(*leads));
  const std::lock_guard guard(mutex_);
  if (!std::exchange(closed_for_lost_end_, false) && shorter) note_lost_end();
  renew_inventory();
  used_ms_ = steady_ms();
  if (std::exchange(parked_, false) && appender->end().next_offset == end_.next_offset) {
    end_ = appender->end();
    appender_ = std::move(appender);
    if (replicas_) know_end();
    return {};
  }
  // What the one before has appended meanwhile belongs to the log too.
  if (appender_) TRY(appender->open());
  end_ = appender->end();
  on_disk_ = Offset(0);
  slices_.emplace(env_, place_);
  TRY(look_at_start());
  if (replicas_) know_end(appender.get());
  producers_.unload();
  TRY(producers_.load_for_readers());
  appender_ = std::move(appender);
  return {};
}

Result<void> Partition::look_at_start() {
  if (replicated_remote_ && env_.fs.stat(place_.dir) &&
      read_remote_log(env_, place_, replicated_remote_) != replicated_remote_)
    TRY(using_reserve(env_,
                      [this] { return write_remote_log(env_, place_, *replicated_remote_); }));
  TRY_ASSIGN(const PartitionView view,
             view_partition(env_, place_, replicated_remote_ ? replicated_remote_ : remote_));
  log_start_ = view.local_start;
  start_ = view.log_start;
  remote_ = view.remote;
  if (agreed_start_) check_start();
  producers_.drop_aborted_before_start();
  return {};
}

std::optional<Appended> Partition::judge(MutableBytes records, Rules rules,
                                         Buffer& repacked) const {
  std::unique_lock guard(mutex_);
  const RecordPolicy policy =
      validator_.policy({BatchHeader::decode(records.data()), records}, rules);
  guard.unlock();
  return policy.apply(records, repacked);
}

/// The batch is the last one in the log, which ended at `before`.
void Partition::note_placed(const BatchView& placed, const Appender::End& before) {
  end_ = appender_->end();
  if (replicas_) replicas_->appended(end_);
  const bool rolled = end_.segment != before.segment;
  if (rolled) producers_.save_snapshot();
  producers_.appended(
      placed, {end_.segment, rolled ? 0 : before.position, placed.header.base_offset, end_.epoch});
  if (!rolled) return;
  slices_->forget();
  (void)look_at_start();  // it stays where it was; the next segment looks again
}

/// Needs the mutex, after a failed write. A roll syncs too, and an appender whose sync has failed
/// refuses every call, so the log must be opened again.
void Partition::close_if_sync_failed() {
  const bool failed = appender_ && !appender_->open() && !appender_->sync();
  close_if_end_is_lost();
  if (failed) appender_.reset();
}

/// Appends what was judged; needs the mutex.
Appended Partition::place(MutableBytes batch) {
  Appended out;
  const Appender::End before = end_;
  const auto done = appender_->append(batch);
  if (!done) {
    const ErrorCode code = kafka::error_code_of(done.error());
    // Clients try again and again, and what their users see is a timeout.
    if (const std::int64_t now = steady_ms(); now >= tell_again_ms_) {
      tell_again_ms_ = now + kAppendErrorLogMs;
      env_.reporter.warning(place_.name() + ": cannot append: " + done.error().message());
    }
    close_if_sync_failed();
    return refused(code == ErrorCode::kUnknownServerError ? ErrorCode::kKafkaStorageError : code,
                   done.error().message());
  }
  const BatchView placed{BatchHeader::decode(batch.data()), batch};
  note_placed(placed, before);
  out.base = done->base;
  out.upto = done->last + 1;
  out.log_start = start_;
  out.epoch = placed.header.leader_epoch;
  if (placed.header.append_time()) out.append_time_ms = placed.header.max_timestamp.value();
  return out;
}

Appended Partition::appended() {
  const std::lock_guard guard(mutex_);
  if (!appender_ && !parked_) return refused_as_closed();
  Appended out;
  out.log_start = start_;
  out.upto = end_.next_offset;
  out.epoch = end_.epoch;
  return out;
}

Appended Partition::append(MutableBytes records, Rules rules,
                           std::optional<std::int64_t> look_bytes_max) {
  Appended out;
  {
    const std::unique_lock guard = look_bytes_max ? std::unique_lock(mutex_) : lock_open();
    if ((!appender_ && !parked_) || (replicas_ && !replicas_->leader()))
      return refused_without_log();
    auto [header, no, unpacked] =
        validator_.validate(records, rules, replicas_ != nullptr, look_bytes_max);
    if (!no && !appender_) {
      no = refused_without_log();
      no->takes_long = true;
    }
    if (!no && header.producer_id >= 0) {
      no = producers_.check(header, rules);
      if (sequences_await_repair())
        no = refused(ErrorCode::kNotLeaderOrFollower, "the log is being repaired");
    }
    out = no ? std::move(*no) : place(records);
    out.unpacked_bytes = unpacked;
  }
  appended_or_not(out.error);
  return out;
}

Appended Partition::append_own(MutableBytes batch) {
  Appended out;
  {
    const std::unique_lock guard = lock_open();
    if (!appender_ || (replicas_ && !replicas_->leader())) return refused_as_closed();
    out = place(batch);
  }
  appended_or_not(out.error);
  return out;
}

/// With nothing held, as what follows.
void Partition::appended_or_not(ErrorCode error) {
  if (replicas_ && error == ErrorCode::kKafkaStorageError) return hand_over();
  if (error == ErrorCode::kNone) wake();
}

/// There is more than before.
void Partition::wake() {
  if (replicas_) return longer();  // clients see it when all in sync have it
  wake_clients();
}

void Partition::wake_clients() {
  consumers_.wake_all(std::unique_lock(mutex_));
}

void Partition::when_on_disk(Offset upto, std::function<void(bool ok)> done, Epoch epoch) {
  {
    const std::lock_guard guard(mutex_);
    const bool gone =
        replicas_ && epoch >= Epoch(0) && upto > log_start_ &&
        (upto > end_.next_offset || cluster::epoch_before(replicas_->epochs(), upto) != epoch);
    if (gone) {
      workers_.run([done = std::move(done)] { done(false); });
      return;
    }
    if (replicas_ && replicas_->leader() && upto > replicas_->high().next_offset)
      return replicas_->when_replicated({upto, std::move(done)});
    if (replicas_) {
      workers_.run([done = std::move(done), ok = replicas_->leader() != nullptr] { done(ok); });
      return;
    }
  }
  wait_for_disk(upto, std::move(done));
}

void Partition::wait_for_disk(Offset upto, std::function<void(bool ok)> done) {
  {
    const std::lock_guard guard(mutex_);
    if (upto <= on_disk_ && (appender_ || parked_)) {
      workers_.run([done = std::move(done)] { done(true); });
      return;
    }
    acks_.add({upto, std::move(done)});
    if (std::exchange(syncing_, true)) return;
  }
  // Without the mutex, for which the worker would wait at once.
  workers_.run([this, keep = weak_from_this().lock()] { sync_all(); });
}

std::optional<std::int64_t> Partition::flush_delay_ms(Offset upto) {
  const std::lock_guard guard(mutex_);
  if (upto <= on_disk_) return std::nullopt;
  if (flush_ms_ == 0 || upto - on_disk_ >= flush_messages_) return 0;
  // In a cluster, every append starts a sync.
  if (replicas_ || flush_ms_ == INT64_MAX || std::exchange(flush_scheduled_, true))
    return std::nullopt;
  return std::min(flush_ms_, kFlushDelayMsMax);
}

void Partition::flush() {
  std::unique_lock guard(mutex_);
  flush_scheduled_ = false;
  if (!appender_) return;
  const Offset end = end_.next_offset;
  guard.unlock();
  wait_for_disk(end, [&env = env_, name = place().name()](bool ok) {
    if (!ok) env.reporter.warning(name + ": cannot sync the log for flush.ms");
  });
}

/// Syncs as long as somebody waits for it: what comes during one sync shares the next.
void Partition::sync_all() {
  for (;;) {
    std::shared_ptr<Appender> appender;
    Offset end;
    bool parked = false;
    bool lost = false;
    {
      const std::lock_guard guard(mutex_);
      if (acks_.empty()) {
        syncing_ = false;
        return;
      }
      appender = appender_;
      parked = !appender && parked_;
      end = end_.next_offset;
      // A sync failed since it was appended, and the log that was opened then has less.
      lost = acks_.any_beyond(end);
    }
    const bool ok = !lost && (parked || (appender && appender->sync()));
    std::vector<PendingAcks::Ack> acks;
    {
      const std::lock_guard guard(mutex_);
      if (ok) {
        on_disk_ = std::max(on_disk_, end);
        acks = acks_.take_upto(end);
      } else {
        acks = acks_.take_all();
        if (appender_ == appender && !lost) appender_.reset();
      }
    }
    for (auto& a : acks)
      a.done(ok);
  }
}

Bounds Partition::bounds() {
  const std::lock_guard guard(mutex_);
  return {start_,
          stable().next_offset,
          shown().next_offset,
          replicas_ ? Epoch(replicas_->state().leader_epoch) : end_.epoch,
          log_start_,
          end_.segment};
}

Result<Slice> Partition::read(Offset offset, std::int64_t bytes_max, bool whole_first,
                              bool committed) {
  const std::lock_guard guard(mutex_);
  if (!appender_ && !parked_) return fail(Errc::kIo, place_.name() + " was closed");
  if (offset < start_) return fail(Errc::kOutOfRange, "the offset is below the log start offset");
  const Appender::End& end = committed ? stable() : shown();
  if (offset < end.next_offset) used_ms_ = steady_ms();
  const auto* const hole = committed ? producers_.hole_after(offset) : nullptr;
  if (hole == nullptr || hole->undecided.next_offset >= end.next_offset)
    return find_slice(offset, bytes_max, whole_first, end);
  auto slice = find_slice(offset, bytes_max, whole_first, hole->undecided);
  if (!slice || slice->bytes > 0 || !whole_first) return slice;
  return fail(Errc::kCorrupt, fmt::format("'{}' is damaged at offset {}, so the outcome of a "
                                          "transaction before it is unknown",
                                          place_.dir, hole->offset.value()));
}

/// Needs the mutex.
Result<Slice> Partition::find_slice(Offset offset, std::int64_t bytes_max, bool whole_first,
                                    const Appender::End& end) {
  const auto find = [&]() -> Result<Slice> {
    if (start_lost_ && offset >= due_local_start() && offset < log_start_)
      return fail(lost_start());
    if (offset < log_start_ || offset > end_.next_offset)
      return fail(Errc::kOutOfRange,
                  fmt::format("offset {} is out of range ({} to {})", offset.value(),
                              log_start_.value(), end_.next_offset.value()));
    auto found = slices_->find(offset, bytes_max, whole_first, end, /*strict=*/true);
    if (!replicas_ || !found || found->file || !whole_first || offset >= end.next_offset ||
        (end.next_offset < end_.next_offset &&
         env_.fs.stat(segment_path(place_.dir, end.segment, kLogSuffix))))
      return found;
    return fail(Errc::kCorrupt, fmt::format("'{}' has lost the records from offset {} on",
                                            place_.dir, offset.value()));
  };
  auto slice = find();
  if (!slice && slice.error().code == Errc::kNotFound) {
    slices_->forget();
    close_if_folder_is_lost();
    TRY(look_at_start());
    slice = find();
  }
  if (slices_->has_files() && descriptors_.few()) slices_->forget();
  return slice;
}

void Partition::when_more(Offset seen, const std::shared_ptr<std::function<void()>>& tell) {
  {
    const std::lock_guard guard(mutex_);
    if (shown().next_offset <= seen) return consumers_.add(tell);
  }
  (*tell)();
}

Result<Offset> Partition::trim(std::optional<Offset> target) {
  const std::lock_guard one(open_mutex_);
  if (!has_log()) TRY(open_now());
  PartitionPlace place;
  {
    const std::lock_guard guard(mutex_);
    // As without a server, and at Kafka's: also what is in an open transaction can go.
    const Offset limit = shown().next_offset;
    if (!target) target = limit;
    if (*target < Offset(0) || *target > limit)
      return fail(Errc::kOutOfRange, fmt::format("offset {} is out of range ({} to {})",
                                                 target->value(), start_.value(), limit.value()));
    place = place_;
  }
  // On a full disk it may fail after it has deleted segments.
  const auto done = trim_making_room(env_, place, *target, TrimBelowStart::kNothing);
  const Result<Offset> start = trimmed();
  if (listeners_.inform && done && done->new_start > done->old_start)
    listeners_.inform(fmt::format("{}: deleted offsets {} to {}, {} bytes", place.name(),
                                  done->old_start.value(), done->new_start.value() - 1,
                                  done->bytes));
  TRY(done);
  if (replicas_) longer();  // followers hear of the new start
  return start;
}

/// The log starts elsewhere now.
Result<Offset> Partition::trimmed() {
  const std::lock_guard guard(mutex_);
  if (!appender_) return fail(Errc::kIo, place_.name() + " was closed");
  ++truncations_;
  const auto opened = appender_->open();  // the segment that it appends to may be a new one
  close_if_end_is_lost();
  TRY(opened);
  end_ = appender_->end();
  slices_->forget();
  TRY(look_at_start());
  if (replicas_) know_end();
  producers_.locate_open_transactions();
  // Nothing is left that says who wrote it.
  if (end_.segment == end_.next_offset) producers_.save_snapshot();
  return start_;
}

Result<void> Partition::end_segment() {
  const std::lock_guard one(open_mutex_);
  if (!has_log()) TRY(open_now());
  const std::lock_guard guard(mutex_);
  if (!appender_) return fail(Errc::kIo, place_.name() + " was closed");
  const auto rolled = appender_->end_segment();
  if (!rolled) close_if_sync_failed();
  TRY(rolled);
  const Appender::End before = std::exchange(end_, appender_->end());
  // The producer state lacks what another appender has written until follow_end().
  if (end_.segment != before.segment && end_.next_offset == before.next_offset)
    producers_.save_snapshot();
  if (replicas_) know_end();
  slices_->forget();
  return {};
}

/// Avoids opening the log again, which replays its producers.
bool Partition::follow_within_segment() {
  const std::lock_guard guard(mutex_);
  if (!appender_ || !appender_->open() || appender_->end().segment != end_.segment) return false;
  end_ = appender_->end();
  used_ms_ = steady_ms();
  return producers_.catch_up();
}

void Partition::follow_end() {
  if (!is_open()) return;  // who reads it next finds the end
  {
    const std::lock_guard one(open_mutex_);
    // After a failure, the next append says why.
    if (!follow_within_segment() && !open_now()) return;
  }
  wake();
}

void Partition::look_again() {
  const std::lock_guard guard(mutex_);
  if (!slices_) return;
  slices_->forget();
  (void)look_at_start();
  locate_read_limits();
}

/// Needs the mutex. Reads end at file positions, which move when a closed segment is rewritten.
void Partition::locate_read_limits() {
  producers_.locate_open_transactions();
  if (!replicas_) return;
  replicas_->relocate([this](Appender::End& limit) {
    if (limit.segment >= end_.segment) return;
    const auto next = slices_->find(limit.next_offset, 0, true, end_);
    if (!next) return;
    limit.segment = next->file ? next->segment : end_.segment;
    limit.position = next->file ? next->position : end_.position;
  });
  slices_->forget();
}

void Partition::compacted_to(Offset offset, Offset earlier) {
  const std::lock_guard guard(mutex_);
  producers_.compacted_to(offset, earlier);
}

void Partition::configure(PartitionPlace place, const TopicConfig& config) {
  const std::lock_guard one(open_mutex_);
  bool flush_changed = false;
  {
    const std::lock_guard guard(mutex_);
    place_ = std::move(place);
    place_.replicated = replicas_ != nullptr;
    validator_.configure(config);
    flush_messages_ = config.flush_messages();
    flush_changed = std::exchange(flush_ms_, config.flush_ms()) != config.flush_ms();
    if (flush_changed) flush_scheduled_ = false;
    if (!appender_ && remote_) (void)look_at_start();  // tiering may have been turned off
    if (!appender_) return;
  }
  (void)open_now();  // else the one that was open goes on under the configs before
  if (flush_changed && !replicas_) flush();
}

Result<void> Partition::close() {
  const std::lock_guard one(open_mutex_);
  std::shared_ptr<Appender> appender;
  {
    const std::lock_guard guard(mutex_);
    appender = std::exchange(appender_, nullptr);
    parked_ = false;
  }
  wake_clients();
  if (!appender) return {};
  TRY(appender->sync());
  return appender->close();
}

Result<void> Partition::shut_down() {
  const bool known = knows_log();  // not after a failed sync
  TRY(close());
  const std::lock_guard guard(mutex_);
  if (known) producers_.save_final_snapshot();
  return {};
}

void Partition::admit(std::int64_t producer_id, std::int16_t epoch) {
  const std::lock_guard guard(mutex_);
  // Only the leader gets the request for the marker, which removes the entry.
  if (!replicas_ || replicas_->leader()) producers_.verifications().admit(producer_id, epoch);
}

void Partition::set_transactional_expiry(std::int64_t ms) {
  const std::lock_guard guard(mutex_);
  producers_.set_transactional_expiry(ms);
}

void Partition::expire_producers() {
  const std::lock_guard guard(mutex_);
  producers_.expire_producers();
}

std::uint64_t Partition::begin_admission(std::int64_t producer_id) {
  const std::lock_guard guard(mutex_);
  return producers_.verifications().ask(producer_id);
}

void Partition::end_admission(std::uint64_t question, std::int16_t epoch, bool yes) {
  const std::lock_guard guard(mutex_);
  producers_.verifications().answer(question, epoch, yes);
}

Result<std::map<std::int64_t, ProducerEntry>> Partition::producers() {
  const std::unique_lock guard = lock_open();
  if (!appender_) return fail(Errc::kIo, place_.name() + " was closed");
  TRY(producers_.ensure_loaded());
  return producers_.entries();
}

Appended Partition::end_transaction(const TxnMarker& marker) {
  Appended out;
  {
    const std::unique_lock guard = lock_open();
    if (!appender_ || (replicas_ && !replicas_->leader())) return refused_as_closed();
    if (auto rejection = producers_.accept_marker(marker)) return *rejection;
    Buffer batch = marker_batch(marker, env_.clock.now());
    out = place(batch.mutable_bytes());
  }
  appended_or_not(out.error);
  return out;
}

std::vector<AbortedEntry> Partition::aborted(Offset from, Offset to) {
  const std::lock_guard guard(mutex_);
  return producers_.aborted(from, to);
}

}  // namespace spool::broker
