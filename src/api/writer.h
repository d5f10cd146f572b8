#pragma once
/// A Producer with blocking flushes and commits.

#include <exception>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "api/directory.h"
#include "api/linger.h"
#include "api/reader.h"
#include "api/spool/spool.h"
#include "backend/producer.h"

namespace spool::api {

/// spool.h documents the calls.
class Writer {
 public:
  struct Stored {
    std::int64_t count = 0;
    PartitionId partition;  ///< of the last record
    Offset offset;
  };

  explicit Writer(std::shared_ptr<Directory> directory) : directory_(std::move(directory)) {}
  [[nodiscard]] Result<void> open(const char* const* settings);

  [[nodiscard]] Result<void> append(const char* topic, std::int32_t partition,
                                    const spool_record& record);
  [[nodiscard]] Result<void> flush();
  [[nodiscard]] Result<Stored> last_stored();
  /// False if a rebalance aborted the transaction.
  [[nodiscard]] Result<bool> commit(Reader* reader);
  [[nodiscard]] Result<void> abort(Reader* reader);
  [[nodiscard]] Result<void> close();

 private:
  [[nodiscard]] Result<void> convert(const spool_record& record, ProducerRecord& out);
  [[nodiscard]] Result<void> check_transaction(const Reader* reader) const;
  [[nodiscard]] Result<void> start_lingering(const std::string& delay);
  /// Keeps the background flush away for one call, and takes note if it has failed.
  [[nodiscard]] std::unique_lock<std::mutex> enter();
  [[nodiscard]] Result<void> fail_for_good();
  [[nodiscard]] bool on_stored(const StoredRecord* record);
  [[nodiscard]] Stored stored();

  const std::shared_ptr<Directory> directory_;
  bool transactional_ = false;
  std::string topic_name_;  ///< of the last append
  TopicProducer* topic_ = nullptr;
  std::vector<HeaderView> headers_;
  std::int64_t appended_ = 0;
  Result<void> status_;
  std::exception_ptr thrown_;  ///< by the background flush

  alignas(64) Stored reporting_;  ///< the producer's thread writes it for each record
  std::mutex mutex_;
  Stored stored_;  ///< guarded by mutex_

  std::unique_ptr<Backend> backend_;
  // These are last, because their threads use the members above.
  std::unique_ptr<Producer> producer_;
  std::optional<Linger> linger_;
};

}  // namespace spool::api
