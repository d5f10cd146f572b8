#include "cli/help.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "cli/hints.h"

namespace spool {

namespace {

constexpr std::size_t kHelpColumn = 30;

struct Summary {
  std::string_view command;
  std::string_view action;
  std::string_view text;
};
constexpr auto kSummaries = std::to_array<Summary>({
    {"topics", "list", "print the names of all topics"},
    {"topics", "create", "make topics"},
    {"topics", "alter", "change configs, or add partitions"},
    {"topics", "describe", "show partitions, offsets, sizes and configs"},
    {"topics", "delete", "delete topics with all their records"},
    {"topics", "trim", "delete the records in front of an offset or a time"},
    {"topics", "offsets", "print offsets at the start, at the end or at a time"},
    {"topics", "verify", "read every byte and name what is damaged"},
    {"topics", "repair", "show how damage would be repaired; --yes does it"},
    {"topics", "compact", "keep the last record of each key"},
    {"topics", "abort", "end a transaction that hangs; its records stay unread"},
    {"topics", "dump", "show what is in files of a log"},
    {"groups", "list", "print the names of all groups"},
    {"groups", "describe", "show offsets and lag, members or states"},
    {"groups", "delete", "delete groups without members"},
    {"groups", "delete-offsets", "forget what a group committed of a topic"},
    {"groups", "export", "print offsets as CSV for reset-offsets --from-file"},
    {"groups", "copy", "give a group's offsets to another group"},
});

std::string_view summary_of(std::string_view command, std::string_view action) {
  for (const Summary& s : kSummaries)
    if (s.command == command && s.action == action) return s.text;
  return {};
}

std::string line(std::string left, std::string_view right) {
  if (left.size() + 2 > kHelpColumn)
    return fmt::format("{}\n{:{}}{}\n", left, "", kHelpColumn, right);
  return fmt::format("{:<{}}{}\n", left, kHelpColumn, right);
}

std::string option_line(const OptionDef& o) {
  std::string left = o.letter != '\0' ? fmt::format("  -{}, ", o.letter) : "      ";
  left += fmt::format("--{}", o.name);
  if (o.kind == OptionKind::kOptional) {
    left += fmt::format("[={}]", o.value);
  } else if (!o.value.empty()) {
    left += fmt::format(" {}", o.value);
  }
  std::string right(o.help);
  if (!o.aliases.empty()) {
    std::string aliases;
    for (const std::string_view a : split(o.aliases, ','))
      aliases += fmt::format("{}--{}", aliases.empty() ? "" : ", ", a);
    right += fmt::format(" (also {})", aliases);
  }
  return line(std::move(left), right);
}

std::string common_lines() {
  std::string out = "\ncommon options:\n";
  for (const OptionDef& o : common_options())
    out += option_line(o);
  return out;
}

std::string manual_line(const CommandDef& command) {
  return fmt::format("\nThe manual, spool-{}({}), says more and has examples.\n", command.name,
                     command.name == "serve" ? 8 : 1);
}

bool takes(const OptionDef& option, std::string_view action) {
  const auto actions = split(option.actions, ' ');
  return actions.empty() || std::find(actions.begin(), actions.end(), action) != actions.end();
}

std::string action_help(const CommandDef& command, const ActionDef& action) {
  std::string out =
      fmt::format("usage: spool {} {}{}{} [OPTIONS]\n\n{}.\n", command.name, action.name,
                  action.synopsis.empty() ? "" : " ", action.synopsis, action.summary);
  std::string own;
  for (const OptionDef& o : command.options)
    if (takes(o, action.name)) own += option_line(o);
  if (!own.empty()) out += "\noptions:\n" + own;
  return out + common_lines() + manual_line(command);
}

}  // namespace

std::vector<ActionDef> actions_of(const CommandDef& command) {
  std::vector<ActionDef> out;
  std::string_view left = command.synopsis;
  if (left.empty() || left.front() < 'a' || left.front() > 'z') return out;
  if (constexpr std::string_view kOptions = " [OPTIONS]"; left.ends_with(kOptions))
    left.remove_suffix(kOptions.size());
  constexpr std::string_view kOr = " | ";
  for (bool more = true; more;) {
    const std::size_t end = left.find(kOr);
    more = end != std::string_view::npos;
    const std::string_view one = left.substr(0, end);
    const std::size_t blank = std::min(one.find(' '), one.size());
    const std::string_view name = one.substr(0, blank);
    out.push_back(
        {name, one.substr(std::min(blank + 1, one.size())), summary_of(command.name, name)});
    if (more) left.remove_prefix(end + kOr.size());
  }
  return out;
}

std::string command_help(const CommandDef& command) {
  const auto actions = actions_of(command);
  std::string out =
      fmt::format("usage: spool {} {}\n\n{}.\n", command.name,
                  actions.empty() ? command.synopsis : "ACTION [OPTIONS]", command.summary);
  if (!actions.empty()) out += "\nactions:\n";
  for (const ActionDef& a : actions)
    out +=
        line(fmt::format("  {}{}{}", a.name, a.synopsis.empty() ? "" : " ", a.synopsis), a.summary);
  out += "\noptions:\n";
  for (const OptionDef& o : command.options)
    out += option_line(o);
  out += common_lines();
  if (!actions.empty())
    out += fmt::format("\n'spool {} ACTION --help' lists the options of an action.", command.name);
  return out + manual_line(command);
}

std::string program_help() {
  std::string out =
      "usage: spool COMMAND [OPTIONS]\n\n"
      "Topics in a directory, in Kafka's own log format: no daemon needed.\n\ncommands:\n";
  for (const CommandDef& c : commands())
    out += fmt::format("  {:<15}{}\n", c.name, c.summary);
  return out + common_lines() +
         "\n'spool COMMAND --help' lists a command's options; the manual is spool(1).\n";
}

std::string help_text(const CommandDef& command, const std::vector<std::string>& words) {
  if (!words.empty())
    for (const ActionDef& a : actions_of(command))
      if (a.name == words.front()) return action_help(command, a);
  return command_help(command);
}

Result<std::string> help_about(const std::vector<std::string>& words) {
  if (words.empty()) return program_help();
  const CommandDef* const command = find_command(words.front());
  if (command == nullptr)
    return fail(Errc::kUsage,
                fmt::format("unknown command '{}'{}", words.front(), command_hint(words.front())));
  return help_text(*command, {words.begin() + 1, words.end()});
}

}  // namespace spool
