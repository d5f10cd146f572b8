#include "broker/partition/producer_state.h"

#include <algorithm>

#include <fmt/format.h>

#include "io/atomic_file.h"
#include "log/cursor.h"
#include "log/segment.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

/// Kafka's producer.id.expiration.ms.
constexpr std::int64_t kProducerExpirationMs = std::int64_t{24} * 3600 * 1000;
constexpr std::size_t kProducersMany = 1000;

Offset open_since(const ProducerReplay& replay, std::int64_t producer_id) {
  const auto at = replay.producers().find(producer_id);
  return at == replay.producers().end() ? Offset(-1) : at->second.first_offset;
}

}  // namespace

/// What is damaged in the log decides nothing.
Result<void> ProducerState::load() {
  Known known;
  aborted_.clear();
  TRY_ASSIGN(const PartitionFiles files, list_partition(env_.fs, place_.dir));
  TRY_ASSIGN(const Offset from, load_snapshot(known, files));
  Cursor cursor(env_, place_, from);
  while (cursor.next_offset() < end_.next_offset) {
    TRY(env_.go_on());
    TRY_ASSIGN(const Cursor::Step step, next_whole(cursor));
    if (step == Cursor::Step::kEnd) break;
    const BatchView& batch = cursor.batch();
    if (batch.header.producer_id < 0 || batch.header.base_offset < from) continue;
    known.recent.note(batch.header);
    if (const auto ended = known.replay.note(batch)) aborted_.push_back(*ended);
  }
  open_.clear();
  for (const auto& [id, p] : known.replay.producers())
    if (p.first_offset >= Offset(0)) open_.emplace(p.first_offset, Appender::End{});
  producers_ = std::move(known);
  expire_producers();
  locate_open_transactions();
  const auto mended = repair_txn_indexes(files, from);
  aborted_saved_ = mended.has_value();
  if (!mended) env_.notice(fmt::format("{}: {}", place_.name(), mended.error().message()));
  return {};
}

/// Begins with what a snapshot knows, and gives the offset behind it; else at the log start, with
/// what is known of who wrote before it: a client may send again what was trimmed meanwhile. Not
/// with the newest one: it has the last batch of each producer only, and a client may send five
/// again.
Result<Offset> ProducerState::load_snapshot(Known& known, const PartitionFiles& files) {
  std::vector<Offset> fit;
  for (const Offset at : files.snapshots)
    if (at > log_start_ && at <= end_.segment &&
        std::ranges::find(files.segments, at) != files.segments.end())
      fit.push_back(at);
  const auto from_start = [&]() -> Result<Offset> {
    TRY_ASSIGN(known.replay, replay_producers(env_, place_, files, log_start_));
    TRY(known.recent.load(env_, place_, log_start_));
    return log_start_;
  };
  if (fit.size() < 2) return from_start();
  const Offset from = fit[fit.size() - 2];
  for (const Offset base : files.segments) {
    if (base >= from) break;
    const std::string path = segment_path(place_.dir, base, kTxnIndexSuffix);
    const auto text = read_file(env_.fs, path);
    if (!text && text.error().code == Errc::kNotFound) continue;  // nothing was aborted
    if (!text) return fail(text.error());
    const auto entries = decode_aborted(*text, path);
    if (!entries) {
      env_.notice(entries.error().message() + "; rebuilding the producer state from the whole log");
      aborted_.clear();
      return from_start();
    }
    for (const AbortedEntry& e : *entries)
      if (e.last >= log_start_) aborted_.push_back(e);
  }
  TRY_ASSIGN(known.replay, replay_producers(env_, place_, files, from));
  TRY(known.recent.load(env_, place_, from));
  return from;
}

/// A server that was killed may have written a marker and not its entry. The next snapshot says
/// that the entries before it are all there.
Result<void> ProducerState::repair_txn_indexes(const PartitionFiles& files, Offset from) {
  for (std::size_t i = 0; i < files.segments.size(); ++i) {
    const bool last = i + 1 == files.segments.size();
    if (!last && files.segments[i + 1] <= from) continue;
    std::vector<AbortedEntry> entries;
    for (const AbortedEntry& e : aborted_)
      if (e.last >= files.segments[i] && (last || e.last < files.segments[i + 1]))
        entries.push_back(e);
    const std::string path = segment_path(place_.dir, files.segments[i], kTxnIndexSuffix);
    const auto there = read_file(env_.fs, path);
    if (!there && there.error().code != Errc::kNotFound) return fail(there.error());
    const std::string text = encode_aborted(entries);
    if (there.value_or("") == text) continue;
    TRY(replace_file(env_.fs, path, text, env_.file_mode, Durability::kNone));
  }
  return {};
}

/// For the segment that begins now: what was known before its first batch.
void ProducerState::save_snapshot(Offset ended_segment) {
  if (!producers_ || !aborted_saved_) return;
  const auto saved = [&]() -> Result<void> {
    const auto index = env_.fs.open(segment_path(place_.dir, ended_segment, kTxnIndexSuffix),
                                    OpenMode::kReadWrite, env_.file_mode);
    if (!index && index.error().code != Errc::kNotFound) return fail(index.error());
    if (index) TRY((*index)->sync());
    expire_producers();
    return replace_file(env_.fs, segment_path(place_.dir, end_.segment, kSnapshotSuffix),
                        producers_->replay.snapshot(), env_.file_mode, Durability::kNone);
  }();
  // It saves time at the next start.
  if (!saved)
    env_.notice(fmt::format("{}: cannot write the producer snapshot: {}", place_.name(),
                            saved.error().message()));
}

void ProducerState::expire_producers() {
  const TimestampMs limit = env_.clock.now() - kProducerExpirationMs;
  for (const std::int64_t id : producers_->replay.forget_old(limit))
    producers_->recent.forget(id);
  producers_max_ = std::max(kProducersMany, 2 * producers_->replay.producers().size());
}

/// Where the open transactions begin in the files as they are now: at the log start, where that is
/// behind their first record.
void ProducerState::locate_open_transactions() {
  for (auto& [first, begin] : open_) {
    const Offset from = std::max(first, log_start_);
    begin = {log_start_, 0, from, end_.epoch};  // nothing can be read, where it is not found
    if (const auto at = slices_->find(from, 1, true, end_))
      begin = {at->segment, at->position, from, end_.epoch};
  }
}

std::optional<Appended> ProducerState::check(const BatchHeader& header) {
  if (auto done = ensure_loaded(); !done)
    return refused(kafka::error_code_of(done.error()), done.error().message());
  const Producers::Judged judged = producers_->recent.judge(header);
  switch (judged.verdict) {
    case Producers::Verdict::kAppend:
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
  if (!producers_) return;  // read from the log when it is needed
  const BatchHeader& h = placed.header;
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

/// For brokers that get the directory one day; we read the markers themselves.
void ProducerState::save_aborted(const AbortedEntry& entry) {
  const auto saved = [&]() -> Result<void> {
    TRY_ASSIGN(const auto file,
               env_.fs.open(segment_path(place_.dir, end_.segment, kTxnIndexSuffix),
                            OpenMode::kCreate, env_.file_mode));
    TRY_ASSIGN(const FileStat st, file->stat());
    return file->write_at(as_bytes(encode_aborted({entry})), st.size);
  }();
  if (saved) return;
  aborted_saved_ = false;
  env_.notice(fmt::format("{}: cannot add an aborted transaction to the transaction index: {}",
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
  open_.clear();
  aborted_.clear();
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
