#pragma once
/// One topic as a stream of records, alone or as a member of a group.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/directory.h"
#include "api/spool/spool.h"
#include "api/wake_fd.h"
#include "backend/partition_reader.h"

namespace spool::api {

/// Errc::kNotFound.
[[nodiscard]] Result<void> check_has_partition(const TopicInfo& topic, std::int32_t partition);
/// Errc::kNotFound for an offset that is negative or beyond `end`.
[[nodiscard]] Result<void> check_reached(const TopicPartition& at, Offset offset, Offset end);

/// spool.h documents the calls.
class Reader {
 public:
  explicit Reader(std::shared_ptr<Directory> directory) : directory_(std::move(directory)) {}
  [[nodiscard]] Result<void> open(const std::string& topic, std::int32_t partition,
                                  const char* const* settings);

  [[nodiscard]] Result<void> seek(std::int32_t partition, std::int64_t offset);
  [[nodiscard]] Result<void> seek_time(std::int32_t partition, TimestampMs time);
  /// SPOOL_OK with record() set, SPOOL_END or SPOOL_AGAIN.
  [[nodiscard]] Result<int> read(int timeout_ms);
  [[nodiscard]] const spool_record& record() const { return record_; }
  [[nodiscard]] Result<int> fd();

  /// False if a rebalance took uncommitted records, or a seek waits for its partition. A
  /// transaction is then not committed.
  [[nodiscard]] Result<bool> commit(Producer* transaction);
  /// False if the reader does not own the partition.
  [[nodiscard]] Result<bool> commit_offset(std::int32_t partition, Offset offset);
  /// Returns to the group's offsets.
  void rewind();
  [[nodiscard]] Result<void> close() { return consumer_->close(); }
  [[nodiscard]] Result<void> check_group() const;
  [[nodiscard]] const std::string& root() const { return directory_->root(); }

 private:
  /// It is open from the first read() after it was assigned. PartitionReader::start is where it
  /// starts without a seek or a committed offset.
  struct Partition : PartitionReader {
    using PartitionReader::PartitionReader;
    bool owned = false;
    bool revoking = false;
    bool begun = false;            ///< it has been open
    bool uncommitted = false;      ///< it has returned a record since the last commit
    std::optional<Offset> sought;  ///< where it starts next
    Offset end_when_sought;
    std::optional<Offset> committed;  ///< as far as this reader knows
  };
  using Locate = std::function<Result<Offset>(Fetcher&)>;

  [[nodiscard]] Result<void> add_partitions(const std::vector<PartitionId>& ids, bool at_end);
  [[nodiscard]] Result<void> find_new_partitions();
  [[nodiscard]] Result<void> move(std::int32_t partition, const Locate& locate);
  [[nodiscard]] Result<void> follow_group();
  [[nodiscard]] Result<bool> retry_in_rebalance(const std::function<Result<bool>()>& attempt);
  [[nodiscard]] Result<bool> commit_positions(Producer* transaction);
  [[nodiscard]] bool release_revoked();
  void release(Partition& partition);
  [[nodiscard]] Result<void> start_partitions();
  [[nodiscard]] Result<int> wait_for_record(int timeout_ms);
  [[nodiscard]] Result<bool> next_batch();
  void unread_record();
  void show_record();
  void leave_batch();

  const std::shared_ptr<Directory> directory_;
  std::unique_ptr<Backend> backend_;
  std::unique_ptr<Consumer> consumer_;
  TopicInfo topic_;
  bool whole_topic_ = false;
  bool grouped_ = false;
  bool reset_to_end_ = false;
  std::map<PartitionId, Partition> partitions_;
  Partition* current_ = nullptr;  ///< of record()
  PartitionId last_turn_{-1};
  bool unstarted_ = true;      ///< an owned partition may be closed
  bool revoking_ = false;      ///< some partition is
  bool revoke_told_ = false;   ///< the caller had its chance to commit
  bool lost_records_ = false;  ///< since the last commit, a partition left with uncommitted records
  std::optional<Error> loss_;  ///< of deleted records, until read() has returned it
  std::optional<WakeFd> wake_;
  spool_record record_{};
  std::vector<spool_header> headers_;
};

}  // namespace spool::api
