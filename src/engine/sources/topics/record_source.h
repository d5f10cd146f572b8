#pragma once
/// Chooses the next record for consume and replay. It reads the partitions in turns, unless a merge
/// by timestamp is under way. A job that mixes partitions needs that merge, because otherwise a
/// stale record could be the last one of its key. After a merge, the source restores the ranges
/// that it has changed, and goes on in turns. At the end of the ranges, it reads on if compaction
/// may have removed keys.

#include <algorithm>
#include <functional>
#include <list>
#include <optional>
#include <unordered_set>
#include <vector>

#include "base/check.h"
#include "engine/sources/topics/backlog.h"
#include "engine/sources/topics/compaction_race_check.h"
#include "engine/sources/topics/follow_end.h"
#include "engine/sources/topics/read_turn.h"

namespace spool {

/// `Reader` is the command's own kind of PartitionReader. The source borrows its arguments, and is
/// not thread-safe. The list may change only between rounds, and in Owner::on_deleted().
template <class Reader>
class RecordSource {
 public:
  using Readers = std::vector<Reader*>;

  /// Says what only the command knows of its partitions, and hears what the source has done.
  class Owner {
   public:
    virtual ~Owner() = default;
    /// Returns whether the partition should get a turn now.
    [[nodiscard]] virtual bool is_readable(const Reader& reader) const = 0;
    /// Returns whether every range is read, so that the source may look for compacted keys.
    [[nodiscard]] virtual bool all_finished() const = 0;
    /// Takes those out of `waiting` that are merged with each other next.
    [[nodiscard]] virtual Readers take_next_merge(Readers& waiting) {
      return std::exchange(waiting, {});
    }

    /// Prepares a turn, before its first read.
    [[nodiscard]] virtual Result<void> begin_turn(Reader& /*reader*/) { return {}; }
    /// Hears of the first record of each turn, and of each round of a merge.
    virtual void on_input(Reader& /*reader*/) {}
    /// Ends a turn. `is_drained` says that the reader has no further record for now. Returns false
    /// to end the round too.
    [[nodiscard]] virtual bool end_turn(Reader& reader, bool is_drained) = 0;
    /// Returns whether a merged reader is still where the merge has left it.
    [[nodiscard]] virtual bool is_still_merged(const Reader& /*reader*/) const { return true; }
    /// Hears that a merge has given a reader back, closed, and with its position() at the first
    /// record that next() has not returned.
    virtual void on_unmerged(Reader& reader) = 0;
    /// Opens a reader for turns at its position(), after a merge or a change of its range.
    [[nodiscard]] virtual Result<void> reopen(Reader& reader) = 0;
    /// Succeeds if the command goes on without the topic. The round then ends.
    [[nodiscard]] virtual Result<void> on_deleted(const std::string& topic, const Error& error) = 0;
  };

  /// A turn ends with the batch in which it reaches `turn_bytes`.
  RecordSource(std::list<Reader>& readers, Owner& owner, Consumer& consumer,
               const FollowEnd& follow_end, std::int64_t turn_bytes)
      : readers_(readers),
        owner_(owner),
        consumer_(consumer),
        follow_end_(follow_end),
        turn_{readers.end(), turn_bytes} {}

  /// Merges the readers from their `start` to their `end`. next() waits for their records.
  void merge_ranges(Readers readers, TimeMerge::Order order) {
    begin_merges(std::move(readers), std::move(order), Access::kMerged);
  }
  /// Merges the backlog of open readers. next() never waits for long, so that the caller can commit
  /// and take part in rebalances.
  void merge_backlog(Readers readers, TimeMerge::TimeOf time_of = {}) {
    begin_merges(std::move(readers), {.time_of = std::move(time_of)}, Access::kBacklog);
  }
  /// Ends the current merge early, if there is one.
  [[nodiscard]] Result<void> end_merge();
  /// Makes the source read on where compaction may have removed keys, by merge_ranges() if `order`
  /// is given. Call it before the first record.
  void watch_compaction(CompactionRaceCheck race, const RecordCounters& counters,
                        std::optional<TimeMerge::Order> order);

