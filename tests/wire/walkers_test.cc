/// What single messages look like on the wire, and what is refused.

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "protocol/messages/api_versions.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/group_admin.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/messages/metadata.h"
#include "protocol/messages/produce.h"
#include "protocol/messages/sasl.h"
#include "protocol/wire/codec.h"
#include "wire/support/dump.h"

namespace spool::wire {
namespace {

using kafka::ErrorCode;
using namespace std::string_literals;
using namespace std::string_view_literals;

template <class M>
std::string refusal(std::string_view bytes, std::int16_t version, Errc code = Errc::kInvalid) {
  const auto read = wire::read<M>(as_bytes(bytes), version);
  if (read) return "read";
  EXPECT_EQ(read.error().code, code);
  return read.error().message();
}

TEST(Reader, BorrowsFromTheFrame) {
  const std::string body = "\0\0\0\x05plain\0\0\0\0"s.substr(2, 7);
  const auto read = wire::read<kafka::SaslHandshakeRequest>(as_bytes(body), 1);
  ASSERT_TRUE(read);
  EXPECT_EQ(read->mechanism, "plain");
  EXPECT_EQ(read->mechanism.data(), body.data() + 2);
}

TEST(Reader, SaysWhereAndWhatIsWrong) {
  using Request = kafka::ListOffsetsRequest;
  EXPECT_EQ(refusal<Request>("", 2),
            "ListOffsets version 2, byte 0, field replica_id: the message ends too early");
  EXPECT_EQ(refusal<Request>("\0\0\0\1\0\0\0\0\1\0\x09ticket"sv, 2),
            "ListOffsets version 2, byte 11, field name: the message ends too early");
  EXPECT_EQ(refusal<Request>("\0\0\0\1\0\0\0\0\0more"sv, 2),
            "ListOffsets version 2, byte 9: bytes are left over");
  EXPECT_EQ(refusal<Request>("", 12, Errc::kUnsupported),
            "ListOffsets version 12 is not supported, only 1 to 11");
}

/// librdkafka asks for all topics with a length of four bytes where one would do.
TEST(Reader, IgnoresWhatFollowsWhereItIsTold) {
  const auto read =
      wire::read<kafka::MetadataRequest>(as_bytes("\0\0\0\0\0\0\0"sv), 13, Rest::kIgnored);
  ASSERT_TRUE(read);
  EXPECT_FALSE(read->topics);
  EXPECT_EQ(refusal<kafka::MetadataRequest>("\0\0\0\0\0\0\0"sv, 13),
            "Metadata version 13, byte 4: bytes are left over");
}

TEST(Reader, RefusesNullWhereNoneIsAllowed) {
  EXPECT_EQ(refusal<kafka::SaslHandshakeRequest>("\xff\xff"sv, 1),
            "SaslHandshake version 1, byte 2, field mechanism: it must not be null");
  EXPECT_EQ(refusal<kafka::SaslAuthenticateRequest>("\xff\xff\xff\xff"sv, 0),
            "SaslAuthenticate version 0, byte 4, field auth_bytes: it must not be null");
  EXPECT_EQ(refusal<kafka::SaslAuthenticateRequest>("\0\0"sv, 2),
            "SaslAuthenticate version 2, byte 1, field auth_bytes: it must not be null");
  // All topics were asked for by an empty list at first, later by null.
  EXPECT_EQ(refusal<kafka::MetadataRequest>("\xff\xff\xff\xff"sv, 0),
            "Metadata version 0, byte 4, field topics: it must not be null");
  const auto all = read<kafka::MetadataRequest>(as_bytes("\xff\xff\xff\xff"sv), 1);
  ASSERT_TRUE(all);
  EXPECT_FALSE(all->topics.has_value());
}

TEST(Reader, RefusesLengthsThatCannotBe) {
  const std::string impossible = "SaslHandshake version 1, byte 2, field mechanism: ";
  EXPECT_EQ(refusal<kafka::SaslHandshakeRequest>("\xff\xfe"sv, 1),
            impossible + "a string length is invalid");
  EXPECT_EQ(refusal<kafka::SaslHandshakeRequest>("\x7f\xff"sv, 1),
            impossible + "the message ends too early");
  EXPECT_EQ(refusal<kafka::SaslAuthenticateRequest>("\x80\0\0\0"sv, 1),
            "SaslAuthenticate version 1, byte 4, field auth_bytes: a length is negative");
  EXPECT_EQ(
      refusal<kafka::SaslAuthenticateRequest>("\xff\xff\xff\xff\x1f\0\0"sv, 2),
      "SaslAuthenticate version 2, byte 0, field auth_bytes: a varint is truncated or too long");
  EXPECT_EQ(
      refusal<kafka::SaslAuthenticateRequest>("\x80\x80\x80\x80\x80\0\0"sv, 2),
      "SaslAuthenticate version 2, byte 0, field auth_bytes: a varint is truncated or too long");
  // A compact string is no longer than another.
  std::string text = "\x81\x80\x02"s + std::string(32768, 'x') + "\x02y\0"s;
  EXPECT_EQ(
      refusal<kafka::ApiVersionsRequest>(text, 3),
      "ApiVersions version 3, byte 3, field client_software_name: a string length is invalid");
  text = "\x80\x80\x02"s + std::string(32767, 'x') + "\x02y\0"s;
  EXPECT_EQ(refusal<kafka::ApiVersionsRequest>(text, 3), "read");
}

TEST(Reader, RefusesMoreElementsThanBytesAreLeft) {
  EXPECT_EQ(refusal<kafka::DescribeGroupsRequest>("\0\0\0\x03\0\0"sv, 0),
            "DescribeGroups version 0, byte 4, field groups: the element count exceeds the "
            "remaining bytes");
  EXPECT_EQ(refusal<kafka::DescribeGroupsRequest>("\x7f\xff\xff\xff\0\0"sv, 0),
            "DescribeGroups version 0, byte 4, field groups: the element count exceeds the "
            "remaining bytes");
}

TEST(Reader, RefusesWhatWouldTakeTooMuchMemory) {
  // Each topic takes two bytes here, and many more in memory.
  const std::size_t count = kDecodedBytesMax / sizeof(kafka::MetadataRequest::Topic);
  std::string body(4 + 2 * (count + 1), '\0');
  store_be(reinterpret_cast<std::byte*>(body.data()), static_cast<std::int32_t>(count + 1));
  EXPECT_EQ(
      refusal<kafka::MetadataRequest>(body, 1, Errc::kTooLarge),
      "Metadata version 1, byte 4, field topics: there are too many elements for one message");
  body.resize(body.size() - 2);
  store_be(reinterpret_cast<std::byte*>(body.data()), static_cast<std::int32_t>(count));
  const auto read = wire::read<kafka::MetadataRequest>(as_bytes(body), 1);
  ASSERT_TRUE(read);
  EXPECT_EQ(read->topics->size(), count);
}

TEST(Reader, RefusesATaggedFieldOfAnotherSize) {
  // The features' epoch is tag 1 of eight bytes.
  const std::string_view good = "\0\0\x01\0\0\0\0\x01\x01\x08\0\0\0\0\0\0\0\x07"sv;
  const auto read = wire::read<kafka::ApiVersionsResponse>(as_bytes(good), 3);
  ASSERT_TRUE(read);
  EXPECT_EQ(read->finalized_features_epoch, 7);
  EXPECT_EQ(
      refusal<kafka::ApiVersionsResponse>("\0\0\x01\0\0\0\0\x01\x01\x09\0\0\0\0\0\0\0\x07\0"sv, 3),
      "ApiVersions version 3, byte 18, field finalized_features_epoch: the size of a tagged "
      "field does not match its content");
  EXPECT_EQ(
      refusal<kafka::ApiVersionsResponse>("\0\0\x01\0\0\0\0\x01\x01\x07\0\0\0\0\0\0\0\x07"sv, 3),
      "ApiVersions version 3, byte 10, field finalized_features_epoch: the message ends too early");
  EXPECT_EQ(refusal<kafka::ApiVersionsResponse>("\0\0\x01\0\0\0\0\xff\xff\xff\xff\x0f"sv, 3),
            "ApiVersions version 3, byte 12, field throttle_time_ms: a varint is truncated or too "
            "long");
}

TEST(Writer, LeavesOutWhatTheVersionLacks) {
  kafka::FetchRequest request;
  request.rack_id = "r1";
  request.session_id = 5;
  request.cluster_id = "c";
  request.replica_state.emplace().replica_id = 3;
  Output out;
  ASSERT_TRUE(write(request, 4, out));
  const auto read = wire::read<kafka::FetchRequest>(out.bytes.bytes(), 4);
  ASSERT_TRUE(read);
  EXPECT_EQ(read->rack_id, "");
  EXPECT_EQ(read->session_id, 0);
  EXPECT_FALSE(read->cluster_id.has_value());
  EXPECT_FALSE(read->replica_state.has_value());
}

TEST(Writer, WritesNullAsEmptyWhereTheVersionAllowsNone) {
  kafka::MetadataRequest request;
  request.topics.reset();
  Output out;
  ASSERT_TRUE(write(request, 0, out));
  EXPECT_EQ(out.bytes.text(), "\0\0\0\0"sv);
  out.clear();
  ASSERT_TRUE(write(request, 1, out));
  EXPECT_EQ(out.bytes.text(), "\xff\xff\xff\xff"sv);
  request.topics.emplace(1).front().name.reset();
  out.clear();
  ASSERT_TRUE(write(request, 9, out));
  EXPECT_EQ(out.bytes.text(), "\x02\x01\0\x01\0\0\0"sv);
}

TEST(Writer, RefusesAStringThatIsTooLong) {
  const std::string text(kStringBytesMax + 1, 'x');
  kafka::ApiVersionsRequest request;
  request.client_software_version = text;
  Output out;
  const auto written = write(request, 3, out);
  ASSERT_FALSE(written);
  EXPECT_EQ(written.error().code, Errc::kTooLarge);
  EXPECT_EQ(written.error().message(),
            "ApiVersions version 3, field client_software_version: a string of over 32767 bytes "
            "cannot be sent");
  kafka::FetchRequest fetch;  // in a tagged field
  fetch.cluster_id = text;
  EXPECT_EQ(write(fetch, 12, out).error().message(),
            "Fetch version 12, field cluster_id: a string of over 32767 bytes cannot be sent");
  request.client_software_version = std::string_view(text).substr(1);
  out.clear();
  EXPECT_TRUE(write(request, 3, out));
}

/// A response with a slice of a file, bytes, an empty slice and nothing.
kafka::FetchResponse with_records(Bytes bytes) {
  kafka::FetchResponse response;
  auto& partitions = response.responses.emplace_back().partitions;
  partitions.resize(4);
  partitions[0].records = FileSlice{7, 4096, 300, {}};
  partitions[1].records = bytes;
  partitions[2].records = FileSlice{7, 0, 0, {}};
  return response;
}

TEST(Writer, LeavesAHoleForRecordsOfAFile) {
  for (const int v : {4, 11, 12, 18}) {
    SCOPED_TRACE(v);
    const auto version = static_cast<std::int16_t>(v);
    Output out;
    out.bytes.append(as_bytes("front"));
    ASSERT_TRUE(write(with_records(as_bytes("batch")), version, out));
    ASSERT_EQ(out.holes.size(), 1U);
    EXPECT_EQ(out.holes[0].slice.fd, 7);
    EXPECT_EQ(out.holes[0].slice.position, 4096);
    EXPECT_EQ(out.holes[0].slice.bytes, 300U);
    EXPECT_EQ(out.size(), out.bytes.size() + 300);
    // With the hole filled it is what the same bytes would have been.
    const std::string records(300, 'r');
    std::string filled(out.bytes.text());
    filled.insert(out.holes[0].at, records);
    kafka::FetchResponse plain = with_records(as_bytes("batch"));
    plain.responses[0].partitions[0].records = as_bytes(records);
    plain.responses[0].partitions[2].records = Bytes{};
    Output expected;
    ASSERT_TRUE(write(plain, version, expected));
    EXPECT_EQ(filled, "front" + std::string(expected.bytes.text()));
    EXPECT_TRUE(expected.holes.empty());

    const auto read = wire::read<kafka::FetchResponse>(expected.bytes.bytes(), version);
    ASSERT_TRUE(read);
    const auto& partitions = read->responses[0].partitions;
    EXPECT_EQ(as_text(std::get<Bytes>(partitions[0].records)), records);
    EXPECT_EQ(as_text(std::get<Bytes>(partitions[1].records)), "batch");
    EXPECT_TRUE(std::get<Bytes>(partitions[2].records).empty());
    EXPECT_TRUE(std::holds_alternative<std::monostate>(partitions[3].records));
  }
}

TEST(Dumper, ShowsWhatTheVersionHas) {
  kafka::ProduceRequest request;
  request.acks = -1;
  request.timeout_ms = 1500;
  auto& topic = request.topic_data.emplace_back();
  topic.name = "a\"b\\\n";
  topic.partition_data.resize(2);
  topic.partition_data[1].index = 4;
  topic.partition_data[1].records = as_bytes("12345");
  EXPECT_EQ(
      dump(request, 3),
      R"({"transactional_id":null,"acks":-1,"timeout_ms":1500,"topic_data":[{"name":"a\"b\\)"
      R"(\u000a","partition_data":[{"index":0,"records":null},{"index":4,"records":"5 bytes"})"
      R"(]}]})");
  const std::string shown = dump(with_records({}), 4);
  EXPECT_TRUE(shown.starts_with(
      R"({"throttle_time_ms":0,"responses":[{"topic":"","partitions":[{"partition_index":0,)"
      R"("error_code":0,"high_watermark":0,"last_stable_offset":-1,"aborted_transactions":[],)"
      R"("records":"300 bytes of a file from 4096"},)"))
      << shown;
  kafka::SaslAuthenticateRequest secret;
  secret.auth_bytes = as_bytes("secret");
  EXPECT_EQ(dump(secret, 2), R"({"auth_bytes":"6 bytes"})");
}

}  // namespace
}  // namespace spool::wire
