#pragma once
/// One schedule: a user who runs a job again and again under faults, follows spool's advice, and
/// runs it without faults in the end.

#include <cstdint>
#include <map>
#include <string>

namespace spool::sim {

struct Outcome {
  std::string job;     ///< such as "replay into a cluster"
  std::string ending;  ///< such as "exactly once"
  std::string broken;  ///< empty unless a promise was
  std::uint64_t digest = 0;
  std::map<std::string, int> reached;  ///< how often, by situation
};

/// `folder` is a real one, for input files.
[[nodiscard]] Outcome run_schedule(std::uint64_t seed, bool trace, const std::string& folder);
/// replay from a cluster that withholds records, throttles, compacts, truncates and adds
/// partitions. Each record is copied once or its loss is reported, and no checkpoint passes the
/// last batch that a broker has sent.
[[nodiscard]] Outcome run_sources(std::uint64_t seed, bool trace, const std::string& folder);
/// Into a target that gains partitions, and loses records of open transactions in unclean
/// elections. Each record is stored once, without a question to the user.
[[nodiscard]] Outcome run_targets(std::uint64_t seed, bool trace, const std::string& folder);
/// A program whose long results the target refuses, also when they are held already. The user adds
/// --dead-letter or --on-bad skip at some time, and all other results are stored once.
[[nodiscard]] Outcome run_refusals(std::uint64_t seed, bool trace, const std::string& folder);
/// One `produce --transaction -b`. It stores all or nothing, and says nothing else.
[[nodiscard]] Outcome run_transactions(std::uint64_t seed, bool trace, const std::string& folder);
/// Into a directory that is backed up at any step, loses the job's topics or its disk, and is
/// restored. Each record is stored once, without an option.
[[nodiscard]] Outcome run_backups(std::uint64_t seed, bool trace, const std::string& folder);
/// `consume -b -g --to` under rebalances, evictions and skipped markers. Each record's result is
/// stored once, by the command or by another member, and no transaction is left hanging.
[[nodiscard]] Outcome run_stages(std::uint64_t seed, bool trace, const std::string& folder);
/// A job with a resume file, into a cluster that skips markers. The promises are those of a stage.
[[nodiscard]] Outcome run_markers(std::uint64_t seed, bool trace, const std::string& folder);

}  // namespace spool::sim
