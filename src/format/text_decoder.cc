#include "format/text_decoder.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <iconv.h>
#include <strings.h>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "format/escapes.h"
#include "format/readers/record_reader.h"
#include "format/utf8.h"

namespace spool {
namespace {

using std::string_view_literals::operator""sv;

constexpr auto kUtf32Marks = std::to_array({"\xff\xfe\0\0"sv, "\0\0\xfe\xff"sv});
/// A longer line is judged by this much of it.
constexpr std::size_t kJudgedLineBytes = 4096;

bool is_not_ascii(char c) {
  return static_cast<unsigned char>(c) >= 0x80;
}

bool names_utf8(const std::string& encoding) {
  return ::strcasecmp(encoding.c_str(), "UTF-8") == 0 ||
         ::strcasecmp(encoding.c_str(), "UTF8") == 0;
}

}  // namespace

class TextDecoder::Iconv {
 public:
  Iconv(const std::string& from, const std::string& to)
      : handle_(::iconv_open(to.c_str(), from.c_str())) {}
  ~Iconv() {
    if (is_open()) ::iconv_close(handle_);
  }
  Iconv(const Iconv&) = delete;
  Iconv& operator=(const Iconv&) = delete;

  [[nodiscard]] bool is_open() const { return reinterpret_cast<std::intptr_t>(handle_) != -1; }

  /// Removes what it converts from `in`, and leaves an incomplete character there unless `eof`.
  /// Copies each byte that it cannot convert, and returns false if there was one.
  bool convert(std::string_view& in, Buffer& out, bool eof) {
    constexpr std::size_t kGrowth = 4;
    constexpr std::size_t kSpare = 64;
    bool converted = true;
    while (!in.empty()) {
      char* from = const_cast<char*>(in.data());  // NOLINT: iconv does not write to it
      std::size_t left = in.size();
      const int problem = run(&from, &left, out, std::min(left, kPieceBytes) * kGrowth + kSpare);
      in = {from, left};
      if (problem == EINVAL && !eof) return converted;
      if (problem != EINVAL && problem != EILSEQ) continue;
      out.append(as_bytes(in.substr(0, 1)));
      in.remove_prefix(1);
      converted = false;
    }
    if (eof) (void)run(nullptr, nullptr, out, kSpare);  // a letter may wait for an accent
    return converted;
  }

 private:
  static constexpr std::size_t kPieceBytes = std::size_t{64} << 10;

  /// Returns errno, or 0.
  int run(char** from, std::size_t* left, Buffer& out, std::size_t room) {
    out.make_room(room);
    char* to = reinterpret_cast<char*>(out.end());
    const bool failed = ::iconv(handle_, from, left, &to, &room) == SIZE_MAX;
    out.set_end(reinterpret_cast<std::byte*>(to));
    return failed ? errno : 0;
  }

