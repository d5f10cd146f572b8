#include "replication/quorum/quorum.h"

#include <utility>

#include "io/posix_fs.h"
#include "replication/quorum/node.h"

namespace spool::quorum {

Result<std::unique_ptr<Quorum>> open(const Options& options, peer::Channel& channel,
                                     StateMachine& machine, Events events) {
  auto node = std::make_unique<Node>(log_dir_fs(), options, channel, machine, std::move(events));
  TRY(node->start());
  return std::unique_ptr<Quorum>(std::move(node));
}

}  // namespace spool::quorum
