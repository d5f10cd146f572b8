#pragma once
/// The topics and partitions of one `consume`: which exist, which are assigned to this process,
/// where each starts, and where their offsets are committed.

#include <atomic>
#include <list>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "backend/partition_reader.h"
#include "base/long_wait.h"
#include "engine/consume/commit_rule.h"
#include "engine/consume/consume_options.h"
#include "engine/consume/move_recorder.h"
#include "engine/consume/offsets_file.h"
#include "engine/consume/topic_finder.h"
#include "store/restores.h"

namespace spool {

/// A selected partition, whether or not the group has assigned it to this process.
struct ConsumedPartition : PartitionReader {
  using PartitionReader::PartitionReader;

  enum class State : std::uint8_t {
    kUnassigned,
    kAssigned,  ///< its start offset is not known yet
    kReading,
    kRevoking,  ///< released once all that was delivered is committed
  };
  State state = State::kUnassigned;
  [[nodiscard]] bool owned() const { return state >= State::kReading; }
  [[nodiscard]] bool readable() const {
    return state == State::kReading && !finished && fetcher->ready;
  }
  /// Whether --exec or --ack-fd have yet to confirm a record.
  [[nodiscard]] bool in_flight() const { return processed < delivered; }
  /// Whether a record is waiting to be delivered.
  [[nodiscard]] bool has_records() const {
    return state == State::kReading && (rewound || (!finished && (!caught_up || fetcher->ready)));
  }

  std::size_t topic_partitions = 0;  ///< all of its topic, when it was assigned
  int id = -1;                       ///< for the Committer; each assignment gets a new one
  Offset delivered;   ///< after the last record that was printed or queued for a command
  Offset processed;   ///< after the last record that --exec or --ack-fd confirmed
  Offset counted;     ///< after the last record that any assignment filtered or skipped
  Offset overridden;  ///< the group's offset, until the user knows that --offsets-from is before it

  /// What another member has committed, and whether a record is left to read after it.
  struct OthersProgress {
    Offset committed{-1};
    std::int64_t since_ms = 0;
    std::optional<bool> at_end = {};
  } others;

  bool resolved = false;        ///< its range is known
  bool deferred = false;        ///< it had no leader when the command began
  bool original = false;        ///< it existed when the command began
  bool appeared = false;        ///< it was added, or --include found it, after the command began
  bool explicit_start = false;  ///< the options give its start, and that has not been used yet
  Offset start_counted_from = kNoLimit;  ///< for -o end and -o -N: the end at that time
  bool rewound = false;                  ///< it is closed, and opens again at `delivered`
  std::optional<Offset> uncommitted;     ///< where it was released under --commit never
  std::optional<Offset> first_start;     ///< its start, if it was assigned without a saved offset
  std::optional<std::int64_t> offset_missed_ms;  ///< since when its group has denied a known commit
  std::int64_t stuck_at_ms = INT64_MAX;          ///< when the wait for a leader becomes a warning
};

/// Keeps something beside a group's offsets, which counts only while their metadata has its word.
class CommitObserver {
 public:
  virtual ~CommitObserver() = default;
  [[nodiscard]] virtual std::string word() const = 0;
  /// Their starts are chosen, and this assignment has committed nothing yet.
  [[nodiscard]] virtual Result<void> assigned(
      const std::vector<ConsumedPartition*>& partitions) = 0;
  /// For the thread of Subscription::commit().
  virtual void committed(const PartitionOffsets& offsets) = 0;
  /// After the last commit.
  virtual void finish() = 0;
};

/// For one thread, except for commit().
class Subscription {
 public:
  /// Borrows everything.
  Subscription(Consumer& consumer, const ConsumeOptions& options, Committer& committer);

