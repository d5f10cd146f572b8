// DescribeClientQuotas and AlterClientQuotas.

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/handlers/handlers.h"
#include "broker/security/security_service.h"
#include "security/quotas.h"

namespace spool::broker {
namespace {

using kafka::ErrorCode;
using QuotaFilter = kafka::DescribeClientQuotasRequest;

constexpr std::string_view kUserEntity = "user", kClientEntity = "client-id", kIpEntity = "ip";
constexpr std::int8_t kMatchName = 0, kMatchAny = 2;
constexpr std::size_t kEntityNameBytesMax = 32767;

AdminStatus check_quota_filter(const QuotaFilter& filter) {
  std::set<std::string_view> types;
  for (const auto& c : filter.components) {
    if (c.entity_type.empty() || !types.insert(c.entity_type).second)
      return {ErrorCode::kInvalidRequest, "an entity type is empty or appears twice"};
    if (c.entity_type != kUserEntity && c.entity_type != kClientEntity &&
        c.entity_type != kIpEntity)
      return {ErrorCode::kUnsupportedVersion, "the entity type must be user, client-id or ip"};
    if (c.match_type < kMatchName || c.match_type > kMatchAny)
      return {ErrorCode::kInvalidRequest, "unknown match type"};
    if (c.match.has_value() != (c.match_type == kMatchName))
      return {ErrorCode::kInvalidRequest,
              "an exact match needs a name, and other matches take none"};
  }
  if (types.contains(kIpEntity) && types.size() > 1)
    return {ErrorCode::kInvalidRequest, "ip cannot be combined with user or client-id"};
  return {};
}

std::vector<kafka::QuotaEntity> entity_parts(const security::QuotaEntity& entity) {
  std::vector<kafka::QuotaEntity> parts;
  if (entity.user) parts.push_back({kUserEntity, *entity.user});
  if (entity.client_id) parts.push_back({kClientEntity, *entity.client_id});
  for (auto& part : parts)
    if (part.entity_name == "") part.entity_name.reset();
  return parts;
}

bool filter_selects(const QuotaFilter& filter, const std::vector<kafka::QuotaEntity>& parts) {
  if (filter.strict && parts.size() != filter.components.size()) return false;
  return std::ranges::all_of(filter.components, [&](const auto& c) {
    const auto part = std::ranges::find(parts, c.entity_type, &kafka::QuotaEntity::entity_type);
    return part != parts.end() && (c.match_type == kMatchAny || part->entity_name == c.match);
  });
}

struct QuotaAlteration : AdminStatus {
  std::vector<std::pair<std::string, std::optional<std::string>>> parts;  ///< as requested
  security::QuotaEntity entity;
};

Result<void> read_alteration(const kafka::AlterClientQuotasRequest::Entry& entry,
                             security::QuotaEntity& entity) {
  if (entry.entity.empty()) return fail(Errc::kUsage, "the entity is empty");
  for (const auto& [type, name] : entry.entity) {
    if (type != kUserEntity && type != kClientEntity)
      return fail(Errc::kUsage, "only the entity types user and client-id are supported");
    auto& component = type == kUserEntity ? entity.user : entity.client_id;
    if (component) return fail(Errc::kUsage, "an entity type appears twice");
    if (name && (name->empty() || name->size() > kEntityNameBytesMax))
      return fail(Errc::kUsage, "an entity name is empty or too long");
    component = name.value_or("");
  }
  std::set<std::string_view> keys;
  for (const auto& op : entry.ops) {
    TRY(security::validate_quota(op.key, op.remove ? std::nullopt : std::optional(op.value)));
    if (!keys.insert(op.key).second) return fail(Errc::kUsage, "a quota key appears twice");
  }
  return {};
}

void answer_alterations(const Context& context, const std::vector<QuotaAlteration>& alterations,
                        const AdminStatus& stored) {
  kafka::AlterClientQuotasResponse out;
  for (const QuotaAlteration& alteration : alterations) {
    const AdminStatus& status = alteration.error == ErrorCode::kNone ? stored : alteration;
    out.entries.push_back({status.error, std::nullopt, {}});
    if (status.error != ErrorCode::kNone) out.entries.back().error_message = status.message;
    for (const auto& [type, name] : alteration.parts)
      out.entries.back().entity.push_back({type, name});
  }
  context.reply(out);
}

}  // namespace

void handle(const Context& context, const kafka::DescribeClientQuotasRequest& request) {
  kafka::DescribeClientQuotasResponse out;
  if (const AdminStatus status = check_quota_filter(request); status.error != ErrorCode::kNone) {
    out.error_code = status.error;
    out.error_message = status.message;
    out.entries.reset();
    return context.reply(out);
  }
  out.error_message.reset();
  const security::StatePtr state = context.broker.security().last_state();
  for (const auto& [entity, values] : state->quotas()) {
    auto parts = entity_parts(entity);
    if (!filter_selects(request, parts)) continue;
    out.entries->push_back({std::move(parts), {}});
    for (const auto& [key, value] : values)
      out.entries->back().values.push_back({key, value});
  }
  context.reply(out);
}

void handle(const Context& context, const kafka::AlterClientQuotasRequest& request) {
  std::vector<QuotaAlteration> alterations;
  std::map<security::QuotaEntity, int> mentions;
  for (const auto& entry : request.entries) {
    QuotaAlteration& alteration = alterations.emplace_back();
    for (const auto& [type, name] : entry.entity)
      alteration.parts.emplace_back(type, name);
    if (const auto valid = read_alteration(entry, alteration.entity); !valid)
      alteration.refuse(ErrorCode::kInvalidRequest, valid.error().message());
    else
      ++mentions[alteration.entity];
  }
  security::Changes changes;
  for (std::size_t i = 0; i < alterations.size(); ++i) {
    QuotaAlteration& alteration = alterations[i];
    if (mentions[alteration.entity] > 1)
      alteration.refuse(ErrorCode::kInvalidRequest, "the entity appears twice in the request");
    if (alteration.error != ErrorCode::kNone) continue;
    for (const auto& op : request.entries[i].ops)
      changes.quotas.push_back({alteration.entity, std::string(op.key),
                                op.remove ? std::nullopt : std::optional(op.value)});
  }
  if (request.validate_only || changes.quotas.empty())
    return answer_alterations(context, alterations, {});
  context.broker.metadata().run(
      [context, alterations = std::move(alterations), changes = std::move(changes)] {
        answer_alterations(context, alterations, context.broker.security().change(changes));
      });
}

}  // namespace spool::broker
