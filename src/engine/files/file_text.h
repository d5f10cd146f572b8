#pragma once
/// A regular file that may change while it is read, and its text: unpacked, and converted to
/// UTF-8. Positions count bytes of the text.

#include <compare>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "engine/files/file_decompressor.h"
#include "format/text_decoder.h"

namespace spool {

/// Survives a rename. For a remount, see update_devices(). All zero for no file.
struct FileId {
  std::uint64_t inode = 0;
  std::int64_t birth = 0;  ///< nanoseconds, or the device where the file system does not say
  [[nodiscard]] bool has_birth() const { return birth > std::int64_t{1} << 50; }
  auto operator<=>(const FileId&) const = default;
};

struct FileVersion {
  FileId id;
  std::int64_t size = 0;
  std::int64_t modified_ns = 0;
  std::int64_t changed_ns = 0;   ///< ctime, which a rename or chmod changes too; 0 if it is unknown
  std::uint32_t attributes = 0;  ///< a checksum of the mode, the owner and the number of links

  [[nodiscard]] bool has_same_text(const FileVersion& other) const {
    return id == other.id && size == other.size && modified_ns == other.modified_ns;
  }
  auto operator<=>(const FileVersion&) const = default;
};

/// Follows symbolic links. Errc::kNotFound, or Errc::kUnsupported for what is not a regular file.
[[nodiscard]] Result<FileVersion> version_of(const std::string& path);
[[nodiscard]] Result<FileVersion> version_of(int fd);

class OpenFile {
 public:
  /// Errc::kDeleted if `path` does not lead to the file `id` any more.
  [[nodiscard]] static Result<std::shared_ptr<OpenFile>> open(const std::string& path, FileId id);
  OpenFile(int fd, std::string path) : fd_(fd), path_(std::move(path)) {}
  ~OpenFile();
  OpenFile(const OpenFile&) = delete;
  OpenFile& operator=(const OpenFile&) = delete;

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] Result<FileVersion> version() const;
  /// Appends up to `bytes`; fewer only at the end of the file.
  [[nodiscard]] Result<std::size_t> read(std::int64_t at, std::size_t bytes, Buffer& out) const;
  enum class Writers : std::uint8_t { kNone, kSome, kUnknown };
  /// Whether a process has it open for writing. The kernel tells only the owner and root, and
  /// only on a local file system.
  [[nodiscard]] Writers writers() const;
  /// Whether only this host changes it, so that its times are by this clock.
  [[nodiscard]] bool is_local() const;
  /// Where it is now, after any rename; empty if it is deleted, or without /proc.
  [[nodiscard]] std::string present_path() const;
  /// Makes its text durable, if its file system can.
  void sync() const;
  /// The same for one of many files: syncs its whole file system, unless that is among the devices
  /// in `synced`, and adds it there.
  void sync_file_system(std::set<std::uint64_t>& synced) const;

 private:
  const int fd_;
  const std::string path_;
};

/// For messages: where the file `id` is now. That is `name` if it still leads there. `path` is
/// where it was last seen, and `open` may be null.
[[nodiscard]] std::string present_name(FileId id, const std::string& name, const std::string& path,
                                       const OpenFile* open);

/// The CRC-32C of so many bytes.
struct TextChecksum {
  std::int64_t bytes = 0;
  std::uint32_t crc = 0;

  [[nodiscard]] static TextChecksum of(std::string_view text);
  void extend(std::string_view text);
  [[nodiscard]] bool begins(std::string_view text) const;
  auto operator<=>(const TextChecksum&) const = default;
};

/// The latest places at which the conversion of each file can continue, so that reaching the end of
/// a log does not take converting all of it. For one thread.
struct TextIndex {
  struct Entry {
    std::int64_t file_position = 0;
    TextChecksum before;  ///< the bytes of the file that end there
    TextDecoder::State decoder;
  };
  std::map<FileId, std::map<std::int64_t, Entry>> files;  ///< by position in the text
};

class FileText {
 public:
  struct Decoding {
    bool unpack = false;
    TextDecoder::Options text = {};
    bool keeps_archives = false;  ///< a packed file that is not unpacked is not converted either
    TextIndex* index = nullptr;   ///< optional; must outlive the FileText
  };
  static constexpr std::size_t kTailBytes = 1024;

  /// Reads no further than `size` bytes of the file, which must outlive the result.
  [[nodiscard]] static Result<FileText> open(const OpenFile& file, const Decoding& decoding,
                                             std::int64_t size = INT64_MAX);

  [[nodiscard]] bool packed() const { return unpacker_ != nullptr; }
  /// Whether positions are those of the file.
  [[nodiscard]] bool plain() const { return !unpacker_ && !decoder_; }
  [[nodiscard]] std::int64_t position() const { return position_; }
  [[nodiscard]] std::int64_t file_position() const { return read_; }

  /// Appends up to `bytes`, and returns their number: 0 at the end.
  [[nodiscard]] Result<std::size_t> read(Buffer& out, std::size_t bytes);
  /// The first `bytes`, or as many as can be decoded. Only as the first call.
  [[nodiscard]] Result<std::string> start(std::size_t bytes);
  /// Moves forward to `position`, or to the end if that comes first. Returns the last kTailBytes
  /// passed. With `all`, reads every byte on the way and adds it to that sample.
  [[nodiscard]] Result<std::string> skip_to(std::int64_t position, TextChecksum* all = nullptr);
  /// After read() has returned 0: an error if the text is cut off inside a compressed block.
  [[nodiscard]] Result<void> end() const { return unpacker_ ? unpacker_->end() : Result<void>(); }
  /// As TextDecoder::doubt(), for the text that was read and not skipped. If that looks like UTF-8,
  /// checks the rest of the file too.
  [[nodiscard]] Result<std::string> doubt();
  /// As those of TextDecoder.
  [[nodiscard]] bool looks_like_utf8() const { return decoder_ && decoder_->looks_like_utf8(); }
  [[nodiscard]] bool holds_back() const { return decoder_ && decoder_->holds_back(); }
  /// The file is finished, so that its last bytes are converted even if they are incomplete.
  void set_finished() { finished_ = true; }

 private:
  FileText(const OpenFile& file, std::int64_t size) : file_(&file), size_(size) {}
  [[nodiscard]] Result<bool> convert_more(std::size_t bytes);
  [[nodiscard]] Result<TextChecksum> sample_before(std::int64_t file_position) const;
  [[nodiscard]] Result<void> add_to_index();
  [[nodiscard]] Result<void> jump_towards(std::int64_t position);
  [[nodiscard]] Result<bool> rest_is_utf8() const;
  [[nodiscard]] Result<std::size_t> read_file(Buffer& out, std::size_t bytes);
  [[nodiscard]] Result<std::size_t> read_unpacked(Buffer& out, std::size_t bytes);

  const OpenFile* file_;
  std::int64_t size_;
  std::int64_t read_ = 0;
  std::int64_t position_ = 0;
  std::unique_ptr<FileDecompressor> unpacker_;
  std::optional<TextDecoder> decoder_;
  Buffer transcoded_;  ///< not returned yet
  bool finished_ = false;
  bool skipping_ = false;  ///< nothing is converted ahead
  bool rest_is_checked_ = false;
  TextDecoder::Options options_;
  TextIndex* index_ = nullptr;  ///< null unless the file is converted, and not packed
  FileId id_;                   ///< with `index_`
};

}  // namespace spool
