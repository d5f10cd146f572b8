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

enum class Fault : std::uint8_t {
  kKill,
  kPowerCut,
  kStall,  ///< the process is suspended for longer than a transaction may last
  kLose,
  kDelay,
  kRepeat,
  kOutage,
  kFreeze,  ///< a broker accepts connections and says nothing, and the cluster replaces it
  kRefuse,  ///< the brokers take only small batches, and no zstd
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
/// Broker N listens on port N + 1. The first two are the bootstrap servers.
inline const std::string kBrokerHost = "127.0.0.1";
/// The values that a filter selects contain this.
inline const std::string kSelected = "selected";

inline const std::string kNonce = " #";

struct Plan {
  Job job = Job::kProduce;
  bool cluster = false;  ///< the target is one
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
  Faults faults;

  [[nodiscard]] static Plan draw(World& world);
  [[nodiscard]] std::string job_name() const;
  /// The words after the command's name, without the input.
  [[nodiscard]] std::vector<std::string> options(World& world, bool follow) const;
};

}  // namespace spool::sim
