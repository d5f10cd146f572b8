#include "broker/partition/producer_state.h"

#include <algorithm>
#include <tuple>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/text_file.h"
#include "io/atomic_file.h"
#include "log/cursor.h"
#include "log/inventory.h"
#include "log/old_format.h"
#include "log/producer_snapshots.h"
#include "log/segment.h"
#include "log/state_file.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

constexpr std::size_t kProducersMany = 1000;

Offset open_since(const ProducerReplay& replay, std::int64_t producer_id) {
  const auto at = replay.producers().find(producer_id);
  return at == replay.producers().end() ? Offset(-1) : at->second.first_offset;
}

/// The checksums of the index entries whose markers are below `upto`.
struct AbortedSums {
  Offset upto;
  std::map<Offset, std::uint32_t> by_segment;
};

/// nullopt unless the file covers all offsets below `upto`.
std::optional<AbortedSums> read_aborted_sums(const LogEnv& env, const PartitionPlace& place,
                                             Offset upto, bool report) {
  const std::string path = join_path(place.dir, kAbortedSumsFile);
  const auto text = read_file(env.fs, path);
  if (!text) return std::nullopt;
  auto body = version_1_body(*text, "aborted", path);
  if (!body && report) env.note_rebuilt(path);
  std::int64_t base = 0;
  if (!body || !number(next_line(*body), base) || Offset(base) < upto) return std::nullopt;
  AbortedSums sums{Offset(base), {}};
  for (std::uint32_t crc = 0; number(take_field(*body), base) && number(next_line(*body), crc);)
    sums.by_segment[Offset(base)] = crc;
  return sums;
}

}  // namespace

/// What is damaged in the log decides nothing.
Result<void> ProducerState::load(Replay depth) {
  TRY_ASSIGN(const PartitionFiles files, list_partition(env_.fs, place_.dir));
  TRY_ASSIGN(const bool transactions, may_have_transactions());
  const std::vector<Offset> intact = intact_snapshots(files);
  const auto can_start_at = [&](Offset offset, bool report) {
    aborted_.clear();
    return offset > log_start_ && (!transactions || load_aborted(files, offset, report));
  };
  const auto latest = depth == Replay::kShortest
                          ? snapshot_in_segment(env_, place_, files, end_.segment, end_.next_offset)
                          : std::nullopt;
  Known known;
  Offset from = intact.size() < kSnapshotsKept ? log_start_ : intact.end()[-2];
  if (latest && can_start_at(latest->offset, /*report=*/false)) {
    from = latest->offset;
    known.abridged = true;
  } else if (!can_start_at(from, /*report=*/true)) {
    aborted_.clear();
    from = log_start_;
  }
  // A snapshot at the log start knows who wrote before it: a client may send that again.
  TRY_ASSIGN(known.replay, replay_producers(env_, place_, files, from));
  TRY(known.recent.load(env_, place_, from));

  Snapshots missing;
  auto due = files.segments.end() - std::ptrdiff_t(std::min(files.segments.size(), kSnapshotsKept));
  const auto reach = [&](Offset offset) {
    for (; due != files.segments.end() && *due <= offset; ++due)
      if (*due > from && !std::ranges::binary_search(intact, *due))
        missing.emplace(*due, known.replay.snapshot());
  };
  holes_.clear();
  const bool incomplete = lacks_segments(Offset(0), end_.segment);
  const auto segment_of = [&](Offset offset) {
    const auto next = std::ranges::upper_bound(files.segments, offset);
    return next == files.segments.begin() ? offset : next[-1];
  };
  Cursor cursor(env_, place_, from);
  while (cursor.next_offset() < end_.next_offset) {
    TRY(env_.go_on());
    const Offset expected = cursor.next_offset();
    const auto step = cursor.next();
    if (!step && step.error().code == Errc::kCorrupt && cursor.at_local_damage()) {
      cursor.skip_damage();
      if (cursor.next_offset() > expected) note_hole(expected, known.replay);
      continue;
    }
    TRY(step);
    const Offset found =
        step == Cursor::Step::kEnd ? end_.next_offset : cursor.batch().header.base_offset;
    if (incomplete && found > expected && lacks_segments(segment_of(expected), segment_of(found)))
      note_hole(expected, known.replay);
    if (step == Cursor::Step::kEnd) break;
    const BatchView& batch = cursor.batch();
    if (batch.header.producer_id < 0 || batch.header.base_offset < from) continue;
    reach(batch.header.base_offset);
    known.recent.note(batch.header);
    if (const auto ended = known.replay.note(batch)) aborted_.push_back(*ended);
    if (known.replay.producers().size() > producers_max_) expire(known);
  }
  known.read_to = end_;
  reach(end_.segment);
  open_.clear();
  for (const auto& [id, p] : known.replay.producers())
    if (p.first_offset >= Offset(0)) open_.emplace(p.first_offset, Appender::End{});
  producers_ = std::move(known);
  used_ = true;
  expire_producers();
  locate_open_transactions();
  save(missing);
  return {};
}

