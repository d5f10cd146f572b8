#include "store/startup_defaults.h"

#include <fmt/format.h>

#include "base/text_file.h"
#include "io/atomic_file.h"

namespace spool {

Result<void> write_startup_defaults(const LogEnv& env, const TopicConfig& defaults) {
  std::string lines;
  for (const char* name : {"cleanup.policy", "delete.retention.ms", "min.compaction.lag.ms",
                           "retention.bytes", "retention.ms"}) {
    std::string value(*defaults.text(name));
    std::erase_if(value, [](char c) { return c <= ' '; });
    if (value != find_topic_config(name)->preset) lines += fmt::format("{} {}\n", name, value);
  }
  const std::string path = join_path(env.root, kStartupDefaultsFile);
  if (lines.empty()) return env.fs.stat(path) ? env.fs.unlink(path) : Result<void>();
  return replace_file(env.fs, path, with_checksum("spool defaults 1\n" + lines), env.file_mode,
                      Durability::kSynced);
}

Result<TopicConfig> read_startup_defaults(const LogEnv& env) {
  const std::string path = join_path(env.root, kStartupDefaultsFile);
  TopicConfig out;
  const auto text = read_file(env.fs, path);
  if (!text && text.error().code == Errc::kNotFound) return out;
  if (!text) return fail(text.error());
  TRY_ASSIGN(std::string_view body, version_1_body(*text, "defaults", path));
  while (!body.empty()) {
    std::string_view value = next_line(body);
    const std::string_view name = take_field(value);
    if (find_topic_config(name) != nullptr) out.keep(name, value);
  }
  return out;
}

}  // namespace spool
