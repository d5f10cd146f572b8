#pragma once
/// `__transaction_state` of a directory that no server has, as the commands read and write it that
/// work on the directory themselves. A server, ours or Kafka's, takes up what is in it.
///
/// A step of a transaction is a record, appended only where the newest one of its transactional id
/// is still the one that the step was decided on: so two processes never end a transaction in two
/// ways.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "log/appender.h"
#include "log/record_stream.h"
#include "protocol/txn_record.h"
#include "record/builder.h"
#include "store/store.h"

namespace spool::client {

/// Not thread-safe.
class TxnLog {
 public:
  /// Nothing is read or made until a call needs it.
  explicit TxnLog(Store& store) : store_(store) {}

  struct Known {
    kafka::TxnRecord record;
    Offset at{-1};  ///< where in the log it is
  };
  using All = std::map<std::string, Known, std::less<>>;

  /// The newest record of an id; reads what others appended since the last call. nullptr where
  /// there is none. The pointer is good until the next call. Takes no lock.
  [[nodiscard]] Result<const Known*> find(const std::string& id);
  /// As find(), for all ids.
  [[nodiscard]] Result<All> all();

  /// Appends the next record of an id; makes the topic where it is missing. Written on return, and
  /// on disk with `synced`. Errc::kConflict, nothing written, when the newest record is not the one
  /// at `after` (-1: none) any more.
  [[nodiscard]] Result<void> put(const std::string& id, const kafka::TxnRecord& record,
                                 Offset after, bool synced);
  /// What a marker names as the epoch of its coordinator. REQUIRES that the topic is there.
  [[nodiscard]] Result<std::int32_t> epoch(const std::string& id);

 private:
  struct Part {
    PartitionPlace place;  ///< the stream borrows it
    All known;
    std::optional<RecordStream> stream;
    std::unique_ptr<Appender> appender;
  };
  [[nodiscard]] Result<bool> open_topic();
  [[nodiscard]] Result<void> make_topic();
  [[nodiscard]] Part& part(PartitionId number);
  [[nodiscard]] Part& part_of(const std::string& id);
  [[nodiscard]] Appender& appender_of(Part& part);
  [[nodiscard]] Result<void> catch_up(Part& part);

  Store& store_;
  std::optional<TopicInfo> topic_;
  std::map<PartitionId, std::unique_ptr<Part>> parts_;
  BatchBuilder builder_;
};

}  // namespace spool::client
