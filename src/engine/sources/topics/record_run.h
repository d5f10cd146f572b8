#pragma once
/// Consecutive records of one partition that a sink completes in one call, because they need no
/// message, no output and no decision. An unusual record ends the run and takes the usual path, so
/// each error has one source.

#include <span>
#include <vector>

#include "backend/consumer.h"
#include "format/jq/json_query.h"

namespace spool {

struct ConsumedPartition;
class Sink;
struct SinkContext;

/// Sink::make_run() makes one. Its subclass keeps what that sink needs of each record. Appending
/// changes nothing outside the run, so several threads can each fill their own.
class RecordRun {
 public:
  virtual ~RecordRun() = default;

  /// Empties the run. A later record is selected if it passes all of `where`. It borrows both.
  void begin(const TopicPartition& at, std::span<const JsonQuery> where);
  /// Returns false if the record is unusual.
  [[nodiscard]] bool append(const RecordView& record);
  /// Appends the next `count` records. Returns false at one that is unusual or malformed.
  [[nodiscard]] bool append_next(RecordIterator& records, std::int64_t count);
  /// Returns the number of appended records, including those that are not selected.
  [[nodiscard]] std::int64_t size() const { return std::ssize(selected_) + filtered_; }
  /// Returns the offset of the selected record with this index.
  [[nodiscard]] Offset offset_of(std::size_t index) const { return selected_[index].offset; }
  /// Returns about how much memory the records take.
  [[nodiscard]] virtual std::size_t bytes() const { return selected_.size() * sizeof(Selected); }

  struct Delivered {
    std::int64_t records = 0;  ///< These are the first of the run.
    Offset next;               ///< It follows them, unless there are none.
  };
  /// Gives the run to the sink, and counts the records that it completes.
  [[nodiscard]] Delivered deliver(SinkContext& context, Sink& sink, ConsumedPartition& p) const;

 private:
  struct Selected {
    Offset offset;
    std::int64_t filtered_before;
  };
  virtual void clear() = 0;
  /// Keeps what the sink needs of a selected record. Returns false if it is unusual.
  [[nodiscard]] virtual bool keep(const JsonInput& input) = 0;

  const TopicPartition* at_ = nullptr;
  std::span<const JsonQuery> where_;
  std::vector<Selected> selected_;
  std::int64_t filtered_ = 0;
  Offset first_;
  Offset next_;
};

}  // namespace spool
