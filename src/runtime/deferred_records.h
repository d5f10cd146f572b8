#pragma once
/// Holds back a small file's records from the producer until the whole file is known to be good.
/// `produce --resume --transaction` stores each file whole or not at all, and can then roll back a
/// bad file by dropping the held records. Once the producer has a record of the file, a rollback
/// needs a restart of the load.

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
  /// Returns whether records are being held back: from begin() until release() or drop(). While
  /// this is false, the caller sends its records directly.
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
