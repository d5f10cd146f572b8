#include "log/check/repair_segment.h"

#include <algorithm>
#include <array>
#include <bit>
#include <memory>

#include <fmt/format.h>

#include "base/buffer.h"
#include "base/crc32c.h"
#include "io/atomic_file.h"
#include "log/batch_reader.h"
#include "log/check/verify_segment.h"
#include "log/cursor.h"
#include "log/epochs.h"
#include "log/find_batch.h"
#include "log/index_file.h"
#include "log/producer_replay.h"
#include "log/records_flaw.h"
#include "log/segment.h"
#include "record/builder.h"

namespace spool {

namespace {

constexpr std::size_t kMendChunk = std::size_t{1} << 20;
constexpr std::int64_t kSegmentSpan = std::int64_t{1} << 31;
using Kind = RepairPiece::Kind;

class Planner {
 public:
  Planner(const LogEnv& env, const PartitionPlace& place, Offset base, const RepairRules& rules)
      : env_(env),
        place_(place),
        rules_(rules),
        limit_(rules.next_base.value_or(Sought().limit)),
        due_(base) {
    plan_.base = base;
  }
  Result<RepairPlan> run();

 private:
  Result<bool> on_batch(std::int64_t from, const BatchView& batch);
  Result<bool> on_bad(std::int64_t at, bool whole, std::string what);
  Result<std::optional<RepairPiece>> mend_header(std::int64_t from, const FoundBatch& found);
  Result<bool> offset_flipped(std::int64_t from, const BatchHeader& h);
  Result<bool> may_be_copy(std::int64_t from, const BatchHeader& h);
  Result<bool> behind_a_gap(std::int64_t from, const BatchHeader& h);
  void keep(std::int64_t from, std::int64_t to);
  void accept(std::int64_t from, std::int64_t to, const BatchHeader& header);
  void mend(std::int64_t from, std::int64_t to, BatchHeader header, std::string what);
  void lose(Kind kind, std::int64_t from, std::int64_t to, Offset behind, std::string what);

