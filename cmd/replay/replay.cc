#include <algorithm>
#include <csignal>
#include <poll.h>
#include <unistd.h>

#include <fmt/format.h>

#include "backend/producer.h"
#include "backend/time_merge.h"
#include "base/check.h"
#include "mirror/replay_verbatim.h"
#include "reader/read_end.h"
#include "reading/compacted_meanwhile.h"
#include "reading/read_range.h"
#include "reading/record_output.h"
#include "reading/time_range.h"
#include "reading/topic_tail.h"
#include "replay/replayer.h"

namespace spool {

namespace {

/// Half of what sequence numbers can tell, because the file may be one checkpoint behind.
constexpr std::int64_t kOffsetsPerSave = kSequenceReach / 2;
/// A record that is due waits so long for others to share its batch, where the replay is late.
constexpr std::int64_t kLingerNs = 2 * kNanosPerMs;
/// The last part of a wait is slept, and not polled: that is more exact.
constexpr std::int64_t kSleepNs = 20 * kNanosPerMs;
/// At full speed the clock is looked at once in so many records. A large one counts as several.
constexpr std::int64_t kRecordsPerLook = 256;
constexpr std::int64_t kBytesPerCount = 128;

}  // namespace

Result<void> Replayer::work() {
  if (file_ != nullptr) TRY(pin_time_range());
  TRY(add_sources());
  left_ = options_.read.count;
  if (file_ != nullptr && !options_.verbatim && program_ == nullptr) track_ranges();
  if (target_ != nullptr) TRY(add_targets());
  if (file_ != nullptr && file_->end_dead_letters())
    file_->reporter().warning(
        "the replay was interrupted at a dead letter, which may now come twice or also reach the "
        "target");
  if (options_.read.group.dead_letter) TRY(open_dead_letters());
  if (program_ != nullptr)
    TRY(run_.restarts.counting(*target_, account(), [this] { return start_program(); }));
  if (!options_.groups.empty()) {
    const auto selects = std::bind_front(&RecordDecoder::selects, &decoder_);
    TRY_ASSIGN(groups_, GroupMover::open(*ends_.from, *ends_.to, options_, consumer_.options,
                                         selects, file_));
  }
  if (file_ != nullptr) {
    TRY(checkpoint(Producer::Save::kNow));
    // Not before the positions that the user has chosen after a loss are saved.
    for (const auto& [topic, restores] : source_restores_)
      restores.note_seen(*file_);
    if (std::ranges::any_of(source_restores_, [](const auto& r) { return !r.second.empty(); }))
      TRY(checkpoint(Producer::Save::kNow));
    if (left_) *left_ -= target_->stored_before();
    if (!options_.verbatim) run_.restarts.count_stored(*target_, account());
    // An earlier attempt may have committed without learning so.
    if (program_ == nullptr) account().give_back_pending();
  }
  phase_ = Phase::kCopying;
  run_.begun = true;
  if (ends_.writer != nullptr && pacer_.paces() && !options_.verbatim) TRY(open_targets());
  if (pacer_.paces() && !options_.verbatim && !options_.read.follow && !options_.read.skip_damaged)
    TRY(announce_pace());
  last_record_ns_ = Pacer::now_ns();
  return options_.verbatim ? copy() : replay();
}

void Replayer::show_progress() {
  if (!run_.progress.enabled()) return;
  Progress::Part part;
  for (const ReplaySource& s : sources_) {
    if (options_.read.follow) {
      const Offset end = std::min(s.fetcher->high_watermark, s.limit());
      part.backlog = part.backlog.value_or(0) + (end - std::min(end, std::max(s.start, s.done)));
      continue;
    }
    const Offset stop = std::max(s.limit(), s.start);
    part.total += stop - s.start;
    part.done += std::min(std::max(s.done, s.start), stop) - s.start;
  }
  run_.progress.update(target_ != nullptr ? run_.bytes : output_.bytes(), run_.records, part);
}

/// What is to be done from time to time.
Result<void> Replayer::look_after(std::int64_t now, bool caught_up) {
  looks_ %= kRecordsPerLook;
  partitions_due_ = target_ != nullptr;
  if (target_ == nullptr) output_.note_records(account().totals().written);
  show_progress();
  TRY(poll_program());
  if (target_ == nullptr || !changed_) return {};
  policy_.note_work(now / kNanosPerMs);
  const bool timed = checkpoint_wait_ns(now, caught_up) == 0;
  return downstream_->checkpoint_due(timed) ? checkpoint() : Result<void>();
}

Result<void> Replayer::checkpoint(Producer::Save save) {
  const std::int64_t began = Pacer::now_ns();
  TRY(sync_source());
  if (file_ != nullptr)
    for (const ReplaySource& s : sources_) {
      InputProgress::Source& saved = file_->source(s.number);
      saved.next = std::max(saved.next, s.done);
      saved.last = s.last;
    }
  open_since_ns_ = 0;
  const bool had_work = std::exchange(changed_, false);
  unsettled_ = ends_.writer != nullptr;
  TRY(file_ != nullptr ? downstream_->checkpoint(file_->input(), save)
                       : downstream_->checkpoint({}, save));
  synced_ns_ = Pacer::now_ns();
  if (had_work) policy_.note_commit(synced_ns_ / kNanosPerMs, (synced_ns_ - began) / kNanosPerMs);
  for (ReplaySource& s : sources_)
    if (std::exchange(s.first_unsaved, kNoLimit) != kNoLimit) stored_some_ = true;
  if (stored_some_ && !options_.read.follow) run_.restarts.note_working();
  return {};
}

/// Appends, or prints, what waits for company. False when the output takes nothing any more.
Result<bool> Replayer::push_out() {
  open_since_ns_ = 0;
  if (target_ == nullptr) {
    if (!pacer_.paces() || output_.escapes()) return output_.flush();
    // From here, and not by the thread that writes: one switch less until it is to be seen.
    piece_.swap(output_.text());
    const bool good = output_.write_through(piece_);
    piece_.clear();
    return good;
  }
  (void)downstream_->flush();
  if (downstream_->failed()) TRY(downstream_->finish());
  return true;
}

Result<Replayer::Flow> Replayer::wait_until_due(const RecordView& record) {
  if (!pacer_.is_overdue(record.timestamp)) {
    const std::int64_t now = Pacer::now_ns();
    if (const std::int64_t due = pacer_.due_ns(record.timestamp, now); due > now) return wait(due);
  }
  looks_ += 1 + (record.value ? std::ssize(*record.value) / kBytesPerCount : 0);
  return looks_ < kRecordsPerLook ? Flow::kOn : end_block();
}

/// After kRecordsPerLook records without a wait.
Result<Replayer::Flow> Replayer::end_block() {
  const std::int64_t now = Pacer::now_ns();
  // The search for late records may print nothing for a long time, and must not hold up head(1).
  const bool searches = options_.read.before && target_ == nullptr;
  if (searches && open_since_ns_ == 0) open_since_ns_ = now;
  if (open_since_ns_ != 0 && now - open_since_ns_ > kLingerNs) {
    if (searches && stdout_is_closed()) die_of(SIGPIPE);
    TRY_ASSIGN(const bool good, push_out());
    if (!good) return Flow::kStop;
  }
  TRY(look_after(now));
  return Flow::kOn;
}

/// Waits for the next record's time; what is done stays where it can be seen.
Result<Replayer::Flow> Replayer::wait(std::int64_t due) {
  last_record_ns_ = Pacer::now_ns();
  TRY_ASSIGN(const bool good, push_out());
  if (!good) return Flow::kStop;
  for (;;) {
    std::int64_t now = Pacer::now_ns();
    TRY(look_after(now, true));
    now = Pacer::now_ns();
    if (pending_signal() != 0) return Flow::kStop;
    if (now >= due) return Flow::kOn;
    if (due - now <= 2 * kSleepNs) {
      Pacer::sleep_until(due);
      continue;
    }
    std::int64_t left = due - now - kSleepNs;
    if (target_ != nullptr && changed_)
      left = std::min(left, std::max(checkpoint_wait_ns(now, true), kNanosPerMs));
    if (common_.timeout_ms) {
      const std::int64_t patience = last_record_ns_ + *common_.timeout_ms * kNanosPerMs - now;
      if (patience <= 0) {
        run_.timed_out = true;
        return Flow::kStop;
      }
      left = std::min(left, patience);
    }
    WaitSet wait{{{signal_fd(), POLLIN, 0}, {target_ != nullptr ? -1 : STDOUT_FILENO, 0, 0}}};
    wait.at_most(left / kNanosPerMs);
    if (program_ != nullptr) program_->prepare_wait(wait);
    wait.wait();
    if ((wait.fds[1].revents & (POLLERR | POLLHUP | POLLNVAL)) != 0) die_of(SIGPIPE);
  }
}

/// False when the output takes nothing any more.
Result<bool> Replayer::emit(ReplaySource& source, const RecordView& record, PartitionId partition) {
  if (target_ == nullptr) {
    if (!print_record(record_context(source, record, run_.records), filter_.results(), printer_,
                      output_))
      return false;
    account().write();
    return options_.read.unbuffered ? output_.flush() : output_.flush_if_full();
  }
  const auto refuse = [&](Error why) -> Result<bool> {
    TRY(set_aside(source, record, std::move(why)));
    return true;
  };
  if (auto& refusals = run_.restarts.refusals; !refusals.empty())
    if (const auto refusal = refusals.find({source.number, record.offset});
        refusal != refusals.end())
      return refuse(refusal->second);
  ProducerRecord out{
      record.timestamp,
      record.key,
      record.value,
      options_.origin_headers ? origin_headers_.with(source, record) : *record.headers,
      {source.number, record.offset, source.batch().codec()}};
  if (!shaper_.is_identity()) TRY(shaper_.apply(out, {source.target->name()}));
  // The topic's configs may have become stricter since an interrupted run stored it.
  const auto is_stored = [&] {
    return source.target->earlier_fate(partition, out) == EarlierFate::kStored;
  };
  if (!record.key && source.checks_key && source.target->needs_key()) {
    // That looks at the config again before it refuses.
    const auto assigned = source.target->assign(out, partition, {});
    if (!assigned && source.target->needs_key() && !is_stored()) return refuse(assigned.error());
  }
  const std::size_t bytes = out.bytes();
  if (!source.target->fits(out) && !is_stored())
    return refuse(Error{
        Errc::kTooLarge, 0,
        fmt::format("a record of {} bytes exceeds max.message.bytes of topic '{}' on the target",
                    bytes, source.target->name())}
                      .with_hint("raise that config"));
  if (file_ != nullptr && record.offset - file_->source(source.number).next >= kOffsetsPerSave) {
    source.done = record.offset;  // nothing lies between
    TRY(checkpoint(Producer::Save::kNow));
  }
  if (record.key && !source.rule->keep && source.rule->hash == PartitionerKind::kMurmur2)
    source.target->note_murmur2_key();
  if (const auto& ids = run_.copied_ids) {
    ids->note_read(source.at().topic, source.target->name(), {out.key, out.value, out.headers});
    ids->note_written({out.key, out.value, out.headers});
  }
  source.first_unsaved = std::min(source.first_unsaved, record.offset);
  run_.bytes += static_cast<std::int64_t>(bytes);
  account().write();
  if (source.target->send(partition, out)) return true;
  if (downstream_->failed()) TRY(downstream_->finish());
  return fail(Errc::kCancelled, "cancelled");
}

Result<Replayer::Flow> Replayer::handle(ReplaySource& source) {
  const RecordView& record = source.record();
  CHECK(phase_ == Phase::kCopying);
  PartitionId partition = source.at().partition;
  if (source.rule != nullptr) partition = source.rule->choose(partition, record.offset, record.key);
  TRY_ASSIGN(const auto chosen, decoder_.select(source, *source.counted));
  const BadRecord* const bad = chosen.dead_letter;
  const RecordView* const selected = chosen.record;
  const auto is_stored = [&] {
    return source.target->stored_ahead(source.number, partition) >= record.offset;
  };
  if (bad != nullptr) {
    if (Failure::of(*bad).counts) ++run_.records;
    TRY(program_ != nullptr ? feed_program(source, record, bad)
                            : set_aside(source, record, bad->why));
  } else if (selected != nullptr && file_ != nullptr && program_ == nullptr && is_stored()) {
    const std::int64_t letters = account().totals().dead_lettered;
    TRY(emit(source, record, partition));
    // It was only compared, and neither refused nor resent for being different.
    if (is_stored() && account().totals().dead_lettered == letters) {
      account().write(-1);
      account().give_back(1);
    }
  } else if (selected != nullptr) {
    TRY_ASSIGN(const Flow flow, wait_until_due(record));
    if (flow == Flow::kStop) account().give_back(1);
    if (flow == Flow::kStop) return flow;
    ++run_.records;
    if (left_) --*left_;
    if (program_ != nullptr && !run_.restarts.refusals.contains({source.number, record.offset})) {
      TRY(feed_program(source, *selected, nullptr));
    } else {
      TRY_ASSIGN(const bool good, emit(source, target_ == nullptr ? *selected : record, partition));
      if (!good) return Flow::kStop;
    }
    if (pacer_.paces() && open_since_ns_ == 0) open_since_ns_ = Pacer::now_ns();
  } else if (++looks_ >= kRecordsPerLook) {
    TRY_ASSIGN(const Flow flow, end_block());
    if (flow == Flow::kStop) return flow;
  }
  // A log loses whole batches, so one record of each is witness enough.
  if (file_ != nullptr && (!source.last || source.last->offset < source.batch().base_offset ||
                           source.between_batches()))
    source.last = Witness{record.offset, source_checksum(record)};
  source.done = record.offset + 1;
  changed_ = true;  // only now, because a checkpoint may have come before the record
  return Flow::kOn;
}

/// Whether the order between partitions can show. Merging hundreds of them is slow.
bool Replayer::needs_merge() const {
  // A command reads what replay would print, and each target topic has a run of its own.
  if (options_.read.group.pipes_all()) return rules_.size() == 1;
  return target_ == nullptr || pacer_.paces() || left_ || options_.timestamps_now() ||
         rules_.size() < ends_.topics.size() ||
         std::ranges::any_of(rules_, [](const auto& rule) { return !rule.second.keep; });
}

/// The reader that stands at the next record, one partition after the other; null at the end.
Result<PartitionReader*> Replayer::next_in_order() {
  for (; turn_ != sources_.end(); ++turn_) {
    if (!turn_->is_open()) TRY(turn_->open(turn_->start, Access::kScan, 1));
    TRY_ASSIGN(const bool got, turn_->next());
    if (got) return &*turn_;
    turn_->close();
  }
  return nullptr;
}

/// Between two records: whether this attempt ends, so that the next one uses partitions that the
/// target has gained. Without a resume file, this one uses them.
bool Replayer::stops_for_partitions() {
  target_->follow_partitions();
  if (file_ == nullptr) {
    for (auto& [name, rule] : rules_)
      if (const auto& now = target_->topics().at(name)->info().partitions;
          !rule.keep && now.size() > rule.partitions.size())
        rule.partitions = now;
    return false;
  }
  // Without -f, the command of --pipe has one run for all records.
  if ((options_.read.group.pipe && !options_.read.follow) || !target_->must_reopen()) return false;
  ends_.outdated = true;
  return true;
}

Result<void> Replayer::replay() {
  std::vector<PartitionReader*> readers;
  for (ReplaySource& s : sources_)
    readers.push_back(&s);
  const bool follow = options_.read.follow;
  const bool merged = needs_merge();
  TimeMerge merge(readers, matches_of_last(options_.read, decoder_));
  MissedKeys missed_keys;
  turn_ = sources_.begin();
  for (ReplaySource& s : sources_) {
    missed_keys.add(s);
    if (follow) TRY(s.open(s.start, Access::kInterleaved, sources_.size()));
    if (!follow && !merged) s.expect(Access::kScan);
  }
  while (!full()) {
    if (pending_signal() != 0) return {};
    if (std::exchange(partitions_due_, false) && stops_for_partitions()) return {};
    TRY_ASSIGN(PartitionReader* const reader, follow   ? next_in_turn()
                                              : merged ? merge.next()
                                                       : next_in_order());
    if (reader == nullptr && follow) {
      TRY_ASSIGN(const Flow flow, await_records());
      if (flow == Flow::kStop) return {};
      continue;
    }
    if (reader == nullptr) {
      // The last records may have come from a new topic of the same name.
      if (const auto deleted = consumer_.deleted_topics(true); !deleted.empty())
        return fail(topic_deleted(*deleted.begin()));
      for (ReplaySource& s : sources_)
        s.done = std::max(s.done, s.position());  // markers at the end count too
      missed_keys.warn(*ends_.from, consumer_, account());
      break;
    }
    TRY_ASSIGN(const Flow flow, handle(static_cast<ReplaySource&>(*reader)));
    if (flow == Flow::kStop) return {};
  }
  phase_ = Phase::kDone;
  if (full()) readers.clear();
  report_unsearched(consumer_.options.reporter, readers);
  check_positional_range(*ends_.from, consumer_, options_.read, filter_, readers);
  return {};
}

/// Stores what was taken.
Result<void> Replayer::store_rest() {
  if (file_ != nullptr) file_->input().ended = phase_ == Phase::kDone;
  const bool good = phase_ != Phase::kOpening;
  auto stored = good ? checkpoint(Producer::Save::kLast) : Result<void>();
  const auto closed = target_->close();
  if (good && !options_.verbatim) run_.restarts.count_stored(*target_, account());
  if (stored || file_ != nullptr || target_->doubt().empty()) return stored ? closed : stored;
  std::int64_t sent = 0;
  std::int64_t acknowledged = 0;
  for (const auto& [name, topic] : target_->topics()) {
    sent += topic->sent();
    acknowledged += topic->acknowledged();
  }
  const Error& error = stored.error();
  return fail(
      error.code == Errc::kCancelled ? Errc::kUnreachable : error.code,
      fmt::format("{}; {} of {} records were acknowledged", error.summary(), acknowledged, sent),
      error.hints);
}

Replayer::Outcome Replayer::run() {
  account().give_back_pending();  // by an earlier attempt
  auto done = work();
  Outcome out;
  const auto explain = [&] {
    std::vector<const Fetcher*> logs;
    for (const ReplaySource& s : sources_)
      if (!s.resumed) logs.push_back(s.fetcher.get());
    if (done && phase_ == Phase::kDone && !options_.verbatim)
      explain_empty(options_.read, common_, filter_, logs);
  };
  if (target_ == nullptr) {
    const bool written = output_.finish();
    output_.note_records(account().totals().written);
    if (!written) account().set_written(output_.written_records());
    run_.progress.clear();
    if (done && !written && pending_signal() == 0) out.status = report_unwritten(output_);
    if (!done) out.errors.push_back(done.error());
    explain();
    return out;
  }
  // What failed in reading does not touch what was read before; a writer that failed refuses.
  const bool target_failed =
      phase_ != Phase::kOpening && downstream_->failed();  // then `stored` has the error again
  // The last checkpoint notes where the groups were put. If this one fails, that has the error.
  if (done && groups_ && pending_signal() == 0 && checkpoint(Producer::Save::kNow))
    done = move_groups();
  if (done && options_.read.group.pipe && (phase_ == Phase::kDone || options_.read.follow))
    program_->end_run(false);
  const auto stored = store_rest();
  if (!stored && run_.restarts.absorb_refusal(*downstream_, stored.error())) return out;
  if (!done && phase_ == Phase::kOpening && program_ != nullptr &&
      run_.restarts.absorb_refusal(*program_, done.error()))
    return out;
  if (!done && (stored || !target_failed)) out.errors.push_back(done.error());
  if (!options_.read.follow)
    for (const auto& [topic, error] : ends_.refused)
      out.errors.push_back(error);
  out.errors.insert(out.errors.end(), ends_.passed.begin(), ends_.passed.end());
  if (!stored) out.errors.push_back(with_first_unstored(stored.error()));
  if (stored) explain();
  return out;
}

}  // namespace spool
