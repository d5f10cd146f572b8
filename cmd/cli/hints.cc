#include "cli/hints.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "base/nearest.h"
#include "cli/context.h"
#include "cli/help.h"
#include "cli/subcommands.h"

namespace spool {

namespace {

/// An option or an action of others, with what is written here.
struct ForeignWord {
  /// The command of ours after which it was written, perhaps with an action. Empty: none, or any.
  std::string_view command;
  std::string_view word;
  std::string_view here;
};

constexpr std::string_view kProfileHint =
    "--profile NAME or SPOOL_PROFILE to choose a [NAME] section of ~/.config/spool/config; see "
    "'man spool-properties'";
constexpr std::string_view kCompletionHint =
    "the scripts for bash, zsh and fish that come with spool; see Completion in 'man spool'";

// What kcat, rpk, journalctl and Kafka's own scripts take. A word --OPTION=VALUE is one of our
// options with a value that it never takes. A word "-X N" is an option followed by a number.
constexpr auto kForeignWords = std::to_array<ForeignWord>({
    {"topics", "--list", "'spool topics list'"},
    {"topics", "--create", "'spool topics create TOPIC'"},
    {"topics", "--describe", "'spool topics describe TOPIC'"},
    {"topics", "--alter", "'spool topics alter TOPIC'"},
    {"topics", "--delete", "'spool topics delete TOPIC'"},
    {"topics", "--entity-name", "an argument, as in 'spool topics describe TOPIC'"},
    {"topics", "--entity-type", "'spool topics' without it"},
    {"topics describe", "--all", "'spool topics describe TOPIC -J' to see all configs"},
    {"topics list", "--all", "--internal to list the internal topics too"},
    {"topics trim", "--all", "-o end to delete all records"},
    {"topics", "--add-config", "-c K=V"},
    {"topics", "--time", "--at TIME, or start, or end"},
    {"topics", "--topic-partitions", "-p LIST after the topic"},
    {"topics", "--exclude-internal", "the default, which excludes internal topics"},
    {"topics", "--exclude-internal-topics", "the default, which excludes internal topics"},
    {"topics", "add-partitions", "'spool topics alter TOPIC -p N', where N is the new total"},
    {"topics", "alter-config", "'spool topics alter TOPIC -c K=V'"},
    {"topics", "trim-prefix", "'spool topics trim TOPIC -o N'"},
    {"topics", "--set", "-c K=V"},
    {"topics", "--no-confirm", "-y"},
    {"topics", "-p", "-p LIST, or 'spool topics describe TOPIC' to see all partitions"},
    {"topics", "--print-partitions", "'spool topics describe TOPIC'"},
    {"topics", "--print-configs", "'spool topics describe TOPIC'"},
    {"topics", "--vacuum-size", "'spool topics alter TOPIC -c retention.bytes=SIZE'"},
    {"topics", "--vacuum-time", "'spool topics trim TOPIC -o @DUR'"},
    {"groups", "-s", "--state"},
    {"groups", "--print-summary", "--state"},
    {"groups", "--list", "'spool groups list'"},
    {"groups", "--describe", "'spool groups describe GROUP'"},
    {"groups", "--delete", "'spool groups delete GROUP'"},
    {"groups", "--delete-offsets", "'spool groups delete-offsets GROUP -t TOPIC'"},
    {"groups", "--reset-offsets", "'spool reset-offsets -g GROUP'"},
    {"groups", "offset-delete", "'spool groups delete-offsets GROUP -t TOPIC'"},
    {"groups", "--to-earliest", "'spool reset-offsets -g GROUP'"},
    {"groups", "--to-latest", "'spool reset-offsets -g GROUP'"},
    {"groups", "--to-offset", "'spool reset-offsets -g GROUP'"},
    {"groups", "--to-datetime", "'spool reset-offsets -g GROUP'"},
    {"groups", "--to-current", "'spool reset-offsets -g GROUP'"},
    {"groups", "--shift-by", "'spool reset-offsets -g GROUP'"},
    {"groups", "--by-duration", "'spool reset-offsets -g GROUP'"},
    {"groups", "--from-file", "'spool reset-offsets -g GROUP'"},
    {"groups", "--all-topics", "'spool reset-offsets -g GROUP'"},
    {"groups", "--execute", "'spool reset-offsets -g GROUP'"},
    {"groups", "seek", "'spool reset-offsets -g GROUP'"},
    {"produce", "--delete", "--after delete, with --resume FILE"},
    {"produce", "-P", "'spool produce' without it"},
    {"produce", "--partition=-1", "'spool produce' without it, which chooses the partitions"},
    {"produce", "--line-reader", "-F FMT, or -J for JSON"},
    {"produce", "--reader-property", "-K S for keys, -F FMT for more"},
    {"produce", "--batch-size", "--batch-bytes N"},
    {"produce", "--max-partition-memory-bytes", "--batch-bytes N"},
    {"produce", "--message-send-max-retries", "-X retries=N"},
    {"produce", "--request-timeout-ms", "-X request.timeout.ms=N"},
    {"produce", "--retry-backoff-ms", "-X retry.backoff.ms=N"},
    {"produce", "--metadata-expiry-ms", "-X metadata.max.age.ms=N"},
    {"produce", "--socket-buffer-size", "-X socket.send.buffer.bytes=N"},
    {"produce", "--max-memory-bytes", "-X queue.buffering.max.kbytes=N"},
    {"produce", "--sync", "--fsync record in a directory, --linger 0 on a cluster"},
    {"produce", "--producer-property", "-X K=V"},
    {"produce", "--producer.config", "--command-config FILE"},
    {"produce", "--compression-codec", "-z CODEC"},
    {"produce", "--request-required-acks", "--acks N"},
    {"produce", "-s", "--value-schema SCHEMA or --key-schema SCHEMA"},
    {"produce", "-r", "--schema-registry URL"},
    {"produce", "--schema-key-id", "--key-schema registry, or a schema file"},
    {"produce", "--schema-type", "--value-schema FILE.proto:Message"},
    {"produce", "--schema-key-type", "--key-schema FILE.proto:Message"},
    {"produce", "--proto-type", "--value-schema FILE.proto:Message"},
    {"produce", "--lookup",
     "--slurpfile NAME <(spool consume TOPIC --last-per-key), or a stage: consume -g with --to"},
    {"consume", "-C", "'spool consume' without it"},
    {"consume", "-C N",
     "-F '%p %o %v\\n' to see where a match is, then -p P -o START:END for the records around it"},
    {"consume", "-G", "'spool consume TOPIC -g GROUP'"},
    {"consume", "-Z", "--null-marker NULL"},
    {"consume", "-O", "-F '%o %s\\n'"},
    {"consume", "-k", "--key GLOB to filter by key, or -K S to print keys"},
    {"consume", "-H", "--header NAME=GLOB to filter by header, or -J to print headers"},
    {"consume", "--latest",
     "--last-per-key for the newest record of each key, -n N for the last records, or -o end -f "
     "for new ones"},
    {"consume", "--lines", "-n N"},
    {"consume", "--reverse", "a pipe into tac"},
    {"consume", "--output", "-J for JSON, or -F FMT"},
    {"consume", "--offset=json", "-J for JSON"},
    {"consume", "--offset=json-pretty", "--pretty, or -J for JSON"},
    {"consume", "--offset=cat", "'spool consume' without it, which prints only the values"},
    {"consume", "--consumer-property", "-X K=V"},
    {"consume", "--consumer.config", "--command-config FILE"},
    {"consume", "--whitelist", "--include REGEX"},
    {"consume", "--skip-message-on-error", "--skip-damaged, or --skip-undecodable with a schema"},
    {"consume", "--regex", "--include REGEX"},
    {"consume", "-r",
     "--include REGEX for topics, --schema-registry URL, or a pipe into tac to reverse"},
    {"consume", "--use-schema-registry", "--value-schema registry, --key-schema registry"},
    {"consume", "--proto-type", "--value-schema FILE.proto:Message"},
    {"consume", "--formatter", "-F FMT, or -J for JSON"},
    {"consume", "--formatter-property", "-K S for keys, -F FMT for more"},
    {"consume", "--key-deserializer", "-F FMT, as in -F '%k{hex}\\n', or --key-schema registry"},
    {"consume", "--value-deserializer",
     "-F FMT, as in -F '%v{hex}\\n', or --value-schema registry"},
    {"consume", "-s", "--value-schema registry for Avro, or -F FMT, as in -F '%v{hex}\\n'"},
    {"consume", "--timeout-ms", "--timeout DUR, as in --timeout 500ms"},
    {"consume", "-m", "--timeout DUR, as in --timeout 500ms"},
    {"consume", "--print-control-records", "--control"},
    {"consume", "--read-committed", "the default, which is read_committed"},
    {"replay", "--to", "--to-topic T or --to-dir DIR for a target, --until to end a range"},
    {"replay", "--lookup",
     "--slurpfile NAME <(spool consume TOPIC --last-per-key), or a stage: consume -g with --to"},
    {"consume", "--rate", "'spool replay TOPIC --speed N' to pace records"},
    {"serve users", "--password", "the prompt, stdin or --password-file FILE"},
    {"serve users", "--new-password", "the prompt, stdin or --password-file FILE"},
    {"serve users", "-p", "the prompt, stdin or --password-file FILE"},
    {"serve users", "add", "'spool serve users create USER'"},
    {"serve users", "update", "'spool serve users alter USER'"},
    {"serve users", "passwd", "'spool serve users alter USER'"},
    {"serve users", "remove", "'spool serve users delete USER'"},
    {"serve users", "describe", "'spool serve users list USER'"},
    {"serve acls", "--add", "'spool serve acls create'"},
    {"serve acls", "add", "'spool serve acls create'"},
    {"serve acls", "--remove", "'spool serve acls delete'"},
    {"serve acls", "remove", "'spool serve acls delete'"},
    {"serve acls", "--list", "'spool serve acls list'"},
    {"serve acls", "describe", "'spool serve acls list'"},
    {"serve acls", "--prefix", "--resource-pattern-type prefixed"},
    {"serve acls", "--user", "--allow-principal NAME"},
    {"serve quotas", "set", "'spool serve quotas alter'"},
    {"serve quotas", "create", "'spool serve quotas alter'"},
    {"serve quotas", "describe", "'spool serve quotas list'"},
    {"serve quotas", "--add", "-c K=V"},
    {"serve quotas", "--delete", "--delete-config K"},
    {"serve quotas", "--entity-type", "--user NAME or --client-id ID"},
    {"serve quotas", "--entity-name", "--user NAME or --client-id ID"},
    {"serve quotas", "--name", "--user NAME or --client-id ID"},
    {"serve quotas", "--entity-default", "--user-defaults or --client-defaults"},
    {"serve quotas", "--default", "--user-defaults or --client-defaults"},
    {"", "-C", "'spool consume TOPIC'"},
    {"", "-G", "'spool consume TOPIC -g GROUP'"},
    {"", "-P", "'spool produce TOPIC'"},
    {"", "-L", "'spool topics describe'"},
    {"", "-Q", "'spool topics offsets TOPIC --at TIME'"},
    {"", "--list", "'spool topics list'"},
    {"", "--create", "'spool topics create TOPIC'"},
    {"", "--describe", "'spool topics describe TOPIC'"},
    {"", "--alter", "'spool topics alter TOPIC'"},
    {"", "--delete", "'spool topics delete TOPIC'"},
    {"", "--reset-offsets", "'spool reset-offsets -g GROUP'"},
    {"", "--no-pager", "the command without it, because spool starts no pager"},
    {"", "--username", "--command-config FILE; 'man spool-connecting' has examples"},
    {"", "--broker-list", "-b HOST:PORT"},
    {"", "--zookeeper", "-b HOST:PORT with a broker's address"},
    {"", "profile", kProfileHint},
    {"", "profiles", kProfileHint},
    {"", "context", kProfileHint},
    {"", "completion", kCompletionHint},
    {"", "completions", kCompletionHint},
    {"", "reset-offsets", "'spool reset-offsets -g GROUP'"},
    {"", "reset", "'spool reset-offsets -g GROUP'"},
    {"", "produce", "'spool produce TOPIC'"},
    {"", "consume", "'spool consume TOPIC'"},
});

/// What Kafka's console clients take for --property, by how the name begins.
constexpr auto kConsoleProperties = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"value.schema", "--value-schema FILE, or --value-schema registry"},
    {"key.schema", "--key-schema FILE, or --key-schema registry"},
    {"registry.hosts", "--schema-registry URL"},
    {"print.key", "-K S"},
    {"parse.key", "-K S"},
    {"key.separator", "-K S"},
    {"line.separator", "-D S"},
    {"null.", "--null-marker S"},
    {"ignore.error", "--on-bad WHAT"},
    {"print.", "-F FMT"},
    {"parse.headers", "-F FMT"},
    {"headers.", "-F FMT"},
});

