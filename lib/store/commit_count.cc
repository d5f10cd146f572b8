#include "store/commit_count.h"

#include <fmt/format.h>

#include "base/text_file.h"
#include "io/atomic_file.h"
#include "log/deletion/remove_segments.h"

namespace spool {
namespace {

constexpr std::size_t kCommitCountBytesMax = 4096;

std::string commit_count_path(const LogEnv& env, std::int64_t job) {
  return fmt::format("{}/spool.commits-{:016x}", env.root, job);
}

}  // namespace

std::int64_t read_commit_count(const LogEnv& env, std::int64_t job) {
  const std::string path = commit_count_path(env, job);
  const std::string text = read_file(env.fs, path, kCommitCountBytesMax).value_or("");
  std::string_view body = version_1_body(text, "commits", path).value_or("");
  std::int64_t count = 0;
  return number(next_line(body), count) ? count : 0;
}

Result<void> set_commit_count(const LogEnv& env, std::int64_t job, std::int64_t count) {
  return replace_file(env.fs, commit_count_path(env, job),
                      with_checksum(fmt::format("spool commits 1\n{}\n", count)), env.file_mode,
                      Durability::kSynced);
}

Result<void> remove_commit_count(const LogEnv& env, std::int64_t job) {
  return unlink_if_there(env.fs, commit_count_path(env, job));
}

}  // namespace spool
