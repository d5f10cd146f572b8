#pragma once
/// Topic, transaction and consumer group administration, for a directory or a cluster.

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/place_name.h"
#include "client/open_transaction.h"
#include "group/membership.h"
#include "group/undo_file.h"
#include "log/deletion/trim.h"

namespace spool {

using client::OpenTransaction;

/// A partition that fails does not hide the others.
template <class T>
using PerPartition = std::map<PartitionId, Result<T>>;

struct LogRange {
  Offset start;
  Offset end;  ///< regardless of open transactions
};

struct PartitionDescription {
  std::optional<LogRange> range = {};  ///< unset without a leader
  std::optional<std::int64_t> segments = {};
  std::optional<std::int64_t> bytes = {};  ///< like `segments`, without the remote tier
  Offset local_start = {};
  std::int64_t remote_bytes = 0;
};

struct EffectiveConfig {
  std::string value;
  std::string_view source;  ///< "topic", "broker" or "default"
};
using EffectiveConfigs = std::map<std::string, EffectiveConfig>;
/// For a ConfigSource of DescribeConfigs.
[[nodiscard]] std::string_view config_source_name(int source);

struct TopicDescription {
  PerPartition<PartitionDescription> partitions;
  /// Of the partitions without an error; unset if they are not available.
  Result<std::optional<std::vector<OpenTransaction>>> transactions;
  /// Unset if they may not be read. For a directory, without a running broker's defaults.
  std::optional<EffectiveConfigs> configs = {};
};

struct ClusterDescription {
  enum class Kind : std::uint8_t { kSpool, kKafka, kMember, kCluster };
  Kind kind = Kind::kCluster;
  std::string id = "none";
  std::optional<std::string> directory;
  std::optional<std::string> owner;           ///< of the directory
  std::string node = "none";                  ///< that the directory belongs to
  std::map<std::int32_t, std::string> nodes;  ///< addresses of the live brokers
  std::optional<std::int64_t> controller;
  std::vector<TopicInfo> topics;
};

struct GroupView {
  std::string name;
  GroupRecord record;
  std::vector<LiveMember> members;  ///< one entry for each topic of each member
  std::string broker_state = {};    ///< set if the coordinator knows of members

  /// Adds a member that the coordinator reported.
  void add_member(const std::string& id, const std::string& client_id, const std::string& host,
                  std::map<std::string, std::set<std::int32_t>> assignment);
  [[nodiscard]] bool active() const { return !members.empty() || !broker_state.empty(); }
  /// Unset for an active group whose members the client cannot describe.
  [[nodiscard]] std::optional<std::int64_t> member_count() const;
  /// "process 123, CLIENT at HOST".
  [[nodiscard]] std::string member_names() const;
  [[nodiscard]] std::string state() const {
    return !broker_state.empty() ? broker_state : active() ? "Stable" : "Empty";
  }
};

/// A group begins with its first commit, although a broker records any group that had a member.
[[nodiscard]] inline bool has_begun(const GroupRecord& record) {
  return !record.offsets.empty() || record.consumer_epoch;
}

struct OffsetUpdate {
  std::vector<OffsetChange> changes;
  std::vector<TopicInfo> topics;  ///< the update must not outlive the deletion of one of these
  bool reset = false;             ///< the offsets are the user's choice, not those of another group
  bool force = false;             ///< fence the group's members
};

/// For one thread. With `validate_only` a call changes nothing and returns what would happen.
class Admin {
 public:
  struct Features {
    bool segment_files = false;  ///< segment counts and sizes are known
    bool force = false;          ///< the members of a group can be fenced
    bool stores_undo = false;    ///< undo points are kept with the offsets, not by each client
    bool coordinated = false;    ///< changing a group's offsets needs no lock_idle_group()
  };
  using Partitions = std::vector<PartitionId>;
  using Groups = std::map<std::string, Result<GroupView>>;
  using GroupFilter = std::function<bool(const std::string&)>;
  struct Selection {
    const TopicInfo* topic = nullptr;
    Partitions partitions;
  };