bool ProducerState::catch_up() {
  constexpr std::size_t kFewBatchesBytes = std::size_t{8} << 10;
  no_ids_from_.reset();
  if (!producers_) return load_for_readers().has_value();
  const Appender::End from = std::exchange(producers_->read_to, end_);
  if (from.segment != end_.segment || from.next_offset > end_.next_offset) return false;
  Cursor cursor(env_, place_, from.next_offset, kFewBatchesBytes);
  while (cursor.next_offset() < end_.next_offset) {
    if (cursor.next() != Cursor::Step::kBatch) return false;
    const BatchView& batch = cursor.batch();
    appended(batch, {end_.segment, cursor.batch_position(), batch.header.base_offset, end_.epoch});
  }
  return true;
}

/// In a compacted log, a cursor takes a lost segment for a gap.
bool ProducerState::lacks_segments(Offset from, Offset to) const {
  const auto check = [&]() -> Result<void> {
    TRY_ASSIGN(const auto operation, env_.locks.begin());
    TRY_ASSIGN(const auto lock, env_.locks.lock_append(place_.topic, place_.partition));
    return check_inventory(env_, place_, from, to);
  };
  const auto checked = place_.replicated && from < to ? check() : Result<void>();
  return !checked && checked.error().code == Errc::kCorrupt;
}

void ProducerState::note_hole(Offset offset, const ProducerReplay& replay) {
  if (!place_.replicated) return;
  Hole& hole = holes_.emplace_back(Hole{offset, {}});
  Offset& first = hole.undecided.next_offset = offset;
  for (const auto& [id, p] : replay.producers())
    if (p.first_offset >= Offset(0)) first = std::min(first, p.first_offset);
}

const ProducerState::Hole* ProducerState::hole_after(Offset offset) const {
  const auto at = std::ranges::find_if(holes_, [offset](const Hole& hole) {
    return hole.offset > std::max(offset, hole.undecided.next_offset);
  });
  return at == holes_.end() ? nullptr : &*at;
}

Result<void> ProducerState::load_for_readers() {
  TRY_ASSIGN(const bool transactions, may_have_transactions());
  return transactions ? ensure_loaded() : Result<void>();
}

/// spool.state alone may be an older copy.
Result<bool> ProducerState::may_have_transactions() const {
  TRY_ASSIGN(const auto state, read_state(env_.fs, place_.dir));
  return !state || !state->plain || env_.fs.stat(join_path(place_.dir, kStableFile)) ||
         env_.fs.stat(join_path(place_.dir, kAbortedSumsFile));
}

/// The newest ones that begin a segment after the log start, ascending. Removes damaged ones.
std::vector<Offset> ProducerState::intact_snapshots(const PartitionFiles& files) const {
  std::vector<Offset> out;
  for (auto at = files.snapshots.rbegin();
       at != files.snapshots.rend() && out.size() < kSnapshotsKept; ++at) {
    const bool at_base = *at <= end_.segment && std::ranges::binary_search(files.segments, *at);
    if (at_base && *at <= log_start_) continue;
    const std::string path = segment_path(place_.dir, *at, kSnapshotSuffix);
    const auto text = read_file(env_.fs, path);
    if (!text) continue;
    if (parse_snapshot(*text, path)) {
      if (at_base) out.insert(out.begin(), *at);
    } else if (env_.fs.unlink(path)) {
      env_.note_rebuilt(path);
    }
  }
  return out;
}

