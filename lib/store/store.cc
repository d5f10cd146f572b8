#include "store/store.h"

#include <algorithm>
#include <charconv>
#include <map>

#include <fmt/format.h>

#include "base/nearest.h"
#include "base/place_name.h"
#include "base/shell_words.h"
#include "log/appender.h"
#include "log/checkpoint.h"
#include "log/cluster_member.h"
#include "log/deletion/reserve.h"
#include "log/deletion/retention.h"
#include "store/catalogue_watch.h"
#include "store/gaps.h"
#include "store/internal_topics.h"
#include "store/log_dir.h"
#include "store/new_directory.h"
#include "store/staged_update.h"
#include "store/upkeep.h"

namespace spool {

namespace {

constexpr std::size_t kTopicNameMax = 249;
constexpr std::int64_t kTieredSegmentBytesMin = std::int64_t{16} << 20;

/// Only what is of our catalogue expires by itself.
LogConfig log_config(const TopicConfig& c, bool ours) {
  LogConfig out;
  out.segment_bytes = c.segment_bytes();
  out.segment_ms = c.roll_ms();
  out.segment_index_bytes = c.segment_index_bytes();
  out.index_interval_bytes = c.index_interval_bytes();
  out.append_time = c.log_append_time();
  out.compact = ours && c.compacts();
  out.tier.discards = ours && !c.remote_storage() && c.remote_delete_on_disable();
  if (ours && c.remote_storage()) {
    out.tier = {true, !c.remote_copy_disabled(), false,
                std::max<std::int64_t>(c.local_retention_ms(), -1),
                std::max<std::int64_t>(c.local_retention_bytes(), -1)};
    // Only closed segments can leave the disk.
    if (out.tier.local_bytes >= 0 && !c.is_set("segment.bytes"))
      out.segment_bytes =
          std::clamp(out.tier.local_bytes / 4, kTieredSegmentBytesMin, out.segment_bytes);
  }
  if (!ours || !c.deletes()) return out;
  out.retention_ms = age_limit(c);
  out.retention_bytes = std::max<std::int64_t>(c.retention_bytes(), -1);
  out.segment_bytes = segment_bytes_for(out.segment_bytes, out.retention_bytes);
  out.segment_ms = segment_ms_for(out.segment_ms, out.retention_ms);
  return out;
}

/// Shared by the copies of a place, because an appender asks for its config with every append.
struct WatchedConfig {
  std::mutex mutex;
  CatalogueWatch catalogue;
  std::optional<LogConfig> config;
};

}  // namespace

TopicInfo topic_info(const CatalogueEntry& e) {
  TopicInfo t;
  t.name = e.name;
  t.id = e.id;
  t.ours = t.config_known = true;
  t.dense = e.dense;
  t.config = e.config;
  for (std::int32_t p = 0; p < e.partitions; ++p)
    t.partitions.emplace_back(p);
  return t;
}

std::int64_t segment_bytes_of(const TopicInfo& topic) {
  return log_config(topic.config.own(), topic.ours).segment_bytes;
}

namespace {

/// "name-7" -> name, 7. Folders on their way out ("-delete", "-stray", "-future") are none.
bool split_folder(std::string_view folder, std::string& topic, std::int32_t& partition) {
  const std::size_t dash = folder.rfind('-');
  if (dash == std::string_view::npos || dash == 0) return false;
  const std::string_view digits = folder.substr(dash + 1);
  const auto [end, problem] =
      std::from_chars(digits.data(), digits.data() + digits.size(), partition);
  if (problem != std::errc() || end != digits.data() + digits.size() || partition < 0) return false;
  if (digits.size() > 1 && digits.front() == '0') return false;
  topic = folder.substr(0, dash);
  return check_topic_name(topic).has_value();
}

/// Whoever made the directory may have died before its name was on disk. As long as nobody has
/// written to it, that is made good.
Result<void> keep_name(Fs& fs, const std::string& root) {
  if (fs.stat(join_path(root, kLocksFile))) return {};
  auto done = fs.sync_dir(parent_path(root));
  // A parent that we may not open is of somebody else, who made the directory for us.
  if (!done && done.error().code == Errc::kDenied) return {};
  return done;
}

}  // namespace

Result<void> check_topic_name(std::string_view name) {
  const auto legal = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
  };
  if (!name.empty() && name.size() <= kTopicNameMax && name != "." && name != ".." &&
      std::all_of(name.begin(), name.end(), legal))
    return {};
  return fail(
      Errc::kUsage, fmt::format("'{}' is not a valid topic name", name),
      {fmt::format("use 1 to {} letters, digits, '.', '_' and '-' ('.' and '..' are not allowed)",
                   kTopicNameMax)});
}

bool is_partition_folder(std::string_view name) {
  std::string topic;
  std::int32_t partition = 0;
  return split_folder(name, topic, partition);
}