  virtual ~Admin() = default;
  [[nodiscard]] virtual Features features() const = 0;
  [[nodiscard]] virtual PlaceName place() const = 0;
  [[nodiscard]] Error unknown_group(const std::string& group) const {
    return place().lacks("group", group);
  }
  /// Fails if the location holds something other than logs, so that it is not shown as empty.
  [[nodiscard]] virtual Result<void> check_location() { return {}; }
  [[nodiscard]] virtual Result<ClusterDescription> describe_cluster() = 0;

  // Details that cost a request or an access right are loaded only on demand.
  [[nodiscard]] virtual Result<TopicInfo> find_topic(const std::string& name) = 0;
  [[nodiscard]] virtual Result<std::vector<TopicInfo>> list_topics() = 0;
  /// Leaves unset what is unavailable.
  virtual void load_ids_and_replicas(std::vector<TopicInfo>& topics) = 0;
  /// Leaves `config_known` false if the configs may not be read.
  [[nodiscard]] virtual Result<void> load_config(TopicInfo&) { return {}; }

  /// `replicas` may be -1 for the default. Errc::kExists; Errc::kUsage for a rejected config.
  [[nodiscard]] virtual Result<void> create_topic(const std::string& name, std::int32_t partitions,
                                                  std::int32_t replicas, TopicConfig config,
                                                  bool validate_only) = 0;
  [[nodiscard]] virtual Result<TopicInfo> alter_topic(TopicInfo topic, const TopicChange& change,
                                                      bool validate_only) = 0;
  /// Also deletes its committed offsets. Errc::kDeleted if it is already gone.
  [[nodiscard]] virtual Result<void> delete_topic(const TopicInfo& topic, bool validate_only) = 0;
  // These do the same for many topics, and return the outcome for each. By default they change one
  // topic after the other.
  [[nodiscard]] virtual std::vector<Result<void>> create_topics(
      const std::vector<std::string>& names, std::int32_t partitions, std::int32_t replicas,
      const TopicConfig& config, bool validate_only);
  [[nodiscard]] virtual std::vector<Result<TopicInfo>> alter_topics(
      const std::vector<TopicInfo>& topics, const TopicChange& change, bool validate_only);
  [[nodiscard]] virtual std::vector<Result<void>> delete_topics(
      const std::vector<TopicInfo>& topics);

  [[nodiscard]] virtual Result<PerPartition<PartitionDescription>> describe_partitions(
      const TopicInfo& topic, const Partitions& partitions, bool with_sizes) = 0;
  /// Where describe_partitions() has no sizes: the bytes of each partition's largest replica.
  /// Follows list_topics(), and leaves out what is unavailable.
  [[nodiscard]] virtual std::map<TopicPartition, std::int64_t> replica_sizes() { return {}; }
  /// Errc::kUnreachable for a partition without a leader.
  [[nodiscard]] Result<PerPartition<LogRange>> log_ranges(const TopicInfo& topic,
                                                          const Partitions& partitions);
  struct Probe {
    const TopicInfo* topic = nullptr;
    PartitionId partition;
    LogRange range;
    /// Of the first record in the range, even if its transaction is open; nullopt if the range
    /// holds only transaction markers and aborted records.
    Result<std::optional<TimestampMs>> time = std::nullopt;
  };
  /// Sets their times. No two may have the same partition.
  virtual void probe_first_records(std::span<Probe> probes) = 0;
  /// The first record at or after `time`, else the log end.
  [[nodiscard]] virtual Result<std::map<TopicPartition, Offset>> offsets_for_time(
      const TopicInfo& topic, const Partitions& partitions, TimestampMs time) = 0;
  [[nodiscard]] virtual Result<PerPartition<TrimResult>> delete_records(
      const TopicInfo& topic, const std::map<PartitionId, Offset>& before, TrimBelowStart below,
      bool validate_only) = 0;

  /// Unless the list is `required`, a missing access right or capability gives nullopt.
  [[nodiscard]] virtual Result<std::optional<std::vector<OpenTransaction>>> list_transactions(
      const TopicInfo& topic, const Partitions& partitions, bool required) = 0;
  [[nodiscard]] virtual Result<void> abort_transaction(const OpenTransaction& transaction) = 0;

