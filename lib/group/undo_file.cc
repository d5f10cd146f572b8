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

}  // namespace

std::string escape_undo_word(std::string_view text) {
  std::string out;
  for (const char c : text)
    out += c > ' ' && c <= '~' && c != '%' ? std::string(1, c) : "%" + hex({c});
  return out;
}

std::string unescape_undo_word(std::string_view word) {
  std::string out(take_field(word, '%'));
  while (!word.empty()) {
    const std::string_view piece = take_field(word, '%');
    const std::string_view digits = piece.substr(0, 2);
    unsigned byte = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), byte, 16);
    out += static_cast<char>(byte);
    out += piece.substr(digits.size());
  }
  return out;
}

std::string undo_row(const TopicPartition& at, const OffsetBefore& entry) {
  return fmt::format("{} {} {} {} {}", at.topic, at.partition.value(),
                     entry.offset ? std::to_string(entry.offset->value()) : "-",
                     entry.topic_id ? entry.topic_id->text() : "-",
                     entry.metadata ? "=" + escape_undo_word(*entry.metadata) : "-");
}

bool take_undo_row(std::string_view& text, OffsetsBefore& out) {
  const std::string topic(take_field(text));
  std::int32_t partition = 0;
  if (!number(take_field(text), partition) || text.empty()) return false;
  OffsetBefore entry;
  if (std::int64_t offset = 0; number(take_field(text), offset)) entry.offset = Offset(offset);
  entry.topic_id = Uuid::parse(take_field(text));
  if (const std::string_view word = take_field(text); word.starts_with('='))
    entry.metadata = unescape_undo_word(word.substr(1));
  out.try_emplace({topic, PartitionId(partition)}, std::move(entry));
  return true;
}

Result<void> make_private_dirs(Fs& fs, const std::string& path, Durability durability) {
  const auto there = fs.stat(path);
  if (there) return {};
  if (there.error().code != Errc::kNotFound) return fail(there.error());
  TRY(make_private_dirs(fs, parent_path(path), durability));
  if (auto made = fs.make_dir(path, 0700); !made && made.error().code != Errc::kExists) return made;
  return durability == Durability::kNamed ? fs.sync_dir(parent_path(path)) : Result<void>();
}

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
  while (!body.empty())
    if (std::string_view line = next_line(body); !take_undo_row(line, out))
      return fail(Errc::kCorrupt, fmt::format("the undo file '{}' is malformed", path));
  return out;
}

Result<void> UndoFile::write(const OffsetsBefore& before) const {
  std::string body = std::string(kUndoHead) + head_of(group);
  for (const auto& [at, entry] : before)
    body += undo_row(at, entry) + '\n';
  return replace_file(fs, path, with_checksum(std::move(body)), mode, Durability::kNamed);
}

}  // namespace spool
