#pragma once
/// One partition as a server has it: appends in one place, tells who waits for records or for the
/// disk, and finds the bytes that a fetch gets. The server has the directory alone, so that nobody
/// else appends.
///
/// States: closed -> open, by open(), which may take long (recovery); after a failed sync closed
/// again: what the disk lost is gone from the log then, and the next open() finds what is left. One
/// that nobody uses is parked, and where descriptors are few any one, at any time: it has no files
/// open, all of it is on disk, and it is read without being opened again; who appends opens it. So
/// is one of several replicas that was never written to: it has no folder yet.
///
/// Where other nodes have the partition too, one of them leads: only it takes appends, what clients
/// see ends at the high watermark, and "on disk" means on the disks of all in sync.

#include <cerrno>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "broker/metrics.h"
#include "broker/partition/descriptors.h"
#include "broker/partition/producer_state.h"
#include "broker/partition/replica_state.h"
#include "broker/partition/resync.h"
#include "log/check/refetch.h"
#include "log/remote_log.h"

namespace spool::broker {

/// Offsets of a partition, as of one moment.
struct Bounds {
  Offset start;
  Offset stable;  ///< the last stable offset
  Offset end;     ///< the high watermark: of the log, where no other node has it
  Epoch epoch;
  Offset local_start;  ///< records from `start` up to here are only in the store
  Offset segment;      ///< the base offset of the active segment
};

/// Whether a failed read of a log means that its bytes are bad. A flipped magic byte reads as an
/// unsupported format.
[[nodiscard]] inline bool is_damage(const Error& error) {
  return error.code == Errc::kCorrupt || error.code == Errc::kUnsupported || error.sys_errno == EIO;
}

/// What is known of damage at an offset of a replica.
enum class DamageState : std::uint8_t {
  kRepairing,
  kWaiting,  ///< for a replica that is not available
  kLost,     ///< no replica has an intact copy
};

/// Thread-safe.
class Partition : public std::enable_shared_from_this<Partition> {
 public:
  Partition(const LogEnv& env, PartitionPlace place, const TopicConfig& config,
            net::Executor& workers, Descriptors& descriptors);

  [[nodiscard]] PartitionPlace place() const {
    const std::lock_guard guard(mutex_);
    return place_;
  }
  [[nodiscard]] Traffic& traffic() { return traffic_; }

  /// Can be read, and tells its bounds.
  [[nodiscard]] bool is_open();
  /// Can be appended to at once.
  [[nodiscard]] bool takes_appends();
  /// Has files open.
  [[nodiscard]] bool has_log();
  /// When the files that it has open were used last, by steady_ms(); nullopt: there are none.
  [[nodiscard]] std::optional<std::int64_t> files_used_ms();
  /// Recovers what was not closed well. May take long, and waits for another call of it.
  [[nodiscard]] Result<void> open();
  /// As open(), for who only reads: one that was never written to gets no folder.
  [[nodiscard]] Result<void> open_if_written();

  /// What a produce request holds for this partition. The offsets are written into `records`.
  /// So much may be decompressed for a request while others wait: a few milliseconds.
  static constexpr std::int64_t kQuickBytesMax = std::int64_t{4} << 20;
  /// `look_bytes_max`: the most to decompress; nullopt: judge() has looked at the records, and this
  /// may take long.
  [[nodiscard]] Appended append(MutableBytes records, Rules rules = Rules::kClients,
                                std::optional<std::int64_t> look_bytes_max = kQuickBytesMax);
  /// What is wrong with the records of a batch that append() has no time for. Takes long, up to
  /// kDecompressedBytesMax of memory, and no lock. `repacked` is what to append instead where the
  /// topic's compression.type says so; else it stays empty.
  [[nodiscard]] std::optional<Appended> judge(MutableBytes records, Rules rules,
                                              Buffer& repacked) const;
  /// All that is there, for who asks whether it is on disk.
  [[nodiscard]] Appended appended();
  /// As append(), of a batch that the server has made itself.
  [[nodiscard]] Appended append_own(MutableBytes batch);

