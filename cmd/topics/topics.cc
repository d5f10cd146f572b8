/// `spool topics`: finds the action and hands over to it.

#include <algorithm>
#include <array>
#include <cerrno>
#include <unistd.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/shell_words.h"
#include "cli/subcommands.h"
#include "commands.h"
#include "endpoint/if_exists.h"
#include "engine/backup/restore.h"
#include "format/pattern.h"
#include "store/internal_topics.h"
#include "topics/topics_actions.h"

namespace spool {

namespace {

struct TopicsAction {
  std::string_view name;
  Result<int> (*run)(TopicsCall& call) = nullptr;
  int (*run_on_files)(const TopicsCall& call) = nullptr;
  bool needs_files = false;
};

constexpr auto kTopicsActions = std::to_array<TopicsAction>({
    {"list", topics_list},
    {"create", topics_create},
    {"alter", topics_alter},
    {"reassign", topics_reassign},
    {"describe", topics_describe},
    {"delete", topics_delete},
    {"trim", topics_trim},
    {"offsets", topics_offsets},
    {"verify", nullptr, topics_verify, true},
    {"repair", nullptr, topics_repair, true},
    {"compact", nullptr, topics_compact, true},
    {"abort", topics_abort},
    {"dump", nullptr, topics_dump, true},
    {"backup", topics_backup, nullptr, true},
    {"tier", topics_tier, nullptr, true},
    {"offload", topics_offload, nullptr, true},
    {"restore", topics_restore, nullptr, true},
});

}  // namespace

int report_topics_error(const Error& error) {
  return report_failure("topics", error);
}

std::string config_text(const TopicInfo& topic) {
  if (!topic.config_known) return "not known";
  std::string out;
  for (const auto& [name, value] : topic.config.values())
    out += fmt::format("{}{}={}", out.empty() ? "" : ",", name, value);
  return out;
}

namespace {

/// The topics that a pattern matches are marked; whether there were any.
Result<bool> mark_matches(const std::vector<TopicInfo>& all, const std::string& text, bool internal,
                          std::vector<bool>& chosen) {
  TRY_ASSIGN(const Regex pattern, Regex::compile_whole(text, "--regex"));
  bool any = false;
  for (std::size_t i = 0; i < all.size(); ++i) {
    const bool skipped = is_internal_topic(all[i].name) || all[i].name == kStatusTopic;
    if ((!internal && skipped) || !pattern.matches(all[i].name)) continue;
    any = chosen[i] = true;
  }
  return any;
}

/// The error of a name that the shell's pattern was given for: how it is written here.
Error with_pattern(Error error, const std::string& name) {
  if (name.find_first_of("*?") == std::string::npos) return error;
  std::string regex;
  for (const char c : name) {
    if (c == '*' || c == '?' || c == '.') regex += c == '.' ? '\\' : '.';
    if (c != '?') regex += c;
  }
  error.hints.push_back("for a pattern, use --regex " + shell_word(regex));
  return error;
}

Result<std::vector<TopicInfo>> select_topics(Admin& admin, const Args& args,
                                             const std::vector<std::string>& words, bool must_match,
                                             int& missing) {
  std::vector<TopicInfo> out;
  const auto skip = [&](const Error& error) {
    if (error.code != Errc::kNotFound || !args.has("if-exists")) missing = report_error(error);
  };
  if (!args.has("regex") && !words.empty()) {
    auto found = admin.find_topics(words);
    for (std::size_t i = 0; i < words.size(); ++i) {
      const std::string& name = words[i];
      auto& topic = found[i];
      if (topic) {
        out.push_back(std::move(*topic));
      } else if (topic.error().code == Errc::kNotFound ||
                 (topic.error().code == Errc::kDenied && topic.error().sys_errno == 0)) {
        skip(with_pattern(topic.error(), name));
      } else {
        return fail(with_pattern(topic.error(), name));
      }
    }
    return out;
  }
  TRY_ASSIGN(auto all, admin.list_topics());
  const bool internal = args.has("internal");
  std::vector<bool> chosen(all.size());
  for (const std::string& pattern : words) {
    TRY_ASSIGN(const bool any, mark_matches(all, pattern, internal, chosen));
    if (!any && must_match)
      skip({Errc::kNotFound, 0, fmt::format("no topic matches '{}'", pattern)});
  }
  for (std::size_t i = 0; i < all.size(); ++i)
    if (chosen[i] ||
        (words.empty() && !must_match && (internal || !is_internal_topic(all[i].name))))
      out.push_back(std::move(all[i]));
  return out;
}

}  // namespace

Result<std::vector<TopicInfo>> choose_topics(Admin& admin, const TopicsCall& call, int& missing) {
  TRY_ASSIGN(auto topics, select_topics(admin, call.args, call.words, false, missing));
  missing = of_several(missing, call.words.size());
  if (topics.empty() && missing == status::kOk) TRY(admin.check_location());
  return topics;
}

Result<std::vector<TopicInfo>> choose_each(Admin& admin, const TopicsCall& call, int& missing) {
  const std::set<std::string> words(call.words.begin(), call.words.end());
  return select_topics(admin, call.args, {words.begin(), words.end()}, true, missing);
}

Result<void> TopicsCall::open(Intent intent) {
  TRY_ASSIGN(backend, endpoint.open(intent));
  TRY_ASSIGN(admin, backend->admin());
  return {};
}

Result<std::vector<TopicInfo>> TopicsCall::open_topics(Intent intent) {
  if (excuses_missing_directory(args, endpoint)) {
    for (const std::string& word : words)
      if (args.has("regex")) TRY(Regex::compile_whole(word, "--regex"));
    return std::vector<TopicInfo>();
  }
  TRY(open(intent));
  return choose_each(*admin, *this, result);
}

void TopicsCall::failed(const Error& error) {
  result = std::max(result, report_topics_error(error));
}

int TopicsCall::status_after(std::size_t items) const {
  return of_several(result, std::max(items, words.size()));
}

int TopicsCall::print(const std::string& text, const Table& table) const {
  return print_out(format == TableFormat::kText ? text : format_table(table, format));
}

int run_topics(const Args& args) {
  const auto run = [&]() -> Result<int> {
    TRY_ASSIGN(Endpoint endpoint, read_endpoint("topics", args));
    TRY_ASSIGN(const std::string_view name, read_action(*find_command("topics"), args));
    const auto* const action = std::ranges::find(kTopicsActions, name, &TopicsAction::name);
    if (name == "trim")
      TRY(endpoint.follow_leaders({.written = {args.words().begin() + 1, args.words().end()},
                                   .writes_any = args.has("regex"),
                                   .prefers_directory = true}));
    TopicsCall call{args,
                    endpoint,
                    endpoint.engine,
                    {args.words().begin() + 1, args.words().end()},
                    table_format(args.value("format").value_or("text"))};
    if (!endpoint.cluster || !action->needs_files)
      return action->run != nullptr ? action->run(call) : action->run_on_files(call);
    return fail(
        Errc::kUsage,
        fmt::format("{} needs access to the log files and cannot run on a cluster", action->name),
        {"name the log directory with --dir",
         name == "backup"
             ? "back up a cluster with 'spool replay --verbatim --groups'; see spool-backup(7)"
             : "",
         name == "restore" ? backup::kClusterRestoreHint : ""});
  };
  const auto result = run();
  return result ? *result : report_topics_error(result.error());
}

std::string numbers(const std::vector<std::int32_t>& all) {
  return fmt::format("{}", fmt::join(all, ","));
}

}  // namespace spool
