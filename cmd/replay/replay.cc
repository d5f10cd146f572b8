#include <algorithm>
#include <array>
#include <csignal>
#include <poll.h>
#include <unistd.h>

#include <fmt/format.h>

#include "backend/producer.h"
#include "backend/time_merge.h"
#include "consume/read_end.h"
#include "consume/read_range.h"
#include "format/record_output.h"
#include "replay/replay_verbatim.h"
#include "replay/replayer.h"

namespace spool {

namespace {

constexpr std::int64_t kNanosPerMs = 1'000'000;
/// What was appended is synced, and the resume file renewed, so often; or after so much.
constexpr std::int64_t kSyncEveryNs = 500 * kNanosPerMs;
constexpr std::int64_t kCopySyncBytes = std::int64_t{32} << 20;
/// A record that is due waits so long for others to share its batch, where the replay is late.
constexpr std::int64_t kLingerNs = 2 * kNanosPerMs;
/// The last part of a wait is slept, and not polled: that is more exact.
constexpr std::int64_t kSleepNs = 20 * kNanosPerMs;
/// At full speed the clock is looked at once in so many records.
constexpr std::int64_t kRecordsPerLook = 256;

}  // namespace

Result<void> Replayer::work() {
  if (options_.resume) {
    TRY_ASSIGN(book_, target_->open_book(*options_.resume, ResumeKind::kReplay));
  }
  TRY(add_sources());
  left_ = options_.read.count;
  if (target_ != nullptr) TRY(add_targets());
  if (book_) {
    // Before the first batch that could be found by it.
    TRY(target_->sync_now(saving(false)));
    if (left_) *left_ -= book_->count();
  }
  begun_ = true;
  if (ends_.writer != nullptr && pacer_.paces() && !options_.verbatim) TRY(open_targets());
  last_record_ns_ = Pacer::now_ns();
  next_sync_ns_ = last_record_ns_ + kSyncEveryNs;
  return options_.verbatim ? copy() : replay();
}

/// What is to happen when all that was added until now is on disk.
ReplayTarget::Then Replayer::saving(bool ended) {
  if (!book_) return {};
  ReplayBook::Positions next;
  for (const ReplaySource& s : sources_)
    next.emplace_back(s.number, s.done);
  return book_->saving(next, ended);
}

void Replayer::show_progress() {
  if (!progress_.enabled()) return;
  Progress::Part part;
  for (const ReplaySource& s : sources_) {
    const Offset stop = std::max(s.limit(), s.start);
    part.total += stop - s.start;
    part.done += std::min(std::max(s.done, s.start), stop) - s.start;
  }
  progress_.update(target_ != nullptr ? target_->bytes() : output_.bytes(), records_, part);
}

/// What is to be done from time to time.
Result<void> Replayer::look_after(std::int64_t now) {
  show_progress();
  if (target_ == nullptr || !changed_) return {};
  if (now < next_sync_ns_ && target_->unsynced_bytes() < kCopySyncBytes) return {};
  if (!target_->may_sync()) return {};
  TRY(push_out());
  changed_ = false;
  next_sync_ns_ = now + kSyncEveryNs;
  return target_->sync_beside(saving(false));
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
  TRY(target_->flush());
  return true;
}

Result<Replayer::Flow> Replayer::wait_until_due(TimestampMs timestamp) {
  if (!pacer_.paces()) {
    if ((++looks_ & (kRecordsPerLook - 1)) == 0) TRY(look_after(Pacer::now_ns()));
    return Flow::kOn;
  }
  const std::int64_t now = Pacer::now_ns();
  const std::int64_t due = pacer_.due_ns(timestamp, now);
  if (due > now) return wait(due);
  if (open_since_ns_ != 0 && now - open_since_ns_ > kLingerNs) {
    TRY_ASSIGN(const bool good, push_out());
    if (!good) return Flow::kStop;
  }
  TRY(look_after(now));
  return Flow::kOn;
}

/// Waits for the next record's time; what is done stays where it can be seen.
Result<Replayer::Flow> Replayer::wait(std::int64_t due) {
  TRY_ASSIGN(const bool good, push_out());
  if (!good) return Flow::kStop;
  for (;;) {
    std::int64_t now = Pacer::now_ns();
    TRY(look_after(now));
    now = Pacer::now_ns();
    if (pending_signal() != 0) return Flow::kStop;
    if (now >= due) return Flow::kOn;
    if (due - now <= 2 * kSleepNs) {
      Pacer::sleep_until(due);
      continue;
    }
    std::int64_t left = due - now - kSleepNs;
    if (target_ != nullptr && changed_)
      left = std::min(left, std::max(next_sync_ns_ - now, kNanosPerMs));
    if (common_.timeout_ms) {
      const std::int64_t patience = last_record_ns_ + *common_.timeout_ms * kNanosPerMs - now;
      if (patience <= 0) {
        timed_out_ = true;
        return Flow::kStop;
      }
      left = std::min(left, patience);
    }
    std::array<pollfd, 2> fds{
        {{signal_fd(), POLLIN, 0}, {target_ != nullptr ? -1 : STDOUT_FILENO, 0, 0}}};
    (void)::poll(fds.data(), fds.size(),
                 static_cast<int>(std::min<std::int64_t>(left / kNanosPerMs, INT32_MAX)));
    if ((fds[1].revents & (POLLERR | POLLHUP | POLLNVAL)) != 0) die_of(SIGPIPE);
  }
}

/// False when the output takes nothing any more.
Result<bool> Replayer::emit(ReplaySource& source, const RecordView& record, PartitionId partition) {
  if (target_ == nullptr) {
    if (!print_record(record_context(source, record, records_), printer_, output_)) return false;
    return options_.read.unbuffered ? output_.flush() : output_.flush_if_full();
  }
  if (source.needs_key && !record.key)
    return fail(Errc::kInvalid,
                fmt::format("{}, offset {}: {}", source.name(), record.offset.value(),
                            missing_key(target_name(source.at().topic)).context));
  OutgoingRecord out;
  out.timestamp = options_.timestamps_now ? clock_.now() : record.timestamp;
  out.key = record.key;
  out.value = record.value;
  out.headers = options_.origin_headers ? origin_headers_.with(source, record)
                                        : std::span<const HeaderView>(*record.headers);
  out.codec = source.batch().codec();
  out.source_offset = record.offset;
  if (book_) {
    out.producer_id = book_->producer_id(source.number);
    if (book_->must_save(source.number, record.offset)) {
      TRY(push_out());
      source.done = record.offset;  // nothing lies between
      TRY(target_->sync_now(saving(false)));
    }
  }
  auto added = target_->add(source.target, partition, out);
  if (added) return true;
  if (added.error().code == Errc::kTooLarge)
    return fail(Errc::kTooLarge, fmt::format("{}, offset {}: {}", source.name(),
                                             record.offset.value(), added.error().message()));
  return fail(added.error());
}

Result<Replayer::Flow> Replayer::handle(ReplaySource& source) {
  const RecordView& record = source.record();
  changed_ = true;
  PartitionId partition = source.at().partition;
  if (source.rule != nullptr) partition = source.rule->choose(partition, record.offset, record.key);
  TRY_ASSIGN(const RecordView* const selected, decoder_.select(source));
  const bool wanted =
      selected != nullptr && !(book_ && book_->has(source.number, target_name(source.at().topic),
                                                   partition, record.offset));
  if (wanted) {
    TRY_ASSIGN(const Flow flow, wait_until_due(record.timestamp));
    if (flow == Flow::kStop) return flow;
    ++records_;
    if (left_) --*left_;
    TRY_ASSIGN(const bool good, emit(source, target_ == nullptr ? *selected : record, partition));
    if (!good) return Flow::kStop;
    if (pacer_.paces()) {
      last_record_ns_ = Pacer::now_ns();
      if (open_since_ns_ == 0) open_since_ns_ = last_record_ns_;
    }
  } else if ((++looks_ & (kRecordsPerLook - 1)) == 0) {
    TRY(look_after(Pacer::now_ns()));
  }
  source.done = record.offset + 1;
  return Flow::kOn;
}

Result<void> Replayer::replay() {
  std::vector<PartitionReader*> readers;
  for (ReplaySource& s : sources_)
    readers.push_back(&s);
  TimeMerge merge(readers);
  while (!full()) {
    if (pending_signal() != 0) return {};
    TRY_ASSIGN(PartitionReader* const reader, merge.next());
    if (reader == nullptr) {
      // The last records may have come from a new topic of the same name.
      if (const auto deleted = consumer_.deleted_topics(true); !deleted.empty())
        return fail(topic_deleted(*deleted.begin()));
      for (ReplaySource& s : sources_)
        s.done = std::max(s.done, s.position());  // markers at the end count too
      break;
    }
    TRY_ASSIGN(const Flow flow, handle(static_cast<ReplaySource&>(*reader)));
    if (flow == Flow::kStop) return {};
  }
  ended_ = true;
  return {};
}

Result<void> Replayer::copy() {
  ReplaySource* source = nullptr;
  VerbatimCopy* now_copying = nullptr;
  VerbatimCopy copy(*ends_.store, *ends_.writer, [&]() -> Result<bool> {
    if (now_copying->end() > source->done) {
      source->done = now_copying->end();
      records_ = now_copying->records();
      changed_ = true;
      if (book_)
        book_->note_appended(target_name(source->at().topic), source->at().partition, source->done,
                             0);
    }
    TRY(look_after(Pacer::now_ns()));
    return pending_signal() == 0;
  });
  now_copying = &copy;
  for (ReplaySource& s : sources_) {
    source = &s;
    // Retention may have removed records while earlier partitions were copied.
    const bool from_log_start = s.start == s.fetcher->log_start;
    TRY(consumer_.load_offsets({s.fetcher.get()}, {}));
    s.start = retained_from(consumer_, *s.fetcher, from_log_start ? s.fetcher->log_start : s.start);
    const TopicInfo& to = target_->topic(s.target);
    const bool rewritten = ends_.clone && s.info->id && to.id == s.info->id && to.config.compacts();
    TRY_ASSIGN(const bool all, copy.copy(s, s.target, rewritten));
    s.fetcher->close();
    if (!all) return {};
    s.finish();
    s.done = std::max(s.done, copy.end());
  }
  ended_ = true;
  return {};
}

/// Stores what was taken. `good`: everything below ReplaySource::done was.
Result<void> Replayer::store_rest(bool good) {
  if (good) TRY(target_->flush());
  TRY(target_->sync_now(good ? saving(ended_) : ReplayTarget::Then()));
  return target_->close();
}

/// The status of what failed. What a signal interrupted is no failure.
int Replayer::report(const Result<void>& done) {
  if (done || (pending_signal() != 0 && done.error().code == Errc::kCancelled)) return status::kOk;
  if (done.error().code == Errc::kUsage) return usage_error("replay", done.error());
  return report_error(done.error());
}

int Replayer::finish_output(const Result<void>& done) {
  const bool written = output_.finish();
  progress_.clear();
  if (!done) return report(done);
  return !written && pending_signal() == 0 ? report_unwritten(output_) : status::kOk;
}

int Replayer::finish(const Result<void>& done) {
  int result = status::kOk;
  if (target_ == nullptr) {
    result = finish_output(done);
  } else {
    // What failed in reading does not touch what was read before; a writer that failed refuses.
    const auto stored = store_rest(begun_);
    progress_.clear();
    result = report(done);
    const bool same = !done && !stored && done.error().message() == stored.error().message();
    if (!same) result = std::max(result, report(stored));
  }
  if (!common_.quiet) printer_.report_failures();
  return result != status::kOk
             ? result
             : read_status(options_.read, common_, ends_.damages, timed_out_, records_);
}

}  // namespace spool
