#pragma once
/// Committed offsets of groups: the topic `__consumer_offsets` of a directory, read into memory and
/// appended to.
///
/// A group's records are in one partition of it, offsets_partition(). Each commit is one batch, so
/// all of it counts or nothing. What a transaction committed counts once its commit marker is
/// there. `DIR/spool.offsets` (offset_snapshot.h) spares reading the whole log; without it the same
/// comes out, later.
///
/// A group has a generation (that of its group record, -1 without one). A commit under another one
/// is refused under the append byte of the partition, with nothing written: so whoever raised it
/// can be sure that nothing of the members before comes behind.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "group/offset_records.h"
#include "group/offset_snapshot.h"
#include "log/admissions.h"
#include "log/appender.h"
#include "log/record_stream.h"
#include "record/builder.h"
#include "record/marker.h"
#include "store/store.h"

namespace spool {

struct TopicPartition {
  std::string topic;
  PartitionId partition;
  auto operator<=>(const TopicPartition&) const = default;
};

/// A committed offset, or with nullopt its removal.
struct OffsetChange {
  TopicPartition at;
  std::optional<Offset> offset;
  std::string metadata;
  Epoch leader_epoch{-1};                  ///< of the record before it, where the reader was told
  TimestampMs expire_time = kNoTimestamp;  ///< a broker keeps the offset at least until then
};

/// A group as its records say it. A copy: it does not follow what is committed later.
struct GroupRecord {
  std::map<TopicPartition, OffsetValue> offsets;
  std::optional<GroupValue> classic;
  std::optional<std::int32_t> consumer_epoch;  ///< of a group of the newer protocol
  /// The encoded records that are neither offsets nor the classic group, by key.
  std::map<std::string, std::string> other_records;
  /// -1 when there is no group record.
  [[nodiscard]] std::int32_t generation() const { return classic ? classic->generation : -1; }
};

/// Thread-safe: one call at a time, others wait.
class OffsetStore {
 public:
  /// Nothing is read or made until a call needs it.
  explicit OffsetStore(Store& store) : store_(store) {}

  /// For a topic that other nodes have too, and that this store does not make: batches are given to
  /// `append`, which returns when they are safe. Before anything else.
  using Append = std::function<Result<void>(PartitionId partition, MutableBytes batch)>;
  void append_by(Append append) { append_ = std::move(append); }
  /// Where this store appends by itself, `tell` hears of it. Must not wait. Before anything else.
  using Tell = std::function<void(PartitionId partition)>;
  void tell_appended(Tell tell) { tell_ = std::move(tell); }
  /// In a cluster a topic can be deleted while no coordinator runs. Commits then carry the id that
  /// `id_of` gives for a topic's name, and count only while it is the same. Before anything else.
  using TopicId = std::function<std::optional<Uuid>(const std::string& topic)>;
  void identify_topics_by(TopicId id_of) { id_of_ = std::move(id_of); }
  /// `skip` is told of damage at an offset of the log, and says whether to read on without the lost
  /// records. If not, the call fails with Errc::kUnreachable. Before anything else.
  using SkipDamage = std::function<bool(Offset offset, const Error& error)>;
  void on_damage(SkipDamage skip) { skip_damage_ = std::move(skip); }
  /// Others have written to the topic: all is read again, when it is needed.
  void read_again();

  /// What is committed now; reads what others appended since the last call. nullopt for a group
  /// without records. Errc::kConflict for a name longer than kClassicStringMax.
  [[nodiscard]] Result<std::optional<GroupRecord>> group(const std::string& name);
  /// All groups by name.
  [[nodiscard]] Result<std::map<std::string, GroupRecord>> groups();
  [[nodiscard]] Result<std::int32_t> generation(const std::string& name);

  /// Whether commits can work: Errc::kConflict where the topic is missing and cannot be made.
  [[nodiscard]] Result<void> may_commit();
  /// Durable on return. Makes the topic when it is missing. Errc::kConflict, nothing written, when
  /// the group's generation is another one than `generation`. The caller sees to it that the
  /// records below the offsets are on disk, see data_sync.h.
  /// `still` is asked under the append byte; what it says instead of yes is returned, with nothing
  /// written.
  [[nodiscard]] Result<void> commit(const std::string& name, std::int32_t generation,
                                    const std::vector<OffsetChange>& changes,
                                    const std::function<Result<void>()>& still = {});
  /// As commit(), under any generation; with `raise` the generation goes up by one in the same
  /// batch. Gives the generation afterwards.
  [[nodiscard]] Result<std::int32_t> change(const std::string& name,
                                            const std::vector<OffsetChange>& changes, bool raise,
                                            const std::function<Result<void>()>& still = {});
  /// Writes the group's record as it is given, with what it is now as `state_time`; for a server,
  /// which alone says what a group is. It replaces a group of a newer protocol. Durable on return.
  [[nodiscard]] Result<void> put_group(const std::string& name, GroupValue value);
  /// Encoded keys and values; nullopt is a tombstone.
  using Records = std::vector<std::pair<std::string, std::optional<std::string>>>;
  /// Appends records of one group atomically. Durable on return.
  [[nodiscard]] Result<void> put_records(const std::string& name, const Records& records);