  const iconv_t handle_;
};

Result<void> TextDecoder::check_encoding(const std::string& name) {
  // An empty name would be the locale's encoding, and //IGNORE would drop text.
  if (!name.empty() && name.find('/') == std::string::npos && Iconv(name, "UTF-8").is_open())
    return {};
  return fail(Errc::kUsage, fmt::format("--encoding takes a name that 'iconv -l' lists, such as "
                                        "WINDOWS-1252, not {}",
                                        in_quotes(name)));
}

bool TextDecoder::converts(const Options& options, std::string_view start) {
  if (!options.encoding.empty()) return true;
  if (options.utf16 != Utf16::kByMarkOrZeros)
    return options.utf16 == Utf16::kByMark && JsonTranscoder::has_mark(start);
  Buffer text;
  text.append(as_bytes(start));
  JsonTranscoder().convert(text, 0, false);
  return text.text() != start;
}

TextDecoder::TextDecoder(Options options)
    : encoding_(std::move(options.encoding)),
      stage_(!encoding_.empty()               ? Stage::kAwaitingMark
             : options.utf16 == Utf16::kNever ? Stage::kUnchanged
                                              : Stage::kUtf16),
      utf16_(!encoding_.empty() || options.utf16 == Utf16::kByMark) {}

TextDecoder::~TextDecoder() = default;
TextDecoder::TextDecoder(TextDecoder&&) noexcept = default;
TextDecoder& TextDecoder::operator=(TextDecoder&&) noexcept = default;

/// Stays in Stage::kAwaitingMark while `held_` is the beginning of a byte order mark.
void TextDecoder::choose_stage(bool eof) {
  const auto may_become = [&](std::string_view mark) {
    return !eof && held_.size() < mark.size() && mark.starts_with(held_);
  };
  if (std::ranges::any_of(kUtf32Marks, may_become) || may_become(kUtf8Bom) ||
      may_become("\xfe\xff"))
    return;
  if (std::ranges::count(kUtf32Marks, std::string_view(held_).substr(0, 4)) > 0) {
    encoding_ = "UTF-32";
  } else if (JsonTranscoder::has_mark(held_)) {
    stage_ = Stage::kUtf16;
    return;
  } else if (held_.starts_with(kUtf8Bom) || names_utf8(encoding_)) {
    if (held_.starts_with(kUtf8Bom)) held_.erase(0, kUtf8Bom.size());
    stage_ = Stage::kUnchanged;
    return;
  }
  iconv_ = std::make_unique<Iconv>(encoding_, "UTF-8");
  CHECK(iconv_->is_open());
  stage_ = Stage::kIconv;
}

void TextDecoder::convert(Buffer& buffer, std::size_t start, bool eof) {
  if (stage_ == Stage::kAwaitingMark) {
    held_ += buffer.text().substr(start);
    buffer.resize(start);
    choose_stage(eof);
    if (stage_ != Stage::kAwaitingMark) buffer.append(as_bytes(std::exchange(held_, {})));
  }
  if (stage_ == Stage::kUtf16) utf16_.convert(buffer, start, eof);
  if (stage_ != Stage::kIconv) return;
  look_for_utf8(buffer.text().substr(start), eof);
  held_ += buffer.text().substr(start);
  buffer.resize(start);
  convert_held(buffer, eof);
}

void TextDecoder::convert_held(Buffer& out, bool eof) {
  std::string_view rest = held_;
  if (!iconv_->convert(rest, out, eof) && problem_ == Problem::kNone)
    problem_ = Problem::kUnconvertible;
  held_.erase(0, held_.size() - rest.size());
}

/// Text in another encoding is rarely valid UTF-8 for a whole line.
void TextDecoder::look_for_utf8(std::string_view text, bool eof) {
  while (problem_ == Problem::kNone && (!text.empty() || (eof && !line_.empty()))) {
    if (line_.empty())
      text.remove_prefix(
          static_cast<std::size_t>(std::ranges::find_if(text, is_not_ascii) - text.begin()));
    const std::size_t end = text.find('\n');
    line_ += text.substr(0, std::min(end, kJudgedLineBytes - line_.size()));
    if (end == std::string_view::npos && !eof) return;
    text.remove_prefix(std::min(end, text.size()));
    // The limit may have cut a character.
    if (line_.size() == kJudgedLineBytes)
      while (!line_.empty() && is_not_ascii(line_.back()))
        line_.pop_back();
    if (!line_.empty() && is_utf8(line_)) problem_ = Problem::kLooksLikeUtf8;
    line_.clear();
  }
}

std::size_t TextDecoder::input_bytes(std::string_view tail) const {
  if (stage_ == Stage::kUtf16) return utf16_.input_bytes(tail);
  if (stage_ != Stage::kIconv) return tail.size() + held_.size();
  Buffer input;
  Iconv back("UTF-8", encoding_);
  std::string_view first = "\n";  // after which any byte order mark is written
  (void)back.convert(first, input, false);
  input.clear();
  (void)back.convert(tail, input, true);
  return input.size() + held_.size();
}

std::string TextDecoder::doubt() const {
  if (utf16_.replaced()) return "has invalid UTF-16, which becomes NUL bytes";
  if (problem_ == Problem::kLooksLikeUtf8)
    return fmt::format("has text that is valid UTF-8, but is converted from {} as --encoding says",
                       encoding_);
  if (problem_ == Problem::kUnconvertible)
    return fmt::format("has bytes that are not {}, which are left as they are", encoding_);
  return {};
}

}  // namespace spool
