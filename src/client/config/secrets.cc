#include "client/config/secrets.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <regex.h>
#include <unistd.h>

#include <fmt/format.h>

#include "base/properties.h"
#include "base/text_file.h"

namespace spool::remote {
namespace {

constexpr std::string_view kProviders = "config.providers";

std::vector<std::string> comma_separated(std::string_view list) {
  std::vector<std::string> out;
  while (!list.empty()) {
    const std::string_view item = take_field(list, ',');
    if (const std::size_t begin = item.find_first_not_of(" \t"); begin != std::string_view::npos)
      out.emplace_back(item.substr(begin, item.find_last_not_of(" \t") + 1 - begin));
  }
  return out;
}

Result<std::string> provide_variable(const std::string& name, const std::string* allowlist) {
  if (allowlist != nullptr) {
    // Java and POSIX disagree about escapes and (?...).
    regex_t pattern{};
    if (allowlist->find('\\') != std::string::npos || allowlist->find("(?") != std::string::npos ||
        ::regcomp(&pattern, fmt::format("^({})$", *allowlist).c_str(), REG_EXTENDED) != 0)
      return fail(Errc::kUsage,
                  "allowlist.pattern must be an extended regular expression without backslashes");
    const bool allowed = ::regexec(&pattern, name.c_str(), 0, nullptr, 0) == 0;
    ::regfree(&pattern);
    if (!allowed) return fail(Errc::kUsage, "the variable does not match allowlist.pattern");
  }
  const char* const value = std::getenv(name.c_str());  // NOLINT(concurrency-mt-unsafe): no setenv
  if (value == nullptr) return fail(Errc::kUsage, "the environment variable is not set");
  return value;
}

Result<std::string> read_allowed_file(const std::string& path, const std::string* allowed_paths) {
  const auto contains_file = [&](const std::filesystem::path& allowed) {
    std::error_code ignored;  // the path is then empty
    const auto root = std::filesystem::canonical(allowed, ignored);
    const auto file = std::filesystem::weakly_canonical(path, ignored);
    return allowed.is_absolute() && !root.empty() &&
           std::mismatch(root.begin(), root.end(), file.begin(), file.end()).first == root.end();
  };
  if (allowed_paths != nullptr && !allowed_paths->empty() &&
      std::ranges::none_of(comma_separated(*allowed_paths), contains_file))
    return fail(Errc::kUsage, "the file is not under an absolute path in allowed.paths");
  return read_config_once(path);
}

Result<std::string> provide_whole_file(const std::string& directory, std::string_view name,
                                       const std::string* allowed_paths) {
  if (directory.empty() || name.empty() || name.find('/') != std::string_view::npos)
    return fail(Errc::kUsage, "expected a directory, and the name of a file in it");
  return read_allowed_file(fmt::format("{}/{}", directory, name), allowed_paths);
}

Result<std::string> provide_file_key(const std::string& path, std::string_view key,
                                     const std::string* allowed_paths) {
  TRY_ASSIGN(const std::string text, read_allowed_file(path, allowed_paths));
  TRY_ASSIGN(const auto lines, parse_properties(text, path));
  const auto last = std::find_if(lines.rbegin(), lines.rend(), [&](const PropertyLine& p) {
    return !key.empty() && p.name == key;
  });
  if (last == lines.rend()) return fail(Errc::kUsage, "the file has no such key");
  if (last->value) return *last->value;
  return fail(Errc::kUsage, R"(malformed \uXXXX escape in the file)",
              {R"(write a backslash as \\)"});
}

/// `reference` is `[PATH:]KEY`.
Result<std::string> provide(const Settings& settings, std::string_view alias,
                            std::string_view reference) {
  const std::string prefix = fmt::format("{}.{}.", kProviders, alias);
  const std::string* const type = settings.find(prefix + "class");
  const auto is = [&](std::string_view name) { return type != nullptr && type->ends_with(name); };
  const bool env = is(".EnvVarConfigProvider");
  const bool directory = is(".DirectoryConfigProvider");
  if (!env && !directory && !is(".FileConfigProvider"))
    return fail(Errc::kUsage,
                fmt::format("{}class must be org.apache.kafka.common.config.provider."
                            "EnvVarConfigProvider, FileConfigProvider or DirectoryConfigProvider",
                            prefix));
  const std::string limit = prefix + (env ? "param.allowlist.pattern" : "param.allowed.paths");
  for (const auto& [name, value] : settings.properties)
    if (name.starts_with(prefix + "param.") && name != limit)
      return fail(Errc::kUsage, fmt::format("{} is not supported, only {}", name, limit));
  if (env == (reference.find(':') != std::string_view::npos))
    return fail(Errc::kUsage, fmt::format("expected ${{{}:{}}}", alias, env ? "NAME" : "PATH:KEY"));
  const std::string first(take_field(reference, ':'));
  if (env) return provide_variable(first, settings.find(limit));
  return (directory ? provide_whole_file : provide_file_key)(first, reference,
                                                             settings.find(limit));
}

std::string escape_for_jaas(std::string_view value) {
  std::string out;
  for (const char c : value) {
    if (c == '\\' || c == '"' || c == '\'') out += '\\';
    out += c;
  }
  return out;
}

bool ends_in_single_quotes(std::string_view command) {
  std::string open = " ";  // the quotes and parentheses that are open, innermost last
  for (std::size_t i = 0; i < command.size(); ++i) {
    const char c = command[i];
    if (open.size() > 1 && c == (open.back() == '(' ? ')' : open.back())) {
      open.pop_back();
    } else if (open.back() == '\'') {
      continue;
    } else if (c == '\\') {
      ++i;
    } else if (c == '`' || (c == '(' && command.substr(0, i).ends_with('$')) ||
               (open.back() != '"' && (c == '"' || c == '\'' || c == '('))) {
      open += c;
    }
  }
  return open.back() == '\'';
}

/// The shell text that, after the text `before`, stands for the variable's value as one word.
std::string shell_reference(std::string_view before, const std::string& variable) {
  // This form means the same inside and outside double quotes.
  const std::string word = fmt::format(R"(${{{0}+"${0}"}})", variable);
  return ends_in_single_quotes(before) ? fmt::format("'{}'", word) : word;
}

/// Returns the text for a provider's `value`, which follows the text `before`.
using Substitute = std::function<std::string(std::string_view before, std::string value)>;

/// As in Kafka, other text is kept, and a replacement is not expanded again.
Result<std::string> expand_value(const Settings& settings, const std::vector<std::string>& aliases,
                                 std::string_view text, const Substitute& substitute) {
  std::string out;
  for (std::size_t at = 0; (at = text.find("${")) != std::string_view::npos;) {
    out += text.substr(0, at);
    text.remove_prefix(at);
    const std::size_t end = text.find('}');
    if (end == std::string_view::npos) break;
    std::string_view reference = text.substr(2, end - 2);
    const std::string_view alias = take_field(reference, ':');
    if (reference.empty() || std::ranges::count(aliases, alias) == 0) {
      out += text.substr(0, end + 1);
    } else if (const auto value = provide(settings, alias, reference)) {
      out += substitute(out, *value);
    } else {
      return fail(Errc::kUsage,
                  fmt::format("{}: {}", text.substr(0, end + 1), value.error().summary()),
                  value.error().hints);
    }
    text.remove_prefix(end + 1);
  }
  return out += text;
}

}  // namespace

Result<std::string> read_config_once(const std::string& path) {
  static std::map<std::string, std::string> cache;  // only the main thread reads settings
  if (const auto at = cache.find(path); at != cache.end()) return at->second;
  auto text = read_config_file(path);
  if (text) cache.emplace(path, *text);
  return text;
}

Result<void> expand_placeholders(Settings& settings,
                                 const std::function<bool(std::string_view)>& needed) {
  const std::string* const declared = settings.find(kProviders);
  if (declared == nullptr) return {};
  const auto aliases = comma_separated(*declared);
  Properties all = settings.properties;
  all.emplace_back("bootstrap.servers", settings.servers);
  Settings out;
  int variables = 0;
  for (const auto& [name, text] : all) {
    if (name.starts_with(kProviders)) continue;
    const bool quoted = name == "sasl.jaas.config" && parse_jaas(text).well_formed;
    const bool command = name == "sasl.oauthbearer.token.command";
    const bool whole = text.starts_with("${") && text.find('}') + 1 == text.size();
    const auto substitute = [&](std::string_view before, std::string secret) {
      if (!command) return quoted ? escape_for_jaas(secret) : secret;
      // In the command itself, the shell would interpret the value and other users could read it.
      const std::string variable = fmt::format("SPOOL_SECRET_{}", ++variables);
      out.set(std::string(kTokenCommandVariable) + variable, std::move(secret));
      return (whole ? "eval " : "") + shell_reference(before, variable);
    };
    auto value = needed(name) ? expand_value(settings, aliases, text, substitute) : text;
    if (!value)
      return fail(settings.locate(
          *bad_property(name, fmt::format("property {}: {}", name, value.error().summary()),
                        value.error().hints)
               .error()));
    out.set(name, std::move(*value));
  }
  out.origins = std::move(settings.origins);
  settings = std::move(out);
  return {};
}

std::string redact_secrets(std::string line) {
  const std::string text = lower(line);
  for (std::size_t at = 0; (at = text.find('=', at + 1)) != std::string::npos;) {
    const std::string_view name(text.data(), text.find_last_not_of(' ', at - 1) + 1);
    for (const std::string_view end : {"password", "passphrase", "secret", "token", "token.command",
                                       "key.pem", "jaas.config", "user.info"})
      if (name.ends_with(end)) return line.replace(at + 1, std::string::npos, " [redacted]");
  }
  return line;
}

}  // namespace spool::remote
