#include "log/compaction/compact.h"

#include <algorithm>
#include <limits>
#include <vector>

#include <fmt/format.h>

#include "log/appender.h"
#include "log/check/leftovers.h"
#include "log/checkpoint.h"
#include "log/cluster_member.h"
#include "log/cursor.h"
#include "log/cut_segment.h"
#include "log/deletion/remove_segments.h"
#include "log/deletion/retention.h"
#include "log/inventory.h"
#include "log/lookup.h"
#include "log/record_stream.h"
#include "log/slices.h"
#include "log/swap.h"
#include "log/transactions.h"

namespace spool {

namespace {

constexpr int kCompactAttempts = 5;
constexpr std::int64_t kReplicaCheckBytes = std::int64_t{1} << 20;

/// By base offset: the segments of a prediction that a cut has yet to write.
using PlannedPieces = std::map<Offset, SegmentPiece>;

/// Whether min.compaction.lag.ms allows compacting the segment.
Result<bool> past_min_lag(const LogEnv& env, const PartitionPlace& place, const CompactRules& rules,
                          const PlannedPieces& pieces, Offset base) {
  if (rules.min_lag_ms <= 0) return true;
  const TimestampMs cutoff(env.clock.now().value() - rules.min_lag_ms + 1);
  if (!pieces.contains(base)) return segment_older(env, place, base, cutoff);
  const auto newest = pieces.at(base).newest;
  return !newest || (*newest >= TimestampMs(0) && *newest < cutoff);
}

/// Sizes of the segments whose place in the list is in [from, to).
Result<std::int64_t> bytes_of(const LogEnv& env, const PartitionPlace& place,
                              const PartitionFiles& files, const PlannedPieces& pieces,
                              std::size_t from, std::size_t to) {
  std::int64_t sum = 0;
  for (std::size_t i = from; i < to; ++i) {
    if (pieces.contains(files.segments[i])) {
      sum += pieces.at(files.segments[i]).bytes;
      continue;
    }
    TRY_ASSIGN(const FileStat log, stat_segment_log(env.fs, place.dir, files.segments[i]));
    sum += log.size;
  }
  return sum;
}

/// The place of the segment that `offset` is in, or would be.
std::size_t segment_of(const PartitionFiles& files, Offset offset) {
  const auto behind = std::upper_bound(files.segments.begin(), files.segments.end(), offset);
  return behind == files.segments.begin()
             ? 0
             : static_cast<std::size_t>(behind - files.segments.begin()) - 1;
}

/// Whether the first batch of a segment is older than `cutoff`.
Result<bool> begins_before(const LogEnv& env, const PartitionPlace& place,
                           const PlannedPieces& pieces, Offset base, TimestampMs cutoff) {
  if (pieces.contains(base)) {
    const TimestampMs time = pieces.at(base).first_batch_time;
    return time > TimestampMs(0) && time < cutoff;
  }
  TRY_ASSIGN(std::shared_ptr<File> log, open_segment_log(env.fs, place.dir, base));
  BatchReader reader(std::move(log), 0, kBatchHeaderBytes);
  TRY_ASSIGN(const BatchReader::Item item, reader.next());
  return item == BatchReader::Item::kBatch && reader.view().header.max_timestamp > TimestampMs(0) &&
         reader.view().header.max_timestamp < cutoff;
}

Result<CompactPlan> plan_for_view(const LogEnv& env, const PartitionPlace& place,
                                  const CompactRules& rules, PartitionView view,
                                  const PlannedPieces& pieces, Offset compacted_to) {
  CompactPlan plan;
  plan.files = std::move(view.files);
  plan.log_start = plan.dirty_from = plan.upto = view.local_start;
  plan.log_end = view.log_end;
  const auto& bases = plan.files.segments;
  if (bases.size() < 2) return plan;
  TRY_ASSIGN(const auto checkpoint, checkpoint_offset(env, kCleanerCheckpoint, place));
  if (checkpoint && *checkpoint > plan.log_start && *checkpoint <= plan.log_end)
    plan.dirty_from = *checkpoint;
  if (compacted_to <= plan.log_end) plan.dirty_from = std::max(plan.dirty_from, compacted_to);
  TRY_ASSIGN(const Offset stable, last_stable_offset(env, place, view.log_start, view.log_end));
  plan.upto =
      std::min(stable, bases[segment_of(plan.files, rules.high_watermark.value_or(kOffsetMax))]);
  const std::int64_t now = env.clock.now().value();
  const std::size_t dirty = segment_of(plan.files, plan.dirty_from);
  for (std::size_t i = dirty; rules.min_lag_ms > 0 && bases[i] < plan.upto; ++i) {
    TRY_ASSIGN(const bool older, past_min_lag(env, place, rules, pieces, bases[i]));
    if (!older) plan.upto = bases[i];
  }
  plan.upto = std::max(plan.upto, plan.log_start);
  const auto end = static_cast<std::size_t>(
      std::lower_bound(bases.begin(), bases.end(), plan.upto) - bases.begin());
  TRY_ASSIGN(plan.clean_bytes, bytes_of(env, place, plan.files, pieces, 0, std::min(dirty, end)));
  if (plan.dirty_from >= plan.upto) return plan;
  TRY_ASSIGN(plan.dirty_bytes, bytes_of(env, place, plan.files, pieces, std::min(dirty, end), end));
  if (now > rules.max_lag_ms)
    for (std::size_t i = dirty; i < end && !plan.lag_passed; ++i) {
      TRY_ASSIGN(plan.lag_passed,
                 begins_before(env, place, pieces, bases[i], TimestampMs(now - rules.max_lag_ms)));
    }
  return plan;
}

/// Makes `view` show the log as apply_deletion() up to `start` would leave it.
Result<PlannedPieces> preview_deletion(const LogEnv& env, const PartitionPlace& place, Offset start,
                                       PartitionView& view) {
  view.log_start = view.local_start = std::max(start, view.local_start);
  auto& bases = view.files.segments;
  bases.erase(bases.begin(),
              bases.begin() + static_cast<std::ptrdiff_t>(segment_of(view.files, view.log_start)));
  PlannedPieces out;
  TRY_ASSIGN(const auto cut, plan_cut(env, place, view.log_start));
  if (!cut) return out;
  TRY_ASSIGN(const auto pieces, plan_pieces(env, place, *cut, place.config.segment_bytes));
  bases.erase(bases.begin());
  if (bases.empty()) bases.push_back(view.log_end);
  for (const SegmentPiece& piece : pieces) {
    out.emplace(piece.base, piece);
    bases.push_back(piece.base);
  }
  std::ranges::sort(bases);
  return out;
}

}  // namespace

Result<CompactPlan> plan_compaction(const LogEnv& env, const PartitionPlace& place,
                                    const CompactRules& rules, Offset compacted_to) {
  TRY_ASSIGN(PartitionView view, view_partition(env, place));
  return plan_for_view(env, place, rules, std::move(view), {}, compacted_to);
}

namespace {

/// One run. Not thread-safe.
class Compaction {
 public:
  Compaction(const LogEnv& env, const PartitionPlace& place, const CompactRules& rules,
             const CompactOptions& options)
      : env_(env), place_(place), rules_(rules), options_(options) {}

