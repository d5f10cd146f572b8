/// The Runner of --to-table and --to-file. It collects the records of all partitions, and writes
/// them to the store in order, a batch at a time.
///
/// A batch is staged first, which shows the records that the store refuses. Their dead letters are
/// committed next, at the group's old offsets, and the store commits last. So no position passes a
/// record that is neither stored nor set aside. DeadLetterList keeps a kill in between from
/// repeating the dead letters.

#include <deque>

#include <fmt/format.h>

#include "engine/sinks/stores/dead_letter_list.h"
#include "engine/sinks/stores/store_sink.h"
#include "engine/sinks/stores/store_starts.h"
#include "engine/sinks/topic/runner_sink.h"
#include "engine/stages/failures/failure_hints.h"
#include "engine/stages/results/result_transaction.h"
#include "record/record_checksum.h"

namespace spool {
namespace {

/// A batch that fills slowly, as in a search, is written after this time.
constexpr std::int64_t kSlowBatchMs = 10'000;

class StoreRunner final : public Runner {
 public:
  StoreRunner(RunnerContext& context, SinkContext& sink, Backend& backend,
              std::unique_ptr<RecordStore> store)
      : context_(context), sink_(sink), store_(std::move(store)) {
    if (options_.name) starts_.emplace(sink, backend, *store_, retry_);
    if (options_.name && options_.dead_letter) dead_letters_.emplace(sink, backend);
  }

  Result<void> resolve_commit() override { return results_.resolve_commit(); }
  bool accepts(int /*id*/) const override { return status_ && !is_full(); }
  bool accept(const InputRecord& record) override {
    add(record, store_->prepare(*record.decoded, sink_.filter.results()), true);
    return true;
  }
  void reject(const InputRecord& record, const Failure& why) override {
    add(record, fail(Errc::kInvalid, why.text), why.counts);
  }
  /// Waiting does not hold up a rebalance: the next owner reads the records again.
  bool busy(int id) const override {
    const bool waits = retry_.in_outage() || holds_failures_ || (starts_ && starts_->awaits_mark());
    const auto is_of_it = [&](const Entry& entry) { return entry.progress->id == id; };
    return results_.has(id) || (!waits && std::ranges::any_of(entries_, is_of_it));
  }
  bool idle() const override {
    return entries_.empty() && results_.empty() &&
           std::ranges::all_of(progress_, [&](const auto& p) {
             return p.second.saved == std::max(p.second.position.next, passed(p.first));
           });
  }
  bool working() const override { return !idle() && (retry_.in_outage() || is_draining_); }

  Result<void> poll() override {
    follow_assignments();
    retry_.check();
    for (const auto end = steady_ms() + StoreRetry::kTurnMs;
         status_ && has_work() && wait_ms() <= 0 && steady_ms() < end;)
      status_ = step();
    return status_;
  }
  void prepare_wait(WaitSet& wait) override {
    if (has_work()) wait.at_most(wait_ms());
  }
  Result<void> finish(bool clean) override {
    is_ending_ = clean && pending_signal() == 0;
    for (follow_assignments(); status_ && has_work() && !signal_overdue();) {
      const bool waits = steady_ms() < retry_.due_ms();
      if (waits && (!clean || pending_signal() != 0)) break;
      if (waits) wait_for({}, StoreRetry::kTurnMs);
      status_ = waits ? context_.input.keep_alive() : step();
    }
    context_.input.give_back(std::ranges::count(entries_, false, &Entry::is_dead_letter));
    const auto finished = results_.finish();
    return status_ ? finished : status_;
  }

