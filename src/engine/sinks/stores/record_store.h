#pragma once
/// The targets of `consume --to-table` and `--to-file`. A store saves a batch of records together
/// with the positions after it, all or nothing. Its positions override the offsets that the job
/// has committed to its group, but not those of a reset.

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "engine/sources/topics/sink.h"

namespace spool {

class DryRun;
struct HeldRecord;

/// One record, as a store holds it until its batch is written.
struct StoreItem {
  std::string name;  ///< This is the path of its file, or for a table the key of its record.
  std::string text;  ///< This is what goes into the file, or rows as JSON.
  TimestampMs timestamp;
  bool has_key = false;
  bool is_tombstone = false;
  bool is_new = false;       ///< Its row must not exist yet, as that of a first total.
  bool is_captured = false;  ///< It comes from `produce --from-table`.
  bool is_whole = false;     ///< Its row clears those columns of spool that it lacks.
  bool is_version = false;   ///< It replaces its key's earlier record, so it must not be appended.
  std::vector<std::string> json_nulls = {};     ///< These are the values of kJsonNullHeader.
  std::vector<std::string> json_strings = {};   ///< These are the values of kJsonStringHeader.
  std::shared_ptr<const HeldRecord> held = {};  ///< for a program that runs once it has its state
};
using StoreItems = std::span<const StoreItem* const>;

/// How far one group has stored one partition.
struct StorePosition {
  std::string job;
  TopicPartition at;
  Offset next;
  std::string topic_id;   ///< It is "-" if the topic has none.
  std::string witness;    ///< OFFSET:CHECKSUM of the last record. The checksum may be "-".
  bool appended = false;  ///< Its records would double if they were stored again.
};

/// Takes effect only if the store still has `from`, so no two runs can save the same records.
struct PositionMove {
  std::optional<Offset> from;
  StorePosition to;
};
using PositionMoves = std::span<const PositionMove>;

struct StagedBatch {
  /// The items that are left out, by their index, with the reasons.
  std::vector<std::pair<std::size_t, Error>> refusals;
  /// If false, the store has given the batch up after its last refusal.
  bool is_open = true;
};

/// What a job with a state makes of a batch.
struct DerivedBatch {
  /// If there are any, the batch is given up, because its other items saw a state without them.
  std::vector<std::pair<std::size_t, Error>> refusals;
  std::vector<StoreItem> rows;
  std::vector<std::size_t> sources;  ///< Each row has the index of its item, unless it is a total.
};

/// Errors say what the caller does next:
/// - Errc::kConflict from stage(): a position is not the expected one.
/// - Errc::kTimeout: the store is busy.
/// - Errc::kUnreachable: it is down. After commit(), the batch may or may not be saved.
///
/// Other errors are final. No error leaves a batch open.
class RecordStore {
 public:
  virtual ~RecordStore() = default;

  /// Returns the positions of all groups that fill this target. It also sets `name`.
  [[nodiscard]] virtual Result<std::vector<StorePosition>> positions() = 0;
  /// If the target is empty, clears what the positions say about its contents. With `forgets`, it
  /// deletes the positions of all groups instead.
  [[nodiscard]] virtual Result<void> notice_if_empty(bool forgets) = 0;
  /// Gives the positions and the state of the deleted group `original` to this job, which has none.
  [[nodiscard]] virtual Result<void> take_over(const std::string& /*original*/) { return {}; }
  /// Returns how to give this target the positions and the state that it had under a `former` name,
  /// or an empty string if it cannot have been renamed.
  [[nodiscard]] virtual std::string renamed_hint(std::string_view /*former*/) const { return {}; }
  /// Fails if the target has been recreated since the job's positions were saved, and is empty.
  [[nodiscard]] virtual Result<void> check_not_recreated() { return {}; }

  /// `results` are those of --jq, or null. Errc::kInvalid means a bad record.
  [[nodiscard]] virtual Result<StoreItem> prepare(const RecordContext& record,
                                                  const JsonResults* results) = 0;
  /// Writes a batch so that no reader sees it yet. It gives up once it has refused `streak_max`
  /// items in a row. If the batch is open, call commit() or abandon() next.
  [[nodiscard]] virtual Result<StagedBatch> stage(StoreItems items, PositionMoves moves,
                                                  std::int64_t streak_max) = 0;
  [[nodiscard]] virtual Result<void> commit() = 0;
  virtual void abandon() = 0;

  /// For --dry-run, in place of positions(). It reads what preview() needs, and changes nothing.
  [[nodiscard]] virtual Result<void> inspect() = 0;
  /// Returns what preview() is to print in place of the items, unless that is the items themselves.
  [[nodiscard]] virtual Result<std::optional<DerivedBatch>> derive(StoreItems /*items*/) {
    return std::nullopt;
  }
  /// Checks an item as far as that needs no write, and prints it unless `out` is null.
  [[nodiscard]] virtual Result<void> preview(const StoreItem& item, DryRun* out) = 0;

  std::string name;  ///< This is the table with its schema, or the absolute pattern of the paths.
  std::size_t batch_bytes = 0;  ///< A batch is written once it takes this much memory.
  std::int64_t pause_ms = 0;    ///< With -f, this is the default time between two batches.
  bool has_totals = false;
  /// It is set while stage() saves the positions of a reset, which accepts an edit of the job.
  bool is_reset = false;
};

/// These only check the options, and write nothing. The store borrows `context`.
[[nodiscard]] Result<std::unique_ptr<RecordStore>> open_table_store(SinkContext& context);
[[nodiscard]] Result<std::unique_ptr<RecordStore>> open_file_store(const SinkContext& context);
/// Returns a store that prints to `out` what `target` would store.
[[nodiscard]] Result<std::unique_ptr<RecordStore>> open_preview_store(
    std::unique_ptr<RecordStore> target, DryRun& out);

}  // namespace spool