/// Words that users try as commands, and the command that does the job.
constexpr auto kCommandGuesses = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"tail follow watch", "consume TOPIC -n 10 -f"},
    {"head", "consume TOPIC -c 10"},
    {"cat read get sub subscribe", "consume TOPIC"},
    {"grep search", "consume TOPIC --grep RE"},
    {"send write put append pub publish", "produce TOPIC"},
    {"ls", "topics list"},
    {"mk mkdir new", "topics create TOPIC"},
    {"rm remove drop", "topics delete TOPIC"},
    {"info show stat", "topics describe TOPIC"},
    {"status health", "groups status"},
    {"cluster brokers nodes", "topics describe --cluster"},
    {"config configs", "topics alter TOPIC -c K=V"},
    {"truncate purge", "topics trim TOPIC -o N"},
    {"check fsck", "topics verify"},
    {"lag consumer-groups", "groups describe"},
    {"seek rewind", "reset-offsets -g GROUP"},
    {"cp mirror", "replay TOPIC --to-dir DIR --verbatim"},
    {"backup snapshot", "topics backup DIR"},
    {"start run broker", "serve"},
    {"user users", "serve users"},
    {"acl acls", "serve acls"},
    {"quota quotas", "serve quotas"},
    {"version", "--version"},
});

/// Actions that take away what does not come back: only one slip of the finger leads to them.
constexpr auto kDestroying =
    std::to_array<std::string_view>({"delete", "delete-offsets", "trim", "compact", "abort"});

