#pragma once
/// Reads the input of `spool produce` once from start to end: standard input, or each file on the
/// command line. It converts the text to UTF-8, copies it to stdout for -T (--tee), and gives it to
/// a RecordLoader. It saves no position. FileLoader reads files instead with --resume or -f
/// (--follow).

#include <optional>
#include <string>

#include "base/long_wait.h"
#include "engine/produce/record_loader.h"

namespace spool {

/// Serves one attempt, on one thread, and borrows its arguments.
class OnePassInput {
 public:
  OnePassInput(Input& input, Framer& framer, RecordLoader& loader, InputWaiter& waiter,
               const ProduceOptions& options)
      : input_(input), framer_(framer), loader_(loader), waiter_(waiter), options_(options) {}

  /// Reads until the input ends, -c (--count) is reached or the InputWaiter says to stop. Fails if
  /// the input cannot be read, or if a bad record stops the load.
  [[nodiscard]] Result<void> run();

  // The following functions serve the command's closing messages, after run().
  /// Counts and drops the complete records that were read, but not sent because the load stopped.
  /// Returns 0 if -c stopped it.
  [[nodiscard]] std::int64_t count_rest();
  /// Returns how many bytes were read and not parsed. After count_rest(), they are an unfinished
  /// record, unless -c was reached.
  [[nodiscard]] std::size_t unparsed_bytes() const { return buffer_.size(); }
  /// Returns whether this object has read regular files. Unlike text from a pipe, their unsent text
  /// is not lost, because the user can load it again.
  [[nodiscard]] bool reads_files() const { return !options_.tracks_files() && total_bytes_ > 0; }
  /// Returns the size of the text that -T failed to write, or 0.
  [[nodiscard]] std::size_t uncopied_bytes() const { return tee_lost_; }

  /// Returns whether --pipe waits for the end of a standard input that may never end, as in
  /// `tail -f log | spool produce --pipe ...`. The user is then told why nothing is stored. Returns
  /// false with --transaction, and with -f, which runs the command anew after a pause in the input.
  [[nodiscard]] bool pipes_open_input() const;
  /// Returns the hint that suggests -f when pipes_open_input() is true.
  [[nodiscard]] std::string following_hint() const;

 private:
  // A function that returns Result<bool> gives false if the load must stop.
  [[nodiscard]] Result<void> read_all();
  [[nodiscard]] Result<bool> read_file();
  [[nodiscard]] Result<bool> wait_for_text();
  [[nodiscard]] Result<void> parse_rest_of_pipe(bool has_ended);
  [[nodiscard]] bool send_in_bulk();
  [[nodiscard]] Result<bool> parse_fresh(std::size_t from, bool eof);
  [[nodiscard]] Result<bool> awaits_second_line(bool eof);
  [[nodiscard]] Result<bool> parse_buffer(std::size_t bytes, bool eof);
  [[nodiscard]] Result<void> reject_truncated_line(std::size_t from);
  void tee(std::string_view text);

  Input& input_;
  Framer& framer_;
  RecordLoader& loader_;
  InputWaiter& waiter_;
  const ProduceOptions& options_;
  const std::int64_t total_bytes_ = options_.command.empty() ? input_.total_bytes() : 0;
  TextDecoder decoder_;
  Buffer buffer_;  ///< The UTF-8 text that is not parsed yet.
  /// It tells the user that --pipe is waiting for the end of the input.
  std::optional<LongWait> waiting_;
  bool inspected_ = false;        ///< The start of the present file was inspected.
  bool may_be_indented_ = false;  ///< Its start has yet to show whether it is indented JSON.
  int bulk_pause_ = 0;            ///< The number of reads before send_in_bulk() tries again.
  std::size_t tee_lost_ = 0;
};

}  // namespace spool
