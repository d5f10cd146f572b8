#include "log/check/salvage.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <limits>
#include <map>
#include <tuple>

#include <fmt/format.h>

#include "base/shell_words.h"
#include "log/appender.h"
#include "log/cluster_member.h"
#include "log/cursor.h"
#include "log/find_batch.h"
#include "log/lookup.h"
#include "log/records_flaw.h"
#include "record/builder.h"

namespace spool {

namespace {

constexpr std::size_t kSalvageChunk = std::size_t{1} << 18;

struct IntactBatch {
  std::int64_t position = 0;
  BatchHeader header;
  Offset offset;  ///< its original base offset; the one in the header is outside the CRC
  std::uint32_t plain_crc = 0;  ///< after without_producer()
  bool committed = false;
  bool in_log = false;
};

/// Copies a batch without its producer ID and transactional flag: the producer's sequence numbers
/// and transactions have moved on since.
MutableBytes without_producer(const BatchView& batch, Buffer& copy) {
  copy.resize(0);
  copy.append(batch.bytes);
  store_be<std::uint16_t>(
      copy.data() + batch_field::kAttributes,
      static_cast<std::uint16_t>(batch.header.attributes & ~batch_attribute::kTransactional));
  set_producer(copy.mutable_bytes(), -1, -1, -1);
  return copy.mutable_bytes();
}

/// The data batches of a file that was truncated from the log at offset `next`.
Result<std::vector<IntactBatch>> find_intact(BatchReader& reader, Offset next, bool dense) {
  std::vector<IntactBatch> found;
  std::map<std::int64_t, std::vector<std::size_t>> open;  // transactions, by producer ID
  Decompressor decompressor;
  Buffer scratch;
  for (;;) {
    const std::int64_t at = reader.position();
    TRY_ASSIGN(const BatchReader::Item item, reader.next());
    if (item == BatchReader::Item::kEnd) return found;
    if (item != BatchReader::Item::kBatch) {
      TRY_ASSIGN(const auto resume, find_behind(reader.file(), at, {next}, false));
      if (!resume) return found;
      reader.seek(resume->position);
      next = resume->header.base_offset;
      open.clear();  // the damage may hide an abort marker
      continue;
    }
    const BatchView& batch = reader.view();
    const BatchHeader& h = batch.header;
    if (dense && h.base_offset != next) open.clear();
    const bool flipped =
        dense &&
        std::has_single_bit(static_cast<std::uint64_t>(h.base_offset.value() ^ next.value()));
    const bool wrong = flipped || h.base_offset < next ||
                       offset_grown(reader.shared_file(), h, reader.position(), next);
    const Offset offset = wrong ? next : h.base_offset;
    next = offset + h.last_offset_delta + 1;
    if (h.control()) {
      if (control_type(batch).value_or(kControlAbort) == kControlCommit)
        for (const std::size_t i : open[h.producer_id])
          found[i].committed = true;
      open.erase(h.producer_id);
    } else if (h.count > 0 && records_flaw(batch, decompressor, scratch).empty()) {
      if (h.transactional()) open[h.producer_id].push_back(found.size());
      const auto plain = BatchHeader::decode(without_producer(batch, scratch).data());
      found.push_back({at, h, offset, plain.crc, !h.transactional(), false});
    }
  }
}

/// Salvaging keeps timestamps, and triggers neither retention nor compaction.
PartitionPlace for_salvage(PartitionPlace place) {
  place.config.append_time = place.config.compact = false;
  place.config.retention_ms = place.config.retention_bytes = -1;
  place.config_now = {};
  return place;
}

class Salvager {
 public:
  Salvager(const LogEnv& env, const PartitionPlace& place, const PartitionView& view, bool apply)
      : env_(env),
        place_(place),
        apply_(apply),
        start_(view.local_start),
        end_(view.log_end),
        appender_(env, for_salvage(place)) {}

