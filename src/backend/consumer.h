#pragma once
/// The read side of a backend: one Fetcher for each partition, and a Consumer for what they share,
/// which is metadata, waiting, group membership and commits.

#include <algorithm>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <poll.h>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/reporter.h"
#include "group/offset_store.h"
#include "log/lookup.h"
#include "log/record_stream.h"
#include "store/store.h"

namespace spool {

class Producer;
namespace client {
struct OpenTransaction;
}  // namespace client

inline constexpr Offset kNoLimit{std::numeric_limits<std::int64_t>::max()};

using PartitionOffsets = std::map<TopicPartition, Offset>;

[[nodiscard]] inline Error topic_deleted(const std::string& topic) {
  return {Errc::kDeleted, 0, "topic '" + topic + "' was deleted"};
}

struct ConsumerOptions {
  bool read_committed = true;
  bool control = false;       ///< transaction markers are returned as records
  bool skip_damaged = false;  ///< damage is reported, counted and skipped
  bool follow = false;
  bool record_headers = true;  ///< false: the backend may leave them out
  bool batch_headers = false;  ///< the caller uses codec, producer id or epochs of batches
  bool last_stable = false;    ///< the caller shows the last stable offset, so it must be exact
  bool stored = false;         ///< the caller copies batches with Access::kStored
  bool few_records = false;    ///< a hint: small fetches will do
  bool resumable = false;      ///< offsets outlive the command, in a group or a file
  std::optional<std::string> group = {};
  bool static_assignment = false;      ///< commits to the group without sharing partitions
  bool commits = false;                ///< to the group
  std::set<std::string> written = {};  ///< the topics of its results, state and dead letters
  std::optional<std::int32_t> rebalance_timeout_ms = {};  ///< overrides the configured one
  /// A call that blocks fails with Errc::kTimeout after this long without data.
  std::optional<std::int64_t> timeout_ms = {};
  Reporter reporter = {};
  std::function<void(const std::string&)> on_damage = {};
  /// The offsets [from, to) of a partition vanished unread; an error ends the reading. The message
  /// is empty for damage, which has its own. By default it is a warning.
  std::function<Result<void>(const std::string& partition, Offset from, Offset to,
                             const std::string& message)>
      on_loss = {};
  /// Follows on_loss if the records were deleted after the reader, or an earlier run of its job,
  /// had a position before them. A start that the user chose is no such position.
  std::function<void()> on_overtaken = [] {};

  [[nodiscard]] Result<void> lose(const std::string& partition, Offset from, Offset to,
                                  const std::string& message) const {
    if (from >= to) return {};
    if (on_loss) return on_loss(partition, from, to, message);
    if (!message.empty()) reporter.warning(message);
    return {};
  }
  /// For a reader that retention has overtaken.
  [[nodiscard]] Result<void> overtaken(const std::string& partition, Offset from, Offset to) const {
    TRY(lose(partition, from, to,
             partition + ": " + std::to_string(to - from) +
                 " records were deleted before they were read, from offset " +
                 std::to_string(from.value())));
    if (from < to) on_overtaken();
    return {};
  }
};

/// How a partition will be read, so that the backend can choose how to fetch it.
enum class Access : std::uint8_t {
  kSequential,   ///< to a known end; other partitions may wait meanwhile
  kInterleaved,  ///< in turns with other partitions; next() never blocks
  kMerged,       ///< record by record beside other partitions; next() blocks
  kBacklog,      ///< like kMerged, but next() blocks for about a second at most
  kScan,         ///< a short range, by itself; next() blocks
  kStored,       ///< through next_stored()
};

/// Reads one partition batch by batch. Commands use it through PartitionReader.
class Fetcher {
 public:
  explicit Fetcher(TopicPartition partition) : at(std::move(partition)) {}
  virtual ~Fetcher() = default;
  Fetcher(const Fetcher&) = delete;
  Fetcher& operator=(const Fetcher&) = delete;

  const TopicPartition at;
  // As of the last Consumer::load_offsets().
  Offset log_start;
  Offset local_start;  ///< what lies below is known to be only in a tiered store
  Offset last_stable;  ///< the high watermark, where open transactions were not looked for
  Offset high_watermark;
  bool available = true;  ///< false: the partition has no leader, and the offsets are unknown
  /// Whether next() may have something new. The backend sets it and the caller clears it.
  bool ready = true;
  /// From then on, by the steady clock, a follower's fetcher becomes ready even without news.
  std::int64_t recheck_ms = INT64_MAX;

  /// In place of Consumer::load_offsets(), from another fetcher of the partition.
  void copy_offsets(const Fetcher& other) {
    log_start = other.log_start;
    last_stable = other.last_stable;
    high_watermark = other.high_watermark;
  }
  [[nodiscard]] virtual bool on_cluster() const { return false; }

