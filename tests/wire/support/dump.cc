#include "wire/support/dump.h"

#include <iterator>

#include <fmt/format.h>

namespace spool::wire {

void Dumper::key(const char* name) {
  if (!std::exchange(first_, false)) text_ += ',';
  text_ += '"';
  text_ += name;
  text_ += "\":";
}

void Dumper::number(std::int64_t n) {
  fmt::format_to(std::back_inserter(text_), "{}", n);
}
void Dumper::number(double n) {
  fmt::format_to(std::back_inserter(text_), "{}", n);
}

void Dumper::quoted(std::string_view text) {
  text_ += '"';
  for (const char c : text) {
    const auto code = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') {
      text_ += '\\';
      text_ += c;
    } else if (code < 0x20 || code == 0x7f) {
      fmt::format_to(std::back_inserter(text_), "\\u{:04x}", code);
    } else {
      text_ += c;
    }
  }
  text_ += '"';
}

void Dumper::bytes(std::size_t n) {
  fmt::format_to(std::back_inserter(text_), "\"{} bytes\"", n);
}

void Dumper::records(const Records& records) {
  if (const auto* borrowed = std::get_if<Bytes>(&records)) {
    bytes(borrowed->size());
  } else if (const auto* slice = std::get_if<FileSlice>(&records)) {
    fmt::format_to(std::back_inserter(text_), "\"{} bytes of a file from {}\"", slice->bytes,
                   slice->position);
  } else {
    text_ += "null";
  }
}

}  // namespace spool::wire