  Result<void> run(const CutFile& cut, std::vector<RepairStep>& steps);

 private:
  Result<bool> compare_with_log(const CutFile& cut, std::vector<IntactBatch>& batches);
  [[nodiscard]] std::string_view obstacle(const IntactBatch& batch, bool newer_records) const;
  Result<Offset> append(BatchReader& reader, const IntactBatch& batch);
  Result<void> retire(const CutFile& cut);

  const LogEnv& env_;
  const PartitionPlace& place_;
  const bool apply_;
  const Offset start_;
  Offset end_;
  Appender appender_;
  Buffer copy_;
};

/// Marks the batches that the log holds, at their own offsets or from an interrupted run. Returns
/// whether other records were written since the truncation.
Result<bool> Salvager::compare_with_log(const CutFile& cut, std::vector<IntactBatch>& batches) {
  std::multimap<std::pair<Offset, std::uint32_t>, IntactBatch*> originals;
  std::multimap<std::tuple<std::uint32_t, std::int32_t, TimestampMs>, IntactBatch*> copies;
  Offset from = cut.offset;
  for (IntactBatch& b : batches) {
    originals.insert({{b.header.base_offset, b.header.crc}, &b});
    copies.insert({{b.plain_crc, b.header.length, b.header.max_timestamp}, &b});
    from = std::min(from, b.header.base_offset);
  }
  bool newer_records = false;
  Cursor cursor(env_, place_, from);
  for (;;) {
    TRY_ASSIGN(const Cursor::Step step, next_whole(cursor));
    if (step == Cursor::Step::kEnd) return newer_records;
    const BatchHeader& h = cursor.batch().header;
    // Equal batches can be distinct records, so each batch of the log accounts for only one.
    const auto claim = [](auto& map, auto range) {
      for (auto it = range.first; it != range.second; it = map.erase(it))
        if (!std::exchange(it->second->in_log, true)) return true;
      return false;
    };
    if (claim(originals, originals.equal_range({h.base_offset, h.crc}))) continue;
    if (h.base_offset < cut.offset || h.count == 0) continue;
    if (!claim(copies, copies.equal_range({h.crc, h.length, h.max_timestamp})))
      newer_records = true;
  }
}

/// Why a batch must not be appended; empty if it may be.
std::string_view Salvager::obstacle(const IntactBatch& batch, bool newer_records) const {
  if (!batch.committed) return "their transaction was aborted, or its commit marker is missing";
  if (std::min(batch.offset, batch.header.base_offset) < start_)
    return "they are below the log start offset";
  const bool keyed = place_.config.compact || !place_.ours || place_.topic.starts_with("__");
  if (keyed && newer_records) return "compaction could let them replace newer values of their keys";
  return {};
}

/// Returns the base offset that the batch gets.
Result<Offset> Salvager::append(BatchReader& reader, const IntactBatch& batch) {
  if (apply_) {
    TRY(appender_.open());
    end_ = appender_.next_offset();
  }
  const bool gap =
      batch.offset > end_ && batch.offset - end_ <= std::numeric_limits<std::int32_t>::max();
  if (!apply_) return gap ? batch.offset : end_;
  if (gap) {
    auto lost = empty_batch(end_, batch.offset, Epoch(0));
    TRY(appender_.append(lost));
  }
  if (reader.position() != batch.position) reader.seek(batch.position);
  TRY_ASSIGN(const BatchReader::Item item, reader.next());
  if (item != BatchReader::Item::kBatch)
    return fail(Errc::kIo, fmt::format("'{}' changed while it was salvaged", reader.file().path()),
                {"run repair again"});
  TRY_ASSIGN(const auto appended, appender_.append(without_producer(reader.view(), copy_)));
  return appended.base;
}

Result<void> Salvager::retire(const CutFile& cut) {
  TRY(appender_.sync());
  TRY(appender_.close());
  const std::string first = fmt::format("{}/spool.salvaged-{}", place_.dir, cut.offset.value());
  std::string path = first;
  for (int i = 1; env_.fs.stat(path); ++i)
    path = fmt::format("{}-{}", first, i);
  TRY(env_.fs.rename(cut.path, path));
  return env_.fs.sync_dir(place_.dir);
}

Result<void> Salvager::run(const CutFile& cut, std::vector<RepairStep>& steps) {
  auto file = env_.fs.open(cut.path, OpenMode::kRead, 0);
  if (!file && file.error().code == Errc::kNotFound) return {};  // another repair was first
  if (!file) return fail(file.error());
  BatchReader reader(std::move(*file), 0, kSalvageChunk);
  TRY_ASSIGN(auto batches, find_intact(reader, cut.offset, place_.dense));
  if (batches.empty()) return {};
  TRY_ASSIGN(const bool newer_records, compare_with_log(cut, batches));
  std::map<std::string_view, std::int64_t> left;  // records, by obstacle
  std::optional<Offset> range_base;               // in the log, of the last step
  for (const IntactBatch& b : batches) {
    if (b.in_log) continue;
    if (const auto why = obstacle(b, newer_records); !why.empty()) {
      left[why] += b.header.count;
      continue;
    }
    const Offset before = end_;
    TRY_ASSIGN(const Offset base, append(reader, b));
    end_ = base + b.header.last_offset_delta + 1;
    if (!range_base || base != before || b.offset != steps.back().last + 1) {
      steps.push_back({cut.path, b.position, b.offset, b.offset, "", true});
      range_base = base;
    }
    steps.back().last = b.offset + b.header.last_offset_delta;
    steps.back().what = fmt::format("intact records are salvaged to offsets {} to {}",
                                    range_base->value(), end_.value() - 1);
  }
  for (const auto& [why, records] : left)
    env_.reporter.warning(
        fmt::format("'{}': intact records ({}) are not salvaged because {}", cut.path, records,
                    why),
        {"to print them, run: spool topics dump --print-data-log " + shell_word(cut.path)});
  if (!apply_ || !range_base) return {};
  return left.empty() ? retire(cut) : appender_.sync();
}

}  // namespace

Result<std::vector<CutFile>> list_cut_files(const LogEnv& env, const PartitionPlace& place) {
  constexpr std::string_view kPrefix = "spool.cut-";
  std::vector<CutFile> cuts;
  const auto entries = env.fs.list(place.dir);
  if (!entries && entries.error().code != Errc::kNotFound) return fail(entries.error());
  if (!entries || in_cluster(env, place)) return cuts;
  for (const DirEntry& e : *entries) {
    if (e.is_dir || !e.name.starts_with(kPrefix)) continue;
    std::int64_t offset = -1;
    std::from_chars(e.name.data() + kPrefix.size(), e.name.data() + e.name.size(), offset);
    if (offset >= 0 && offset < std::numeric_limits<std::int64_t>::max() / 2)
      cuts.push_back({Offset(offset), join_path(place.dir, e.name)});
  }
  std::ranges::sort(cuts, {}, [](const CutFile& c) { return std::tie(c.offset, c.path); });
  return cuts;
}

Result<void> salvage_cut_files(const LogEnv& env, const PartitionPlace& place,
                               const std::vector<CutFile>& cuts, bool apply,
                               std::vector<RepairStep>& steps) {
  if (cuts.empty()) return {};
  DirLocks::Operation operation;
  DirLocks::ByteLock one_repair;
  if (apply) {
    TRY_ASSIGN(operation, env.locks.begin());
    TRY_ASSIGN(one_repair,
               env.locks.lock_byte(DirLocks::compact_name(place.topic, place.partition.value())));
  }
  TRY_ASSIGN(const PartitionView view, view_partition(env, place));
  Salvager salvager(env, place, view, apply);
  for (const CutFile& cut : cuts)
    TRY(salvager.run(cut, steps));
  return {};
}

}  // namespace spool