  /// Set if commits move a group, before any partition is started.
  std::optional<MoveRecorder> undo;
  CommitObserver* observer = nullptr;  ///< set before any partition is started
  /// The offsets of the group of --peek; set before discover().
  PartitionOffsets peeked;
  /// The topics of --to that this run had to create, until its first partitions start.
  std::vector<std::string> created_outputs;
  TimestampMs outputs_missed;  ///< just before they were found missing
  /// --offsets-from: positions that win over the committed ones; nullopt to be asked again later.
  std::function<Result<std::optional<PartitionOffsets>>()> own_offsets;
  /// With that: the restores of a topic, which the program's store knows nothing of.
  std::function<Result<Restores>(const TopicInfo&)> restores;
  /// For --state: is asked before partitions start that have no committed offset.
  std::function<Result<void>(const std::vector<TopicPartition>&)> check_without_offsets;
  /// For --state: is told of a topic that the options start before its committed offsets.
  std::function<void(const std::string&)> on_rewind;
  /// Is told of an assignment that a rebalance ends, while it can still commit.
  std::function<void(int id)> on_release;

  [[nodiscard]] std::list<ConsumedPartition>& partitions() { return partitions_; }
  [[nodiscard]] std::vector<PartitionReader*> readers(const std::string& topic);
  /// The topics that exist, in the order of reading.
  [[nodiscard]] std::vector<std::string> topic_names() const;
  /// Whether the command continues if the topic is deleted.
  [[nodiscard]] bool survives_deletion(const std::string& topic) const {
    return finder_.survives_deletion(topic);
  }
  /// Null unless the partition is owned.
  [[nodiscard]] ConsumedPartition* find(const TopicPartition& at);
  [[nodiscard]] ConsumedPartition* find(int id);
  /// After the last record that an earlier assignment of the partition delivered.
  [[nodiscard]] Offset delivered_before(const TopicPartition& at) { return delivered_before_[at]; }

  std::atomic<bool> told_unlisted = false;  ///< as in CommitNote, by this run or an earlier one

  /// Whether the group is about to assign further partitions, and takes none away.
  [[nodiscard]] bool expects_partitions() const {
    return group_.name && revoking_.empty() && !consumer_.fully_assigned();
  }
  [[nodiscard]] bool all_finished() const;
  /// Whether this member has its share, and has read all that is known to be there.
  [[nodiscard]] bool is_caught_up() const;
  [[nodiscard]] bool has_deleted() { return !consumer_.deleted_topics(false).empty(); }
  [[nodiscard]] Result<std::vector<TopicInfo>> topics_with_configs();
  [[nodiscard]] Result<std::string> committed_metadata(const ConsumedPartition& p) {
    return consumer_.committed_metadata(p.at());
  }
  /// Whether consume has committed for the partition, and not only a reset. True if in doubt.
  [[nodiscard]] bool has_own_commit(const ConsumedPartition& partition);
  /// Whether this is an outage of a broker, and the command follows and so waits for its end. Says
  /// so once. `in_transaction`: the transaction may also have timed out meanwhile. Any thread.
  [[nodiscard]] bool outlasts(const Error& error, bool in_transaction = false);

  /// Reads an owned partition from this offset on.
  [[nodiscard]] Result<void> open(ConsumedPartition& partition, Offset from);
  /// Delivers an assignment's records again from `offset`, after the next poll().
  void rewind(int id, Offset offset);
  /// Ends an assignment but keeps the partition, which starts again at the group's offset.
  void reassign(int id);
  /// While this is set, revoked partitions are still read.
  void delay_revoking(bool delays);
  /// At a record below ConsumedPartition::overridden.
  void report_return(ConsumedPartition& partition);

  /// Looks for the topics, and for partitions that they have gained.
  [[nodiscard]] Result<void> discover() { return finder_.discover(); }
  /// Applies the backend's news: new data, added and deleted topics, rebalances.
  [[nodiscard]] Result<void> poll();
  [[nodiscard]] Result<void> poll_group();
  /// Whether start_assigned() has work to do.
  [[nodiscard]] bool has_assigned() const;
  /// Begins to read newly assigned partitions, after `prepare` has succeeded.
  [[nodiscard]] Result<void> start_assigned(const std::function<Result<void>()>& prepare);
  /// Releases revoked partitions that are committed and not `busy`.
  [[nodiscard]] Result<void> release_revoked(const std::function<bool(int id)>& busy);
  /// Returns the error, unless the command survives_deletion().
  [[nodiscard]] Result<void> on_deleted(std::string topic, const Error& error);
  /// Ends each partition where its log ends now.
  [[nodiscard]] Result<void> stop_following();
  /// Whether all records up to the ends were consumed, by this process or by other members.
  [[nodiscard]] Result<bool> exhausted();
  void prepare_wait(WaitSet& wait);

