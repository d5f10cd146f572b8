// DescribeAcls, CreateAcls and DeleteAcls. The dispatch table has authorized the request.

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/handlers/handlers.h"
#include "broker/security/security_service.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

constexpr std::string_view kNoAuthorizer = "this broker has no authorizer";
/// Bounds the response, which repeats an ACL for each filter that matches it.
constexpr std::size_t kDeletedAclBytesMax = std::size_t{64} << 20;

/// Local commands may prepare ACLs before the authorizer is turned on: a cluster has no other way.
bool acl_apis_enabled(const Context& context) {
  return context.broker.security().enforces_acls() || context.broker.is_local(*context.connection);
}

std::int8_t acl_code(auto enumerator) {
  return static_cast<std::int8_t>(enumerator);
}

security::AclFilter acl_filter_of(const auto& filter) {
  using Text = std::optional<std::string>;
  return {static_cast<security::ResourceType>(filter.resource_type_filter),
          Text(filter.resource_name_filter),
          static_cast<security::PatternType>(filter.pattern_type_filter),
          Text(filter.principal_filter),
          Text(filter.host_filter),
          static_cast<security::Operation>(filter.operation),
          static_cast<security::Permission>(filter.permission_type)};
}

AdminStatus acl_validity(const auto& acl_or_filter) {
  const Result<void> valid = security::validate(acl_or_filter);
  return valid ? AdminStatus{} : security_failure(valid.error());
}

std::optional<std::string_view> acl_error_message(const AdminStatus& status) {
  if (status.error == ErrorCode::kNone) return std::nullopt;
  return status.message;
}

void reply_with_acls(const Context& context, const AdminStatus& status,
                     const std::vector<security::Acl>& sorted) {
  kafka::DescribeAclsResponse out;
  out.error_code = status.error;
  out.error_message = acl_error_message(status);
  const security::Acl* last = nullptr;
  for (const security::Acl& acl : sorted) {
    if (last == nullptr || last->type != acl.type || last->name != acl.name ||
        last->pattern != acl.pattern)
      out.resources.push_back({acl_code(acl.type), acl.name, acl_code(acl.pattern), {}});
    out.resources.back().acls.push_back(
        {acl.principal, acl.host, acl_code(acl.operation), acl_code(acl.permission)});
    last = &acl;
  }
  context.reply(out);
}

struct AclDeletion {
  security::AclFilter filter;
  AdminStatus status;
  std::vector<security::Acl> matches;
};

/// Fills in the matches. nullopt if there are too many.
std::optional<security::Changes> match_acl_deletions(const security::State& state,
                                                     std::vector<AclDeletion>& deletions) {
  security::Changes out;
  std::size_t bytes = 0;
  for (AclDeletion& deletion : deletions) {
    if (deletion.status.error != ErrorCode::kNone) continue;
    deletion.matches = state.acls(deletion.filter);
    for (const security::Acl& acl : deletion.matches) {
      bytes += sizeof acl + acl.name.size() + acl.principal.size() + acl.host.size();
      if (bytes > kDeletedAclBytesMax) return std::nullopt;
      out.delete_acls.push_back(acl);
    }
  }
  return out;
}

void delete_matching_acls(const Context& context, std::vector<AclDeletion>& deletions) {
  bool too_many = false;
  AdminStatus stored = context.broker.security().change([&](const security::State& state) {
    auto changes = match_acl_deletions(state, deletions);
    too_many = !changes;
    return std::move(changes).value_or(security::Changes{});
  });
  if (too_many)
    stored.refuse(ErrorCode::kInvalidRequest, "the filters match too many ACLs; split the request");
  kafka::DeleteAclsResponse out;
  for (const AclDeletion& deletion : deletions) {
    const AdminStatus& status =
        deletion.status.error == ErrorCode::kNone ? stored : deletion.status;
    out.filter_results.push_back({status.error, acl_error_message(status), {}});
    if (status.error != ErrorCode::kNone) continue;
    for (const security::Acl& acl : deletion.matches)
      out.filter_results.back().matching_acls.push_back(
          {ErrorCode::kNone, std::nullopt, acl_code(acl.type), acl.name, acl_code(acl.pattern),
           acl.principal, acl.host, acl_code(acl.operation), acl_code(acl.permission)});
  }
  context.reply(out);
}

}  // namespace

void handle(const Context& context, const kafka::DescribeAclsRequest& request) {
  if (!acl_apis_enabled(context))
    return reply_with_acls(context, {ErrorCode::kSecurityDisabled, std::string(kNoAuthorizer)}, {});
  context.broker.workers().run([context, filter = acl_filter_of(request)] {
    AdminStatus status = acl_validity(filter);
    const security::StatePtr state = context.broker.security().state();
    if (!state)
      status.refuse(ErrorCode::kRequestTimedOut,
                    "this node has not caught up with the cluster metadata; retry");
    if (status.error != ErrorCode::kNone) return reply_with_acls(context, status, {});
    reply_with_acls(context, status, state->acls(filter));
  });
}

void handle(const Context& context, const kafka::CreateAclsRequest& request) {
  if (!acl_apis_enabled(context)) {
    kafka::CreateAclsResponse out;
    out.results.assign(request.creations.size(), {ErrorCode::kSecurityDisabled, kNoAuthorizer});
    return context.reply(out);
  }
  security::Changes changes;
  std::vector<AdminStatus> checks;
  for (const auto& c : request.creations) {
    security::Acl acl{static_cast<security::ResourceType>(c.resource_type),
                      std::string(c.resource_name),
                      static_cast<security::PatternType>(c.resource_pattern_type),
                      std::string(c.principal),
                      std::string(c.host),
                      static_cast<security::Operation>(c.operation),
                      static_cast<security::Permission>(c.permission_type)};
    checks.push_back(acl_validity(acl));
    if (checks.back().error == ErrorCode::kNone) changes.create_acls.push_back(std::move(acl));
  }
  context.broker.metadata().run(
      [context, changes = std::move(changes), checks = std::move(checks)] {
        const AdminStatus stored =
            changes.create_acls.empty() ? AdminStatus{} : context.broker.security().change(changes);
        kafka::CreateAclsResponse out;
        for (const AdminStatus& check : checks) {
          const AdminStatus& status = check.error == ErrorCode::kNone ? stored : check;
          out.results.push_back({status.error, acl_error_message(status)});
        }
        context.reply(out);
      });
}

void handle(const Context& context, const kafka::DeleteAclsRequest& request) {
  if (!acl_apis_enabled(context)) {
    kafka::DeleteAclsResponse out;
    out.filter_results.assign(request.filters.size(),
                              {ErrorCode::kSecurityDisabled, kNoAuthorizer, {}});
    return context.reply(out);
  }
  std::vector<AclDeletion> deletions;
  for (const auto& filter : request.filters) {
    AclDeletion& deletion = deletions.emplace_back();
    deletion.filter = acl_filter_of(filter);
    deletion.status = acl_validity(deletion.filter);
  }
  context.broker.metadata().run([context, deletions = std::move(deletions)]() mutable {
    delete_matching_acls(context, deletions);
  });
}

}  // namespace spool::broker
