#pragma once
/// Access to the input files of `spool produce` with --resume or -f, which may grow, move or be
/// replaced while they are read. FileVersion identifies a file's state, OpenFile reads its bytes,
/// and FileText reads its text: those bytes decompressed, and converted to UTF-8. A position counts
/// bytes of the text, and a file position counts bytes on disk.

#include <compare>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "engine/sources/files/file_decompressor.h"
#include "format/text_decoder.h"

namespace spool {

/// Identifies a file across renames. All zero stands for no file. A remount can change the device
/// number, and so the ID of a file that has no creation time.
struct FileId {
  std::uint64_t inode = 0;
  /// The creation time in nanoseconds, or the device number if the file system has no such time.
  std::int64_t birth = 0;
  [[nodiscard]] bool has_birth() const { return birth > std::int64_t{1} << 50; }
  auto operator<=>(const FileId&) const = default;
};

/// What stat says of a file at one moment.
struct FileVersion {
  FileId id;
  std::int64_t size = 0;
  std::int64_t modified_ns = 0;
  std::int64_t changed_ns = 0;   ///< This is the ctime, which a rename or chmod changes too, or 0.
  std::uint32_t attributes = 0;  ///< This is a checksum of the mode, owner and number of links.

  /// Returns whether the ID, size and mtime are equal. It does not read the file.
  [[nodiscard]] bool has_same_text(const FileVersion& other) const {
    return id == other.id && size == other.size && modified_ns == other.modified_ns;
  }
  auto operator<=>(const FileVersion&) const = default;
};

/// Returns the file's present version, following symbolic links. Fails with Errc::kNotFound if it
/// is missing, and with Errc::kUnsupported if it is not a regular file.
[[nodiscard]] Result<FileVersion> version_of(const std::string& path);
[[nodiscard]] Result<FileVersion> version_of(int fd);

/// Owns a read-only descriptor, which stays valid after the file is renamed or deleted.
class OpenFile {
 public:
  /// Opens `path`. Fails with Errc::kDeleted if it does not lead to the file `id` any more.
  [[nodiscard]] static Result<std::shared_ptr<OpenFile>> open(const std::string& path, FileId id);
  OpenFile(int fd, std::string path) : fd_(fd), path_(std::move(path)) {}
  ~OpenFile();
  OpenFile(const OpenFile&) = delete;
  OpenFile& operator=(const OpenFile&) = delete;

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] Result<FileVersion> version() const;
  /// Appends `bytes` from the file position `at`, or fewer at the end. Returns their number.
  [[nodiscard]] Result<std::size_t> read(std::int64_t at, std::size_t bytes, Buffer& out) const;
  enum class Writers : std::uint8_t { kNone, kSome, kUnknown };
  /// Returns whether a process has the file open for writing, by taking a brief lease. The kernel
  /// tells only the owner and root, and only on a local file system.
  [[nodiscard]] Writers writers() const;
  /// Returns whether only this host changes the file, so that its times are by this host's clock.
  [[nodiscard]] bool is_local() const;
  /// Returns the path after any rename, or "" if the file is deleted or /proc is missing.
  [[nodiscard]] std::string present_path() const;
  /// Flushes the file to disk, and ignores any error.
  void sync() const;
  /// Flushes the file's whole file system, which is faster than a sync() of many files. `synced`
  /// has the devices that are flushed already: they are skipped, and the file's device is added. On
  /// a network file system, or after an error, it calls sync() instead.
  void sync_file_system(std::set<std::uint64_t>& synced) const;

 private:
  const int fd_;
  const std::string path_;
};

/// Returns the present name of the file `id`, for messages. It tries, in order: `name`; `path`,
/// where the file was last seen; the path of `open`, unless that is null; and the other files in
/// the folder of `path`. Returns `path` if none of them is the file.
[[nodiscard]] std::string present_name(FileId id, const std::string& name, const std::string& path,
                                       const OpenFile* open);

/// The length and the CRC-32C of a piece of text.
struct TextChecksum {
  std::int64_t bytes = 0;
  std::uint32_t crc = 0;

  [[nodiscard]] static TextChecksum of(std::string_view text);
  void extend(std::string_view text);
  /// Returns whether `text` begins with the piece.
  [[nodiscard]] bool begins(std::string_view text) const;
  auto operator<=>(const TextChecksum&) const = default;
};

