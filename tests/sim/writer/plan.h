#pragma once
/// What a seed decides before anything runs: the job, its options, and the faults it may meet.

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace spool::sim {

class World;

enum class Job : std::uint8_t { kProduce, kReplay, kConsume };

/// Where most faults of a schedule strike.
enum class Focus : std::uint8_t {
  kNone,
  kSource,       ///< a topic of the cluster
  kTarget,       ///< its leaders and its partitions change, but it loses nothing that was committed
  kTransaction,  ///< the one transaction of a produce without a resume file
  kRefusal,      ///< the target refuses the long results of a program
  kBackup,       ///< the target's directory is backed up, lost and restored
  kStage,        ///< the group of a `consume -b -g --to`, and its transactions
  kMarker,       ///< the markers of a job with a resume file
};

enum class Fault : std::uint8_t {
  kKill,
  kPowerCut,
  kStall,  ///< the process is suspended for longer than a transaction may last
  kLose,
  kDelay,
  kRepeat,
  kOutage,
  kFreeze,  ///< a broker accepts connections and says nothing, and the cluster replaces it
  kRefuse,  ///< the brokers take only small batches, and neither gzip nor zstd
  kMove,    ///< of a leader or the coordinator
  kExpire,
  kFence,  ///< another client, or a late request, changes the coordinator's state
  kWriteOnly,
  kOtherWriter,
  kTrimTarget,
  kCompactTarget,
  kTruncateTarget,
  kTrimSource,
  kCompactSource,
  kTruncateSource,
  kReplaceFile,
  kRestoreState,
  kEmptyReply,  ///< a fetch returns no records, although the source has some
  kThrottle,    ///< the same, with a throttle time
  kGrowSource,  ///< by a partition
  kGrowTarget,
  /// An unclean election takes acknowledged records of the open transaction, at a time when the
  /// producer has yet to look at the partition. Other writers then fill the log again.
  kLoseUncommitted,
  kDiskError,  ///< one call that changes the disk fails
  kRebalance,  ///< another member joins the group, and leaves later
  kEvict,      ///< the group goes on without the command, which learns of that later
  /// The only replica of a partition restarts. Meanwhile the coordinator takes the partition for
  /// deleted, and completes transactions without its markers (KAFKA-20734).
  kSkipMarker,
};
[[nodiscard]] std::string_view name_of(Fault fault);

struct Faults : std::set<Fault> {
  [[nodiscard]] bool any(auto... faults) const { return (contains(faults) || ...); }
  [[nodiscard]] std::string text() const;
};

// Paths on the simulated disk.
inline const std::string kRoot = "/simulated";
inline const std::string kStateFile = kRoot + "/state";
inline const std::string kSourceDir = kRoot + "/source";
inline const std::string kSourceTopic = "in";
inline const std::string kTargetTopic = "out";
inline const std::string kGroupLogTopic = "__consumer_offsets";
/// Broker N listens on port N + 1. The first two are the bootstrap servers.
inline const std::string kBrokerHost = "127.0.0.1";
/// The values that a filter selects contain this.
inline const std::string kSelected = "selected";

/// Long values contain this.
inline const std::string kPadding(100, '.');
inline const std::string kNonce = " #";

struct Plan {
  Job job = Job::kProduce;
  bool cluster = false;  ///< the target is one
  bool source_cluster = false;
  bool in_place = false;  ///< the command does not name the target's cluster, as it is the source's
  std::string target_dir = kSourceDir;
  int streams = 1;  ///< files, or partitions of the source
  int target_partitions = 1;
  enum class Program : std::uint8_t { kNone, kStream, kBatches, kPipe };
  Program program = Program::kNone;  ///< it appends kNonce and a random number to each value
  bool keyed = false;
  bool filtered = false;
  bool hashed = false;   ///< replay repartitions
  bool trickle = false;  ///< a follower gets single records around its 256th
  int follow_percent = 0;
  bool resends = false;        ///< the user's choice where both options are offered
  bool short_timeout = false;  ///< of transactions, too short to count the commits
  bool transactional = false;  ///< produce --transaction
  bool resumes = true;
  bool backs_up = false;
  bool refuses_results = false;  ///< those with kPadding; a directory only from some run on
  bool tuned = false;            ///< with everyday client properties
  bool static_member = false;    ///< so all runs of a stage have one transactional id
  Faults faults;

  [[nodiscard]] static Plan draw(World& world, Focus focus);
  [[nodiscard]] bool is_cluster_stage() const { return job == Job::kConsume && cluster; }
  /// Whether no fault of the plan excuses a hanging transaction.
  [[nodiscard]] bool forbids_hanging() const {
    return is_cluster_stage() || faults.contains(Fault::kSkipMarker);
  }
  /// Whether its key alone chooses a record's partition.
  [[nodiscard]] bool hashes_keys() const {
    return keyed && program == Program::kNone && (hashed || job == Job::kProduce);
  }
  [[nodiscard]] std::string job_name() const;
  /// The words after the command's name, without the input.
  [[nodiscard]] std::vector<std::string> options(World& world, bool follow) const;
};

}  // namespace spool::sim