  /// Takes transactional batches of the producer in this epoch, until its next marker.
  void admit(std::int64_t producer_id, std::int16_t epoch);
  /// Before the producer's coordinator is asked, and with what it says; see log/admissions.h.
  [[nodiscard]] std::uint64_t begin_admission(std::int64_t producer_id);
  void end_admission(std::uint64_t question, std::int16_t epoch, bool yes);
  /// Appends the marker, which readers see on return. INVALID_PRODUCER_EPOCH when the producer has
  /// a newer epoch: then there is nothing to end.
  [[nodiscard]] Appended end_transaction(const TxnMarker& marker);
  /// What is known of each producer, by its id.
  [[nodiscard]] Result<std::map<std::int64_t, ProducerEntry>> producers();
  /// See ProducerExpiry::transactional_ms.
  void set_transactional_expiry(std::int64_t ms);
  void expire_producers();

  /// `done` hears, from a worker, when all below `upto` is on disk, or that it will not be.
  /// `epoch`: of the last record of these; where another one has its offset now, that one does not
  /// count.
  void when_on_disk(Offset upto, std::function<void(bool ok)> done, Epoch epoch = Epoch(-1));

  /// Like when_on_disk(), but for this broker's disk only.
  void wait_for_disk(Offset upto, std::function<void(bool ok)> done);
  /// Applies flush.messages and flush.ms to an append that ends at `upto`. Returns 0 if it must be
  /// synced before it is acknowledged, or the delay after which the caller must call flush(), or
  /// nullopt if no sync is needed or one is already scheduled.
  [[nodiscard]] std::optional<std::int64_t> flush_delay_ms(Offset upto);
  /// Starts a sync of the whole log.
  void flush();

  [[nodiscard]] Bounds bounds();
  /// Names the first rule that this partition's offsets break, which is a bug. Reads no file. For
  /// the simulator: no other call may be in progress.
  [[nodiscard]] Result<void> check_invariants() const;
  /// Has looked at its log. One that follows, or waits for a leader, may be open without that.
  [[nodiscard]] bool knows_log() const {
    const std::lock_guard guard(mutex_);
    return appender_ != nullptr || parked_;
  }
  /// Of all that is in the log, whether clients see it or not.
  [[nodiscard]] Offset log_end() const {
    const std::lock_guard guard(mutex_);
    return end_.next_offset;
  }
  /// The manifest of the offloaded segments; may be null.
  [[nodiscard]] RemoteLogPtr remote() const {
    const std::lock_guard guard(mutex_);
    return remote_;
  }
  /// From `offset` on, at most up to the last stable offset with `committed`. Errc::kOutOfRange,
  /// also for offloaded records.
  [[nodiscard]] Result<Slice> read(Offset offset, std::int64_t bytes_max, bool whole_first,
                                   bool committed);
  /// Aborted transactions that a reader of [from, to) must know of.
  [[nodiscard]] std::vector<AbortedEntry> aborted(Offset from, Offset to);

  /// `tell` is called once, from the thread that appends, when there is more than at `seen`; at
  /// once where there is already. What is forgotten meanwhile costs nothing.
  void when_more(Offset seen, const std::shared_ptr<std::function<void()>>& tell);

  /// Has those who wait for more look again.
  void wake_clients();

  static constexpr std::int64_t kParkMs = 60'000;
  /// Closes the files where nobody has used them for so long, nor is opening or trimming the
  /// partition. Waits for the disk.
  void park(std::int64_t idle_ms = kParkMs);

  /// Records below `target` are gone, on return durably so; those of an open transaction and behind
  /// it stay. No target: all that may go. Gives the log start. Errc::kOutOfRange. Waits for the
  /// disk.
  [[nodiscard]] Result<Offset> trim(std::optional<Offset> target);

  /// Ends the segment that is appended to: what is in it can be removed or compacted then. Waits
  /// for the disk.
  [[nodiscard]] Result<void> end_segment();

