#pragma once
/// Requests to the coordinator of a group or a transaction, where that is another node: each kind
/// of answer says so at a place of its own.

#include "broker/handlers/handlers.h"

namespace spool::broker {

/// True where the client was told to look for its coordinator. Other requests are nobody else's.
template <class Request>
bool answered_elsewhere(const Context&, const Request&) {
  return false;
}
bool answered_elsewhere(const Context& context, const kafka::JoinGroupRequest& request);
bool answered_elsewhere(const Context& context, const kafka::SyncGroupRequest& request);
bool answered_elsewhere(const Context& context, const kafka::HeartbeatRequest& request);
bool answered_elsewhere(const Context& context, const kafka::LeaveGroupRequest& request);
bool answered_elsewhere(const Context& context, const kafka::DescribeGroupsRequest& request);
bool answered_elsewhere(const Context& context, const kafka::ListGroupsRequest& request);
bool answered_elsewhere(const Context& context, const kafka::DeleteGroupsRequest& request);
bool answered_elsewhere(const Context& context, const kafka::OffsetCommitRequest& request);
bool answered_elsewhere(const Context& context, const kafka::OffsetFetchRequest& request);
bool answered_elsewhere(const Context& context, const kafka::OffsetDeleteRequest& request);
bool answered_elsewhere(const Context& context, const kafka::TxnOffsetCommitRequest& request);
bool answered_elsewhere(const Context& context, const kafka::InitProducerIdRequest& request);
bool answered_elsewhere(const Context& context, const kafka::AddPartitionsToTxnRequest& request);
bool answered_elsewhere(const Context& context, const kafka::AddOffsetsToTxnRequest& request);
bool answered_elsewhere(const Context& context, const kafka::EndTxnRequest& request);
bool answered_elsewhere(const Context& context, const kafka::ListTransactionsRequest& request);
bool answered_elsewhere(const Context& context, const kafka::DescribeTransactionsRequest& request);

}  // namespace spool::broker