 private:
  struct Entry;
  /// How far one assignment of a partition has got.
  struct Progress {
    int id = 0;
    StorePosition position;  ///< Its `next` passes `saved` only if the start was deleted unread.
    Offset saved;            ///< The store has this offset.
    /// An earlier assignment has stored the dead letters of these records.
    std::set<Offset> dead_before = {};
    // These describe its part of the batch that is being written.
    const Entry* last = nullptr;
    std::int64_t stored = 0;
  };
  /// A record that is not yet behind a saved position.
  struct Entry {
    Progress* progress;
    Offset offset;
    std::uint64_t checksum;
    std::size_t bytes;
    Result<StoreItem> item;
    std::unique_ptr<RecordCopy> original;  ///< It is null without --dead-letter.
    bool counts;                           ///< If it is bad, --max-failures counts it.
    bool is_dead_letter = false;           ///< It has gone to `results_`, or is in `dead_before`.

    /// Returns whether a write in doubt, or the partition's last owner, has saved the record.
    [[nodiscard]] bool is_saved() const { return offset < progress->saved; }
    [[nodiscard]] bool is_bad() const { return !item && !is_dead_letter && !is_saved(); }
  };
  /// The entries at the front that can be completed now.
  struct Batch {
    /// Says what follows them.
    enum class End : std::uint8_t {
      kNothing,
      kStop,          ///< A bad record stops the job.
      kMaxFailures,   ///< As many bad records as --max-failures stop it.
      kSomeFailures,  ///< Fewer bad records wait, until a later record succeeds or none follows.
    };
    std::size_t count = 0;
    End end = End::kNothing;
  };

  void add(const InputRecord& record, Result<StoreItem> item, bool counts) {
    if (!progress_.contains(record.id)) follow_assignments();
    Progress& progress = progress_.at(record.id);
    auto copy = options_.dead_letter ? std::make_unique<RecordCopy>(record.stored, true) : nullptr;
    const bool is_dead_letter = progress.dead_before.contains(record.stored.offset);
    if (is_dead_letter) {
      // Even if it is good by now: whoever replays the dead letters would store it again.
      item = fail(Errc::kInvalid, "the record is a dead letter");
      context_.input.give_back(1);
    } else if (!item && stops(item.error())) {
      is_draining_ = true;
    }
    const std::size_t bytes = sizeof(Entry) + (copy ? copy->bytes() : 0) +
                              (item ? item->name.capacity() + item->text.capacity()
                                    : sizeof(Error) + item.error().context.size());
    bytes_ += bytes;
    holds_failures_ = false;
    entries_.push_back({&progress, record.stored.offset, source_checksum(record.stored), bytes,
                        std::move(item), std::move(copy), counts, is_dead_letter});
  }

  /// Drops the records of lost partitions, and adds the new partitions.
  void follow_assignments() {
    if (has_lost_partition()) {
      std::erase_if(entries_, [&](const Entry& entry) {
        if (context_.input.find(entry.progress->id)) return false;
        bytes_ -= entry.bytes;
        if (!entry.is_dead_letter) context_.input.give_back(1);
        return true;
      });
      std::erase_if(progress_, [&](const auto& p) { return !context_.input.find(p.first); });
      holds_failures_ = false;
    }
    for (const ConsumedPartition& p : sink_.subscription.partitions()) {
      if (!p.owned() || progress_.contains(p.id)) continue;
      const StorePosition start =
          starts_ ? starts_->started(p.at()) : StorePosition{{}, p.at(), p.start, {}, {}};
      Progress& progress = progress_[p.id] = {p.id, start, start.next};
      progress.position.next = p.start;
      if (dead_letters_) progress.dead_before = dead_letters_->stored(p.at());
    }
  }
  bool has_lost_partition() const {
    return std::ranges::any_of(progress_, [&](auto& p) { return !context_.input.find(p.first); });
  }
  /// Returns the offset below which all records are delivered or filtered out, as far as is known.
  Offset passed(int id) const {
    const ConsumedPartition* const p = sink_.subscription.find(id);
    return p != nullptr && p->caught_up ? p->position() : Offset(0);
  }