  /// Whether segments that take no more may be removed or compacted: not while other replicas may
  /// still have a say in them.
  [[nodiscard]] bool may_be_cleaned();
  /// The high watermark of a replica, for retention.
  [[nodiscard]] Offset agreed();
  /// After the log start was moved, or segments were replaced.
  void look_again();
  /// After look_again(), for a compaction that has reached `offset`, from `earlier` on.
  void compacted_to(Offset offset, Offset earlier);
  /// The server has appended with another appender: readers are told. Waits for the disk.
  void follow_end();
  /// The topic's configs are other ones now: the next append opens the log with them.
  void configure(PartitionPlace place, const TopicConfig& config);
  /// Syncs what was appended, and renews the recovery point. Who waits for records is told.
  [[nodiscard]] Result<void> close();
  /// As close(), when the broker stops: also saves the producer state for the next start.
  [[nodiscard]] Result<void> shut_down();

  // Of a partition that other nodes have too; partition_replicas.cc.

  /// Called from any thread. They must not block or call this partition.
  struct Listeners {
    /// The disk lost what this node led with, so that another one has to.
    std::function<void()> lost;
    std::function<DamageState(Offset offset, const std::string& what)> damage;
    std::function<void(const std::string&)> inform;  ///< of what is routine
  };
  /// Nothing is taken or told from now on, until lead(). Before anybody can find the partition.
  void replicate(NodeId me, Listeners listeners);
  /// Adopts the manifest in the cluster's metadata, and writes it once there is a folder.
  [[nodiscard]] Result<void> set_remote(RemoteLogPtr log);
  /// What the disk says of the high watermark. Before it is opened.
  void know_high(Watermark high);
  /// What it is to say.
  [[nodiscard]] Watermark high_for_disk();
  /// For the controller, where nobody leads. May take long: opens the log.
  [[nodiscard]] Result<cluster::LogTold> tell_log();
  /// This node leads as `state` says, or goes on leading. May take long: opens the log.
  [[nodiscard]] Result<void> lead(const cluster::PartitionState& state, std::int32_t min_isr);
  /// Another one leads, or nobody. Who waits for a promise hears that there is none. Opens the log.
  [[nodiscard]] Result<void> follow(const cluster::PartitionState& state);
  /// Other nodes have the partition now: closes it, and calls `remove` for its files; false where
  /// it has come back meanwhile. Gives what that gives.
  [[nodiscard]] Result<bool> drop(const std::function<Result<bool>()>& remove);
  /// A leader that may have been replaced tells and takes nothing, until it is sure again.
  void suspend(bool suspended);
  enum class Standing : std::uint8_t {
    kLeads,     ///< always, where no other node has the partition
    kSettling,  ///< leads, and cannot tell yet up to where clients have seen
    kElsewhere,
  };
  [[nodiscard]] Standing standing();
  /// What is to be said of the partition to a client that is wrong here.
  [[nodiscard]] cluster::PartitionState replicas();
  /// Where the log ends, if this node leads and clients do not see all of it yet.
  [[nodiscard]] std::optional<Offset> unseen();
  /// Whether acks=all can be promised.
  [[nodiscard]] bool enough_in_sync();
  /// The ISR whose replication window an append counts against. Empty if there is no follower to
  /// wait for, or if the high watermark cannot advance because the ISR is too small.
  [[nodiscard]] cluster::ReplicationWindows::Isr window_isr();
  /// Keeps `reservation` until the high watermark reaches `upto` or can no longer advance.
  void hold_until_replicated(Offset upto, cluster::ReplicationWindows::Reservation reservation);
  /// Whether no follower in sync has records below `start` any more, as far as this leader knows.
  [[nodiscard]] bool trimmed_everywhere(Offset start);

  /// For followers: what to ask the leader next. nullopt where there is nothing yet: then `later`,
  /// from any thread, hears when to come again, at once or not so soon.
  [[nodiscard]] std::optional<ReplicaAsk> ask(std::function<void(bool soon)> later);
  /// The leader's answer to that. `done`, from any thread, when what was taken is on disk: then it
  /// is time to ask again, or not so soon.
  void take(const ReplicaAsk& asked, const ReplicaNews& news, std::function<void(bool soon)> done);