  [[nodiscard]] Result<Compacted> run();
  [[nodiscard]] Result<Compacted> predict(Offset log_start);

 private:
  [[nodiscard]] Result<OffsetSet> map_all_keys(CompactPlan plan, KeyMap& keys);
  [[nodiscard]] CompactScope scope(const CompactPlan& plan, const KeyMap& keys, Offset mapped_to,
                                   const std::map<std::int64_t, ProducerEntry>& producers) const;
  [[nodiscard]] Result<void> tidy();
  [[nodiscard]] Result<void> end_segment();
  [[nodiscard]] Result<void> verify_replica(const CompactPlan& plan);
  /// One map of keys and what follows from it; nullopt when there was nothing to do.
  [[nodiscard]] Result<std::optional<Offset>> pass(const CompactPlan& plan);
  [[nodiscard]] Result<Offset> map_keys(const CompactPlan& plan, KeyMap& keys);
  [[nodiscard]] Result<std::map<std::int64_t, ProducerEntry>> producers(const PartitionFiles& files,
                                                                        Offset from, Offset to);
  [[nodiscard]] Result<std::vector<std::vector<CompactSource>>> groups(const CompactPlan& plan,
                                                                       Offset mapped_to);
  [[nodiscard]] Result<void> replace(const std::vector<CompactSource>& sources,
                                     SegmentCompaction& made);
  [[nodiscard]] Result<void> note_progress(Offset dirty_from);
  void read(std::int64_t bytes) {
    done_bytes_ += bytes;
    if (options_.progress) options_.progress(done_bytes_, total_bytes_);
  }

