#include "group/undo_file.h"

#include <fmt/format.h>

#include "base/text_file.h"
#include "group/members_file.h"
#include "io/atomic_file.h"

namespace spool {

namespace {

constexpr std::string_view kUndoHead = "spool undo 1\n";

std::string hex(const std::string& bytes) {
  std::string out;
  for (const char c : bytes)
    out += fmt::format("{:02x}", static_cast<unsigned char>(c));
  return out;
}
std::string head_of(const std::string& group) {
  return fmt::format("group {}\n", hex(group));
}

std::string_view take_word(std::string_view& line) {
  const std::string_view word = line.substr(0, line.find(' '));
  line.remove_prefix(std::min(line.size(), word.size() + 1));
  return word;
}

}  // namespace

UndoFile::UndoFile(Fs& files, const std::string& dir, std::uint32_t file_mode,
                   std::string group_name)
    : fs(files),
      path(join_path(dir, "spool.undo." + hex(group_hash(group_name)))),
      mode(file_mode),
      group(std::move(group_name)) {}

Result<OffsetsBefore> UndoFile::read() const {
  TRY_ASSIGN(const std::string text, read_file(fs, path));
  TRY_ASSIGN(std::string_view body, version_1_body(text, "undo", path));
  const std::string head = head_of(group);
  if (!body.starts_with(head))
    return fail(Errc::kCorrupt,
                fmt::format("'{}' is not the undo file of group '{}'", path, group));
  body.remove_prefix(head.size());
  OffsetsBefore out;
  while (!body.empty()) {
    std::string_view line = next_line(body);
    const std::string topic(take_word(line));
    std::int32_t partition = 0;
    std::int64_t offset = 0;
    if (!number(take_word(line), partition) || line.empty())
      return fail(Errc::kCorrupt, fmt::format("the undo file '{}' is malformed", path));
    OffsetBefore& entry = out[{topic, PartitionId(partition)}];
    if (number(take_word(line), offset)) entry.offset = Offset(offset);
    entry.topic_id = Uuid::parse(take_word(line));
  }
  return out;
}

Result<void> UndoFile::write(const OffsetsBefore& before) const {
  std::string body = std::string(kUndoHead) + head_of(group);
  for (const auto& [at, entry] : before)
    body += fmt::format("{} {} {} {}\n", at.topic, at.partition.value(),
                        entry.offset ? std::to_string(entry.offset->value()) : "-",
                        entry.topic_id ? entry.topic_id->text() : "-");
  return replace_file(fs, path, with_checksum(std::move(body)), mode, Durability::kNamed);
}

}  // namespace spool
