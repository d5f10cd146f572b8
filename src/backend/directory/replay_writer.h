#pragma once
/// Replayed records on their way into a directory: batches into the partitions of one or several
/// topics. Building and appending are the caller's thread's; syncing goes on beside it, so that the
/// pace does not wait for a disk.

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "backend/directory/appender_cache.h"
#include "backend/replay_target.h"
#include "backend/worker.h"
#include "record/builder.h"

namespace spool {

/// All calls are for one thread, but for what sync_beside() runs.
class ReplayWriter final : public ReplayTarget {
 public:
  explicit ReplayWriter(Store& store, ProducerOptions options = {});
  ~ReplayWriter() override;
  ReplayWriter(const ReplayWriter&) = delete;
  ReplayWriter& operator=(const ReplayWriter&) = delete;

  ReplayWriter* directory() override { return this; }

  [[nodiscard]] Result<TopicInfo> find_topic(const std::string& name) override;
  [[nodiscard]] Result<TopicInfo> create_topic(const std::string& name, std::int32_t partitions,
                                               const TopicConfig& config) override;
  [[nodiscard]] Result<std::unique_ptr<ReplayBook>> open_book(const std::string& path,
                                                              ResumeKind kind) override {
    return open_directory_book(store_, *this, path, kind);
  }
  std::size_t add_topic(TopicInfo topic) override;
  [[nodiscard]] const TopicInfo& topic(std::size_t number) const override {
    return topics_[number].info;
  }
  [[nodiscard]] Result<void> add(std::size_t topic, PartitionId partition,
                                 const OutgoingRecord& record) override;
  [[nodiscard]] Result<BatchBuilder::Taken> add_delimited(std::size_t topic, PartitionId partition,
                                                          const OutgoingRecord& first,
                                                          std::string_view text, char delimiter,
                                                          std::size_t value_max) override;
  /// Appends what is open. Written on return, not synced.
  [[nodiscard]] Result<void> flush() override;
  /// Whether records are in batches that are not appended yet.
  [[nodiscard]] bool has_open() const { return open_bytes_ > 0; }
  /// Told of each batch that was appended.
  std::function<void(std::size_t topic, PartitionId partition, Offset next_offset,
                     std::int32_t records)>
      on_appended;

  /// The appender of a partition, for who appends by himself; note_appended() must follow. He holds
  /// no other one meanwhile: only one may be allowed to be open.
  [[nodiscard]] Result<std::shared_ptr<client::PartitionWriter>> appender(std::size_t topic,
                                                                          PartitionId partition);
  void note_appended(std::shared_ptr<client::PartitionWriter> appender, std::int64_t bytes);

  [[nodiscard]] bool may_sync() override;
  [[nodiscard]] Result<void> sync_beside(Then then) override;
  [[nodiscard]] Result<void> sync_now(Then then) override;
  [[nodiscard]] Result<void> close() override { return appenders_.close_all(); }

  [[nodiscard]] std::int64_t unsynced_bytes() const override { return unsynced_bytes_; }
  [[nodiscard]] std::int64_t bytes() const override { return bytes_; }
  [[nodiscard]] std::int64_t appended() const { return appended_; }

 private:
  struct Slot {
    std::unique_ptr<BatchBuilder> builder;  ///< the open batch, or none
    Codec codec = Codec::kNone;
    std::int64_t producer_id = -1;
    Offset last_source;
  };
  struct Topic {
    TopicInfo info;
    std::size_t batch_bytes = 0;
    std::size_t batch_bytes_max = SIZE_MAX;
    std::optional<Codec> codec;  ///< what the topic wants; unset: as the source has it
    std::map<PartitionId, Slot> slots;
  };

  [[nodiscard]] Result<Slot*> slot_for(std::size_t topic, PartitionId partition,
                                       const OutgoingRecord& record, std::size_t bytes);
  [[nodiscard]] Result<void> grown(std::size_t topic, PartitionId partition, Slot& slot,
                                   std::size_t before);
  [[nodiscard]] Result<void> append(std::size_t topic, PartitionId partition, Slot& slot);
  [[nodiscard]] Result<void> append_open(std::size_t topic, PartitionId partition, Slot& slot);
  [[nodiscard]] Result<Compressor*> compressor(const Topic& topic, Codec codec);
  [[nodiscard]] std::unique_ptr<BatchBuilder> spare_builder();
  [[nodiscard]] Result<void> wait_for_sync();
  void begin_sync(Then then);

  Store& store_;
  const ProducerOptions options_;
  AppenderCache appenders_;
  std::vector<Topic> topics_;
  std::vector<std::unique_ptr<BatchBuilder>> spare_;
  std::map<std::pair<Codec, int>, Compressor> compressors_;
  std::map<client::PartitionWriter*, std::shared_ptr<client::PartitionWriter>>
      dirty_;  ///< appended to and not synced
  std::size_t open_bytes_ = 0;
  std::int64_t bytes_ = 0;
  std::int64_t appended_ = 0;
  std::int64_t unsynced_bytes_ = 0;
  std::optional<Error> failed_;  ///< a batch is lost: nothing is to be appended behind it

  std::mutex mutex_;  ///< guards the three below
  std::condition_variable done_;
  bool syncing_ = false;
  std::optional<Error> error_;
  Worker worker_;  ///< last: it is done before the others go
};

}  // namespace spool
