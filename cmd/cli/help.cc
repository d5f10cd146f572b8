#include "cli/help.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "cli/hints.h"
#include "cli/subcommands.h"

namespace spool {

namespace {

constexpr std::size_t kHelpColumn = 30;
constexpr std::size_t kHelpWidth = 80;

struct Summary {
  std::string_view command;
  std::string_view action;
  std::string_view text;
};
constexpr auto kSummaries = std::to_array<Summary>({
    {"topics", "list", "print the names of all topics"},
    {"topics", "create", "create topics"},
    {"topics", "alter", "change configs or the replication factor, or add partitions"},
    {"topics", "describe", "show partitions, offsets, sizes and configs"},
    {"topics", "delete", "delete topics with all their records"},
    {"topics", "trim", "delete the records before an offset or a time"},
    {"topics", "offsets", "print offsets at the start, at the end or at a time"},
    {"topics", "verify", "check the log files and report any damage"},
    {"topics", "repair", "show a repair plan for damaged files; --yes applies it"},
    {"topics", "compact", "delete expired records; if compacted, superseded and keyless too"},
    {"topics", "abort", "abort a hanging transaction"},
    {"topics", "reassign", "spread replicas over a cluster's nodes, or drain a node"},
    {"topics", "dump", "print the contents of segment and index files"},
    {"topics", "backup", "copy the whole directory as it is at one moment"},
    {"topics", "tier", "set or print the store for tiered storage"},
    {"topics", "offload", "upload closed segments to the store now"},
    {"topics", "restore", "recover offloaded topics from a store"},
    {"groups", "list", "print the names of all groups"},
    {"groups", "describe", "show offsets and lag, members or states"},
    {"groups", "delete", "delete groups that have no active members"},
    {"groups", "delete-offsets", "delete a group's committed offsets for a topic"},
    {"groups", "export", "print offsets as CSV for reset-offsets --from-file"},
    {"groups", "copy", "copy a group's committed offsets to another group"},
    {"serve users", "list", "show users and their SCRAM mechanisms"},
    {"serve users", "create", "create a user with a password"},
    {"serve users", "alter", "change a user's password"},
    {"serve users", "delete", "delete users"},
    {"serve acls", "list", "show the ACLs that match the options"},
    {"serve acls", "create", "allow or deny operations on resources"},
    {"serve acls", "delete", "delete the ACLs that match the options"},
    {"serve quotas", "list", "show quotas"},
    {"serve quotas", "alter", "set or remove quotas of a user or client id"},
    {"serve quotas", "delete", "delete all quotas of a user or client id"},
});

/// A heading in --help. Both lists are separated by spaces.
struct HelpSection {
  std::string_view commands;
  std::string_view heading;
  std::string_view options;
};
constexpr auto kHelpSections = std::to_array<HelpSection>({
    {"produce", "input options",
     "value delimiter null whole lines key-delimiter format json null-marker on-bad count "
     "max-record-bytes input separator columns no-header skip-lines record-start encoding"},
    {"produce", "file options",
     "resume resend-doubtful skip-doubtful at-least-once complete settle follow source-header "
     "source-key after skip-existing exclude"},
    {"produce", "record options",
     "key key-from header tombstone timestamp timestamp-from partition partitioner"},
    {"produce", "delivery options", "compression acks fsync linger batch-bytes transaction rate"},
    {"produce", "topic options", "topic partitions no-create config-topic"},
    {"produce", "output options", "tee report"},
    {"consume replay", "source options",
     "topic partition offset from until from-beginning tail count isolation-level skip-damaged "
     "include fail-empty exact-times last-per-key"},
    {"consume", "follow options", "follow retry pid exit"},
    {"consume", "consumer group options", "group reset commit offsets-file"},
    {"consume", "processing options",
     "pipe exec batch linger stream jobs to to-value-schema keep-metadata grace ack-fd"},
    {"replay", "target options",
     "to-topic to-dir to-bootstrap-server to-profile to-command-config timestamps partitions "
     "origin-headers verbatim"},
    {"replay", "forwarding options",
     "follow resume resend-doubtful skip-doubtful at-least-once dead-letter groups backlog"},
    {"replay", "pacing options", "speed"},
    {"produce", "filter options", "grep where"},
    {"consume replay", "filter options",
     "key header grep ignore-case fixed-strings invert-match where"},
    {"produce consume replay", "accounting options", "strict summary"},
    {"consume", "output options",
     "format json embed-json pretty csv no-formula-guard delimiter null key-delimiter null-marker "
     "control "
     "unbuffered raw"},
    {"replay", "output options (without a target)",
     "format json embed-json delimiter null key-delimiter null-marker unbuffered raw"},
    {"topics", "topic options", "partitions replication-factor config delete-config"},
    {"topics", "selection options",
     "topic regex internal cluster offset start-offset at if-exists if-not-exists if-due"},
    {"topics", "reassignment options", "drain leaders-only from-file status cancel throttle"},
    {"topics", "histogram options", "histogram from until"},
    {"groups reset-offsets", "selection options", "group topic all-groups all-topics regex"},
    {"groups", "monitoring options", "watch max-lag max-lag-time until-caught-up"},
    {"reset-offsets", "new offset options",
     "to-earliest to-latest to-current to-offset shift-by to-datetime by-duration from-file "
     "to-group to undo"},
    {"users", "password options", "password-file mechanism iterations"},
    {"acls", "principal options", "allow-principal deny-principal principal allow-host deny-host"},
    {"acls", "resource options", "topic group transactional-id cluster resource-pattern-type"},
    {"acls", "operation options", "operation consumer producer idempotent"},
    {"quotas", "quota options",
     "user user-defaults client-id client-defaults config delete-config"},
    {"users acls quotas", "execution options", "if-exists if-not-exists dry-run yes"},
    {"topics reset-offsets", "execution options", "execute yes dry-run strict force"},
    {"topics groups reset-offsets users acls quotas", "output options",
     "members state offsets export export-current long format json print-data-log"},
    {"serve", "broker options", "listen advertise config properties"},
    {"serve", "security options", "tls-cert tls-key tls-client-ca sasl"},
    {"serve", "cluster options",
     "node-id peers join peer-listen rack new-cluster remove-node transfer-leader"},
    {"serve", "peer TLS options", "peer-cert peer-key peer-ca peer-plaintext"},
    {"serve", "monitoring options", "metrics health ready-fd print-address stdin-eof-exits"},
});

/// tests/cli/help_examples.py runs every example.
struct HelpExamples {
  std::string_view subject;  ///< "COMMAND" or "COMMAND ACTION"; empty for the program
  std::array<std::string_view, 3> lines;
};
constexpr auto kHelpExamples = std::to_array<HelpExamples>({
    {"",
     {"echo hello | spool produce events", "spool consume events -n 10 -f", "spool topics list"}},
    {"produce",
     {"echo hello | spool produce events", "echo 'alice:login' | spool produce events -K :",
      "spool produce events app.log -z zstd --transaction"}},
    {"consume",
     {"spool consume events --from 10m -f", "spool consume events -n 5 -J",
      "spool consume events -g billing"}},
    {"topics",
     {"spool topics create orders -p 3", "spool topics describe events",
      "spool topics alter events -c retention.ms=7d"}},
    {"topics list", {"spool topics list", "spool topics list --regex 'event.*' --format json"}},
    {"topics create",
     {"spool topics create orders -p 3", "spool topics create profiles -c cleanup.policy=compact"}},
    {"topics alter",
     {"spool topics alter events -c retention.bytes=1G", "spool topics alter events -p 6"}},
    {"topics describe", {"spool topics describe events", "spool topics describe --cluster"}},
    {"topics delete",
     {"spool topics delete --regex 'event.*' --dry-run", "spool topics delete events --yes"}},
    {"topics trim",
     {"spool topics trim events -o @yesterday --dry-run", "spool topics trim events -o 100 --yes"}},
    {"topics offsets",
     {"spool topics offsets events", "spool topics offsets events --at yesterday"}},
    {"topics verify", {"spool topics verify", "spool topics verify events --format json"}},
    {"topics reassign",
     {"spool topics reassign -b 127.0.0.1:9092",
      "spool topics reassign -b 127.0.0.1:9092 events --throttle 50M --execute"}},
    {"topics repair", {"spool topics repair events", "spool topics repair events --yes"}},
    {"topics compact", {"spool topics compact users --dry-run", "spool topics compact users"}},
    {"topics abort",
     {"spool topics abort events --dry-run", "spool topics abort events -p 0 --yes"}},
    {"topics backup", {"spool topics backup nightly", "spool topics backup nightly --yes"}},
    {"topics dump", {"spool topics dump events", "spool topics dump events-0 --print-data-log"}},
    {"topics tier", {"spool topics tier s3://my-bucket/spool", "spool topics tier"}},
    {"topics offload", {"spool topics offload", "spool topics offload events --roll"}},
    {"topics restore",
     {"spool topics restore s3://my-bucket/spool --dry-run",
      "spool topics restore -d new s3://my-bucket/spool events"}},
    {"groups", {"spool groups list", "spool groups describe billing"}},
    {"groups list", {"spool groups list", "spool groups list --state"}},
    {"groups describe",
     {"spool groups describe billing", "spool groups describe billing --members",
      "spool groups describe billing --max-lag 1000"}},
    {"groups delete", {"spool groups delete billing", "spool groups delete billing audit"}},
    {"groups delete-offsets",
     {"spool groups delete-offsets billing -t events",
      "spool groups delete-offsets billing -t events:0"}},
    {"groups export",
     {"spool groups export billing > offsets.csv", "spool groups export billing -t events"}},
    {"groups copy",
     {"spool groups copy billing billing-v2", "spool groups copy billing billing-v2 -t events"}},
    {"reset-offsets",
     {"spool reset-offsets -g billing -t events --to-earliest",
      "spool reset-offsets -g billing --all-topics --to yesterday --execute",
      "spool reset-offsets -g billing --undo --execute"}},
    {"replay",
     {"spool replay events --from 1h --speed 10",
      "spool replay events --speed max --to-dir copy --resume copy.state",
      "spool replay events --to-dir backup --verbatim"}},
    {"serve",
     {"spool serve --listen 127.0.0.1:9092",
      "spool serve -d ./data --listen 127.0.0.1:9092 -c num.partitions=3"}},
    {"serve users",
     {"spool serve users create carol --password-file password.txt", "spool serve users list"}},
    {"serve users list", {"spool serve users list", "spool serve users list alice --format json"}},
    {"serve users create",
     {"spool serve users create carol --password-file password.txt",
      "spool serve users create carol --mechanism SCRAM-SHA-512 < password.txt"}},
    {"serve users alter",
     {"spool serve users alter alice --password-file password.txt",
      "spool serve users alter alice --iterations 8192 < password.txt"}},
    {"serve users delete",
     {"spool serve users delete alice --dry-run", "spool serve users delete alice --yes"}},
    {"serve acls",
     {"spool serve acls create --allow-principal bob --consumer -t events -g audit",
      "spool serve acls list"}},
    {"serve acls list",
     {"spool serve acls list --principal alice",
      "spool serve acls list -t events --resource-pattern-type match"}},
    {"serve acls create",
     {"spool serve acls create --allow-principal alice --producer -t events",
      "spool serve acls create --deny-principal '*' --operation delete -t '*'"}},
    {"serve acls delete",
     {"spool serve acls delete -t events --dry-run",
      "spool serve acls delete --principal alice --yes"}},
    {"serve quotas",
     {"spool serve quotas alter --user alice -c consumer_byte_rate=10M",
      "spool serve quotas list"}},
    {"serve quotas list",
     {"spool serve quotas list", "spool serve quotas list --user alice --format json"}},
    {"serve quotas alter",
     {"spool serve quotas alter --user-defaults -c producer_byte_rate=1M",
      "spool serve quotas alter --user alice --delete-config consumer_byte_rate"}},
    {"serve quotas delete",
     {"spool serve quotas delete --user alice --dry-run",
      "spool serve quotas delete --user alice --yes"}},
});

std::string_view summary_of(std::string_view command, std::string_view action) {
  for (const Summary& s : kSummaries)
    if (s.command == command && s.action == action) return s.text;
  return {};
}

/// Breaks a text that starts in column `indent` between words, and indents its further lines.
std::string wrapped(std::string_view text, std::size_t indent) {
  std::string out;
  const std::size_t room = kHelpWidth - indent;
  for (std::size_t end = 0; text.size() > room && (end = text.rfind(' ', room)) != text.npos;
       text.remove_prefix(end + 1))
    out += fmt::format("{}\n{:{}}", text.substr(0, end), "", indent);
  return out.append(text) + '\n';
}

std::string line(std::string left, std::string_view right) {
  if (left.size() + 2 > kHelpColumn) left += '\n' + std::string(kHelpColumn, ' ');
  return fmt::format("{:<{}}{}", left, kHelpColumn, wrapped(right, kHelpColumn));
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
  std::string page(command.name);
  std::ranges::replace(page, ' ', '-');
  return fmt::format("\nSee spool-{}({}) for the full manual.\n", page,
                     page.starts_with("serve") ? 8 : 1);
}

bool lists_word(std::string_view list, std::string_view word) {
  return std::ranges::count(split(list, ' '), word) > 0;
}

/// The options of `action`, or of the whole command if it is empty, under their headings.
std::string option_sections(const CommandDef& command, std::string_view action) {
  std::array<std::string, kHelpSections.size() + 1> bodies;
  for (const OptionDef& o : command.options) {
    if (!action.empty() && !o.actions.empty() && !lists_word(o.actions, action)) continue;
    const auto section = std::ranges::find_if(kHelpSections, [&](const HelpSection& s) {
      return lists_word(s.commands, last_word(command)) && lists_word(s.options, o.name);
    });
    bodies.at(static_cast<std::size_t>(section - kHelpSections.begin())) += option_line(o);
  }
  std::string out;
  for (std::size_t i = 0; i < bodies.size(); ++i)
    if (!bodies[i].empty())
      out += fmt::format("\n{}:\n{}",
                         i < kHelpSections.size() ? kHelpSections[i].heading : "other options",
                         bodies[i]);
  return out + common_lines();
}

std::string example_lines(std::string_view subject) {
  std::string out = "\nexamples:\n";
  for (const HelpExamples& examples : kHelpExamples)
    for (const std::string_view example : examples.lines)
      if (examples.subject == subject && !example.empty()) out += fmt::format("  $ {}\n", example);
  return out;
}

std::string action_help(const CommandDef& command, const ActionDef& action) {
  std::string out =
      fmt::format("usage: spool {} {}{}{} [OPTIONS]\n\n{}.\n", command.name, action.name,
                  action.synopsis.empty() ? "" : " ", action.synopsis, action.summary);
  return out + option_sections(command, action.name) + manual_line(command) +
         example_lines(fmt::format("{} {}", command.name, action.name));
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
  const std::string usage = fmt::format("usage: spool {} ", command.name);
  std::string out =
      fmt::format("{}{}\n{}.\n", usage,
                  wrapped(actions.empty() ? command.synopsis : "ACTION [OPTIONS]", usage.size()),
                  command.summary);
  if (!actions.empty()) out += "\nactions:\n";
  for (const ActionDef& a : actions)
    out +=
        line(fmt::format("  {}{}{}", a.name, a.synopsis.empty() ? "" : " ", a.synopsis), a.summary);
  if (!subcommands_of(command.name).empty()) out += "\ncommands:\n";
  for (const CommandDef& c : subcommands_of(command.name))
    out += line(fmt::format("  {} ACTION", last_word(c)), c.summary);
  out += option_sections(command, "");
  if (!actions.empty())
    out += fmt::format("\n'spool {} ACTION --help' lists the options of an action.", command.name);
  return out + manual_line(command) + example_lines(command.name);
}

std::string command_list() {
  constexpr std::size_t kSummaryColumn = 17;
  std::string out = "commands:\n";
  for (const CommandDef& c : commands())
    out +=
        fmt::format("  {:<{}}{}", c.name, kSummaryColumn - 2, wrapped(c.summary, kSummaryColumn));
  return out;
}

std::string program_help() {
  return "usage: spool COMMAND [OPTIONS]\n\n"
         "Read and write Kafka topics in a local directory, or on a cluster with -b.\n\n" +
         command_list() + common_lines() +
         "\n'spool COMMAND --help' lists a command's options; the manual is spool(1).\n" +
         example_lines("");
}

std::string help_text(const CommandDef& command, const std::vector<std::string>& words) {
  if (!words.empty())
    for (const ActionDef& a : actions_of(command))
      if (a.name == words.front()) return action_help(command, a);
  return command_help(command);
}

Result<std::string> help_about(const std::vector<std::string>& words) {
  if (words.empty()) return program_help();
  if (words.size() > 1)
    if (const CommandDef* const sub = find_command(words[0] + ' ' + words[1]))
      return help_text(*sub, {words.begin() + 2, words.end()});
  const CommandDef* const command = find_command(words.front());
  if (command == nullptr)
    return fail(Errc::kUsage,
                fmt::format("unknown command '{}'{}", words.front(), command_hint(words.front())));
  return help_text(*command, {words.begin() + 1, words.end()});
}

}  // namespace spool
