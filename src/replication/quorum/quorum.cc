#include "replication/quorum/quorum.h"

#include "io/posix_fs.h"
#include "replication/quorum/consensus.h"
#include "replication/quorum/log_file.h"
#include "replication/quorum/snapshot_file.h"

namespace spool::quorum {

Result<void> replay_files(const std::string& dir, StateMachine& machine) {
  TRY_ASSIGN(const auto snapshot, read_snapshot(log_dir_fs(), dir));
  if (snapshot) TRY(machine.restore(snapshot->state));
  const std::uint64_t last = snapshot ? snapshot->index : 0;
  TRY(LogFile::open(log_dir_fs(), dir, last, snapshot ? snapshot->term : 0,
                    [&](std::uint64_t index, const LogEntry& entry) {
                      if (index > last && entry.type == CONSENSUS_COMMAND && !entry.data.empty())
                        machine.apply(index, entry.data);
                    }));
  return {};
}

}  // namespace spool::quorum
