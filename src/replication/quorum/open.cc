/// All that differs in a build without libraft, where SPOOL_RAFT_VERSION is not defined.

#include <utility>

#include "io/posix_fs.h"
#include "replication/quorum/node.h"
#include "replication/quorum/quorum.h"

namespace spool::quorum {

#ifdef SPOOL_RAFT_VERSION

Result<std::string> libraft_version() {
  return SPOOL_RAFT_VERSION;
}

Result<std::unique_ptr<Quorum>> open(const Options& options, peer::Channel& channel,
                                     StateMachine& machine, Events events) {
  auto node = std::make_unique<Node>(log_dir_fs(), options, channel, machine, std::move(events));
  TRY(node->start());
  return std::unique_ptr<Quorum>(std::move(node));
}

#else

Result<std::string> libraft_version() {
  return fail(Errc::kUnsupported, "this spool was built without libraft, which a cluster needs",
              {"use the release archive, or install libraft 0.22.1 and build again"});
}

Result<std::unique_ptr<Quorum>> open(const Options&, peer::Channel&, StateMachine&, Events) {
  return fail(libraft_version().error());
}

#endif

}  // namespace spool::quorum