Store::Store(const Options& options, const std::string& root, const FileStat& st)
    : locks_(std::make_unique<DirLocks>(options.fs, root, st.mode & 0666U, options.give_up)),
      env_{.fs = options.fs,
           .clock = options.clock,
           .locks = *locks_,
           .root = root,
           .boot_id = {},
           .file_mode = st.mode & 0666U,
           .dir_mode = st.mode & 06777U,
           .reporter = options.reporter,
           .helpers = options.helpers,
           .checking = options.checking,
           .compact_later = options.compact_later,
           .stop = options.stop,
           .segment_source = options.segment_source},
      on_deleted_(options.on_deleted) {}

Result<std::unique_ptr<Store>> Store::open(const Options& options, const std::string& root) {
  const auto st = options.fs.stat(root);
  if (!st && st.error().code == Errc::kNotFound)
    return fail(Errc::kNotFound, fmt::format("directory '{}' does not exist", root));
  if (!st) return fail(st.error());
  if (!st->is_dir) return fail(Errc::kNotFound, fmt::format("'{}' is not a directory", root));
  auto store = std::unique_ptr<Store>(new Store(options, root, *st));
  TRY_ASSIGN(const FsKind kind, options.fs.kind(root));
  store->shared_host_fs_ = kind.shared_host;
  TRY(finish_staged_update(store->env_));
  const std::string starts = join_path(root, kLogStartCheckpoint);
  if (const auto read = read_checkpoint(options.fs, starts);
      read && read->damaged && !is_cluster_node(store->env_))
    store->env_.reporter.warning(
        fmt::format("'{}' is damaged: trimmed records may reappear", starts),
        {"to rebuild it, run: " + spool_command_in(root, "topics repair")});
  return store;
}

Result<std::unique_ptr<Store>> Store::open_for_writing(const Options& options,
                                                       const std::string& root, bool make) {
  if (make) {
    const auto st = options.fs.stat(root);
    if (!st && st.error().code == Errc::kNotFound) TRY(make_dirs(options.fs, root, options.home));
  }
  TRY_ASSIGN(auto store, open(options, root));
  // Of a server's directory only the server writes the files; else an append would fail late.
  const auto st = options.fs.stat(root);
  if (st && st->sticky && !options.fs.stat(join_path(root, "spool.sock")))
    return fail(Errc::kDenied,
                fmt::format("'{}' has the sticky bit set, so only its owner can write", root),
                {"to remove the bit, run: chmod -t " + shell_word(root)});
  if (store->shared_host_fs_ && !options.any_fs) {
    TRY_ASSIGN(const FsKind kind, options.fs.kind(root));
    return fail(
        Errc::kConflict,
        fmt::format(
            "'{}' is on {}, where other hosts can write at the same time, so only reading is safe",
            root, kind.name),
        {"set SPOOL_ANY_FS=1 if no other host writes to it"});
  }
  TRY(keep_name(options.fs, root));
  TRY_ASSIGN(store->env_.boot_id, options.fs.boot_id());
  top_up_reserve(store->env_);
  return store;
}

const MetadataImage* Store::metadata() {
  const std::lock_guard guard(metadata_mutex_);
  if (!metadata_read_) {
    metadata_read_ = true;
    auto read = read_metadata_log(env_);
    if (read) {
      metadata_ = std::move(*read);
    } else {
      env_.reporter.event("cannot read topic configs from the broker's metadata log: " +
                          read.error().message());
    }
  }
  return metadata_ ? &*metadata_ : nullptr;
}

/// What the broker's metadata log says of a foreign topic.
void Store::add_metadata(TopicInfo& topic) {
  const MetadataImage* image = metadata();
  const MetadataTopic* known = image != nullptr ? image->find(topic.name) : nullptr;
  // Another id: a folder that the broker does not take for this topic's either.
  if (known == nullptr || (topic.id && *topic.id != known->id)) return;
  topic.id = known->id;
  topic.config_known = true;
  topic.config = known->config;
  topic.replicas = known->partitions;
}

