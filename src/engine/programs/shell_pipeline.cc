#include "engine/programs/shell_pipeline.h"

#include <algorithm>
#include <csignal>
#include <map>
#include <optional>
#include <span>

#include <fmt/format.h>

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
      const std::size_t quotes =
          std::erase_if(target, [](char c) { return c == '\'' || c == '"' || c == '\\'; });
      if (op == "<<" || op == "<<-") documents_.push_back({target, op == "<<-", quotes == 0});
      return Token{Token::Kind::kRedirection, text_.substr(begin, at_ - begin)};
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
  bool has_program = false;
  for (const Token& token : tokens) {
    const bool redirects = token.kind == Token::Kind::kRedirection;
    if (has_program || token.text != "exec")
      (redirects ? out.redirections : out.words).append(token.text) += ' ';
    if (has_program || redirects || precedes_program(token.text)) continue;
    has_program = true;
    out.searches = is_one_of(program_named(token.text), {"grep", "egrep", "fgrep", "zgrep", "rg"});
    out.compares = is_one_of(program_named(token.text), {"diff", "cmp", "sdiff", "zdiff", "zcmp"});
  }
  return out;
}

bool fits_in_message(const ShellPipeline::Stage& stage) {
  return stage.text.size() <= kQuotedStageBytesMax && stage.text.find('\n') == std::string::npos;
}

std::string stage_name(const ShellPipeline::Stage& stage) {
  return fmt::format("stage {} of {}{}", stage.number, stage.of,
                     fits_in_message(stage) ? fmt::format(" ({})", stage.text) : "");
}

/// Returns the hint on how to allow status 1 of a grep or diff. With pipefail, a stage that another
/// one follows must allow SIGPIPE too.
std::string status_1_hint(const ShellPipeline::Stage& stage) {
  return fmt::format("if finding {} is no failure, write that stage as {{ {} || [ $? = 1{} ]; }}",
                     stage.searches ? "no match" : "a difference",
                     fits_in_message(stage) ? stage.text : "STAGE",
                     stage.ends_pipeline() ? "" : fmt::format(" -o $? = {}", kBrokenPipeStatus));
}

/// Returns whether the stage is a grep or diff whose status 1 counts as success. Before an &&, that
/// status keeps the rest of the command from running, so it must not.
bool pardons_status_1(const ShellPipeline& list, const ShellPipeline::Stage& stage,
                      ShellPipeline::Option option) {
  const bool is_final = list.ends_command && &stage == &list.stages.back();
  return (stage.searches || stage.compares) && !list.pipefail &&
         (!stage.ends_pipeline() || (is_final && option == ShellPipeline::Option::kPipe));
}

/// Returns the stage with status 0 in place of its program's 1. bash also has status 1 if it cannot
/// open a file, or expand a word such as ${UNSET:?}. Both end the subshell before that test.
std::string pardoned(const ShellPipeline::Stage& stage) {
  return fmt::format("( {}|| exit $(($? == 1 ? 0 : $?)) ) {}", stage.words, stage.redirections);
}

/// Returns a stage that runs `body`, and appends "INDEX STATUS" to the report if that fails. A trap
/// does that even under `set -e`. `body` must confine `exit`, `exec` and traps to a subshell.
std::string with_failure_report(std::string_view body, bool reads_status, std::size_t index,
                                std::string_view to_report) {
  const std::string trap = fmt::format(
      "trap 'set -- $?; [ $1 = 0 ] || [ $1 = {} ] || echo {} $1 2>/dev/null {} || :' EXIT",
      kBrokenPipeStatus, index, to_report);
  if (!reads_status) return fmt::format("{{ {}; {}; }}", trap, body);
  // Setting the trap changes $?, so it is restored.
  return fmt::format("{{ spool_status=$?; {}; (exit $spool_status) && :; {}; }}", trap, body);
}

}  // namespace

