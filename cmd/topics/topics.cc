/// `spool topics`: finds the action and hands over to it.

#include <algorithm>
#include <array>
#include <cerrno>
#include <unistd.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/hints.h"
#include "commands.h"
#include "format/pattern.h"
#include "store/log_dir.h"
#include "topics/topics_actions.h"

namespace spool {

namespace {

struct TopicsAction {
  std::string_view name;
  int (*run)(const TopicsCall& call) = nullptr;
};

constexpr auto kTopicsActions = std::to_array<TopicsAction>({
    {"list", topics_list},
    {"create", topics_create},
    {"alter", topics_alter},
    {"describe", topics_describe},
    {"delete", topics_delete},
    {"trim", topics_trim},
    {"offsets", topics_offsets},
    {"verify", topics_verify},
    {"repair", topics_repair},
    {"compact", topics_compact},
    {"abort", topics_abort},
    {"dump", topics_dump},
});

std::string action_names() {
  std::string out;
  for (const TopicsAction& a : kTopicsActions) {
    if (!out.empty()) out += &a == &kTopicsActions.back() ? " or " : ", ";
    out += a.name;
  }
  return out;
}

/// The action that was named, if it takes the options that were given.
Result<const TopicsAction*> find_action(const Args& args) {
  if (args.words().empty()) return fail(Errc::kUsage, "no action: " + action_names());
  std::string name = args.words().front();
  if (name == "ls") name = "list";
  const auto action = std::find_if(kTopicsActions.begin(), kTopicsActions.end(),
                                   [&](const TopicsAction& a) { return a.name == name; });
  if (action == kTopicsActions.end())
    return fail(Errc::kUsage,
                fmt::format("unknown action '{}'{}: {}", name,
                            action_hint(*find_command("topics"), name), action_names()));
  for (const OptionDef& o : find_command("topics")->options) {
    if (!args.has(o.name) || o.actions.empty()) continue;
    const std::string padded = fmt::format(" {} ", o.actions);
    if (padded.find(fmt::format(" {} ", name)) == std::string::npos)
      return fail(Errc::kUsage, fmt::format("--{} does not go with {}", o.name, name));
  }
  return action;
}

}  // namespace

int report_topics_error(const Error& error) {
  return error.code == Errc::kUsage ? usage_error("topics", error) : report_error(error);
}

std::string config_text(const TopicConfig& config) {
  std::string out;
  for (const auto& [name, value] : config.values())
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
    if ((!internal && is_internal_topic(all[i].name)) || !pattern.matches(all[i].name)) continue;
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
  error.context += fmt::format("; for a pattern: --regex '{}'", regex);
  return error;
}

void take_chosen(std::vector<TopicInfo>& all, const std::vector<bool>& chosen,
                 std::vector<TopicInfo>& out) {
  for (std::size_t i = 0; i < all.size(); ++i)
    if (chosen[i]) out.push_back(std::move(all[i]));
}

}  // namespace

Result<std::vector<TopicInfo>> choose_topics(const TopicsAt& at, const TopicsCall& call,
                                             int& missing) {
  std::vector<TopicInfo> out;
  if (!call.args.has("regex") && !call.words.empty()) {
    for (const std::string& name : call.words) {
      auto topic = at.find(name);
      if (topic) {
        out.push_back(std::move(*topic));
      } else if (topic.error().code == Errc::kNotFound) {
        missing = of_several(report_error(with_pattern(topic.error(), name)), call.words.size());
      } else {
        return fail(with_pattern(topic.error(), name));
      }
    }
    return out;
  }
  TRY_ASSIGN(auto all, at.list());
  const bool internal = call.args.has("internal");
  std::vector<bool> chosen(all.size());
  if (call.words.empty())
    for (std::size_t i = 0; i < all.size(); ++i)
      chosen[i] = internal || !is_internal_topic(all[i].name);
  for (const std::string& pattern : call.words)
    TRY(mark_matches(all, pattern, internal, chosen));
  take_chosen(all, chosen, out);
  return out;
}

Result<std::vector<TopicInfo>> choose_each(const TopicsAt& at, const TopicsCall& call,
                                           int& missing) {
  std::vector<TopicInfo> out;
  const auto lacks = [&](const Error& error) {
    if (!call.args.has("if-exists")) missing = report_error(error);
  };
  if (call.args.has("regex")) {
    TRY_ASSIGN(auto all, at.list());
    std::vector<bool> chosen(all.size());
    for (const std::string& pattern : call.words) {
      TRY_ASSIGN(const bool any, mark_matches(all, pattern, call.args.has("internal"), chosen));
      if (!any) lacks(Error{Errc::kNotFound, 0, fmt::format("no topic matches '{}'", pattern)});
    }
    take_chosen(all, chosen, out);
    return out;
  }
  std::vector<std::string> names = call.words;
  std::sort(names.begin(), names.end());
  names.erase(std::unique(names.begin(), names.end()), names.end());
  for (const std::string& name : names) {
    auto topic = at.find(name);
    if (topic) {
      out.push_back(std::move(*topic));
    } else if (topic.error().code == Errc::kNotFound) {
      lacks(with_pattern(topic.error(), name));
    } else {
      return fail(with_pattern(topic.error(), name));
    }
  }
  return out;
}

TopicsAt topics_at(Store& store) {
  return {[&store](const std::string& name) { return store.find_topic(name); },
          [&store] { return store.list_topics(); }};
}

Result<std::vector<TopicInfo>> choose_topics(Store& store, const TopicsCall& call, int& missing) {
  TRY_ASSIGN(auto topics, choose_topics(topics_at(store), call, missing));
  // A wrong directory is not to look like one without topics.
  if (topics.empty() && missing == status::kOk) TRY(check_log_dir(store.env().fs, store.root()));
  return topics;
}

Result<std::vector<TopicInfo>> choose_each(Store& store, const TopicsCall& call, int& missing) {
  return choose_each(topics_at(store), call, missing);
}

Result<std::string_view> topics_action(const Args& args) {
  TRY_ASSIGN(const TopicsAction* const action, find_action(args));
  return action->name;
}

int run_topics(const Args& args) {
  const auto common = read_common(args);
  if (!common) return usage_error("topics", common.error());
  const auto action = find_action(args);
  if (!action) return usage_error("topics", action.error());
  const TopicsCall call{args,
                        *common,
                        {args.words().begin() + 1, args.words().end()},
                        table_format(args.value("format").value_or("text"))};
  return (*action)->run(call);
}

std::string numbers(const std::vector<std::int32_t>& all) {
  return fmt::format("{}", fmt::join(all, ","));
}

}  // namespace spool
