#include "engine/replay/replay_verbatim.h"

#include <algorithm>

#include <fmt/format.h>

#include "backend/group_start.h"
#include "base/shell_words.h"
#include "engine/backup/closing.h"
#include "engine/replay/provisional_markers.h"
#include "log/checkpoint.h"
#include "record/builder.h"

namespace spool {
namespace {

/// Compaction leaves the log start offset in place, but a copy starts at the first batch.
Result<bool> has_records_below(PartitionReader& source, Offset end) {
  if (source.start >= end) return false;
  source.fetcher->close();
  TRY(source.fetcher->seek(source.start, Access::kStored, 1));
  for (;;) {
    TRY_ASSIGN(const auto batch, source.fetcher->next_stored(source.start));
    if (!batch || batch->header.base_offset >= end) return false;
    if (batch->header.count > 0 && !batch->header.control()) return true;
  }
}

}  // namespace

Result<void> VerbatimCopy::open(PartitionId partition, const TopicInfo& to) {
  appender_.reset();
  TRY_ASSIGN(appender_, writer_.appender(to, partition));
  TRY(appender_->open_alone());  // what others left is recovered before anything is compared
  end_ = appender_->next_offset();
  return {};
}

/// Since the last call for this partition. A restore does that, and keeps the topic's ID.
bool VerbatimCopy::target_was_replaced() {
  const PartitionPlace& place = appender_->place();
  if (folders_[place.dir].check(store_.env(), place)) return false;
  folders_.erase(place.dir);
  (void)folders_[place.dir].check(store_.env(), place);
  return true;
}

/// By the first batch from `from` on in which compaction has left both sides a common offset.
Result<backup::Kinship> VerbatimCopy::compare_from(PartitionReader& source, Offset from) {
  source.fetcher->close();
  TRY(source.fetcher->seek(from, Access::kStored, 1));
  for (;;) {
    TRY_ASSIGN(const auto original, source.fetcher->next_stored(from));
    if (!original || original->header.base_offset >= end_) return backup::Kinship::kGone;
    Cursor copy(store_.env(), appender_->place(), std::max(from, original->header.base_offset));
    TRY_ASSIGN(const Cursor::Step step, copy.next());
    if (step == Cursor::Step::kEnd) return backup::Kinship::kGone;
    if (copy.batch().header.base_offset >= original->header.next_offset()) continue;
    auto kinship = backup::compare_batches(copy.batch(), *original);
    if (kinship != backup::Kinship::kGone) return kinship;
  }
}

/// A target that has something must be a beginning of this very source.
Result<void> VerbatimCopy::check_continues(PartitionReader& source, const TopicInfo& topic,
                                           const PartitionView& target, Proof proof) {
  using backup::Kinship;
  const PartitionPlace& place = appender_->place();
  const auto refuse = [&](const std::string& why) {
    return fail(Errc::kConflict,
                fmt::format("{} in '{}' ends at offset {}, {}", place.name(), store_.root(),
                            end_.value(), why),
                {"a verbatim copy needs an empty partition or an earlier copy of the same one",
                 "if the topic was recreated or restored, keep this copy and give --to-dir a new "
                 "directory; see spool-backup(7)"});
  };
  if (end_ > source.fetcher->high_watermark)
    return refuse(fmt::format("but the source ends at {}", source.fetcher->high_watermark.value()));
  if (end_ < source.fetcher->log_start && proof == Proof::kNeeded &&
      (topic.id ? topic.id != place.topic_id : !consumer_.options.follow))
    return refuse(fmt::format("but the source starts at {} and does not have its topic ID",
                              source.fetcher->log_start.value()));
  // There may be nothing left to compare with.
  if (end_ <= source.fetcher->log_start || proof == Proof::kGiven || target.log_start == end_)
    return {};
  TRY_ASSIGN(Kinship kinship, compare_from(source, end_ - 1));
  if (kinship == Kinship::kGone) {
    if (topic.id && topic.id == place.topic_id) return {};
    // Older releases gave the copy of a directory its own topic ID.
    TRY_ASSIGN(kinship,
               compare_from(source, std::max(target.log_start, source.fetcher->log_start)));
  }
  if (kinship == Kinship::kGone) return refuse("but it has no record in common with the source");
  if (kinship == Kinship::kDifferent) return refuse("but its last batch differs from the source");
  return {};
}

/// For a target that ends below the start of its source.
Result<void> VerbatimCopy::cross_gap(PartitionReader& source) {
  const PartitionPlace place = appender_->place();
  const Offset start = source.fetcher->log_start;
  if (consumer_.options.follow) {
    TRY(retained_from(consumer_, *source.fetcher, end_));
    consumer_.options.on_overtaken();
  } else {
    const Error gap{Errc::kConflict, 0,
                    fmt::format("{} in '{}' ends at offset {}, but the source starts at {}",
                                place.name(), store_.root(), end_.value(), start.value())};
    if (const auto counted =
            consumer_.options.lose(source.name(), end_, std::min(start, source.until), {});
        !counted)
      return fail(gap.code, gap.context, counted.error().hints);
    gap_ = gap.with_hint(
        "the copy continues after that gap; copy more often, or raise the source's retention");
  }
  source.fetcher->close();
  TRY(source.fetcher->seek(start, Access::kStored, 1));
  std::optional<Offset> next;
  if (start < source.fetcher->last_stable) {
    TRY_ASSIGN(const auto batch, source.fetcher->next_stored(start));
    if (batch) next = batch->header.base_offset;
  }
  source.fetcher->close();
  // Provisional markers stay, because the gap may have held the real ones.
  const Offset gap_end = std::max(end_, std::min(start, next.value_or(start)));
  end_ = std::min(gap_end, appender_->next_offset());
  TRY(remove_provisional_markers(store_.env(), appender_->appender(), end_));
  TRY_ASSIGN(const auto open, backup::unfinished_transactions(store_, place));
  std::vector<TxnMarker> markers;
  for (const OpenTransaction& t : open) {
    if (end_ + std::ssize(markers) == gap_end) break;
    markers.push_back({t.producer.id, t.producer.epoch, kProvisionalEpoch, false});
    consumer_.options.reporter.warning(
        fmt::format("{}: the copy aborts the transaction at offset {}, whose outcome may have been "
                    "deleted",
                    source.name(), t.first.value()));
  }
  if (!markers.empty()) TRY(backup::append_markers(store_.env(), place, markers));
  TRY(appender_->open_alone());
  end_ = appender_->next_offset();
  if (next || end_ >= start) return {};
  // No batch follows yet, but the copy's end must reach the offsets of its groups.
  TRY(appender_->append_as_it_stands(
      empty_batch(start - 1, start, appender_->appender().end().epoch), end_));
  end_ = start;
  return {};
}

void VerbatimCopy::tell_of_earlier(const PartitionReader& source, const TopicInfo& to,
                                   Offset target_start) const {
  const Offset end = std::min(target_start, source.limit());
  // A copy that is kept up to date may expire its records sooner than the source.
  const TopicConfig& c = to.config;
  const bool expected =
      (end_ < source.limit() || consumer_.options.follow) && c.deletes() &&
      ((c.is_set("retention.ms") && c.retention_ms() >= 0) || c.retention_bytes() >= 0);
  consumer_.options.reporter.report(
      {expected ? Level::kAdvice : Level::kWarning,
       fmt::format(
           "{} in '{}' starts at offset {}, so a verbatim copy cannot bring back offsets {} "
           "to {}",
           appender_->place().name(), store_.root(), target_start.value(), source.start.value(),
           end.value() - 1),
       {"to copy them to another topic, run: " +
        spool_command(fmt::format("replay {} -p {} -o {}:{} --speed max --to-dir {} --to-topic {}",
                                  shell_word(source.at().topic), source.at().partition.value(),
                                  source.start.value(), end.value(), shell_word(store_.root()),
                                  shell_word(to.name + "-earlier")))}});
}

Result<bool> VerbatimCopy::copy(PartitionReader& source, const TopicInfo& topic,
                                const TopicInfo& to, Proof proof) {
  gap_.reset();
  TRY(open(source.at().partition, to));
  auto copied = copy_opened(source, topic, to, proof);
  appender_.reset();  // so that it can be parked while the source is idle
  return copied;
}

Result<bool> VerbatimCopy::copy_opened(PartitionReader& source, const TopicInfo& topic,
                                       const TopicInfo& to, Proof proof) {
  // It may not be as the last round has left it.
  if (target_was_replaced() || end_ > source.start) proof = Proof::kNeeded;
  const PartitionPlace place = appender_->place();
  TRY_ASSIGN(const PartitionView view, view_partition(store_.env(), place));
  // Retention may have removed records while earlier partitions were copied.
  if (view.log_start == view.log_end) {
    const bool continues = end_ > Offset(0) && source.start <= source.fetcher->log_start;
    TRY(retained_from(consumer_, *source.fetcher, continues ? end_ : std::max(source.start, end_),
                      source.limit()));
  }
  source.start = std::max(source.start, source.fetcher->log_start);
  // What a copy had may have expired there: it goes on where that ended.
  empty_ = view.log_start == view.log_end && end_ <= source.start;
  if (view.log_end > Offset(0)) consumer_.options.reporter.note(JobFact::kHasSavedPosition);
  Offset from = source.start;
  if (!empty_) {
    if (proof == Proof::kNeeded) {
      TRY_ASSIGN(end_, end_of_copied(store_.env(), place, view));
    }
    const bool lacks_earlier =
        proof == Proof::kNeeded &&
        has_records_below(source, std::min(view.log_start, source.limit())).value_or(true);
    const auto continues = check_continues(source, topic, view, proof);
    if (lacks_earlier && (continues || topic.id == to.id))
      tell_of_earlier(source, to, view.log_start);
    TRY(continues);
    if (end_ < std::min(source.fetcher->log_start, source.until)) TRY(cross_gap(source));
    TRY(remove_provisional_markers(store_.env(), appender_->appender(), end_));
    writer_.note_appended(appender_, 0);  // an earlier run may have been killed before it synced
    from = std::max(end_, source.fetcher->log_start);
  }
  reached_ = source.limit();
  unseen_ = reached_ - from;
  if (from < source.limit()) {
    TRY_ASSIGN(const bool all, copy_batches(source, from));
    if (!all) return false;
  }
  if (!empty_) return true;
  // What is written there later does not get the offsets again that the source had given.
  TRY(appender_->begin_at(std::max(source.start, reached_)));
  end_ = appender_->next_offset();
  return true;
}

Result<bool> VerbatimCopy::copy_batches(PartitionReader& source, Offset from) {
  TRY(source.fetcher->seek(from, Access::kStored, 1));
  for (;;) {
    TRY_ASSIGN(const bool more, go_on_());
    if (!more) return false;
    TRY_ASSIGN(const auto batch, source.fetcher->next_stored(source.limit()));
    if (!batch) {
      reached_ = std::min(reached_, source.fetcher->position());
      return true;
    }
    const BatchHeader& h = batch->header;
    if (h.base_offset >= source.limit()) return true;
    if (h.next_offset() <= from) continue;
    if (h.base_offset < end_ || (!empty_ && h.next_offset() <= source.start))
      return fail(
          Errc::kConflict,
          fmt::format(
              "{} in '{}' ends at offset {}, but the next batch to copy has offsets {} to {}{}",
              appender_->place().name(), store_.root(), end_.value(), h.base_offset.value(),
              h.last_offset().value(),
              h.base_offset < end_ ? "" : fmt::format(", not at {}", source.start.value())));
    TRY(append(source, *batch));
    unseen_ -= h.count - std::max<std::int64_t>(from - h.base_offset, 0);
  }
}

Result<void> VerbatimCopy::append(const PartitionReader& source, const BatchView& batch) {
  if (empty_ && batch.header.base_offset < source.start) {
    // What is in front of it was trimmed away, or is not asked for: it is not to be seen.
    const LogEnv& env = store_.env();
    TRY_ASSIGN(const auto operation, env.locks.begin());
    TRY_ASSIGN(const auto byte, env.locks.lock_byte("topics"));
    TRY(set_log_start(env, appender_->place().topic, source.at().partition, source.start));
  }
  TRY_ASSIGN(const Appender::Appended at, appender_->append_as_it_stands(batch.bytes, end_));
  empty_ = false;
  end_ = at.last + 1;
  records_ += batch.header.control() ? 0 : batch.header.count;
  writer_.note_appended(appender_, batch.header.size());
  return {};
}

}  // namespace spool
