#pragma once
/// Chooses when the faults of the plan happen.

#include "network.h"
#include "source.h"

namespace spool::sim {

class Nemesis {
 public:
  /// `cluster` and `network` are null if neither end of the job is a cluster.
  Nemesis(World& world, const Plan& plan, Ledger& ledger, Source& source, Topic& target,
          Cluster* cluster, Network* network);

  /// The faults that happen while no command runs.
  void strike_between_runs();
  /// Prepares those of the next command, within its first `ms`.
  [[nodiscard]] World::Fate arm(std::int64_t ms);
  /// No more faults until the next arm(). An outage or an election may still have to end.
  void disarm();
  /// How often the target has lost records.
  [[nodiscard]] int truncations() const { return truncations_; }
  /// Whether another writer has an open transaction in the cluster's target.
  [[nodiscard]] bool has_open_transaction() const;

 private:
  /// The producer ids of other writers are above this.
  static constexpr std::int64_t kOtherProducers = 1000;

  [[nodiscard]] bool wants(Fault fault, int percent) {
    return plan_.faults.contains(fault) && world_.chance(percent);
  }
  void strike(Fault fault);
  void move_leader(int target_partition);
  void grow_target();
  void restart_replicas();
  void strike_transaction(const std::string& request);
  void lose_uncommitted(const std::string& request);
  [[nodiscard]] std::vector<Record> foreign_records(std::size_t count);
  void write_as_another(int partition);
  void restore_state();

  World& world_;
  const Plan& plan_;
  Ledger& ledger_;
  Source& source_;
  Topic& target_;
  Cluster* const cluster_;
  Network* const network_;
  int round_ = 0;  ///< events of an earlier one are void
  std::multimap<int, Fault> at_request_;
  int requests_ = 0;
  int truncations_ = 0;
  int uncommitted_losses_ = 0;         ///< that the running command may still meet
  std::vector<Fault> in_transaction_;  ///< these wait for a request of a transaction
  std::int64_t producers_ = kOtherProducers;
  struct Backup {
    std::string state;
    std::size_t records = 0;  ///< in the ledger when the run before it ended
  };
  std::vector<Backup> backups_;  ///< of the state file
};

}  // namespace spool::sim
