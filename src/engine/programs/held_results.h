#pragma once
/// The results of a program between two commits: in memory, and beyond a few megabytes in a file.
///
/// A directory cannot store records and a checkpoint atomically, and the program may answer
/// differently the next time. So there the file has a name, and seal() is the commit point: a run
/// that finds sealed results stores those, instead of asking the program again.
/// The same goes for results that a cluster gets in several transactions.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "backend/producer.h"
#include "engine/programs/queued_record.h"

namespace spool {

/// For one thread.
class HeldResults {
 public:
  /// `before_write` comes before sealed results are overwritten. Without a `path`, the file is a
  /// temporary one in `scratch_dir`.
  HeldResults(Fs& fs, std::string path, std::string scratch_dir,
              std::function<Result<void>()> before_write)
      : fs_(fs),
        path_(std::move(path)),
        scratch_dir_(std::move(scratch_dir)),
        before_write_(std::move(before_write)) {}

  /// Whether the file is sure to be sealed, so that the disk may as well begin to write it.
  bool writes_back = false;
  /// Gets the sealed results. It may link their file, so later results go to a new one.
  JobMirror* mirror = nullptr;

  [[nodiscard]] Result<void> add(const QueuedHead& head, const ProducerRecord& record);
  /// each() gives them as one value, with QueuedHead::kLines.
  [[nodiscard]] Result<void> add_lines(QueuedHead head, std::string_view text);
  using Each = std::function<Result<void>(const QueuedHead&, ProducerRecord&)>;
  [[nodiscard]] Result<void> each(const Each& call);
  void clear();

  /// Makes the results durable, together with `note`.
  [[nodiscard]] Result<void> seal(std::string_view note);
  /// Takes up the results that the file has, and returns their note; nullopt if none were sealed.
  [[nodiscard]] Result<std::optional<std::string>> load();
  /// Tells the results that were sealed or loaded from others; nullopt before that.
  [[nodiscard]] std::optional<std::uint32_t> seal_id() const { return seal_id_; }
  [[nodiscard]] std::int64_t bytes() const { return spilled_ + std::ssize(memory_); }
  void remove();
  /// Empty results with another path.
  [[nodiscard]] HeldResults sibling(std::string path) const {
    return {fs_, std::move(path), scratch_dir_, before_write_};
  }
  /// Atomically takes over the sealed results of a sibling.
  [[nodiscard]] Result<void> replace_by(const HeldResults& sealed);
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  [[nodiscard]] Result<void> spill(Bytes bytes);
  [[nodiscard]] Result<void> write(Bytes bytes, std::int64_t at);
  [[nodiscard]] Result<void> read(Buffer& into, std::int64_t& at, std::int64_t end);

  Fs& fs_;
  const std::string path_;
  const std::string scratch_dir_;
  const std::function<Result<void>()> before_write_;
  std::unique_ptr<File> file_;
  Buffer memory_;  ///< the last results, which follow those in the file
  std::int64_t spilled_ = 0;
  std::uint32_t crc_ = 0;  ///< of those in the file
  std::optional<std::uint32_t> seal_id_;
  bool is_shared_ = false;  ///< `file_` may have another name
};

}  // namespace spool
