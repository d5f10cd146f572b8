#pragma once
/// Keeps `spool produce --cursor-from --jq` from storing a result twice. A record that no cursor
/// value follows, such as the last page of an API, is fetched again by the next run. Its text may
/// have changed by then, so the hashes of its results are saved with the cursor.
///
/// Each saved result causes one equal result to be dropped, in the next run's records up to the
/// first that moves the cursor. If a page had the item 4, and now has 4 and 5, only 5 is stored.

#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

#include "base/ids.h"

namespace spool {

/// The hashes of a record's text and of its results.
struct RecordResults {
  std::uint64_t text = 0;  ///< It is 0 for results that a run has not printed again.
  std::vector<std::uint64_t> results = {};
};
/// It is nullopt if there were too many to keep.
using SavedResults = std::optional<std::vector<RecordResults>>;

/// Serves one run at a time, on one thread. The loader announces each record, and the runner of
/// --jq asks about it later, because the records wait in a queue between them.
class RefetchedResults {
 public:
  /// What the loader knows of a record.
  struct Input {
    std::uint64_t text = 0;
    bool has_value = false;
    bool follows_move = false;  ///< An earlier record of the run has moved the cursor.
    std::int64_t moves = 0;     ///< So often the cursor has moved, including at this record.
  };

  /// Begins a run, with the results that were saved with its cursor.
  void begin(const SavedResults& saved);
  /// Notes a record that is dropped for its text, so that its results cannot drop others.
  void on_repeat(std::uint64_t text);
  /// Notes the record that gets `offset` in the runner's queue.
  void announce(Offset offset, const Input& input);

  /// Moves on to the record at `offset`, and returns whether the next two calls must follow.
  [[nodiscard]] bool select(Offset offset);
  /// Removes from `indexes`, which point into the record's `results`, those that are stored.
  void drop_stored(std::span<const std::uint64_t> results, std::vector<std::size_t>& indexes) const;
  /// Notes that all of the record's `results` are dealt with. That is not so for a dead letter.
  void remember(std::span<const std::uint64_t> results);

  /// Returns what to save with a cursor that has moved `moves` times. The runner must be idle.
  [[nodiscard]] SavedResults state(std::int64_t moves) const;
  /// Removes from `ties` the saved texts that have not come again. Their results still count, and a
  /// page with a field that changes at each call would otherwise add a tie at each run.
  void forget_replaced(std::vector<std::uint64_t>& ties) const;

 private:
  /// Returns whether a saved result was left to match this one.
  bool take(std::uint64_t result);
  void keep(RecordResults record);

  std::deque<std::pair<Offset, Input>> queued_;
  /// The results of the saved records that this run has not repeated, by their text.
  std::unordered_multimap<std::uint64_t, std::vector<std::uint64_t>> unrepeated_;
  std::unordered_map<std::uint64_t, std::size_t> unmatched_;  ///< How often each result is left.
  SavedResults kept_;  ///< The records without a value since the cursor last moved.
  std::size_t kept_hashes_ = 0;
  std::int64_t kept_moves_ = 0;  ///< The Input::moves of those records.
};

}  // namespace spool