  /// Sorted. With `quick`, groups that have not committed yet may be missing.
  [[nodiscard]] virtual Result<std::vector<std::string>> list_groups(bool quick) = 0;
  /// A group that may not be described has an error in its place.
  [[nodiscard]] virtual Result<Groups> describe_groups(const GroupFilter& wanted) = 0;
  // Both give nullopt for an unknown group.
  [[nodiscard]] virtual Result<std::optional<GroupView>> describe_group(
      const std::string& group) = 0;
  [[nodiscard]] virtual Result<std::optional<GroupRecord>> fetch_offsets(
      const std::string& group) = 0;
  /// Like fetch_offsets(), but an unknown group is one without offsets. Telling them apart takes a
  /// DescribeGroups request, at which librdkafka may hang or abort if the broker lacks it.
  [[nodiscard]] virtual Result<GroupRecord> offsets_or_none(const std::string& group) {
    TRY_ASSIGN(auto record, fetch_offsets(group));
    return std::move(record).value_or(GroupRecord());
  }
  /// Reports offsets that an open transaction commits; for all groups if none is named.
  [[nodiscard]] virtual Result<void> report_pending_offsets(std::vector<std::string>) { return {}; }
  /// Where the group's undo point is kept; see UndoPoint. The file's folder may not exist yet.
  [[nodiscard]] virtual Result<UndoFile> undo_file(const std::string& group) = 0;

  /// Errc::kConflict if the group has members that read `topics` (any topic if empty), unless
  /// `force`. Hold the result while planning and making either change below.
  [[nodiscard]] Result<DirLocks::ByteLock> lock_idle_group(const std::string& group,
                                                           const std::set<std::string>& topics = {},
                                                           bool force = false);
  /// Durable on return. A reset is verified by reading it back.
  [[nodiscard]] virtual Result<void> alter_offsets(const std::string& group,
                                                   const OffsetUpdate& update) = 0;
  [[nodiscard]] virtual Result<void> delete_group(const std::string& group) = 0;

  // The calls above for many topics or groups, in order. A cluster takes a few round trips for all.
  [[nodiscard]] virtual std::vector<Result<TopicInfo>> find_topics(
      const std::vector<std::string>& names);
  /// Also loads the configs.
  [[nodiscard]] virtual std::vector<Result<TopicDescription>> describe_topics(
      std::vector<TopicInfo>& topics);
  [[nodiscard]] virtual std::vector<Result<PerPartition<LogRange>>> log_ranges_of(
      const std::vector<Selection>& topics);
  [[nodiscard]] virtual Result<std::map<TopicPartition, Offset>> offsets_for_time_of(
      const std::vector<Selection>& topics, TimestampMs time);
  /// Leaves out unknown groups; one that may not be described has an error in its place.
  [[nodiscard]] virtual Result<Groups> describe_named_groups(const std::set<std::string>& names);
  [[nodiscard]] virtual std::map<std::string, Result<void>> alter_offsets_of(
      const std::map<std::string, OffsetUpdate>& updates);

 protected:
  /// Also does what load_config() does.
  [[nodiscard]] virtual Result<std::optional<EffectiveConfigs>> describe_configs(TopicInfo& topic);
  [[nodiscard]] static PerPartition<LogRange> ranges_of(
      const TopicInfo& topic, const PerPartition<PartitionDescription>& described);
  /// Keeps local processes from joining. A coordinator rejects conflicting changes by itself.
  [[nodiscard]] virtual Result<DirLocks::ByteLock> lock_group(const std::string&) { return {}; }
};

[[nodiscard]] std::optional<Offset> committed_offset(const std::optional<GroupRecord>& record,
                                                     const TopicPartition& at);
/// Errc::kIo unless `stored` reflects every change.
[[nodiscard]] Result<void> verify_offsets(const std::string& group,
                                          const std::optional<GroupRecord>& stored,
                                          const std::vector<OffsetChange>& changes);

}  // namespace spool