  /// For a coordinator of transactions, which says who may write, and ends what it has begun.
  ///
  /// Takes commits of the producer in a partition of the topic, until its transaction ends there.
  /// Never waits.
  void admit(PartitionId partition, std::int64_t producer_id, std::int16_t epoch);
  /// Before the coordinator is asked, and with what it says; see log/admissions.h. Neither waits.
  [[nodiscard]] std::uint64_t begin_admission(PartitionId partition, std::int64_t producer_id);
  void end_admission(PartitionId partition, std::uint64_t question, std::int16_t epoch, bool yes);
  /// Commits that count when the producer's transaction is committed; under any generation. Durable
  /// on return. Errc::kConflict when the producer was not admitted.
  [[nodiscard]] Result<void> commit_in_transaction(const std::string& name,
                                                   std::int64_t producer_id, std::int16_t epoch,
                                                   const std::vector<OffsetChange>& changes);
  /// Ends the producer's transaction in a partition of the topic; durable on return.
  [[nodiscard]] Result<void> end_transaction(PartitionId partition, const TxnMarker& marker);
  /// What a transaction that has no end yet commits for the group.
  [[nodiscard]] Result<std::set<TopicPartition>> undecided(const std::string& name);
  /// Which partition of the topic is the group's; the topic is made where it is missing.
  [[nodiscard]] Result<PartitionId> partition_of(const std::string& name);

  /// Removes all records of a group; durable on return.
  [[nodiscard]] Result<void> remove(const std::string& name);

  /// Removes what all groups have committed of topics that are deleted; durable on return. Needs
  /// byte `topics`. A commit() whose `still` asks whether the topic is there is either before it
  /// or refused.
  [[nodiscard]] Result<void> remove_topics(const std::set<std::string>& topics);

  /// The same for all topics that no longer exist; see identify_topics_by().
  [[nodiscard]] Result<void> remove_deleted_topics();

  /// Renews the recovery point of the topic's partitions, and the snapshot where much was read
  /// behind the last one. Leaving it out costs time later, nothing else.
  void close();

  /// Records read behind the snapshot from which a new one is worth writing.
  static constexpr std::int64_t kSnapshotEvery = 10'000;

 private:
  struct Pending {
    std::string key;
    std::optional<std::string> value;
    Offset record;
  };
  struct Part {
    PartitionPlace place;  ///< the stream borrows it
    GroupEntries entries;
    std::optional<RecordStream> stream;
    std::map<std::int64_t, std::vector<Pending>> open;  ///< transactions by producer
    std::unique_ptr<Appender> appender;
    SnapshotMark mark;  ///< the last batch that was read
    /// The offset that comes next, where all before was read once. Should it be another one, then
    /// compaction has taken records that were not read, removals of entries maybe: the log is read
    /// anew. -1: it is being read for the first time.
    Offset due{-1};
    std::int64_t behind_snapshot = 0;  ///< records
    std::int64_t written = 0;          ///< batches
    RecentEntries recent;              ///< into `entries`
  };

  [[nodiscard]] Result<bool> open_topic();
  [[nodiscard]] Result<void> make_topic();
  [[nodiscard]] Result<Part*> part(std::int32_t number);
  [[nodiscard]] Result<void> open_part(Part& part);
  [[nodiscard]] Result<void> catch_up(Part& part);
  void read_anew(Part& part, Offset from);
  void take(Part& part);
  void apply(Part& part, std::string_view key, const std::optional<std::string_view>& value,
             Offset record);
  void end_transaction(Part& part, std::string_view control_key);
  [[nodiscard]] Result<Part*> current(const std::string& name);
  [[nodiscard]] std::int32_t part_count() const;
  void forget();
  /// Appends the records in one batch and syncs, when `check` agrees under the append byte.
  [[nodiscard]] Result<void> write(const std::string& name, const Records& records,
                                   const std::function<Result<void>(Part&)>& check);
  [[nodiscard]] Result<void> write_once(const std::string& name, const Records& records,
                                        const std::function<Result<void>(Part&)>& check);
  [[nodiscard]] Result<void> append(Part& to, MutableBytes batch,
                                    const std::function<Result<void>(Part&)>& check);
  [[nodiscard]] Result<void> renew_snapshot();
  [[nodiscard]] bool is_stale(const std::string& topic, const OffsetValue& value) const;
  [[nodiscard]] GroupRecord without_stale(GroupRecord record) const;
  [[nodiscard]] Result<std::map<std::string, GroupRecord>> stored_groups();
  [[nodiscard]] Result<void> remove_offsets(
      const std::function<bool(const std::string& topic, const OffsetValue&)>& which);

  Store& store_;
  std::mutex mutex_;  ///< guards all below
  std::optional<TopicInfo> topic_;
  std::map<std::int32_t, std::unique_ptr<Part>> parts_;  ///< those that were read
  std::optional<OffsetSnapshot> snapshot_;
  bool snapshot_looked_for_ = false;
  BatchBuilder builder_;
  std::mutex admit_mutex_;  ///< guards admitted_; may be taken with mutex_ held
  std::map<PartitionId, Admissions> admitted_;
  /// Whose transaction the next batch is of, and in which epoch.
  std::optional<std::pair<std::int64_t, std::int16_t>> producer_;
  Append append_;  ///< empty: an appender of each partition's own
  Tell tell_;
  TopicId id_of_;
  SkipDamage skip_damage_;
};

}  // namespace spool