ShellPipeline ShellPipeline::parse(std::string_view command) {
  using Kind = ShellLexer::Token::Kind;
  ShellPipeline out;
  out.is_lone = true;
  ShellLexer lexer(command);
  ShellNesting nesting;
  ShellCommands commands;
  std::vector<ShellLexer::Token> stage;
  std::vector<Stage> pipeline;
  std::string_view separator;  // It has ended `pipeline`.
  bool hides_status = false;
  const auto leave_unchecked = [&](std::vector<Stage>& stages) {
    if (!commands.pipefail && !std::ranges::all_of(stages, &Stage::ends_pipeline))
      out.has_unchecked_pipe = true;
    stages.clear();
  };
  const auto end_pipeline = [&] {
    for (std::size_t i = 0; i < pipeline.size(); ++i) {
      pipeline[i].number = i + 1;
      pipeline[i].of = pipeline.size();
    }
    if (std::exchange(hides_status, false)) leave_unchecked(pipeline);
    out.ends_command = !pipeline.empty();
    std::ranges::move(std::exchange(pipeline, {}), std::back_inserter(out.stages));
  };
  while (const auto token = lexer.next()) {
    const std::string_view op = token->kind == Kind::kOperator ? token->text : "";
    const bool is_pipe = is_one_of(op, {"|", "|&"}) && !nesting.in_pattern();
    if (nesting.is_top() && (is_pipe || is_one_of(op, {";", "\n", "&&", "||", "&"}))) {
      if (!stage.empty()) {
        pipeline.push_back(stage_of(std::exchange(stage, {}), command));
        if (!is_pipe) separator = op;
      }
    } else {
      if (!separator.empty()) {
        end_pipeline();
        if (std::exchange(separator, {}) != "&&") leave_unchecked(out.stages);
        out.is_lone = false;
      }
      if (nesting.is_top() && nesting.at_command() && is_one_of(token->text, {"!", "coproc"}))
        hides_status = true;
      if ((is_pipe || lexer.substitutes_pipe()) && !commands.pipefail &&
          token->text.find("pipefail") == std::string_view::npos)
        out.has_unchecked_pipe = true;
      stage.push_back(*token);
    }
    commands.accept(*token);
    if (token->kind == Kind::kOperator) nesting.accept_operator(op);
    if (token->kind == Kind::kWord) nesting.accept_word(token->text);
  }
  if (!stage.empty()) pipeline.push_back(stage_of(stage, command));
  end_pipeline();
  out.first_program = commands.first_program;
  out.pipefail = commands.pipefail;
  if (!lexer.is_closed() && !commands.pipefail)
    out.has_unchecked_pipe = command.find('|') != std::string_view::npos;
  if (separator == "&" || !lexer.is_closed() || !nesting.is_sound()) leave_unchecked(out.stages);
  return out;
}

std::string ShellPipeline::reporting(std::string command, Option option, int fd) const {
  // dash can name no descriptor above 9, and the lower ones are the user's.
  const std::string file = fmt::format("/proc/self/fd/{}", fd);
  const std::string to_report = option == Option::kPipe ? fmt::format(">&{}", fd) : ">>" + file;
  // This keeps `a | gzip >t && mv t f` from publishing the output of a failed `a`.
  const std::string stop_after_failure = fmt::format(
      " && {{ [ ! -s {0} ] || {{ read -r spool_status <{0}; exit \"${{spool_status#* }}\"; }}; }}",
      file);
  const bool checks_by_itself = command.find("PIPESTATUS") != std::string::npos;
  for (std::size_t i = stages.size(); i-- > 0;) {
    const Stage& stage = stages[i];
    const auto has = [&](std::string_view part) {
      return stage.text.find(part) != stage.text.npos;
    };
    const bool pardons = pardons_status_1(*this, stage, option);
    std::string text = pardons ? pardoned(stage) : stage.text;
    if (stage.ends_pipeline()) {
      const bool ends_command_too = ends_command && i + 1 == stages.size();
      if (stage.of > 1 && !ends_command_too && !checks_by_itself) text += stop_after_failure;
    } else if (option == Option::kExec && has("&>")) {
      continue;  // In dash, &> ends a command.
    } else {
      text = with_failure_report(pardons ? text : fmt::format("( {} )", text),
                                 has("$?") || has("${?"), i, to_report);
    }
    command.replace(stage.at, stage.text.size(), text);
  }
  return command;
}

void ShellPipeline::decide_status(std::string_view report, int shell_status, Option option,
                                  const std::set<int>& preferred, CommandEnd& end) const {
  // These are the failed stages by their index. `stages.size()` stands for the shell.
  std::map<std::size_t, int> failures;
  for (std::string_view line : split(report, '\n')) {
    std::size_t index = 0;
    if (int code = 0; number(take_field(line), index) && index < stages.size())
      failures[index] = number(line, code) && code != 0 ? code : status::kFailure;
  }
  const auto has_shell_status = [&](const auto& failure) { return failure.second == shell_status; };
  if (shell_status != 0 && std::ranges::none_of(failures, has_shell_status)) {
    const bool names_last_stage = option == Option::kPipe && is_lone && stages.size() > 1;
    failures[stages.size() - (names_last_stage ? 1 : 0)] = shell_status;
  }
  end.status = 0;
  if (failures.empty()) return;
  auto chosen =
      std::ranges::find_if(failures, [&](const auto& f) { return preferred.contains(f.second); });
  if (chosen == failures.end() && option == Option::kExec)
    chosen = std::ranges::find_if(failures, has_shell_status);
  if (chosen == failures.end()) chosen = failures.begin();
  end.status = chosen->second;
  const bool is_shell = chosen->first == stages.size();
  if (!is_shell) end.stage = stage_name(stages[chosen->first]);
  for (std::size_t i = 0; i < stages.size(); ++i) {
    const Stage& stage = stages[i];
    const bool is_suspect = is_shell ? stage.ends_pipeline() : i == chosen->first;
    if (end.status == 1 && is_suspect && (stage.searches || stage.compares) &&
        !pardons_status_1(*this, stage, option))
      end.hints.push_back(status_1_hint(stage));
    if (i != chosen->first && failures.contains(i))
      end.hints.push_back(
          fmt::format("stage {} exited with status {}", stage.number, failures.at(i)));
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

}  // namespace spool
