#pragma once
/// What ReplayLoop writes to. A ReplaySink takes the records, and a ReplayFlusher does what is due
/// from time to time. For printing they are one object; with a target, all sinks share
/// ReplayCheckpoints as their output.

#include <array>
#include <string>
#include <vector>

#include "backend/signals.h"
#include "engine/replay/replay_sources.h"

namespace spool {

/// Each call is about the current record of `source`, and settles it in the account.
class ReplaySink {
 public:
  virtual ~ReplaySink() = default;

  /// If an interrupted run has stored the record, checks that and returns true. It is then neither
  /// paced nor counted.
  [[nodiscard]] virtual Result<bool> pass_if_stored(ReplaySource& /*source*/) { return false; }
  /// After that has returned false. `shown` is the decoded record. False if the output is closed.
  [[nodiscard]] virtual Result<bool> take(ReplaySource& source, const RecordView& shown) = 0;
  /// In place of both, for a dead letter.
  [[nodiscard]] virtual Result<void> reject(ReplaySource& source, const BadRecord& bad) = 0;
};

/// The functions that return a Result give false if the output is closed.
class ReplayFlusher {
 public:
  virtual ~ReplayFlusher() = default;

  /// Sends partially filled batches, or prints what is buffered.
  [[nodiscard]] virtual Result<bool> flush() = 0;
  /// `caught_up`: no record is waiting.
  [[nodiscard]] virtual Result<bool> poll(bool caught_up) = 0;
  /// Adds whatever poll() is due after.
  virtual void prepare_wait(WaitSet& wait, bool caught_up) = 0;
  /// Between two records: whether this attempt must end for another.
  [[nodiscard]] virtual bool must_reopen() { return false; }
};

/// The headers that --origin-headers adds.
class OriginHeaders {
 public:
  const std::vector<HeaderView>& with(const ReplaySource& source, const RecordView& record) {
    texts_ = {std::to_string(source.at().partition.value()), std::to_string(record.offset.value()),
              std::to_string(record.timestamp.value())};
    all_.assign(record.headers->begin(), record.headers->end());
    all_.push_back({"spool.origin.topic", source.at().topic});
    all_.push_back({"spool.origin.partition", texts_[0]});
    all_.push_back({"spool.origin.offset", texts_[1]});
    all_.push_back({"spool.origin.timestamp", texts_[2]});
    return all_;
  }

 private:
  std::array<std::string, 3> texts_;
  std::vector<HeaderView> all_;
};

}  // namespace spool
