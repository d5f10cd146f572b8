#pragma once
/// Holds the results of the user's program between two commits of `spool produce` or `spool
/// replay`: in memory up to 1 MiB, and beyond that in a file. CheckpointedOutput owns it.
///
/// A log directory cannot store records and a checkpoint atomically, and the program may answer
/// differently the next time. So with --resume the file survives a crash, and seal() is the commit
/// point. A run that finds sealed results stores those, instead of asking the program again.
/// Results that a cluster gets in several transactions are sealed too. spool-formats(5) describes
/// the file.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "backend/producer.h"
#include "engine/stages/core/queued_record.h"

namespace spool {

/// Each commit is a series of add() calls, an optional seal(), each(), and clear(). A rerun calls
/// load() in place of add() and seal(). One thread uses it.
class HeldResults {
 public:
  /// `path` is the file for the results. If it is empty, they go to a temporary file in
  /// `scratch_dir`, and cannot be sealed. `before_write` is called before each write to the file.
  /// The write destroys the previously sealed results, so `before_write` must wait until a
  /// checkpoint covers them.
  HeldResults(Fs& fs, std::string path, std::string scratch_dir,
              std::function<Result<void>()> before_write)
      : fs_(fs),
        path_(std::move(path)),
        scratch_dir_(std::move(scratch_dir)),
        before_write_(std::move(before_write)) {}

  /// Set this if the results will certainly be sealed, so that the kernel starts writing them
  /// early.
  bool writes_back = false;
  /// If set, the job's mirror gets a copy of the sealed results. The copy may be a hard link, so
  /// later results go to a new file.
  JobMirror* mirror = nullptr;

  /// Appends a result as one entry. `head` gives its topic, its partition and its input record. It
  /// fails if the file cannot be written.
  [[nodiscard]] Result<void> add(const QueuedHead& head, const ProducerRecord& record);
  /// Appends a block of lines, each of them a result, as one entry. each() gives the whole `text`
  /// as the record's value, and marks it with QueuedHead::kLines in `key_bytes`.
  [[nodiscard]] Result<void> add_lines(QueuedHead head, std::string_view text);
  using Each = std::function<Result<void>(const QueuedHead&, ProducerRecord&)>;
  /// Calls `call` for each entry in order, and stops at the first error. The record is valid only
  /// during the call. The results stay held.
  [[nodiscard]] Result<void> each(const Each& call);
  /// Forgets the results, but leaves the file as it is for reuse.
  void clear();

  /// Writes the results and `note` to the file with a checksum, and syncs it. `note` is any text
  /// that a rerun needs, such as the topics' names. It requires a `path`.
  [[nodiscard]] Result<void> seal(std::string_view note);
  /// Makes the file's sealed results the held ones, and returns their note. Returns nullopt if the
  /// file is missing, has no results, or fails its checksum.
  [[nodiscard]] Result<std::optional<std::string>> load();
  /// Returns the checksum that identifies the sealed or loaded results, or nullopt if they are
  /// neither.
  [[nodiscard]] std::optional<std::uint32_t> seal_id() const { return seal_id_; }
  [[nodiscard]] std::int64_t bytes() const { return spilled_ + std::ssize(memory_); }
  /// Closes and deletes the file and the mirror's copy, and ignores errors. It deletes nothing
  /// unless this object has the file open, from a write or from load(). So a file that an earlier
  /// run has left stays unless load() was called.
  void remove();
  /// Returns an empty HeldResults with another path and no mirror. To change sealed results safely,
  /// add the new version to a sibling, seal the sibling, and pass it to replace_by().
  [[nodiscard]] HeldResults sibling(std::string path) const {
    return {fs_, std::move(path), scratch_dir_, before_write_};
  }
  /// Atomically renames the file of the sibling `sealed` over this object's file, and loads it.
  [[nodiscard]] Result<void> replace_by(const HeldResults& sealed);
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  /// Appends `bytes` to the results in the file.
  [[nodiscard]] Result<void> spill(Bytes bytes);
  [[nodiscard]] Result<void> write(Bytes bytes, std::int64_t at);
  [[nodiscard]] Result<void> read(Buffer& into, std::int64_t& at, std::int64_t end);

  Fs& fs_;
  const std::string path_;
  const std::string scratch_dir_;
  const std::function<Result<void>()> before_write_;
  std::unique_ptr<File> file_;
  Buffer memory_;             ///< These are the last results, which follow those in the file.
  std::int64_t spilled_ = 0;  ///< The file has so many bytes of results.
  std::uint32_t crc_ = 0;     ///< This is their checksum, if the file has a name.
  std::optional<std::uint32_t> seal_id_;
  /// The mirror may have a link to `file_`, so it must not be overwritten.
  bool is_shared_ = false;
};

}  // namespace spool
