#include "store/restores.h"

#include <algorithm>
#include <fcntl.h>
#include <sys/stat.h>

#include <fmt/format.h>

#include "base/text_file.h"
#include "io/atomic_file.h"
#include "log/cluster_member.h"
#include "record/record_checksum.h"

namespace spool {
namespace {

constexpr const char* kBackupManifest = "spool.backup";

std::string text_or_nothing(const LogEnv& env, const char* name) {
  return read_file(env.fs, join_path(env.root, name)).value_or("");
}

struct ManifestEnds {
  std::string taken;  ///< empty for version 1
  EndsByTopic ends;
};

/// A transaction that was open is lost as a whole, so a partition ends at the stable offset of its
/// last copied segment.
ManifestEnds read_manifest_ends(const LogEnv& env) {
  constexpr int kFieldsBeforeStable = 5;
  const std::string text = text_or_nothing(env, kBackupManifest);
  ManifestEnds out;
  Offset* end = nullptr;
  for (std::string_view rest = text; !rest.empty();) {
    std::string_view line = next_line(rest);
    const std::string_view word = take_field(line);
    const std::string_view subject = take_field(line);
    if (word == "taken") out.taken = subject;
    if (word == "partition") {
      const std::size_t dash = subject.rfind('-');
      end = nullptr;
      if (std::int32_t partition = 0; number(subject.substr(dash + 1), partition))
        end = &out.ends[std::string(subject.substr(0, dash))][PartitionId(partition)];
    } else if (word == "copied") {
      for (int i = 0; i < kFieldsBeforeStable; ++i)
        (void)take_field(line);
    } else {
      continue;
    }
    if (std::int64_t offset = 0; end != nullptr && number(take_field(line), offset) && offset >= 0)
      *end = Offset(offset);
  }
  return out;
}

void add_restore(Restores& known, RestoredEnds restore) {
  if (std::ranges::count(known, restore.id, &RestoredEnds::id) == 0)
    known.push_back(std::move(restore));
}

}  // namespace

std::string format_restores(const RestoresByTopic& restores) {
  std::string out;
  for (const auto& [topic, all] : restores)
    for (const RestoredEnds& restore : all) {
      out += fmt::format("restore {} {}", topic, restore.id);
      for (const auto& [partition, end] : restore.ends)
        out += fmt::format(" {}:{}", partition.value(), end.value());
      out += '\n';
    }
  return out;
}

RestoresByTopic parse_restores(std::string_view text) {
  RestoresByTopic out;
  while (!text.empty()) {
    std::string_view line = next_line(text);
    if (take_field(line) != "restore") continue;
    const std::string topic(take_field(line));
    RestoredEnds restore;
    if (!number(take_field(line), restore.id)) continue;
    std::int32_t partition = 0;
    std::int64_t end = 0;
    while (number(take_field(line, ':'), partition) && number(take_field(line), end))
      restore.ends[PartitionId(partition)] = Offset(end);
    out[topic].push_back(std::move(restore));
  }
  return out;
}

std::string format_restored_file(const RestoresByTopic& restores) {
  return with_checksum("spool restored 1\n" + format_restores(restores));
}

bool has_restores(const LogEnv& env) {
  return (env.fs.stat(join_path(env.root, kRestoredFile)) ||
          env.fs.stat(join_path(env.root, kBackupManifest))) &&
         !is_cluster_node(env);
}

RestoresByTopic read_restores(const LogEnv& env, const std::vector<TopicInfo>& topics) {
  if (!has_restores(env)) return {};
  RestoresByTopic out = parse_restores(text_or_nothing(env, kRestoredFile));
  ManifestEnds copy = read_manifest_ends(env);
  // Older releases have run jobs in copies of version 1 without noting that they have seen them.
  if (copy.taken.empty()) return out;
  // Each copy of the same backup is another restore.
  struct statx file = {};
  (void)::statx(AT_FDCWD, join_path(env.root, kBackupManifest).c_str(), 0, STATX_BTIME, &file);
  const std::string identity =
      fmt::format("{} {} {}", copy.taken, file.stx_btime.tv_sec, file.stx_btime.tv_nsec);
  for (const TopicInfo& topic : topics)
    add_restore(out[topic.name], {record_checksum(topic.name, identity), copy.ends[topic.name]});
  return out;
}

Restores read_restores(const LogEnv& env, const std::string& topic) {
  std::vector<TopicInfo> one(1);
  one.front().name = topic;
  return read_restores(env, one)[topic];
}

EndsByTopic ends_of_backup(const LogEnv& backup) {
  return read_manifest_ends(backup).ends;
}

Result<void> note_restores(const LogEnv& backup, const LogEnv& target,
                           const std::vector<TopicInfo>& topics, EndsByTopic ends) {
  if (topics.empty()) return {};
  const std::string path = join_path(target.root, kRestoredFile);
  const auto text = read_file(target.fs, path);
  if (!text && text.error().code != Errc::kNotFound) return fail(text.error());
  RestoresByTopic all = parse_restores(text.value_or(""));
  RestoresByTopic earlier = read_restores(backup, topics);
  for (const TopicInfo& topic : topics) {
    // This restore tells all that one with the same ends does.
    for (RestoredEnds& restore : earlier[topic.name])
      if (restore.ends != ends[topic.name]) add_restore(all[topic.name], std::move(restore));
    all[topic.name].push_back(
        {record_checksum(topic.name, Uuid::random().text()), ends[topic.name]});
  }
  return replace_file(target.fs, path, format_restored_file(all), target.file_mode,
                      Durability::kNamed);
}

}  // namespace spool
