#pragma once
/// Runs the loop of every `replay` without --verbatim. It reads the next record of the sources,
/// applies the filters, waits until the record is due at --speed, and gives the record to a
/// ReplaySink. For periodic work such as checkpoints, it polls a ReplayFlusher before each wait,
/// and otherwise at least every 256 records. ReplayAttempt runs the loop if there is a target.
/// Otherwise the command runs it directly, to print the records.

#include <optional>

#include "engine/replay/pacer.h"
#include "engine/replay/replay_readers.h"
#include "engine/sources/topics/record_decoder.h"

namespace spool {

/// This class is for one thread, and borrows its arguments. The sources must be open. Call either
/// run() or follow(), once, and then save the last checkpoint. Both methods return:
/// - true if all that was asked for is replayed, or --count is reached;
/// - false after a signal or --timeout, if the output is closed, or if topics or partitions have
///   changed so that another attempt must follow.
class ReplayLoop {
 public:
  ReplayLoop(ReplaySources& sources, RecordDecoder& decoder, ReplaySink& sink,
             ReplayFlusher& flusher, const ReplayOptions& options, const EngineContext& engine)
      : sources_(sources),
        decoder_(decoder),
        sink_(sink),
        flusher_(flusher),
        options_(options),
        engine_(engine),
        pacer_(options.speed),
        records_left_(options.read.count) {}

  /// Deducts the records that earlier runs have stored from the limit of --count.
  void count_stored(std::int64_t records) {
    if (records_left_) *records_left_ -= records;
  }
  /// Tells the user how long the replay will take at --speed, if that is 5 seconds or more.
  void announce_pace(const Reporter& reporter);

  /// Replays each source to the end of its range. If `merged`, records come in the order of their
  /// timestamps; otherwise one partition follows the other. Fails if a topic was deleted meanwhile.
  [[nodiscard]] Result<bool> run(bool merged);
  /// Replays with --follow. If `merged`, the
  /// backlog comes in the order of its timestamps.
  [[nodiscard]] Result<bool> follow(ReplayFollower& follower, bool merged);

 private:
  enum class Flow : std::uint8_t { kOn, kStop };

  [[nodiscard]] bool count_reached() const { return records_left_ && *records_left_ <= 0; }
  void count_record() {
    ++sources_.tally().records;
    if (records_left_) --*records_left_;
  }
  [[nodiscard]] bool must_stop() {
    return pending_signal() != 0 || (std::exchange(has_polled_, false) && flusher_.must_reopen());
  }
  [[nodiscard]] Result<Flow> read_round(ReplayReaders::Source& source);
  [[nodiscard]] Result<Flow> handle(ReplaySource& source);
  [[nodiscard]] Result<Flow> send(ReplaySource& source, const RecordView& decoded);
  [[nodiscard]] Result<Flow> wait_until_due(const RecordView& record);
  [[nodiscard]] Result<Flow> wait(std::int64_t due);
  [[nodiscard]] Result<Flow> end_block();
  [[nodiscard]] Result<Flow> poll_flusher(bool flushes, bool caught_up);

  ReplaySources& sources_;
  RecordDecoder& decoder_;
  ReplaySink& sink_;
  ReplayFlusher& flusher_;
  const ReplayOptions& options_;
  const EngineContext& engine_;
  Pacer pacer_;
  /// This is what remains of --count, if that is given.
  std::optional<std::int64_t> records_left_;
  /// This is when the oldest unflushed paced record was sent, or 0.
  std::int64_t unflushed_since_ns_ = 0;
  std::int64_t records_since_poll_ = 0;  ///< A large record counts as several.
  /// The flusher was polled since must_stop() last asked it whether to reopen.
  bool has_polled_ = false;
};

}  // namespace spool
