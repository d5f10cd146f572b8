#include "base/json_splitter.h"

#include <algorithm>

namespace spool {
namespace {

bool is_json_line_end(char c) {
  return c == '\n' || c == '\r';
}

bool is_json_space(char c) {
  return c == ' ' || c == '\t' || is_json_line_end(c);
}

}  // namespace

/// Updates the line number and indentation for one byte.
void JsonSplitter::track(char c) {
  if (is_json_line_end(c)) {
    if (c == '\r' || !after_cr_) ++line_;
    after_lf_ = c == '\n';
    line_start_ = true;
    indent_ = 0;
  } else if (!is_json_space(c)) {
    if (line_start_) member_line_ = c == '"';
    line_start_ = false;
  } else if (line_start_ && indent_ < kIndentMax) {
    ++indent_;
  }
  after_cr_ = c == '\r';
}

/// Returns nullopt if a piece starts at the first byte.
std::optional<JsonSplitter::Step> JsonSplitter::skip_separators(std::string_view buffer, bool eof) {
  constexpr std::string_view kMark = "\xef\xbb\xbf";  // concatenated files have several
  if (buffer.starts_with(kMark)) return Step{Kind::kSkipped, kMark.size(), {}};
  if (!eof && kMark.starts_with(buffer)) return Step{};
  std::size_t at = 0;
  for (; at < buffer.size(); track(buffer[at++])) {
    const char c = buffer[at];
    if (is_json_space(c)) continue;
    if (c == kMark.front() && at > 0) break;
    if (recovering_) {
      if (member_line_ && !line_start_) continue;
      if (indent_ > piece_indent_ || (c != '{' && c != '[' && (c != ']' || !in_array_))) continue;
      recovering_ = false;
    }
    if (in_array_) {
      if (c != ',' && c != ']') break;
      in_array_ = c == ',';
      continue;
    }
    if (c != '[' || at > 0) break;
    // A line such as "[INFO] started" does not open an array of objects.
    const std::size_t first = buffer.find_first_not_of(" \t", std::max<std::size_t>(searched_, 1));
    const bool found = first != std::string_view::npos;
    searched_ = found || eof || buffer.size() > bytes_max_ ? 0 : buffer.size();
    if (searched_ > 0) return Step{};
    if (found && buffer[first] != '{' && buffer[first] != ']' && !is_json_line_end(buffer[first]))
      break;
    in_array_ = true;
    one_per_line_ = false;
    element_ = 0;
    if (first == 1 && indent_ < kIndentMax) ++indent_;  // later elements may line up with the first
  }
  if (at > 0) return Step{Kind::kSkipped, at, {}};
  if (!buffer.empty()) return std::nullopt;
  if (!in_array_) return Step{Kind::kEnd, 0, {}};
  in_array_ = false;
  piece_line_ = line_;
  return Step{Kind::kUnclosed, 0, {}};
}

/// Advances the scan by one byte, unless the piece ends before that byte.
bool JsonSplitter::ends_before(char c) {
  Scan& s = scan_;
  if (is_json_line_end(c)) return s.depth == 0 || s.in_string;
  if (!s.nests) return false;
  if (s.in_string) {
    s.in_string = s.escaped || c != '"';
    s.escaped = !s.escaped && c == '\\';
    return false;
  }
  if (is_json_space(c)) return false;
  if (line_start_ && s.depth > 0) {
    if (indent_ <= piece_indent_) {
      if (c == '"' && !multiline_) s.unindented = true;
      const bool continues = c == '"' || c == ',' || c == '}' || c == ']';
      if (!continues && !(s.unindented && s.depth > 1)) return true;
    }
    multiline_ = true;
  }
  if (s.depth == 0 && in_array_ && (c == ',' || c == ']')) return true;
  if (s.closed) {
    if (c == '{') return true;
    s.closed = false;
    s.nests = in_array_;
    if (!s.nests) return false;
  }
  if (c == '"') s.in_string = true;
  if (c == '{' || c == '[') ++s.depth;
  if ((c == '}' || c == ']') && s.depth > 0) s.closed = --s.depth == 0;
  return false;
}

bool JsonSplitter::find_end(std::string_view buffer) {
  const auto special = [](char c) { return c == '"' || c == '\\' || is_json_line_end(c); };
  while (scan_.at < buffer.size()) {
    if (ends_before(buffer[scan_.at])) return true;
    track(buffer[scan_.at++]);
    if (!scan_.in_string || scan_.escaped) continue;
    const std::string_view rest = buffer.substr(scan_.at);
    scan_.at += static_cast<std::size_t>(std::ranges::find_if(rest, special) - rest.begin());
  }
  return false;
}

JsonSplitter::Step JsonSplitter::next(std::string_view buffer, bool eof) {
  if (!scan_.active) {
    const bool object = buffer.starts_with('{');
    if (!object || recovering_)
      if (const auto step = skip_separators(buffer, eof)) return *step;
    piece_line_ = line_;
    const bool stray_member = buffer.front() == '"' && !in_array_ && indent_ > piece_indent_;
    if (!stray_member) piece_indent_ = indent_;
    if (object && one_per_line_ && line_start_ && after_lf_) {
      const std::size_t end = buffer.find('\n', searched_);
      const bool wait = end == std::string_view::npos && !eof && buffer.size() <= bytes_max_;
      searched_ = wait ? buffer.size() : 0;
      if (wait) return {};
      if (end <= bytes_max_) {
        guessed_ = true;
        after_cr_ = false;
        track('\n');
        return {Kind::kPiece, end + 1, buffer.substr(0, end)};
      }
    }
    scan_start_ = state();
    guessed_ = one_per_line_ = false;
    multiline_ = stray_member;
    scan_.active = true;
    scan_.nests = object || in_array_;
    ++element_;
  }
  const bool ended = find_end(buffer) || eof;
  Step step{Kind::kPiece, scan_.at, buffer.substr(0, scan_.at)};
  if (scan_.oversized || scan_.at > bytes_max_) {
    step.kind = scan_.oversized ? Kind::kSkipped : Kind::kTooLarge;
    scan_.oversized = true;
    scan_.at = 0;
  }
  if (!ended) return scan_.oversized && step.consumed > 0 ? step : Step{};
  damaged_ = multiline_ && !scan_.closed;
  recovering_ = damaged_ && scan_.oversized;
  one_per_line_ = scan_.closed && !multiline_ && !in_array_;
  for (const char c : {'\r', '\n'})
    if (buffer.substr(step.consumed).starts_with(c)) track(buffer[step.consumed++]);
  scan_ = {};
  return step;
}

JsonSplitter::State JsonSplitter::state() const {
  if (scan_.active) return scan_start_;
  std::int64_t flags = element() << 20 | static_cast<std::int64_t>(piece_indent_ << 10 | indent_);
  for (const bool flag :
       {recovering_, one_per_line_, in_array_, member_line_, after_lf_, !line_start_, after_cr_})
    flags = flags << 1 | (flag ? 1 : 0);
  return {line_ - 1, flags};
}

void JsonSplitter::restore(State state) {
  piece_line_ = line_ = state.lines + 1;
  for (bool* const flag : {&after_cr_, &line_start_, &after_lf_, &member_line_, &in_array_,
                           &one_per_line_, &recovering_}) {
    *flag = (state.flags & 1) != 0;
    state.flags >>= 1;
  }
  line_start_ = !line_start_;
  indent_ = static_cast<std::size_t>(state.flags) & kIndentMax;
  piece_indent_ = static_cast<std::size_t>(state.flags >> 10) & kIndentMax;
  element_ = state.flags >> 20;
}

bool JsonSplitter::retry() {
  if (!guessed_) {
    recovering_ = damaged_;
    return false;
  }
  line_ = piece_line_;
  indent_ = piece_indent_;
  one_per_line_ = false;
  return true;
}

}  // namespace spool