/// From the indexes, those that ended below `upto`. False if nothing vouches for them.
bool ProducerState::load_aborted(const PartitionFiles& files, Offset upto, bool report) {
  if (files.segments.empty()) return false;
  // A log that begins before transactions existed cannot be replayed: Kafka's indexes have to do.
  const auto first = open_segment_log(env_.fs, place_.dir, files.segments.front());
  const bool trusted = !place_.ours && first && !refuse_old_format(**first, 0);
  auto sums = trusted ? std::nullopt : read_aborted_sums(env_, place_, upto, report);
  if (!sums && !trusted) return false;
  const auto is_lost = [&](const auto& sum) {
    return sum.first > files.segments.front() &&
           !std::ranges::binary_search(files.segments, sum.first);
  };
  if (sums && std::ranges::any_of(sums->by_segment, is_lost)) return false;
  for (const Offset segment : files.segments) {
    if (segment >= upto) break;
    const std::string path = segment_path(place_.dir, segment, kTxnIndexSuffix);
    const std::string index = read_file(env_.fs, path).value_or("");
    auto entries = decode_aborted(index, path);
    if (entries && sums)
      std::erase_if(*entries, [&](const AbortedEntry& e) { return e.last >= sums->upto; });
    // The checksum of no entries is 0.
    if (!entries ||
        (sums && crc32c(as_bytes(encode_aborted(*entries))) != sums->by_segment[segment])) {
      if (report && place_.dense_now()) env_.note_rebuilt(path);  // compaction removes them
      return false;
    }
    std::ranges::copy_if(*entries, std::back_inserter(aborted_), [&](const AbortedEntry& e) {
      return e.last >= log_start_ && e.last < upto;
    });
  }
  return true;
}

/// The files only save time at the next start, so a failure is no more than a notice.
void ProducerState::save(const Snapshots& snapshots, bool scrubbing) {
  const auto save_all = [&]() -> Result<void> {
    if (!env_.fs.stat(place_.dir)) return {};
    TRY_ASSIGN(const auto operation, env_.locks.begin());
    TRY_ASSIGN(const auto lock, env_.locks.lock_append(place_.topic, place_.partition));
    for (const auto& [offset, text] : snapshots)
      if (const auto path = segment_path(place_.dir, offset, kSnapshotSuffix);
          read_file(env_.fs, path) != text)
        TRY(replace_file(env_.fs, path, text, env_.file_mode, Durability::kSynced));
    TRY_ASSIGN(const PartitionFiles files, list_partition(env_.fs, place_.dir));
    if (!snapshots.empty()) TRY(prune_snapshots(env_, place_, files));
    if (scrubbing) (void)intact_snapshots(files);  // the next roll or start replaces it
    TRY_ASSIGN(const bool transactions, may_have_transactions());
    return producers_ && transactions && !files.segments.empty()
               ? save_txn_indexes(files, scrubbing)
               : Result<void>();
  };
  if (const auto saved = holes_.empty() ? save_all() : Result<void>(); !saved)
    env_.reporter.event(fmt::format("{}: cannot save the producer state: {}", place_.name(),
                                    saved.error().message()));
}

Result<void> ProducerState::save_txn_indexes(const PartitionFiles& files, bool scrubbing) {
  const auto write = [&](const std::string& path, const std::string& text,
                         bool expected) -> Result<void> {
    const auto there = read_file(env_.fs, path);
    if (!there && there.error().code != Errc::kNotFound) return fail(there.error());
    if (there.value_or("") == text) return {};
    if (scrubbing && !expected) env_.note_rebuilt(path);
    return text.empty() ? env_.fs.unlink(path)
                        : replace_file(env_.fs, path, text, env_.file_mode, Durability::kNone);
  };
  const auto entries_from = [this](Offset offset) {
    return std::ranges::lower_bound(aborted_, std::max(offset, compacted_to_), {},
                                    &AbortedEntry::last);
  };
  const bool dense = place_.dense_now();
  // The active segment's index still grows, so its checksum ends at the latest snapshot.
  Offset upto = files.segments.back();
  if (!files.snapshots.empty() && files.snapshots.back() <= end_.next_offset)
    upto = std::max(upto, files.snapshots.back());
  std::string sums;
  for (auto base = files.segments.begin(); base != files.segments.end(); ++base) {
    const bool active = base + 1 == files.segments.end();
    const std::string text =
        encode_aborted({entries_from(*base), active ? aborted_.end() : entries_from(base[1])});
    TRY(write(segment_path(place_.dir, *base, kTxnIndexSuffix), text,
              !dense || *base < log_start_));
    const std::string covered =
        active ? encode_aborted({entries_from(*base), entries_from(upto)}) : text;
    if (!covered.empty()) sums += fmt::format("{} {}\n", base->value(), crc32c(as_bytes(covered)));
  }
  if (upto == files.segments.front() && aborted_.empty()) return {};
  return write(join_path(place_.dir, kAbortedSumsFile),
               with_checksum(fmt::format("spool aborted 1\n{}\n{}", upto.value(), sums)),
               /*expected=*/true);
}

