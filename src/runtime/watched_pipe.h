#pragma once
/// Writes to the pipe on standard output, and finds out which bytes its reader has come back after.
///
/// One read may take many records, of which the reader uses few. Only its next read shows that it
/// has got past them. To make it read once more, the last record is held back until the pipe is
/// empty. FIONREAD on the write end says how many bytes wait, even after the reader has closed.

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string_view>

namespace spool {

/// One thread calls write(), and any thread may call the rest. Positions count the output's bytes.
class WatchedPipe {
 public:
  /// write() adds to `written`, and calls `on_hold` when only the last record is left to write.
  WatchedPipe(std::atomic<std::int64_t>& written, std::function<void()> on_hold);

  /// Returns false, with errno set, if writing has failed or was given up.
  [[nodiscard]] bool write(std::string_view text);
  /// Says where the last whole record begins. Call it before write() gets that record.
  void set_last_record(std::int64_t begin) { last_record_ = begin; }
  /// Returns whether all is written except the last record, which may have to wait for the reader.
  [[nodiscard]] bool holds_last_record() const {
    return mode_ == Mode::kHolding && written_ == last_record_;
  }
  [[nodiscard]] std::int64_t capacity() const { return capacity_; }

  enum class Mode : std::uint8_t {
    kHolding,
    kFlushing,  ///< The last record is not held back.
    kLeaving,   ///< As kFlushing, and write() fails instead of waiting for room.
  };
  void set_mode(Mode mode) { mode_ = mode; }

  struct Reader {
    std::int64_t taken = 0;      ///< It has read this many bytes.
    std::int64_t came_back = 0;  ///< It has read again after this many.
    std::int64_t read_ms = 0;    ///< Its latest read was noticed at this time.
    bool has_last = false;       ///< It has read the last record.
  };
  /// Looks into the pipe. During a write, it returns the result of the previous look.
  [[nodiscard]] Reader reader();

 private:
  std::atomic<std::int64_t>& written_;
  const std::function<void()> on_hold_;
  const std::int64_t capacity_;
  std::atomic<std::int64_t> last_record_{0};
  std::atomic<Mode> mode_{Mode::kHolding};
  std::mutex pipe_mutex_;    ///< It is held to write or to look, so that a look is exact.
  std::mutex reader_mutex_;  ///< It guards `reader_`.
  Reader reader_;
};

}  // namespace spool