/// Topics that have folders with a log in them, and are not of the catalogue; all, or one. Others
/// have folders like "logs-2024" too. Folders on their way out are nobody's any more.
Result<std::vector<TopicInfo>> Store::foreign_topics(const std::string* only,
                                                     const Catalogue& catalogue) {
  TRY_ASSIGN(const auto entries, env_.fs.list(env_.root));
  const bool marked = has_log_marks(entries);
  std::map<std::string, TopicInfo> found;
  std::string topic;
  std::int32_t partition = 0;
  for (const DirEntry& e : entries) {
    if (!e.is_dir || !split_folder(e.name, topic, partition)) continue;
    if (only != nullptr && topic != *only) continue;
    if (find_entry(catalogue, topic).found) continue;
    const auto partition_dir = is_partition_dir(env_.fs, join_path(env_.root, e.name));
    // Whoever asks for it by name is told why it cannot be read.
    if (!partition_dir && only != nullptr) return fail(partition_dir.error());
    if (!partition_dir.value_or(marked)) continue;
    const bool leaving =
        std::any_of(catalogue.leaving.begin(), catalogue.leaving.end(), [&](const LeavingTopic& l) {
          if (l.name != topic) return false;
          const auto id = read_topic_id(env_.fs, join_path(env_.root, e.name));
          return id && (!*id || **id == l.id);
        });
    if (leaving) continue;
    TopicInfo& t = found[topic];
    t.name = topic;
    t.partitions.emplace_back(partition);
  }
  std::vector<TopicInfo> out;
  for (auto& [name, t] : found) {
    std::sort(t.partitions.begin(), t.partitions.end());
    out.push_back(std::move(t));
  }
  return out;
}

/// The catalogue and the foreign topics of one moment: a folder that was made or removed between
/// the look at the one and the look at the others is nobody's foreign topic.
Result<Store::Seen> Store::look(const std::string* only) {
  constexpr int kAttempts = 100;
  Seen seen;
  TRY_ASSIGN(seen.catalogue, current_catalogue(env_));
  for (int attempt = 0;; ++attempt) {
    if (only != nullptr && find_entry(*seen.catalogue, *only).found) return seen;
    TRY_ASSIGN(seen.foreign, foreign_topics(only, *seen.catalogue));
    if (seen.foreign.empty() || attempt >= kAttempts) return seen;
    // Ids never come back, so that an equal list means that nothing changed in between.
    TRY_ASSIGN(auto now, current_catalogue(env_));
    if (now == seen.catalogue || format_catalogue(*now) == format_catalogue(*seen.catalogue))
      return seen;
    seen.catalogue = std::move(now);
  }
}

std::optional<std::vector<std::string>> Store::recent_foreign_names() {
  const std::lock_guard guard(metadata_mutex_);
  if (steady_ms() >= foreign_names_until_ms_) return std::nullopt;
  return foreign_names_;
}

namespace {

// Among this many topics, a listing of the foreign ones is used again for a moment.
constexpr std::size_t kManyTopics = 64;
constexpr std::int64_t kListingLastsMs = 100;

std::vector<std::string> topic_names(const std::vector<TopicInfo>& topics) {
  std::vector<std::string> names;
  names.reserve(topics.size());
  for (const TopicInfo& t : topics)
    names.push_back(t.name);
  return names;
}

/// Says more where it is easily told: a name that is nearly the same, or the wrong directory.
Error no_topic(const LogEnv& env, const std::string& name, const Catalogue& catalogue) {
  const std::string what = PlaceName::of_directory(env.root).lacks("topic", name).context;
  Nearest nearest(name);
  for (const CatalogueEntry& e : catalogue.topics)
    nearest.offer(e.name);
  if (catalogue.topics.empty()) {
    if (const auto checked = check_log_dir(env.fs, env.root);
        !checked && checked.error().code == Errc::kNotFound)
      return {Errc::kNotFound,
              0,
              fmt::format("topic '{}' does not exist: {}", name, checked.error().context),
              Cause::kOther,
              {},
              checked.error().hints};
    std::string topic;
    std::int32_t partition = 0;
    for (const DirEntry& e : env.fs.list(env.root).value_or(std::vector<DirEntry>()))
      if (e.is_dir && split_folder(e.name, topic, partition) &&
          is_partition_dir(env.fs, join_path(env.root, e.name)).value_or(false))
        nearest.offer(topic);
  }
  return {Errc::kNotFound, 0, what + nearest.question()};
}

Unexpected name_is_taken(const std::string& name, const std::string& other) {
  if (other == name) return fail(Errc::kExists, fmt::format("topic '{}' already exists", name));
  return fail(Errc::kExists, fmt::format("topic '{}' collides with '{}': Kafka does not allow "
                                         "names that differ only in '.' and '_'",
                                         name, other));
}

/// Returns a name in the catalogue that has the first `fixed` characters of `name`, and after them
/// differs from it only in '.' and '_'. It follows only the beginnings that some name has.
std::optional<std::string> similar_name(const Catalogue& catalogue, std::string name,
                                        std::size_t fixed) {
  const std::size_t mark = name.find_first_of("._", fixed);
  const std::string start = name.substr(0, mark);
  const CataloguePlace place = find_entry(catalogue, start);
  if (mark == name.npos) return place.found ? std::optional(name) : std::nullopt;
  if (place.at == catalogue.topics.size() || !catalogue.topics[place.at].name.starts_with(start))
    return std::nullopt;
  for (const char c : {'.', '_'}) {
    name[mark] = c;
    if (auto found = similar_name(catalogue, name, mark + 1)) return found;
  }
  return std::nullopt;
}

}  // namespace