  /// Returns the reader that stands at the next record. Returns null at the end of a round, which
  /// in a merge is after a few megabytes, or if a record is still on its way. The caller then does
  /// its periodic work, and waits unless has_news().
  [[nodiscard, gnu::always_inline]] Result<Reader*> next() {
    if (phase_ != Phase::kInTurn) return merge_ ? next_merged() : next_in_round();
    return read_in_turn();
  }
  /// Ends the turn of the last record early.
  void end_turn() { leave_turn(/*is_drained=*/false); }
  /// Lets `read` go on with the turn of the last record, and with later turns. It must leave the
  /// turn at the partition that has caused its error.
  [[nodiscard]] Result<void> lend_turn(const std::function<Result<void>(ReadTurn<Reader>&)>& read);
  /// Makes the next call of next() end the round. No turn may be under way.
  void end_round() { turn_.at = readers_.end(); }

  [[nodiscard]] bool is_merging() const { return merge_.has_value(); }
  [[nodiscard]] bool is_merging_backlog() const { return merge_ && access_ == Access::kBacklog; }
  /// Returns whether the merge waits for a record that is on its way.
  [[nodiscard]] bool is_stalled() const { return merge_ && merge_->awaited() != nullptr; }
  /// Returns whether the last merged record is one that TimeMerge::Order::matches accepts.
  [[nodiscard]] bool at_match() const { return merge_->at_match(); }
  /// Returns whether next() may find a record without a wait.
  [[nodiscard]] bool has_news() const {
    if (merge_) return !is_stalled();
    return std::ranges::any_of(readers_, [this](const Reader& r) { return owner_.is_readable(r); });
  }

 private:
  enum class Phase : std::uint8_t { kBetweenRounds, kBetweenTurns, kInTurn };
  static constexpr std::int64_t kMergeRoundBytes = std::int64_t{4} << 20;
  /// A merged record counts as this much more than its value.
  static constexpr std::int64_t kMergedRecordBytes = 128;
  static constexpr std::int64_t kLeaderCheckMs = 1000;

  /// Returns true if the reader of the current turn has moved to another record of that turn.
  [[nodiscard, gnu::always_inline]] Result<bool> advance_in_turn() {
    Reader& reader = *turn_.at;
    const bool has_time = reader.bytes() < turn_end_ || !reader.between_batches();
    auto got = has_time ? reader.next() : Result<bool>(false);
    if (got == false) leave_turn(/*is_drained=*/has_time);
    return got;
  }
  [[nodiscard, gnu::always_inline]] Result<Reader*> read_in_turn() {
    const auto got = advance_in_turn();
    if (!got) return handle_error(turn_.at->at().topic, got.error());
    return *got ? &*turn_.at : next_in_round();
  }
  void leave_turn(bool is_drained);
  [[nodiscard]] Result<Reader*> next_in_round();
  [[nodiscard]] Result<Reader*> next_merged();
  [[nodiscard]] Result<Reader*> handle_error(std::string topic, const Error& error);
  [[nodiscard]] Result<Reader*> finish_round();
  void begin_merges(Readers readers, TimeMerge::Order order, Access access);
  void begin_next_merge();

  std::list<Reader>& readers_;
  Owner& owner_;
  Consumer& consumer_;
  const FollowEnd& follow_end_;

  Phase phase_ = Phase::kBetweenRounds;
  ReadTurn<Reader> turn_;
  std::int64_t turn_end_ = 0;  ///< The turn is over once PartitionReader::bytes() reaches this.

  std::optional<TimeMerge> merge_;
  TimeMerge::Order order_;
  Access access_ = Access::kMerged;
  Readers waiting_;                       ///< These are left for later merges.
  std::vector<PartitionReader*> merged_;  ///< The merge reads these.
  /// The merge has changed the ranges of these. Those of a deleted topic no longer exist.
  std::unordered_set<const PartitionReader*> changed_;
  std::int64_t round_bytes_ = 0;
  std::int64_t next_leader_check_ms_ = 0;

