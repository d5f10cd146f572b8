#pragma once
/// Tracks the partitions that one `spool consume` reads: which exist, which the consumer group has
/// assigned to this process, where each starts, and where their offsets are committed.
///
/// ConsumeLoop ("the loop") drives a Subscription, reads its partitions and hands
/// the records to a Sink. The Committer decides when offsets may be committed, and calls
/// Subscription::commit(). An assignment is one period in which this process owns a partition.
///
/// A partition starts at the first of these offsets that it has:
/// 1. The offset that the command of --offsets-from prints, for a user who keeps offsets elsewhere.
/// 2. Its committed offset.
/// 3. The offset of -o or --from, if StartRule applies that, and otherwise its log start.
/// 4. Without those options, the offset of --reset. A partition that was added during the run uses
///    its log start instead.
///
/// With --peek, which commits nothing, -o and --from take precedence over the committed offset.

#include <atomic>
#include <list>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "backend/stage_mark.h"
#include "engine/options/commit_rule.h"
#include "engine/options/consume_options.h"
#include "engine/sources/topics/consumed_partition.h"
#include "engine/sources/topics/follow_end.h"
#include "engine/sources/topics/group_guard.h"
#include "engine/sources/topics/group_wait_notice.h"
#include "engine/sources/topics/move_recorder.h"
#include "engine/sources/topics/offsets_file.h"
#include "engine/sources/topics/topic_finder.h"
#include "store/restores.h"

namespace spool {

class FieldNotice;

/// Observes a Subscription's assignments and commits. FinishedJobCache implements it to keep the
/// saved output of its kept jobs in step with the group's offsets.
class CommitObserver {
 public:
  virtual ~CommitObserver() = default;
  /// Returns a token to add to the metadata of each commit, or an empty string. A later run trusts
  /// the saved output only if the committed offsets still carry this token.
  [[nodiscard]] virtual std::string word() const = 0;
  /// Returns a further word for one partition of a commit, or an empty string. The partition's
  /// other words take `used_bytes`. With `in_transaction`, the commit also stores records.
  [[nodiscard]] virtual std::string partition_word(const TopicPartition& /*at*/,
                                                   std::size_t /*used_bytes*/,
                                                   bool /*in_transaction*/) {
    return {};
  }
  /// Receives newly assigned partitions after their starts are chosen, and before any commit.
  [[nodiscard]] virtual Result<void> assigned(
      const std::vector<ConsumedPartition*>& partitions) = 0;
  /// Receives the offsets of each successful commit, on the thread that has made it.
  virtual void committed(const PartitionOffsets& offsets) = 0;
  /// The loop calls this after the last commit.
  virtual void finish() = 0;
};

/// Set the public fields that apply, and call discover(). Then repeat these steps until
/// exhausted():
/// 1. poll() notices new data, new topics and rebalances.
/// 2. start_assigned() opens the partitions that were assigned.
/// 3. The loop reads from partitions().
/// 4. release_revoked() hands back the partitions that a rebalance wants.
///
/// One thread uses the object, except that any thread may call commit() and outlasts().
class Subscription {
 public:
  /// Borrows all three arguments.
  Subscription(Consumer& consumer, const ConsumeOptions& options, Committer& committer);

  std::optional<MoveRecorder> move_recorder;  ///< This is set if the commits go to a group.
  std::optional<GroupGuard> group_guard;      ///< This is set if the run may not take a group over.
  CommitObserver* observer = nullptr;
  FieldNotice* notice = nullptr;  ///< The commits say whether it was given.
  std::string stage_hash;         ///< The commits save it as CommitNote::stage.
  std::atomic<KeyMismatch> key_mismatch = KeyMismatch::kNone;  ///< The commits pass it on.
  /// The group's offsets before this process joins. They are needed for --peek, --dry-run and a
  /// start option.
  GroupRecord group_before;
  /// Returns the positions of --offsets-from, which override the committed offsets. A result of
  /// nullopt postpones the start of the partitions.
  std::function<Result<std::optional<PartitionOffsets>>()> external_offsets;
  /// Returns the times that a topic was restored from a backup, and up to which offsets. A position
  /// of --offsets-from that was saved before a restore may skip records.
  std::function<Result<Restores>(const TopicInfo&)> restores;
  /// Receives the assigned partitions that have no committed offset. An error prevents their start.
  /// This hook is for --state, whose saved state must agree with the offsets.
  std::function<Result<void>(const std::vector<TopicPartition>&)> check_without_offsets;
  /// Does slow work, such as loading tables, once the ends of the logs are known, and before the
  /// group is joined. A start at the end then skips no record that arrives meanwhile.
  std::function<Result<void>()> before_join;
  /// Receives an assignment that a rebalance is about to end, while it can still commit.
  std::function<void(int id)> on_release;

