#pragma once
/// The batches of one partition of a cluster, byte by byte as its leader stores them.

#include <cstdint>
#include <optional>
#include <set>

#include "client/cluster/raw_topic.h"
#include "record/batch.h"

namespace spool::remote {

/// By default only what is stable: nothing from an open transaction on. While the caller works on
/// one reply the next one is on its way. For one thread; nobody else uses the topic meanwhile.
class RawBatches {
 public:
  static constexpr std::int32_t kBytes = std::int32_t{4} << 20;

  /// Reads from the batch that holds `from`, or the first one behind it. `until` is the end of what
  /// is stable, as the leader said: at or behind it nothing is asked for. `bytes`: so many at a
  /// time, about.
  RawBatches(RawTopic& topic, PartitionId partition, Offset from, Offset until,
             std::int32_t bytes = kBytes, bool read_committed = true)
      : topic_(topic),
        partition_(partition),
        position_(from),
        until_(until),
        read_committed_(read_committed),
        bytes_(bytes) {}
  ~RawBatches();
  RawBatches(const RawBatches&) = delete;
  RawBatches& operator=(const RawBatches&) = delete;

  /// The next batch, whole and with the right checksum, valid until the next call; nullopt at the
  /// end. Errc::kOutOfRange when the offset has gone, Errc::kCorrupt for what is no batch.
  [[nodiscard]] Result<std::optional<BatchView>> next();
  /// The same without markers and what belongs to aborted transactions.
  [[nodiscard]] Result<std::optional<BatchView>> next_committed();
  /// After the last batch that was returned or skipped.
  [[nodiscard]] Offset position() const { return position_; }
  /// Whether the last error was the broker's failure to read its remote store.
  [[nodiscard]] bool store_failed() const { return store_failed_; }

 private:
  struct Aborted {
    Offset first;
    std::int64_t producer_id = -1;
    auto operator<=>(const Aborted&) const = default;
  };
  [[nodiscard]] Result<void> send(client::Connection& leader);
  [[nodiscard]] Result<kafka::ErrorCode> receive(client::Connection& leader);
  [[nodiscard]] Result<void> fetch();
  void ask_ahead(client::Connection& leader);
  [[nodiscard]] bool tiered();

  RawTopic& topic_;
  const PartitionId partition_;
  Offset position_;
  const Offset until_;
  const bool read_committed_;
  std::int32_t bytes_;
  Bytes records_;                    ///< of the last reply; borrowed from the connection
  std::size_t at_ = 0;               ///< in records_
  Offset stable_;                    ///< as the last reply had it
  bool asked_ = false;               ///< a reply is on its way
  std::set<Aborted> aborted_;        ///< of the last reply, as far as they are ahead
  std::set<std::int64_t> aborting_;  ///< producers in an aborted transaction
  std::int32_t throttle_ms_ = 0;     ///< positive if the last response withheld its records
  int empty_replies_ = 0;            ///< one after the other
  std::optional<bool> tiered_;
  bool store_failed_ = false;
};

}  // namespace spool::remote
