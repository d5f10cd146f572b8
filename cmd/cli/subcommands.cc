#include "cli/subcommands.h"

#include <algorithm>
#include <array>
#include <string>

#include <fmt/format.h>

#include "cli/help.h"
#include "cli/hints.h"

namespace spool {
namespace {

constexpr OptionDef table_format_option(std::string_view actions) {
  return {.name = "format",
          .kind = OptionKind::kValue,
          .value = "F",
          .help = "output format: text (default), json, jsonl, tsv, csv",
          .choices = "text,json,jsonl,tsv,csv",
          .actions = actions};
}

constexpr auto kServeUsers = std::to_array<OptionDef>({
    {"password-file", '\0', OptionKind::kValue, "FILE",
     "read the password from FILE instead of the terminal or stdin", "", "", "create alter"},
    {"mechanism", '\0', OptionKind::kList, "NAME", "SCRAM-SHA-256 or SCRAM-SHA-512 (default: both)",
     "", "", "create alter", "SCRAM-SHA-256,SCRAM-SHA-512"},
    {"iterations", '\0', OptionKind::kValue, "N", "hash iterations, from 4096 (default) to 16384",
     "", "", "create alter"},
    {"if-not-exists", '\0', OptionKind::kFlag, "", "succeed if the user already exists", "", "",
     "create"},
    {"if-exists", '\0', OptionKind::kFlag, "", "succeed if the user does not exist", "", "",
     "alter delete"},
    {"dry-run", '\0', OptionKind::kFlag, "", "show the changes without applying them", "", "",
     "delete"},
    {"yes", 'y', OptionKind::kFlag, "", "do not ask for confirmation", "", "", "delete"},
    table_format_option("list delete"),
    json_table_option("list delete"),
});

constexpr auto kServeAcls = std::to_array<OptionDef>({
    {"allow-principal", '\0', OptionKind::kList, "NAME",
     "principal to allow, such as User:alice; repeatable"},
    {"deny-principal", '\0', OptionKind::kList, "NAME", "principal to deny; repeatable"},
    {"principal", '\0', OptionKind::kList, "NAME",
     "principal, whether allowed or denied; repeatable", "", "", "list delete"},
    {"allow-host", '\0', OptionKind::kList, "IP",
     "client address to allow (default: all); repeatable"},
    {"deny-host", '\0', OptionKind::kList, "IP",
     "client address to deny (default: all); repeatable"},
    {"topic", 't', OptionKind::kList, "T", "topic, or '*' for all; repeatable"},
    {"group", 'g', OptionKind::kList, "G", "consumer group, or '*' for all; repeatable"},
    {"transactional-id", '\0', OptionKind::kList, "ID",
     "transactional id, or '*' for all; repeatable"},
    {"cluster", '\0', OptionKind::kFlag, "", "the cluster itself"},
    {"resource-pattern-type", '\0', OptionKind::kValue, "TYPE",
     "literal or prefixed; for list and delete also any or match", "", "", "",
     "literal,prefixed,any,match"},
    {"operation", '\0', OptionKind::kList, "OP",
     "operation, such as read, write or all; repeatable", "", "", "",
     "all,read,write,create,delete,alter,describe,describe-configs,alter-configs,cluster-action,"
     "idempotent-write,two-phase-commit"},
    {"consumer", '\0', OptionKind::kFlag, "", "read and describe the topics, and read the groups"},
    {"producer", '\0', OptionKind::kFlag, "",
     "write, describe and create the topics, and use the transactional ids"},
    {"idempotent", '\0', OptionKind::kFlag, "",
     "with --producer: add idempotent-write on the cluster"},
    {"if-exists", '\0', OptionKind::kFlag, "", "succeed if no ACL matches", "", "", "delete"},
    {"dry-run", '\0', OptionKind::kFlag, "", "show the changes without applying them", "", "",
     "create delete"},
    {"yes", 'y', OptionKind::kFlag, "", "do not ask for confirmation", "", "force,no-confirm",
     "delete"},
    table_format_option(""),
    json_table_option(""),
});

constexpr auto kServeQuotas = std::to_array<OptionDef>({
    {"user", '\0', OptionKind::kValue, "NAME", "quotas of this user"},
    {"user-defaults", '\0', OptionKind::kFlag, "", "default quotas of every user"},
    {"client-id", '\0', OptionKind::kValue, "ID", "quotas of this client id"},
    {"client-defaults", '\0', OptionKind::kFlag, "", "default quotas of every client id"},
    {"config", 'c', OptionKind::kList, "K=V",
     "set a quota, such as producer_byte_rate=10M; repeatable", "", "add-config", "alter",
     "producer_byte_rate=,consumer_byte_rate="},
    {"delete-config", '\0', OptionKind::kList, "K", "remove a quota; repeatable", "", "", "alter",
     "producer_byte_rate,consumer_byte_rate"},
    {"if-exists", '\0', OptionKind::kFlag, "", "succeed if there is no such quota", "", "",
     "delete"},
    {"dry-run", '\0', OptionKind::kFlag, "", "show the changes without applying them", "", "",
     "alter delete"},
    {"yes", 'y', OptionKind::kFlag, "", "do not ask for confirmation", "", "", "delete"},
    table_format_option(""),
    json_table_option(""),
});

constexpr auto kServeCommands = std::to_array<CommandDef>({
    {"serve users", "list [USER...] | create USER | alter USER | delete USER...",
     "manage SASL users and their passwords", kServeUsers},
    {"serve acls", "list | create | delete", "manage access control lists", kServeAcls},
    {"serve quotas", "list | alter | delete", "manage produce and fetch quotas", kServeQuotas},
});

}  // namespace

std::span<const CommandDef> subcommands_of(std::string_view command) {
  if (command == "serve") return kServeCommands;
  return {};
}

Result<std::string_view> read_action(const CommandDef& command, const Args& args) {
  const auto actions = actions_of(command);
  std::string names;
  for (const ActionDef& a : actions) {
    if (!names.empty()) names += &a == &actions.back() ? " or " : ", ";
    names += a.name;
  }
  if (args.words().empty()) return fail(Errc::kUsage, "no action", {"the action is " + names});
  std::string_view name = args.words().front();
  if (name == "ls") name = "list";
  const auto action = std::ranges::find(actions, name, &ActionDef::name);
  if (action == actions.end())
    return fail(Errc::kUsage, fmt::format("unknown action '{}'", name),
                {action_hint(command, name), "the action is " + names});
  for (const OptionDef& o : command.options)
    if (args.has(o.name) && !o.actions.empty() &&
        std::ranges::count(split(o.actions, ' '), name) == 0)
      return fail(Errc::kUsage, fmt::format("{} cannot be used with {}", args.typed(o.name), name));
  return action->name;
}

}  // namespace spool
