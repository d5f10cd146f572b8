/// `spool serve acls`. The options expand to filters; for `create`, each filter names one ACL.

#include <algorithm>
#include <arpa/inet.h>
#include <optional>
#include <set>

#include <fmt/format.h>

#include "serve/security_command.h"
#include "store/store.h"

namespace spool {
namespace {

using AclFilters = std::vector<security::AclFilter>;
using AclOperations = std::set<security::Operation>;

constexpr std::size_t kAclCombinationsMax = 100'000;

template <class Enum>
Result<Enum> read_acl_keyword(std::string_view option, std::string_view text, Enum last) {
  for (int i = static_cast<int>(Enum::kAny); i <= static_cast<int>(last); ++i)
    if (same_keyword(text, name_of(static_cast<Enum>(i)))) return static_cast<Enum>(i);
  const auto def = std::ranges::find(find_command("serve acls")->options, option, &OptionDef::name);
  return fail(Errc::kUsage, fmt::format("--{} takes {}, not '{}'", option, def->hints, text));
}

/// The operations that a broker checks on a type of resource.
AclOperations operations_on(security::ResourceType type) {
  using Op = security::Operation;
  switch (type) {
    case security::ResourceType::kTopic:
      return {Op::kAll,   Op::kRead,     Op::kWrite,           Op::kCreate,      Op::kDelete,
              Op::kAlter, Op::kDescribe, Op::kDescribeConfigs, Op::kAlterConfigs};
    case security::ResourceType::kGroup:
      return {Op::kAll,         Op::kRead, Op::kDelete, Op::kDescribe, Op::kDescribeConfigs,
              Op::kAlterConfigs};
    case security::ResourceType::kTransactionalId:
      return {Op::kAll, Op::kWrite, Op::kDescribe, Op::kTwoPhaseCommit};
    default:
      return {Op::kAll,           Op::kCreate,          Op::kAlter,        Op::kDescribe,
              Op::kClusterAction, Op::kDescribeConfigs, Op::kAlterConfigs, Op::kIdempotentWrite};
  }
}

/// What --consumer, --producer and --idempotent stand for.
AclOperations role_operations(const Args& args, security::ResourceType type) {
  using Op = security::Operation;
  using Type = security::ResourceType;
  const bool consumer = args.has("consumer");
  const bool producer = args.has("producer");
  AclOperations out;
  if (consumer && type == Type::kTopic) out.insert({Op::kRead, Op::kDescribe});
  if (consumer && type == Type::kGroup) out.insert(Op::kRead);
  if (producer && type == Type::kTopic) out.insert({Op::kWrite, Op::kDescribe, Op::kCreate});
  if (producer && type == Type::kTransactionalId) out.insert({Op::kWrite, Op::kDescribe});
  if (args.has("idempotent") && type == Type::kCluster) out.insert(Op::kIdempotentWrite);
  return out;
}

/// Sets type, name and pattern.
Result<AclFilters> read_acl_resources(const SecurityCall& call) {
  using Pattern = security::PatternType;
  using Type = security::ResourceType;
  std::optional<Pattern> given;
  if (const auto text = call.args.value("resource-pattern-type")) {
    TRY_ASSIGN(given, read_acl_keyword("resource-pattern-type", *text, Pattern::kPrefixed));
  }
  const Pattern pattern = given.value_or(call.action == "list" ? Pattern::kAny : Pattern::kLiteral);
  AclFilters out;
  for (const std::string& name : call.comma_list("topic"))
    out.push_back({Type::kTopic, name, pattern});
  for (const std::string& name : call.args.list("group"))
    out.push_back({Type::kGroup, name, pattern});
  for (const std::string& name : call.args.list("transactional-id"))
    out.push_back({Type::kTransactionalId, name, pattern});
  if (call.args.has("cluster") || call.args.has("idempotent"))
    out.push_back({Type::kCluster, std::string(security::kClusterResource),
                   pattern == Pattern::kPrefixed ? Pattern::kLiteral : pattern});
  if (!out.empty()) return out;
  if (call.action == "create")
    return fail(Errc::kUsage, "no resource",
                {"give --topic, --group, --transactional-id or --cluster"});
  return AclFilters{{.pattern = given.value_or(Pattern::kAny)}};
}

/// Pairs the resources with operations. `create` leaves out the pairs that mean nothing.
Result<AclFilters> add_acl_operations(const SecurityCall& call, const AclFilters& resources) {
  const bool creating = call.action == "create";
  const bool role = call.args.has("consumer") || call.args.has("producer");
  if (role && !call.args.has("topic"))
    return fail(Errc::kUsage, "--consumer and --producer need --topic");
  if (call.args.has("idempotent") && !call.args.has("producer"))
    return fail(Errc::kUsage, "--idempotent needs --producer");
  AclOperations named;
  for (const std::string& text : call.comma_list("operation")) {
    TRY_ASSIGN(const auto op,
               read_acl_keyword("operation", text, security::Operation::kTwoPhaseCommit));
    named.insert(op);
  }
  if (named.empty() && !role) {
    if (!creating) return resources;
    return fail(Errc::kUsage, "no operation", {"give --operation, --consumer or --producer"});
  }
  AclFilters out;
  AclOperations unused = named;
  for (const security::AclFilter& resource : resources) {
    AclOperations operations = role_operations(call.args, resource.type);
    for (const auto op : named)
      if (!creating || operations_on(resource.type).contains(op)) operations.insert(op);
    if (operations.empty())
      return fail(Errc::kUsage, fmt::format("none of the operations applies to a {} resource",
                                            name_of(resource.type)));
    for (const auto op : operations) {
      out.emplace_back(resource).operation = op;
      unused.erase(op);
    }
  }
  if (unused.empty()) return out;
  return fail(Errc::kUsage, fmt::format("operation {} applies to none of the resources",
                                        name_of(*unused.begin())));
}

/// A colon after '=' is part of a certificate's distinguished name, not the end of a type.
std::string qualified_principal(const std::string& name) {
  return name.find(':') < name.find('=') ? name : "User:" + name;
}

/// Sets principal, host and permission.
Result<AclFilters> read_acl_principals(const SecurityCall& call) {
  using Names = std::vector<std::optional<std::string>>;
  TRY(exclusive(call.args, {"principal", "allow-host"}));
  TRY(exclusive(call.args, {"principal", "deny-host"}));
  AclFilters out;
  for (const std::string& name : call.args.list("principal"))
    out.push_back({.principal = qualified_principal(name)});
  for (const auto permission : {security::Permission::kAllow, security::Permission::kDeny}) {
    const bool allows = permission == security::Permission::kAllow;
    Names principals;
    Names hosts;
    for (const std::string& name :
         call.args.list(allows ? OptionName("allow-principal") : OptionName("deny-principal")))
      principals.emplace_back(qualified_principal(name));
    for (const std::string& host :
         call.comma_list(allows ? OptionName("allow-host") : OptionName("deny-host")))
      hosts.emplace_back(host);
    if (principals.empty() && hosts.empty()) continue;
    if (principals.empty() && call.action == "create")
      return fail(Errc::kUsage,
                  fmt::format("--{0}-host needs --{0}-principal", allows ? "allow" : "deny"));
    if (principals.empty()) principals.emplace_back();
    if (hosts.empty()) hosts.emplace_back();
    for (const auto& principal : principals)
      for (const auto& host : hosts)
        if (out.size() <= kAclCombinationsMax)  // the caller reports the excess
          out.push_back({.principal = principal, .host = host, .permission = permission});
  }
  if (out.empty() && call.action == "create")
    return fail(Errc::kUsage, "no principal", {"give --allow-principal or --deny-principal"});
  if (out.empty()) out.emplace_back();
  return out;
}

Result<AclFilters> read_acl_filters(const SecurityCall& call) {
  TRY_ASSIGN(const AclFilters principals, read_acl_principals(call));
  TRY_ASSIGN(const AclFilters resources, read_acl_resources(call));
  TRY_ASSIGN(const AclFilters rights, add_acl_operations(call, resources));
  if (principals.size() * rights.size() > kAclCombinationsMax)
    return fail(Errc::kUsage,
                fmt::format("the options name more than {} ACLs", kAclCombinationsMax));
  AclFilters out;
  for (const security::AclFilter& p : principals)
    for (const security::AclFilter& r : rights)
      out.push_back({r.type, r.name, r.pattern, p.principal, p.host, r.operation, p.permission});
  return out;
}

/// Also refuses ACLs that a broker would store but never match: such a DENY would protect nothing.
Result<void> check_new_acl(const security::Acl& acl) {
  const bool literal = acl.pattern == security::PatternType::kLiteral;
  if (!literal && acl.pattern != security::PatternType::kPrefixed)
    return fail(Errc::kUsage, "--resource-pattern-type must be literal or prefixed for create");
  if (!literal || acl.name != "*") {
    if (acl.name.ends_with('*'))
      return fail(
          Errc::kUsage, fmt::format("'{}' is not a pattern", acl.name),
          {"give a prefix without '*' and --resource-pattern-type prefixed, or a literal '*'"});
    if (acl.type == security::ResourceType::kTopic) TRY(check_topic_name(acl.name));
  }
  const std::string type = acl.principal.substr(0, acl.principal.find(':'));
  if (type.empty() || acl.principal == type + ':' || (type != "User" && same_keyword(type, "User")))
    return fail(Errc::kUsage,
                fmt::format("a principal must be User:NAME, not '{}'", acl.principal));
  in6_addr address{};
  if (acl.host != "*" && ::inet_pton(AF_INET, acl.host.c_str(), &address) != 1 &&
      ::inet_pton(AF_INET6, acl.host.c_str(), &address) != 1)
    return fail(Errc::kUsage,
                fmt::format("a host must be one IP address or '*', not '{}'", acl.host));
  return security::validate(acl);
}

Table acl_table(const SecurityAdmin::Acls& acls) {
  Table table{{"principal", "host", "resource", "name", "pattern", "operation", "permission"}, {}};
  const auto text = [](auto value) { return std::string(name_of(value)); };
  for (const security::Acl& a : acls)
    table.rows.push_back({a.principal, a.host, text(a.type), a.name, text(a.pattern),
                          text(a.operation), text(a.permission)});
  return table;
}

Result<int> acls_create(SecurityCall& call, const AclFilters& filters) {
  std::set<security::Acl> distinct;
  for (const security::AclFilter& f : filters)
    distinct.insert({f.type, f.name.value_or(""), f.pattern, f.principal.value_or(""),
                     f.host.value_or("*"), f.operation, f.permission});
  const SecurityAdmin::Acls acls(distinct.begin(), distinct.end());
  for (const security::Acl& acl : acls) {
    if (const auto checked = check_new_acl(acl); !checked)
      return fail(Errc::kUsage, checked.error().context, checked.error().hints);
    // Another broker's principal builder may know more types.
    if (!call.endpoint.cluster && !acl.principal.starts_with("User:"))
      return fail(Errc::kUsage,
                  fmt::format("a principal must be User:NAME, not '{}'", acl.principal));
  }
  if (!call.args.has("dry-run")) {
    TRY(call.open());
    TRY(call.admin->create_acls(acls));
  }
  return call.print(acl_table(acls));
}

}  // namespace

Result<int> serve_acls(SecurityCall& call) {
  TRY_ASSIGN(const AclFilters filters, read_acl_filters(call));
  if (call.action == "create") return acls_create(call, filters);
  const security::AclFilter& first = filters.front();
  if (call.action == "delete" && !first.name && !first.principal && !first.host &&
      !call.args.has("operation"))
    return fail(Errc::kUsage, "delete needs a principal, host, resource or operation",
                {"--operation any selects every ACL"});
  TRY(call.open());
  TRY_ASSIGN(SecurityAdmin::Acls acls, call.admin->acls());
  std::erase_if(acls, [&](const security::Acl& acl) {
    return std::ranges::none_of(filters, [&](const auto& f) { return f.matches(acl); });
  });
  std::sort(acls.begin(), acls.end());
  if (call.action == "list") return call.print(acl_table(acls));
  if (acls.empty() && !call.args.has("if-exists")) return fail(Errc::kNotFound, "no ACL matches");
  if (!acls.empty() && !call.args.has("dry-run")) {
    TRY(call.confirm_delete(acl_table(acls), "ACLs"));
    TRY(call.admin->delete_acls(acls));
  }
  return call.print(acl_table(acls));
}

}  // namespace spool
