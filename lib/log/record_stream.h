#pragma once
/// The records of a partition from an offset on, one by one: what a consumer sees. Batches are
/// decompressed, aborted transactions and markers left out.

#include <optional>
#include <vector>

#include "log/cursor.h"
#include "log/transactions.h"
#include "record/batch_run.h"

namespace spool {

/// Not thread-safe; takes no lock.
class RecordStream {
 public:
  struct Options {
    bool read_committed = true;
    bool control = false;  ///< markers are records too
    std::size_t chunk_bytes = std::size_t{1} << 18;
    Executor* executor = nullptr;  ///< reads ahead; must outlive the stream
    /// Where a transaction may be open that began before the stream does: like what is behind it,
    /// the stream's records wait for its end.
    std::optional<Offset> open_from = {};
  };
  RecordStream(const LogEnv& env, const PartitionPlace& place, Offset from, const Options& options);

  enum class Step {
    kRecord,     ///< record() is the next one
    kEnd,        ///< nothing more for now
    kUndecided,  ///< a transaction without an end begins at position(): nothing more until it has
                 ///< one
  };
  /// Errc::kCorrupt at damage, of the log or of a batch's content: skip_damage() goes on behind it.
  /// Errc::kDeleted.
  [[nodiscard]] Result<Step> next();

  /// What is left of the records of the batch at hand, for callers that want all of them and
  /// nothing but their values; or nullptr. next() goes on behind it, and finds what was malformed
  /// in it.
  [[nodiscard]] RecordIterator* rest_of_batch() { return records_ ? &*records_ : nullptr; }

  /// Between batches: moves the next ones below `end` into an empty run. It stops before whatever
  /// next() has to deal with: an error, a loss, an open transaction or a part of a batch.
  void next_run(Offset end, BatchRun& run);

  /// Whether the records of the batch at hand are all given out.
  [[nodiscard]] bool between_batches() const { return !records_ || records_->left() == 0; }
  /// Between batches: gives file and memory back until the next call of next().
  void park();

  /// Valid until the next call.
  [[nodiscard]] const RecordView& record() const { return *record_; }
  [[nodiscard]] const BatchHeader& batch() const { return cursor_.batch().header; }
  /// Everything below was given out or left out.
  [[nodiscard]] Offset position() const {
    const bool all_given = records_ && records_->left() == 0 && records_->ok();
    return all_given ? std::max(position_, batch().next_offset()) : position_;
  }
  void skip_damage();
  /// As Cursor::ended_unrecovered().
  [[nodiscard]] bool ended_unrecovered() const { return cursor_.ended_unrecovered(); }
  [[nodiscard]] std::int64_t take_gone() { return cursor_.take_gone(); }
  /// Bytes of batches read so far.
  [[nodiscard]] std::int64_t bytes() const { return bytes_; }
  /// The size of the last batch that was decompressed.
  [[nodiscard]] std::size_t decompressed_bytes() const { return scratch_.size(); }

 private:
  [[nodiscard]] Result<TransactionFilter::Verdict> verdict(const BatchHeader& header);
  [[nodiscard]] bool add_to_run(const BatchHeader& header, Offset end, BatchRun& run);
  void read_unverified(Offset end, BatchRun& run);
  [[nodiscard]] Result<std::optional<Step>> open_batch();
  [[nodiscard]] Unexpected bad_content(const Error& why);
  [[nodiscard]] bool leave_batch();

  const Options options_;
  Cursor cursor_;
  TransactionFilter filter_;
  Decompressor decompressor_;
  Buffer scratch_;
  std::optional<RecordIterator> records_;
  const RecordView* record_ = nullptr;
  Offset position_;
  std::optional<Error> failure_;  ///< that next_run() has met, for next()
  bool held_ = false;             ///< the cursor's batch is undecided and still to be given out
  bool bad_content_ = false;      ///< the damage is within a batch, which the cursor has passed
  std::int64_t bytes_ = 0;
};

}  // namespace spool
