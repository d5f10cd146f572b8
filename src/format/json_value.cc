#include "format/json_value.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <cstdlib>
#include <limits>
#include <new>

#include <fmt/format.h>

#include "format/json_check.h"
#include "format/values.h"

namespace spool {
namespace {

std::string replace_json_numbers(std::string_view text, std::string (*replace)(std::string_view)) {
  std::string out;
  while (!text.empty()) {
    const bool number = text[0] == '-' || is_digit(text[0]);
    const std::size_t size = number           ? text.find_first_not_of("0123456789+-.eE")
                             : text[0] == '"' ? json_string_end(text, 0)
                                              : 1;
    const std::string_view token = text.substr(0, size);
    if (number)
      out += replace(token);
    else
      out += token;
    text.remove_prefix(token.size());
  }
  return out;
}

/// Keeps a 64-bit integer, and spells any other number as the nearest finite double.
std::string representable_json_number(std::string_view number) {
  const auto fits = [&](auto integer) {
    const auto [end, problem] = std::from_chars(number.begin(), number.end(), integer);
    return problem == std::errc() && end == number.end();
  };
  std::string text(number);
  if (number != "-0" && (fits(std::int64_t{}) || fits(std::uint64_t{}))) return text;
  constexpr double kLargest = std::numeric_limits<double>::max();
  return fmt::format("{:.16e}",
                     std::clamp(std::strtod(text.c_str(), nullptr), -kLargest, kLargest));
}

}  // namespace

const JsonElement* JsonDocument::parse(std::string_view text) {
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  if (text == std::string_view(padded_.data(), size_)) return valid_ ? &root_ : nullptr;
  size_ = text.size();
  // Release the memory that an unusually large value needed.
  if (padded_.size() > (std::size_t{1} << 20) && size_ < padded_.size() / 8) {
    parser_ = simdjson::dom::parser();
    std::string().swap(padded_);
  }
  if (padded_.size() < size_ + simdjson::SIMDJSON_PADDING)
    padded_.resize(size_ + simdjson::SIMDJSON_PADDING);
  text.copy(padded_.data(), size_);
  padded_[size_] = ' ';
  auto error = parser_.parse(padded_.data(), size_, false).get(root_);
  // simdjson rejects valid numbers that are too large for its types.
  if (error != simdjson::SUCCESS && !json_error_position(text))
    error = parser_.parse(replace_json_numbers(text, representable_json_number)).get(root_);
  // A group would commit the record if it were merely reported as invalid.
  if (error == simdjson::MEMALLOC) throw std::bad_alloc();
  valid_ = error == simdjson::SUCCESS;
  return valid_ ? &root_ : nullptr;
}

namespace {

bool may_have_negative_zero(std::string_view text) {
  for (auto at = text.find("-0"); at != std::string_view::npos; at = text.find("-0", at + 2))
    if (text.substr(at + 2, 1).find_first_not_of(",]} \t\r\n") == std::string_view::npos)
      return true;
  return false;
}

}  // namespace

std::optional<std::string> respell_negative_zero(std::string_view text) {
  if (!may_have_negative_zero(text)) return std::nullopt;
  return replace_json_numbers(text, representable_json_number);
}

}  // namespace spool
