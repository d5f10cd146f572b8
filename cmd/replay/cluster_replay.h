#pragma once
/// The ends of `spool replay` that are clusters.

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cli/cluster.h"
#include "consume/cluster_lanes.h"
#include "remote/producer.h"
#include "remote/transactions.h"
#include "replay/cluster_book.h"
#include "replay/replay_input.h"
#include "replay/replay_target.h"

namespace spool {

/// Partitions of a cluster.
class ClusterInput final : public ReplayInput {
 public:
  /// Borrows both. Nothing is connected yet.
  [[nodiscard]] static Result<std::unique_ptr<ClusterInput>> open(const ClusterCommon& cluster,
                                                                  const ConsumeOptions& options);

  [[nodiscard]] Result<TopicInfo> find_topic(const std::string& name) override;
  [[nodiscard]] Result<void> add(ReplaySource& source, bool resumed) override;
  [[nodiscard]] Result<Next> next() override;
  [[nodiscard]] bool print(std::int64_t number, const Printer& printer, Output& output) override;
  [[nodiscard]] int status(const Common& common, bool timed_out, std::int64_t records) override;

  [[nodiscard]] remote::Client& client() { return *asking_; }

 private:
  struct SourceLane : ClusterLane {
    ReplaySource* source = nullptr;
  };
  ClusterInput(const ClusterCommon& cluster, const ConsumeOptions& options)
      : cluster_(cluster), options_(options) {}
  [[nodiscard]] Result<void> begin();
  [[nodiscard]] bool gives_up();

  const ClusterCommon& cluster_;
  const ConsumeOptions& options_;
  std::unique_ptr<remote::Client> asking_;
  std::optional<remote::OffsetFinder> finder_;
  std::optional<remote::TopicWatch> watch_;
  std::map<std::string, TopicInfo> topics_;  ///< that were asked for
  std::deque<SourceLane> lanes_;
  std::unique_ptr<remote::Reader> reader_;
  std::optional<remote::MessageView> view_;
  std::optional<ClusterMerge> merge_;
  ClusterMerge::Next current_;
  std::int64_t waits_since_ms_ = 0;  ///< for a record; 0: it does not
  bool timed_out_ = false;
};

/// Topics of a cluster. With --resume records go in transactions.
class ClusterTarget final : public ReplayTarget, private TransactionalTarget {
 public:
  /// Borrows the cluster's options. Nothing is connected yet.
  [[nodiscard]] static Result<std::unique_ptr<ClusterTarget>> open(const ClusterCommon& cluster,
                                                                   Fs& fs);
  ~ClusterTarget() override;
  ClusterTarget(const ClusterTarget&) = delete;
  ClusterTarget& operator=(const ClusterTarget&) = delete;

  [[nodiscard]] Result<TopicInfo> find_topic(const std::string& name) override;
  [[nodiscard]] Result<TopicInfo> create_topic(const std::string& name, std::int32_t partitions,
                                               const TopicConfig& config) override;
  [[nodiscard]] Result<std::unique_ptr<ReplayBook>> open_book(const std::string& path) override;
  std::size_t add_topic(TopicInfo topic) override;
  [[nodiscard]] const TopicInfo& topic(std::size_t number) const override {
    return topics_[number].info;
  }
  [[nodiscard]] Result<void> add(std::size_t topic, PartitionId partition,
                                 const OutgoingRecord& record) override;
  [[nodiscard]] Result<void> flush() override;
  [[nodiscard]] bool may_sync() override { return true; }
  [[nodiscard]] Result<void> sync_beside(Then then) override;
  [[nodiscard]] Result<void> sync_now(Then then) override;
  [[nodiscard]] Result<void> close() override;
  [[nodiscard]] std::int64_t unsynced_bytes() const override { return unsynced_bytes_; }
  [[nodiscard]] std::int64_t bytes() const override { return bytes_; }

  [[nodiscard]] remote::Client& client() { return *asking_; }

 private:
  struct Topic {
    TopicInfo info;
    std::size_t record_bytes_max = 0;
    remote::Producer::Topic* topic = nullptr;
  };
  ClusterTarget(const ClusterCommon& cluster, Fs& fs) : cluster_(cluster), fs_(fs) {}
  [[nodiscard]] Result<void> open_producer();
  [[nodiscard]] Result<void> begin();
  [[nodiscard]] Result<void> all_acknowledged();
  [[nodiscard]] Result<void> store(const Then& then);
  [[nodiscard]] Result<void> finish_earlier_run(ClusterBook& book);
  [[nodiscard]] Result<bool> was_committed(const ReplayProgress::End& record);
  [[nodiscard]] Result<std::optional<ReplayProgress::End>> open_record() override;
  [[nodiscard]] std::int64_t added() const override { return added_; }

  const ClusterCommon& cluster_;
  Fs& fs_;
  std::unique_ptr<remote::Client> asking_;
  std::vector<Topic> topics_;
  std::unique_ptr<remote::Producer> producer_;
  ClusterBook* book_ = nullptr;  ///< the replay's; with --resume
  std::optional<remote::Transactions> transactions_;
  bool open_ = false;     ///< a transaction is
  bool unsaved_ = false;  ///< the book does not say yet that the last one was committed
  std::optional<ReplayProgress::End> acknowledged_;  ///< a record of it
  std::optional<Error> failed_;                      ///< the first sync that did
  std::int64_t added_ = 0;
  std::int64_t bytes_ = 0;
  std::int64_t unsynced_bytes_ = 0;
};

}  // namespace spool
