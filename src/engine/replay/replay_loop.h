#pragma once
/// The loop of every replay but a verbatim one: it takes the next record of the sources, applies
/// the filters, waits until the record is due, and gives it to a sink.

#include <list>
#include <optional>

#include "engine/consume/record_decoder.h"
#include "engine/replay/pacer.h"
#include "engine/replay/replay_follower.h"

namespace spool {

/// For one thread. Borrows everything.
class ReplayLoop {
 public:
  /// The sources must be open.
  ReplayLoop(ReplaySources& sources, RecordDecoder& decoder, ReplaySink& sink,
             ReplayFlusher& output, const ReplayOptions& options, const EngineContext& common)
      : sources_(sources),
        decoder_(decoder),
        sink_(sink),
        output_(output),
        options_(options),
        common_(common),
        pacer_(options.speed),
        left_(options.read.count) {}

  /// Earlier runs have stored so many of the records of -c.
  void count_stored(std::int64_t records) {
    if (left_) *left_ -= records;
  }
  /// Says how long a paced replay takes.
  void announce_pace(const Reporter& reporter);

  // These return whether all that was asked for is replayed: not after a signal or --timeout, or if
  // another attempt must follow.
  /// Reads to the ends. Unless they are `merged` by time, one partition comes after the other.
  [[nodiscard]] Result<bool> run(bool merged);
  [[nodiscard]] Result<bool> follow(ReplayFollower& follower);

 private:
  enum class Flow : std::uint8_t { kOn, kStop };

  [[nodiscard]] bool full() const { return left_ && *left_ <= 0; }
  void count_record() {
    ++sources_.tally().records;
    if (left_) --*left_;
  }
  [[nodiscard]] bool must_stop() {
    return pending_signal() != 0 || (std::exchange(has_polled_, false) && output_.must_reopen());
  }
  [[nodiscard]] Result<PartitionReader*> next_in_order();
  [[nodiscard]] Error read_error(const Error& error) const {
    return error.code == Errc::kCorrupt ? error.with_hint(options_.damage_hint) : error;
  }
  [[nodiscard]] Result<Flow> handle(ReplaySource& source);
  [[nodiscard]] Result<Flow> deliver(ReplaySource& source, const RecordView& shown);
  [[nodiscard]] Result<Flow> wait_until_due(const RecordView& record);
  [[nodiscard]] Result<Flow> wait(std::int64_t due);
  [[nodiscard]] Result<Flow> end_block();
  [[nodiscard]] Result<Flow> poll_output(bool flushes, bool caught_up);

  ReplaySources& sources_;
  RecordDecoder& decoder_;
  ReplaySink& sink_;
  ReplayFlusher& output_;
  const ReplayOptions& options_;
  const EngineContext& common_;
  Pacer pacer_;
  std::optional<std::int64_t> left_;  ///< of --count
  std::list<ReplaySource>::iterator turn_ = sources_.begin();
  std::int64_t open_since_ns_ = 0;  ///< of the oldest record that is not flushed; 0: none
  std::int64_t looks_ = 0;          ///< records since the last look at the clock
  bool has_polled_ = false;         ///< since the last record
};

}  // namespace spool
