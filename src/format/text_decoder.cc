#include "format/text_decoder.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <iconv.h>
#include <utility>

#include <fmt/format.h>

#include "format/escapes.h"
#include "format/readers/record_reader.h"

namespace spool {
namespace {

using std::string_view_literals::operator""sv;

struct ByteOrderMark {
  std::string_view bytes;
  std::string_view encoding;
};
/// A mark comes before any shorter one that it begins with.
constexpr auto kByteOrderMarks = std::to_array<ByteOrderMark>({{"\xff\xfe\0\0"sv, "UTF-32LE"},
                                                               {"\0\0\xfe\xff"sv, "UTF-32BE"},
                                                               {"\xff\xfe", "UTF-16LE"},
                                                               {"\xfe\xff", "UTF-16BE"},
                                                               {kUtf8Bom, "UTF-8"}});

/// Returns whether `mark` chooses the encoding. Without --encoding, UTF-8 is not converted.
bool obeys_mark(const TextDecoder::Options& options, const ByteOrderMark& mark) {
  return !options.encoding.empty() ||
         (options.marks != TextDecoder::Marks::kIgnored && mark.bytes != kUtf8Bom);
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
  /// Calls `on_invalid` after it has appended the byte that stands for a bad code unit.
  void convert(std::string_view& in, Buffer& out, bool eof, const auto& on_invalid) {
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
        on_invalid();
        in_bad_line_ = !is_wide();
      }
      in.remove_prefix(before - part.size());
      line -= std::min(line, before - part.size());
      if (waits) return;
      // The line may lack the sequence that shifts back to ASCII.
      if (ends_bad_line && part.empty()) reset(out);
    }
    if (eof) reset(out);  // a letter may wait for an accent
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
  // An empty name would be the locale's encoding, and //IGNORE would drop text. In a pipe,
  // `iconv -l` prints each name with two slashes, and nothing after the second.
  const auto slashes = std::ranges::count(name, '/');
  const bool has_options = slashes > 2 || (slashes == 2 && !name.ends_with('/'));
  if (!name.empty() && !name.starts_with('/') && !has_options && Iconv(name, "UTF-8").is_open())
    return {};
  return fail(Errc::kUsage, fmt::format("--encoding takes a name that 'iconv -l' lists, such as "
                                        "WINDOWS-1252, not {}",
                                        in_quotes(name)));
}

bool TextDecoder::converts(const Options& options, std::string_view start) {
  return !options.encoding.empty() ||
         std::ranges::any_of(kByteOrderMarks, [&](const ByteOrderMark& mark) {
           return obeys_mark(options, mark) && start.starts_with(mark.bytes);
         });
}

TextDecoder::TextDecoder(Options options) {
  if (!options.encoding.empty() || options.marks != Marks::kIgnored)
    state_.stage = Stage::kAwaitingMark;
  state_.options = std::move(options);
}

TextDecoder::TextDecoder(State state) : state_(std::move(state)) {}

TextDecoder::~TextDecoder() = default;
TextDecoder::TextDecoder(TextDecoder&&) noexcept = default;
TextDecoder& TextDecoder::operator=(TextDecoder&&) noexcept = default;

/// Stays in Stage::kAwaitingMark while `state_.held` is the beginning of a byte order mark.
void TextDecoder::choose_stage(bool eof) {
  Options& options = state_.options;
  for (const ByteOrderMark& mark : kByteOrderMarks) {
    if (!obeys_mark(options, mark)) continue;
    if (state_.held.starts_with(mark.bytes)) {
      if (!options.encoding.empty() || options.marks == Marks::kDropped)
        state_.held.erase(0, mark.bytes.size());
      options.encoding = mark.encoding;
      break;
    }
    if (!eof && mark.bytes.starts_with(state_.held)) return;
  }
  state_.stage = options.encoding.empty() ? Stage::kUnchanged : Stage::kConverting;
}

std::optional<TextDecoder::State> TextDecoder::state() const {
  using Context = Iconv::Context;
  const Context context = iconv_ ? iconv_->context(state_.options.encoding) : Context::kNone;
  if (context == Context::kText || (context == Context::kLine && !state_.at_line_start))
    return std::nullopt;
  return state_;
}

Result<void> TextDecoder::convert(Buffer& buffer, std::size_t start, bool eof) {
  if (state_.stage == Stage::kUnchanged) return {};
  if (buffer.size() > start) state_.at_line_start = buffer.text().ends_with('\n');
  state_.held += buffer.text().substr(start);
  buffer.resize(start);
  if (state_.stage == Stage::kAwaitingMark) choose_stage(eof);
  if (state_.stage == Stage::kUnchanged) buffer.append(as_bytes(std::exchange(state_.held, {})));
  if (state_.stage != Stage::kConverting) return {};
  if (!iconv_) {
    auto opened = std::make_unique<Iconv>(state_.options.encoding, "UTF-8");
    if (!opened->is_open())
      return fail(Errc::kUnsupported,
                  fmt::format("this host's iconv cannot convert from {}", state_.options.encoding));
    iconv_ = std::move(opened);
    iconv_->measure_unit();
  }
  const std::size_t known = invalid_.size();
  const auto cover_text = [&] { invalid_.resize(known + buffer.size() - start); };
  std::string_view rest = state_.held;
  iconv_->convert(rest, buffer, eof, [&] {
    cover_text();
    invalid_.back() = true;
  });
  if (!invalid_.empty()) cover_text();
  state_.held.erase(0, state_.held.size() - rest.size());
  return {};
}

InvalidCharacters TextDecoder::invalid_in(std::string_view text, std::size_t following) {
  const std::size_t bytes = text.size() + following;
  const auto from = invalid_.end() - static_cast<std::ptrdiff_t>(std::min(bytes, invalid_.size()));
  const auto first = std::find(from, invalid_.end(), true);
  invalid_.erase(invalid_.begin(), first);
  if (invalid_.size() <= following) return {};
  InvalidCharacters out{text.data(), std::vector<bool>(bytes - invalid_.size()),
                        state_.options.encoding};
  out.is_invalid.insert(out.is_invalid.end(), invalid_.begin(),
                        invalid_.end() - static_cast<std::ptrdiff_t>(following));
  return out;
}

std::size_t TextDecoder::input_bytes(std::string_view tail) const {
  if (state_.stage != Stage::kConverting) return tail.size() + state_.held.size();
  Buffer input;
  Iconv back("UTF-8", state_.options.encoding);
  std::string_view first = "\n";  // after which any byte order mark is written
  back.convert(first, input, false, [] {});
  input.clear();
  back.convert(tail, input, true, [] {});
  return input.size() + state_.held.size();
}

}  // namespace spool
