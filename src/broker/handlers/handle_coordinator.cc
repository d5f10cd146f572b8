// FindCoordinator: which node knows of a group, or of a transactional id. Where there are several
// nodes, that is the one that leads the topic in which it is kept.

#include <algorithm>

#include "broker/group/group_service.h"
#include "broker/handlers/handlers.h"
#include "broker/metadata/whereabouts.h"
#include "broker/security/access.h"
#include "broker/txn/txn_service.h"
#include "group/earlier_topics.h"
#include "protocol/extensions.h"
#include "protocol/wire/codec.h"
#include "store/restores.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

struct Wanted {
  std::int8_t type = kafka::kGroupKey;
  std::vector<std::string> keys;
};

Right right_to_find(const Wanted& wanted) {
  return wanted.type == kafka::kGroupKey ? right::kDescribeGroup : right::kDescribeTxn;
}

ErrorCode judge(const Context& context, const Wanted& wanted, std::string_view key) {
  if (wanted.type == kafka::kShareKey && !authorized(context, right::kClusterAction))
    return ErrorCode::kClusterAuthorizationFailed;
  if (wanted.type != kafka::kGroupKey && wanted.type != kafka::kTransactionKey)
    return ErrorCode::kInvalidRequest;
  const ErrorCode invalid =
      wanted.type == kafka::kGroupKey ? ErrorCode::kInvalidGroupId : ErrorCode::kInvalidRequest;
  return denial(context, right_to_find(wanted), key, key.empty() ? invalid : ErrorCode::kNone);
}

std::string_view topic_of(const Wanted& wanted) {
  return wanted.type == kafka::kGroupKey ? kOffsetsTopic : kTransactionTopic;
}

void answer_now(const Context& context, const Wanted& wanted) {
  const Whereabouts where(context);
  const Whereabouts::Node* const node = where.coordinator(topic_of(wanted));
  const auto code = [&](std::string_view key) {
    const ErrorCode error = judge(context, wanted, key);
    return error == ErrorCode::kNone && node == nullptr ? ErrorCode::kCoordinatorNotAvailable
                                                        : error;
  };
  kafka::FindCoordinatorResponse out;
  if (context.header.api_version < 4) {
    out.error_code = code(wanted.keys.front());
    out.error_message = std::nullopt;
    const bool ok = out.error_code == ErrorCode::kNone;
    out.node_id = ok ? node->id : -1;
    if (ok) out.host = node->host;
    out.port = ok ? node->port : -1;
    return context.reply(out);
  }
  for (const std::string& key : wanted.keys) {
    kafka::FindCoordinatorResponse::Coordinator c;
    c.key = key;
    c.error_code = code(key);
    c.error_message = std::nullopt;
    const bool ok = c.error_code == ErrorCode::kNone;
    c.node_id = ok ? node->id : -1;
    c.host = ok ? node->host : std::string_view();
    c.port = ok ? node->port : -1;
    out.coordinators.push_back(c);
  }
  context.reply(out);
}

/// Clients that are told of none, or of one that is gone, ask again after a second.
void answer(const Context& context, const Wanted& wanted) {
  when_agreed(context, [context, wanted] { answer_now(context, wanted); });
}

/// One partition: its leader coordinates all. Compacted, so that a start reads little.
Result<void> make_topic(Broker& broker, std::string_view name) {
  if (broker.topics().find(name)) return {};
  TopicConfig config;
  TRY(config.set("cleanup.policy", "compact"));
  // Smaller than Kafka's, since a start reads what is not compacted yet.
  TRY(config.set("segment.bytes", "16777216"));
  const auto made = broker.metadata().create_topic(std::string(name), 1, config);
  if (!made && made.error().code != Errc::kExists) return fail(made.error());
  return {};
}

/// The keys are a group and the topics that it reads or writes. Older clients name no topics.
void answer_with_warning(const Context& context, const std::vector<std::string>& keys) {
  const std::string& group = keys.front();
  kafka::FindCoordinatorResponse out;
  auto& row = out.coordinators.emplace_back();
  row.key = group;
  row.error_code = denial(context, right::kReadGroup, group);
  std::optional<Diagnostic> warning;
  if (row.error_code == ErrorCode::kNone)
    warning = take_earlier_topics_warning(context.broker.store(), group, [&](const auto& topic) {
      const bool used =
          keys.size() == 1 || std::find(keys.begin() + 1, keys.end(), topic) != keys.end();
      return used && has_right(context, right::kDescribeTopic, topic);
    });
  if (warning) {
    context.broker.log(warning->line(), LogLevel::kLoss);
    row.error_message = warning->text;
  }
  context.reply(out);
}

void answer_with_restores(const Context& context, const std::string& topic) {
  kafka::FindCoordinatorResponse out;
  std::string text;
  if (has_right(context, right::kDescribeTopic, topic))
    text = format_restores({{topic, read_restores(context.broker.store().env(), topic)}});
  for (std::size_t at = 0; at < text.size(); at += wire::kStringBytesMax)
    out.coordinators.emplace_back().error_message =
        std::string_view(text).substr(at, wire::kStringBytesMax);
  context.reply(out);
}

}  // namespace

void when_made(const Context& context, std::string_view coordinator_topic,
               std::function<void()> then) {
  // A server that is alone makes it with the first record.
  if (context.broker.metadata().sole_broker() || context.broker.topics().find(coordinator_topic))
    return then();
  context.broker.metadata().run([context, coordinator_topic, then = std::move(then)] {
    if (const auto made = make_topic(context.broker, coordinator_topic); !made)
      context.broker.log(made.error().message());
    then();
  });
}

void handle(const Context& context, const kafka::FindCoordinatorRequest& request) {
  Wanted wanted;
  wanted.type = request.key_type;
  if (context.header.api_version < 4) {
    wanted.keys.emplace_back(request.key);
  } else {
    wanted.keys.assign(request.coordinator_keys.begin(), request.coordinator_keys.end());
  }
  if (wanted.type == kafka::kGroupWarningKey && !request.coordinator_keys.empty())
    return context.broker.groups().write(
        [context, keys = wanted.keys] { answer_with_warning(context, keys); });
  if (wanted.type == kafka::kRestoresKey && request.coordinator_keys.size() == 1)
    return context.broker.groups().write(
        [context, topic = wanted.keys.front()] { answer_with_restores(context, topic); });
  const bool known = wanted.type == kafka::kGroupKey || wanted.type == kafka::kTransactionKey;
  const auto visible = [&](const std::string& key) {
    return has_right(context, right_to_find(wanted), key);
  };
  if (!known || std::ranges::none_of(wanted.keys, visible)) return answer(context, wanted);
  when_made(context, topic_of(wanted), [context, wanted] { answer(context, wanted); });
}

}  // namespace spool::broker