  /// A hint that seek() or scan() follows, to read from `from` up to `until`. Where fetching takes
  /// round trips, the partitions that are expected or open share them.
  virtual void expect(Offset /*from*/, Offset /*until*/, Access /*access*/) {}
  /// Starts reading at `from`. About `peers` partitions share the read-ahead memory.
  [[nodiscard]] virtual Result<void> seek(Offset from, Access access, std::size_t peers) = 0;
  /// Releases files, memory and fetches until the next seek().
  virtual void close() = 0;
  /// Between batches: releases what next() can cheaply get again.
  virtual void park() {}
  /// The memory that close() would release; 0 where reopening is too slow to be worth it.
  [[nodiscard]] virtual std::size_t reclaimable_bytes() const { return 0; }

  enum class Status : std::uint8_t {
    kRecords,
    kPending,          ///< records exist and have not arrived yet
    kEnd,              ///< no more records for now
    kOpenTransaction,  ///< no more records until the transaction of `header` ends
  };
  /// Borrowed until the next call.
  struct Batch {
    Status status = Status::kEnd;
    const BatchHeader* header = nullptr;
    const RecordView* first = nullptr;
    RecordIterator* rest = nullptr;  ///< the caller drains it before the next call
  };
  /// The next batch that a consumer may see. The log is known to reach `end`, unless that is
  /// kNoLimit, so that an earlier end is an error. Errc::kCorrupt, Errc::kDeleted.
  [[nodiscard]] virtual Result<Batch> next(Offset end) = 0;
  /// The next batch byte for byte, markers and aborted records included; nullopt at the end.
  /// Offsets below `end` that have vanished are lost.
  [[nodiscard]] virtual Result<std::optional<BatchView>> next_stored(Offset end) = 0;
  /// Between batches: everything below this offset was returned or skipped.
  [[nodiscard]] virtual Offset position() const = 0;
  /// The caller has read up to the high watermark.
  virtual void reached_log_end() {}
  /// Those that the partition has now. It costs a search or several requests.
  [[nodiscard]] virtual Result<std::vector<client::OpenTransaction>> open_transactions() = 0;
  /// Between batches: moves whole ones below `end` into an empty run, without decoding them. If it
  /// stays empty, next() has to go on.
  [[nodiscard]] virtual Result<void> next_run(Offset end, BatchRun& run) = 0;

  /// Offers the records of a stable range in offset order, for a fetcher that is closed.
  [[nodiscard]] virtual Result<void> scan(Offset from, Offset to, RecordTimes& times) = 0;
  /// Offers the stable record with the greatest timestamp, or on a cluster the last one.
  [[nodiscard]] virtual Result<void> scan_newest(RecordTimes& times) = 0;

  [[nodiscard]] std::string name() const {
    return at.topic + "-" + std::to_string(at.partition.value());
  }
};

/// The descriptors and the deadline of one poll(2).
struct WaitSet {
  std::vector<pollfd> fds;
  int timeout_ms = -1;

  void add(int fd) { fds.push_back({fd, POLLIN, 0}); }
  void at_most(std::int64_t ms) {
    if (timeout_ms < 0 || ms < timeout_ms)
      timeout_ms = static_cast<int>(std::clamp<std::int64_t>(ms, 0, INT32_MAX));
  }
  void wait() { wait_for(fds, timeout_ms); }
};

/// For one thread, except where a call says otherwise. It must outlive its fetchers.
class Consumer {
 public:
  explicit Consumer(ConsumerOptions given) : options(std::move(given)) {}
  virtual ~Consumer() = default;
  Consumer(const Consumer&) = delete;
  Consumer& operator=(const Consumer&) = delete;

  const ConsumerOptions options;

  /// Name, id and partitions; the configs may be unknown. Errc::kNotFound.
  [[nodiscard]] virtual Result<TopicInfo> find_topic(const std::string& name) = 0;
  /// Finds many topics with one request, where that saves round trips. It may leave out any of
  /// them, and find_topic() then tells the outcome.
  [[nodiscard]] virtual std::map<std::string, TopicInfo> find_topics(
      const std::vector<std::string>& /*names*/) {
    return {};
  }
  /// Names and partitions of all topics.
  [[nodiscard]] virtual Result<std::vector<TopicInfo>> list_topics() = 0;
  /// Adds the configs that are set for each topic, if they may be read.
  [[nodiscard]] virtual Result<void> load_configs(std::span<TopicInfo> /*topics*/) { return {}; }
  [[nodiscard]] Result<void> load_config(TopicInfo& topic) { return load_configs({&topic, 1}); }
  /// Watches the topic for deletion, and joins the group for these partitions. Called again when
  /// the topic grows. Returns the id that tells it from a later topic of the same name, if known.
  [[nodiscard]] virtual Result<std::optional<Uuid>> subscribe(
      const TopicInfo& topic, const std::vector<PartitionId>& partitions) = 0;
  virtual void unsubscribe(const std::string& topic) = 0;
  /// Subscribed topics that were found deleted. `confirm` allows no stale answer.
  [[nodiscard]] virtual std::set<std::string> deleted_topics(bool confirm) = 0;

