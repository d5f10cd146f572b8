#include "engine/produce/input_decoder.h"

#include <fmt/format.h>

#include "engine/files/input.h"
#include "engine/files/tracked_file.h"

namespace spool {
namespace {

/// Reads the input again from its start. Returns false only if it is a file and not valid UTF-8.
bool may_be_utf8_file(const std::string& path, const FileText::Decoding& decoding) {
  const auto version = version_of(path);
  if (!version) return true;
  const auto file = OpenFile::open(path, version->id);
  if (!file) return true;
  auto text = FileText::open(**file, decoding);
  if (!text) return true;
  text->set_finished();
  for (Buffer piece;
       !text->looks_like_utf8() && text->read(piece, Input::kReadBytes).value_or(0) > 0;)
    piece.clear();
  return !text->encoding_problem() || text->looks_like_utf8();
}

}  // namespace

void InputDecoder::begin(const std::string& name) {
  decoder_ = TextDecoder(options_.decoding(framer_, !name.empty()));
  subject_ = name.empty() ? "standard input" : "'" + name + "'";
  path_ = name.empty() ? "/dev/stdin" : name;
  has_warned_ = false;
}

void InputDecoder::begin_output() {
  begin({});
  subject_ = "the command's output";
  path_.clear();
}

void InputDecoder::convert(Buffer& text, std::size_t from, bool eof) {
  decoder_.convert(text, from, eof);
  if (eof || !decoder_.looks_like_utf8()) warn();
}

void InputDecoder::warn() {
  if (const std::string problem = decoder_.doubt();
      !problem.empty() && !std::exchange(has_warned_, true))
    reporter_.warning(fmt::format("{} {}", subject_, problem));
}

void InputDecoder::end() {
  if (!holds_warning()) return;
  if (!path_.empty() &&
      !may_be_utf8_file(path_, {options_.decompresses, options_.decoding(framer_, true)}))
    decoder_.rule_out_utf8();
  warn();
}

}  // namespace spool