/// For the end of the batches that appended() has been told of. Does not load the state.
std::optional<std::string> ProducerState::snapshot_at(Offset offset) {
  expire_producers();
  if (producers_) return producers_->replay.snapshot();
  const auto files = list_partition(env_.fs, place_.dir);
  if (!files || may_have_transactions().value_or(true)) return std::nullopt;
  const auto next = std::ranges::lower_bound(files->segments, offset);
  if (next == files->segments.begin()) return std::nullopt;
  return derive_snapshot(env_, place_, *files, next[-1],
                         std::max(next[-1], no_ids_from_.value_or(offset)));
}

void ProducerState::save_snapshot() {
  if (const auto text = snapshot_at(end_.segment)) save({{end_.segment, *text}});
}

void ProducerState::save_final_snapshot() {
  if (!used_ || end_.next_offset == Offset(0)) return;
  if (const auto text = snapshot_at(end_.next_offset)) save({{end_.next_offset, *text}});
}

void ProducerState::scrub_files() {
  if (!holes_.empty() && !load()) unload();  // a trim or an interrupted repair may have closed them
  save({}, /*scrubbing=*/true);
}

/// An entry must not outlive its marker, or readers would drop the producer's later records. It
/// stays for one more run, though, for readers that still have the old segments open.
void ProducerState::compacted_to(Offset offset, Offset earlier) {
  const Offset gone = std::max(compacted_to_, std::min(earlier, offset));
  std::erase_if(aborted_, [gone](const AbortedEntry& e) { return e.last < gone; });
  compacted_to_ = offset;
  save({});
}

/// The count must double before an append scans the producers again.
void ProducerState::expire(Known& known) {
  // Compaction goes by the snapshots, and it can be turned on later.
  const ProducerExpiry expiry{.transactional_ms = transactional_ms_, .keeps_resumable = true};
  for (const std::int64_t id : known.replay.expire(expiry, env_.clock.now()))
    known.recent.forget(id);
  producers_max_ = std::max(kProducersMany, 2 * known.replay.producers().size());
}

/// Where the open transactions begin in the files as they are now: at the log start, where that is
/// behind their first record.
void ProducerState::locate_open_transactions() {
  const auto locate = [this](Offset first, Appender::End& begin) {
    const Offset from = std::max(first, log_start_);
    begin = {log_start_, 0, from, end_.epoch};  // nothing can be read, where it is not found
    if (const auto at = slices_->find(from, 1, true, end_))
      begin = {at->segment, at->position, from, end_.epoch};
  };
  for (auto& [first, begin] : open_)
    locate(first, begin);
  for (Hole& hole : holes_)
    locate(hole.undecided.next_offset, hole.undecided);
  slices_->forget();  // a read checks the inventory only when it opens a segment
}

/// A retry of a batch from before the snapshot is answered from the log.
Result<Producers::Judged> ProducerState::check_sequence(const BatchHeader& header) {
  TRY(ensure_loaded());
  Producers::Judged judged = producers_->recent.judge(header);
  if (!producers_->abridged || !producers_->recent.reaches_snapshot(header)) return judged;
  if (judged.verdict == Producers::Verdict::kDuplicate) {
    const ProducerEntry entry{
        .epoch = header.producer_epoch,
        .last_sequence = Producers::sequence_after(header.base_sequence, header.last_offset_delta),
        .last_offset = judged.stored.last_offset()};
    if (entry.last_offset < log_start_) return judged;
    // The stored header also has the leader epoch and the timestamp type.
    if (const auto stored = find_latest_batch(env_, place_, header.producer_id, entry))
      return Producers::Judged{judged.verdict, *stored};
  }
  auto for_readers = std::pair(aborted_, holes_);
  if (const auto replayed = load(Replay::kRecentBatches); !replayed) {
    std::tie(aborted_, holes_) = std::move(for_readers);
    return fail(replayed.error());
  }
  return producers_->recent.judge(header);
}