Result<void> check_no_collision(const std::string& name, const Catalogue& catalogue) {
  if (const auto other = similar_name(catalogue, name, 0)) return name_is_taken(name, *other);
  return {};
}

Result<void> Store::check_new_name(const std::string& name, const Catalogue& catalogue) {
  TRY(check_creatable(name));
  auto foreign = recent_foreign_names();
  if (!foreign) {
    TRY_ASSIGN(const auto topics, foreign_topics(nullptr, catalogue));
    foreign = topic_names(topics);
    const std::lock_guard guard(metadata_mutex_);
    foreign_names_ = *foreign;
    if (catalogue.topics.size() >= kManyTopics)
      foreign_names_until_ms_ = steady_ms() + kListingLastsMs;
  }
  TRY(check_no_collision(name, catalogue));
  const auto blurred = [](char c) { return c == '.' ? '_' : c; };
  for (const std::string& other : *foreign)
    if (std::ranges::equal(name, other, {}, blurred, blurred)) return name_is_taken(name, other);
  return {};
}

Result<TopicInfo> Store::find_topic(const std::string& name) {
  TRY(check_topic_name(name));
  if (const auto recent = recent_foreign_names();
      recent && std::ranges::count(*recent, name) == 0) {
    TRY_ASSIGN(const auto catalogue, current_catalogue(env_));
    if (!find_entry(*catalogue, name).found)
      return fail(PlaceName::of_directory(env_.root).lacks("topic", name));
  }
  TRY_ASSIGN(Seen seen, look(&name));
  const Catalogue& catalogue = *seen.catalogue;
  if (const auto place = find_entry(catalogue, name); place.found)
    return topic_info(catalogue.topics[place.at]);
  auto& foreign = seen.foreign;
  // Until the first commit, a group looks for the offsets' topic at each topic that it joins.
  if (foreign.empty() && is_internal_topic(name) && catalogue.topics.size() >= kManyTopics) {
    TRY_ASSIGN(const Seen all, look(nullptr));
    const std::lock_guard guard(metadata_mutex_);
    foreign_names_ = topic_names(all.foreign);
    foreign_names_until_ms_ = steady_ms() + kListingLastsMs;
  }
  if (foreign.empty()) return fail(no_topic(env_, name, catalogue));
  TopicInfo topic = std::move(foreign.front());
  const auto first = place(topic, topic.partitions.front());
  TRY_ASSIGN(topic.id, read_topic_id(env_.fs, first.dir));
  add_metadata(topic);
  return topic;
}

Result<std::vector<TopicInfo>> Store::list_topics() {
  TRY_ASSIGN(Seen seen, look(nullptr));
  std::vector<TopicInfo> out = std::move(seen.foreign);
  for (TopicInfo& t : out)
    add_metadata(t);
  for (const CatalogueEntry& e : seen.catalogue->topics)
    out.push_back(topic_info(e));
  std::sort(out.begin(), out.end(),
            [](const TopicInfo& a, const TopicInfo& b) { return a.name < b.name; });
  return out;
}

PartitionPlace Store::place(const TopicInfo& topic, PartitionId partition) {
  PartitionPlace p;
  p.dir = fmt::format("{}/{}-{}", env_.root, topic.name, partition.value());
  p.topic = topic.name;
  p.partition = partition;
  p.topic_id = topic.id;
  p.ours = topic.ours;
  p.dense = topic.dense;
  p.config = log_config(topic.config.own(), topic.ours);
  if (!topic.ours) return p;
  const auto now = [this, name = topic.name, id = *topic.id]() -> Result<CatalogueEntry> {
    TRY_ASSIGN(const auto catalogue, current_catalogue(env_));
    const auto at = find_entry(*catalogue, name);
    if (at.found && catalogue->topics[at.at].id == id) return catalogue->topics[at.at];
    return fail(Errc::kDeleted, fmt::format("topic '{}' was deleted", name));
  };
  p.confirm = [now]() -> Result<void> {
    TRY(now());
    return {};
  };
  if (topic.dense) {
    p.still_dense = [now] {
      const auto entry = now();
      return !entry || entry->dense;
    };
    p.allow_gaps = [this, name = topic.name, id = *topic.id] {
      return spool::allow_gaps(env_, name, id);
    };
  }
  if (!topic.served)
    p.config_now = [this, now, last = std::make_shared<WatchedConfig>()]() -> Result<LogConfig> {
      const std::lock_guard guard(last->mutex);
      if (last->catalogue.changed(env_)) last->config.reset();
      if (!last->config) {
        TRY_ASSIGN(const CatalogueEntry entry, now());
        last->config = log_config(entry.config, /*ours=*/true);
      }
      return *last->config;
    };
  return p;
}

}  // namespace spool
