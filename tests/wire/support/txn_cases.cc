#include "protocol/messages/acls.h"
#include "protocol/messages/consumer_groups.h"
#include "protocol/messages/producers.h"
#include "protocol/messages/quotas.h"
#include "protocol/messages/replicas.h"
#include "protocol/messages/sasl.h"
#include "protocol/messages/txn.h"
#include "protocol/messages/txn_admin.h"
#include "wire/support/cases.h"

namespace spool::wire {

std::vector<Case> txn_cases() {
  return {SPOOL_CASES(InitProducerId),
          SPOOL_CASES(DescribeProducers),
          SPOOL_CASES(AddPartitionsToTxn),
          SPOOL_CASES(AddOffsetsToTxn),
          SPOOL_CASES(EndTxn),
          SPOOL_CASES(TxnOffsetCommit),
          SPOOL_CASES(WriteTxnMarkers),
          SPOOL_CASES(ListTransactions),
          SPOOL_CASES(DescribeTransactions),
          SPOOL_CASES(SaslHandshake),
          SPOOL_CASES(SaslAuthenticate),
          SPOOL_CASES(DescribeUserScramCredentials),
          SPOOL_CASES(AlterUserScramCredentials),
          SPOOL_CASES(DescribeAcls),
          SPOOL_CASES(CreateAcls),
          SPOOL_CASES(DeleteAcls),
          SPOOL_CASES(ElectLeaders),
          SPOOL_CASES(AlterPartitionReassignments),
          SPOOL_CASES(ListPartitionReassignments),
          SPOOL_CASES(DescribeClientQuotas),
          SPOOL_CASES(AlterClientQuotas),
          SPOOL_CASES(ConsumerGroupHeartbeat),
          SPOOL_CASES(ConsumerGroupDescribe),
          SPOOL_CASES(ShareGroupHeartbeat)};
}

}  // namespace spool::wire
