#pragma once
/// Reads input files so that `spool produce --resume` and `-f` can recognize them by their text,
/// which is their content after decompression and conversion to UTF-8. FileTracker owns the
/// inspector, and passes it to decide_identities(), which tells known files from new ones.
///
/// A scan calls forget_file(), then any of the FileInspector functions, and at last end_scan().
/// Errc::kDeleted from one of them means that the file has changed since it was listed, and the
/// scan must start over.

#include <map>
#include <optional>
#include <set>
#include <string>

#include "engine/sources/files/file_identity.h"

namespace spool {

/// One thread uses the inspector. It keeps the file that it read last open.
class DiskInspector final : public FileInspector {
 public:
  /// `whole` is --whole, which makes each file one record. `settle_ms` is how long a file must be
  /// unchanged to count as finished, or nullopt if files may always grow. Borrows `active_paths`,
  /// which tells logs from their rotations.
  DiskInspector(FileText::Decoding decoding, bool whole, std::optional<std::int64_t> settle_ms,
                const ActivePathIndex& active_paths)
      : decoding_(std::move(decoding)),
        whole_(whole),
        settle_ms_(settle_ms),
        active_paths_(active_paths) {}

  /// Returns how the bytes of a file become its text. That is the constructor's `decoding`, with
  /// two changes:
  /// - Without --whole, a rotation named .gz or .zst is always decompressed. A file counts as a
  ///   rotation if `at_active_path` is false.
  /// - `encoding`, if given, replaces the command's --encoding.
  [[nodiscard]] FileText::Decoding decoding(const std::string& path, bool at_active_path,
                                            const std::optional<std::string>& encoding) const;
  /// Closes the file that was read last. The first call also ends the run's first scan, for which
  /// affords_check() has a higher limit.
  void end_scan();

  /// Returns up to `bytes` from the start of the text. The result is valid until the next call.
  Result<std::string_view> start(const FoundFile& file, std::int64_t bytes) override;
  /// Returns whether the file's text equals, begins with, differs from or is shorter than the text
  /// whose length and checksum are `text`.
  Result<Comparison> compare(const FoundFile& file, TextChecksum text) override;
  /// Returns the other encodings in which the job may have begun the file. These are
  /// `earlier_encodings` once text is stored, and without --encoding also UTF-16 if just one of the
  /// first two bytes is zero.
  [[nodiscard]] Result<std::set<std::string>> encodings_to_try(const FoundFile& file,
                                                               const TrackedFile& known);
  /// Tries each of encodings_to_try(), and returns the first in which the file begins with the
  /// text that was stored from `known`. Returns nullopt if there is none.
  Result<std::optional<EarlierEncoding>> earlier_encoding(const FoundFile& file,
                                                          const TrackedFile& known) override;
  /// Returns whether the text just before position `end` matches the checksum `tail`.
  Result<bool> has_tail(const FoundFile& file, std::int64_t end, TextChecksum tail) override;
  /// Returns whether there is time to compare() `bytes` of the file now.
  /// - A run's first scan allows 64 MiB for each file.
  /// - Later scans allow 16 MiB for each file, and about 4 MB a second in total. They allow nothing
  ///   for a file that a process is seen to write.
  ///
  /// `activity` says whether the file has grown. An unchanged file may run ahead of the 4 MB a
  /// second, so that a busy file cannot use up the budget.
  bool affords_check(const FoundFile& file, std::int64_t bytes, Activity activity) override;
  /// Tests whether `original` begins with all the text of `copy`. If so, returns that text's
  /// checksum and whether the copy is complete; otherwise nullopt. The result is cached until
  /// either file changes. The first `unchanged` bytes of `original` must be the same as in earlier
  /// calls, so that they need not be compared again.
  Result<std::optional<Copy>> as_copy(const FoundFile& copy, const FoundFile& original,
                                      std::int64_t unchanged) override;
  /// Returns whether the file is seen to be open for writing, or has changed since it was listed.
  Result<bool> is_being_written(const FoundFile& file) override;
  /// Extends is_being_written() with a guess where the kernel does not reveal writers: without
  /// `settle_ms`, a file that was modified in the last minute counts as being written.
  Result<bool> may_be_written(const FoundFile& file) override;
  /// Returns whether the file is still open for writing or has changed within `settle_ms`. Returns
  /// false without `settle_ms`. `known` is what earlier scans have recorded about the file, or null
  /// if it is new.
  Result<bool> is_settling(const FoundFile& file, const TrackedFile* known) override;
  /// Returns whether --follow holds the file open, and the file still has a name in some folder.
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