  /// Counts markers and filtered records up to the reader's position as consumed.
  void consume_skipped(ConsumedPartition& partition);
  /// Leaves out deleted topics; a transaction that has one fails with Errc::kDeleted.
  [[nodiscard]] Result<void> commit(const std::vector<LaneCommit>& commits,
                                    Producer* transaction = nullptr,
                                    const std::string& metadata = {});

 private:
  using State = ConsumedPartition::State;

  [[nodiscard]] const Reporter& reporter() const { return consumer_.options.reporter; }

  [[nodiscard]] Result<void> add_partitions(const TopicInfo& topic,
                                            const std::vector<PartitionId>& chosen);
  [[nodiscard]] Result<void> resolve(const std::vector<ConsumedPartition*>& partitions);
  [[nodiscard]] Result<void> start_at_peeked(std::vector<ConsumedPartition*> partitions);
  [[nodiscard]] Result<void> check_deleted();
  [[nodiscard]] Result<PartitionOffsets> committed(const std::vector<ConsumedPartition*>& wanted,
                                                   bool stable);
  [[nodiscard]] Result<Start::Reason> choose_start(ConsumedPartition& partition,
                                                   std::optional<Offset> committed,
                                                   const PartitionOffsets& at_reset_time);
  using Starts = std::vector<std::pair<ConsumedPartition*, Start::Reason>>;
  void report_move(const Starts& starts, const PartitionOffsets& committed) const;
  void report_created_outputs(const Starts& starts);
  void report_uncommitted(const Starts& starts, const PartitionOffsets& committed);
  [[nodiscard]] Result<void> record_undo(const Starts& starts, const PartitionOffsets& committed);
  [[nodiscard]] Result<bool> others_finished(const std::vector<ConsumedPartition*>& others);
  [[nodiscard]] bool only_empty_tail_is_left(ConsumedPartition& partition, Offset committed);
  [[nodiscard]] std::vector<ConsumedPartition*> in_state(State state);
  [[nodiscard]] bool may_defer() const;
  void note_unavailable(ConsumedPartition& partition);
  void drop_lost(const std::vector<TopicPartition>& lost);
  void unassign(ConsumedPartition& partition);
  void note_commits(const PartitionOffsets& offsets);
  [[nodiscard]] bool believes(const PartitionOffsets& offsets,
                              const std::vector<ConsumedPartition*>& assigned);
  [[nodiscard]] Result<void> try_start_assigned();
  [[nodiscard]] Result<void> report_own_offset(ConsumedPartition& partition,
                                               const PartitionOffsets& own,
                                               const PartitionOffsets& committed);
  void apply_revoking();
  void note_waiting();

  Consumer& consumer_;
  const ConsumeOptions& options_;
  const GroupOptions& group_;
  Committer& committer_;
  const TimestampMs began_;
  TopicFinder finder_;
  std::list<ConsumedPartition> partitions_;  ///< in the order of reading
  std::map<TopicPartition, ConsumedPartition*> index_;
  PartitionOffsets delivered_before_;
  OffsetWitnesses file_witnesses_;     ///< as of the last committed()
  bool draining_ = false;              ///< after stop_following()
  bool urgent_ = false;                ///< as in the last rebalance
  std::set<TopicPartition> revoking_;  ///< by that, and still owned
  bool delays_revoking_ = false;
  std::int64_t revoking_progress_ms_ = 0;
  std::int64_t revoking_left_ = 0;
  std::int64_t next_start_ms_ = 0;
  std::int64_t next_others_ms_ = 0;
  std::optional<LongWait> waiting_;
  const char* waiting_for_ = nullptr;
  std::int64_t idle_since_ms_ = INT64_MAX;  ///< while a follower waits for a spare partition
  bool told_idle_ = false;
  std::atomic<bool> in_outage_{false};

  std::mutex mutex_;  ///< guards changes of the members below, which commit() reads
  std::vector<TopicPartition> by_id_;
  TopicIds topic_ids_;
  std::set<TopicPartition> with_commit_;  ///< that this process has fetched or made
};

}  // namespace spool