std::string_view guessed_command(std::string_view word) {
  for (const auto& [guesses, command] : kCommandGuesses)
    if (std::ranges::count(split(guesses, ' '), word) > 0) return command;
  return {};
}

std::string typo_hint(const Nearest& nearest, std::string_view dashes = "") {
  return nearest.name().empty() ? "" : fmt::format("did you mean '{}{}'?", dashes, nearest.name());
}

/// Returns whether the words share their first letter, or differ only by one slip in a long name.
/// Otherwise they just rhyme, as "session" and "version" do.
bool begins_alike(std::string_view typed, std::string_view name) {
  constexpr std::size_t kLongName = 6;
  if (name.starts_with(typed.substr(0, 1))) return true;
  return name.size() >= kLongName && typed.size() <= name.size() + 1 &&
         edit_distance(typed, name) == 1;
}

}  // namespace

std::string foreign_hint(const CommandDef& command, std::string_view word) {
  // The general hints are about topics and records, which no subcommand handles.
  const bool general = last_word(command) == command.name;
  const std::string with_action = fmt::format("{} {}", command.name, typed_action);
  for (const ForeignWord& f : kForeignWords)
    if (f.word == word &&
        (f.command.empty() ? general : f.command == command.name || f.command == with_action))
      return fmt::format("use {}", f.here);
  return {};
}