  /// For the leader: what a follower is told, up to `bytes_max` of records.
  [[nodiscard]] ReplicaNews tell(NodeId follower, std::int64_t life, const ReplicaAsk& asked,
                                 std::int64_t bytes_max, std::int64_t now_ms);
  /// `tell` is called once when the log ends behind `seen`, or the partition changes; at once where
  /// it does already.
  void when_longer(Offset seen, const std::shared_ptr<std::function<void()>>& tell);
  [[nodiscard]] std::optional<cluster::IsrProposal> propose(
      std::int64_t lag_ms, std::int64_t now_ms, const std::function<bool(NodeId)>& may_join);
  void answered(const cluster::IsrProposal& proposal, cluster::LeaderState::Answer answer,
                std::int64_t now_ms);

  /// The node has registered anew, so this replica is in no ISR.
  void left_isr();

  // A replica's integrity; partition_repair.cc.

  /// Returns the error for a client, which is retriable while a repair is likely.
  kafka::ErrorCode report_damage(Offset offset, const Error& error);
  /// The log start offset in the cluster metadata. Returns whether there are records below it.
  [[nodiscard]] bool set_agreed_start(Offset start);
  /// The same as the leader has announced it, which may be before the metadata arrives.
  void adopt_leader_start(Offset start);
  [[nodiscard]] Result<void> trim_to_agreed_start();
  /// The purge offset in the cluster metadata; see replica_records.h.
  void set_agreed_purge(Offset offset);
  /// Returns up to where a compaction that begins now may remove tombstones and markers: nowhere if
  /// `hold`, as while a replica copies the log.
  [[nodiscard]] Offset begin_purge(bool hold);
  /// Whether the log starts after the agreed offset.
  [[nodiscard]] bool has_lost_start() const;
  /// Rereads the list of files, checks those that describe the whole log, and returns the first
  /// offset that must be in the local log.
  [[nodiscard]] Offset begin_scrub();
  /// Checks and rebuilds the indexes of a segment whose batches are intact.
  [[nodiscard]] Result<void> scrub_indexes(Offset base);
  /// Reads about a megabyte of verified batches into `out`; none at the end. A `limit` below the
  /// log end stands for the high watermark. Errc::kCorrupt, Errc::kOutOfRange.
  [[nodiscard]] Result<IntactBatches> read_verified(Offset offset, Offset limit, std::string& out);
  /// Rewrites the segment that should hold `offset`. Errc::kCorrupt if no replica can help.
  [[nodiscard]] Result<void> refetch(Offset offset, const BatchSource& peers);

  // Comparing and replacing a follower's log; partition_resync.cc.

  /// When the node starts. After an error the log is still compared, unless the node restarts.
  [[nodiscard]] Result<void> load_resync(bool directory_is_copy);
  /// Whether a gap from `from` to `to` may be a hole in a copy that has yet to be compared.
  [[nodiscard]] bool may_hide_records(Offset from, Offset to) const;

 private:
  enum class Comparison : std::uint8_t { kComplete, kDiffers, kHasPurgedRecords };
  void begin_full_copy();
  [[nodiscard]] Result<bool> take_for_resync(const ReplicaNews& news);
  [[nodiscard]] Result<Comparison> compare_batches(Bytes& theirs);
  [[nodiscard]] Result<void> stage_batches(Bytes batches, const ReplicaNews& news);
  [[nodiscard]] bool install_replacement();
  void end_resync();

