#include "format/readers/joined_lines.h"

#include <algorithm>
#include <utility>

namespace spool {
namespace {

class JoinedLineReader final : public RecordReader {
 public:
  JoinedLineReader(std::shared_ptr<const Regex> start, std::size_t bytes_max, InputMark from,
                   bool is_first)
      : start_(std::move(start)), bytes_max_(bytes_max), lines_(from.number), is_first_(is_first) {}

  [[nodiscard]] InputMark mark() const override { return {lines_, 0}; }

  Piece next(std::string_view buffer, bool eof) override {
    if (!discarding) line = lines_ + 1;
    // A caller that flushes withholds an unfinished line, which may already have been scanned.
    at_ = std::min(at_, buffer.size());
    if (discarding && in_line_ && buffer.empty())
      return {eof ? Kind::kEnd : Kind::kNeedMore, 0, {}};
    const bool complete = find_end(buffer, eof) || eof;
    std::string_view text = buffer.substr(0, at_);
    if (text.ends_with('\n')) text.remove_suffix(1);
    Kind kind = text.size() > bytes_max_ ? Kind::kTooLarge : Kind::kRecord;
    if (discarding) kind = Kind::kSkipped;
    if (buffer.empty() && eof) kind = Kind::kEnd;
    if (!complete && (kind == Kind::kRecord || at_ == 0)) return {};
    if (kind == Kind::kRecord && std::exchange(is_first_, false) && at_ == buffer.size())
      check_matched(text);
    discarding = !complete;
    if (complete) in_line_ = true;
    lines_ += std::exchange(scanned_lines_, 0);
    return {kind, std::exchange(at_, 0), text};
  }

 private:
  /// For a record that is all of the input so far.
  void check_matched(std::string_view text) {
    const std::size_t end = text.find('\n');
    if (end != std::string_view::npos && !starts_record(*start_, text.substr(0, end)))
      guess = Diagnostic{Level::kWarning,
                         "--record-start matches no line, so all lines have become one record",
                         {"try the pattern with grep -E"}};
  }

  /// Advances `at_`. True if the next record starts there.
  bool find_end(std::string_view buffer, bool eof) {
    while (at_ < buffer.size()) {
      const std::size_t end = buffer.find('\n', at_);
      if (!in_line_) {
        const std::string_view text = buffer.substr(at_, end - at_);
        if (end == buffer.npos && !eof && text.size() < kRecordStartBytesMax) return false;
        if (starts_record(*start_, text)) return true;
      }
      in_line_ = end == buffer.npos;
      at_ = in_line_ ? buffer.size() : end + 1;
      if (!in_line_) ++scanned_lines_;
    }
    return false;
  }

  const std::shared_ptr<const Regex> start_;
  const std::size_t bytes_max_;
  std::int64_t lines_;
  bool is_first_;
  std::int64_t scanned_lines_ = 0;
  std::size_t at_ = 0;
  bool in_line_ = true;  ///< the line at `at_` is known to belong to this record
};

}  // namespace

std::unique_ptr<RecordReader> read_joined_lines(std::shared_ptr<const Regex> start,
                                                std::size_t bytes_max, InputMark from,
                                                bool is_first) {
  return std::make_unique<JoinedLineReader>(std::move(start), bytes_max, from, is_first);
}

}  // namespace spool
