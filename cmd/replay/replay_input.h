#pragma once
/// What is replayed: partitions of a directory or of a cluster, merged by time.

#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>

#include "backend/worker.h"
#include "cli/context.h"
#include "consume/lane.h"
#include "consume/lane_merge.h"
#include "format/output.h"
#include "format/printer.h"

namespace spool {

struct PartitionRule;

/// One partition that is replayed. Stays where it is.
struct ReplaySource {
  ReplaySource(std::string topic_name, PartitionId p)
      : topic(std::move(topic_name)), partition(p) {}

  const std::string topic;
  const PartitionId partition;
  Offset start;            ///< at the end of the replay: where there was nothing more
  Offset limit;            ///< exclusive
  Offset log_end;          ///< when it was looked at
  std::size_t target = 0;  ///< by the target's numbers
  bool compacted = false;
  bool needs_key = false;               ///< the target takes no record without one
  const PartitionRule* rule = nullptr;  ///< that finds the target's partition
  std::size_t number = 0;               ///< by those of the resume file
  Offset next;                          ///< all below is done

  [[nodiscard]] std::string name() const { return topic + "-" + std::to_string(partition.value()); }
};

/// For one thread.
class ReplayInput {
 public:
  virtual ~ReplayInput() = default;

  /// With its configs, where they are known. Errc::kNotFound.
  [[nodiscard]] virtual Result<TopicInfo> find_topic(const std::string& name) = 0;
  /// Sets where the source begins and ends, by the options; `resumed`: it will begin elsewhere.
  [[nodiscard]] virtual Result<void> add(ReplaySource& source, bool resumed) = 0;

  /// A record and what is known of it. Borrowed until the next call.
  struct Next {
    ReplaySource* source = nullptr;  ///< null at the end
    const RecordView* record = nullptr;
    Codec codec = Codec::kNone;  ///< of its batch
  };
  /// The next one in the order of time, from each source's `start` on.
  [[nodiscard]] virtual Result<Next> next() = 0;
  /// Prints the record of the last next(), the `number`th. False when writing has failed.
  [[nodiscard]] virtual bool print(std::int64_t number, const Printer& printer, Output& output) = 0;
  /// The exit status of a replay in which nothing failed.
  [[nodiscard]] virtual int status(const Common& common, bool timed_out, std::int64_t records) = 0;
};

/// Partitions of a directory.
class LaneInput final : public ReplayInput {
 public:
  /// Borrows both.
  LaneInput(Store& store, const ConsumeOptions& options, const Common& common);

  [[nodiscard]] Result<TopicInfo> find_topic(const std::string& name) override {
    return store_.find_topic(name);
  }
  [[nodiscard]] Result<void> add(ReplaySource& source, bool resumed) override;
  [[nodiscard]] Result<Next> next() override;
  [[nodiscard]] bool print(std::int64_t number, const Printer& printer, Output& output) override;
  [[nodiscard]] int status(const Common& common, bool timed_out, std::int64_t records) override;

  // For who copies batches.
  [[nodiscard]] LaneContext& context() { return context_; }
  [[nodiscard]] Lane& lane(const ReplaySource& source);

 private:
  struct SourceLane : Lane {
    using Lane::Lane;
    ReplaySource* source = nullptr;
  };

  Store& store_;
  Worker reader_;
  LaneContext context_;
  std::list<SourceLane> lanes_;  ///< their streams borrow the places
  std::optional<LaneMerge> merge_;
  const Lane* current_ = nullptr;
};

}  // namespace spool
