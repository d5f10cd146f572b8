#pragma once
/// A POSIX extended regular expression, matched by RE2 in a time that is linear in the text. The C
/// library starts again at each position, which takes the square of that.

#include <locale.h>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

namespace re2 {
class RE2;
}

namespace spool {

/// Thread-safe.
class LinearRegex {
 public:
  /// regcomp(3) must have accepted `expression`. With a `utf8` locale, which must outlive this, the
  /// expression and the texts are valid UTF-8; with null, each byte is a character as in the C
  /// locale. The first search compiles it, because a class of all letters takes milliseconds.
  LinearRegex(std::string expression, bool ignore_case, locale_t utf8);
  ~LinearRegex();
  LinearRegex(const LinearRegex&) = delete;
  LinearRegex& operator=(const LinearRegex&) = delete;

  [[nodiscard]] std::shared_ptr<const LinearRegex> clone() const {
    return std::make_shared<LinearRegex>(expression_, ignore_case_, utf8_);
  }
  /// Whether a part of the text matches. nullopt where RE2 cannot give the expression the same
  /// meaning, as with a back-reference.
  [[nodiscard]] std::optional<bool> finds(std::string_view text) const;

 private:
  const std::string expression_;
  const bool ignore_case_;
  locale_t utf8_;
  mutable std::once_flag compiled_;
  mutable std::unique_ptr<re2::RE2> re2_;
  mutable bool exact_ = false;  ///< else it can only rule a text out
};

}  // namespace spool
