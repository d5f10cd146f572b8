#pragma once
/// Transactions where there are several nodes: a producer's partitions are led by some, its
/// coordinator is another one. Leaders ask the coordinator whether a producer may write, the
/// coordinator lets them write the markers.

#include <functional>
#include <memory>
#include <string>

#include "broker/txn/markers.h"
#include "broker/txn/txn_events.h"
#include "replication/peer/channel.h"

namespace spool::broker {

/// Asks the coordinator, wherever it is; COORDINATOR_NOT_AVAILABLE where nobody answers.
void ask_coordinator(Broker& broker, const TxnAdd& event,
                     std::function<void(const TxnReply& reply)> answer);

/// As write_markers(), in a cluster: `written` comes with `on_disk`, for readers see what is on the
/// disks of all in sync.
void write_markers_everywhere(Broker& broker, const std::shared_ptr<MarkerRun>& run,
                              std::function<void()> written, std::function<void(bool ok)> on_disk);

/// Answers both of them for other nodes.
void answer_remote(Broker& broker, const std::string& request, peer::Channel::Reply reply);

}  // namespace spool::broker
