#include "base/json_transcoder.h"

namespace spool {

std::uint32_t JsonTranscoder::unit(std::size_t at) const {
  const std::uint32_t first = static_cast<unsigned char>(held_[at]);
  const std::uint32_t second = static_cast<unsigned char>(held_[at + 1]);
  return form_ == Form::kBigEndian ? first << 8 | second : second << 8 | first;
}

void JsonTranscoder::convert(Buffer& buffer, std::size_t start, bool eof) {
  if (form_ == Form::kUtf8) return;
  if (form_ == Form::kUnknown && marked_only_) {
    const std::string_view text = buffer.text().substr(start);
    if (text.empty()) return;
    form_ = !has_mark(text)     ? Form::kUtf8
            : text[0] == '\xff' ? Form::kLittleEndian
                                : Form::kBigEndian;
    if (form_ == Form::kUtf8) return;
    held_ = text.substr(2);
  } else {
    held_ += buffer.text().substr(start);
  }
  buffer.resize(start);
  if (form_ == Form::kUnknown) {
    std::string zeros;
    for (const char c : held_.substr(0, 4))
      zeros += c == '\0' ? '0' : 'x';
    if (zeros.size() < 4 && !zeros.starts_with("xx") && !eof) return;
    form_ = held_.starts_with("\xff\xfe") || zeros == "x0x0"   ? Form::kLittleEndian
            : held_.starts_with("\xfe\xff") || zeros == "0x0x" ? Form::kBigEndian
                                                               : Form::kUtf8;
    if (form_ == Form::kUtf8) return buffer.append(as_bytes(std::exchange(held_, {})));
  }
  std::string text;
  std::size_t at = 0;
  for (; at + 2 <= held_.size(); at += 2) {
    std::uint32_t code = unit(at);
    if ((code & 0xfc00) == 0xd800) {
      if (at + 4 > held_.size()) break;
      if ((unit(at + 2) & 0xfc00) == 0xdc00) {
        at += 2;
        code = 0x10000 + ((code & 0x3ff) << 10) + (unit(at) & 0x3ff);
      }
    }
    if (code >= 0xd800 && code <= 0xdfff) {
      code = 0;  // JSON allows a raw NUL nowhere
      replaced_ = true;
    }
    int more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    text += static_cast<char>(more == 0 ? code : 0xff80U >> more | code >> (6 * more));
    while (more-- > 0)
      text += static_cast<char>(0x80 | (code >> (6 * more) & 0x3f));
  }
  held_.erase(0, at);
  if (eof && !held_.empty()) {
    text += '\0';
    held_.clear();
    replaced_ = true;
  }
  buffer.append(as_bytes(text));
}

std::size_t JsonTranscoder::input_bytes(std::string_view tail) const {
  if (form_ == Form::kUnknown || form_ == Form::kUtf8) return tail.size();
  std::size_t bytes = held_.size();
  for (const char c : tail) {
    const auto byte = static_cast<unsigned char>(c);
    if ((byte & 0xc0) != 0x80) bytes += byte >= 0xf0 ? 4U : 2U;
  }
  return bytes;
}

}  // namespace spool
