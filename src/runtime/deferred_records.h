#pragma once
/// Holds back the records of a small file that `produce --resume --transaction` loads atomically,
/// until the file is known to be good. A bad file is then rolled back by dropping them. Once the
/// producer has one of its records, a rollback needs a restart of the load.

#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "backend/producer.h"

namespace spool {

/// Call begin() at the start of a file, add() for each record while is_active(), and release() or
/// drop() at its end. The class is for one thread.
class DeferredRecords {
 public:
  /// Gives a record to the producer, and returns false if that has failed.
  using Send = std::function<bool(const ProducerRecord&)>;

  void begin() { is_active_ = true; }
  /// Returns whether it holds all records since begin(). If not, the caller sends records itself.
  [[nodiscard]] bool is_active() const { return is_active_; }
  /// Keeps a copy of the record. If the copies would exceed 16 MiB, it calls release() and sends
  /// this record too. Returns false if sending has failed.
  [[nodiscard]] bool add(const ProducerRecord& record, Send send);
  /// Sends the records in order, and ends the deferring. If one fails, it drops the rest and
  /// returns false.
  [[nodiscard]] bool release();
  /// Discards the records, and ends the deferring.
  void drop();

 private:
  struct Entry {
    ProducerRecord record;  ///< Its views point into `bytes` and `headers`.
    std::string bytes;
    std::vector<HeaderView> headers;
    Send send;
  };
  std::deque<Entry> entries_;
  std::size_t bytes_ = 0;  ///< The approximate memory that `entries_` uses.
  bool is_active_ = false;
};

}  // namespace spool
