#include "engine/consume_loop/record_feed.h"

#include <algorithm>

#include "engine/sinks/stdout/column_scan.h"

namespace spool {
namespace {

/// Partitions are read in turns of about this size; shorter ones let a rebalance start sooner.
constexpr std::int64_t kTurnBytes = std::int64_t{1} << 20;
constexpr std::int64_t kGroupTurnBytes = std::int64_t{256} << 10;
constexpr int kTableRetryMs = 250;
/// The loop reads at most this many records for one RecordRun, so that they stay in the cache.
constexpr std::int64_t kRunRecordsMax = 512;

/// Runs have undecoded values, are filtered only by --where, and cannot end at a count.
bool allows_runs(const SinkContext& context) {
  const ConsumeOptions& o = context.options;
  return !o.schemas.any() && o.group.tables.empty() && !o.count && !o.last_per_key &&
         (!context.filter.filters() || context.filter.has_only_where());
}

bool is_rewound(const ConsumedPartition& p) {
  return p.owned() && p.progress() == ConsumedPartition::Progress::kRewound;
}

bool is_being_read(const ConsumedPartition& p) {
  return p.state == ConsumedPartition::State::kReading;
}

}  // namespace

RecordFeed::RecordFeed(SinkContext& context, Sink& sink, Backend& backend, Consumer& consumer,
                       Hooks hooks)
    : context_(context),
      sink_(sink),
      consumer_(consumer),
      hooks_(std::move(hooks)),
      compaction_race_(backend, consumer),
      source_(subscription_.partitions(), *this, consumer, subscription_.follow_end(),
              group_.commits() ? kGroupTurnBytes : kTurnBytes),
      run_(allows_runs(context) ? sink.make_run() : nullptr) {
  // The threads would only add a copy to the plain output of a cluster's records.
  // With -f, they would also fetch records that cover() has not seen.
  if (run_ || (sink.accepts_text() && (backend.store() != nullptr || !context.plain()) &&
               (group_.tables.empty() || !options_.follow)))
    pool_.emplace(context, sink, context.decoder, hooks_.before_output);
}

Result<void> RecordFeed::start() {
  // The next run of a group reads the updates, and the scan of --last-per-key reads on by itself.
  if (!group_.name && !group_.commits() && !options_.tail && !options_.from_nth && !options_.last &&
      !options_.last_per_key) {
    const bool merges = options_.by_time && !has_runner();
    source_.watch_compaction(
        compaction_race_, context_.counters(),
        merges ? std::optional(time_order(options_, context_.decoder)) : std::nullopt);
  }
  if (options_.scans_first()) return scan_first();
  return scans_columns() ? scan_columns(context_, context_.decoder, last_per_key_) : Result<void>();
}

/// Finds where each topic starts, and prints what has to be merged by time.
Result<void> RecordFeed::scan_first() {
  const bool merges_each = !options_.by_time && !options_.last_per_key;
  std::vector<PartitionReader*> all;
  ReadersByTopic topics;
  for (const std::string& topic : subscription_.topic_names()) {
    if (hooks_.is_stopping()) return {};
    const auto& readers = topics[topic] = subscription_.readers(topic);
    if (options_.last_per_key)
      TRY(last_per_key_.scan(readers, context_.filter, !options_.schemas.key, compaction_race_));
    all.insert(all.end(), readers.begin(), readers.end());
  }
  TRY_ASSIGN(skips_,
             start_near_end(consumer_, topics, options_, context_.decoder, context_.counters()));
  if (scans_columns()) {
    for (const auto& [topic, readers] : topics)
      if (skips_.contains(topic)) TRY(merge_first(readers, true));
    TRY(scan_columns(context_, context_.decoder, last_per_key_));
  }
  if (merges_each && !has_runner()) expect_short_tails(all);
  for (const std::string& topic : subscription_.topic_names())
    if (merges_each) TRY(merge_first(topics.at(topic), has_runner()));
  if (options_.by_time) TRY(merge_first(all, has_runner()));
  if (!options_.from_nth) skips_.clear();  // Retention may have taken some of the surplus.
  return {};
}

/// Moves each start past what it has read. With `only_skips` it only counts off the records that
/// are left out.
Result<void> RecordFeed::merge_first(const std::vector<PartitionReader*>& readers,
                                     bool only_skips) {
  Source::Readers merged;
  for (PartitionReader* reader : readers) {
    reader->end = reader->fetcher->last_stable;
    merged.push_back(static_cast<ConsumedPartition*>(reader));
  }
  source_.merge_ranges(std::move(merged), time_order(options_, context_.decoder));
  while (source_.is_merging() && !hooks_.is_stopping()) {
    if (only_skips && !skips_.contains(readers.front()->at().topic)) break;
    TRY_ASSIGN(ConsumedPartition* const p, source_.next());
    if (p == nullptr) {
      if (source_.is_merging()) hooks_.between_turns();
      continue;
    }
    p->start = p->record().offset + 1;
    if (source_.at_match() ? !skips(*p) : !skips_.contains(p->at().topic)) deliver(*p, false);
  }
  return source_.end_merge();
}

/// Ends the merge of the backlog, and makes the next update_merge() decide anew.
Result<void> RecordFeed::suspend_merge() {
  newest_id_ = -1;
  return source_.is_merging_backlog() ? source_.end_merge() : Result<void>();
}

Result<void> RecordFeed::note_rewinds() {
  std::erase_if(skips_,
                [&](const auto& skip) { return subscription_.readers(skip.first).empty(); });
  return std::ranges::any_of(subscription_.partitions(), is_rewound) ? suspend_merge()
                                                                     : Result<void>();
}

/// Begins, replaces or ends the merge of the backlog if the assignments have changed.
Result<void> RecordFeed::update_merge() {
  if (source_.is_merging() && !source_.is_merging_backlog()) return {};
  if (sink_.wants_one_partition()) return suspend_merge();
  Source::Readers readers;
  const int known_id = newest_id_;
  for (ConsumedPartition& p : subscription_.partitions()) {
    if (!is_being_read(p)) continue;
    newest_id_ = std::max(newest_id_, p.id);
    readers.push_back(&p);
  }
  const auto is_merged = [this](const ConsumedPartition* p) { return merged_ids_.contains(p->id); };
  const bool is_current = !source_.is_merging() || (readers.size() == merged_ids_.size() &&
                                                    std::ranges::all_of(readers, is_merged));
  if (newest_id_ == known_id && is_current) return {};
  TRY(source_.end_merge());
  if (std::ranges::none_of(readers, [this](const ConsumedPartition* p) { return sink_.mixes(*p); }))
    return {};
  merged_ids_.clear();
  for (const ConsumedPartition* p : readers)
    merged_ids_.insert(p->id);
  source_.merge_backlog(std::move(readers), hooks_.time_of);
  return {};
}

/// A partition of a merged backlog may be unassigned by now, or assigned again under another id.
bool RecordFeed::is_still_merged(const ConsumedPartition& p) const {
  return !source_.is_merging_backlog() ||
         (p.owned() && merged_ids_.contains(p.id) && !is_rewound(p));
}

void RecordFeed::on_unmerged(ConsumedPartition& p) {
  if (p.owned()) {
    subscription_.consume_skipped(p);
  } else if (p.finished) {
    p.start = std::max(p.start, p.position());
  }
}

Result<void> RecordFeed::reopen(ConsumedPartition& p) {
  const bool reads_on = p.owned() && !is_rewound(p) && (options_.follow || !p.finished);
  return reads_on ? subscription_.open(p, p.position()) : Result<void>();
}

Result<void> RecordFeed::on_deleted(const std::string& topic, const Error& error) {
  if (!sink_.end_turn()) is_stopped = true;
  return is_stopped ? Result<void>() : subscription_.on_deleted(topic, error);
}

void RecordFeed::stop_at(const Error& error) {
  stop_error = error;
  is_stopped = true;
}

/// The sink completes the records before a loss that --strict does not pass.
bool RecordFeed::stops_at_loss(const Error& error) {
  if (error.code != Errc::kOutOfRange || !context_.counters().strict()) return false;
  stop_at(error);
  return true;
}

bool RecordFeed::skips(ConsumedPartition& p) {
  if (options_.last_per_key) {
    const bool scanned = p.arrival == ConsumedPartition::Arrival::kAtStart;
    const auto selected = last_per_key_.selects(p, scanned, p.counted);
    if (!selected) stop_at(selected.error());
    return !selected.value_or(false);
  }
  const auto found = skips_.find(p.at().topic);
  if (found == skips_.end()) return false;
  if (--found->second == 0) skips_.erase(found);
  return true;
}

/// Brings the tables of --lookup up to the partition's current record. Returns false if it has
/// stopped the loop instead.
bool RecordFeed::cover(ConsumedPartition& p) {
  sink_.drain();
  for (const std::int64_t since_ms = steady_ms();; wait_for({}, kTableRetryMs)) {
    const auto done = tables->cover(subscription_.partitions(), &p);
    if (done) return true;
    const auto& timeout = context_.engine.timeout_ms;
    if ((!timeout || steady_ms() - since_ms < *timeout) && subscription_.outlasts(done.error()))
      continue;
    if (pending_signal() == 0) stop_error = done.error();
    is_stopped = true;
    return false;
  }
}

void RecordFeed::deliver(ConsumedPartition& p, bool bulk, bool may_match) {
  if (tables && p.record().offset >= p.covered && !cover(p)) return;
  if (bulk && sink_.take_unfiltered(p)) return;
  // A run that stops before this record still commits past the markers in front of it.
  if (p.record().offset > p.delivered && p.owned() && group_.commits_printed())
    context_.committer.mark_skipped(p.id, p.record().offset);
  if (const auto selected = context_.decoder.select(p, p.counted, may_match); !selected) {
    stop_at(selected.error());
  } else if (selected->record != nullptr) {
    if (hooks_.before_output) hooks_.before_output();
    if (!sink_.deliver(p, *selected->record, bulk)) is_stopped = true;
  } else if (selected->dead_letter != nullptr) {
    if (!sink_.reject(p, *selected->dead_letter)) is_stopped = true;
  } else if (group_.commits_printed()) {
    context_.committer.mark_skipped(p.id, p.record().offset + 1);
  }
}

/// Offers the sink the records after the partition's current one. It leaves the last of the batch,
/// because the reader learns its position from the next record that it returns.
void RecordFeed::offer_runs(ConsumedPartition& p) {
  RecordIterator* const rest = p.rest_of_batch();
  while (rest != nullptr && rest->left() > 1) {
    const RecordIterator before = *rest;
    const std::int64_t count = std::min<std::int64_t>(run_records_, rest->left() - 1);
    run_->begin(p.at(), context_.filter.where());
    (void)run_->append_next(*rest, count);
    const std::int64_t done = run_->deliver(context_, sink_, p).records;
    run_records_ = done < run_->size() ? 1 : std::min(2 * run_records_, kRunRecordsMax);
    if (done == count) continue;
    *rest = before;
    for (std::int64_t i = 0; i < done; ++i)
      (void)rest->next();
    return;
  }
}

/// Offers the sink the partition's current record as a run of its own, which spares it most of the
/// usual path. Returns whether it was taken.
bool RecordFeed::offer_current(ConsumedPartition& p) {
  // The last record of a batch takes the usual path, on which a sink checks its memory.
  if (p.between_batches() || !context_.counters().has_read_any()) return false;
  run_->begin(p.at(), context_.filter.where());
  return run_->append(p.record()) && run_->deliver(context_, sink_, p).records > 0;
}

void RecordFeed::note_activity() {
  if (std::exchange(has_input_, false)) context_.activity_ms = steady_ms();
}

Result<void> RecordFeed::begin_turn(ConsumedPartition& /*p*/) {
  is_skipping_ = !skips_.empty() || options_.last_per_key;
  search_.reset();
  const LiteralSet& required = context_.filter.required();
  if (!options_.count && !is_skipping_ && !required.empty() && !options_.schemas.any())
    search_.emplace(required);
  searched_ = Offset(-1);
  return {};
}

/// Returns false if a search of the whole batch shows that --grep rejects the current record.
[[gnu::always_inline]] inline bool RecordFeed::may_match(ConsumedPartition& p) {
  // Filters see the first record by themselves, as a sample for explain_empty().
  const RecordIterator* const rest =
      search_ && context_.counters().has_read_any() ? p.rest_of_batch() : nullptr;
  if (rest == nullptr) return true;
  if (const Offset base = p.batch().base_offset; std::exchange(searched_, base) != base)
    search_.emplace(context_.filter.required());
  return search_->may_match(p.record(), *rest);
}

void RecordFeed::complete_turn(ConsumedPartition& p) {
  note_activity();
  if (!sink_.end_turn() || context_.output.failed()) is_stopped = true;
  if (!is_stopped) subscription_.consume_skipped(p);
}

bool RecordFeed::goes_on_after_turn() {
  hooks_.between_turns();
  return !hooks_.is_stopping() && !consumer_.rebalance_due();
}

bool RecordFeed::end_turn(ConsumedPartition& p, bool /*is_drained*/) {
  complete_turn(p);
  return goes_on_after_turn();
}

/// Lets the PrintPool go on from the turn of `p`.
Result<void> RecordFeed::lend_to_pool(ConsumedPartition& p) {
  complete_turn(p);
  if (is_stopped) {
    source_.end_turn();
    return {};
  }
  TRY(source_.lend_turn([this](PrintPool::Turn& turn) -> Result<void> {
    const std::int64_t printed = context_.records;
    TRY(pool_->run(turn));
    if (context_.records > printed) hooks_.flush();  // The next match may be far away.
    context_.activity_ms = steady_ms();
    if (context_.output.failed()) is_stopped = true;
    if (!hooks_.is_stopping() && group_.commits())
      for (ConsumedPartition& other : subscription_.partitions())
        if (other.owned() && other.finished) subscription_.consume_skipped(other);
    return {};
  }));
  if (!goes_on_after_turn()) source_.end_round();
  return {};
}

Result<void> RecordFeed::read_turns() {
  if (pool_) pool_->begin_round();
  for (;;) {
    const auto next = source_.next();
    if (!next && !sink_.end_turn()) is_stopped = true;
    if (!next && !is_stopped && !stops_at_loss(next.error())) return fail(next.error());
    if (!next || *next == nullptr) return {};
    ConsumedPartition& p = **next;
    const bool bulk = !options_.count && !is_skipping_;
    if (bulk || !skips(p)) deliver(p, bulk, may_match(p));
    if (is_stopped || context_.records == options_.count || !sink_.accepts(p)) {
      source_.end_turn();
    } else if (pool_ && !is_skipping_ && p.between_batches() &&
               pool_->pays_off(p, std::ssize(p.record().value.value_or("")))) {
      TRY(lend_to_pool(p));
    } else if (bulk && run_) {
      offer_runs(p);
    }
  }
}

Result<void> RecordFeed::read_merged() {
  const auto may_deliver = [this](const ConsumedPartition& p) {
    return !is_stopped && has_room(p);
  };
  for (bool more = std::ranges::all_of(subscription_.partitions(), may_deliver); more;) {
    const auto next = source_.next();
    if (!next && !stops_at_loss(next.error())) return fail(next.error());
    if (!next || *next == nullptr) break;
    has_input_ = true;
    if (!skips(**next) && !(run_ && offer_current(**next))) deliver(**next, false);
    more = may_deliver(**next);
  }
  note_activity();
  hooks_.between_turns();
  return {};
}

Result<void> RecordFeed::read_round() {
  TRY(update_merge());
  return source_.is_merging() ? read_merged() : read_turns();
}

bool RecordFeed::has_news() const {
  if (!source_.is_merging()) return source_.has_news();
  return source_.has_news() &&
         std::ranges::any_of(subscription_.partitions(),
                             [this](const auto& p) { return is_being_read(p) && has_room(p); });
}

}  // namespace spool
