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
std::string undo_path(const LogEnv& env, const std::string& group) {
  return join_path(env.root, "spool.undo." + hex(group_hash(group)));
}
std::string head_of(const std::string& group) {
  return fmt::format("{}group {}\n", kUndoHead, hex(group));
}
Result<void> replace_undo(const LogEnv& env, const std::string& group, const std::string& text) {
  return replace_file(env.fs, undo_path(env, group), text, env.file_mode, Durability::kNamed);
}

std::string_view take_word(std::string_view& line) {
  const std::string_view word = line.substr(0, line.find(' '));
  line.remove_prefix(std::min(line.size(), word.size() + 1));
  return word;
}

}  // namespace

Result<OffsetsBefore> read_undo(const LogEnv& env, const std::string& group) {
  const std::string path = undo_path(env, group);
  TRY_ASSIGN(const auto text, undo_text(env, group));
  if (!text) return fail(Errc::kNotFound, fmt::format("group '{}' was never reset here", group));
  TRY_ASSIGN(std::string_view body, without_checksum(*text, path));
  const std::string head = head_of(group);
  if (!body.starts_with(head))
    return fail(Errc::kCorrupt,
                fmt::format("'{}' is not an undo file that this version of spool can read", path));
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

Result<void> write_undo(const LogEnv& env, const std::string& group, const OffsetsBefore& before) {
  std::string body = head_of(group);
  for (const auto& [at, entry] : before)
    body += fmt::format("{} {} {} {}\n", at.topic, at.partition.value(),
                        entry.offset ? std::to_string(entry.offset->value()) : "-",
                        entry.topic_id ? entry.topic_id->text() : "-");
  return replace_undo(env, group, with_checksum(std::move(body)));
}

Result<std::optional<std::string>> undo_text(const LogEnv& env, const std::string& group) {
  auto text = read_file(env.fs, undo_path(env, group));
  if (text) return std::optional(std::move(*text));
  if (text.error().code == Errc::kNotFound) return std::optional<std::string>();
  return fail(text.error());
}

Result<void> put_back_undo(const LogEnv& env, const std::string& group,
                           const std::optional<std::string>& text) {
  if (text) return replace_undo(env, group, *text);
  TRY(env.fs.unlink(undo_path(env, group)));
  return env.fs.sync_dir(env.root);
}

}  // namespace spool
