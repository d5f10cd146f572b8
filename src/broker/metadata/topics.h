#pragma once
/// The topics of a served directory, with their partitions as the server has them.

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "base/uuid.h"
#include "broker/partition/partition.h"
#include "net/workers.h"
#include "store/store.h"

namespace spool::broker {

/// As of one moment; the partitions live on in later ones.
struct Topic {
  TopicInfo info;                                      ///< with the configs that were set for it
  std::vector<std::shared_ptr<Partition>> partitions;  ///< by number; empty where there is none

  [[nodiscard]] std::shared_ptr<Partition> partition(std::int32_t number) const {
    if (number < 0 || static_cast<std::size_t>(number) >= partitions.size()) return nullptr;
    return partitions[static_cast<std::size_t>(number)];
  }
};
using TopicPtr = std::shared_ptr<const Topic>;

/// Thread-safe. Changes wait for the disk.
class Topics {
 public:
  Topics(Store& store, net::Workers& workers)
      : store_(store), workers_(workers), descriptors_([this](bool all) { close_files(all); }) {}

  /// Reads what is in the directory.
  [[nodiscard]] Result<void> load();

  /// nullptr where there is none.
  [[nodiscard]] TopicPtr find(std::string_view name) const;
  [[nodiscard]] TopicPtr find(const Uuid& id) const;
  /// By name.
  [[nodiscard]] std::vector<TopicPtr> all() const;

  /// Another one after each change; as long as somebody has it, none is like it.
  [[nodiscard]] std::shared_ptr<const void> moment() const { return now(); }

  /// As Store has them.
  [[nodiscard]] Result<TopicPtr> create(const std::string& name, std::int32_t partitions,
                                        const TopicConfig& config);
  [[nodiscard]] Result<void> remove(const Topic& topic);
  /// Partitions that are open go on under the new configs.
  [[nodiscard]] Result<TopicPtr> alter(const std::string& name, const TopicChange& change);

  /// The same for a topic that others have too. Each new partition is prepared before anybody can
  /// find it.
  using Prepare = std::function<void(Partition&)>;
  [[nodiscard]] Result<TopicPtr> adopt(const std::string& name, const Uuid& id,
                                       std::int32_t partitions, const TopicConfig& config,
                                       const Prepare& prepare);
  [[nodiscard]] Result<TopicPtr> alter(const std::string& name, const TopicChange& change,
                                       const Prepare& prepare);

  /// What holds for topics that say nothing themselves; for those that are open too.
  void set_defaults(const TopicConfig& defaults);
  /// Before load(). A partition keeps a producer no longer than its coordinator does.
  void set_transactional_id_expiration(std::int64_t ms) {
    transactional_expiry_ms_ = std::min(ms, ProducerExpiry::kDefaultMs);
  }
  [[nodiscard]] std::int64_t transactional_expiry_ms() const { return transactional_expiry_ms_; }
  /// With the defaults among its configs.
  [[nodiscard]] TopicInfo effective(TopicInfo info) const;
  /// As spool::upkeep_place() for an effective() topic. Its config_now follows this broker.
  [[nodiscard]] PartitionPlace upkeep_place(const TopicInfo& topic, PartitionId partition) const;
  /// Gives a partition the effective() `topic`. False if its configs have changed since.
  [[nodiscard]] bool configure_if_current(const TopicInfo& topic, PartitionId partition);

  /// Where partitions take from what they open.
  [[nodiscard]] Descriptors& descriptors() { return descriptors_; }
  /// Whether there are few left; then partitions that nobody needs now are closed in a moment.
  [[nodiscard]] bool few_descriptors();

  /// Closes all partitions that are open; the first failure is given.
  [[nodiscard]] Result<void> close();

 private:
  struct Snapshot {
    std::map<std::string, TopicPtr, std::less<>> by_name;
    std::map<Uuid, TopicPtr> by_id;
  };
  [[nodiscard]] std::shared_ptr<const Snapshot> now() const;
  [[nodiscard]] TopicPtr make(const TopicInfo& info, const Snapshot& before,
                              const Prepare& prepare = {});
  [[nodiscard]] TopicPtr add(const TopicInfo& info, const Prepare& prepare);
  [[nodiscard]] PartitionPlace append_place(const TopicInfo& topic, PartitionId partition) const;
  void configure(const Topic& topic);
  void close_files(bool all);

  Store& store_;
  std::int64_t transactional_expiry_ms_ = ProducerExpiry::kDefaultMs;
  net::Workers& workers_;
  Descriptors descriptors_;
  std::mutex change_mutex_;   ///< one change at a time
  mutable std::mutex mutex_;  ///< guards what follows
  std::shared_ptr<const Snapshot> snapshot_ = std::make_shared<Snapshot>();
  TopicConfig defaults_;
};

}  // namespace spool::broker
