#pragma once
/// Patterns for --grep, --regex, --key and --header: extended regular expressions as grep -E has
/// them, and patterns of the shell.
///
/// Both work on UTF-8, whatever the user's locale is. A text that is not UTF-8 is taken byte by
/// byte: no record gets lost for a byte in it. A NUL byte is a character as others are.
///
/// The library takes a letter behind an unknown backslash as it stands, so that \d would find the
/// letter d: that is refused here.

#include <memory>
#include <regex.h>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "format/byte_scan.h"

namespace spool {

class LinearRegex;

/// Movable; thread-safe as far as const.
class Regex {
 public:
  /// May find a part. `option` is what the message names, such as "--grep". Errc::kUsage says what
  /// is wrong.
  [[nodiscard]] static Result<Regex> compile(const std::string& text, std::string_view option,
                                             bool ignore_case = false);
  /// A few expressions that together find what the many `texts` find, and much faster.
  [[nodiscard]] static Result<std::vector<Regex>> compile_any(std::span<const std::string> texts,
                                                              std::string_view option,
                                                              bool ignore_case);
  /// Has to match all of a text.
  [[nodiscard]] static Result<Regex> compile_whole(const std::string& text,
                                                   std::string_view option);
  /// The expression that finds just this text.
  [[nodiscard]] static std::string quote(std::string_view text);
  /// A copy that shares only regcomp's tables, which are large for a long list, and rarely used.
  [[nodiscard]] Regex for_thread() const;
  [[nodiscard]] bool matches(std::string_view text) const;
  /// A text that matches any of `regexes` contains one of these literals; may be empty.
  [[nodiscard]] static LiteralSet required(std::span<const Regex> regexes);

 private:
  struct Free {
    void operator()(regex_t* regex) const {
      ::regfree(regex);
      delete regex;
    }
  };
  using Compiled = std::shared_ptr<regex_t>;
  [[nodiscard]] static Result<Compiled> compile_now(const std::string& text,
                                                    std::string_view option,
                                                    const std::string& shown, bool ignore_case);
  [[nodiscard]] static Result<Regex> compile_both(const std::string& text, std::string_view option,
                                                  const std::string& shown, bool ignore_case);
  [[nodiscard]] static std::vector<std::string> compile_words(std::span<const std::string> texts,
                                                              bool ignore_case,
                                                              std::vector<Regex>& out);

  Compiled chars_;  ///< null where bytes tell the same
  Compiled bytes_;  ///< several times faster; null where only chars_ is right
  // Each answers in place of the above, where it can.
  std::shared_ptr<const LinearRegex> linear_chars_;
  std::shared_ptr<const LinearRegex> linear_bytes_;
  LiteralSet required_;
  bool literal_ = false;       ///< the expression is nothing but alternatives of literals
  bool is_word_list_ = false;  ///< `required_` decides alone, and nothing is compiled
  bool ascii_ = false;
  char nul_ = '\x01';  ///< what a NUL byte is matched as
};

/// fnmatch(3).
[[nodiscard]] bool glob_matches(const std::string& glob, std::string_view text, int flags = 0);

}  // namespace spool