  bool is_full() const { return bytes_ >= store_->batch_bytes; }
  bool no_record_follows() const {
    return is_ending_ || is_full() || context_.input.ended() ||
           (!context_.rules.follows && !context_.input.has_records());
  }
  bool has_work() const { return !idle() && (!holds_failures_ || no_record_follows()); }
  std::int64_t wait_ms() const {
    const bool leaves = std::ranges::any_of(progress_, [&](const auto& p) {
      return context_.input.find(p.first).value_or(ProgramInput::Status()).revoking;
    });
    const bool hurries = leaves || is_draining_ || is_full() || context_.input.ended();
    const std::int64_t pause =
        (context_.rules.follows ? options_.commit_linger_ms.value_or(store_->pause_ms) : 0) +
        (context_.input.has_records() ? kSlowBatchMs : 0);
    return std::max(retry_.due_ms(), hurries ? 0 : written_ms_ + pause) - steady_ms();
  }

  bool skips() const { return options_.bad_records.skips(RecordFault::kTransform); }
  bool stops_at_bad_records() const {
    return options_.bad_records.stops(RecordFault::kTransform) ||
           (skips() && options_.bad_records.strict);
  }
  bool stops(const Error& error) const { return !is_bad_record(error) || stops_at_bad_records(); }

  Batch next_batch() {
    const Batch batch = completable_entries();
    const std::size_t count = listable_entries(batch.count);
    return count < batch.count ? Batch{count} : batch;
  }
  /// Returns how many of the first `count` entries have no more dead letters than a commit can
  /// list.
  std::size_t listable_entries(std::size_t count) {
    if (!dead_letters_ || skips()) return count;
    std::map<int, DeadLetterWord> words;
    for (std::size_t index = 0; index < count; ++index) {
      const Entry& entry = entries_[index];
      if (entry.item || entry.is_saved()) continue;
      const auto room = dead_letters_->room();
      if (room && !words[entry.progress->id].add(entry.offset, *room)) return index;
    }
    return count;
  }
  Batch completable_entries() const {
    std::size_t index = 0;
    std::size_t before_failures = 0;
    using enum FailureStreak::Verdict;
    FailureStreak streak(options_.max_failures);
    for (const Entry& entry : entries_) {
      if (entry.is_bad() && stops(entry.item.error())) return {index, Batch::End::kStop};
      const auto verdict = entry.is_bad() ? streak.add(entry.counts) : kRelease;
      if (verdict == kStop) return {before_failures, Batch::End::kMaxFailures};
      if (verdict == kRelease) streak.end();
      ++index;
      if (!streak.holds()) before_failures = index;
    }
    // A full queue can still make room for a record that ends the failures.
    const bool may_end = is_full() && before_failures > 0;
    if (!streak.holds() || (no_record_follows() && !may_end)) return {index};
    return {before_failures, Batch::End::kSomeFailures};
  }

  Result<void> step() {
    follow_assignments();
    is_draining_ = true;
    TRY_ASSIGN(const bool has_marks, starts_ ? starts_->has_marks() : Result<bool>(true));
    if (has_marks && (!results_.accepts() || !results_.empty())) TRY(results_.commit());
    if (!has_marks || !results_.accepts() || !results_.empty()) {
      retry_.pause();
      return {};
    }
    follow_assignments();
    const Batch batch = next_batch();
    if (batch.count > 0 || batch.end == Batch::End::kNothing) return write(batch.count);
    if (batch.end == Batch::End::kStop) return stop_at(entries_.front());
    if (batch.end == Batch::End::kMaxFailures) return send_dead_letters(entries_.size());
    holds_failures_ = true;
    is_draining_ = false;
    return {};
  }

