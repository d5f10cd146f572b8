#include "runtime/removed_files.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/text_file.h"

namespace spool {
namespace {

constexpr std::string_view kRemovedField = "removed=";
constexpr std::size_t kRemovedFilesMax = 1000;

}  // namespace

void RemovedFiles::add(const File& file) {
  if (files_.size() == kRemovedFilesMax) files_.pop_front();
  files_.push_back(file);
}

bool RemovedFiles::contains(const File& file) const {
  return std::ranges::find(files_, file) != files_.end();
}

std::string RemovedFiles::words() const {
  std::string out;
  for (const File& file : files_)
    out += fmt::format(" {}{},{},{}", kRemovedField, file.name, file.bytes, file.crc);
  return out;
}

void RemovedFiles::parse_word(std::string_view word) {
  if (!word.starts_with(kRemovedField)) return;
  word.remove_prefix(kRemovedField.size());
  if (File file; number(take_field(word, ','), file.name) &&
                 number(take_field(word, ','), file.bytes) && number(word, file.crc))
    add(file);
}

}  // namespace spool
