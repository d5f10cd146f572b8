#include "engine/programs/shell_pipeline.h"

#include <algorithm>
#include <csignal>
#include <optional>

#include <fmt/format.h>

#include "base/check.h"
#include "base/text_file.h"
#include "format/values.h"
#include "runtime/status.h"

namespace spool {
namespace {

constexpr int kBrokenPipeStatus = status::kSignal + SIGPIPE;
constexpr std::size_t kQuotedStageBytesMax = 120;
constexpr int kShellNestingMax = 100;

bool is_one_of(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

/// Returns "$1" if the text begins with $1 or ${1, and likewise for the other arguments. Otherwise
/// the result is empty.
std::string argument_at(std::string_view text) {
  const std::size_t name = text.starts_with("${") ? 2 : 1;
  if (!text.starts_with('$') || text.find_first_of("123456789@*") != name) return {};
  return {'$', text[name]};
}

/// Splits a command into words and operators, as far as finding its stages needs that.
class ShellLexer {
 public:
  struct Token {
    enum class Kind : std::uint8_t { kWord, kOperator, kRedirection };
    Kind kind = Kind::kWord;
    std::string_view text;  ///< A redirection includes its target.
    bool opens_file = false;
  };
  explicit ShellLexer(std::string_view text) : text_(text) {}

  std::optional<Token> next() {
    argument_.clear();
    substitutes_pipe_ = false;
    while (skip(" ") || skip("\t") || skip("\\\n")) {
    }
    if (rest().starts_with('#')) at_ = std::min(text_.find('\n', at_), text_.size());
    if (rest().empty()) return std::nullopt;
    const std::size_t begin = at_;
    if (const auto token = redirection()) return token;
    for (const std::string_view op : {"||", "|&", "&&", "|", "&", ";", "(", ")", "\n"}) {
      if (rest().starts_with("((") || !skip(op)) continue;
      if (op == "\n") skip_documents();
      return Token{Token::Kind::kOperator, text_.substr(begin, op.size())};
    }
    return Token{Token::Kind::kWord, word()};
  }
  /// After the last token, returns whether a further line would be a command of its own.
  [[nodiscard]] bool is_closed() const { return !cut_off_ && documents_.empty(); }
  /// Returns the first argument that the last token expands. A line end includes its
  /// here-documents.
  [[nodiscard]] const std::string& argument() const { return argument_; }
  /// Returns whether the last token has a pipe in a command or process substitution.
  [[nodiscard]] bool substitutes_pipe() const { return substitutes_pipe_; }

 private:
  struct Document {
    std::string last_line;
    bool strips_tabs = false;
    bool expands = false;
  };

  [[nodiscard]] std::string_view rest() const { return text_.substr(at_); }
  bool skip(std::string_view what) {
    const bool found = rest().starts_with(what);
    if (found) at_ += what.size();
    return found;
  }

  bool skip_opening_quote() { return skip("$'") || skip("\""); }

  std::optional<Token> redirection() {
    const std::size_t begin = at_;
    at_ = std::min(text_.find_first_not_of("0123456789", at_), text_.size());
    for (const std::string_view op :
         {"<<<", "<<-", "<<", "&>>", "&>", ">>", ">&", "<&", ">|", "<>", "<", ">"}) {
      if (rest().starts_with("<(") || rest().starts_with(">(") || !skip(op)) continue;
      while (skip(" ") || skip("\t")) {
      }
      std::string target(word());
      const bool opens_file = !op.starts_with("<<") && !op.ends_with('&') && target != "/dev/null";
      const std::size_t quotes =
          std::erase_if(target, [](char c) { return c == '\'' || c == '"' || c == '\\'; });
      if (op == "<<" || op == "<<-") documents_.push_back({target, op == "<<-", quotes == 0});
      return Token{Token::Kind::kRedirection, text_.substr(begin, at_ - begin), opens_file};
    }
    at_ = begin;
    return std::nullopt;
  }

  void skip_documents() {
    while (!documents_.empty() && !rest().empty()) {
      std::string_view line = rest().substr(0, rest().find('\n'));
      at_ = std::min(at_ + line.size() + 1, text_.size());
      const auto& [end, strips_tabs, expands] = documents_.front();
      for (ShellLexer body(line); expands && argument_.empty() && !body.rest().empty();) {
        body.skip_part('"', 0);
        argument_ = body.argument_;
      }
      if (strips_tabs) line.remove_prefix(std::min(line.find_first_not_of('\t'), line.size()));
      if (line == end) documents_.erase(documents_.begin());
    }
  }

  std::string_view word() {
    const std::size_t begin = at_;
    if (rest().starts_with("((") && skip("(")) skip_until(')', 0);
    while (!rest().empty()) {
      if (skip("<(") || skip(">(") || skip("=(")) {
        skip_until(')', 0);
      } else if (std::string_view(" \t\n|&;()<>").find(text_[at_]) != std::string_view::npos) {
        break;
      } else {
        skip_part('\0', 0);
      }
    }
    return text_.substr(begin, at_ - begin);
  }

  /// Skips a character, or a whole quotation or substitution, within one that `closer` ends.
  void skip_part(char closer, int depth) {
    const bool nests = closer != '\'' && closer != '`';
    const bool quotes = nests && closer != '"';
    quoted_in_backticks_ = closer == '`' && quoted_in_backticks_ != rest().starts_with('\'');
    if (argument_.empty() && closer != '\'' && !quoted_in_backticks_)
      argument_ = argument_at(rest());
    if (skip("\\")) {
      cut_off_ = cut_off_ || rest().empty();
      at_ = std::min(at_ + 1, text_.size());
    } else if (quotes && skip("'")) {
      at_ = std::min(text_.find('\'', at_), text_.size() - 1) + 1;
    } else if ((quotes && skip_opening_quote()) || (nests && skip("`"))) {
      skip_until(text_[at_ - 1], depth + 1);
    } else if ((nests && skip("$(")) || (closer == ')' && skip("("))) {
      skip_until(')', depth + 1);
    } else if (nests && skip("${")) {
      skip_until('}', depth + 1);
    } else if (!skip("$$") && !skip("||") && !skip(">|")) {
      const bool in_substitution = closer == ')' || closer == '`';
      if (text_[at_] == '|' && in_substitution && !quoted_in_backticks_ && !in_arithmetic_)
        substitutes_pipe_ = true;
      ++at_;
    }
  }

  void skip_until(char closer, int depth) {
    const bool outer = in_arithmetic_;
    in_arithmetic_ = outer || (closer == ')' && rest().starts_with('('));
    while (!rest().empty() && text_[at_] != closer && depth < kShellNestingMax)
      skip_part(closer, depth);
    if (!skip({&closer, 1})) cut_off_ = true;
    in_arithmetic_ = outer;
  }

  const std::string_view text_;
  std::size_t at_ = 0;
  bool cut_off_ = false;
  std::vector<Document> documents_;  ///< These here-documents follow the current line.
  std::string argument_;
  bool quoted_in_backticks_ = false;
  bool in_arithmetic_ = false;
  bool substitutes_pipe_ = false;
};

/// Follows the nesting of compound commands.
class ShellNesting {
 public:
  [[nodiscard]] bool is_top() const { return closers_.empty(); }
  [[nodiscard]] std::size_t depth() const { return closers_.size(); }
  [[nodiscard]] bool is_sound() const { return sound_ && is_top(); }
  [[nodiscard]] bool at_command() const { return at_command_; }
  /// Returns whether `|` separates alternatives here, and is no pipe.
  [[nodiscard]] bool in_pattern() const { return is_in("]]") || (is_in("esac") && in_pattern_); }

  void accept_operator(std::string_view op) {
    if (is_in("]]")) return;
    if (is_in("esac") && in_pattern_) {
      in_pattern_ = op != ")";
    } else if (op == "(") {
      closers_.emplace_back(")");
    } else if (op == ")") {
      close(op);
    } else if (after_semicolon_ && (op == ";" || op == "&")) {
      in_pattern_ = true;
    }
    after_semicolon_ = op == ";";
    at_command_ = true;
  }

  void accept_word(std::string_view word) {
    after_semicolon_ = false;
    if (in_pattern()) {
      if (word == closers_.back()) close(word);
      return;
    }
    if (!std::exchange(at_command_, false)) return;
    if (is_one_of(word, {"}", "fi", "done", "esac"})) return close(word);
    if (word == "{") closers_.emplace_back("}");
    if (word == "[[") closers_.emplace_back("]]");
    if (word == "if") closers_.emplace_back("fi");
    if (word == "case") closers_.emplace_back("esac");
    if (is_one_of(word, {"for", "select", "while", "until"})) closers_.emplace_back("done");
    in_pattern_ = word == "case";
    at_command_ =
        is_one_of(word, {"{", "if", "then", "elif", "else", "while", "until", "do", "!", "time"});
  }

 private:
  [[nodiscard]] bool is_in(std::string_view closer) const {
    return !closers_.empty() && closers_.back() == closer;
  }
  void close(std::string_view closer) {
    sound_ = sound_ && is_in(closer);
    if (is_in(closer)) closers_.pop_back();
    in_pattern_ = false;
    at_command_ = true;
  }

  std::vector<std::string_view> closers_;
  bool at_command_ = true;
  bool in_pattern_ = false;
  bool after_semicolon_ = false;
  bool sound_ = true;
};

/// Returns whether the word comes before the name of a stage's program, and leaves its status
/// alone.
bool precedes_program(std::string_view word) {
  return word.find('=') != std::string_view::npos || word.starts_with('-') ||
         word.find_first_of("0123456789") == 0 ||
         is_one_of(word, {"command", "env", "exec", "nice", "stdbuf", "time", "timeout"});
}

std::string program_named(std::string_view word) {
  std::string name(word.substr(word.rfind('/') + 1));
  std::erase_if(name, [](char c) { return c == '\'' || c == '"' || c == '\\'; });
  return name;
}

/// Follows the simple commands, and what `set` does among them.
class ShellCommands {
 public:
  std::string first_program;
  bool pipefail = false;
  bool has_set_arguments = false;

  void accept(const ShellLexer::Token& token) {
    using Kind = ShellLexer::Token::Kind;
    if (token.kind == Kind::kOperator) program_.clear();
    if (token.kind != Kind::kWord) return;
    const std::string_view word = token.text;
    const std::string_view before = std::exchange(last_word_, word);
    if (program_ == "set") return accept_setting(before, word);
    if (!program_.empty() || precedes_program(word) ||
        is_one_of(word, {"{", "!", "if", "then", "else", "do", "eval"}))
      return;
    program_ = program_named(word);
    if (first_program.empty() && !is_one_of(program_, {"set", "cd", "export", "umask", "trap"}))
      first_program = program_;
  }

 private:
  void accept_setting(std::string_view before, std::string_view word) {
    if (before.find_first_of("-+") == 0 && before.ends_with('o')) {
      if (word == "pipefail") pipefail = before.starts_with('-');
    } else if (word == "--" || word.find_first_of("-+") != 0) {
      has_set_arguments = true;
    }
  }

  std::string program_;
  std::string_view last_word_;
};

ShellPipeline::Stage stage_of(std::span<const ShellLexer::Token> tokens, std::string_view command) {
  using Token = ShellLexer::Token;
  ShellPipeline::Stage out{std::string(tokens.front().text.begin(), tokens.back().text.end())};
  out.at = static_cast<std::size_t>(tokens.front().text.data() - command.data());
  out.redirects = std::ranges::any_of(tokens, &Token::opens_file);
  for (const Token& token : tokens) {
    if (token.kind == Token::Kind::kRedirection || precedes_program(token.text)) continue;
    out.searches = is_one_of(program_named(token.text), {"grep", "egrep", "fgrep", "zgrep", "rg"});
    out.compares = is_one_of(program_named(token.text), {"diff", "cmp", "sdiff", "zdiff", "zcmp"});
    break;
  }
  return out;
}

/// Interprets the exit statuses of a pipeline that has run.
struct StageEnds {
  std::span<const ShellPipeline::Stage> stages;
  std::span<const int> statuses;
  bool left_input = false;

  [[nodiscard]] bool may_not_have_run(std::size_t i) const {
    return stages[i].redirects && (i == 0 ? left_input : statuses[i - 1] == kBrokenPipeStatus);
  }
  [[nodiscard]] bool failed(std::size_t i) const {
    const bool lost_its_reader = statuses[i] == kBrokenPipeStatus && i + 1 != stages.size();
    const bool found_no_match = statuses[i] == 1 && stages[i].searches && !may_not_have_run(i);
    return statuses[i] != 0 && !lost_its_reader && !found_no_match;
  }
  [[nodiscard]] bool fits_in_message(std::size_t i) const {
    return stages[i].text.size() <= kQuotedStageBytesMax &&
           stages[i].text.find('\n') == std::string::npos;
  }
  [[nodiscard]] std::string name(std::size_t i) const {
    return fmt::format("stage {} of {}{}", i + 1, stages.size(),
                       fits_in_message(i) ? fmt::format(" ({})", stages[i].text) : "");
  }
  /// Adds the hint on how to allow status 1, but only for a program whose errors have another
  /// status. The suggested group would hide a SIGPIPE from failed(), so it allows that itself.
  void add_status_1_hint(std::size_t i, Hints& hints) const {
    if (statuses[i] != 1 || (!stages[i].searches && !stages[i].compares) || may_not_have_run(i))
      return;
    hints.push_back(
        fmt::format("if finding {} is no failure, write that stage as {{ {} || [ $? = 1{} ]; }}",
                    stages[i].searches ? "no match" : "a difference",
                    fits_in_message(i) ? stages[i].text : "STAGE",
                    i + 1 < stages.size() ? fmt::format(" -o $? = {}", kBrokenPipeStatus) : ""));
  }
};

}  // namespace

ShellPipeline ShellPipeline::parse(std::string_view command) {
  using Kind = ShellLexer::Token::Kind;
  ShellPipeline out;
  out.is_lone = true;
  ShellLexer lexer(command);
  ShellNesting nesting;
  std::vector<ShellLexer::Token> stage;
  ShellCommands commands;
  std::string_view separator;  // It has ended the pipeline in `out.stages`.
  bool has_pipe = false;
  bool hides_status = false;
  const auto drop_pipeline = [&] {
    if (out.stages.size() > 1 && !commands.pipefail) out.has_unchecked_pipe = true;
    out.stages.clear();
    out.is_lone = hides_status = false;
  };
  while (const auto token = lexer.next()) {
    const std::string_view op = token->kind == Kind::kOperator ? token->text : "";
    const bool is_pipe = is_one_of(op, {"|", "|&"}) && !nesting.in_pattern();
    if (nesting.is_top() && (is_pipe || is_one_of(op, {";", "\n", "&&", "||", "&"}))) {
      if (!stage.empty()) {
        out.stages.push_back(stage_of(std::exchange(stage, {}), command));
        if (!is_pipe) separator = op;
      }
    } else {
      if (!separator.empty()) {
        drop_pipeline();
        out.condition_at = has_pipe && is_one_of(separator, {"&&", "||"})
                               ? static_cast<std::size_t>(separator.data() - command.data())
                               : std::string::npos;
        separator = {};
      }
      if (nesting.is_top() && nesting.at_command() && is_one_of(token->text, {"!", "coproc"}))
        hides_status = true;
      if ((is_pipe || lexer.substitutes_pipe()) && !commands.pipefail &&
          token->text.find("pipefail") == std::string_view::npos)
        out.has_unchecked_pipe = true;
      stage.push_back(*token);
    }
    has_pipe = has_pipe || is_pipe;
    commands.accept(*token);
    if (token->kind == Kind::kOperator) nesting.accept_operator(op);
    if (token->kind == Kind::kWord) nesting.accept_word(token->text);
  }
  if (!stage.empty()) out.stages.push_back(stage_of(stage, command));
  out.first_program = commands.first_program;
  out.pipefail = commands.pipefail;
  if (!lexer.is_closed() && !commands.pipefail)
    out.has_unchecked_pipe = command.find('|') != std::string_view::npos;
  if (hides_status || separator == "&" || !lexer.is_closed() || !nesting.is_sound())
    drop_pipeline();
  return out;
}

std::string ShellPipeline::reporting(std::string command, int fd) const {
  if (is_lone) return command + fmt::format("\necho \"${{PIPESTATUS[*]}}\" >&{}", fd);
  // This runs exactly if the pipeline does, and passes $? on.
  if (condition_at != std::string::npos)
    command.insert(
        condition_at,
        fmt::format("{} (set -- \"$?\"; builtin printf + >&{}; exit \"$1\") 2>/dev/null ",
                    command.substr(condition_at, 2), fd));
  return command + fmt::format(R"(
{{ spool_ends=("$?" "${{PIPESTATUS[@]}}"); builtin echo "${{spool_ends[@]:1}}" >&{}; }} 2>/dev/null
builtin exit "$spool_ends")",
                               fd);
}

std::vector<int> ShellPipeline::statuses_in(std::string_view report) const {
  std::vector<int> out;
  if (condition_at != std::string::npos) {
    if (!report.starts_with('+')) return out;
    report.remove_prefix(1);
  }
  for (report = report.substr(0, report.find('\n')); !report.empty();)
    if (!number(take_field(report), out.emplace_back())) out.back() = status::kFailure;
  return out;
}

std::string ShellPipeline::wrapping(std::string command, int fd) const {
  if (stages.size() < 2) return {};
  for (std::size_t i = stages.size() - 1; i-- > 0;) {
    const std::string& text = stages[i].text;
    // In dash, &> ends a command. In bash, `time` applies to the whole pipeline.
    if (text.find("&>") != std::string::npos || text.starts_with("time ")) return {};
    // Setting the trap would change the status of the command before the pipeline.
    if (!is_lone && (text.find("$?") != text.npos || text.find("${?") != text.npos)) continue;
    // The subshell confines `exit`, `exec` and traps. A trap still reports under `set -e`.
    // dash can name no descriptor above 9, and the lower ones are the user's.
    command.replace(stages[i].at, text.size(),
                    fmt::format("{{ trap 'set -- $?; [ $1 = 0 ] || echo {} $1 2>/dev/null "
                                ">>/proc/self/fd/{} || :' EXIT; ( {} ); }}",
                                i, fd, text));
  }
  return command;
}

std::vector<int> ShellPipeline::wrapped_statuses_in(std::string_view report, int last) const {
  std::vector<int> out(stages.size());
  for (std::string_view line : split(report, '\n'))
    if (std::size_t i = 0; number(take_field(line), i) && i < out.size() && !number(line, out[i]))
      out[i] = status::kFailure;
  out.back() = last;
  return out;
}

void ShellPipeline::explain(std::span<const int> statuses, bool left_input, bool reports_1,
                            CommandEnd& end) const {
  // Under `set -e`, a failure ends the shell before its report.
  const std::vector<int> assumed(stages.size(), end.status);
  const StageEnds ends{stages, statuses.empty() ? std::span(assumed) : statuses, left_input};
  if (ends.statuses.size() != stages.size()) return;
  for (std::size_t i = 0; i < stages.size(); ++i) {
    if (end.status != 0 && (pipefail || i + 1 == stages.size())) {
      ends.add_status_1_hint(i, end.hints);
    } else if (!statuses.empty() && ends.failed(i) && end.ignored_failure.empty()) {
      end.has_failed_stage = true;
      if (statuses[i] == 1 && !reports_1) continue;
      end.ignored_failure = fmt::format("{} exited with status {}", ends.name(i), statuses[i]);
      if (end.status != 0) return;  // That may be why a later grep has found nothing.
      ends.add_status_1_hint(i, end.hints);
    }
  }
}

bool begins_with_pipefail(std::string_view command) {
  ShellLexer lexer(command);
  ShellCommands commands;
  for (bool at_start = true; const auto token = lexer.next();) {
    const bool separates = is_one_of(token->text, {";", "\n", "&&"});
    if (!separates &&
        (at_start ? token->text != "set" : token->kind != ShellLexer::Token::Kind::kWord))
      break;
    at_start = separates;
    commands.accept(*token);
  }
  return commands.pipefail;
}

std::string expanded_shell_argument(std::string_view command) {
  using Kind = ShellLexer::Token::Kind;
  ShellLexer lexer(command);
  ShellNesting nesting;
  ShellCommands commands;
  std::optional<std::size_t> function_depth;  // It is set within a function's definition.
  std::string_view before;
  while (const auto token = lexer.next()) {
    // Substitutions and the text of `eval` are not parsed, so they get the benefit of the doubt.
    const auto has = [&](std::string_view part) {
      return token->text.find(part) != std::string_view::npos;
    };
    if (!function_depth) {
      if (commands.has_set_arguments || has("set --")) break;
      if (!lexer.argument().empty() && !(has("$(") && (has("()") || has("set "))))
        return lexer.argument();
      commands.accept(*token);
    }
    const std::size_t depth = nesting.depth();
    if (token->kind == Kind::kOperator) nesting.accept_operator(token->text);
    if (token->kind == Kind::kWord) nesting.accept_word(token->text);
    if (before == "function" || (before == "(" && token->text == ")")) {
      function_depth = function_depth.value_or(nesting.depth());
      nesting.accept_operator("\n");  // The body begins like a command.
    } else if (nesting.depth() < depth && function_depth == nesting.depth()) {
      function_depth.reset();
    }
    before = token->text;
  }
  return {};
}

void ShellPipeline::decide_status(std::span<const int> statuses, bool left_input,
                                  const std::set<int>& preferred, CommandEnd& end) const {
  CHECK(statuses.size() == stages.size());
  std::vector<std::size_t> failed;
  const StageEnds ends{stages, statuses, left_input};
  for (std::size_t i = 0; i < stages.size(); ++i)
    if (ends.failed(i)) failed.push_back(i);
  end.status = 0;
  if (failed.empty()) return;
  const auto found =
      std::ranges::find_if(failed, [&](std::size_t i) { return preferred.contains(statuses[i]); });
  const std::size_t at = found != failed.end() ? *found : failed.front();
  end.status = statuses[at];
  if (stages.size() > 1) end.stage = ends.name(at);
  ends.add_status_1_hint(at, end.hints);
  for (const std::size_t i : failed)
    if (i != at)
      end.hints.push_back(fmt::format("stage {} exited with status {}", i + 1, statuses[i]));
}

}  // namespace spool
