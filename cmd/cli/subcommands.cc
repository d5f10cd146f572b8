#include "cli/subcommands.h"

#include <algorithm>
#include <array>
#include <string>

#include <fmt/format.h>

#include "cli/help.h"
#include "cli/hints.h"

namespace spool {
namespace {

constexpr auto kServeCommands = std::to_array<CommandDef>({
    {"serve users", "list [USER...] | create USER | alter USER | delete USER...",
     "manage SASL users and their passwords", declared::kServeUsers},
    {"serve acls", "list | create | delete", "manage access control lists", declared::kServeAcls},
    {"serve quotas", "list | alter | delete", "manage produce and fetch quotas",
     declared::kServeQuotas},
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
    if (args.has(o) && !o.actions.empty() && std::ranges::count(split(o.actions, ' '), name) == 0)
      return fail(Errc::kUsage, fmt::format("{} cannot be used with {}", args.typed(o), name));
  return action->name;
}

}  // namespace spool