std::string option_hint(const CommandDef& command, std::string_view option, std::string_view next) {
  if (!next.empty() && next.find_first_not_of("0123456789") == next.npos)
    if (std::string hint = foreign_hint(command, fmt::format("{} N", option)); !hint.empty())
      return hint;
  if (std::string foreign = foreign_hint(command, option); !foreign.empty()) return foreign;
  if (command.name == "consume" && option.size() == 2 && option[1] >= '0' && option[1] <= '9')
    return "use -n N for the last records, or -c N for the first";
  if (!option.starts_with("--")) return {};
  const std::string_view typed = option.substr(2);
  Nearest nearest(typed);
  const auto offer = [&](std::string_view name) {
    if (begins_alike(typed, name)) nearest.offer(name);
  };
  for (const std::span<const OptionDef> options : {command.options, common_options()})
    for (const OptionDef& o : options) {
      offer(o.name);
      std::ranges::for_each(split(o.aliases, ','), offer);
    }
  return typo_hint(nearest, "--");
}

std::string command_hint(std::string_view word) {
  if (std::string foreign = foreign_hint(CommandDef{}, word); !foreign.empty()) return foreign;
  if (const auto guess = guessed_command(word); !guess.empty())
    return fmt::format("use 'spool {}'", guess);
  for (const CommandDef& c : commands())
    for (const ActionDef& a : actions_of(c))
      if (a.name == word) return fmt::format("use 'spool {} {}'", c.name, word);
  Nearest nearest(word);
  for (const CommandDef& c : commands())
    nearest.offer(c.name);
  return typo_hint(nearest);
}

std::string action_hint(const CommandDef& command, std::string_view word) {
  if (std::string foreign = foreign_hint(command, word); !foreign.empty()) return foreign;
  if (const auto guess = guessed_command(word); guess.starts_with(command.name))
    return fmt::format("use 'spool {}'", guess);
  Nearest nearest(word);
  for (const CommandDef& c : subcommands_of(command.name))
    nearest.offer(last_word(c));
  for (const ActionDef& a : actions_of(command))
    if (std::find(kDestroying.begin(), kDestroying.end(), a.name) == kDestroying.end() ||
        edit_distance(word, a.name) <= 1)
      nearest.offer(a.name);
  return typo_hint(nearest);
}

std::string property_hint(std::string_view property) {
  for (const auto& [name, here] : kConsoleProperties)
    if (property.starts_with(name)) return fmt::format("use {}", here);
  return {};
}

std::string format_word_hint(const Args& args) {
  const auto& words = args.words();
  if (!args.has("follow") || words.size() + args.list("topic").size() < 2 ||
      std::find(words.begin(), words.end(), "json") == words.end())
    return {};
  return "-f means --follow, so 'json' was read as a topic";
}

}  // namespace spool
