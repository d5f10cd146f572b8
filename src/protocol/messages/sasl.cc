#include "protocol/messages/sasl.h"

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::SaslHandshakeRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::SaslHandshakeResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::SaslAuthenticateRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::SaslAuthenticateResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::DescribeUserScramCredentialsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::DescribeUserScramCredentialsResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::AlterUserScramCredentialsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::AlterUserScramCredentialsResponse)
