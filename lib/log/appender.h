#pragma once
/// Appends batches to one partition, among other processes that do the same.
///
/// Per append, under the partition's append byte: is the file still what the path names, did
/// somebody roll, are size and last batch as remembered (else: look at what is new); then one
/// write. The byte is given back before any sync, so that writers share syncs. Who ends a segment
/// removes what is beyond the topic's retention (retention.h), and says that there is something to
/// compact (LogEnv::compact_later); that never fails an append.
///
/// States: fresh (nothing opened) -> open -> failed. A failed write of a batch cuts the file back
/// to the last whole batch and goes to fresh; a failed sync, or a cut that fails, goes to failed,
/// which is for ever.

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>

#include "base/result.h"
#include "log/deletion/retention.h"
#include "log/place.h"
#include "log/recover.h"
#include "log/segment_indexes.h"
#include "log/state_file.h"
#include "log/transactions.h"

namespace spool {

/// The file of a partition folder that says whose it is.
inline constexpr const char* kMetadataFile = "partition.metadata";

/// Exists while a compaction or offload that was started in the background has not ended.
inline constexpr const char* kUpkeepDueFile = "spool.due";

/// The topic id in a partition folder's partition.metadata; nullopt when there is no such file or
/// line.
[[nodiscard]] Result<std::optional<Uuid>> read_topic_id(Fs& fs, const std::string& dir);
/// What is to be said of a place whose folder has another topic id: Errc::kDeleted when the topic
/// was made again, Errc::kConflict when the folder came from elsewhere.
[[nodiscard]] Error other_topic_id(const PartitionPlace& place, const Uuid& found);

/// One thread may append while another one syncs; all other uses are one at a time.
class Appender {
 public:
  Appender(const LogEnv& env, PartitionPlace place) : env_(env), place_(std::move(place)) {}

  struct Appended {
    Offset base;
    Offset last;
  };

  /// Opens the partition (made when it is ours and missing, durably), recovers what others left.
  /// Waits for the append byte. append() does it too when it was not done.
  [[nodiscard]] Result<void> open();
  /// Makes only the empty folder of a missing partition, so that many can share one sync of the log
  /// directory. Call on_root_synced() after that sync. Returns whether the folder is there now.
  [[nodiscard]] bool make_folder();
  void on_root_synced();

  /// Sets base offset, leader epoch and, where the topic wants it, append time of one sealed batch,
  /// and appends it. On return it is written: seen by readers, and there after a kill -9, not yet
  /// after a power cut. On failure nothing of it is left. Errc::kDeleted when the topic was deleted
  /// or made again.
  /// `check` is asked under the append byte, when all that others appended is there to be read; the
  /// batch is written only if it agrees.
  [[nodiscard]] Result<Appended> append(MutableBytes batch,
                                        const std::function<Result<void>()>& check = {});

  /// As append() does for each of `batches`, in one go: other writers wait for all of them. `done`
  /// hears of each when it is written, and must not use this appender. On failure those that it
  /// heard of are appended, the others are not.
  [[nodiscard]] Result<void> append_all(std::span<const MutableBytes> batches,
                                        const std::function<void(const Appended&)>& done);

  /// Appends a whole batch just as it stands, base offset and leader epoch too: for copies, also of
  /// transactions and their markers. The log must end at `end` (Errc::kConflict), and the batch
  /// must not begin below that; an empty log begins with it, another one gets a gap, which its
  /// topic may have from then on. Otherwise as append(). Takes byte `topics` for a first gap.
  [[nodiscard]] Result<Appended> append_as_it_stands(Bytes batch, Offset end);

  /// An empty log that ends below `start` begins there from now on. Durable on return.
  [[nodiscard]] Result<void> begin_at(Offset start);

  /// For a partition that has replicas elsewhere, which agree on who leads: what is appended from
  /// now on has this leader epoch, which must not be below that of any batch here. Durable on
  /// return or, on a full disk, before the next append.
  [[nodiscard]] Result<void> lead(Epoch epoch);
  /// Cuts the log to end at `end`, or before the batch that holds it: what is behind is another
  /// replica's to say, and kept as `spool.cut-OFFSET`. Durable on return, so that a power cut
  /// brings nothing of it back. Takes byte `topics`.
  [[nodiscard]] Result<void> cut_back(Offset end);
  /// Nothing of the log stays, and it begins at `start` from now on, be that below or above where
  /// it was; with `keep` there is a copy, as above. Durable on return; what a crash leaves is the
  /// log's beginning or an empty one. Takes byte `topics`.
  [[nodiscard]] Result<void> begin_anew(Offset start, bool keep);
  /// All below `upto` is the same in all replicas; what is not stays, whatever the retention. For
  /// who appends.
  void agree(Offset upto) { agreed_ = upto; }

