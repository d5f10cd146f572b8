/// `spool serve quotas`.

#include <cmath>
#include <optional>
#include <set>

#include <fmt/format.h>

#include "base/text_file.h"
#include "format/values.h"
#include "security/quotas.h"
#include "serve/security_command.h"

namespace spool {
namespace {

/// Quotas are doubles, which hold every integer up to this one.
constexpr std::int64_t kExactQuotaMax = std::int64_t{1} << 53;

Result<security::QuotaEntity> read_quota_entity(const Args& args) {
  TRY(exclusive(args, {"user", "user-defaults"}));
  TRY(exclusive(args, {"client-id", "client-defaults"}));
  for (const OptionName option : OptionNames{"user", "client-id"})
    if (args.list(option).size() > 1)
      return fail(Errc::kUsage, fmt::format("--{} can be given only once", option));
  security::QuotaEntity entity{args.value("user"), args.value("client-id")};
  if (args.has("user-defaults")) entity.user.emplace();
  if (args.has("client-defaults")) entity.client_id.emplace();
  return entity;
}

bool is_byte_rate(std::string_view key) {
  return key == security::kProducerByteRate || key == security::kConsumerByteRate;
}

Result<double> read_quota_value(std::string_view key, std::string_view text) {
  if (is_byte_rate(key)) {
    const std::int64_t bytes = parse_size_bytes(text).value_or(0);
    if (bytes > 0 && bytes <= kExactQuotaMax) return static_cast<double>(bytes);
    return fail(Errc::kUsage,
                fmt::format("{} must be from 1 to 8192T bytes per second, such as 10M, not '{}'",
                            key, text));
  }
  if (double value = 0; number(text, value) && std::isfinite(value) && value > 0) return value;
  return fail(Errc::kUsage, fmt::format("{} must be a positive number, not '{}'", key, text));
}

Result<SecurityAdmin::QuotaChanges> read_quota_changes(const SecurityCall& call,
                                                       const security::QuotaEntity& entity) {
  SecurityAdmin::QuotaChanges out;
  std::set<std::string> seen;
  const auto add = [&](const std::string& key) -> Result<void> {
    // A cluster validates names itself: Apache Kafka has more quotas.
    if (!call.endpoint.cluster && !is_byte_rate(key))
      return fail(Errc::kUsage, fmt::format("unknown quota '{}'", key),
                  {"use producer_byte_rate or consumer_byte_rate"});
    if (!seen.insert(key).second)
      return fail(Errc::kUsage, fmt::format("quota '{}' is given twice", key));
    out.push_back({entity, key});
    return {};
  };
  for (const std::string& pair : call.comma_list("config")) {
    const std::size_t equals = pair.find('=');
    if (equals == std::string::npos)
      return fail(Errc::kUsage, fmt::format("a quota must be NAME=VALUE, not '{}'", pair));
    TRY(add(pair.substr(0, equals)));
    TRY_ASSIGN(out.back().value, read_quota_value(out.back().key, pair.substr(equals + 1)));
  }
  for (const std::string& key : call.comma_list("delete-config"))
    TRY(add(key));
  if (out.empty())
    return fail(Errc::kUsage, "nothing to alter", {"use --config or --delete-config"});
  return out;
}

Table quota_table(const SecurityAdmin::QuotaChanges& quotas) {
  const auto name = [](const std::optional<std::string>& text) -> Cell {
    if (!text) return std::monostate();
    return text->empty() ? "<default>" : *text;
  };
  const auto amount = [](std::optional<double> value) -> Cell {
    if (!value) return std::monostate();
    if (std::abs(*value) <= static_cast<double>(kExactQuotaMax) && std::trunc(*value) == *value)
      return static_cast<std::int64_t>(*value);
    return fmt::format("{}", *value);
  };
  Table table{{"user", "client_id", "quota", "value"}, {}};
  for (const auto& q : quotas)
    table.rows.push_back({name(q.entity.user), name(q.entity.client_id), q.key, amount(q.value)});
  return table;
}

Result<int> quotas_alter(SecurityCall& call, const security::QuotaEntity& entity) {
  TRY_ASSIGN(const auto changes, read_quota_changes(call, entity));
  if (call.args.has("config") && entity.user && entity.user->starts_with("User:"))
    return fail(Errc::kUsage, "give the user name without 'User:'");
  if (call.args.has("config") && (entity.user == "*" || entity.client_id == "*"))
    return fail(Errc::kUsage, "quotas have no wildcard",
                {"use --user-defaults or --client-defaults"});
  if (call.args.has("dry-run")) return call.print(quota_table(changes));
  TRY(call.open());
  TRY(call.admin->alter_quotas(changes));
  return status::kOk;
}

}  // namespace

Result<int> serve_quotas(SecurityCall& call) {
  TRY_ASSIGN(const security::QuotaEntity wanted, read_quota_entity(call.args));
  const bool listing = call.action == "list";
  if (!listing && !wanted.user && !wanted.client_id)
    return fail(Errc::kUsage, "give --user, --user-defaults, --client-id or --client-defaults");
  if (call.action == "alter") return quotas_alter(call, wanted);
  TRY(call.open());
  TRY_ASSIGN(const auto all, call.admin->quotas());
  const auto selects = [&](const auto& given, const auto& name) {
    return given == name || (listing && !given);
  };
  SecurityAdmin::QuotaChanges found;
  for (const auto& [entity, values] : all)
    if (selects(wanted.user, entity.user) && selects(wanted.client_id, entity.client_id))
      for (const auto& [key, value] : values)
        found.push_back({entity, key, value});
  if (!listing && found.empty() && !call.args.has("if-exists"))
    return fail(Errc::kNotFound, "no quota matches");
  if (listing || call.args.has("dry-run")) return call.print(quota_table(found));
  TRY(call.confirm_delete(quota_table(found), "quotas"));
  for (auto& quota : found)
    quota.value.reset();
  if (!found.empty()) TRY(call.admin->alter_quotas(found));
  return status::kOk;
}

}  // namespace spool