  const LogEnv& env_;
  const PartitionPlace& place_;
  const RepairRules& rules_;
  const Offset limit_;  ///< all of the segment is below
  RepairPlan plan_;
  std::shared_ptr<File> file_;
  std::optional<BatchReader> reader_;
  Offset due_;
  std::int64_t ordered_to_ = 0;  ///< up to there a gap is what it seems to be
  Decompressor decompressor_;
  Buffer scratch_;
};

Result<RepairPlan> Planner::run() {
  TRY_ASSIGN(file_,
             env_.fs.open(segment_path(place_.dir, plan_.base, kLogSuffix), OpenMode::kRead, 0));
  TRY_ASSIGN(const FileStat st, file_->stat());
  plan_.size = st.size;
  reader_.emplace(file_, 0, kMendChunk);
  bool torn = false;
  while (reader_->position() < plan_.size) {
    const std::int64_t at = reader_->position();
    TRY_ASSIGN(const BatchReader::Item item, reader_->next());
    std::string what = "unreadable data";
    if (item == BatchReader::Item::kBatch) {
      TRY_ASSIGN(const bool belongs, on_batch(at, reader_->view()));
      if (belongs) continue;
      const BatchHeader& h = reader_->view().header;
      what = h.base_offset == due_
                 ? "the offsets overlap the next segment"
                 : fmt::format("base offset {}, expected {}", h.base_offset.value(), due_.value());
      reader_->seek(at);
    }
    const bool whole = item == BatchReader::Item::kBatch;
    TRY_ASSIGN(const bool goes_on, on_bad(at, whole, std::move(what)));
    if (goes_on) continue;
    torn = rules_.last;
    break;
  }
  plan_.end = torn ? reader_->position() : plan_.size;
  // What was given out and is not there any more.
  const Offset end = rules_.last ? rules_.known_end : rules_.next_base.value_or(due_);
  if (end > due_ && (rules_.last || rules_.dense)) {
    lose(torn ? Kind::kCut : Kind::kMissing, plan_.end, plan_.size, end,
         torn ? "the end of the segment is unreadable" : "the end is missing");
    plan_.end = plan_.size;
  }
  plan_.next_offset = due_;
  return std::move(plan_);
}

void Planner::keep(std::int64_t from, std::int64_t to) {
  auto& pieces = plan_.pieces;
  if (!pieces.empty() && pieces.back().kind == Kind::kKeep && pieces.back().to == from) {
    pieces.back().to = to;
  } else {
    pieces.push_back({Kind::kKeep, from, to});
  }
}

void Planner::mend(std::int64_t from, std::int64_t to, BatchHeader header, std::string what) {
  due_ = header.next_offset();
  plan_.epoch = header.leader_epoch;
  plan_.pieces.push_back(
      {Kind::kMend, from, to, header.base_offset, header.next_offset(), header, std::move(what)});
}

void Planner::lose(Kind kind, std::int64_t from, std::int64_t to, Offset behind, std::string what) {
  BatchHeader near;
  near.leader_epoch = plan_.epoch;
  plan_.pieces.push_back({kind, from, to, due_, std::max(due_, behind), near, std::move(what)});
  due_ = std::max(due_, behind);
}

/// A batch that stands where it should.
void Planner::accept(std::int64_t from, std::int64_t to, const BatchHeader& header) {
  if (const auto other = rules_.epochs.find(from); other != rules_.epochs.end()) {
    BatchHeader mended = header;
    mended.leader_epoch = other->second;
    mend(from, to, mended,
         fmt::format("leader epoch {} becomes {}", header.leader_epoch.value(),
                     other->second.value()));
    return;
  }
  keep(from, to);
  due_ = header.next_offset();
  plan_.epoch = header.leader_epoch;
}

/// False for a whole batch that does not belong where it stands.
Result<bool> Planner::on_batch(std::int64_t from, const BatchView& batch) {
  const BatchHeader h = batch.header;
  const std::int64_t to = from + h.size();
  std::string flaw = records_flaw(batch, decompressor_, scratch_);
  scratch_.shrink(4 * kMendChunk);
  if (h.base_offset != due_ && flaw.empty()) {
    TRY_ASSIGN(const bool flipped, offset_flipped(from, h));
    if (flipped) {
      BatchHeader mended = h;
      mended.base_offset = due_;
      mend(from, to, mended,
           fmt::format("base offset {} becomes {}", h.base_offset.value(), due_.value()));
      return true;
    }
  }
  if (h.next_offset() > limit_) return false;
  if (h.base_offset != due_) {
    TRY_ASSIGN(const bool gap, behind_a_gap(from, h));
    if (!gap) return false;
  }
  if (flaw.empty()) {
    accept(from, to, h);
  } else {
    lose(Kind::kCut, from, to, h.next_offset(), std::move(flaw));
  }
  return true;
}

/// Whether rot has changed the base offset, which no CRC covers: one bit of it, where what follows
/// goes on as if it was still the one that is due. A copy of another batch can look like that.
Result<bool> Planner::offset_flipped(std::int64_t from, const BatchHeader& h) {
  if (!std::has_single_bit(static_cast<std::uint64_t>(h.base_offset.value() ^ due_.value())))
    return false;
  const Offset end = due_ + h.last_offset_delta + 1;
  if (end > limit_) return false;
  std::optional<Offset> behind = rules_.next_base;
  if (from + h.size() < plan_.size) {
    std::array<std::byte, kBatchHeaderBytes> raw{};
    TRY_ASSIGN(const std::size_t got, file_->read_at(raw, from + h.size()));
    const BatchHeader next = BatchHeader::decode(raw.data());
    behind = got == raw.size() && next.plausible() ? std::optional(next.base_offset) : std::nullopt;
  }
  if (behind ? *behind != end : !rules_.dense) return false;
  TRY_ASSIGN(const bool copy, may_be_copy(from, h));
  return !copy;
}

/// Whether the batch may come from the place that its offset has in the partition: it is there too,
/// or nothing is there any more.
Result<bool> Planner::may_be_copy(std::int64_t from, const BatchHeader& h) {
  TRY_ASSIGN(const PartitionFiles files, list_partition(env_.fs, place_.dir));
  auto segment = std::upper_bound(files.segments.begin(), files.segments.end(), h.base_offset);
  if (segment == files.segments.begin()) return false;  // deleted from the front
  bool goes_on = segment != files.segments.end();       // whether the log has later offsets
  const Offset base = *--segment;
  std::shared_ptr<File> file = file_;
  if (base != plan_.base) {
    TRY_ASSIGN(file, env_.fs.open(segment_path(place_.dir, base, kLogSuffix), OpenMode::kRead, 0));
  }
  BatchReader reader(file, position_for(env_.fs, place_.dir, base, *file, h.base_offset),
                     kMendChunk);
  for (;;) {
    const std::int64_t at = reader.position();
    TRY_ASSIGN(const BatchReader::Item item, reader.next());
    if (item == BatchReader::Item::kEnd) return goes_on;
    if (item != BatchReader::Item::kBatch) {
      TRY_ASSIGN(const auto found, find_behind(*file, at, {base}, true));
      if (!found) return goes_on;
      reader.seek(found->position);
      continue;
    }
    const BatchHeader& other = reader.view().header;
    if (base == plan_.base && at == from) continue;
    if (other.base_offset <= h.base_offset && h.base_offset <= other.last_offset())
      return other.crc == h.crc;
    goes_on = goes_on || other.base_offset > h.base_offset;
  }
}

/// Whether compaction has left a gap in front of the batch, and it is not the batch that is out of
/// place.
Result<bool> Planner::behind_a_gap(std::int64_t from, const BatchHeader& h) {
  if (rules_.dense || h.base_offset < due_) return false;
  if (from < ordered_to_) return true;
  TRY_ASSIGN(const auto found,
             find_behind(*file_, from, {due_, false, limit_}, true, &ordered_to_));
  return !found || found->position == from;
}

/// Length and version are outside of the CRC too: with the length that leads to what follows the
/// batch may be whole. So is the base offset, of which rot may have made one below 0.
Result<std::optional<RepairPiece>> Planner::mend_header(std::int64_t from,
                                                        const FoundBatch& found) {
  const std::int64_t size = found.position - from;
  if (size < static_cast<std::int64_t>(kBatchHeaderBytes) || size > kSegmentSpan)
    return std::optional<RepairPiece>();
  Buffer raw;
  raw.resize(static_cast<std::size_t>(size));
  TRY_ASSIGN(const std::size_t got, file_->read_at(raw.mutable_bytes(), from));
  if (got < raw.size()) return std::optional<RepairPiece>();
  if (std::popcount(load_be<std::uint64_t>(raw.data()) ^ static_cast<std::uint64_t>(due_.value())) >
      1)
    return std::optional<RepairPiece>();
  store_be<std::int8_t>(raw.data() + batch_field::kMagic, 2);
  store_be<std::int32_t>(raw.data() + batch_field::kLength,
                         static_cast<std::int32_t>(size - std::int64_t{kBatchLengthOverhead}));
  store_be<std::int64_t>(raw.data(), due_.value());
  BatchHeader header;
  if (check_batch(raw.bytes(), header) != BatchState::kWhole ||
      header.next_offset() != found.header.base_offset)
    return std::optional<RepairPiece>();
  return std::optional(RepairPiece{Kind::kMend, from, found.position, due_, header.next_offset(),
                                   header, "batch length or format version corrected"});
}

/// What is at `at`, a `whole` batch or none, does not belong there. False at the end of what does.
Result<bool> Planner::on_bad(std::int64_t at, bool whole, std::string what) {
  TRY_ASSIGN(const auto found, find_behind(*file_, at, {due_, rules_.dense, limit_}, true));
  if (!found) {
    if (!rules_.last)
      lose(Kind::kCut, at, plan_.size, rules_.next_base.value_or(due_), std::move(what));
    return false;
  }
  reader_->seek(found->position);
  if (found->position == at) {
    lose(Kind::kMissing, at, at, found->header.base_offset, "records are missing");
    return true;
  }
  std::optional<RepairPiece> mended;
  if (!whole) {
    TRY_ASSIGN(mended, mend_header(at, *found));
  }
  if (mended) {
    mend(mended->from, mended->to, mended->mended, std::move(mended->what));
  } else {
    lose(Kind::kCut, at, found->position, found->header.base_offset, std::move(what));
  }
  return true;
}

Result<std::int64_t> copy_range(File& source, std::int64_t from, std::int64_t to, File& target,
                                std::int64_t at) {
  Buffer chunk;
  while (from < to) {
    chunk.resize(static_cast<std::size_t>(
        std::min<std::int64_t>(static_cast<std::int64_t>(kMendChunk), to - from)));
    TRY_ASSIGN(const std::size_t got, source.read_at(chunk.mutable_bytes(), from));
    if (got == 0) return fail(Errc::kIo, "a segment shrank while it was copied");
    TRY(target.write_at(chunk.bytes().first(got), at));
    from += static_cast<std::int64_t>(got);
    at += static_cast<std::int64_t>(got);
  }
  return at;
}

/// The first epoch that begins behind the offset.
std::vector<EpochStart>::const_iterator epoch_behind(const std::vector<EpochStart>& epochs,
                                                     Offset offset) {
  return std::upper_bound(epochs.begin(), epochs.end(), offset,
                          [](const Offset o, const EpochStart& e) { return o < e.start; });
}

/// Writes empty batches for the lost offsets of a piece at `at`, one for each leader epoch that the
/// epoch file has of them; returns the end. A file that is wrong about the batch before tells
/// nothing of them.
Result<std::int64_t> write_empty(File& target, std::int64_t at, const RepairPiece& lost,
                                 const std::vector<EpochStart>& said) {
  const Epoch before = lost.mended.leader_epoch;
  const auto begun = epoch_behind(said, lost.first - 1);
  const bool wrong = before >= Epoch(0) && begun != said.begin() && (begun - 1)->epoch != before;
  const std::vector<EpochStart> epochs = wrong ? std::vector<EpochStart>() : said;
  for (Offset from = lost.first; from < lost.behind;) {
    const auto next = epoch_behind(epochs, from);
    const Offset to = next == epochs.end() ? lost.behind : std::min(lost.behind, next->start);
    const Epoch epoch = next == epochs.begin() ? before : (next - 1)->epoch;
    const auto empty = empty_batch(from, to, std::max(epoch, Epoch(0)));
    TRY(target.write_at(empty, at));
    at += static_cast<std::int64_t>(empty.size());
    from = to;
  }
  return at;
}

}  // namespace

Result<RepairPlan> plan_segment(const LogEnv& env, const PartitionPlace& place, Offset base,
                                const RepairRules& rules) {
  return Planner(env, place, base, rules).run();
}

Result<std::string> save_cut(const LogEnv& env, const PartitionPlace& place, File& source,
                             std::int64_t from, std::int64_t to, Offset offset) {
  for (int i = 0;; ++i) {
    const std::string name =
        fmt::format("spool.cut-{}{}", offset.value(), i == 0 ? "" : fmt::format("-{}", i));
    const std::string path = join_path(place.dir, name);
    const auto there = env.fs.stat(path);
    if (there) continue;
    if (there.error().code != Errc::kNotFound) return fail(there.error());
    TRY_ASSIGN(const auto target, env.fs.open(path, OpenMode::kReplace, env.file_mode));
    auto copied = copy_range(source, from, to, *target, 0);
    auto synced = copied ? target->sync() : Result<void>(fail(copied.error()));
    if (!synced) {
      (void)env.fs.unlink(path);  // half a copy helps nobody
      return fail(synced.error());
    }
    TRY(env.fs.sync_dir(place.dir));
    return name;
  }
}

Result<std::vector<std::string>> write_segment(const LogEnv& env, const PartitionPlace& place,
                                               const RepairPlan& plan, const std::string& to) {
  std::vector<std::string> saved;
  TRY_ASSIGN(const auto source,
             env.fs.open(segment_path(place.dir, plan.base, kLogSuffix), OpenMode::kRead, 0));
  for (const RepairPiece& p : plan.pieces) {
    if (p.kind != Kind::kCut || p.to == p.from) continue;
    TRY_ASSIGN(std::string name, save_cut(env, place, *source, p.from, p.to, p.first));
    saved.push_back(std::move(name));
  }
  const auto read = read_epochs(env.fs, place.dir);
  const std::vector<EpochStart> epochs = read ? *read : std::vector<EpochStart>();
  TRY_ASSIGN(const auto target, env.fs.open(to, OpenMode::kReplace, env.file_mode));
  std::int64_t at = 0;
  for (const RepairPiece& p : plan.pieces) {
    if (p.kind == Kind::kKeep || p.kind == Kind::kMend) {
      const std::int64_t begin = at;
      TRY_ASSIGN(at, copy_range(*source, p.from, p.to, *target, at));
      if (p.kind == Kind::kKeep) continue;
      std::array<std::byte, batch_field::kCrc> head{};
      store_be<std::int64_t>(head.data() + batch_field::kBaseOffset, p.mended.base_offset.value());
      store_be<std::int32_t>(head.data() + batch_field::kLength, p.mended.length);
      store_be<std::int32_t>(head.data() + batch_field::kLeaderEpoch,
                             p.mended.leader_epoch.value());
      store_be<std::int8_t>(head.data() + batch_field::kMagic, 2);
      TRY(target->write_at(head, begin));
    } else {
      TRY_ASSIGN(at, write_empty(*target, at, p, epochs));
    }
  }
  TRY(target->sync());
  return saved;
}

namespace {

/// Entries by Kafka's rules: one of each index when more than `interval` bytes came since the last,
/// the first batch gets none, time entries only where the time grew.
class IndexWriter {
 public:
  IndexWriter(OffsetIndex offsets, TimeIndex times, std::int64_t interval)
      : offsets_(std::move(offsets)), times_(std::move(times)), interval_(interval) {}