  [[nodiscard]] std::list<ConsumedPartition>& partitions() { return partitions_; }
  /// Returns the selected partitions of a topic, whether or not they are assigned.
  [[nodiscard]] std::vector<PartitionReader*> readers(const std::string& topic);
  /// Returns the topics that exist, in the order of reading.
  [[nodiscard]] std::vector<std::string> topic_names() const;
  /// Returns whether the command continues if the topic is deleted.
  [[nodiscard]] bool survives_deletion(const std::string& topic) const {
    return finder_.survives_deletion(topic);
  }
  [[nodiscard]] const TopicFinder& finder() const { return finder_; }
  /// Return a partition by its name, or by the `id` of its current assignment. The result is null
  /// if the partition is not owned(), or if that assignment has ended.
  [[nodiscard]] ConsumedPartition* find(const TopicPartition& at);
  [[nodiscard]] ConsumedPartition* find(int id);
  /// Returns the offset after the last record that earlier assignments of the partition delivered.
  /// --ack-fd uses it to recognize late acknowledgements of those records.
  [[nodiscard]] Offset delivered_before(const TopicPartition& at) { return delivered_before_[at]; }

  [[nodiscard]] const FollowEnd& follow_end() const { return follow_end_; }
  /// Returns whether the group is about to assign further partitions, and is revoking none.
  [[nodiscard]] bool expects_partitions() const {
    return group_.name && revoking_.empty() && !consumer_.fully_assigned();
  }
  /// Returns whether each assigned partition is read to the end of its range, or is being revoked.
  [[nodiscard]] bool all_finished() const;
  /// Does the same, and also counts a partition that has delivered the last offset of its range,
  /// but whose reader has not been asked again.
  [[nodiscard]] bool all_delivered() const;
  /// Returns whether this member has all its partitions, and has read all their known records.
  [[nodiscard]] bool is_caught_up() const;
  /// Returns whether a subscribed topic was found deleted, and is not dropped yet.
  [[nodiscard]] bool has_deleted() { return !consumer_.deleted_topics(false).empty(); }
  /// Returns the selected topics, and loads the configs of each.
  [[nodiscard]] Result<std::vector<TopicInfo>> topics_with_configs();
  /// Returns the text that was saved with the partition's committed offset.
  [[nodiscard]] Result<std::string> committed_metadata(const ConsumedPartition& p) {
    return consumer_.committed_metadata(p.at());
  }
  /// The same as of the partition's assignment, without a request. It must have had an offset then.
  [[nodiscard]] std::string assigned_metadata(const ConsumedPartition& p) {
    return consumer_.fetched_metadata(p.at());
  }
  /// Returns whether consume has committed for the partition, as opposed to reset-offsets alone.
  /// Also returns true if the commit's metadata cannot be fetched.
  [[nodiscard]] bool has_own_commit(const ConsumedPartition& partition);
  /// Returns whether the caller should retry after `error` instead of failing. That is so for a
  /// broker's outage if the command has --follow and no signal is pending. With `in_transaction`, a
  /// transaction that the broker has aborted counts as an outage. Tells the user of the retry, but
  /// only once until a commit succeeds.
  [[nodiscard]] bool outlasts(const Error& error, bool in_transaction = false);

  /// Opens an owned partition for reading at the offset `from`.
  [[nodiscard]] Result<void> open(ConsumedPartition& partition, Offset from);
  /// Makes the loop deliver an assignment's records again from `offset`, after the next poll().
  /// Does nothing if the assignment has ended.
  void rewind(int id, Offset offset);
  /// Ends an assignment, and begins another of the same partition at the group's offset. A
  /// partition that is being revoked is released instead. Does nothing if the assignment has
  /// already ended.
  void reassign(int id);
  /// Postpones the effect of a rebalance. While `delays` is true, partitions that the group revokes
  /// stay in State::kReading. They enter State::kRevoking when it is set to false.
  void delay_revoking(bool delays);
  /// Reports that --offsets-from repeats records which the group has committed. The sink calls
  /// this at the first record below ConsumedPartition::overridden.
  void report_return(ConsumedPartition& partition);

