#pragma once
/// What a transactional producer asks of a server, in a call each. As in group_calls.h an error of
/// the server's is an error here.

#include <cstdint>
#include <string>
#include <vector>

#include "client/connection.h"
#include "client/group_calls.h"
#include "protocol/txn_record.h"

namespace spool::client {

/// Who writes, from now on: what was open of the id is aborted first.
[[nodiscard]] Result<kafka::TxnProducer> begin_producer(Connection& server, const std::string& id,
                                                        std::int32_t timeout_ms);
/// Aborts what is open of an id, whoever has begun it.
[[nodiscard]] Result<void> fence_transaction(Connection& server, const std::string& id);

/// Ends the transaction; gives who the producer is in the next one. May be asked again where the
/// reply was lost: Errc::kConflict when it has ended the other way.
[[nodiscard]] Result<kafka::TxnProducer> end_transaction(Connection& server, const std::string& id,
                                                         const kafka::TxnProducer& producer,
                                                         bool commit);

/// Commits offsets that count when the transaction does. Errc::kRebalancing: not now, for the group
/// is just changing hands.
[[nodiscard]] Result<void> commit_offsets_in(Connection& server, const std::string& id,
                                             const kafka::TxnProducer& producer,
                                             const Committing& who,
                                             const std::vector<OffsetChange>& changes);

}  // namespace spool::client
