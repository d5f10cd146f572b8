#pragma once
/// The StoredBatches of a directory.

#include "backend/stored_batches.h"

namespace spool {

class DirectoryBatches final : public StoredBatches {
 public:
  explicit DirectoryBatches(Store& store) : store_(store) {}

  Result<Bounds> bounds(const TopicInfo& topic, PartitionId partition) override;
  Result<void> read(const TopicInfo& topic, PartitionId partition, Offset from,
                    const Visit& visit) override;
  Result<void> end_abandoned() override;

 private:
  Store& store_;
};

struct LocalRecord {
  Witness witness;  ///< with its source_checksum()
  Offset batch_end;
};
/// The record or marker at an offset; nullopt if no local segment has it, or it cannot be read.
[[nodiscard]] std::optional<LocalRecord> local_record(const LogEnv& env,
                                                      const PartitionPlace& place, Offset offset);

}  // namespace spool
