#include "client/produce_calls.h"

#include <fmt/format.h>

namespace spool::client {

using kafka::ErrorCode;

namespace {

/// Topics are named in a request up to this version, and told by their ids behind it.
constexpr std::int16_t kLastByName = 12;
constexpr std::int32_t kServerTimeoutMs = 30'000;

}  // namespace

Result<void> send_produce(Connection& server, const PartitionPlace& place, wire::Records records,
                          std::int16_t acks, std::optional<std::string_view> transaction) {
  kafka::ProduceRequest out;
  out.transactional_id = transaction;
  out.acks = acks;
  out.timeout_ms = kServerTimeoutMs;
  auto& topic = out.topic_data.emplace_back();
  topic.name = place.topic;
  topic.topic_id = place.topic_id.value_or(Uuid());
  topic.partition_data.push_back({place.partition.value(), records});
  return server.send(out, place.topic_id ? kNewest : kLastByName);
}

Result<kafka::ProduceResponse::Partition> receive_produced(Connection& server,
                                                           const PartitionPlace& place) {
  TRY_ASSIGN(const auto reply, server.receive<kafka::ProduceResponse>());
  if (reply.responses.size() != 1 || reply.responses.front().partition_responses.size() != 1)
    return fail(Errc::kIo, place.name() + ": the broker's response does not match the request");
  auto row = reply.responses.front().partition_responses.front();
  if (row.error_code == ErrorCode::kNone) return row;
  if (row.error_code == ErrorCode::kNotLeaderOrFollower && row.error_message)
    return fail(Errc::kConflict, fmt::format("{}: {}", place.name(), *row.error_message));
  // It is about to end, or to look at its log again.
  if (row.error_code == ErrorCode::kNotLeaderOrFollower ||
      row.error_code == ErrorCode::kRequestTimedOut)
    return fail(Errc::kUnreachable,
                std::string(row.error_message.value_or(kafka::error_text(row.error_code))));
  if (row.error_code == ErrorCode::kUnknownTopicId ||
      row.error_code == ErrorCode::kUnknownTopicOrPartition)
    return fail(Errc::kDeleted, fmt::format("topic '{}' was deleted", place.topic));
  return fail(kafka::local_errc_of(row.error_code),
              std::string(row.error_message.value_or(kafka::error_text(row.error_code))));
}

}  // namespace spool::client
