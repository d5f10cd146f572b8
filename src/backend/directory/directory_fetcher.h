#pragma once
/// Reads a partition from its segment files, whether or not a broker serves the directory.

#include <map>
#include <optional>

#include "backend/consumer.h"
#include "backend/directory/directory_backend.h"
#include "backend/directory/folder_identity.h"
#include "backend/worker.h"
#include "io/watch.h"

namespace spool {

class DirectoryFetcher;

/// What the fetchers of one consumer share.
class DirectoryReads {
 public:
  DirectoryReads(DirectoryBackend& backend, const ConsumerOptions& options);

  /// As in Consumer.
  [[nodiscard]] bool poll();
  void prepare_wait(WaitSet& wait);

 private:
  friend class DirectoryFetcher;
  [[nodiscard]] bool abort_abandoned();

  DirectoryBackend& backend_;
  const LogEnv& env_;
  const ConsumerOptions& options_;
  Worker read_ahead_;
  Watcher watcher_;
  std::map<int, DirectoryFetcher*> followed_;  ///< by watch token
  int next_token_ = 0;
  bool root_watched_ = false;
  std::int64_t next_poll_ms_ = 0;
  std::int64_t next_abort_ms_ = 0;
};

class DirectoryFetcher final : public Fetcher {
 public:
  DirectoryFetcher(DirectoryReads& reads, PartitionPlace place,
                   std::shared_ptr<FolderIdentity> folder);
  ~DirectoryFetcher() override { close(); }

  [[nodiscard]] Result<void> load_offsets(bool find_last_stable);
  [[nodiscard]] Result<Offset> offset_at(TimestampMs time) const {
    return offset_for_time(env_, place_, view_, time);
  }

  Result<void> seek(Offset from, Access access, std::size_t peers) override;
  void close() override;
  void park() override { stream_->park(); }
  std::size_t reclaimable_bytes() const override;
  Result<Batch> next(Offset end) override;
  Result<std::optional<BatchView>> next_stored(Offset end) override;
  Offset position() const override {
    return stream_ ? stream_->position() : stored_->next_offset();
  }
  Result<std::vector<client::OpenTransaction>> open_transactions() override;
  void reached_log_end() override;
  Result<void> next_run(Offset end, BatchRun& run) override;
  Result<void> scan(Offset from, Offset to, RecordTimes& times) override {
    return offer_range(env_, place_, view_, from, to, options_.read_committed, times);
  }
  Result<void> scan_newest(RecordTimes& times) override {
    return find_newest(env_, place_, view_, last_stable, options_.read_committed, times);
  }

 private:
  friend class DirectoryReads;
  enum class Watch : std::uint8_t {
    kNone,    ///< has to be polled
    kFolder,  ///< inotify reports its changes
    kRoot,    ///< it has no folder yet; the watch on the directory reports its creation
  };
  void watch();
  [[nodiscard]] bool suspects_abandoned() const;
  [[nodiscard]] Result<void> check_folder(const BatchHeader* batch);
  [[nodiscard]] std::optional<BatchHeader> header_at(Offset offset) const;
  [[nodiscard]] Result<void> compare_replica(bool at_end);
  [[nodiscard]] Result<void> tolerate(const Error& error) const;

  DirectoryReads& reads_;
  const LogEnv& env_;
  const ConsumerOptions& options_;
  const PartitionPlace place_;
  const std::shared_ptr<FolderIdentity> folder_;
  std::int64_t folder_checked_ms_ = -1;
  std::optional<BatchHeader> last_batch_;
  int compared_replacements_ = 0;
  const int token_;
  PartitionView view_;
  std::optional<RecordStream> stream_;
  std::unique_ptr<Cursor> stored_;
  std::size_t chunk_bytes_ = 0;
  Watch watch_ = Watch::kNone;
  bool blocked_ = false;  ///< by an open transaction
  std::int64_t blocked_since_ms_ = 0;
  bool reported_end_ = false;
};

}  // namespace spool