  /// Ends the segment that is appended to, where it holds anything: what is in it can be compacted
  /// then. Durable on return.
  [[nodiscard]] Result<void> end_segment();

  /// On return all that was appended before the call is on disk. After a failure (for ever) nothing
  /// is known of what no earlier sync covered: it was cut away again where it was all ours, else
  /// the segment was copied to a new file, which others notice, or the partition is marked so that
  /// the next append of anybody copies it. A sync that fails where append() ends a segment cuts
  /// nothing, for a caller that never syncs has reported what it appended.
  /// Success advances the recovery point, without a second fsync (see state_file.h).
  [[nodiscard]] Result<void> sync();

  static constexpr std::int64_t kMuch = std::int64_t{1} << 20;
  /// Makes the recovery point of the last sync() durable. Leaving it out costs time after a power
  /// cut, never safety. The indexes are synced with it where that spares `least_bytes` of checking;
  /// with `only_then` nothing is done otherwise, provided that spool.synced has that point.
  [[nodiscard]] Result<void> close(std::int64_t least_bytes = kMuch, bool only_then = false);

  /// Closes the files until the next call, which finds them again without reading the log. What is
  /// to be synced must have been. Any thread.
  void park();

  /// Where the log ends; for whoever has called open() or append(), in the thread that appends.
  struct End {
    Offset segment;             ///< base of the segment that is appended to
    std::int64_t position = 0;  ///< in its .log
    Offset next_offset;
    Epoch epoch;  ///< the leader epoch that the next batch gets
  };
  [[nodiscard]] End end() const { return {tail_.base, tail_.size, tail_.next_offset, epoch_}; }

  /// Whether a replica's log was found shorter than this appender left it. Nothing works after
  /// that.
  [[nodiscard]] bool lost_end() const { return lost_end_; }

  [[nodiscard]] const PartitionPlace& place() const { return place_; }
  [[nodiscard]] Offset next_offset() const { return tail_.next_offset; }

