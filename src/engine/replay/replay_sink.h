#pragma once
/// Declares the two interfaces that ReplayLoop calls. A ReplaySink receives the records: PrintSink
/// prints them, CopySink sends them to the target, and ProgramSink gives them to a program. A
/// ReplayFlusher does the periodic work. PrintSink implements it for printing, and
/// ReplayCheckpoints for a replay with a target.

#include <array>
#include <string>
#include <vector>

#include "backend/signals.h"
#include "engine/replay/replay_sources.h"

namespace spool {

/// This class receives the records that pass the filters. Each call is about the current record of
/// `source`. An error ends the attempt.
///
/// The loop has counted the record as read in RecordCounters. The sink is responsible for counting
/// what becomes of the record, for example that it is written.
class ReplaySink {
 public:
  virtual ~ReplaySink() = default;

  /// Returns true if an interrupted run has already dealt with the record. The loop then neither
  /// waits until the record is due at --speed nor counts it for --count.
  [[nodiscard]] virtual Result<bool> skip_if_stored(ReplaySource& /*source*/) { return false; }
  /// Writes a record for which skip_if_stored() returned false. `decoded` is the record after
  /// schema decoding. Returns false if the output is closed.
  [[nodiscard]] virtual Result<bool> accept(ReplaySource& source, const RecordView& decoded) = 0;
  /// Handles a record that is to become a dead letter. The loop calls it in place of
  /// skip_if_stored() and accept().
  [[nodiscard]] virtual Result<void> reject(ReplaySource& source, const BadRecord& bad) = 0;
};

/// This class does the work that is due between records. flush() and poll() return false if the
/// output is closed.
class ReplayFlusher {
 public:
  virtual ~ReplayFlusher() = default;

  /// Sends partially filled batches, or prints what is buffered.
  [[nodiscard]] virtual Result<bool> flush() = 0;
  /// Does what is due, such as a checkpoint. `caught_up` says that no record is ready to be sent.
  [[nodiscard]] virtual Result<bool> poll(bool caught_up) = 0;
  /// Adds to `wait` the events and the deadline after which poll() should be called. `caught_up` is
  /// as in poll().
  virtual void prepare_wait(WaitSet& wait, bool caught_up) = 0;
  /// Returns whether this attempt must end so that another can begin, as when a target has gained
  /// partitions. The loop asks between records.
  [[nodiscard]] virtual bool must_reopen() { return false; }
};

/// This class builds the headers for --origin-headers.
class OriginHeaders {
 public:
  /// Returns the record's headers, followed by four that name its topic, partition, offset and
  /// timestamp. The result is valid until the next call, and only as long as the record.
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
