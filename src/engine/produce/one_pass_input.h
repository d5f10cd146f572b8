#pragma once
/// Reads standard input, or each named file once from its start to its end, and gives the text to a
/// RecordLoader. With --resume or -f, FileLoader takes its place.

#include <optional>
#include <string>

#include "base/long_wait.h"
#include "engine/produce/input_decoder.h"
#include "engine/produce/record_loader.h"

namespace spool {

/// For one thread. Borrows everything.
class OnePassInput {
 public:
  OnePassInput(Input& input, Framer& framer, RecordLoader& loader, InputWaiter& waiter,
               const ProduceOptions& options, const Reporter& reporter)
      : input_(input),
        framer_(framer),
        loader_(loader),
        waiter_(waiter),
        options_(options),
        decoder_(framer, options, reporter) {}

  [[nodiscard]] Result<void> run();

  // After that.
  /// Removes and counts the records that were read whole, and not taken because nothing could be
  /// stored.
  [[nodiscard]] std::int64_t count_rest();
  [[nodiscard]] std::size_t untaken_bytes() const { return buffer_.size(); }
  /// Whether the input is regular files, which keep what was not read.
  [[nodiscard]] bool reads_files() const { return !options_.tracks_files() && total_bytes_ > 0; }
  /// Of the failed write of -T.
  [[nodiscard]] std::size_t uncopied_bytes() const { return tee_lost_; }

  /// Whether --pipe waits for the end of a standard input that -f would cut into runs; and the hint
  /// for that.
  [[nodiscard]] bool pipes_open_input() const;
  [[nodiscard]] std::string following_hint() const;

 private:
  // Those that return a Result<bool> give false if the load is to stop.
  [[nodiscard]] Result<void> read_all();
  [[nodiscard]] Result<bool> read_file();
  [[nodiscard]] Result<bool> wait_for_text();
  [[nodiscard]] Result<void> take_rest_of_pipe();
  [[nodiscard]] bool feed();
  [[nodiscard]] Result<bool> take_fresh(std::size_t from, bool eof);
  [[nodiscard]] Result<bool> take_buffer(std::size_t bytes, bool eof);
  [[nodiscard]] Result<void> drop_cut_line(std::size_t from);
  void tee(std::string_view text);

  Input& input_;
  Framer& framer_;
  RecordLoader& loader_;
  InputWaiter& waiter_;
  const ProduceOptions& options_;
  const std::int64_t total_bytes_ = options_.command.empty() ? input_.total_bytes() : 0;
  InputDecoder decoder_;
  Buffer buffer_;
  std::optional<LongWait> waiting_;  ///< for the end of the input
  bool inspected_ = false;           ///< the start of the present file
  int feed_pause_ = 0;               ///< reads before feed() tries again
  std::size_t tee_lost_ = 0;
};

}  // namespace spool