  Result<void> note(std::int64_t position, const BatchHeader& h) {
    if (h.max_timestamp > max_timestamp_) {
      max_timestamp_ = h.max_timestamp;
      max_timestamp_offset_ = h.last_offset();
    }
    if (bytes_since_entry_ > interval_) {
      TRY(add_time());
      TRY(offsets_.append({h.last_offset(), position}));
      bytes_since_entry_ = 0;
    }
    bytes_since_entry_ += h.size();
    return {};
  }
  Result<void> finish(bool closed) {
    if (closed) TRY(add_time());
    TRY(offsets_.sync());
    return times_.sync();
  }

 private:
  Result<void> add_time() {
    if (max_timestamp_ <= last_time_) return {};
    last_time_ = max_timestamp_;
    return times_.append({max_timestamp_, max_timestamp_offset_});
  }

  OffsetIndex offsets_;
  TimeIndex times_;
  std::int64_t interval_;
  std::int64_t bytes_since_entry_ = 0;
  TimestampMs last_time_ = kNoTimestamp;
  TimestampMs max_timestamp_ = kNoTimestamp;
  Offset max_timestamp_offset_;
};

Result<IndexWriter> empty_indexes(const LogEnv& env, const PartitionPlace& place, Offset base) {
  for (const char* suffix : {kIndexSuffix, kTimeIndexSuffix})
    TRY(env.fs.open(segment_path(place.dir, base, suffix), OpenMode::kReplace, env.file_mode));
  TRY_ASSIGN(OffsetIndex offsets,
             OffsetIndex::open_append(env.fs, segment_path(place.dir, base, kIndexSuffix), base,
                                      env.file_mode));
  TRY_ASSIGN(TimeIndex times,
             TimeIndex::open_append(env.fs, segment_path(place.dir, base, kTimeIndexSuffix), base,
                                    env.file_mode));
  return IndexWriter(std::move(offsets), std::move(times), place.config.index_interval_bytes);
}

}  // namespace

Result<void> rebuild_indexes(const LogEnv& env, const PartitionPlace& place, Offset base,
                             bool closed, bool aborted) {
  ProducerReplay producers;
  std::vector<AbortedEntry> entries;
  if (aborted) {
    TRY_ASSIGN(const PartitionFiles files, list_partition(env.fs, place.dir));
    TRY_ASSIGN(producers, replay_producers(env, place, files, base));
  }
  TRY_ASSIGN(IndexWriter indexes, empty_indexes(env, place, base));
  TRY_ASSIGN(std::shared_ptr<File> file,
             env.fs.open(segment_path(place.dir, base, kLogSuffix), OpenMode::kRead, 0));
  BatchReader reader(file, 0, kMendChunk);
  for (;;) {
    TRY_ASSIGN(const BatchReader::Item item, reader.next());
    if (item != BatchReader::Item::kBatch) break;
    TRY(indexes.note(reader.batch_position(), reader.view().header));
    if (!aborted) continue;
    if (const auto entry = producers.note(reader.view())) entries.push_back(*entry);
  }
  TRY(indexes.finish(closed));
  if (!aborted) return {};
  return replace_file(env.fs, segment_path(place.dir, base, kTxnIndexSuffix),
                      encode_aborted(entries), env.file_mode, Durability::kNamed);
}

}  // namespace spool