  /// Finds the selected topics and any partitions that they have gained, and subscribes to them.
  /// The first call decides where a start option applies, and refuses it before joining the group.
  [[nodiscard]] Result<void> discover();
  /// Handles new data, added and deleted topics and rebalances, and reopens rewound partitions.
  [[nodiscard]] Result<void> poll();
  /// Handles rebalances only. A partition that the group has already taken away is dropped at
  /// once, with a warning if printed records are uncommitted.
  [[nodiscard]] Result<void> poll_group();
  /// Returns whether start_assigned() has work to do.
  [[nodiscard]] bool has_assigned() const;
  /// Opens the partitions in State::kAssigned, each at the start that the top of this file gives.
  /// First calls `prepare`, in which the sink settles any commit whose outcome is unknown.
  ///
  /// In two cases a partition stays in State::kAssigned, and a later call tries again:
  /// - With --follow, it has no leader. After 30 s, that causes a warning.
  /// - The group reports no offset although it had one, as a new coordinator may do for a moment.
  ///   After 5 s, --reset applies.
  [[nodiscard]] Result<void> start_assigned(const std::function<Result<void>()>& prepare);
  /// Commits, and then hands revoked partitions back to the group:
  /// - A partition is released once all its delivered records are committed.
  /// - If the downstream makes no progress for 20 s, the rest are released too, and their
  ///   uncommitted records will be delivered again. The limit is 5 s if the whole group is waiting.
  /// - An assignment for which `busy` returns true is never released.
  [[nodiscard]] Result<void> release_revoked(const std::function<bool(int id)>& busy);
  /// Handles a deleted topic. If survives_deletion() is false, returns `error`. Otherwise reports
  /// the known unread records as lost, and removes the topic from partitions().
  [[nodiscard]] Result<void> on_deleted(std::string topic, const Error& error);
  /// Looks for topics once more, and ends each range at the current last stable offset. The loop
  /// calls this when the process of --pid has ended, and poll() does at the end time.
  [[nodiscard]] Result<void> stop_following();
  /// Returns whether the command may end because every range is consumed. For another member's
  /// partition, that member must have committed to the end of the range. Under --commit never and
  /// after stop_following(), other members are not waited for.
  [[nodiscard]] Result<bool> exhausted();
  /// Adds the consumer's descriptors and the time of the next retry to `wait`.
  void prepare_wait(WaitSet& wait);

  /// Lets the next commit pass the transaction markers and filtered records at the end of a
  /// partition. Does nothing while the reader still has records to read.
  void consume_skipped(ConsumedPartition& partition);
  /// Commits the offsets to the group or to --offsets-file. `metadata` is added to the note that is
  /// saved with the offsets.
  /// - With a `transaction`, the commit is part of it, and a deleted topic gives Errc::kDeleted.
  /// - Without one, deleted topics are left out. An error for which outlasts() is true becomes
  ///   Errc::kRebalancing, which makes the Committer try again later.
  [[nodiscard]] Result<void> commit(const std::vector<LaneCommit>& commits,
                                    Producer* transaction = nullptr,
                                    const std::string& metadata = {});
  /// The commits save this. It is empty unless the job has a target.
  [[nodiscard]] StageMark stage_mark();
  void set_stage_mark(StageMark mark);
  /// Gives the mark the ID of an output. Fails with Errc::kDeleted if the mark has another one.
  [[nodiscard]] Result<void> mark_opened(const TopicInfo& topic);
  /// Adds a topic that a result has named to the mark.
  void mark_routed(const std::string& topic);

 private:
  using Arrival = ConsumedPartition::Arrival;
  using Progress = ConsumedPartition::Progress;
  using State = ConsumedPartition::State;
  static constexpr int kOthersPollMs =
      100;  ///< The commits of other members are checked this often.

  [[nodiscard]] const Reporter& reporter() const { return consumer_.options.reporter; }

