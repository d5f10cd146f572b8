#include "log/cursor.h"

#include <algorithm>

#include <fmt/format.h>

#include "log/appender.h"
#include "log/find_batch.h"
#include "log/index_file.h"
#include "log/overlap.h"
#include "log/repair_hint.h"
#include "log/segment_indexes.h"
#include "log/segment_source.h"
#include "log/state_file.h"
#include "log/walk.h"

namespace spool {

std::int64_t position_for(Fs& fs, const std::string& dir, Offset base, File& log, Offset target) {
  return position_for(fs.open(segment_path(dir, base, kIndexSuffix), OpenMode::kRead, 0), base, log,
                      target);
}

std::int64_t position_for(Result<std::unique_ptr<File>> index_file, Offset base, File& log,
                          Offset target) {
  // The index is a hint: whatever is wrong with it only costs a scan from the start.
  const auto index = OffsetIndex::open_read(std::move(index_file), base);
  if (!index) return 0;
  const auto count =
      index->partition_point([&](const OffsetEntry& e) { return e.offset <= target; });
  if (!count || *count == 0) return 0;
  const auto entry = index->at(*count - 1);
  if (!entry) return 0;
  const auto holds = entry_holds(log, *entry, base);
  return holds && *holds ? entry->position : 0;
}

void seek_by_index(Fs& fs, const std::string& dir, Offset base, BatchReader& reader,
                   Offset target) {
  const auto index = OffsetIndex::open_read(fs, segment_path(dir, base, kIndexSuffix), base);
  if (!index || index->count() == 0 || target <= base) return reader.seek(0);
  // An entry has the last offset of its batch.
  const auto below = [&](const OffsetEntry& e) { return e.offset < target; };
  const auto entry =
      index->at(std::min(index->partition_point(below).value_or(0), index->count() - 1));
  const auto fits = [&](const BatchHeader& h) {
    return h.base_offset >= base && h.base_offset <= std::min(target, entry->offset) &&
           h.last_offset() == entry->offset;
  };
  std::array<std::byte, kBatchHeaderBytes> raw{};
  if (entry && reader.file().read_at(raw, entry->position) == raw.size() &&
      fits(BatchHeader::decode(raw.data()))) {
    reader.seek(entry->position);
    if (reader.next() == BatchReader::Item::kBatch && fits(reader.view().header))
      return reader.put_back();
  }
  reader.seek(position_for(fs, dir, base, reader.file(), target));
}

/// The bases of the local segments, and of the remote ones if `needed` is below those. Call it only
/// when no remote segment is open.
Result<std::vector<Offset>> Cursor::list_segments(Offset needed) {
  // In this order, because a segment enters the manifest before it is deleted.
  TRY_ASSIGN(PartitionFiles files, list_partition(env_.fs, place_.dir));
  std::vector<Offset>& bases = files.segments;
  if (bases.empty() || needed >= bases.front()) return std::move(bases);
  remote_ = nullptr;
  remote_until_ = bases.front();  // where a reader can resume if the manifest is damaged
  TRY_ASSIGN(remote_log_, read_remote_log(env_, place_, remote_log_));
  remote_until_.reset();
  if (!remote_log_) return std::move(bases);
  std::vector<Offset> all;
  for (const RemoteSegment& segment : remote_log_->segments)
    if (segment.base < bases.front()) all.push_back(segment.base);
  all.insert(all.end(), bases.begin(), bases.end());
  return all;
}

Result<std::unique_ptr<File>> Cursor::open_offloaded(Offset base) {
  TRY_ASSIGN(const auto bases, list_segments(base));
  const auto after = std::ranges::upper_bound(bases, base);
  const RemoteSegment* const segment = remote_log_ ? remote_log_->find(base) : nullptr;
  if (segment == nullptr || segment->base != base || after == bases.begin() ||
      after == bases.end() || after[-1] != base)
    return fail(Errc::kNotFound,
                fmt::format("'{}' was deleted", segment_path(place_.dir, base, kLogSuffix)));
  remote_ = segment;
  remote_until_ = *after;
  return open_remote_records(env_, place_, *segment, *after, streamed_);
}

Result<void> Cursor::open_at(Offset base, std::int64_t position) {
  reader_.reset();
  remote_ = nullptr;
  remote_until_.reset();
  auto opened = open_segment_log(env_.fs, place_.dir, base);
  if (!opened && opened.error().code == Errc::kNotFound) opened = open_offloaded(base);
  TRY_ASSIGN(std::shared_ptr<File> file, std::move(opened));
  TRY_ASSIGN(file_, file->stat());
  if (position < 0 && remote_ != nullptr)
    position = remote_position_for(env_, place_, *remote_, *file, next_);
  reader_.emplace(std::move(file), position, chunk_bytes_, executor_);
  if (position < 0) seek_by_index(env_.fs, place_.dir, base, *reader_, next_);
  base_ = passed_ = base;
  listed_behind_ = false;
  // At the base of a segment the offset that is due is known; at an index entry the batch says it.
  due_known_ = reader_->position() == 0 && next_ == base;
  opened_once_ = true;
  return {};
}

/// Opens the segment that start_in() named; false when it is gone.
Result<bool> Cursor::open_known() {
  const Offset base = *std::exchange(known_base_, std::nullopt);
  const auto opened = open_at(base, -1);
  if (!opened && opened.error().code == Errc::kNotFound) return false;
  if (!opened) return fail(opened.error());
  if (auto same = check_id(); !same) {
    reader_.reset();
    return fail(same.error());
  }
  return true;
}

/// Opens the segment that holds next_. False when there is no segment.
Result<bool> Cursor::open_segment() {
  if (known_base_) {
    TRY_ASSIGN(const bool opened, open_known());
    if (opened) return true;
  }
  constexpr int kAttempts = 10;
  bool listed_twice = false;
  for (int attempt = 0;; ++attempt) {
    const auto bases = list_segments(next_);
    if (!bases && bases.error().code == Errc::kNotFound) {
      if (!opened_once_) {
        // Nobody has made it yet; or nobody will, because the topic was deleted before.
        if (place_.confirm) TRY(place_.confirm());
        return false;
      }
      return fail(Errc::kDeleted, fmt::format("topic '{}' was deleted", place_.topic));
    }
    if (!bases) return fail(bases.error());
    if (bases->empty()) {
      TRY_ASSIGN(const Offset promised, promised_end());
      // The folder may belong to a later topic of this name, whose first segment is still to come.
      if (place_.confirm) TRY(place_.confirm());
      if (promised <= next_) return false;
      // The first segment may have been written since the listing.
      if (!std::exchange(listed_twice, true)) continue;
      damage_ = Damage{base_, 0, promised};
      return fail(Errc::kCorrupt,
                  fmt::format("'{}' is damaged: it holds no segment; offsets {} to {} are missing",
                              place_.dir, next_.value(), promised.value() - 1));
    }
    auto segment = std::upper_bound(bases->begin(), bases->end(), next_);
    if (segment != bases->begin()) {
      --segment;
    } else {
      gone_ += *segment - next_;
      next_ = *segment;
    }
    Offset base = *segment;
    // A leftover has records that compaction has since removed. Other logs are checked at a gap.
    if (place_.ours && !dense_ && base != bases->back()) {
      TRY_ASSIGN(const auto outer, find_outer_segment(env_, place_, *bases, base, next_));
      if (outer) base = outer->base;
    }
    auto opened = open_at(base, -1);
    if (opened) {
      // Only now: had it been before, the folder could have become another one in between.
      if (auto same = check_id(); !same) {
        reader_.reset();
        return fail(same.error());
      }
      return true;
    }
    // Trimmed between the listing and the opening: list again.
    if (opened.error().code != Errc::kNotFound || attempt >= kAttempts) return fail(opened.error());
  }
}

/// Whether the folder is the topic's. A new one of the same name is told by its id or, as long as
/// that is not written, by the catalogue.
Result<void> Cursor::check_id() {
  if (!place_.topic_id) return {};
  TRY_ASSIGN(const auto id, read_topic_id(env_.fs, place_.dir));
  if (!id) return place_.confirm ? place_.confirm() : Result<void>();
  if (*id == *place_.topic_id) return {};
  return fail(other_topic_id(place_, *id));
}

Result<bool> Cursor::still_named() {
  if (remote_ != nullptr) return true;
  const auto there = stat_segment_log(env_.fs, place_.dir, base_);
  if (there) return there->same_file(file_);
  if (there.error().code == Errc::kNotFound) return false;
  return fail(there.error());
}

/// The base of the segment to read next, if there is one. After a leftover it is an earlier one.
Result<std::optional<Offset>> Cursor::segment_behind(BatchReader::Item item) {
  if (remote_ != nullptr) return remote_until_;
  const bool at_file_end = item == BatchReader::Item::kEnd;
  if ((dense_ || at_file_end) && next_ > base_ &&
      env_.fs.stat(segment_path(place_.dir, next_, kLogSuffix)))
    return std::optional(next_);
  // Without gaps the next segment begins just there: a follower need not list the folder at each
  // wake. Once it is listed, for the segment that is due may be missing and later ones there.
  if (dense_ && due_known_ && listed_behind_ && at_file_end) return std::optional<Offset>();
  listed_behind_ = true;
  auto files = list_partition(env_.fs, place_.dir);
  if (!files) {
    if (files.error().code == Errc::kNotFound) return std::optional<Offset>();
    return fail(files.error());
  }
  const auto behind = std::upper_bound(files->segments.begin(), files->segments.end(), base_);
  if (behind == files->segments.end()) return std::optional<Offset>();
  if (dense_) return std::optional(*behind);  // where a gap is an error
  TRY_ASSIGN(const auto outer, find_outer_segment(env_, place_, files->segments,
                                                  at_file_end ? base_ : base_ + 1, next_));
  if (!outer) return std::optional(*behind);
  if (outer->base < base_) return std::optional(outer->base);
  // This segment is damaged, and does not end where its leftovers begin.
  const auto after = std::ranges::lower_bound(files->segments, outer->end);
  return std::optional(after == files->segments.end() ? outer->end : *after);
}

/// Whether the batch just read, with this header, may stand where it does.
bool Cursor::fits(const BatchHeader& header) const {
  // On the way to the start offset, which must not be jumped over.
  if (dense_) return due_known_ ? header.base_offset == next_ : header.base_offset <= next_;
  const bool may =
      due_known_ ? offset_fits(header, next_, false) : header.base_offset < base_ + kSegmentOffsets;
  return may && !offset_grown(reader_->shared_file(), header, reader_->position(),
                              due_known_ ? next_ : passed_);
}

std::optional<Cursor::Place> Cursor::next_place() const {
  if (!reader_ || !due_known_ || damage_) return std::nullopt;
  return Place{reader_->shared_file(), reader_->position(), next_};
}

bool Cursor::accepts(const BatchHeader& header, Offset due) const {
  return offset_fits(header, due, dense_);
}

void Cursor::go_on(std::int64_t position, Offset next) {
  reader_->seek(position);
  next_ = passed_ = next;
}

/// Whether the batch just read counts; moves on when it does.
bool Cursor::accept() {
  const BatchHeader& h = reader_->view().header;
  if (!fits(h)) return false;
  passed_ = h.next_offset();
  if (h.next_offset() >= next_) {
    next_ = h.next_offset();
    due_known_ = true;
  }
  return true;
}

Result<Cursor::Step> Cursor::next() {
  for (;;) {
    auto step = advance();
    if (step && *step == Step::kBatch) streamed_ += batch().header.size();
    if (step || !remote_until_) return step;
    // A missing or short object, or a damaged manifest.
    if (step.error().code == Errc::kCorrupt && !damage_)
      damage_ = Damage{*remote_until_, 0, *remote_until_};
    if (step.error().code != Errc::kNotFound || !reader_) return step;
    reader_.reset();  // trimmed or replaced while it was open
  }
}

Result<Cursor::Step> Cursor::advance() {
  for (;;) {
    if (!reader_) {
      TRY_ASSIGN(const bool found, open_segment());
      if (!found) return Step::kEnd;
    }
    const std::int64_t position = reader_->position();
    const Offset due = next_;
    TRY_ASSIGN(BatchReader::Item item, reader_->next());
    if (item == BatchReader::Item::kBatch) {
      if (accept()) {
        if (next_ > due) return Step::kBatch;
        continue;  // on the way to the start offset
      }
      reader_->seek(position);
      item = BatchReader::Item::kBad;
    }
    TRY_ASSIGN(const auto step, at_stop(item));
    if (step) return *step;
  }
}

/// Reads again what did not read: `whole` says whether a batch stands there now. True when bytes
/// are there.
Result<bool> Cursor::reread(bool& whole) {
  const std::int64_t position = reader_->position();
  TRY_ASSIGN(const BatchReader::Item item, reader_->next());
  whole = item == BatchReader::Item::kBatch && fits(reader_->view().header);
  reader_->seek(position);
  return item != BatchReader::Item::kEnd;
}

/// No batch stands at the reader: the end, the end of a segment, or damage. A step for the caller,
/// or nullopt when reading goes on.
Result<std::optional<Cursor::Step>> Cursor::at_stop(BatchReader::Item item) {
  TRY_ASSIGN(const auto behind, segment_behind(item));
  if (behind) return at_segment_end(*behind);
  if (item == BatchReader::Item::kEnd) return at_end();
  const std::int64_t position = reader_->position();
  TRY_ASSIGN(const auto found, whole_behind(position));
  if (!found) return at_end();
  bool whole = false;
  TRY(reread(whole));
  if (whole) return std::optional<Step>();
  return damaged(position, {base_, found->position, found->header.base_offset});
}

/// What is whole behind the reader's position, where nothing reads.
Result<std::optional<FoundBatch>> Cursor::whole_behind(std::int64_t position) {
  const Sought sought{due_known_ ? next_ : passed_, dense_ && due_known_};
  TRY_ASSIGN(auto found, find_behind(reader_->file(), position, sought, false));
  if (found) return found;
  TRY_ASSIGN(const Offset on_disk, promised_end());
  if (on_disk <= next_) return found;
  return find_behind(reader_->file(), position, sought, true);
}

/// Nothing whole is behind the reader: the end, unless the file was replaced or deleted.
Result<std::optional<Cursor::Step>> Cursor::at_end() {
  TRY_ASSIGN(const bool named, still_named());
  if (named) return at_log_end();
  reader_.reset();  // look again
  return std::optional<Step>();
}

/// The recovery point, up to which all was on disk, where it is known.
Result<Offset> Cursor::promised_end() {
  if (!place_.ours) return Offset(0);
  const auto folder = env_.fs.stat(place_.dir);
  if (!folder && folder.error().code == Errc::kNotFound) return Offset(0);  // found out elsewhere
  if (!folder) return fail(folder.error());
  TRY_ASSIGN(const auto state, read_state(env_.fs, place_.dir));
  if (!state) return Offset(0);
  if (state->same_folder(*folder)) return state->recovery_point;
  // A copy taken during writes may stop short of its recovery point, but not at a damaged batch.
  if (!reader_) return Offset(0);
  TRY_ASSIGN(const bool incomplete, is_incomplete_batch(reader_->file(), reader_->position()));
  return incomplete ? Offset(0) : state->trusted_point();
}

/// The log ends here; whether it may.
Result<std::optional<Cursor::Step>> Cursor::at_log_end() {
  if (promised_at_ != next_) {
    promised_at_ = next_;
    TRY_ASSIGN(promised_, promised_end());
    // What was appended since the last look would be there by now: look again before judging.
    return promised_ > next_ ? std::optional<Step>() : std::optional(Step::kEnd);
  }
  if (promised_ <= next_) return std::optional(Step::kEnd);
  const std::int64_t position = reader_->position();
  return damaged(position, {base_, position, promised_});
}

/// The segment at hand ends here, for `behind` begins the next one.
Result<std::optional<Cursor::Step>> Cursor::at_segment_end(Offset behind) {
  // Whatever was appended before the roll is there now.
  bool whole = false;
  TRY_ASSIGN(const bool bytes, reread(whole));
  if (whole) return std::optional<Step>();
  const std::int64_t position = reader_->position();
  if (behind < base_) {  // this segment is a leftover
    if (auto opened = open_at(behind, -1); !opened && opened.error().code != Errc::kNotFound)
      return fail(opened.error());
    return std::optional<Step>();
  }
  if (bytes) {
    const Sought sought{due_known_ ? next_ : passed_, dense_ && due_known_, behind};
    TRY_ASSIGN(const auto found, find_behind(reader_->file(), position, sought, true));
    if (found) return damaged(position, {base_, found->position, found->header.base_offset});
    return damaged(position, {behind, 0, behind});
  }
  TRY_ASSIGN(const bool named, still_named());
  if (!named) {  // trimmed or compacted under us: the listing says where to go on
    reader_.reset();
    return std::optional<Step>();
  }
  // A start offset that is in neither of the two segments is missing as well.
  if (dense_ && behind != next_ && (due_known_ || behind > next_))
    return damaged(position, {behind, 0, behind});
  if (next_ < behind) next_ = behind;
  auto opened = open_at(behind, next_ == behind ? 0 : -1);
  if (!opened) {
    if (opened.error().code != Errc::kNotFound) return fail(opened.error());
    reader_.reset();
  }
  return std::optional<Step>();
}

/// Whether what stands at next_ was never known to be on disk, and nobody has looked at it since
/// the machine went down: the next appender will end the log here.
Result<bool> Cursor::unrecovered(std::int64_t position, const Damage& resume) {
  if (!place_.ours || remote_ != nullptr) return false;
  TRY_ASSIGN(const FileStat folder, env_.fs.stat(place_.dir));
  TRY_ASSIGN(const auto state, read_state(env_.fs, place_.dir));
  TRY_ASSIGN(const std::string boot, env_.fs.boot_id());
  if (state && (state->same_life(boot, folder) || next_ < state->trusted_point())) return false;
  if (may_end_at_damage(env_, place_, state, boot, folder)) return true;
  TRY_ASSIGN(const PartitionFiles files, list_partition(env_.fs, place_.dir));
  if (!reader_ || files.segments.empty() || files.segments.back() != base_) return false;
  return has_hole(reader_->file(), position, resume.resume_position);
}

Result<std::optional<Cursor::Step>> Cursor::damaged(std::int64_t position, Damage resume) {
  if (!due_known_ && resume.resume_offset <= next_) {
    // On the way to the start offset: what was asked for is not what is damaged.
    TRY(open_at(resume.resume_base, resume.resume_position));
    due_known_ = resume.resume_offset == next_;
    return std::optional<Step>();
  }
  if (dense_ && place_.still_dense && !place_.still_dense()) {
    // Compacted since it was opened: gaps are what that leaves.
    dense_ = false;
    reader_.reset();
    return std::optional<Step>();
  }
  // A folder that cannot be renamed goes file by file, see Store::delete_topic().
  if (place_.confirm) TRY(place_.confirm());
  TRY_ASSIGN(const bool ends_here, unrecovered(position, resume));
  if (ends_here) {
    if (!told_unrecovered_) env_.reporter.report(Level::kWarning, unrecovered_end(place_, next_));
    told_unrecovered_ = true;
    return std::optional(Step::kEnd);
  }
  damage_ = resume;
  const std::string path = batch_path();
  if (resume.resume_offset == next_)
    return fail(Errc::kCorrupt,
                fmt::format("'{}' is damaged at byte {}: bytes before offset {} are unreadable",
                            path, position, next_.value()));
  if (resume.resume_offset < next_)
    return fail(Errc::kCorrupt,
                fmt::format("'{}' is damaged: it begins at offset {}, but the previous segment "
                            "ends at byte {} with offset {}: offsets {} to {} are duplicated",
                            segment_path(place_.dir, resume.resume_base, kLogSuffix),
                            resume.resume_offset.value(), position, next_.value() - 1,
                            resume.resume_offset.value(), next_.value() - 1));
  return fail(Errc::kCorrupt,
              fmt::format("'{}' is damaged at byte {}: offsets {} to {} are unreadable", path,
                          position, next_.value(), resume.resume_offset.value() - 1));
}

void Cursor::skip_damage() {
  if (!damage_) return;
  // Never back, or records would be given twice.
  const bool at_next = damage_->resume_offset >= next_;
  next_ = std::max(next_, damage_->resume_offset);
  reader_.reset();
  if (open_at(damage_->resume_base, damage_->resume_position)) due_known_ = at_next;
  damage_.reset();
}

std::string Cursor::batch_path() const {
  if (remote_ != nullptr && reader_) return reader_->shared_file()->path();
  return segment_path(place_.dir, base_, kLogSuffix);
}

Error unrecovered_end(const PartitionPlace& place, Offset end) {
  return Error{Errc::kCorrupt, 0,
               fmt::format("{}: the log is unreadable from offset {} after a power failure, and "
                           "the next append will truncate it there",
                           place.name(), end.value())}
      .with_hint(repair_hint(place, "to keep later intact batches"));
}

Unexpected content_error(const Cursor& cursor, const Error& why) {
  const BatchHeader& h = cursor.batch().header;
  return fail(Errc::kCorrupt,
              fmt::format("cannot decode '{}' at byte {}, the batch of offsets {} to {}: {}",
                          cursor.batch_path(), cursor.batch_position(), h.base_offset.value(),
                          h.last_offset().value(), why.message()));
}

Result<Cursor::Step> next_whole(Cursor& cursor) {
  for (;;) {
    auto step = cursor.next();
    if (step || step.error().code != Errc::kCorrupt || !cursor.at_local_damage()) return step;
    cursor.skip_damage();
  }
}

}  // namespace spool
