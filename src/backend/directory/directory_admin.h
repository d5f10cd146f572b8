#pragma once
/// Admin for a log directory. It reads the files, and writes through the broker if one is running.

#include "backend/admin.h"
#include "backend/directory/topic_changes.h"
#include "backend/directory/txn_log.h"
#include "client/group_calls.h"
#include "group/data_sync.h"
#include "group/members_cache.h"

namespace spool {

class DirectoryAdmin final : public Admin {
 public:
  explicit DirectoryAdmin(Store& store);

  Features features() const override { return {true, true, true}; }
  PlaceName place() const override { return PlaceName::of_directory(store_.root()); }
  Result<void> check_location() override;
  Result<ClusterDescription> describe_cluster() override;
  Result<TopicInfo> find_topic(const std::string& name) override { return store_.find_topic(name); }
  Result<std::vector<TopicInfo>> list_topics() override { return store_.list_topics(); }
  void load_ids_and_replicas(std::vector<TopicInfo>& topics) override;
  Result<void> create_topic(const std::string&, std::int32_t, std::int32_t, TopicConfig,
                            bool) override;
  Result<TopicInfo> alter_topic(TopicInfo, const TopicChange&, bool) override;
  Result<void> delete_topic(const TopicInfo&, bool) override;
  // These write the catalogue once. If that is not possible, as while a broker has the directory,
  // they change one topic after the other.
  std::vector<Result<void>> create_topics(const std::vector<std::string>&, std::int32_t,
                                          std::int32_t, const TopicConfig&, bool) override;
  std::vector<Result<TopicInfo>> alter_topics(const std::vector<TopicInfo>&, const TopicChange&,
                                              bool) override;
  std::vector<Result<void>> delete_topics(const std::vector<TopicInfo>&) override;
  Result<PerPartition<PartitionDescription>> describe_partitions(const TopicInfo&,
                                                                 const Partitions&, bool) override;
  Result<std::map<TopicPartition, Offset>> offsets_for_time(const TopicInfo&, const Partitions&,
                                                            TimestampMs) override;
  Result<PerPartition<TrimResult>> delete_records(const TopicInfo&,
                                                  const std::map<PartitionId, Offset>&,
                                                  TrimBelowStart, bool) override;
  Result<std::optional<std::vector<OpenTransaction>>> list_transactions(const TopicInfo&,
                                                                        const Partitions&,
                                                                        bool) override;
  void probe_first_records(std::span<Probe> probes) override;
  Result<void> abort_transaction(const OpenTransaction&) override;

  Result<std::vector<std::string>> list_groups(bool quick) override;
  Result<Groups> describe_groups(const GroupFilter& wanted) override;
  Result<std::optional<GroupView>> describe_group(const std::string& name) override;
  Result<std::optional<GroupRecord>> fetch_offsets(const std::string& name) override {
    return offsets_.group(name);
  }
  Result<void> report_pending_offsets(std::vector<std::string> names) override;
  Result<UndoFile> undo_file(const std::string& name) override {
    return UndoFile(store_.env(), name);
  }
  Result<void> alter_offsets(const std::string& name, const OffsetUpdate& update) override;
  Result<void> delete_group(const std::string& name) override;

 private:
  Result<DirLocks::ByteLock> lock_group(const std::string& name) override {
    return store_.env().locks.lock_byte(group_byte(name));
  }
  Result<void> creation_outcome(const std::string& name, const Result<TopicInfo>& made);
  Result<TopicInfo> free_space(const TopicInfo& before, const TopicInfo& after);
  Result<std::map<std::string, GroupView>> all_groups(bool files_only);
  /// The broker's description of one group, or of all; empty if it cannot be asked.
  Result<std::vector<client::ToldGroup>> broker_groups(const std::string* name);
  Result<void> write_offsets(const std::string& name, const OffsetUpdate& update);
  Result<void> on_broker_or_files(const std::function<Result<bool>()>& on_broker,
                                  const std::function<Result<void>()>& on_files);
  // Each returns false if no broker is running.
  Result<bool> ask(const std::function<Result<void>(client::Connection&)>& call);
  Result<bool> alter_on_broker(const std::string& name, const std::vector<OffsetChange>& changes);
  Result<bool> force_on_broker(const std::string& name, const std::vector<OffsetChange>& changes);

  Store& store_;
  OffsetStore offsets_;
  DataSync data_;
  MembersCache members_{store_.env()};
  client::TopicChanges changes_;
  std::optional<client::TxnLog::All> transactions_;
  std::unique_ptr<client::Connection> server_;
  bool denied_ = false;  ///< the broker's socket is not accessible, which has been reported
};

}  // namespace spool