std::optional<Appended> ProducerState::check(const BatchHeader& header, Rules rules) {
  const auto checked = check_sequence(header);
  if (!checked) return refused(kafka::error_code_of(checked.error()), checked.error().message());
  const Producers::Judged& judged = *checked;
  switch (judged.verdict) {
    case Producers::Verdict::kAppend:
      // An unknown producer may have been forgotten, but not within a transaction. This batch has
      // overtaken a refused one, whose retry it would make fail.
      if (rules == Rules::kEpochPerTransaction && header.transactional() &&
          header.base_sequence != 0 && !entries().contains(header.producer_id))
        break;
      return check_transaction(header);
    case Producers::Verdict::kDuplicate: {
      Appended out;
      out.base = judged.stored.base_offset;
      out.log_start = log_start_;
      out.upto = judged.stored.next_offset();
      out.epoch = judged.stored.leader_epoch;
      if (judged.stored.append_time()) out.append_time_ms = judged.stored.max_timestamp.value();
      return out;
    }
    case Producers::Verdict::kFenced:
      return refused(ErrorCode::kInvalidProducerEpoch,
                     fmt::format("producer {} is fenced: epoch {} is outdated", header.producer_id,
                                 header.producer_epoch));
    case Producers::Verdict::kOutOfOrder:
      if (header.producer_id >= kMarkingIds) return check_transaction(header);
      break;
  }
  return refused(ErrorCode::kOutOfOrderSequenceNumber,
                 fmt::format("sequence number {} of producer {} is out of order",
                             header.base_sequence, header.producer_id));
}

/// Whether the batch may belong to the transaction that it says.
std::optional<Appended> ProducerState::check_transaction(const BatchHeader& header) {
  if (!header.transactional()) {
    if (open_since(producers_->replay, header.producer_id) < Offset(0)) return std::nullopt;
    return refused(
        ErrorCode::kInvalidTxnState,
        fmt::format(
            "producer {} cannot write a non-transactional batch during its open transaction",
            header.producer_id));
  }
  if (admitted_.has(header.producer_id, header.producer_epoch)) return std::nullopt;
  Appended out = refused(ErrorCode::kInvalidTxnState,
                         "the partition was not added to the producer's transaction");
  out.not_admitted = true;
  return out;
}

/// The batch stands at `begin`, and readers do not know of it yet.
void ProducerState::appended(const BatchView& placed, const Appender::End& begin) {
  const BatchHeader& h = placed.header;
  used_ = true;
  if (h.producer_id < 0) {
    if (!no_ids_from_) no_ids_from_ = h.base_offset;
    return;
  }
  no_ids_from_.reset();
  if (!producers_) return;  // read from the log when it is needed
  producers_->recent.note(h);
  const Offset before = open_since(producers_->replay, h.producer_id);
  const auto aborted = producers_->replay.note(placed);
  const Offset now = open_since(producers_->replay, h.producer_id);
  if (producers_->replay.producers().size() > producers_max_) expire_producers();
  if (before == now) return;
  if (now >= Offset(0)) {
    open_.emplace(now, begin);
    return;
  }
  open_.erase(before);
  if (!aborted) return;
  aborted_.push_back(*aborted);
  save_aborted(*aborted);
}

/// For brokers that get the directory one day. A failure is made up for when the segment ends.
void ProducerState::save_aborted(const AbortedEntry& entry) {
  const auto saved = [&]() -> Result<void> {
    TRY_ASSIGN(const auto file,
               env_.fs.open(segment_path(place_.dir, end_.segment, kTxnIndexSuffix),
                            OpenMode::kCreate, env_.file_mode));
    TRY_ASSIGN(const FileStat st, file->stat());
    return file->write_at(as_bytes(encode_aborted({entry})), st.size);
  }();
  if (saved) return;
  env_.reporter.event(
      fmt::format("{}: cannot add an aborted transaction to the transaction index: {}",
                  place_.name(), saved.error().message()));
}

std::optional<Appended> ProducerState::accept_marker(const TxnMarker& marker) {
  if (auto done = ensure_loaded(); !done)
    return refused(kafka::error_code_of(done.error()), done.error().message());
  const auto known = producers_->replay.producers().find(marker.producer_id);
  if (known != producers_->replay.producers().end() && known->second.epoch > marker.producer_epoch)
    return refused(ErrorCode::kInvalidProducerEpoch,
                   fmt::format("producer {} is fenced: epoch {} is outdated", marker.producer_id,
                               marker.producer_epoch));
  admitted_.end(marker.producer_id);
  return std::nullopt;
}

void ProducerState::unload() {
  producers_.reset();
  no_ids_from_.reset();
  holes_.clear();
  open_.clear();
  aborted_.clear();
  compacted_to_ = Offset(0);
}

std::vector<AbortedEntry> ProducerState::aborted(Offset from, Offset to) const {
  std::vector<AbortedEntry> out;
  const auto first = std::lower_bound(aborted_.begin(), aborted_.end(), from,
                                      [](const AbortedEntry& e, Offset o) { return e.last < o; });
  for (auto at = first; at != aborted_.end(); ++at) {
    if (at->first < to) out.push_back(*at);
    // What was aborted later had not begun below this.
    if (at->last_stable >= to) break;
  }
  return out;
}

}  // namespace spool::broker
