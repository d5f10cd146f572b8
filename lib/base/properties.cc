#include "base/properties.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <cerrno>
#include <cstdint>
#include <fcntl.h>
#include <unistd.h>

#include <fmt/format.h>

#include "base/decode_text.h"
#include "base/text_file.h"

namespace spool {
namespace {

std::string_view trim_property(std::string_view text) {
  constexpr std::string_view kSpace = " \t\f\r\n";
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(kSpace)));
  return text.substr(0, text.find_last_not_of(kSpace) + 1);
}

std::string_view take_token(std::string_view& text, std::string_view ends) {
  const std::string_view token = text.substr(0, text.find_first_of(ends));
  text.remove_prefix(token.size());
  return token;
}

/// The control character that `c` stands for after a backslash if it is in `letters`, else `c`.
char escaped_control(char c, std::string_view letters) {
  if (letters.find(c) == std::string_view::npos) return c;
  return static_cast<char>('\a' + std::string_view("abtnvfr").find(c));
}

std::optional<std::string> unescape_property(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    out += take_token(text, "\\");
    std::u16string units;
    for (; text.starts_with("\\u"); text.remove_prefix(6)) {
      std::uint16_t unit = 0;
      if (text.size() < 6 ||
          std::from_chars(text.data() + 2, text.data() + 6, unit, 16).ptr != text.data() + 6 ||
          unit == 0)
        return std::nullopt;
      units += static_cast<char16_t>(unit);
    }
    if (!append_utf16(units, out)) return std::nullopt;
    if (!units.empty()) continue;
    if (text.size() < 2) break;
    out += escaped_control(text[1], "tnfr");
    text.remove_prefix(2);
  }
  return std::string(trim_property(out));
}

void split_property(PropertyLine& out) {
  std::string_view rest = out.text;
  out.name = unescape_property(take_token(rest, "=: \t\f")).value_or("");
  const auto legal = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '.' || c == '_' || c == '-';
  };
  if (!std::ranges::all_of(out.name, legal)) out.name.clear();
  rest = trim_property(rest);
  if (rest.starts_with('=') || rest.starts_with(':')) {
    out.separator = rest.front();
    rest.remove_prefix(1);
  } else if (!rest.empty()) {
    out.separator = ' ';
  }
  out.raw = trim_property(rest);
  out.value = unescape_property(out.raw);
}

void skip_jaas_space(std::string_view& text) {
  for (;;) {
    text = trim_property(text);
    if (!text.starts_with("/*") && !text.starts_with("//")) return;
    const std::string_view close = text[1] == '*' ? "*/" : "\n";
    const std::size_t end = text.find(close, 2);
    text.remove_prefix(end == std::string_view::npos ? text.size() : end + close.size());
  }
}

/// Quotes and escapes are those of java.io.StreamTokenizer.
std::string take_jaas_value(std::string_view& text, JaasEntry& entry) {
  if (!text.starts_with('"') && !text.starts_with('\''))
    return std::string(take_token(text, "; \t\r\n"));
  std::string out;
  std::size_t at = 1;
  while (at < text.size() && text[at] != text.front()) {
    char c = text[at++];
    if (c == '\\' && at < text.size()) {
      c = text[at];
      if (c != '\\' && c != '"' && c != '\'') entry.unusual_escape = true;
      const std::string_view digits = text.substr(at, c <= '3' ? 3 : 2);
      unsigned code = 0;
      const auto used = static_cast<std::size_t>(
          std::from_chars(digits.data(), digits.data() + digits.size(), code, 8).ptr -
          digits.data());
      c = used > 0 ? static_cast<char>(code) : escaped_control(c, "abtnvfr");
      at += std::max<std::size_t>(used, 1);
    }
    out += c;
  }
  if (at == text.size()) entry.well_formed = false;
  text.remove_prefix(std::min(at + 1, text.size()));
  return out;
}

Result<std::string> read_config_stream(int fd, const std::string& path) {
  std::string out;
  std::array<char, 4096> block{};
  while (out.size() <= kPropertiesBytesMax) {
    const ssize_t n = ::read(fd, block.data(), block.size());
    if (n < 0) return fail(system_error(errno, fmt::format("cannot read '{}'", path)));
    if (n == 0) return out;
    out.append(block.data(), static_cast<std::size_t>(n));
  }
  return fail(Errc::kTooLarge, fmt::format("'{}' is too large", path));
}

}  // namespace

Result<std::string> read_config_file(const std::string& path) {
  // Standard input may be a socket, which cannot be opened again.
  const int fd = path == "/dev/stdin" ? ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                      : ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOCTTY);
  if (fd < 0) return fail(system_error(errno, fmt::format("cannot open '{}'", path)));
  auto text = read_config_stream(fd, path);
  ::close(fd);
  return text;
}

Result<std::vector<PropertyLine>> parse_properties(std::string_view bytes, std::string_view name) {
  const auto decoded = decode_text(bytes, name);
  if (!decoded) return fail(Errc::kUsage, decoded.error().context, decoded.error().hints);
  std::vector<PropertyLine> out;
  std::string_view rest = *decoded;
  for (int count = 1; !rest.empty(); ++count) {
    std::string_view line = trim_property(next_line(rest));
    if (line.find_first_of("#!;") == 0) continue;
    PropertyLine property;
    property.line = count;
    // An odd number of trailing backslashes continues the line.
    for (; (line.size() - (line.find_last_not_of('\\') + 1)) % 2 == 1; ++count) {
      property.text += line.substr(0, line.size() - 1);
      line = trim_property(next_line(rest));
    }
    property.text += line;
    if (property.text.empty()) continue;
    if (out.size() == kPropertiesCountMax)
      return fail(Errc::kUsage, fmt::format("'{}', line {}: a file can have at most {} properties",
                                            name, count, kPropertiesCountMax));
    split_property(property);
    out.push_back(std::move(property));
  }
  return out;
}

bool resembles_property(std::string_view name) {
  constexpr auto kUndotted = std::to_array<std::string_view>(
      {"acks", "debug", "listeners", "log_level", "partitioner", "retries"});
  const std::size_t dot = name.find_first_not_of("abcdefghijklmnopqrstuvwxyz");
  return (dot != std::string_view::npos && name[dot] == '.') ||
         std::ranges::count(kUndotted, name) > 0;
}

JaasEntry parse_jaas(std::string_view text) {
  JaasEntry out;
  int words = 0;
  for (skip_jaas_space(text); !text.empty(); skip_jaas_space(text)) {
    const std::string word(take_token(text, "=; \t\r\n"));
    skip_jaas_space(text);
    if (text.starts_with('=')) {
      text.remove_prefix(1);
      skip_jaas_space(text);
      out.options[word] = take_jaas_value(text, out);
    } else if (word.empty()) {
      text.remove_prefix(1);  // a semicolon
    } else if (++words == 1) {
      out.module = word.substr(word.rfind('.') + 1);
    }
  }
  if (words != 2) out.well_formed = false;
  return out;
}

}  // namespace spool