 private:
  [[nodiscard]] Result<void> refresh(const DirLocks::ByteLock& byte);
  [[nodiscard]] Result<void> open_again();
  [[nodiscard]] bool unpark();
  [[nodiscard]] Result<bool> follow_others();
  [[nodiscard]] Result<bool> undisturbed();
  [[nodiscard]] Result<void> open_folder();
  [[nodiscard]] Result<void> open_log();
  [[nodiscard]] Result<void> create_folder(bool folder_exists);
  [[nodiscard]] Result<void> create_segment(Offset base);
  [[nodiscard]] Result<void> begin_segment(Offset base);
  [[nodiscard]] Result<void> check_id();
  [[nodiscard]] Result<void> raise_epoch();
  [[nodiscard]] Result<void> drop_empty_epochs(const BatchHeader& header);
  [[nodiscard]] Result<void> cut_files(Offset end, bool keep);
  [[nodiscard]] Result<void> remove_segments_behind(Offset end, bool keep);
  [[nodiscard]] Result<void> cut_segment(Offset end, bool keep);
  [[nodiscard]] Result<void> put_aside(Offset base);
  [[nodiscard]] Result<bool> unchanged();
  [[nodiscard]] Result<bool> state_unchanged();
  [[nodiscard]] Result<bool> epoch_unchanged();
  [[nodiscard]] Result<void> copy_suspects(const PartitionFiles& files);
  [[nodiscard]] Result<void> rewrite_suspects(const PartitionFiles& files);
  [[nodiscard]] Result<void> open_same_life(Offset last);
  [[nodiscard]] Result<void> open_recovering(const PartitionFiles& files, const FileStat& folder);
  [[nodiscard]] Result<void> pass_lost_end(Offset point, bool copied);
  [[nodiscard]] Result<void> adopt_tail(Tail tail, bool take_over);
  [[nodiscard]] bool must_roll(const BatchHeader& header, Offset at) const;
  [[nodiscard]] Result<void> roll(std::int64_t growth, Offset at);
  [[nodiscard]] Result<void> roll_for(const BatchHeader& header, Offset at);
  [[nodiscard]] Result<void> begin_behind(Offset base);
  [[nodiscard]] Result<void> replace_empty(Offset old_base, Offset base);
  [[nodiscard]] bool all_expired();
  void renew_config();
  void keep_up();
  [[nodiscard]] Result<Appended> append_now(MutableBytes batch,
                                            const std::function<Result<void>()>& check);
  [[nodiscard]] Result<void> append_all_now(std::span<const MutableBytes> batches,
                                            const std::function<void(const Appended&)>& done);
  [[nodiscard]] Result<Appended> append_as_it_stands_now(Bytes batch, Offset end);
  [[nodiscard]] Result<Appended> place_and_write(MutableBytes batch);
  [[nodiscard]] Result<Appended> write(Bytes batch, const BatchHeader& header);
  void track_transactions(const BatchHeader& header, bool first);
  void save_open_transactions();
  void undo_write();
  /// The file of a sync that failed, and whether what it did not cover may be cut where it cannot
  /// be copied.
  struct FailedSync {
    std::shared_ptr<File> file;
    Offset base;
    bool may_cut = false;
    bool byte_held = false;
  };
  void on_sync_failure(const Error& error, const FailedSync& what);
  [[nodiscard]] Result<void> cut_or_rewrite(const FailedSync& what);
  [[nodiscard]] Result<bool> cut_unsynced();
  [[nodiscard]] Result<void> mark_suspect(Offset base);
  [[nodiscard]] Result<void> load_state();
  [[nodiscard]] Result<void> store_state(const PartitionState& next, Durability durability);
  [[nodiscard]] Result<void> note_transactions();
  [[nodiscard]] Result<void> renew_state(Offset recovery_point, Durability durability);
  [[nodiscard]] Result<void> lower_recovery_point(Offset limit);
  void open_synced_file();

  LogEnv env_;
  PartitionPlace place_;  ///< config and `dense` change in the thread that appends, the rest stays

  std::mutex mutex_;  ///< guards all below but sync_failed_
  std::optional<Error> failed_;
  bool open_ = false;
  std::uint64_t turn_ = 0;  ///< of the append byte, when this knew the end for sure
  Tail tail_;
  std::optional<FileStat> parked_;  ///< of tail_.file while that is closed
  bool is_name_synced_ = false;     ///< the next create_folder() need not sync the log directory
  bool many_segments_ = false;      ///< listing the folder is worth avoiding
  std::optional<SegmentIndexes> indexes_;
  std::optional<PartitionState> state_;
  FileStat state_file_;  ///< of the file that state_ was read from or written to
  TimestampMs segment_first_timestamp_ = kNoTimestamp;
  Epoch epoch_;
  bool epoch_is_new_ = false;  ///< not in the epoch file yet
  FileStat epoch_file_;        ///< as it was when it had nothing above epoch_

  /// Of the current segment: bytes below synced_end_ are on disk; all in [ours_from_, tail_.size)
  /// is ours.
  std::int64_t synced_end_ = 0;
  std::int64_t ours_from_ = 0;
  bool synced_recorded_ = false;       ///< spool.synced has the end of the last sync()
  Offset synced_offset_;               ///< the log end that the last successful sync() covered
  std::shared_ptr<File> synced_file_;  ///< spool.synced; null if it could not be opened

  OpenTransactions open_transactions_;  ///< at the log end, while this alone appends
  bool stable_file_seen_ = false;
  std::unique_ptr<File> stable_file_;  ///< open while it is due to be written

  bool expire_due_ = false;               ///< a segment ended, or it is time to look
  bool compact_due_ = false;              ///< a segment ended
  std::optional<TimestampMs> looked_at_;  ///< when its age was looked at
  Offset agreed_ = kAllAgreed;
  bool told_expire_failed_ = false;  ///< needs no mutex_: said once, by the thread that appends

  std::mutex sync_mutex_;  ///< one sync in flight; taken after mutex_ by roll, alone by sync
  std::atomic<bool> sync_failed_{false};
  std::atomic<bool> lost_end_{false};
};

}  // namespace spool
