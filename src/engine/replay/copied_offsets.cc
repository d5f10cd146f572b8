#include "engine/replay/copied_offsets.h"

#include <fmt/format.h>

#include "base/text_file.h"
#include "io/atomic_file.h"

namespace spool {
namespace {

constexpr const char* kCopiedOffsetsFile = "spool.copied-offsets";

}  // namespace

CopiedOffsets read_copied_offsets(Store& store) {
  const std::string path = join_path(store.root(), kCopiedOffsetsFile);
  const std::string text = read_file(store.env().fs, path).value_or("");
  CopiedOffsets out;
  for (auto body = version_1_body(text, "copied-offsets", path).value_or(""); !body.empty();) {
    const std::string_view line = next_line(body);
    const std::size_t blank = line.rfind(' ');
    out.emplace(line.substr(0, blank), line.substr(blank + 1));
  }
  return out;
}

Result<void> save_copied_offsets(Store& store, const CopiedOffsets& before, CopiedOffsets now) {
  std::erase_if(now, [&](const auto& entry) {
    return before.contains(entry.first) && before.at(entry.first) == entry.second;
  });
  if (now.empty()) return {};
  const LogEnv& env = store.env();
  TRY_ASSIGN(const auto lock, env.locks.lock_byte("copied-offsets"));
  now.merge(read_copied_offsets(store));
  std::string text = "spool copied-offsets 1\n";
  for (const auto& [key, offset] : now)
    text += fmt::format("{} {}\n", key, offset);
  return replace_file(env.fs, join_path(env.root, kCopiedOffsetsFile),
                      with_checksum(std::move(text)), env.file_mode, Durability::kSynced);
}

}  // namespace spool
