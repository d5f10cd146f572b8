#include "backend/directory/topic_changes.h"

#include <optional>

#include <fmt/format.h>

#include "log/deletion/deletion.h"
#include "protocol/messages/configs.h"
#include "protocol/messages/topics.h"

namespace spool::client {

namespace {

using kafka::ErrorCode;

constexpr std::int32_t kChangeTimeoutMs = 60'000;
constexpr std::int8_t kSetConfig = 0;
constexpr std::int8_t kDeleteConfig = 1;

/// What the server refused, as it would have been refused here: in the server's words.
Unexpected refused(ErrorCode code, const std::optional<std::string_view>& message) {
  Errc errc = kafka::local_errc_of(code);
  if (code == ErrorCode::kPolicyViolation || code == ErrorCode::kTopicAuthorizationFailed)
    errc = Errc::kConflict;
  if (errc == Errc::kInvalid) errc = Errc::kUsage;
  const bool told = message && !message->empty();
  return fail(errc, std::string(told ? *message : kafka::error_text(code)));
}

/// The one row of an answer about one thing.
template <class Row>
Result<Row> only(const std::vector<Row>& rows) {
  if (rows.size() == 1) return rows.front();
  return fail(Errc::kIo, "the broker's response does not match the request");
}

}  // namespace

/// Calls `here` as long as no server has the directory, and `there` with a connection to the one
/// that has it. What a server did before it went without a reply is for both to notice.
template <class Here, class There>
auto TopicChanges::by_owner(Here here, There there) -> decltype(here()) {
  Turns turns(store_.root(), give_up_);
  for (;;) {
    auto done = here();
    if (done || done.error().code != Errc::kServed) return done;
    const Error served = done.error();
    const auto server = line_.get();
    Error lost;
    if (server) {
      done = there(**server);
      if (done || done.error().code != Errc::kUnreachable) {
        if (done || done.error().code != Errc::kUnsupported) return done;
        return fail(Errc::kConflict, served.context + ": " + done.error().summary(),
                    done.error().hints.empty() ? served.hints : done.error().hints);
      }
      lost = done.error();
    } else if (server.error().code != Errc::kUnreachable) {
      return fail(server.error());
    } else {
      lost = server.error();
    }
    line_.drop();
    TRY(turns.next(lost));
  }
}

Result<TopicInfo> TopicChanges::create(const std::string& name, std::int32_t partitions,
                                       std::int32_t replicas, const TopicConfig& config) {
  bool asked = false;
  /// A server that went without a reply may have made it.
  const auto made_before = [&](const Error& error) {
    if (!asked || error.code != Errc::kExists) return false;
    const auto there = store_.find_topic(name);
    return there && there->ours && there->config.marked_values() == config.marked_values() &&
           there->partitions.size() == static_cast<std::size_t>(partitions);
  };
  return by_owner(
      [&]() -> Result<TopicInfo> {
        auto made = store_.create_topic(name, partitions, config);
        if (!made && made_before(made.error())) return store_.find_topic(name);
        return made;
      },
      [&](Connection& server) -> Result<TopicInfo> {
        const auto made = ask_create(server, name, partitions, replicas, config, false);
        if (!made && !made_before(made.error())) {
          asked = true;
          return fail(made.error());
        }
        return store_.find_topic(name);
      });
}

Result<void> TopicChanges::ask_create(Connection& server, const std::string& name,
                                      std::int32_t partitions, std::int32_t replicas,
                                      const TopicConfig& config, bool validate_only) {
  kafka::CreateTopicsRequest request;
  request.validate_only = validate_only;
  request.timeout_ms = kChangeTimeoutMs;
  auto& topic = request.topics.emplace_back();
  topic.name = name;
  topic.num_partitions = partitions;
  topic.replication_factor = static_cast<std::int16_t>(replicas);
  const TopicConfig::Values values = config.marked_values();
  for (const auto& [key, value] : values)
    topic.configs.push_back({key, value});
  TRY_ASSIGN(const auto reply, server.call<kafka::CreateTopicsResponse>(request));
  TRY_ASSIGN(const auto row, only(reply.topics));
  if (row.error_code == ErrorCode::kNone) return {};
  return refused(row.error_code, row.error_message);
}

Result<TopicInfo> TopicChanges::alter(const std::string& name, const TopicChange& change) {
  return by_owner(
      [&] { return store_.alter_topic(name, change, false); },
      [&](Connection& server) -> Result<TopicInfo> {
        // It says what does not fit just as it does without a server.
        TRY_ASSIGN(const TopicInfo after, store_.alter_topic(name, change, true));
        TRY_ASSIGN(const TopicInfo before, store_.find_topic(name));
        if (after.config != before.config)
          TRY(ask_configs(server, name, before.config, after.config));
        if (after.partitions.size() != before.partitions.size())
          TRY(ask_partitions(server, name, static_cast<std::int32_t>(after.partitions.size())));
        return after;
      });
}

Result<void> TopicChanges::ask_configs(Connection& server, const std::string& name,
                                       const TopicConfig& before, const TopicConfig& after) {
  kafka::IncrementalAlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = kafka::kTopicResource;
  resource.resource_name = name;
  for (const auto& [key, value] : after.values()) {
    const auto old = before.values().find(key);
    if (old == before.values().end() || old->second != value)
      resource.configs.push_back({key, kSetConfig, value});
  }
  for (const auto& [key, value] : before.values())
    if (!after.is_set(key)) resource.configs.push_back({key, kDeleteConfig, std::nullopt});
  TRY_ASSIGN(const auto reply, server.call<kafka::IncrementalAlterConfigsResponse>(request));
  TRY_ASSIGN(const auto row, only(reply.responses));
  if (row.error_code == ErrorCode::kNone) return {};
  return refused(row.error_code, row.error_message);
}

Result<void> TopicChanges::ask_partitions(Connection& server, const std::string& name,
                                          std::int32_t partitions) {
  kafka::CreatePartitionsRequest request;
  request.timeout_ms = kChangeTimeoutMs;
  request.topics.push_back({name, partitions, std::nullopt});
  TRY_ASSIGN(const auto reply, server.call<kafka::CreatePartitionsResponse>(request));
  TRY_ASSIGN(const auto row, only(reply.results));
  if (row.error_code == ErrorCode::kNone) return {};
  return refused(row.error_code, row.error_message);
}

Result<void> TopicChanges::remove(const TopicInfo& topic) {
  bool asked = false;
  const auto gone_before = [&](Result<void> done) {
    return !done && asked && done.error().code == Errc::kDeleted ? Result<void>() : done;
  };
  return by_owner([&] { return gone_before(store_.delete_topic(topic)); },
                  [&](Connection& server) {
                    auto done = gone_before(ask_remove(server, topic));
                    asked = true;
                    return done;
                  });
}

/// Just this topic, not a later one of the same name: by its id.
Result<void> TopicChanges::ask_remove(Connection& server, const TopicInfo& topic) {
  kafka::DeleteTopicsRequest request;
  request.timeout_ms = kChangeTimeoutMs;
  request.topics.push_back({std::nullopt, topic.id.value_or(Uuid())});
  request.topic_names.push_back(topic.name);
  TRY_ASSIGN(const auto reply, server.call<kafka::DeleteTopicsResponse>(request));
  TRY_ASSIGN(const auto row, only(reply.responses));
  if (row.error_code == ErrorCode::kNone) return {};
  if (row.error_code == ErrorCode::kUnknownTopicId ||
      row.error_code == ErrorCode::kUnknownTopicOrPartition)
    return fail(Errc::kDeleted,
                fmt::format("topic '{}' was deleted by another process", topic.name));
  return refused(row.error_code, row.error_message);
}

Result<TrimResult> TopicChanges::trim(const PartitionPlace& place, Offset target,
                                      TrimBelowStart below) {
  const auto here = [&]() -> Result<TrimResult> {
    TRY_ASSIGN(const AppliedDeletion applied, apply_deletion(store_.env(), place, target, below));
    if (applied.not_freed)
      store_.env().reporter.event("the records are deleted, but not all their space is freed: " +
                                  applied.not_freed->message());
    return applied.done;
  };
  return by_owner(here, [&](Connection& server) -> Result<TrimResult> {
    TRY_ASSIGN(TrimResult plan, plan_trim(store_.env(), place, target, below));
    if (plan.new_start == plan.old_start) return plan;
    TRY_ASSIGN(plan.new_start, ask_trim(server, place, plan.new_start));
    return plan;
  });
}

Result<std::string> TopicChanges::tier(const std::function<Result<std::string>()>& here,
                                       const std::string& request) {
  return by_owner(here, [&](Connection& server) -> Result<std::string> {
    kafka::IncrementalAlterConfigsRequest message;
    message.resources.push_back({kafka::kTierResource, request, {}});
    TRY_ASSIGN(const auto reply, server.call<kafka::IncrementalAlterConfigsResponse>(message));
    TRY_ASSIGN(const auto row, only(reply.responses));
    if (row.error_code == ErrorCode::kNone) return std::string(row.error_message.value_or(""));
    return fail(Errc::kUnsupported, "it does not support tiered storage",
                {"upgrade and restart it"});
  });
}

/// Where the log starts then.
Result<Offset> TopicChanges::ask_trim(Connection& server, const PartitionPlace& place,
                                      Offset target) {
  kafka::DeleteRecordsRequest request;
  request.timeout_ms = kChangeTimeoutMs;
  request.topics.push_back({place.topic, {{place.partition.value(), target.value()}}});
  TRY_ASSIGN(const auto reply, server.call<kafka::DeleteRecordsResponse>(request));
  TRY_ASSIGN(const auto topic, only(reply.topics));
  TRY_ASSIGN(const auto row, only(topic.partitions));
  if (row.error_code == ErrorCode::kNone) return Offset(row.low_watermark);
  return refused(row.error_code,
                 place.name() + ": " + std::string(kafka::error_text(row.error_code)));
}

}  // namespace spool::client
