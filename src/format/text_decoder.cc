#include "format/text_decoder.h"

#include <algorithm>
#include <array>
#include <bit>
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

/// The bytes at the end of `text` that begin a character of UTF-8, and do not complete it.
std::size_t unfinished_utf8_bytes(std::string_view text) {
  for (std::size_t n = 1; n <= std::min<std::size_t>(text.size(), 3); ++n) {
    const int length = std::countl_one(static_cast<unsigned char>(text[text.size() - n]));
    if (length != 1) return std::cmp_greater(length, n) ? n : 0;
  }
  return 0;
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

  /// Before any input: finds the size of a code unit. That also fixes the byte order.
  void measure_unit() {
    for (const std::string_view zeros : {"\0"sv, "\0\0"sv, "\0\0\0\0"sv}) {
      Buffer out;
      if (std::string_view in = zeros; run(in, out) == EINVAL) continue;
      unit_ = zeros.size();
      break;
    }
  }
  [[nodiscard]] bool is_wide() const { return unit_ > 1; }

  /// How far the meaning of a character depends on earlier ones.
  enum class Context : std::uint8_t { kNone, kLine, kText };
  [[nodiscard]] Context context(const std::string& encoding) {
    if (is_wide()) return Context::kNone;
    if (context_) return *context_;
    context_ = Context::kNone;
    Iconv probe(encoding, "UTF-8");
    Buffer out;
    for (int byte = 0; byte <= UINT8_MAX && context_ == Context::kNone; ++byte) {
      const char c = static_cast<char>(byte);
      std::string_view in(&c, 1);
      out.clear();
      const int problem = probe.run(in, out);
      // A control byte without a result shifts the character set, and a letter waits for an accent.
      if (out.empty() && byte < ' ' && problem != EILSEQ) context_ = Context::kText;
      if (out.empty() && byte >= ' ' && problem == 0) context_ = Context::kLine;
    }
    return *context_;
  }

  /// Removes what it converts from `in`, and leaves an incomplete character there unless `eof`.
  /// Returns false if there was a bad code unit. A byte is then copied, and a wider one becomes
  /// NUL.
  bool convert(std::string_view& in, Buffer& out, bool eof) {
    bool converted = true;
    std::size_t line = 0;  // the bytes up to the end of a line with a bad character, if known
    while (!in.empty()) {
      if (in_bad_line_ && line == 0) line = std::min(in.find('\n'), in.size() - 1) + 1;
      std::string_view part = in_bad_line_ ? in.substr(0, line) : in;
      const bool ends_bad_line = in_bad_line_ && part.ends_with('\n');
      const std::size_t before = part.size();
      const int problem = run(part, out);
      const bool waits = problem == EINVAL && !eof && !ends_bad_line;
      if (problem == EILSEQ || (problem == EINVAL && !waits)) {
        out.append(as_bytes(is_wide() ? "\0"sv : part.substr(0, 1)));
        part.remove_prefix(std::min(unit_, part.size()));
        converted = false;
        in_bad_line_ = !is_wide();
      }
      in.remove_prefix(before - part.size());
      line -= std::min(line, before - part.size());
      if (waits) return converted;
      // The line may lack the sequence that shifts back to ASCII.
      if (ends_bad_line && part.empty()) reset(out);
    }
    if (eof) reset(out);  // a letter may wait for an accent
    return converted;
  }

 private:
  static constexpr std::size_t kPieceBytes = std::size_t{64} << 10;
  static constexpr std::size_t kGrowth = 4;
  static constexpr std::size_t kSpare = 64;

  void reset(Buffer& out) {
    (void)run(nullptr, nullptr, out, kSpare);
    in_bad_line_ = false;
  }

  int run(std::string_view& in, Buffer& out) {
    char* from = const_cast<char*>(in.data());  // NOLINT: iconv does not write to it
    std::size_t left = in.size();
    const int problem = run(&from, &left, out, std::min(left, kPieceBytes) * kGrowth + kSpare);
    in = {from, left};
    return problem;
  }

  /// Returns errno, or 0.
  int run(char** from, std::size_t* left, Buffer& out, std::size_t room) {
    out.make_room(room);
    char* to = reinterpret_cast<char*>(out.end());
    const bool failed = ::iconv(handle_, from, left, &to, &room) == SIZE_MAX;
    out.set_end(reinterpret_cast<std::byte*>(to));
    return failed ? errno : 0;
  }

  const iconv_t handle_;
  std::size_t unit_ = 1;
  std::optional<Context> context_;
  bool in_bad_line_ = false;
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

TextDecoder::TextDecoder(Options options) {
  state_.encoding = std::move(options.encoding);
  state_.stage = !state_.encoding.empty()         ? Stage::kAwaitingMark
                 : options.utf16 == Utf16::kNever ? Stage::kUnchanged
                                                  : Stage::kUtf16;
  state_.utf16 = JsonTranscoder(!state_.encoding.empty() || options.utf16 == Utf16::kByMark);
}

TextDecoder::TextDecoder(State state) : state_(std::move(state)) {
  if (state_.stage == Stage::kIconv) open_iconv();
}

TextDecoder::~TextDecoder() = default;
TextDecoder::TextDecoder(TextDecoder&&) noexcept = default;
TextDecoder& TextDecoder::operator=(TextDecoder&&) noexcept = default;

/// Stays in Stage::kAwaitingMark while `state_.held` is the beginning of a byte order mark.
void TextDecoder::choose_stage(bool eof) {
  const auto may_become = [&](std::string_view mark) {
    return !eof && state_.held.size() < mark.size() && mark.starts_with(state_.held);
  };
  if (std::ranges::any_of(kUtf32Marks, may_become) || may_become(kUtf8Bom) ||
      may_become("\xfe\xff"))
    return;
  if (std::ranges::count(kUtf32Marks, std::string_view(state_.held).substr(0, 4)) > 0) {
    state_.encoding = state_.held.starts_with('\0') ? "UTF-32BE" : "UTF-32LE";
    state_.held.erase(0, 4);
  } else if (JsonTranscoder::has_mark(state_.held)) {
    state_.stage = Stage::kUtf16;
    return;
  } else if (state_.held.starts_with(kUtf8Bom) || names_utf8(state_.encoding)) {
    if (state_.held.starts_with(kUtf8Bom)) state_.held.erase(0, kUtf8Bom.size());
    state_.stage = Stage::kUnchanged;
    return;
  }
  open_iconv();
}

void TextDecoder::open_iconv() {
  iconv_ = std::make_unique<Iconv>(state_.encoding, "UTF-8");
  CHECK(iconv_->is_open());
  iconv_->measure_unit();
  state_.stage = Stage::kIconv;
}

std::optional<TextDecoder::State> TextDecoder::state() const {
  using Context = Iconv::Context;
  const Context context = iconv_ ? iconv_->context(state_.encoding) : Context::kNone;
  if (context == Context::kText || (context == Context::kLine && !state_.at_line_start))
    return std::nullopt;
  return state_;
}

void TextDecoder::convert(Buffer& buffer, std::size_t start, bool eof) {
  if (state_.stage == Stage::kAwaitingMark) {
    state_.held += buffer.text().substr(start);
    buffer.resize(start);
    choose_stage(eof);
    if (state_.stage != Stage::kAwaitingMark)
      buffer.append(as_bytes(std::exchange(state_.held, {})));
  }
  if (state_.stage == Stage::kUtf16) state_.utf16.convert(buffer, start, eof);
  if (state_.utf16.replaced() && buffer.text().find('\0', start) != std::string_view::npos)
    state_.has_bad_character = true;
  if (state_.stage != Stage::kIconv) return;
  if (buffer.size() > start) state_.at_line_start = buffer.text().ends_with('\n');
  look_for_utf8(buffer.text().substr(start), eof);
  state_.held += buffer.text().substr(start);
  buffer.resize(start);
  convert_held(buffer, eof);
}

void TextDecoder::convert_held(Buffer& out, bool eof) {
  std::string_view rest = state_.held;
  if (!iconv_->convert(rest, out, eof)) state_.has_bad_character = true;
  state_.held.erase(0, state_.held.size() - rest.size());
}

void TextDecoder::look_for_utf8(std::string_view text, bool eof) {
  if (!state_.may_be_utf8) return;
  std::string joined;
  if (!state_.unchecked.empty()) text = joined = state_.unchecked + std::string(text);
  state_.unchecked = text.substr(text.size() - (eof ? 0 : unfinished_utf8_bytes(text)));
  text.remove_suffix(state_.unchecked.size());
  // In UTF-16 and UTF-32, a line end has zero bytes.
  const bool wide = iconv_->is_wide();
  state_.may_be_utf8 = is_utf8(text) && !(wide && text.find('\0') != text.npos);
  if (wide ? text.find('\n') != text.npos : !is_ascii(text)) state_.differs_from_utf8 = true;
}

std::size_t TextDecoder::input_bytes(std::string_view tail) const {
  if (state_.stage == Stage::kUtf16) return state_.utf16.input_bytes(tail);
  if (state_.stage != Stage::kIconv) return tail.size() + state_.held.size();
  Buffer input;
  Iconv back("UTF-8", state_.encoding);
  std::string_view first = "\n";  // after which any byte order mark is written
  (void)back.convert(first, input, false);
  input.clear();
  (void)back.convert(tail, input, true);
  return input.size() + state_.held.size();
}

std::string TextDecoder::doubt() const {
  if (looks_like_utf8())
    return fmt::format("has text that is valid UTF-8, but is converted from {} as --encoding says",
                       state_.encoding);
  if (!has_bad_character()) return {};
  if (!iconv_ || iconv_->is_wide())
    return fmt::format("has invalid {}, which becomes NUL bytes",
                       iconv_ ? state_.encoding : "UTF-16");
  return fmt::format("has bytes that are not {}, which are left as they are", state_.encoding);
}

}  // namespace spool
