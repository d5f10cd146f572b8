#include "engine/child_processes/command_text.h"

#include <algorithm>
#include <cctype>

#include "format/values.h"

namespace spool {
namespace {

/// These run the program that follows them, and exit with its status.
constexpr std::string_view kStarterPrograms = "env nice stdbuf timeout";
constexpr std::string_view kShellBlanks = " \t\n";
constexpr std::string_view kShellWordEnds = " \t\n|&;()<>`'\"\\";

bool is_listed(std::string_view word, std::string_view list) {
  return std::ranges::count(split(list, ' '), word) > 0;
}

/// Returns the non-empty pieces of `text` between any of the `separators`.
std::vector<std::string_view> shell_pieces(std::string_view text, std::string_view separators) {
  std::vector<std::string_view> out;
  while (!text.empty()) {
    const std::string_view piece = text.substr(0, text.find_first_of(separators));
    if (!piece.empty()) out.push_back(piece);
    text.remove_prefix(std::min(piece.size() + 1, text.size()));
  }
  return out;
}

std::string without_shell_blanks(std::string_view text) {
  std::string out(text);
  std::erase_if(out, [](char c) { return kShellBlanks.contains(c); });
  return out;
}

std::string_view without_folder(std::string_view word) {
  return word.substr(word.rfind('/') + 1);
}

/// Returns the program of a simple command, after any assignments and starters with their options.
std::string_view program_of_command(std::string_view simple_command) {
  for (const std::string_view word : shell_pieces(simple_command, kShellWordEnds)) {
    const bool is_setting =
        word.find('=') != std::string_view::npos || word.find_first_of("-0123456789") == 0;
    if (!is_setting && !is_listed(word, kStarterPrograms) &&
        !is_listed(word, "{ command exec time"))
      return without_folder(word);
  }
  return {};
}

/// Returns whether a function or `set` gives $1 a meaning from the start of `text` on.
bool supplies_arguments(std::string_view text) {
  if (text.starts_with("()") || text.starts_with("function ")) return true;
  if (!text.starts_with("set ")) return false;
  const auto words = shell_pieces(text.substr(0, text.find_first_of(";&\n")), kShellBlanks);
  for (std::size_t i = 1; i < words.size(); ++i) {
    const bool is_option = words[i].find_first_of("-+") == 0 || words[i - 1].ends_with('o');
    if (words[i] == "--" || !is_option) return true;
  }
  return false;
}

}  // namespace

bool runs_search(std::string_view simple_command) {
  return is_listed(program_of_command(simple_command), kSearchPrograms);
}

std::vector<std::string_view> search_words(std::string_view command) {
  // The prelude evaluates these words, so they may have no special characters.
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '/' || c == '.' || c == '_' || c == '-';
  };
  std::vector<std::string_view> out;
  for (const std::string_view word : shell_pieces(command, kShellWordEnds)) {
    const std::string_view name = without_folder(word);
    if ((is_listed(name, kSearchPrograms) || is_listed(name, kStarterPrograms)) &&
        !word.starts_with('-') && std::ranges::all_of(word, is_plain) &&
        std::ranges::count(out, word) == 0)
      out.push_back(word);
  }
  if (std::ranges::none_of(out, runs_search)) out.clear();
  return out;
}

std::vector<std::string> excused_last_stages(std::string_view command) {
  std::vector<std::string> excused;
  std::vector<std::string> checked;
  // "a | b || true" has the pieces "a ", " b ", "" and " true".
  const std::vector<std::string_view> pieces = split(command, '|');
  for (std::size_t i = 1; i < pieces.size(); ++i) {
    if (pieces[i - 1].empty() || runs_search(pieces[i])) continue;
    std::string stage = without_shell_blanks(pieces[i]);
    const bool precedes_or = i + 2 < pieces.size() && pieces[i + 1].empty();
    const auto handler = shell_pieces(precedes_or ? pieces[i + 2] : "", kShellWordEnds);
    const bool is_excused = !handler.empty() && is_listed(handler.front(), "true :");
    (is_excused ? excused : checked).push_back(std::move(stage));
  }
  std::erase_if(excused, [&](const std::string& stage) {
    return std::ranges::any_of(checked,
                               [&](const auto& other) { return other.starts_with(stage); });
  });
  return excused;
}

bool is_final_statement(std::string_view command, std::string_view statement) {
  const std::string text = without_shell_blanks(command);
  const std::string last = without_shell_blanks(statement);
  return text.ends_with(last) && text.find(last) == text.size() - last.size();
}

std::string_view first_program(std::string_view command) {
  for (const std::string_view statement : shell_pieces(command, "|&;\n"))
    if (const std::string_view program = program_of_command(statement);
        !program.empty() && !is_listed(program, "set cd export umask trap"))
      return program;
  return {};
}

std::string expanded_shell_argument(std::string_view command) {
  // These characters would close the open double quotes and substitutions, the innermost last.
  std::string closers = " ";
  for (std::size_t at = 0; at < command.size(); ++at) {
    const std::string_view rest = command.substr(at);
    const char c = rest.front();
    const bool in_quotes = closers.back() == '"';
    const bool begins_word = at == 0 || kShellWordEnds.find(command[at - 1]) != std::string::npos;
    const std::size_t name = rest.starts_with("${") ? 2 : 1;
    if (c == '$' && rest.find_first_of("123456789@*") == name) return {'$', rest[name]};
    // A here-document with a quoted end expands nothing.
    if (rest.starts_with("<<'") || rest.starts_with("<<\"")) break;
    if (!in_quotes && (begins_word || c == '(') && supplies_arguments(rest)) break;
    if (c == '\\' || rest.starts_with("$$")) {
      ++at;
    } else if (!in_quotes && (c == '\'' || (c == '#' && begins_word))) {
      at = std::min(command.find(c == '#' ? '\n' : c, at + 1), command.size());
    } else if (c == closers.back() && closers.size() > 1) {
      closers.pop_back();
    } else if (c == '"' || c == '`' || rest.starts_with("$(")) {
      closers += c == '$' ? ')' : c;
    }
  }
  return {};
}

}  // namespace spool
