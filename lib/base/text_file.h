#pragma once
/// Lines and numbers of the text files of a directory.

#include <charconv>
#include <string_view>
#include <system_error>

namespace spool {

/// Takes the first field and its separator off `text`.
[[nodiscard]] inline std::string_view take_field(std::string_view& text, char separator = ' ') {
  const std::size_t end = text.find(separator);
  const std::string_view field = text.substr(0, end);
  text = end == std::string_view::npos ? std::string_view() : text.substr(end + 1);
  return field;
}

/// Takes the first line off `text`, without its end.
[[nodiscard]] inline std::string_view next_line(std::string_view& text) {
  return take_field(text, '\n');
}

/// True when all of `text` is a decimal number that fits `out`; no plus, no blanks.
template <class T>
[[nodiscard]] bool number(std::string_view text, T& out) {
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), out);
  return problem == std::errc() && end == text.data() + text.size();
}

}  // namespace spool
