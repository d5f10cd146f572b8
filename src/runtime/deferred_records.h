#pragma once
/// Keeps the records of a small delivery from the producer until the delivery is known to be good.
/// Once the producer has one of them, a rollback takes a restart of the command.

#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "backend/producer.h"

namespace spool {

class DeferredRecords {
 public:
  using Send = std::function<bool(const ProducerRecord&)>;

  void begin() { is_active_ = true; }
  /// Whether it has all records since begin(). Otherwise the caller sends its records itself.
  [[nodiscard]] bool is_active() const { return is_active_; }
  /// Copies the record, and calls release() if it then has too many. False if sending has failed.
  [[nodiscard]] bool add(const ProducerRecord& record, Send send);
  // Both end the deferring.
  [[nodiscard]] bool release();
  void drop();

 private:
  struct Entry {
    ProducerRecord record;  ///< borrows from the next two
    std::string bytes;
    std::vector<HeaderView> headers;
    Send send;
  };
  std::deque<Entry> entries_;
  std::size_t bytes_ = 0;
  bool is_active_ = false;
};

}  // namespace spool
