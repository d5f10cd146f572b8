#pragma once
/// Turns the acknowledgements of batches, which come partition by partition, into delivery reports
/// in the order in which the records were sent.

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "backend/producer.h"
#include "client/cluster/record_marks.h"

namespace spool {

/// For one thread. Borrows the options, and calls their `on_stored`.
class OrderedReports {
 public:
  explicit OrderedReports(const ProducerOptions& options) : options_(options) {}

  /// Whether each record must be given to sent() itself.
  [[nodiscard]] bool needs_contents() const { return options_.report_contents; }
  void sent(const std::string& topic, PartitionId partition, const ProducerRecord& record);
  void sent(const std::string& topic, PartitionId partition, std::int32_t records);
  /// Reports up to the first record that is not acknowledged. False if `on_stored` has failed.
  [[nodiscard]] bool acknowledged(std::vector<remote::Stored> batches);
  /// The memory that unreported records take, roughly.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  /// What a partition has acknowledged, less what was reported.
  using Acknowledged = std::deque<remote::Stored>;
  /// Consecutive records of one partition.
  struct Sent {
    Acknowledged* partition = nullptr;
    std::int64_t records = 0;
    std::unique_ptr<BatchBuilder> contents = {};  ///< of its one record, if they are needed
  };
  [[nodiscard]] bool report(const Sent& sent, remote::Stored& batch);

  const ProducerOptions& options_;
  std::map<std::string, std::map<PartitionId, Acknowledged>> partitions_;
  std::deque<Sent> sent_;
  std::size_t bytes_ = 0;
};

}  // namespace spool
