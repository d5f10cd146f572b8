#include "replay/replay_options.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "cli/console.h"
#include "endpoint/resuming.h"
#include "reader/consume_args.h"
#include "store/store.h"

namespace spool {

namespace {

/// "10" or "10x", "0.5"; above 0.
Result<double> read_speed(const std::string& text) {
  std::string_view digits = text;
  if (digits.ends_with('x')) digits.remove_suffix(1);
  double speed = 0;
  const auto [end, problem] = std::from_chars(digits.data(), digits.data() + digits.size(), speed,
                                              std::chars_format::fixed);
  if (problem == std::errc() && end == digits.data() + digits.size() && std::isfinite(speed) &&
      speed > 0)
    return speed;
  return fail(Errc::kUsage,
              fmt::format("--speed takes a number above 0 (1 is the original pace) or max, not "
                          "'{}'",
                          text));
}

Result<void> check_target(const Args& args, const ReplayOptions& options) {
  if (options.backlog) {
    if (options.verbatim ? options.to_target() : options.resume.has_value()) return {};
    return fail(Errc::kUsage, "--backlog requires --resume FILE, or --verbatim and its target");
  }
  if (!options.to_target()) {
    if (args.has("exec"))
      return fail(
          Errc::kUsage,
          fmt::format("{} stores its results with --to-topic, --to-dir or --to-bootstrap-server",
                      options.read.group.flag()),
          {fmt::format("to print them, use consume {}", options.read.group.flag())});
    if (options.read.follow)
      return fail(Errc::kUsage, "-f forwards to --to-topic, --to-dir or --to-bootstrap-server",
                  {"to print new records use consume -f, and for a format -F FMT"});
    for (const OptionName name :
         OptionNames{"timestamps", "partitions", "origin-headers", "resume", "verbatim", "groups"})
      if (args.has(name))
        return fail(Errc::kUsage,
                    fmt::format("--{} requires --to-topic, --to-dir or --to-bootstrap-server (or "
                                "--to-profile or --to-command-config)",
                                name));
    return {};
  }
  for (const OptionName name : OptionNames{"format", "json", "embed-json", "delimiter", "null",
                                           "key-delimiter", "null-marker", "unbuffered", "raw"})
    if (args.has(name) && !(name == "json" && args.has("jq")) &&
        !(name == "embed-json" && args.has("dry-run")) &&
        (!args.has("exec") || name == "unbuffered" || name == "raw"))
      return fail(Errc::kUsage,
                  fmt::format("{} formats printed records and cannot be used with a replay target",
                              args.typed(name)));
  if (options.read.schemas.any() && !args.has("where") && !args.has("grep") &&
      !args.has("grep-file") && !args.has("key") && !options.read.skip_undecodable &&
      !options.read.group.has_program())
    return fail(Errc::kUsage,
                "a replay target gets the original bytes, so a schema needs --where, --grep, "
                "--key, --key-from, --jq, a program or --skip-undecodable");
  return {};
}

Result<void> check_program(const Args& args, const ConsumeOptions& read) {
  if (read.group.shape.key_from && args.value("partitions") == "keep")
    return fail(Errc::kUsage,
                "--partitions keep would spread each key of --key-from over the partitions");
  if (!read.group.has_command()) return {};
  if (read.group.pipes_all() && args.value("partitions") == "keep" && !read.json)
    return fail(
        Errc::kUsage,
        "one run of --pipe gets all partitions, so --partitions keep requires -J or --batch");
  if ((args.has("origin-headers") || args.value("timestamps") == "keep") && !read.json &&
      !read.group.keeps_metadata())
    return fail(Errc::kUsage,
                fmt::format("with {}, --{} requires -J", read.group.pipes() ? "--pipe" : "--batch",
                            args.has("origin-headers") ? "origin-headers" : "timestamps keep"));
  return {};
}

std::uint32_t filter_of(const Args& args, const ConsumeOptions& read) {
  std::string text = read.period ? time_range_text(*read.period) : "";
  for (const OptionDef* const option :
       options_with_role("replay", kSelectsCopies,
                         {"key", "header", "grep", "where", "ignore-case", "invert-match",
                          "skip-undecodable", "key-schema", "value-schema", "isolation-level"}))
    text += option_text(args, *option);
  return crc32c(as_bytes(text)) | 1U;
}

Result<void> read_groups(const Args& args, ReplayOptions& out) {
  for (const std::string& list : args.list("groups")) {
    const auto names = split(list, ',');
    if (names.empty() || std::ranges::count(names, "") > 0)
      return fail(Errc::kUsage,
                  fmt::format("--groups takes names separated by commas, not '{}'", list));
    for (const std::string_view name : names)
      if (std::ranges::count(out.groups, name) == 0) out.groups.emplace_back(name);
  }
  const bool merges = out.to_topic && (out.read.topics.size() > 1 || out.read.include);
  if (!out.groups.empty() && (merges || out.partitions == ReplayOptions::Partitions::kHash))
    return fail(
        Errc::kUsage,
        fmt::format("--groups cannot translate offsets, because {} repartitions the records",
                    merges ? "--to-topic with several topics" : "--partitions hash"));
  return {};
}

}  // namespace

Result<ReplayOptions> read_replay_options(const Args& args, TimestampMs now) {
  ReplayOptions out;
  for (const OptionName name : OptionNames{"tail", "last"})
    if (const auto alone = exclusive(args, {"resume", name}); !alone && !args.has("dry-run"))
      return fail(alone.error().with_hint(
          "to begin a job near the end, use --from with a time, such as 1h"));
  TRY_ASSIGN(out.read, read_consume_options(args, now));
  if (out.read.group.has_program())
    out.read.group.bare_command =
        command_without_program("replay", {}, args,
                                {"topic", "include", "partition", "from", "until", "during",
                                 "count", "tail", "last", "speed", "fail-empty"}) +
        (out.read.period ? " --during " + time_range_text(*out.read.period) : "");
  out.to_topic = args.value("to-topic");
  out.to_dir = args.value("to-dir");
  out.to_cluster = names_target_cluster(args);
  if (out.to_topic) TRY(check_topic_name(*out.to_topic));
  if (out.to_dir && out.to_dir->empty())
    return fail(Errc::kUsage, "--to-dir needs a directory, not ''");
  if (args.value("to-bootstrap-server") == "")
    return fail(Errc::kUsage, "--to-bootstrap-server needs HOST:PORT,.., not ''");
  if (const auto speed = args.value("speed")) {
    out.speed_given = true;
    out.speed.reset();
    if (*speed != "max") {
      TRY_ASSIGN(out.speed, read_speed(*speed));
    }
  }
  if (out.read.follow && out.speed && args.has("speed"))
    return fail(Errc::kUsage, "-f forwards at full speed and cannot be used with --speed");
  if (out.read.follow && out.read.from_nth)
    return fail(Errc::kUsage, "replay -f cannot start at -n +N", {"use --from OFFSET"});
  if (out.to_target() && !out.speed_given) out.speed.reset();
  if (const auto partitions = args.value("partitions"))
    out.partitions =
        *partitions == "keep" ? ReplayOptions::Partitions::kKeep : ReplayOptions::Partitions::kHash;
  out.origin_headers = args.has("origin-headers");
  TRY_ASSIGN(out.resume, read_resume(args, ResumeKind::kReplay));
  out.verbatim = args.has("verbatim");
  out.backlog = args.has("backlog");
  TRY(check_program(args, out.read));
  TRY(check_target(args, out));
  TRY(read_groups(args, out));
  out.filter = filter_of(args, out.read);
  if (out.read.group.dead_letter && out.read.group.dead_letter == out.to_topic)
    return fail(Errc::kUsage, "--dead-letter and --to-topic need different topics");
  if (out.verbatim) {
    if (out.speed) TRY(exclusive(args, {"verbatim", "speed"}));
    if (out.to_cluster)
      return fail(Errc::kUsage,
                  "--verbatim cannot copy to a cluster, because brokers assign their own offsets",
                  {"use --to-dir DIR"});
    if (out.read.follow &&
        (out.read.until || std::ranges::any_of(out.read.for_partition, [](const OffsetSpec& s) {
           return s.until.has_value();
         })))
      return fail(Errc::kUsage, "--verbatim -f keeps a backup without an end",
                  {"omit -f or the end"});
    if (out.to_topic && (out.read.topics.size() > 1 || out.read.include))
      return fail(Errc::kUsage,
                  "--verbatim preserves offsets, so --to-topic accepts only one source topic");
    out.read.read_committed = false;  // whatever there is
  }
  if (out.backlog) out.read.follow = false;
  if (args.has("dry-run")) {
    out.resume.reset();
    out.groups.clear();
  }
  return out;
}

}  // namespace spool
