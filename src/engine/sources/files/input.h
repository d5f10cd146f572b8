#pragma once
/// The input of produce: standard input or files, read in large pieces, waited for together with
/// signals and the pipeline.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/result.h"
#include "engine/sources/files/checked_file.h"
#include "engine/sources/files/file_decompressor.h"

namespace spool {

struct WaitSet;

/// Not thread-safe.
class Input {
 public:
  /// What happens to an input that begins like a compressed file or an archive.
  enum class Archives : std::uint8_t {
    kUnchanged,       ///< The framing may be binary.
    kUnpackOrRefuse,  ///< gzip and zstd are decompressed, and read() fails for the other formats.
    kUnpackOrPass,    ///< The other formats are left for a command to unpack.
  };
  /// `paths`: "-" is standard input; none at all means standard input. Opened one after the other.
  Input(std::vector<std::string> paths, Archives archives);
  ~Input();
  Input(const Input&) = delete;
  Input& operator=(const Input&) = delete;

  enum class Event {
    kReadable,  ///< read() will not wait
    kWake,      ///< one of the descriptors waited for besides
    kSignal,
    kTimeout,
  };
  /// Whether read() would return at once.
  [[nodiscard]] bool readable_now();
  /// Whether the input is an uncompressed pipe with room for what its writer adds during a pause.
  [[nodiscard]] bool is_wide_pipe() const { return is_wide_pipe_ && !unpacker_; }
  /// Whether the input that was opened last is a pipe or a socket, whose text comes only once.
  [[nodiscard]] bool is_pipe() const { return is_pipe_; }
  /// Waits for the open input until `until_ms` on the steady clock, also after a signal.
  [[nodiscard]] bool wait_until(std::int64_t until_ms);
  /// Waits for `set`, and for a signal. `input` false: not for the input.
  [[nodiscard]] Event wait(WaitSet& set, bool input);

  enum class Got { kData, kFileEnd, kEnd };
  static constexpr std::size_t kReadBytes = std::size_t{256} << 10;
  /// With --rate little is read ahead: after a signal it is stored at once.
  static constexpr std::size_t kRatedReadBytes = std::size_t{4} << 10;
  /// Appends what one read gives to `buffer`, which may be nothing. kFileEnd: this file is done,
  /// call again for the next. Room of kReadBytes and more is read into as a whole; less is a limit.
  [[nodiscard]] Result<Got> read(Buffer& buffer, std::size_t bytes);
  /// Appends up to `bytes` of the open file, nothing at its end, which read() has to find.
  [[nodiscard]] Result<void> read_within(Buffer& buffer, std::size_t bytes);
  /// The last bytes that were read are not wanted: whoever reads this standard input next finds
  /// them, where it is a file. As head(1) does.
  void give_back(std::size_t bytes);
  /// Whether that does anything.
  [[nodiscard]] bool gives_back() const;
  /// What the open file still has, 0 where that is not known or before its first read().
  [[nodiscard]] std::int64_t left_of_file() const;
  /// Skips the left_of_file() if a probe of each stretch of `line_max` bytes finds a delimiter, so
  /// that no line is longer. The first line has `begun_bytes` that were read already.
  [[nodiscard]] bool skip_short_lines(std::size_t begun_bytes, char delimiter,
                                      std::size_t line_max);
  /// Opens what is to be read next, so that a missing file is said before anything is stored.
  [[nodiscard]] Result<void> open_next();

  using Ends = std::map<std::string, CheckedFile>;  ///< by path
  /// Returns the present ends of the regular files among `paths`, or none if a path is missing.
  [[nodiscard]] static Ends find_ends(std::vector<std::string> paths);
  /// Makes these files end there, even if they have grown. Reading then fails with Errc::kInvalid
  /// rather than give other bytes than they had. Call it before open_next().
  void set_ends(Ends ends) { ends_ = std::move(ends); }
  struct Range {
    std::int64_t begin = 0;
    std::int64_t end = 0;
  };
  using Ranges = std::map<std::string, Range>;  ///< by path
  /// Reads only these parts of the files. Call it before open_next().
  void set_ranges(Ranges ranges) { ranges_ = std::move(ranges); }
  /// Returns whether a file of set_ends() has changed or gone.
  [[nodiscard]] bool has_changed() const { return has_changed_; }

  /// What is being read, for messages; empty for standard input.
  [[nodiscard]] const std::string& name() const { return name_; }
  /// Size of the open file where it is known, else 0.
  [[nodiscard]] std::int64_t size_hint() const { return size_hint_; }
  /// Bytes of all inputs together, 0 unless all are files.
  [[nodiscard]] std::int64_t total_bytes() const;
  /// Whether the (first) input is a file.
  [[nodiscard]] bool reads_file() const;
  [[nodiscard]] std::int64_t bytes_read() const { return bytes_read_; }

 private:
  void close_current();
  [[nodiscard]] Result<Got> read_raw(Buffer& buffer, std::size_t bytes);
  [[nodiscard]] Result<Got> read_start(Buffer& buffer, std::size_t bytes);
  void widen_if_busy(std::size_t fresh_bytes);
  [[nodiscard]] Unexpected read_error() const;
  [[nodiscard]] Unexpected open_error(const std::string& path);
  [[nodiscard]] Result<void> check_readable();
  [[nodiscard]] Result<void> check_unchanged(std::int64_t fresh_bytes);
  [[nodiscard]] ssize_t read_until_end(Buffer& buffer, std::size_t bytes);

  std::vector<std::string> paths_;
  const Archives archives_;
  std::unique_ptr<FileDecompressor> unpacker_;
  bool begun_ = false;  ///< the format of the open file is known
  std::string start_;   ///< what was read from it until then
  std::size_t next_ = 0;
  int fd_ = -1;
  bool regular_ = false;
  bool is_pipe_ = false;
  bool is_wide_pipe_ = false;
  std::size_t piped_bytes_ = 0;  ///< from the open file, until it counts as busy
  std::string name_;
  std::int64_t size_hint_ = 0;
  std::int64_t bytes_read_ = 0;
  Ends ends_;
  Ranges ranges_;
  CheckedFile* checked_ = nullptr;  ///< the entry of the open file in `ends_`, if it has one
  bool has_changed_ = false;
  std::int64_t until_end_ = INT64_MAX;  ///< the bytes of the open file that may still be read
};

}  // namespace spool
