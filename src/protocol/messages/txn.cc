#include "protocol/messages/txn.h"

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::AddPartitionsToTxnRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::AddPartitionsToTxnResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::AddOffsetsToTxnRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::AddOffsetsToTxnResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::EndTxnRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::EndTxnResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::TxnOffsetCommitRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::TxnOffsetCommitResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::WriteTxnMarkersRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::WriteTxnMarkersResponse)