/// Caches recent points at which FileText can resume converting each file to UTF-8, so that it
/// reaches the end of a log without converting all of it. It is for one thread.
struct TextIndex {
  struct Entry {
    std::int64_t file_position = 0;
    TextChecksum before;  ///< It covers the last bytes before that, to detect a rewritten file.
    TextDecoder::State decoder;
  };
  std::map<FileId, std::map<std::int64_t, Entry>> files;  ///< The inner key is the position.
};

/// Reads the text of one file forwards, on one thread.
class FileText {
 public:
  struct Decoding {
    bool decompress = false;  ///< A file that begins like gzip or zstd is decompressed.
    TextDecoder::Options text = {};
    /// A file in a binary format that is not decompressed, such as zip, is not converted to UTF-8.
    bool keeps_archives = false;
    TextIndex* index = nullptr;  ///< It may be null, and must otherwise outlive the FileText.
  };
  static constexpr std::size_t kTailBytes = 1024;

  /// Returns a reader at position 0, which reads at most `size` bytes of the file. Borrows `file`.
  [[nodiscard]] static Result<FileText> open(const OpenFile& file, const Decoding& decoding,
                                             std::int64_t size = INT64_MAX);

  [[nodiscard]] bool compressed() const { return decompressor_ != nullptr; }
  /// Returns whether the text is the file's own bytes, so that positions are file positions.
  [[nodiscard]] bool plain() const { return !decompressor_ && !decoder_; }
  [[nodiscard]] std::int64_t position() const { return position_; }
  [[nodiscard]] std::int64_t file_position() const { return read_; }

  /// Appends up to `bytes` of text, and returns their number, which is 0 at the end. Fails with
  /// Errc::kInvalid if compressed data is corrupt.
  [[nodiscard]] Result<std::size_t> read(Buffer& out, std::size_t bytes);
  /// Returns the first `bytes` of text, or as many as precede the end or corrupt data. It must be
  /// the first call that reads.
  [[nodiscard]] Result<std::string> start(std::size_t bytes);
  /// Moves forward to `position`, and returns up to kTailBytes of the text just before where it
  /// stops. Fails with Errc::kCancelled on a signal.
  /// - With `all`, it reads every skipped byte and adds it to that checksum.
  /// - Without `all`, it seeks where it can.
  ///
  /// If the text is too short, position() ends up below `position`. It is then the end of the text,
  /// except that a seek in a plain() file can go beyond the end.
  [[nodiscard]] Result<std::string> skip_to(std::int64_t position, TextChecksum* all = nullptr);
  /// Fails if a compressed file is truncated. Call it after read() has returned 0.
  [[nodiscard]] Result<void> end() const {
    return decompressor_ ? decompressor_->end() : Result<void>();
  }
  /// Returns where the conversion to UTF-8 has met invalid characters in `text`. `text` must end
  /// with the result of the last read().
  [[nodiscard]] InvalidCharacters invalid_in(std::string_view text) {
    return decoder_ ? decoder_->invalid_in(text, transcoded_.size()) : InvalidCharacters();
  }
  /// Returns whether the conversion waits for the rest of an incomplete character.
  [[nodiscard]] bool holds_back() const { return decoder_ && decoder_->holds_back(); }
  /// Says that the file cannot grow, so that its last bytes are converted even if incomplete.
  void set_finished() { finished_ = true; }

 private:
  FileText(const OpenFile& file, std::int64_t size) : file_(&file), size_(size) {}
  [[nodiscard]] Result<bool> convert_more(std::size_t bytes);
  [[nodiscard]] Result<TextChecksum> checksum_before(std::int64_t file_position) const;
  [[nodiscard]] Result<void> add_to_index();
  [[nodiscard]] Result<void> jump_towards(std::int64_t position);
  [[nodiscard]] Result<std::size_t> read_file(Buffer& out, std::size_t bytes);
  [[nodiscard]] Result<std::size_t> read_decompressed(Buffer& out, std::size_t bytes);

  const OpenFile* file_;
  std::int64_t size_;
  std::int64_t read_ = 0;
  std::int64_t position_ = 0;
  std::unique_ptr<FileDecompressor> decompressor_;
  std::optional<TextDecoder> decoder_;
  Buffer transcoded_;  ///< It holds converted text that read() has not returned yet.
  bool finished_ = false;
  bool skipping_ = false;       ///< skip_to() is running, and must not convert beyond its goal.
  TextIndex* index_ = nullptr;  ///< It is null unless the file is converted and not compressed.
  FileId id_;                   ///< This is the file's key in `index_`.
};

}  // namespace spool
