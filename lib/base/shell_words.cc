#include "base/shell_words.h"

#include <algorithm>
#include <utility>

#include "base/printable.h"

namespace spool {
namespace {

std::string& location_options() {
  static auto* const options = new std::string;  // threads may outlive main()
  return *options;
}

bool is_plain_in_shell(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
         std::string_view("_-+=.,:/@%").find(c) != std::string_view::npos;
}

}  // namespace

std::string shell_word(std::string_view text) {
  // zsh expands a leading equals sign.
  if (!text.empty() && text.front() != '=' && std::ranges::all_of(text, is_plain_in_shell))
    return std::string(text);
  const bool escapes = printable(text) != text;
  std::string out;
  for (const char c : text) {
    if (c == '\'')
      out += escapes ? "\\'" : "'\\''";
    else
      out.append(c == '\\' && escapes ? 2 : 1, c);
  }
  return escapes ? "$'" + printable(out) + "'" : "'" + out + "'";
}

std::string spool_command(std::string_view arguments) {
  const std::string command = "spool " + std::string(arguments);
  return location_options().empty() ? command : command + " " + location_options();
}

std::string spool_command_in(std::string_view dir, std::string_view arguments) {
  return "spool " + std::string(arguments) + " -d " + shell_word(dir);
}

void set_location_options(std::string options) {
  location_options() = std::move(options);
}

}  // namespace spool