  /// Tries to complete the first `count` entries. If it finds that it cannot, the next step knows
  /// more.
  Result<void> write(std::size_t count) {
    std::vector<Entry*> written;
    std::vector<const StoreItem*> items;
    for (auto& [id, progress] : progress_)
      progress.last = nullptr;
    for (Entry& entry : std::ranges::subrange(entries_.begin(), end_of(count))) {
      entry.progress->last = &entry;
      if (!entry.item || entry.is_saved()) continue;
      written.push_back(&entry);
      items.push_back(&*entry.item);
    }
    const std::vector<PositionMove> moves = moves_of(count == entries_.size());
    if (moves.empty()) return complete(count, moves);

    const std::int64_t streak_max =
        stops_at_bad_records() ? 1 : options_.max_failures.value_or(INT64_MAX);
    auto staged = store_->stage(items, moves, streak_max);
    if (!staged && staged.error().code == Errc::kConflict) return adopt_positions();
    if (!staged) return retry_.after(staged.error());
    retry_.on_success();
    for (auto& [index, why] : staged->refusals)
      written[index]->item = fail(std::move(why));
    if (!staged->is_open) return {};
    const bool is_cut = !staged->refusals.empty() && next_batch().count < count;
    const auto may_commit = is_cut ? Result<bool>(false) : commit_dead_letters(count);
    if (!may_commit || !*may_commit) {
      store_->abandon();
      TRY(may_commit);
      return {};
    }
    if (const auto done = store_->commit(); !done) return retry_.after(done.error());
    return complete(count, moves);
  }
  std::deque<Entry>::iterator end_of(std::size_t count) {
    return entries_.begin() + static_cast<std::ptrdiff_t>(count);
  }

  /// With `is_everything`, the positions also pass the filtered records after the last entries.
  std::vector<PositionMove> moves_of(bool is_everything) const {
    std::vector<PositionMove> out;
    for (const auto& [id, progress] : progress_) {
      StorePosition to = progress.position;
      if (const Entry* const last = progress.last; last != nullptr && !last->is_saved()) {
        to.next = last->offset + 1;
        to.witness = witness_text(last->offset, last->checksum);
      }
      if (is_everything) to.next = std::max(to.next, passed(id));
      if (to.next != progress.saved) out.push_back({progress.saved, std::move(to)});
    }
    return out;
  }

  /// Gives `results_` the bad records among the first `count` entries.
  Result<void> send_dead_letters(std::size_t count) {
    // One that --max-failures holds may never be stored, so it is not listed yet.
    std::vector<const Entry*> held;
    const auto list_added = [&] {
      if (results_.holds_dead_letters() || !dead_letters_) return;
      for (const Entry* entry : std::exchange(held, {}))
        dead_letters_->add(entry->progress->position.at, entry->offset);
    };
    for (Entry& entry : std::ranges::subrange(entries_.begin(), end_of(count))) {
      const bool is_bad = entry.is_bad();
      TRY(is_bad ? send_dead_letter(entry) : results_.end_failure_streak());
      if (is_bad) held.push_back(&entry);
      list_added();
    }
    if (results_.holds_dead_letters()) TRY(results_.end_failure_streak());
    list_added();
    return {};
  }
  Result<void> send_dead_letter(Entry& entry) {
    const int id = entry.progress->id;
    entry.is_dead_letter = true;
    return results_.dead_letter({id,
                                 entry.progress->position.at,
                                 *entry.original,
                                 {.text = entry.item.error().summary(), .counts = entry.counts},
                                 context_.output.position(id)});
  }
  /// Returns false if the group does not take the commit now, or has taken a partition away.
  Result<bool> commit_dead_letters(std::size_t count) {
    if (!options_.dead_letter || skips()) return true;
    TRY(send_dead_letters(count));
    TRY(results_.commit());
    return results_.accepts() && results_.empty() && !has_lost_partition();
  }

