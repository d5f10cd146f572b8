#include "store/rebuild.h"

#include <algorithm>

#include <fmt/format.h>

#include "io/atomic_file.h"
#include "log/appender.h"
#include "log/check/file_kinds.h"
#include "log/checkpoint.h"
#include "store/internal_topics.h"

namespace spool {

namespace {

constexpr const char* kListFile = "spool.topics";
constexpr std::size_t kListBytesMax = std::size_t{64} << 20;

/// The id that the folders agree on. nullopt for a topic that is not ours: nobody appended to it
/// here, or they disagree.
std::optional<Uuid> own_id(Store& store, const TopicInfo& topic) {
  const LogEnv& env = store.env();
  std::optional<Uuid> out;
  bool appended = false;
  for (const PartitionId p : topic.partitions) {
    const std::string dir = store.place(topic, p).dir;
    const auto id = read_topic_id(env.fs, dir);
    if (!id || !*id) continue;
    if (out && *out != **id) return std::nullopt;
    out = **id;
    appended = appended || env.fs.stat(join_path(dir, "spool.state")).has_value();
  }
  return appended ? out : std::nullopt;
}

Result<CatalogueEntry> entry_for(const TopicInfo& topic, const Uuid& id, const Catalogue& lines,
                                 TimestampMs now) {
  CatalogueEntry out;
  out.name = topic.name;
  out.id = id;
  out.partitions = topic.partitions.back().value() + 1;
  out.created = now;
  out.dense = false;
  for (const CatalogueEntry& line : lines.topics)
    if (line.name == topic.name && line.id == id && line.partitions <= kPartitionsMax) {
      out.partitions = std::max(out.partitions, line.partitions);
      out.created = line.created;
    }
  if (check_not_state(topic.name)) {
    TRY(out.config.set("retention.ms", "-1"));
    out.config.keep_tombstones_by_default(true);
  } else {
    TRY(out.config.set("cleanup.policy", "compact"));
    TRY(out.config.set("segment.bytes", "16777216"));
  }
  return out;
}

struct Damaged {
  std::string text;
  Catalogue catalogue;
};

Result<std::optional<Damaged>> look_at_damaged(Store& store) {
  const LogEnv& env = store.env();
  const auto read = read_catalogue(env.fs, env.root);
  if (read) return std::optional<Damaged>();
  if (read.error().code != Errc::kCorrupt) return fail(read.error());
  Damaged out;
  TRY_ASSIGN(out.text, read_file(env.fs, join_path(env.root, kListFile), kListBytesMax));
  const Catalogue lines = readable_lines(out.text);
  TRY_ASSIGN(const auto topics, store.topics_by_folder());
  const bool brokers = std::any_of(topics.begin(), topics.end(),
                                   [](const TopicInfo& t) { return t.name == kMetadataTopic; });
  if (brokers) return std::optional(std::move(out));  // whose topics none of ours are
  for (const TopicInfo& t : topics)
    if (const auto id = own_id(store, t)) {
      TRY_ASSIGN(CatalogueEntry entry, entry_for(t, *id, lines, env.clock.now()));
      out.catalogue.topics.push_back(std::move(entry));
    }
  return std::optional(std::move(out));
}

/// Under which a damaged file is kept.
Result<std::string> unused_name(Fs& fs, const std::string& path) {
  const std::string root = parent_path(path);
  for (int i = 1;; ++i) {
    std::string out =
        join_path(root, fmt::format("spool.bad-{}-{}", path.substr(path.rfind('/') + 1), i));
    const auto there = fs.stat(out);
    if (there) continue;
    if (there.error().code != Errc::kNotFound) return fail(there.error());
    return out;
  }
}

}  // namespace

Result<std::optional<Catalogue>> plan_catalogue(Store& store) {
  TRY_ASSIGN(auto damaged, look_at_damaged(store));
  if (!damaged) return std::optional<Catalogue>();
  return std::optional(std::move(damaged->catalogue));
}

Result<std::optional<std::string>> rebuild_catalogue(Store& store) {
  const LogEnv& env = store.env();
  TRY_ASSIGN(const auto operation, env.locks.begin());
  TRY_ASSIGN(const auto byte, env.locks.lock_byte("topics"));
  TRY_ASSIGN(const auto damaged, look_at_damaged(store));
  if (!damaged) return std::optional<std::string>();
  TRY_ASSIGN(std::string kept, unused_name(env.fs, join_path(env.root, kListFile)));
  TRY(replace_file(env.fs, kept, damaged->text, env.file_mode, Durability::kNamed));
  TRY(write_catalogue(env.fs, env.root, damaged->catalogue, env.file_mode));
  return std::optional(std::move(kept));
}

bool is_checkpoint(const Store& store, const std::string& path) {
  return std::any_of(kCheckpoints.begin(), kCheckpoints.end(),
                     [&](const char* name) { return path == join_path(store.root(), name); });
}

Result<std::string> mend_checkpoint(Store& store, const std::string& path) {
  const LogEnv& env = store.env();
  TRY_ASSIGN(const auto operation, env.locks.begin());
  TRY_ASSIGN(const auto byte, env.locks.lock_byte("topics"));
  TRY_ASSIGN(const std::string text, read_file(env.fs, path, kListBytesMax));
  TRY_ASSIGN(const Checkpoint read, parse_checkpoint(text, path));
  std::vector<CheckpointEntry> entries;
  for (const CheckpointEntry& e : read.entries) {
    const auto before = std::find_if(entries.begin(), entries.end(), [&](const auto& other) {
      return other.topic == e.topic && other.partition == e.partition;
    });
    if (before != entries.end()) entries.erase(before);  // the last one counts
    entries.push_back(e);
  }
  TRY_ASSIGN(std::string kept, unused_name(env.fs, path));
  TRY(replace_file(env.fs, kept, text, env.file_mode, Durability::kNamed));
  TRY(replace_file(env.fs, path, format_checkpoint(entries), env.file_mode, Durability::kNamed));
  return kept;
}

bool can_be_missing(const Store& store, const std::string& path) {
  const std::string name = path.substr(path.rfind('/') + 1);
  const FileKind* const kind = find_file_kind(FileKind::Scope::kDirectory, name);
  return kind != nullptr && kind->deletion == FileKind::Deletion::kSafe &&
         path == join_path(store.root(), name);
}

Result<std::string> put_aside(Store& store, const std::string& path) {
  const LogEnv& env = store.env();
  TRY_ASSIGN(const auto operation, env.locks.begin());
  TRY_ASSIGN(std::string kept, unused_name(env.fs, path));
  TRY(env.fs.rename(path, kept));
  TRY(env.fs.sync_dir(env.root));
  return kept;
}

}  // namespace spool
