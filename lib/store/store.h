#pragma once
/// A log directory: its topics, ours (of the catalogue) and foreign (folders that a broker wrote),
/// and what appenders and readers need to work on them.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "base/reporter.h"
#include "base/result.h"
#include "io/dir_locks.h"
#include "io/fs.h"
#include "log/place.h"
#include "store/catalogue.h"
#include "store/metadata_log.h"

namespace spool {

struct TopicInfo {
  std::string name;
  std::optional<Uuid> id;
  std::vector<PartitionId> partitions;  ///< ascending; of a foreign topic those that have a folder
  bool ours = false;
  bool dense = false;
  /// Ours, or foreign and told by the broker's metadata log. Else nothing is known, and nothing may
  /// be expired or compacted.
  bool config_known = false;
  /// With a server's defaults among its configs; who has it open hears of changes from the server.
  bool served = false;
  TopicConfig config;
  std::map<PartitionId, MetadataPartition> replicas;  ///< as that log has them
};

/// What topics alter changes.
struct TopicChange {
  std::vector<std::pair<std::string, std::string>> set{};
  std::vector<std::string> erase{};          ///< back to the defaults
  std::optional<std::int32_t> partitions{};  ///< only grows
};

/// 1 to 249 of [A-Za-z0-9._-], not "." or "..". Errc::kUsage otherwise.
[[nodiscard]] Result<void> check_topic_name(std::string_view name);
/// Errc::kExists if the catalogue has the name, or one that differs from it only in '.' and '_'.
[[nodiscard]] Result<void> check_no_collision(const std::string& name, const Catalogue& catalogue);
/// Whether a folder of this name is a partition: "TOPIC-N".
[[nodiscard]] bool is_partition_folder(std::string_view name);
/// Topics of brokers and clients themselves: __consumer_offsets and its like.
[[nodiscard]] inline bool is_internal_topic(std::string_view name) {
  return name.starts_with("__");
}

/// Thread-safe but for open and create.
class Store {
 public:
  struct Options {
    Fs& fs;
    Clock& clock;
    Reporter reporter;
    std::string home;     ///< folders made below it are private; may be empty
    bool any_fs = false;  ///< write on file systems of several hosts too
    /// As LogEnv::stop, and as DirLocks' give_up.
    std::function<bool()> stop = {};
    std::function<bool()> give_up = {};
    /// As in LogEnv.
    Helpers* helpers = nullptr;
    std::function<void(const std::string& partition, std::int64_t done, std::int64_t total)>
        checking = {};
    std::function<void(const LogEnv& env, const PartitionPlace& place)> compact_later = {};
    /// Called with byte `topics` held when the topics of these names are gone, with their folders:
    /// forgets what is kept of them elsewhere, such as offsets of groups. Called again by the next
    /// change of the list of topics where it failed, or the process died in it.
    std::function<Result<void>(Store& store, const std::set<std::string>& topics)> on_deleted = {};
    SegmentSource* segment_source = nullptr;
  };

  /// For reading; nothing is written, made or locked. Errc::kNotFound when the directory is
  /// missing.
  [[nodiscard]] static Result<std::unique_ptr<Store>> open(const Options& options,
                                                           const std::string& root);
  /// For writing. `make`: a missing directory is made, durably. Errc::kConflict on a file system
  /// that other hosts may write to at the same time; Errc::kDenied in one of others with the sticky
  /// bit.
  [[nodiscard]] static Result<std::unique_ptr<Store>> open_for_writing(const Options& options,
                                                                       const std::string& root,
                                                                       bool make);

  /// Errc::kNotFound for a topic that is neither in the catalogue nor a folder.
  [[nodiscard]] Result<TopicInfo> find_topic(const std::string& name);
  /// All, by name, internal ones too.
  [[nodiscard]] Result<std::vector<TopicInfo>> list_topics();
  /// All that have folders, by name; the catalogue is not looked at, and none counts as ours.
  [[nodiscard]] Result<std::vector<TopicInfo>> topics_by_folder() {
    return foreign_topics(nullptr, Catalogue());
  }

  /// Durable on return; partition folders are made by whoever first appends. Errc::kExists when
  /// there is one, Errc::kConflict in a directory whose topics belong to a broker.
  [[nodiscard]] Result<TopicInfo> create_topic(const std::string& name, std::int32_t partitions,
                                               const TopicConfig& config);
  /// The same, under an id that others gave it.
  [[nodiscard]] Result<TopicInfo> adopt_topic(const std::string& name, const Uuid& id,
                                              std::int32_t partitions, const TopicConfig& config);

  /// Whether create_topic() would refuse the name now.
  [[nodiscard]] Result<void> may_create(const std::string& name);
  /// Errc::kConflict in a directory whose topics belong to a broker: says that `name` cannot be
  /// `what`.
  [[nodiscard]] Result<void> refuse_brokers_topics(const std::string& name, const char* what);

