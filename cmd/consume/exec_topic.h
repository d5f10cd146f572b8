#pragma once
/// What the commands of `consume --exec` print (exec_output.h), as records of the topic that --to
/// names.

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "client/transaction.h"
#include "consume/consume_options.h"
#include "format/framing.h"
#include "record/builder.h"
#include "store/partitioner.h"
#include "store/store.h"

namespace spool {

/// Not thread-safe.
class ExecTopic {
 public:
  /// Makes the topic where it is missing.
  [[nodiscard]] static Result<std::unique_ptr<ExecTopic>> open(Store& store,
                                                               const ConsumeOptions& options);

  /// Adds what a command has printed, the whole file `output`, to what the transaction holds.
  /// Errc::kInvalid, Errc::kTooLarge name the record that does not fit.
  [[nodiscard]] Result<void> hold(int output);
  [[nodiscard]] client::Transaction& transaction() { return transaction_; }

 private:
  ExecTopic(Store& store, TopicInfo topic, FramingOptions framing);
  [[nodiscard]] Result<void> add(const ParsedRecord& record, Framer& framer);
  [[nodiscard]] Result<void> seal(PartitionId partition, BatchBuilder& builder);

  Store& store_;
  const TopicInfo topic_;
  const FramingOptions framing_;
  const Codec codec_;
  std::unique_ptr<Compressor> compressor_;
  Partitioner partitioner_;
  std::map<PartitionId, BatchBuilder> open_;
  TimestampMs now_;
  client::Transaction transaction_;
};

}  // namespace spool
