#include "store/verify_dir.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "base/text_file.h"
#include "io/atomic_file.h"
#include "log/appender.h"
#include "log/check/file_kinds.h"
#include "log/checkpoint.h"
#include "store/log_dir.h"
#include "store/staged_update.h"

namespace spool {

namespace {

constexpr std::size_t kOwnFileBytesMax = std::size_t{64} << 20;

/// Folders that a broker has put aside, by their ending.
bool put_aside(std::string_view name) {
  return name.ends_with("-delete") || name.ends_with("-stray") || name.ends_with("-future");
}

/// Kafka's files that have no checksum and no format of which a change could be told.
constexpr std::array<std::string_view, 4> kUncheckedFiles{
    ".lock", ".kafka_cleanshutdown", "meta.properties", "bootstrap.checkpoint"};

}  // namespace

Result<std::optional<std::string>> DirectoryCheck::read_small(const std::string& name) const {
  auto text = read_file(env_.fs, join_path(env_.root, name), kOwnFileBytesMax);
  if (text) return std::optional(std::move(*text));
  if (text.error().code == Errc::kNotFound) return std::optional<std::string>();
  return fail(text.error());
}

Result<void> DirectoryCheck::run() {
  TRY_ASSIGN(auto entries, env_.fs.list(env_.root));
  std::sort(entries.begin(), entries.end(),
            [](const DirEntry& a, const DirEntry& b) { return a.name < b.name; });
  // First: a broker that is started now removes it before it writes.
  clean_stop_ = env_.fs.stat(join_path(env_.root, ".kafka_cleanshutdown")).has_value();
  TRY(read_topics());
  const auto is_known = [&](const std::string& folder) {
    const std::size_t dash = folder.rfind('-');
    const std::string name = folder.substr(0, dash);
    const auto topic =
        std::lower_bound(topics_.begin(), topics_.end(), name,
                         [](const TopicInfo& t, const std::string& n) { return t.name < n; });
    std::int32_t partition = 0;
    return topic != topics_.end() && topic->name == name &&
           number(std::string_view(folder).substr(dash + 1), partition) &&
           std::binary_search(topic->partitions.begin(), topic->partitions.end(),
                              PartitionId(partition));
  };
  for (const DirEntry& e : entries) {
    if (!e.is_dir) {
      TRY(check_file(e.name));
      continue;
    }
    if (put_aside(e.name)) {
      findings_.push_back(note_on(join_path(env_.root, e.name),
                                  "a directory that a broker moved aside; not checked"));
    } else if (e.name == kStagingFolder) {
      const std::string folder = join_path(env_.root, e.name);
      findings_.push_back(
          topics_.empty() && !env_.fs.stat(join_path(env_.root, kCatalogueFile))
              ? damage_in(
                    folder,
                    "an unfinished backup or restore, and there are no topics yet; run it again")
              : note_on(folder, "an unfinished backup or restore; the topics are as before it"));
    } else if (!is_partition_folder(e.name)) {
      findings_.push_back(note_on(join_path(env_.root, e.name),
                                  "an unknown directory; a Kafka broker would not start"));
    } else if (!is_known(e.name) &&
               !is_partition_dir(env_.fs, join_path(env_.root, e.name)).value_or(true)) {
      findings_.push_back(
          note_on(join_path(env_.root, e.name),
                  "a directory without a log; a Kafka broker would treat it as a partition"));
    }
  }
  return {};
}

Result<void> DirectoryCheck::read_topics() {
  auto topics = store_.list_topics();
  if (!topics && topics.error().code == Errc::kCorrupt) {
    findings_.push_back(damage_in(join_path(env_.root, "spool.topics"), topics.error().message()));
    topics = store_.topics_by_folder();
  }
  if (!topics) return fail(topics.error());
  topics_ = std::move(*topics);
  for (const TopicInfo& t : topics_)
    if (!t.ours) ids_[t.name] = topic_id(t);
  return {};
}

/// The id by the broker's metadata log; where there is none, the one that most partitions of a
/// foreign topic have; nullopt when none stands out.
std::optional<Uuid> DirectoryCheck::topic_id(const TopicInfo& topic) const {
  if (topic.config_known) return topic.id;
  std::map<std::string, int> votes;
  for (const PartitionId p : topic.partitions) {
    const auto id = read_topic_id(env_.fs, store_.place(topic, p).dir);
    if (id && *id) ++votes[(*id)->text()];
  }
  const auto most = std::max_element(
      votes.begin(), votes.end(), [](const auto& a, const auto& b) { return a.second < b.second; });
  if (most == votes.end()) return std::nullopt;
  // Of two that differ each may be the right one: then both are named.
  const auto rivals = std::count_if(votes.begin(), votes.end(),
                                    [&](const auto& v) { return v.second == most->second; });
  return rivals == 1 ? Uuid::parse(most->first) : Uuid();
}

PartitionFacts DirectoryCheck::facts(const TopicInfo& topic, PartitionId partition) const {
  const std::pair key(topic.name, partition.value());
  const auto find = [&](const OffsetCheckpoint& in) -> std::optional<Offset> {
    const auto found = in.find(key);
    if (found == in.end()) return std::nullopt;
    return found->second;
  };
  PartitionFacts out;
  // Policies change, and gaps stay: what the cleaner has been at counts too.
  const bool by_config = topic.config_known && topic.config.compacts();
  out.compacted =
      topic.ours ? !topic.dense
                 : by_config || find(cleaned_).has_value() || topic.name == "__consumer_offsets" ||
                       topic.name == "__transaction_state" || topic.name == "__share_group_state";
  out.clean_stop = clean_stop_ && !topic.ours;
  out.recovery_point = find(recovery_points_);
  out.log_start = find(log_starts_);
  if (topic.ours) {
    out.topic_id = topic.id;
  } else if (const auto id = ids_.find(topic.name); id != ids_.end()) {
    out.topic_id = id->second;
  }
  return out;
}

Result<void> DirectoryCheck::check_checkpoint(const std::string& name, OffsetCheckpoint& into) {
  TRY_ASSIGN(const auto text, read_small(name));
  if (!text) return {};
  const std::string path = join_path(env_.root, name);
  const auto read = parse_checkpoint(*text, path);
  if (!read) {
    findings_.push_back(damage_in(path, read.error().message()));
    return {};
  }
  for (const CheckpointEntry& e : read->entries)
    into.insert_or_assign({e.topic, e.partition.value()}, e.offset);
  // As it is written, to the byte.
  const std::string whole = format_checkpoint(read->entries);
  if (text->empty() || (*text == whole && into.size() == read->entries.size())) return {};
  const auto differs = std::mismatch(text->begin(), text->end(), whole.begin(), whole.end()).first;
  findings_.push_back(damage_in(path, fmt::format("'{}' is malformed in line {}", path,
                                                  std::count(text->begin(), differs, '\n') + 1)));
  return {};
}

Result<void> DirectoryCheck::check_file(const std::string& name) {
  const std::string path = join_path(env_.root, name);
  if (name == "recovery-point-offset-checkpoint") return check_checkpoint(name, recovery_points_);
  if (name == "log-start-offset-checkpoint") return check_checkpoint(name, log_starts_);
  if (name == "cleaner-offset-checkpoint") return check_checkpoint(name, cleaned_);
  if (name == "replication-offset-checkpoint") return check_checkpoint(name, high_watermarks_);
  if (std::find(kUncheckedFiles.begin(), kUncheckedFiles.end(), name) != kUncheckedFiles.end())
    return {};
  if (name.ends_with(".tmp")) {
    findings_.push_back(note_on(path, "a temporary file left by an interrupted write"));
    return {};
  }
  const FileKind* const kind = find_file_kind(FileKind::Scope::kDirectory, name);
  if (kind == nullptr) {
    findings_.push_back(note_on(path, "an unknown file; not checked"));
    return {};
  }
  if (!kind->note.empty()) findings_.push_back(note_on(path, std::string(kind->note)));
  if (kind->checksum == FileKind::Checksum::kUnread) return {};
  const std::string security = join_path(env_.root, "spool.security");
  if (name == "spool.secured" && !env_.fs.stat(security))
    findings_.push_back(damage_in(security, "the file of users, ACLs and quotas is missing"));
  auto read = read_small(name);
  if (!read && read.error().code == Errc::kDenied && path.starts_with(security)) {
    findings_.push_back(note_on(path, "only its owner can read it; not checked"));
    return {};
  }
  TRY_ASSIGN(const auto text, std::move(read));
  // Files with a checksum end in a line of it.
  constexpr std::size_t kTailBytes = 22;
  const bool has_one = text && (kind->checksum == FileKind::Checksum::kRequired ||
                                (text->size() >= kTailBytes &&
                                 text->substr(text->size() - kTailBytes).starts_with("xxh3 ")));
  if (has_one && !without_checksum(*text, path))
    findings_.push_back(damage_in(path, "its checksum is wrong"));
  return {};
}

}  // namespace spool