  /// Durable on return. The topic as it is then; with `dry_run` as it would be, and nothing is
  /// written nor locked. Running writers take the whole new config before their next append.
  /// Errc::kNotFound,
  /// Errc::kUsage for what does not fit, Errc::kConflict for a topic that is not of our catalogue.
  [[nodiscard]] Result<TopicInfo> alter_topic(const std::string& name, const TopicChange& change,
                                              bool dry_run);

  /// Deletes just this topic, not a later one of the same name. On return it is gone durably, and
  /// its folders are: renamed as Kafka does, each under its append byte, then removed; on_deleted
  /// was called. On a full disk its records may be gone before. A folder with another id stays.
  /// Errc::kDeleted when somebody else was first, Errc::kConflict for a topic that is not of our
  /// catalogue; another error with the topic gone but something of it left, which the next change
  /// of the catalogue removes.
  [[nodiscard]] Result<void> delete_topic(const TopicInfo& topic);

  /// The outcome for each topic, or an error that has left all of them as they were.
  template <class T>
  using Outcomes = Result<std::vector<Result<T>>>;
  // These three do the same for one or more topics, and write the catalogue once for all of them.
  [[nodiscard]] Outcomes<TopicInfo> create_topics(std::span<const std::string> names,
                                                  std::int32_t partitions,
                                                  const TopicConfig& config);
  [[nodiscard]] Outcomes<TopicInfo> alter_topics(std::span<const std::string> names,
                                                 const TopicChange& change);
  /// Unlike delete_topic(), it fails with Errc::kNoSpace instead of emptying a topic to make room.
  [[nodiscard]] Outcomes<void> delete_topics(std::span<const TopicInfo> topics);

  /// A partition of our catalogue that other servers keep from now on: nobody finds its folder on
  /// return, durably so, and remove_dropped() removes it. False where there is none. Nobody here
  /// may have the partition open.
  [[nodiscard]] Result<bool> drop_partition(const TopicInfo& topic, PartitionId partition);
  /// Moves the folders of a topic of our catalogue into a log directory of their own below
  /// `spool.orphans`, durably, and gives its path; empty if there was no folder.
  [[nodiscard]] Result<std::string> set_aside(const TopicInfo& topic);
  /// Removes what was dropped, also by a process that died since.
  [[nodiscard]] Result<void> remove_dropped();
  /// Errc::kConflict when delete_topic() would refuse.
  [[nodiscard]] Result<void> may_delete(const TopicInfo& topic);

  [[nodiscard]] PartitionPlace place(const TopicInfo& topic, PartitionId partition);
  [[nodiscard]] const LogEnv& env() const { return env_; }
  [[nodiscard]] const std::string& root() const { return env_.root; }
  [[nodiscard]] bool shared_host_fs() const { return shared_host_fs_; }

 private:
  Store(const Options& options, const std::string& root, const FileStat& st);
  struct Seen {
    std::shared_ptr<const Catalogue> catalogue;
    std::vector<TopicInfo> foreign;  ///< by name
  };
  [[nodiscard]] Result<Seen> look(const std::string* only);
  [[nodiscard]] Result<std::vector<TopicInfo>> foreign_topics(const std::string* only,
                                                              const Catalogue& catalogue);
  [[nodiscard]] Result<void> check_new_name(const std::string& name, const Catalogue& catalogue);
  [[nodiscard]] std::optional<std::vector<std::string>> recent_foreign_names();
  void add_metadata(TopicInfo& topic);
  [[nodiscard]] const MetadataImage* metadata();

  [[nodiscard]] Outcomes<TopicInfo> add_entries(const std::vector<CatalogueEntry>& entries);
  [[nodiscard]] Result<CatalogueEntry> altered_entry(const Catalogue& catalogue,
                                                     const std::string& name,
                                                     const TopicChange& change, bool dry_run);
  // For changes of the catalogue; all need byte `topics`.
  [[nodiscard]] Result<void> check_growth(const CatalogueEntry& entry, std::int32_t partitions);
  [[nodiscard]] Result<void> check_new_entry(const CatalogueEntry& entry,
                                             const Catalogue& catalogue, const Catalogue& added,
                                             const Error* leftover);
  [[nodiscard]] std::map<std::string, Error> finish_leaving(Catalogue& catalogue);

  std::unique_ptr<DirLocks> locks_;
  LogEnv env_;
  bool shared_host_fs_ = false;
  std::function<Result<void>(Store&, const std::set<std::string>&)> on_deleted_;
  std::mutex metadata_mutex_;  ///< guards all below
  /// While many topics are created in a row, the directory is not listed again for each.
  std::vector<std::string> foreign_names_;
  std::int64_t foreign_names_until_ms_ = 0;
  bool metadata_read_ = false;
  std::optional<MetadataImage> metadata_;
};

/// An entry of the catalogue as a topic.
[[nodiscard]] TopicInfo topic_info(const CatalogueEntry& entry);
/// What its segments are ended at; less than segment.bytes where retention.bytes is small. A batch
/// should not have more: what is kept would be so much over retention.bytes.
[[nodiscard]] std::int64_t segment_bytes_of(const TopicInfo& topic);

inline constexpr std::int32_t kPartitionsMax = 100000;

}  // namespace spool
