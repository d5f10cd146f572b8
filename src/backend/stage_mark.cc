#include "backend/stage_mark.h"

#include <filesystem>
#include <ranges>

#include <fmt/format.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/percent_encoding.h"
#include "base/shell_words.h"
#include "base/text_file.h"
#include "base/time_text.h"

namespace spool {
namespace {

constexpr std::string_view kByWord = "spool.by=";
constexpr std::string_view kFromWord = "spool.from=";
constexpr std::string_view kStoredWord = "spool.stored=";
constexpr std::string_view kResetWord = "spool.reset=";
constexpr std::string_view kSelectionWord = "spool.select=";
constexpr std::size_t kShortIdChars = 8;
/// A word with more topics might not fit into the metadata of a commit.
constexpr std::size_t kMarkedTopicsMax = 40;
constexpr std::size_t kMatchingTopicsMax = 32;

StageMark::Topics parse_marked_topics(std::string_view list) {
  StageMark::Topics out;
  while (!list.empty()) {
    std::string_view entry = take_field(list, ',');
    const std::string name(take_field(entry, ':'));
    if (check_topic_name(name) || is_target_pattern(name)) out[name] = entry;
  }
  return out;
}

/// An earlier hint may have filled the directory `name`.
std::string unused_directory(std::string_view name) {
  std::string directory(name);
  std::error_code ignored;
  for (int n = 2; std::filesystem::exists(directory, ignored); ++n)
    directory = fmt::format("{}-{}", name, n);
  return directory;
}

}  // namespace

StageMark StageMark::parse(std::string_view metadata) {
  StageMark out{std::string(metadata_value(metadata, kByWord)),
                parse_marked_topics(metadata_value(metadata, kFromWord)),
                parse_marked_topics(metadata_value(metadata, kStoredWord))};
  if (std::int64_t offset = 0; number(metadata_value(metadata, kResetWord), offset))
    out.reached = Offset(offset);
  if (std::int64_t offset = 0; number(metadata_value(metadata, kFirstWord), offset))
    out.first = Offset(offset);
  out.selection = metadata_value(metadata, kSelectionWord);
  return out;
}

std::string StageMark::hash_of(std::string_view group) {
  return fmt::format("{:08x}", crc32c(as_bytes(group)));
}

std::string StageMark::short_id(const std::optional<Uuid>& id) {
  return id ? id->text().substr(0, kShortIdChars) : "";
}

std::string StageMark::added_to(std::string metadata) const {
  if (!group.empty()) metadata += fmt::format(" {}{}", kByWord, group);
  for (const auto& [word, topics] : {std::pair(kFromWord, &inputs), {kStoredWord, &outputs}})
    for (std::string start = fmt::format(" {}", word);
         const auto& [name, id] : *topics | std::views::take(kMarkedTopicsMax))
      metadata += fmt::format("{}{}:{}", std::exchange(start, ","), name, id);
  if (reached) metadata += fmt::format(" {}{}", kResetWord, reached->value());
  if (first) metadata += fmt::format(" {}{}", kFirstWord, first->value());
  if (!selection.empty()) metadata += fmt::format(" {}{}", kSelectionWord, selection);
  return metadata;
}

void StageMark::add_matching(const std::string& topic, const std::string& pattern) {
  if (!outputs.contains(topic))
    outputs.try_emplace(outputs.size() < kMatchingTopicsMax ? topic : pattern);
}

void StageMark::inherit(std::string_view metadata, const std::set<std::string>& targets) {
  for (const std::string& pattern : targets) {
    if (!is_target_pattern(pattern)) continue;
    const StageMark earlier = parse(metadata);
    if (earlier.inputs.empty() && CommitNote::parse(metadata).targets.contains(pattern))
      outputs.try_emplace(pattern);
    for (const auto& [name, id] : earlier.outputs)
      if (target_covers(pattern, name)) add_matching(name, pattern);
  }
}

bool has_other_id(const StageMark::Topics& topics, const std::string& name, const std::string& id) {
  const auto known = topics.find(name);
  return known != topics.end() && !id.empty() && !known->second.empty() && known->second != id;
}

Result<void> check_not_rebuilding(std::string_view group, std::string_view metadata) {
  std::string groups;
  for (std::string_view rest = metadata_value(metadata, kRebuildWord); !rest.empty();)
    groups += " -g " + shell_word(percent_decode(take_field(rest, ',')));
  if (groups.empty()) return {};
  const std::string keep = percent_decode(metadata_value(metadata, kKeepWord));
  return fail(Errc::kConflict, fmt::format("the rebuild of group '{}' is unfinished", group),
              {"if it is not running, plan the rest; run: " + rebuild_command(groups, keep)});
}

Result<void> check_not_held(std::string_view group, std::string_view topic,
                            std::string_view metadata) {
  if (!is_held(metadata)) return {};
  const auto reset = [&](std::string_view to) {
    return spool_command(
        fmt::format("reset-offsets -g {} -t {} --to {} --execute", shell_word(group), topic, to));
  };
  Hints hints;
  if (std::int64_t ms = 0; number(metadata_value(metadata, kHeldWord), ms) && ms > 0) {
    const std::string time = utc_time_text("{:%FT%T}", TimestampMs(ms));
    hints.push_back("to go on after the time that it had reached, refill the topic, and run: " +
                    reset(fmt::format("{}.{:03}Z", time, ms % 1000)));
  }
  hints.push_back("to process all records, refill the topic, and run: " + reset("start"));
  return fail(Errc::kConflict,
              fmt::format("a rebuild has emptied '{}', so group '{}' would get its records again",
                          topic, group),
              std::move(hints));
}

std::string rebuild_command(std::string_view groups, std::string_view keep) {
  const std::string directory =
      keep.empty() ? unused_directory("before-rebuild") : std::string(keep);
  return spool_command(
      fmt::format("reset-offsets{} --rebuild --keep {}", groups, shell_word(directory)));
}

std::string copy_hint(std::string_view topic) {
  return "if others write to it too, keep a copy, and produce their records again later; run: " +
         spool_command(
             fmt::format("replay {} --to-dir {}", topic, unused_directory("before-delete")));
}

std::string restore_hint(std::string_view topic) {
  return "if you have a backup, restore the topic and its readers' offsets: " +
         spool_command(fmt::format("topics restore BACKUP {}", topic));
}

std::string rebuild_hint(std::string_view group) {
  return "to compute all results again, plan a rebuild; run: " +
         rebuild_command(" -g " + shell_word(group));
}

std::string accept_hint(std::string_view purpose, std::string_view group) {
  return fmt::format(
      "{}, run: {}", purpose,
      spool_command(fmt::format("reset-offsets -g {} --all-topics --to-current --execute",
                                shell_word(group))));
}

}  // namespace spool