  std::optional<CompactionRaceCheck> compaction_race_;
  const RecordCounters* counters_ = nullptr;
  std::optional<TimeMerge::Order> read_on_order_;
};

template <class Reader>
void RecordSource<Reader>::leave_turn(bool is_drained) {
  const bool goes_on = owner_.end_turn(*turn_.at, is_drained);
  turn_.advance(readers_.size());
  phase_ = Phase::kBetweenTurns;
  if (!goes_on) end_round();
}

template <class Reader>
Result<Reader*> RecordSource<Reader>::next_in_round() {
  if (phase_ == Phase::kBetweenRounds) turn_ = {readers_.begin(), turn_.bytes};
  while (turn_.at != readers_.end()) {
    Reader& reader = *turn_.at;
    if (!owner_.is_readable(reader)) {
      turn_.skip();
      continue;
    }
    TRY(owner_.begin_turn(reader));
    phase_ = Phase::kInTurn;
    turn_end_ = reader.bytes() + turn_.left;
    const auto got = advance_in_turn();
    if (!got) return handle_error(reader.at().topic, got.error());
    if (!*got) continue;
    owner_.on_input(reader);
    return &reader;
  }
  return finish_round();
}

template <class Reader>
Result<void> RecordSource<Reader>::lend_turn(
    const std::function<Result<void>(ReadTurn<Reader>&)>& read) {
  turn_.left = turn_end_ - turn_.at->bytes();
  phase_ = Phase::kBetweenTurns;
  const auto done = read(turn_);
  if (done || done.error().code != Errc::kDeleted) return done;
  const std::string topic = turn_.at->at().topic;
  end_round();
  return owner_.on_deleted(topic, done.error());
}

template <class Reader>
Result<Reader*> RecordSource<Reader>::handle_error(std::string topic, const Error& error) {
  if (error.code != Errc::kDeleted || (merge_ && access_ != Access::kBacklog)) return fail(error);
  phase_ = Phase::kBetweenRounds;
  TRY(owner_.on_deleted(topic, error));
  return finish_round();
}

template <class Reader>
Result<Reader*> RecordSource<Reader>::finish_round() {
  phase_ = Phase::kBetweenRounds;
  round_bytes_ = 0;
  while (!merge_ && compaction_race_ && compaction_race_->is_open() && owner_.all_finished()) {
    TRY_ASSIGN(const auto extended, compaction_race_->read_on(*counters_));
    Readers readers;
    for (PartitionReader* const reader : extended)
      readers.push_back(static_cast<Reader*>(reader));
    if (read_on_order_) {
      merge_ranges(std::move(readers), *read_on_order_);
      continue;
    }
    for (Reader* const reader : readers)
      TRY(owner_.reopen(*reader));
  }
  return nullptr;
}

template <class Reader>
void RecordSource<Reader>::watch_compaction(CompactionRaceCheck race,
                                            const RecordCounters& counters,
                                            std::optional<TimeMerge::Order> order) {
  compaction_race_.emplace(std::move(race));
  for (Reader& reader : readers_)
    compaction_race_->add(reader);
  counters_ = &counters;
  read_on_order_ = std::move(order);
}

template <class Reader>
void RecordSource<Reader>::begin_merges(Readers readers, TimeMerge::Order order, Access access) {
  CHECK(!merge_ && phase_ == Phase::kBetweenRounds);
  waiting_ = std::move(readers);
  order_ = std::move(order);
  access_ = access;
  begin_next_merge();
}

template <class Reader>
void RecordSource<Reader>::begin_next_merge() {
  while (!merge_ && !waiting_.empty()) {
    const Readers readers = owner_.take_next_merge(waiting_);
    merged_.assign(readers.begin(), readers.end());
    if (access_ == Access::kBacklog) {
      if (!has_several_backlogs(merged_)) continue;
      bound_backlogs(merged_);
    }
    changed_ = {merged_.begin(), merged_.end()};
    merge_.emplace(merged_, order_, access_);
    round_bytes_ = next_leader_check_ms_ = 0;
  }
}

template <class Reader>
Result<void> RecordSource<Reader>::end_merge() {
  if (!merge_) return {};
  for (Reader& reader : readers_) {
    if (!changed_.contains(&reader)) continue;
    if (owner_.is_still_merged(reader)) {
      merge_->remove(reader);
      owner_.on_unmerged(reader);
    }
    if (follow_end_.follows()) reader.end = kNoLimit;
    TRY(owner_.reopen(reader));
  }
  merge_.reset();
  begin_next_merge();
  return {};
}

template <class Reader>
Result<Reader*> RecordSource<Reader>::next_merged() {
  if (round_bytes_ >= kMergeRoundBytes) return finish_round();
  const auto next = merge_->next();
  if (!next) return handle_error(merge_->failed().at().topic, next.error());
  if (auto* const reader = static_cast<Reader*>(*next)) {
    if (round_bytes_ == 0) owner_.on_input(*reader);
    round_bytes_ += kMergedRecordBytes + std::ssize(reader->record().value.value_or(""));
    return reader;
  }
  if (!is_stalled()) {
    TRY(end_merge());
  } else if (steady_ms() >= next_leader_check_ms_) {
    drop_leaderless(consumer_, *merge_, merged_);
    next_leader_check_ms_ = steady_ms() + kLeaderCheckMs;
  }
  return finish_round();
}

}  // namespace spool
