#pragma once
/// Reads input files so that `spool produce --resume` and `-f` can recognize them by their text.
/// FileTracker owns it, and passes it to decide_identities(). file_identity.h documents the
/// functions that it overrides.
///
/// It bounds the cost of verifying that a grown file still has its stored text. In the first scan
/// of a run, affords_check() allows 64 MiB for each file. Later it allows 16 MiB, only for a file
/// that no process is seen to write, and about 4 MB a second over all files.

#include <map>
#include <optional>
#include <set>
#include <string>

#include "engine/files/file_identity.h"

namespace spool {

/// One thread uses it. It keeps the file that it read last open, and caches the results of
/// as_copy() until either file changes.
class DiskInspector final : public FileInspector {
 public:
  /// `whole` is -w. `settle_ms` is nullopt unless files must be finished; see is_settling(). It
  /// borrows `active_paths`.
  DiskInspector(FileText::Decoding decoding, bool whole, std::optional<std::int64_t> settle_ms,
                const ActivePathIndex& active_paths)
      : decoding_(std::move(decoding)),
        whole_(whole),
        settle_ms_(settle_ms),
        active_paths_(active_paths) {}

  /// Returns how the bytes of a file become its text. A file named .gz or .zst that is away from
  /// its active path is a rotation, and is decompressed even if the framing reads named files as
  /// they are, except with -w. An `encoding` replaces that of the command.
  [[nodiscard]] FileText::Decoding decoding(const std::string& path, bool at_active_path,
                                            const std::optional<std::string>& encoding) const;
  /// Closes the file that was read last. The first call also ends the allowance of the first scan.
  void end_scan();

  Result<std::string_view> start(const FoundFile& file, std::int64_t bytes) override;
  Result<Comparison> compare(const FoundFile& file, TextChecksum text) override;
  Result<std::optional<EarlierEncoding>> earlier_encoding(const FoundFile& file,
                                                          const TrackedFile& known) override;
  Result<bool> has_tail(const FoundFile& file, std::int64_t end, TextChecksum tail) override;
  bool affords_check(const FoundFile& file, std::int64_t bytes, Activity activity) override;
  Result<std::optional<Copy>> as_copy(const FoundFile& copy, const FoundFile& original,
                                      std::int64_t unchanged) override;
  Result<bool> is_being_written(const FoundFile& file) override;
  Result<bool> may_be_written(const FoundFile& file) override;
  Result<bool> is_settling(const FoundFile& file, const TrackedFile* known) override;
  bool exists_elsewhere(const TrackedFile& file) override {
    return file.open && !file.open->present_path().empty();
  }
  /// Closes the file that was read last and forgets its text. Each try of a scan begins with this.
  void forget_file() { last_ = {}; }

  /// The other --encoding values that the job has had, which earlier_encoding() tries. FileLoader
  /// sets them.
  std::set<std::string> earlier_encodings;

 private:
  struct LastFile {
    FileId id;
    std::shared_ptr<OpenFile> open;
    std::string start;  ///< The first bytes of the text.
    /// How many bytes were requested for `start`, which may be shorter.
    std::int64_t asked = 0;
  };
  /// A result of as_copy(), and the versions for which it holds.
  struct ComparedCopy {
    FileVersion copy;
    FileVersion original;
    std::optional<Copy> result;
  };

  [[nodiscard]] Result<std::shared_ptr<OpenFile>> open(const FoundFile& file);
  [[nodiscard]] Result<FileText> text_of(const OpenFile& open, const FoundFile& file,
                                         const std::optional<std::string>& encoding = {}) const;

  const FileText::Decoding decoding_;
  const bool whole_;
  const std::optional<std::int64_t> settle_ms_;
  const ActivePathIndex& active_paths_;
  LastFile last_;
  std::map<std::pair<FileId, FileId>, ComparedCopy> copies_;  ///< The key has the copy first.
  bool first_scan_ = true;
  /// The steady-clock time up to which the checks so far have used the budget.
  std::int64_t paid_until_ms_ = 0;
};

}  // namespace spool
