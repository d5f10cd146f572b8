#pragma once
/// A topic of a log directory on the simulated disk, which other processes change.

#include "store/store.h"
#include "topic.h"

namespace spool::sim {

class DirectoryTopic final : public Topic {
 public:
  /// Creates the topic, and the directory if it is missing.
  DirectoryTopic(World& world, std::string dir, std::string name, int partitions, bool compacted);

  void append(int partition, std::string batch) override;
  void trim(int partition) override;
  void compact(int partition) override;
  bool truncate(int partition) override;
  std::vector<Record> history(int partition) override;
  std::vector<Record> readable(int partition) override;
  int size() const override { return partitions_; }
  void add_partition() override;
  void limit_batches(int bytes);

 private:
  struct Opened {
    std::unique_ptr<Store> store;
    TopicInfo topic;
    PartitionPlace place;
  };
  [[nodiscard]] std::unique_ptr<Store> open_store();
  [[nodiscard]] Opened open(int partition);
  /// Keeps what `remove` takes from the log for history().
  void remove_records(int partition, const std::function<void(Opened&)>& remove);

  World& world_;
  const std::string dir_;
  const std::string name_;
  int partitions_;
  std::map<int, std::vector<Record>> removed_;
};

}  // namespace spool::sim
