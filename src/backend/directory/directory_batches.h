#pragma once
/// The StoredBatches of a directory.

#include "backend/resume/stored_batches.h"

namespace spool {

class DirectoryBatches final : public StoredBatches {
 public:
  explicit DirectoryBatches(Store& store) : store_(store) {}

  Result<Bounds> bounds(const TopicInfo& topic, PartitionId partition) override;
  Result<void> read(const TopicInfo& topic, PartitionId partition, Offset from,
                    const Visit& visit) override;
  Result<Restores> restores(const std::string& topic) override {
    return read_restores(store_.env(), topic);
  }
  Result<void> end_abandoned() override;

 private:
  Store& store_;
};

}  // namespace spool