  const LogEnv& env_;
  const PartitionPlace& place_;
  const CompactRules& rules_;
  const CompactOptions& options_;
  const TimestampMs began_ = env_.clock.now();
  Compacted result_;
  Offset unmapped_ = kOffsetMax;
  std::int64_t done_bytes_ = 0;
  std::int64_t total_bytes_ = 0;
};

/// What a run that was killed has left. A swap that was begun is finished.
Result<void> Compaction::tidy() {
  auto entries = env_.fs.list(place_.dir);
  if (!entries && entries.error().code == Errc::kNotFound) return {};
  if (!entries) return fail(entries.error());
  TRY_ASSIGN(const auto operation, env_.locks.begin());
  TRY_ASSIGN(const auto byte, env_.locks.lock_append(place_.topic, place_.partition));
  TRY(check_folder(env_, place_));
  TRY(finish_swaps(env_, place_));
  TRY(require_no_leftovers(env_, place_));
  for (const DirEntry& e : *entries)
    if (e.name.ends_with(kCleanedEnding) && segment_base(e.name.substr(0, e.name.find('.')), ""))
      TRY(unlink_if_there(env_.fs, join_path(place_.dir, e.name)));
  return {};
}

/// Where the minimum lag does not forbid it.
Result<void> Compaction::end_segment() {
  TRY_ASSIGN(const PartitionFiles files, list_partition(env_.fs, place_.dir));
  if (files.segments.empty()) return {};
  TRY_ASSIGN(const bool older, past_min_lag(env_, place_, rules_, {}, files.segments.back()));
  if (!older) return {};
  Appender appender(env_, without_retention(place_));
  return appender.end_segment();
}

/// A repair restores only the damaged segment. It cannot undo what compaction did to the others
/// without the tombstones and transaction markers in that one.
Result<void> Compaction::verify_replica(const CompactPlan& plan) {
  PartitionPlace replica = place_;
  replica.replicated = true;  // so that the inventory is checked
  const Offset active = plan.files.segments.back();
  TRY_ASSIGN(const FileStat log, stat_segment_log(env_.fs, place_.dir, active));
  const Appender::End end{active, log.size, plan.log_end, {}};
  TRY_ASSIGN(const auto state, read_state(env_.fs, place_.dir));
  // Without transactions the headers suffice: the pass checks the CRCs of all that it depends on.
  const bool plain = state && state->plain;
  Slices slices(env_, replica);
  std::string batches;
  for (Offset next = plan.log_start; next < (plain ? plan.upto : plan.log_end);) {
    TRY(env_.go_on());
    TRY_ASSIGN(const Slice slice,
               slices.find(next, kReplicaCheckBytes, true, end, /*strict=*/true));
    if (slice.bytes == 0) break;
    if (plain) {
      (void)sendable_bytes(slice, &next);
    } else {
      TRY_ASSIGN(const IntactBatches intact, read_intact(slice, next, {}, batches));
      next = intact.end;
    }
  }
  return {};
}

Result<Compacted> Compaction::run() {
  DirLocks::Operation operation;
  if (!place_.ours) {
    TRY_ASSIGN(operation, env_.locks.begin());
  }
  std::optional<Offset> reached;
  bool whole = true;  // no pass was left in the middle of what is to be done
  {
    const std::string name = DirLocks::compact_name(place_.topic, place_.partition.value());
    DirLocks::ByteLock byte;
    if (options_.when_due) {
      TRY_ASSIGN(auto got, env_.locks.try_byte(name));
      if (!got) return result_;
      byte = std::move(*got);
    } else {
      TRY_ASSIGN(byte, env_.locks.lock_byte(name));
    }
    const auto folder = env_.fs.stat(place_.dir);
    if (!folder && folder.error().code == Errc::kNotFound) return result_;
    TRY(tidy());
    if (options_.end_segment) TRY(end_segment());
    bool maps_again = false;  // the run has gone back below the checkpoint
    for (int attempt = 1;;) {
      TRY_ASSIGN(CompactPlan plan,
                 plan_compaction(env_, place_, rules_, reached.value_or(Offset(0))));
      if (maps_again) {
        plan.dirty_from = std::max(*reached, plan.log_start);
        plan.dirty_bytes += std::exchange(plan.clean_bytes, 0);
      }
      if (plan.dirty_from >= plan.upto) {
        // Nothing new; but tombstones and markers may have come of age.
        if (result_.passes > 0 || options_.when_due) break;
      } else if (options_.when_due && whole && !plan.due(rules_)) {
        break;
      }
      auto passed = pass(plan);
      // Trimmed, expired or repaired under it.
      const bool changed = !passed && (passed.error().code == Errc::kNotFound ||
                                       passed.error().code == Errc::kOutOfRange);
      if (changed && attempt++ < kCompactAttempts) continue;
      if (changed)
        return fail(Errc::kConflict,
                    fmt::format("{}: the segments keep changing during compaction", place_.name()),
                    {"try again"});
      if (!passed) return fail(passed.error());
      if (!*passed) break;
      reached = **passed;
      whole = *reached >= plan.upto;
      // A run on request gives a horizon to the tombstones that an earlier one has left without.
      if (whole && !options_.when_due && unmapped_ < *reached && !std::exchange(maps_again, true)) {
        reached = std::exchange(unmapped_, kOffsetMax);
        whole = false;
      }
      // Segments may have ended meanwhile, and whoever ended them leaves them to this run.
      if (whole && !options_.when_due) break;
    }
  }
  if (reached) TRY(note_progress(std::min(*reached, unmapped_)));
  return result_;
}

Result<Offset> Compaction::map_keys(const CompactPlan& plan, KeyMap& keys) {
  keys.clear(plan.dirty_from);
  Decompressor decompressor;
  Buffer scratch;
  TransactionFilter transactions(env_, place_);
  Cursor cursor(env_, place_, plan.dirty_from);
  while (cursor.next_offset() < plan.upto) {
    TRY(env_.go_on());
    TRY_ASSIGN(const Cursor::Step step, cursor.next());
    if (step == Cursor::Step::kEnd) return std::min(cursor.next_offset(), plan.upto);
    const BatchView& batch = cursor.batch();
    const BatchHeader& h = batch.header;
    if (h.base_offset >= plan.upto) break;
    read(h.size());
    if (h.control() || h.count == 0) continue;
    if (h.transactional()) {
      TRY_ASSIGN(const auto verdict, transactions.judge(h));
      if (verdict != TransactionFilter::Verdict::kDeliver) continue;
    }
    auto records = open_records(batch, decompressor, kDecompressedBytesMax, scratch);
    if (!records) return content_error(cursor, records.error());
    while (const RecordView* r = records->next()) {
      if (!r->key || r->offset < plan.dirty_from) continue;
      if (r->offset >= plan.upto) break;
      if (!keys.put(*r->key, r->offset)) return r->offset;
    }
    if (!records->ok() && records->left() > 0)
      return content_error(cursor, Error{Errc::kCorrupt, 0, "its records are malformed"});
    scratch.shrink(std::size_t{2} << 20);
  }
  return plan.upto;
}

/// Producers whose last batch stays.
Result<std::map<std::int64_t, ProducerEntry>> Compaction::producers(const PartitionFiles& files,
                                                                    Offset from, Offset to) {
  TRY_ASSIGN(ProducerReplay replay, replay_producers(env_, place_, files, to, from));
  replay.expire(rules_.producers, env_.clock.now());
  return replay.producers();
}

/// The segments that begin below `mapped_to`, neighbours that fit into one segment together.
Result<std::vector<std::vector<CompactSource>>> Compaction::groups(const CompactPlan& plan,
                                                                   Offset mapped_to) {
  std::vector<std::vector<CompactSource>> out;
  const auto& bases = plan.files.segments;
  std::int64_t bytes = 0;
  std::int64_t index_bytes = 0;
  for (std::size_t i = 0; i + 1 < bases.size() && bases[i] < mapped_to; ++i) {
    TRY_ASSIGN(const FileStat log, env_.fs.stat(segment_path(place_.dir, bases[i], kLogSuffix)));
    const auto index = env_.fs.stat(segment_path(place_.dir, bases[i], kIndexSuffix));
    const std::int64_t index_size = index ? index->size : 0;
    const bool joins =
        !out.empty() && bytes + log.size <= place_.config.segment_bytes &&
        index_bytes + index_size <= place_.config.segment_index_bytes &&
        bases[i + 1] - out.back().front().base <= std::numeric_limits<std::int32_t>::max();
    if (!joins) {
      out.emplace_back();
      bytes = index_bytes = 0;
    }
    bytes += log.size;
    index_bytes += index_size;
    out.back().push_back({bases[i], log});
  }
  return out;
}

CompactScope Compaction::scope(const CompactPlan& plan, const KeyMap& keys, Offset mapped_to,
                               const std::map<std::int64_t, ProducerEntry>& producers) const {
  CompactScope out{.keys = keys,
                   .mapped_to = mapped_to,
                   .upto = plan.upto,
                   .now = env_.clock.now(),
                   .delete_retention_ms = rules_.delete_retention_ms,
                   .producers = producers,
                   .mapped_from = std::min(plan.dirty_from, plan.upto),
                   .purge_below = rules_.purge_below.value_or(kOffsetMax),
                   .log_start = plan.log_start,
                   .keeps_tombstones = rules_.keeps_tombstones};
  // A run keeps the tombstones that it met first, however many passes it takes.
  if (result_.passes > 1 && !options_.when_due)
    out.horizon_max = rules_.delete_retention_ms == 0 ? began_ - 1 : began_;
  return out;
}

/// Leaves the map of the last pass in `keys`, and returns what the earlier maps supersede.
Result<OffsetSet> Compaction::map_all_keys(CompactPlan plan, KeyMap& keys) {
  OffsetSet superseded;
  for (;;) {
    TRY_ASSIGN(const Offset mapped_to, map_keys(plan, keys));
    if (mapped_to >= plan.upto || mapped_to <= plan.dirty_from) return superseded;
    RecordStream stream(env_, place_, plan.files.segments.front(), {.read_committed = false});
    while (stream.position() < mapped_to) {
      if (stream.between_batches()) TRY(env_.go_on());
      TRY_ASSIGN(const RecordStream::Step step, stream.next());
      if (step != RecordStream::Step::kRecord) break;
      const RecordView& record = stream.record();
      if (record.key && keys.find(*record.key) > record.offset) superseded.insert(record.offset);
    }
    plan.dirty_from = mapped_to;
  }
}

Result<Compacted> Compaction::predict(Offset log_start) {
  TRY_ASSIGN(PartitionView view, view_partition(env_, place_));
  if (view.files.segments.empty() || log_start >= view.log_end) return result_;
  const PartitionFiles present = view.files;
  TRY_ASSIGN(const PlannedPieces pieces, preview_deletion(env_, place_, log_start, view));
  if (auto& bases = view.files.segments; options_.end_segment && bases.back() < view.log_end) {
    TRY_ASSIGN(const bool rolls, past_min_lag(env_, place_, rules_, pieces, bases.back()));
    if (rolls) bases.push_back(view.log_end);
  }
  TRY_ASSIGN(const CompactPlan plan,
             plan_for_view(env_, place_, rules_, std::move(view), pieces, Offset(0)));
  const auto& bases = plan.files.segments;
  if (bases.size() < 2 || (options_.when_due && !plan.due(rules_))) return result_;

  KeyMap keys(rules_.map_bytes, plan.upto - std::min(plan.dirty_from, plan.upto));
  TRY_ASSIGN(const OffsetSet superseded, map_all_keys(plan, keys));
  TRY_ASSIGN(const auto last_of_producers, producers(present, bases.front(), plan.log_end));
  CompactScope all_passes = scope(plan, keys, plan.upto, last_of_producers);
  all_passes.superseded = &superseded;
  CompactFilter filter(env_, place_, all_passes);
  const Offset end = *std::lower_bound(bases.begin(), bases.end() - 1, plan.upto);
  Cursor cursor(env_, place_, bases.front());
  while (cursor.next_offset() < end) {
    TRY(env_.go_on());
    TRY_ASSIGN(const Cursor::Step step, cursor.next());
    if (step == Cursor::Step::kEnd || cursor.batch().header.base_offset >= end) break;
    const auto verdict = filter.judge(cursor.batch());
    if (!verdict && verdict.error().code == Errc::kCorrupt)
      return content_error(cursor, verdict.error());
    if (!verdict) return fail(verdict.error());
    if (*verdict == CompactFilter::Verdict::kKeep) continue;
    result_.bytes_before += cursor.batch().header.size();
    if (*verdict == CompactFilter::Verdict::kReplace)
      result_.bytes_after += std::ssize(filter.replacement());
  }
  result_.visible_removed = filter.visible_removed();
  result_.keyless_removed = filter.keyless_removed();
  result_.new_tombstones = filter.new_tombstones();
  return result_;
}

Result<std::optional<Offset>> Compaction::pass(const CompactPlan& plan) {
  const auto& bases = plan.files.segments;
  if (bases.size() < 2) return std::optional<Offset>();
  if (result_.passes == 0 && in_cluster(env_, place_)) TRY(verify_replica(plan));
  ++result_.passes;
  done_bytes_ = 0;
  total_bytes_ = plan.clean_bytes + 2 * plan.dirty_bytes;
  const Offset from = std::min(plan.dirty_from, plan.upto);
  KeyMap keys(rules_.map_bytes, plan.upto - from);
  TRY_ASSIGN(const Offset mapped_to, map_keys(plan, keys));
  TRY_ASSIGN(const auto last_of_producers, producers(plan.files, Offset(0), plan.log_end));
  CompactFilter filter(env_, place_, scope(plan, keys, mapped_to, last_of_producers));
  TRY_ASSIGN(const auto all, groups(plan, mapped_to));
  const std::function<void(std::int64_t)> on_read = [this](std::int64_t n) { read(n); };
  for (const auto& sources : all) {
    SegmentCompaction segment(env_, place_, filter, on_read);
    const std::int64_t removed = filter.records_in() - filter.records_out();
    const std::int64_t visible = filter.visible_removed();
    const std::int64_t keyless = filter.keyless_removed();
    TRY_ASSIGN(const bool changed, segment.run(sources));
    if (!changed) continue;
    TRY(replace(sources, segment));
    result_.segments_before += static_cast<std::int64_t>(sources.size());
    ++result_.segments_after;
    for (const CompactSource& s : sources)
      result_.bytes_before += s.log.size;
    result_.bytes_after += segment.bytes_out();
    result_.records_removed += filter.records_in() - filter.records_out() - removed;
    result_.visible_removed += filter.visible_removed() - visible;
    result_.keyless_removed += filter.keyless_removed() - keyless;
  }
  result_.reached = mapped_to;
  result_.purge_wanted = std::max(result_.purge_wanted, filter.purge_wanted());
  unmapped_ = std::min(unmapped_, filter.first_unmapped().value_or(kOffsetMax));
  return std::optional(std::max(mapped_to, plan.dirty_from));
}

/// The new segment takes the place of those that it was made from, if they are what they were.
/// Errc::kOutOfRange when they are not.
Result<void> Compaction::replace(const std::vector<CompactSource>& sources,
                                 SegmentCompaction& made) {
  TRY_ASSIGN(const auto operation, env_.locks.begin());
  TRY_ASSIGN(const auto byte, env_.locks.lock_append(place_.topic, place_.partition));
  TRY(check_folder(env_, place_));
  std::vector<Offset> bases;
  for (const CompactSource& s : sources) {
    TRY_ASSIGN(const FileStat log, env_.fs.stat(segment_path(place_.dir, s.base, kLogSuffix)));
    if (!log.same_file(s.log) || log.size != s.log.size)
      return fail(Errc::kOutOfRange, "a segment changed during compaction", {"try again"});
    bases.push_back(s.base);
  }
  TRY(check_inventory(env_, place_, bases.front(), bases.back() + 1));
  TRY(edit_inventory(env_, place_, bases.front(), bases.back() + 1, {}));
  made.hand_over();
  TRY(swap_in_cleaned(env_, place_, bases));
  return edit_inventory(env_, place_, bases.front(), bases.front(),
                        {{bases.front(), made.bytes_out()}});
}

/// Where the next run begins.
Result<void> Compaction::note_progress(Offset dirty_from) {
  TRY_ASSIGN(const auto operation, env_.locks.begin());
  TRY_ASSIGN(const auto topics, env_.locks.lock_byte("topics"));
  if (place_.confirm) TRY(place_.confirm());
  // It may have moved to other nodes meanwhile, and come back one day.
  const auto folder = env_.fs.stat(place_.dir);
  if (!folder && folder.error().code == Errc::kNotFound) return {};
  return set_checkpoint(env_, kCleanerCheckpoint, place_.topic, place_.partition, dirty_from);
}

}  // namespace

Result<Compacted> compact(const LogEnv& env, const PartitionPlace& place, const CompactRules& rules,
                          const CompactOptions& options) {
  return Compaction(env, place, rules, options).run();
}

Result<Compacted> predict_compaction(const LogEnv& env, const PartitionPlace& place,
                                     const CompactRules& rules, const CompactOptions& options,
                                     Offset log_start) {
  for (int attempt = 1;; ++attempt) {
    auto result = Compaction(env, place, rules, options).predict(log_start);
    // Another process may delete or replace a segment at any time.
    if (result || result.error().code != Errc::kNotFound || attempt == kCompactAttempts)
      return result;
  }
}

}  // namespace spool
