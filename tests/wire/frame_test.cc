#include "protocol/frame.h"

#include <cstdint>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "protocol/messages/api_versions.h"
#include "protocol/messages/consumer_protocol.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/metadata.h"
#include "protocol/messages/sasl.h"

namespace spool::kafka {
namespace {

using namespace std::string_literals;
using namespace std::string_view_literals;

TEST(Frame, ARequestOfARealClientIsRead) {
  // As librdkafka 2 opens a connection: ApiVersions 3, flexible header, its name not compact.
  const std::string_view frame =
      "\0\x12\0\x03\0\0\0\x01\0\x07rdkafka\0\x0blibrdkafka\x06"
      "2.0.2\0"sv;
  const auto request = read_request(as_bytes(frame));
  ASSERT_TRUE(request) << request.error().message();
  EXPECT_EQ(request->header.api_key, ApiKey::kApiVersions);
  EXPECT_EQ(request->header.api_version, 3);
  EXPECT_EQ(request->header.correlation_id, 1);
  EXPECT_EQ(request->header.client_id, "rdkafka");
  EXPECT_EQ(request->api->name, "ApiVersions");
  EXPECT_TRUE(request->served());
  const auto body = wire::read<ApiVersionsRequest>(request->body, request->header.api_version);
  ASSERT_TRUE(body) << body.error().message();
  EXPECT_EQ(body->client_software_name, "librdkafka");
  EXPECT_EQ(body->client_software_version, "2.0.2");
}

TEST(Frame, ARequestInAVersionThatIsNotServedIsSeen) {
  // As franz-go opens one.
  const auto request = read_request(as_bytes("\0\x12\0\x05\0\0\0\x09\xff\xff\0what follows"sv));
  ASSERT_TRUE(request);
  EXPECT_FALSE(request->served());
  EXPECT_EQ(request->header.correlation_id, 9);
  EXPECT_FALSE(request->header.client_id.has_value());
  // Produce is told from 0 on and served from 3 on.
  const auto produce = read_request(as_bytes("\0\0\0\x02\0\0\0\x09\xff\xff"sv));
  ASSERT_TRUE(produce);
  EXPECT_FALSE(produce->served());
  EXPECT_TRUE(advertised(*produce->api).has(2));
}

TEST(Frame, AHeaderThatCannotBeIsRefused) {
  EXPECT_EQ(read_request(as_bytes("\0\x12\0"sv)).error().message(),
            "a request of 3 bytes is too short for a header");
  EXPECT_EQ(read_request(as_bytes("\x7f\xff\0\0\0\0\0\x01\xff\xff"sv)).error().message(),
            "unknown API key 32767");
  EXPECT_EQ(read_request(as_bytes("\0\x12\0\0\0\0\0\x01\0\x05"
                                  "abc"sv))
                .error()
                .message(),
            "RequestHeader version 1, byte 10, field client_id: the message ends too early");
  EXPECT_EQ(read_request(as_bytes("\0\x12\0\x03\0\0\0\x01\xff\xff"sv)).error().code,
            Errc::kInvalid);
}

TEST(Frame, AResponseHasLengthHeaderAndMessage) {
  wire::Output out;
  ApiVersionsResponse versions;
  versions.error_code = ErrorCode::kUnsupportedVersion;
  RequestHeader header{ApiKey::kApiVersions, 0, 77, std::nullopt};
  ASSERT_TRUE(write_response(header, versions, out));
  EXPECT_EQ(out.bytes.text(), "\0\0\0\x0a\0\0\0\x4d\0\x23\0\0\0\0"sv);
  // Its header stays the oldest one, though the message is flexible.
  out.clear();
  header.api_version = 3;
  ASSERT_TRUE(write_response(header, versions, out));
  EXPECT_EQ(out.bytes.text(), "\0\0\0\x0c\0\0\0\x4d\0\x23\x01\0\0\0\0\0"sv);
  const auto response = read_response(out.bytes.bytes().subspan(4), ApiKey::kApiVersions, 3);
  ASSERT_TRUE(response);
  EXPECT_EQ(response->correlation_id, 77);
  EXPECT_EQ(wire::read<ApiVersionsResponse>(response->body, 3)->error_code,
            ErrorCode::kUnsupportedVersion);
  // Other flexible responses have tagged fields in the header.
  out.clear();
  ASSERT_TRUE(
      write_response({ApiKey::kSaslAuthenticate, 2, 1, {}}, SaslAuthenticateResponse{}, out));
  EXPECT_EQ(out.bytes.text(), "\0\0\0\x12\0\0\0\x01\0\0\0\x01\x01\0\0\0\0\0\0\0\0\0"sv);
  // SaslHandshake never has.
  out.clear();
  ASSERT_TRUE(write_response({ApiKey::kSaslHandshake, 1, 1, {}}, SaslHandshakeResponse{}, out));
  EXPECT_EQ(out.bytes.text(), "\0\0\0\x0a\0\0\0\x01\0\0\0\0\0\0"sv);
}

TEST(Frame, TheLengthCountsSlicesOfFiles) {
  wire::Output out;
  FetchResponse response;
  response.responses.resize(1);
  response.responses[0].partitions.resize(2);
  for (auto& partition : response.responses[0].partitions)
    partition.records = wire::FileSlice{3, 0, 1000, {}};
  for (int i = 0; i < 2; ++i) {  // two in one output
    const std::size_t start = out.bytes.size();
    ASSERT_TRUE(write_response({ApiKey::kFetch, 12, i, {}}, response, out));
    EXPECT_EQ(load_be<std::int32_t>(out.bytes.data() + start),
              static_cast<std::int32_t>(out.bytes.size() - start - 4 + 2000));
  }
  EXPECT_EQ(out.holes.size(), 4U);
  EXPECT_EQ(out.size(), out.bytes.size() + 4000);
}

TEST(Frame, WhatCannotBeSentLeavesNothing) {
  wire::Output out;
  ASSERT_TRUE(write_response({ApiKey::kSaslHandshake, 1, 1, {}}, SaslHandshakeResponse{}, out));
  const std::string before(out.bytes.text());
  const std::string text(wire::kStringBytesMax + 1, 'x');
  FetchResponse response;
  response.responses.resize(2);
  response.responses[0].partitions.resize(1);
  response.responses[0].partitions[0].records = wire::FileSlice{3, 0, 1000, {}};
  response.responses[1].topic = text;
  EXPECT_EQ(write_response({ApiKey::kFetch, 12, 1, {}}, response, out).error().code,
            Errc::kTooLarge);
  EXPECT_EQ(out.bytes.text(), before);
  EXPECT_TRUE(out.holes.empty());
  response.responses.resize(1);
  for (int i = 0; i < 3; ++i)
    response.responses[0].partitions.push_back(response.responses[0].partitions[0]);
  for (auto& partition : response.responses[0].partitions)
    std::get<wire::FileSlice>(partition.records).bytes = std::uint32_t{1} << 29;
  EXPECT_EQ(write_response({ApiKey::kFetch, 12, 1, {}}, response, out).error().code,
            Errc::kTooLarge);
  EXPECT_EQ(out.bytes.text(), before);
  EXPECT_TRUE(out.holes.empty());
  EXPECT_EQ(write_request({ApiKey::kMetadata, 1, 1, text}, MetadataRequest{}, out).error().code,
            Errc::kTooLarge);
  EXPECT_EQ(out.bytes.text(), before);
}

TEST(Frame, WhatAClientWritesAServerReads) {
  for (const wire::Api& api : kApis) {
    if (api.name != "Metadata") continue;
    for (int v = api.versions.first; v <= api.versions.last; ++v) {
      const auto version = static_cast<std::int16_t>(v);
      wire::Output out;
      MetadataRequest metadata;
      metadata.topics->emplace_back().name = "clicks";
      ASSERT_TRUE(write_request({ApiKey::kMetadata, version, 5, "me"}, metadata, out));
      const Bytes frame = out.bytes.bytes();
      ASSERT_EQ(static_cast<std::size_t>(load_be<std::int32_t>(frame.data())), frame.size() - 4);
      const auto request = read_request(frame.subspan(4));
      ASSERT_TRUE(request);
      EXPECT_EQ(request->header.client_id, "me");
      const auto body = wire::read<MetadataRequest>(request->body, version);
      ASSERT_TRUE(body);
      EXPECT_EQ(body->topics->at(0).name, "clicks");
    }
  }
}

TEST(ConsumerProtocol, ANewerVersionIsReadAsFarAsItIsKnown) {
  wire::Output out;
  ConsumerProtocolSubscription subscription;
  subscription.topics = {"clicks", "orders"};
  subscription.generation_id = 4;
  subscription.rack_id = "r";
  ASSERT_TRUE(write_subscription(subscription, 3, out));
  EXPECT_EQ(out.bytes.text(),
            "\0\x03\0\0\0\x02\0\x06"
            "clicks\0\x06orders\xff\xff\xff\xff\0\0\0\0\0\0\0\x04\0\x01r"sv);
  std::string newer(out.bytes.text());
  newer[1] = 9;
  newer += "more";
  const auto read = read_subscription(as_bytes(newer));
  ASSERT_TRUE(read) << read.error().message();
  EXPECT_EQ(read->topics, (std::vector<std::string_view>{"clicks", "orders"}));
  EXPECT_EQ(read->generation_id, 4);
  EXPECT_EQ(read->rack_id, "r");
  EXPECT_FALSE(read->user_data.has_value());

  for (std::size_t n = 0; n < out.bytes.size(); ++n)
    EXPECT_FALSE(read_subscription(out.bytes.bytes().first(n))) << n;
  EXPECT_EQ(read_assignment(as_bytes("\xff\xff\0\0\0\0\xff\xff\xff\xff"sv)).error().message(),
            "ConsumerProtocolAssignment: no version in front");
}

TEST(ErrorCodes, HaveKafkasNamesAndComeBack) {
  EXPECT_EQ(error_name(ErrorCode::kNone), "NONE");
  EXPECT_EQ(error_name(ErrorCode::kUnknownServerError), "UNKNOWN_SERVER_ERROR");
  EXPECT_EQ(error_name(ErrorCode::kOffsetOutOfRange), "OFFSET_OUT_OF_RANGE");
  EXPECT_EQ(error_name(ErrorCode::kInvalidTopic), "INVALID_TOPIC_EXCEPTION");
  EXPECT_EQ(error_name(ErrorCode{133}), "SHARE_SESSION_LIMIT_REACHED");
  EXPECT_EQ(error_name(ErrorCode{134}), "UNKNOWN");
  EXPECT_EQ(error_name(ErrorCode{-2}), "UNKNOWN");
  EXPECT_TRUE(is_retriable(ErrorCode::kNotLeaderOrFollower));
  EXPECT_FALSE(is_retriable(ErrorCode::kInvalidTopic));
  EXPECT_FALSE(is_retriable(ErrorCode{4000}));

  EXPECT_EQ(error_code_of({Errc::kNoSpace, 0, ""}), ErrorCode::kKafkaStorageError);
  EXPECT_EQ(error_code_of({Errc::kNotFound, 0, ""}), ErrorCode::kUnknownTopicOrPartition);
  EXPECT_EQ(error_code_of({Errc::kOutOfRange, 0, ""}), ErrorCode::kOffsetOutOfRange);
  EXPECT_EQ(errc_of(ErrorCode::kOffsetOutOfRange), Errc::kOutOfRange);
  EXPECT_EQ(errc_of(ErrorCode::kGroupAuthorizationFailed), Errc::kDenied);
  EXPECT_EQ(errc_of(ErrorCode::kUnknownServerError), Errc::kIo);
  EXPECT_EQ(errc_of(ErrorCode::kNotLeaderOrFollower), Errc::kUnreachable);
  EXPECT_EQ(local_errc_of(ErrorCode::kNotLeaderOrFollower), Errc::kConflict);
  EXPECT_EQ(errc_of(ErrorCode::kInvalidProducerEpoch), Errc::kFenced);
  EXPECT_EQ(errc_of(ErrorCode::kInvalidProducerIdMapping), Errc::kProducerLost);
  EXPECT_EQ(errc_of(ErrorCode::kSaslAuthenticationFailed), Errc::kLoginRefused);
  EXPECT_EQ(errc_of(ErrorCode::kCoordinatorLoadInProgress), Errc::kTimeout);
  EXPECT_EQ(error_of(ErrorCode::kTopicAlreadyExists, "topic 'clicks'").message(),
            "topic 'clicks': the topic already exists (TOPIC_ALREADY_EXISTS 36)");
  EXPECT_EQ(error_of(ErrorCode{4000}, "topic 'clicks'", "odd").message(),
            "topic 'clicks': odd (UNKNOWN 4000)");
}

}  // namespace
}  // namespace spool::kafka
