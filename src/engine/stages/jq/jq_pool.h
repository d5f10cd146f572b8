#pragma once
/// Evaluates --jq on a thread pool, when its results are stored in a topic. JqRunner adds records,
/// and gets them back in the same order, usually with their results. A thread evaluates a piece at
/// a time: a group of consecutive records.
///
/// A record comes back unevaluated if:
/// - it is a tombstone;
/// - the query fails on it, or on an earlier record of its piece;
/// - the results grow too large; or
/// - a field name in the query looks mistyped.
///
/// The runner then evaluates the record itself, so errors, warnings and dead letters have one code
/// path. The runner uses no pool if a schema has already parsed the records.

#include <functional>
#include <memory>
#include <span>
#include <unordered_map>
#include <vector>

#include "engine/stages/core/program_input.h"
#include "format/jq/json_query.h"
#include "format/parsed_record.h"
#include "runtime/crew.h"

namespace spool {

/// Refers to the results of one record, and is valid only during the call that receives it.
struct Evaluated {
  const JsonResults* results = nullptr;  ///< It is null if the record has yet to be evaluated.
  /// These entries of `results` belong to this record.
  std::span<const JsonResults::Entry> entries = {};
  bool matches = true;  ///< It is false if --where has rejected the record.
};

/// Only one thread may use the pool. `on_record` is called on that thread, from within add() and
/// drain(). Destroying the pool drops the records that it still has.
class JqPool {
 public:
  /// The approximate size of a piece. A record that is passed to add() must be smaller.
  static constexpr std::size_t kPieceBytes = std::size_t{16} << 10;
  using OnRecord = std::function<void(const InputRecord&, const Evaluated&)>;
  enum class Outcome : std::uint8_t { kResults, kFiltered, kFailed };
  /// Replaces the results by those of a record. Several threads call it at once.
  using Evaluate = std::function<Outcome(const JsonInput&, JsonResults&)>;

  JqPool(Evaluate evaluate, OnRecord on_record);
  /// Evaluates `query` for the records that match all of `where`, which it borrows.
  JqPool(std::span<const JsonQuery> where, const JsonQuery& query, OnRecord on_record);
  ~JqPool();
  JqPool(const JqPool&) = delete;
  JqPool& operator=(const JqPool&) = delete;

  /// Returns whether the next record should be added: the job is large enough for threads, there is
  /// another core, and the record fits a piece. Call it once for each record.
  [[nodiscard]] bool pays_off(const RecordView& record) {
    // Fewer records are not worth a thread.
    constexpr std::int64_t kUnpooledRecords = 1000;
    if (++records_seen_ <= kUnpooledRecords) return false;
    if (threads_ == 0) threads_ = Crew::default_size();
    return threads_ > 1 && content_bytes(record.key, record.value, *record.headers) < kPieceBytes;
  }
  /// Copies a record that no schema has decoded. If more than four pieces for each thread are
  /// queued, it first waits for the oldest, and passes its records to `on_record`.
  void add(const InputRecord& record);
  /// Waits for all records, helping to evaluate them, and passes them to `on_record`.
  void drain();
  /// Returns whether every record has been passed to `on_record`.
  [[nodiscard]] bool empty() const { return !open_ && submitted_ == 0; }

 private:
  using Sources = std::unordered_map<int, TopicPartition>;
  struct Piece;
  class Queue;
  void submit();
  void deliver_oldest();

  const OnRecord on_record_;
  Sources sources_;  ///< This names the partitions of the pieces' records, by their ids.
  const Sources::value_type* last_source_ = nullptr;
  const std::shared_ptr<Queue> queue_;
  std::int64_t records_seen_ = 0;
  std::size_t threads_ = 0;      ///< It is 0 until it is needed.
  std::size_t submitted_ = 0;    ///< So many pieces are in the queue.
  std::unique_ptr<Piece> open_;  ///< This piece is being filled, and is not in the queue yet.
  std::vector<std::unique_ptr<Piece>> spare_;  ///< These empty pieces are kept for their memory.
  Crew crew_;
};

}  // namespace spool