  /// Counts and releases the first `count` entries, once the store has made `moves`.
  Result<void> complete(std::size_t count, const std::vector<PositionMove>& moves) {
    for (const Entry& entry : std::ranges::subrange(entries_.begin(), end_of(count))) {
      bytes_ -= entry.bytes;
      if (entry.item) {
        ++entry.progress->stored;
      } else if (entry.is_dead_letter) {
        continue;
      } else if (skips()) {
        TRY(skip(entry));
      } else {
        context_.input.give_back(1);  // The partition's last owner has dealt with it.
      }
    }
    std::map<TopicPartition, const StorePosition*> moved;
    for (const PositionMove& move : moves)
      moved[move.to.at] = &move.to;
    for (auto& [id, progress] : progress_) {
      if (const auto found = moved.find(progress.position.at); found != moved.end()) {
        progress.position = *found->second;
        progress.saved = progress.position.next;
      }
      if (dead_letters_) dead_letters_->advance(progress.position.at, progress.saved);
      if (progress.last != nullptr)
        results_.complete(id, progress.position.at, progress.last->offset + 1,
                          std::exchange(progress.stored, 0));
    }
    entries_.erase(entries_.begin(), end_of(count));
    is_draining_ = !entries_.empty();
    written_ms_ = steady_ms();
    if (count > 0) context_.input.on_activity();
    return {};
  }

  /// Takes over the positions of a write in doubt that has succeeded, or of another worker.
  Result<void> adopt_positions() {
    const auto saved = starts_->read_own();
    if (!saved) return retry_.after(saved.error());
    for (auto& [id, progress] : progress_) {
      const TopicPartition& at = progress.position.at;
      const auto now = saved->find(at);
      if (now == saved->end() || now->second.next < progress.saved ||
          now->second.topic_id != progress.position.topic_id)
        return fail(
            Errc::kConflict,
            fmt::format("{}: the position of {}-{} has gone back or is lost, as after a restore",
                        options_.positions_flag(), at.topic, at.partition.value()),
            {"run the command again"});
      progress.saved = now->second.next;
      if (progress.saved >= progress.position.next) progress.position = now->second;
    }
    return {};
  }

  InputPlace place_of(const Entry& entry) const {
    return context_.input.place(entry.progress->position.at, entry.offset);
  }
  Result<void> skip(const Entry& entry) {
    return context_.counters().skip(RecordCounters::Cause::kBadInput,
                                    entry.item.error().at(place_of(entry).text()));
  }
  Result<void> stop_at(const Entry& entry) {
    const InputPlace place = place_of(entry);
    Error error = entry.item.error().at(place.text());
    if (!is_bad_record(error)) return fail(error);
    if (skips()) TRY(skip(entry));  // That fails under --strict.
    error.context += "; " + place.uncommitted();
    if (is_expression_fault(error)) return fail(error);
    return fail(
        error.with_hint(dead_letter_hint(context_.rules, place.at))
            .with_hint(std::string(options_.bad_records.skip_hint(RecordFault::kTransform))));
  }

  RunnerContext& context_;
  SinkContext& sink_;
  const JobOptions& options_ = context_.rules.options;
  const std::unique_ptr<RecordStore> store_;
  ResultTransaction results_{context_};
  StoreRetry retry_{context_};
  std::optional<StoreStarts> starts_;  ///< It is unset with --dry-run.
  std::optional<DeadLetterList> dead_letters_;
  Result<void> status_;
  std::map<int, Progress> progress_;
  std::deque<Entry> entries_;
  std::size_t bytes_ = 0;
  bool is_draining_ = false;     ///< The entries are written without waiting for --linger.
  bool holds_failures_ = false;  ///< All entries are Batch::End::kSomeFailures.
  bool is_ending_ = false;
  std::int64_t written_ms_ = steady_ms();
};

}  // namespace

Result<std::unique_ptr<Sink>> make_store_sink(SinkContext& context, Backend& backend) {
  TRY_ASSIGN(std::unique_ptr<RecordStore> store,
             context.options.group.to_file ? open_file_store(context) : open_table_store(context));
  if (context.engine.dry_run) {
    TRY_ASSIGN(store, open_preview_store(std::move(store), *context.engine.dry_run));
  }
  return make_runner_sink(context, backend, nullptr, [&](RunnerContext& runner) {
    return std::make_unique<StoreRunner>(runner, context, backend, std::move(store));
  });
}

}  // namespace spool
