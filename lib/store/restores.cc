#include "store/restores.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text_file.h"
#include "io/atomic_file.h"
#include "log/cluster_member.h"
#include "record/record_checksum.h"

namespace spool {
namespace {

constexpr const char* kBackupManifest = "spool.backup";
constexpr std::string_view kRestoreWord = "restore ";

std::string text_or_nothing(const LogEnv& env, const char* name) {
  return read_file(env.fs, join_path(env.root, name)).value_or("");
}

/// The ID is 0 for version 1 of the manifest. A transaction that was open is lost as a whole, so
/// a partition ends at the stable offset of its last copied segment.
RestoredEnds ends_in_manifest(std::string_view manifest, const std::string& topic) {
  constexpr int kFieldsBeforeStable = 5;
  RestoredEnds out;
  Offset* end = nullptr;
  while (!manifest.empty()) {
    std::string_view line = next_line(manifest);
    const std::string_view word = take_field(line);
    const std::string_view subject = take_field(line);
    std::int64_t offset = 0;
    if (word == "taken") {
      out.id = record_checksum(topic, subject);
    } else if (word == "partition") {
      const std::size_t dash = subject.rfind('-');
      std::int32_t partition = 0;
      const bool ours = subject.substr(0, dash) == topic &&
                        number(subject.substr(dash + 1), partition) &&
                        number(take_field(line), offset);
      end = ours ? &(out.ends[PartitionId(partition)] = Offset(offset)) : nullptr;
    } else if (word == "copied" && end != nullptr) {
      for (int i = 0; i < kFieldsBeforeStable; ++i)
        (void)take_field(line);
      if (number(take_field(line), offset) && offset >= 0) *end = Offset(offset);
    }
  }
  return out;
}

}  // namespace

std::string format_restores(const std::string& topic, const Restores& restores) {
  std::string out;
  for (const RestoredEnds& restore : restores) {
    out += fmt::format("{}{} {}", kRestoreWord, topic, restore.id);
    for (const auto& [partition, end] : restore.ends)
      out += fmt::format(" {}:{}", partition.value(), end.value());
    out += '\n';
  }
  return out;
}

Restores parse_restores(std::string_view text, const std::string& topic) {
  const std::string prefix = fmt::format("{}{} ", kRestoreWord, topic);
  Restores out;
  while (!text.empty()) {
    std::string_view line = next_line(text);
    if (!line.starts_with(prefix)) continue;
    line.remove_prefix(prefix.size());
    RestoredEnds restore;
    if (!number(take_field(line), restore.id)) continue;
    std::int32_t partition = 0;
    std::int64_t end = 0;
    while (number(take_field(line, ':'), partition) && number(take_field(line), end))
      restore.ends[PartitionId(partition)] = Offset(end);
    out.push_back(std::move(restore));
  }
  return out;
}

bool has_restores(const LogEnv& env) {
  return (env.fs.stat(join_path(env.root, kRestoredFile)) ||
          env.fs.stat(join_path(env.root, kBackupManifest))) &&
         !is_cluster_node(env);
}

Restores read_restores(const LogEnv& env, const std::string& topic) {
  if (!has_restores(env)) return {};
  Restores out = parse_restores(text_or_nothing(env, kRestoredFile), topic);
  // Older releases have run jobs in copies of version 1 without noting that they have seen them.
  if (RestoredEnds copy = ends_in_manifest(text_or_nothing(env, kBackupManifest), topic);
      copy.id != 0)
    out.push_back(std::move(copy));
  return out;
}

Result<void> note_restores(const LogEnv& backup, const LogEnv& target,
                           const std::vector<TopicInfo>& topics) {
  if (topics.empty()) return {};
  const std::string manifest = text_or_nothing(backup, kBackupManifest);
  const std::string saved = text_or_nothing(backup, kRestoredFile);
  std::string all = text_or_nothing(target, kRestoredFile) + '\n';
  for (const TopicInfo& topic : topics) {
    Restores restores = parse_restores(saved, topic.name);
    restores.push_back(ends_in_manifest(manifest, topic.name));
    restores.back().id = record_checksum(topic.name, Uuid::random().text());
    all += format_restores(topic.name, restores);
  }
  std::set<std::string_view> lines;
  for (std::string_view rest = all; !rest.empty();)
    if (const std::string_view line = next_line(rest); line.starts_with(kRestoreWord))
      lines.insert(line);
  return replace_file(target.fs, join_path(target.root, kRestoredFile),
                      with_checksum(fmt::format("spool restored 1\n{}\n", fmt::join(lines, "\n"))),
                      target.file_mode, Durability::kNamed);
}

}  // namespace spool