  [[nodiscard]] Result<Slice> find_slice(Offset offset, std::int64_t bytes_max, bool whole_first,
                                         const Appender::End& end);
  [[nodiscard]] Offset due_start() const;
  [[nodiscard]] Offset due_local_start() const;
  void check_start();
  void renew_inventory();
  [[nodiscard]] Result<bool> mend_epochs(Offset offset, Bytes theirs);
  [[nodiscard]] Error lost_start() const;
  void note_lost_end();
  [[nodiscard]] bool sequences_await_repair();
  void locate_read_limits();
  void close_if_end_is_lost();
  void close_if_sync_failed();
  void close_if_folder_is_lost();
  void close_as_lost();
  [[nodiscard]] Result<void> open_now();
  [[nodiscard]] Result<void> open_now_if_written();
  [[nodiscard]] std::unique_lock<std::mutex> lock_open();
  void begin_without_files();
  [[nodiscard]] Result<void> look_at_start();
  [[nodiscard]] Appended place(MutableBytes batch);
  void note_placed(const BatchView& placed, const Appender::End& before);
  [[nodiscard]] Appended refused_without_log() const;
  void appended_or_not(kafka::ErrorCode error);
  [[nodiscard]] bool follow_within_segment();
  void wake();
  void hand_over();
  [[nodiscard]] Result<Offset> trimmed();
  /// What clients see ends here.
  [[nodiscard]] const Appender::End& shown() const { return replicas_ ? replicas_->high() : end_; }
  [[nodiscard]] const Appender::End& stable() const { return producers_.last_stable(shown()); }
  void follow_on_disk(Offset upto, std::function<void(bool ok)> done);
  void sync_all();

  [[nodiscard]] bool lead_on(const cluster::PartitionState& state, std::int32_t min_isr);
  void know_end(Appender* opened = nullptr);
  void discard_malformed_epochs(const std::string& dir) const;
  void load_epochs(Appender* appender);
  [[nodiscard]] Appender::End end_at(Offset offset);
  void raise_high(Offset high, DeferredCalls& later);
  void sync_for_followers();
  void synced_for_followers(bool ok);
  void longer();
  [[nodiscard]] bool follows();
  [[nodiscard]] Result<void> cut(Offset end);
  [[nodiscard]] Result<void> begin_anew(Offset start, bool expired);
  [[nodiscard]] Result<void> look_at_cut();
  [[nodiscard]] Result<void> take_batches(Bytes batches);

  const LogEnv& env_;
  net::Executor& workers_;
  Descriptors& descriptors_;
  Traffic traffic_;
  std::mutex open_mutex_;     ///< taken before mutex_, for an open()
  mutable std::mutex mutex_;  ///< guards all below
  PartitionPlace place_;
  std::shared_ptr<Appender> appender_;  ///< empty: closed, or parked
  bool parked_ = false;
  bool no_space_ = false;     ///< the last open() failed for a full disk
  std::int64_t used_ms_ = 0;  ///< when files were used last, of a clock that never steps
  std::optional<Slices> slices_;
  Appender::End end_;
  Offset log_start_;  ///< of the local log, which is all that replication and producers deal with
  Offset start_;      ///< in either tier
  RemoteLogPtr remote_;
  RemoteLogPtr replicated_remote_;
  std::int64_t tell_again_ms_ = 0;  ///< rate limit for logging failed appends
  Offset on_disk_;
  bool syncing_ = false;
  bool sync_asked_ = false;  ///< the leader waits for its own sync
  std::int64_t flush_messages_;
  std::int64_t flush_ms_;
  bool flush_scheduled_ = false;
  BatchValidator validator_;
  ProducerState producers_{env_, place_, log_start_, end_, slices_};
  PendingAcks acks_;  ///< wait for the local disk
  WaitingFetches consumers_;
  WaitingFetches followers_;
  std::unique_ptr<ReplicaState> replicas_;  ///< empty on a standalone broker
  Listeners listeners_;
  std::optional<Resync> resync_;
  /// A copy that had no replica to compare with. It is no reference until all replicas are in sync.
  bool uncompared_ = false;
  Offset agreed_purge_{0};
  std::optional<Offset> agreed_start_;
  Offset restarted_at_{0};  ///< where the leader had this log begin anew
  bool start_lost_ = false;
  bool closed_for_lost_end_ = false;  ///< the next open() need not report that again
  std::uint64_t truncations_ = 0;     ///< at either end; they void a repair in progress
};

}  // namespace spool::broker