  [[nodiscard]] Result<void> add_partitions(const TopicInfo& topic,
                                            const std::vector<PartitionId>& chosen);
  [[nodiscard]] Result<void> subscribe(const std::string& topic);
  [[nodiscard]] Result<void> load_offsets_before();
  void plan_starts();
  [[nodiscard]] Result<void> note_first_ends(const std::vector<ConsumedPartition*>& partitions);
  [[nodiscard]] Result<void> check_saved_period(const TopicPartition& at,
                                                const JobDefinition& saved) const;
  [[nodiscard]] Result<void> resolve(const std::vector<ConsumedPartition*>& partitions);
  [[nodiscard]] Result<void> start_at_peeked(std::vector<ConsumedPartition*> partitions);
  [[nodiscard]] Result<void> check_guard(const std::vector<ConsumedPartition*>& partitions);
  [[nodiscard]] Result<void> check_deleted();
  [[nodiscard]] Result<PartitionOffsets> committed(const std::vector<ConsumedPartition*>& wanted,
                                                   bool stable);
  [[nodiscard]] Result<Start::Reason> choose_start(ConsumedPartition& partition,
                                                   std::optional<Offset> committed,
                                                   const PartitionOffsets& at_reset_time);
  using Starts = std::vector<std::pair<ConsumedPartition*, Start::Reason>>;
  void note_first_offset(const ConsumedPartition& partition, bool has_commit, bool has_position);
  void report_uncommitted(const Starts& starts, const PartitionOffsets& committed);
  [[nodiscard]] Result<void> record_assignment(const Starts& starts,
                                               const PartitionOffsets& committed);
  [[nodiscard]] Result<bool> others_finished(const std::vector<ConsumedPartition*>& others);
  [[nodiscard]] std::vector<ConsumedPartition*> in_state(State state);
  [[nodiscard]] bool may_defer() const;
  void defer_start(ConsumedPartition& partition);
  void drop_lost(const std::vector<TopicPartition>& lost);
  void unassign(ConsumedPartition& partition);
  /// With $state, a key may be in any partition. So the member that gets partition 0 reads them
  /// all, and the others are spares. The group's generation fences its commits as usual.
  [[nodiscard]] bool reads_all_or_none() const { return group_.aggregate && group_.name; }
  void widen(Consumer::Rebalance& change);
  void release(const std::vector<TopicPartition>& partitions);
  void remember_commits(const PartitionOffsets& offsets);
  [[nodiscard]] bool has_known_commits(const PartitionOffsets& offsets,
                                       const std::vector<ConsumedPartition*>& assigned);
  [[nodiscard]] Result<void> try_start_assigned();
  [[nodiscard]] Result<void> check_external_offset(ConsumedPartition& partition,
                                                   const PartitionOffsets& external,
                                                   const PartitionOffsets& committed);
  void apply_revoking();

  Consumer& consumer_;
  const ConsumeOptions& options_;
  const JobOptions& group_;
  Committer& committer_;
  const TimestampMs began_;
  TopicFinder finder_;
  std::list<ConsumedPartition> partitions_;  ///< They are read in this order.
  std::map<TopicPartition, ConsumedPartition*> index_;
  bool has_planned_ = false;  ///< The first discover() is complete.
  /// The offsets that the group, the offsets file or --offsets-from had before this run.
  PartitionOffsets offsets_before_;
  PartitionOffsets delivered_before_;
  OffsetsFile file_;  ///< The last committed() read this from --offsets-file.
  FollowEnd follow_end_{options_};
  bool has_first_ = false;  ///< With reads_all_or_none(), this member holds partition 0.
  bool urgent_ = false;     ///< In the last rebalance, the whole group waits for the release.
  std::set<TopicPartition> revoking_;  ///< The last rebalance revoked these, which are still owned.
  bool delays_revoking_ = false;
  std::int64_t revoking_progress_ms_ = 0;  ///< `revoking_left_` last changed at this time.
  std::int64_t revoking_left_ = 0;   ///< This much is delivered, and not yet read or confirmed.
  std::int64_t next_start_ms_ = 0;   ///< start_assigned() does nothing before this time.
  std::int64_t next_others_ms_ = 0;  ///< exhausted() checks other members' commits at this time.
  GroupWaitNotice wait_notice_;
  std::atomic<bool> in_outage_{false};

  std::mutex mutex_;  ///< This guards changes of the members below, which commit() reads.
  std::vector<TopicPartition> by_id_;  ///< The index is the id of an assignment.
  TopicIds topic_ids_;
  StageMark stage_mark_;
  std::map<TopicPartition, std::optional<Offset>> first_offsets_;  ///< These are for kFirstWord.
  std::set<TopicPartition> with_commit_;  ///< This process has fetched or made a commit of these.
};

}  // namespace spool