  [[nodiscard]] virtual std::unique_ptr<Fetcher> fetcher(const TopicInfo& topic,
                                                         PartitionId partition) = 0;
  struct OffsetsQuery {
    bool last_stable = false;  ///< must be exact, which costs a search in a directory
    bool may_defer = false;    ///< a partition without a leader is unavailable, not an error
  };
  [[nodiscard]] virtual Result<void> load_offsets(const std::vector<Fetcher*>& fetchers,
                                                  OffsetsQuery query) = 0;
  using PartitionTimes = std::vector<std::pair<Fetcher*, TimestampMs>>;
  /// Returns the first record of each partition at or after its time, else its end.
  [[nodiscard]] virtual Result<PartitionOffsets> offsets_for_times(const PartitionTimes& times) = 0;
  [[nodiscard]] Result<PartitionOffsets> offsets_for_time(const std::vector<Fetcher*>& fetchers,
                                                          TimestampMs time) {
    PartitionTimes times;
    for (Fetcher* fetcher : fetchers)
      times.emplace_back(fetcher, time);
    return offsets_for_times(times);
  }

  /// Marks fetchers ready, without blocking. True if topics or partitions may have been added.
  [[nodiscard]] virtual Result<bool> poll() = 0;
  /// Adds what to wait for before the next poll() and poll_group().
  virtual void prepare_wait(WaitSet& wait) = 0;

  struct Rebalance {
    std::vector<TopicPartition> assigned;
    std::vector<TopicPartition> revoking;  ///< all that are to be committed, then released
    std::vector<TopicPartition> lost;      ///< to be released at once; nothing can be committed
    /// The whole group waits for the release, so a stalled pipeline must not hold it up.
    bool urgent = false;
  };
  /// Changes of the assignment, without blocking; nullopt when there is no news.
  [[nodiscard]] virtual Result<std::optional<Rebalance>> poll_group() = 0;
  /// Whether poll_group() should be called before more is read.
  [[nodiscard]] virtual bool rebalance_due() { return false; }
  virtual void release(const std::vector<TopicPartition>& partitions) = 0;
  /// Whether this member has its whole share.
  [[nodiscard]] virtual bool fully_assigned() const = 0;
  /// Whether the coordinator has yet to confirm that no other member has this one's instance ID.
  /// Until then, initializing the member's transactional ID could fence a live member.
  [[nodiscard]] virtual bool awaits_instance_id() const { return false; }
  /// Returns whether the consumer has reported that it waits for another member's instance ID.
  [[nodiscard]] virtual bool instance_id_is_held() const { return false; }
  /// Returns the client ID of a live member that belongs to another application, unless this
  /// consumer shares its client ID with a member. Call it before subscribe().
  [[nodiscard]] virtual std::optional<std::string> foreign_member() { return std::nullopt; }
  /// Returns whether it has warned that another application uses the group. Any thread may ask.
  [[nodiscard]] virtual bool warned_of_foreign_group() const { return false; }
  /// Whether a broker may abort a transaction that takes long, and then refuses its producer.
  [[nodiscard]] virtual bool transactions_expire() const { return false; }
  /// Tells `groups describe` how long the output has been stalled; 0: it is not. Any thread.
  virtual void report_blocked(std::int64_t /*for_ms*/) {}

  /// The group's offsets. `stable` waits for open transactions that commit any of them. Without
  /// it, offsets that cannot be fetched at the moment are left out.
  [[nodiscard]] virtual Result<PartitionOffsets> committed(
      const std::vector<TopicPartition>& partitions, bool stable) = 0;
  /// What was committed together with the partition's offset; see CommitTarget::metadata.
  [[nodiscard]] virtual Result<std::string> committed_metadata(const TopicPartition& at) = 0;
  /// The same as of the last committed() that returned the partition, without a request.
  [[nodiscard]] virtual std::string fetched_metadata(const TopicPartition& /*at*/) { return {}; }
  /// A word that describes a record below an offset that is being committed, so that a later run
  /// can tell whether the log still has it. Empty if there is none. For the thread of commit().
  [[nodiscard]] virtual std::string witness(const TopicPartition& /*at*/, Offset /*committed*/) {
    return {};
  }
  /// Whether the log now has other records below a committed offset than were read. Without a
  /// `witness`, that of the group counts, as of the last committed().
  [[nodiscard]] virtual bool has_diverged(const TopicPartition& /*at*/, Offset /*committed*/,
                                          std::string_view /*witness*/) {
    return false;
  }
  /// Where a commit goes: to the group by default.
  struct CommitTarget {
    Producer* transaction = nullptr;  ///< of the same backend; its records are committed too
    /// Stores the offsets instead of the group.
    std::function<Result<void>(const PartitionOffsets&)> store = {};
    std::string store_lock = {};  ///< names the store, where group members share it
    std::string metadata = {};    ///< for the group
  };
  /// Durable on return, as are the records below the offsets. Any thread, one call at a time.
  /// Errc::kRebalancing: try again after poll_group(). Errc::kDeleted: deleted_topics() has one of
  /// the topics, and the other offsets are to be committed again.
  [[nodiscard]] virtual Result<void> commit(const PartitionOffsets& offsets,
                                            const CommitTarget& target) = 0;
  /// Asks a broker to keep the offsets of the owned partitions, and leaves the group.
  /// Errc::kConflict if a coordinator rejected the last commit.
  [[nodiscard]] virtual Result<void> close() = 0;
};

}  // namespace spool
