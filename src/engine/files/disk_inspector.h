#pragma once
/// FileInspector from the files themselves, at a bounded cost.

#include <map>
#include <optional>
#include <set>
#include <string>

#include "engine/files/file_identity.h"

namespace spool {

/// For one thread.
class DiskInspector final : public FileInspector {
 public:
  /// Borrows `homes`.
  DiskInspector(FileText::Decoding decoding, bool whole, std::optional<std::int64_t> settle_ms,
                const ActivePathIndex& homes)
      : decoding_(std::move(decoding)), whole_(whole), settle_ms_(settle_ms), homes_(homes) {}

  /// A packed rotation is unpacked even if the framing takes named files as they are. An
  /// `encoding` replaces that of the command.
  [[nodiscard]] FileText::Decoding decoding(const std::string& path, bool at_home,
                                            const std::optional<std::string>& encoding) const;
  /// Closes the last file. Until it is first called, checks of all text need no closed file and no
  /// budget, because each run makes them only once.
  void end_look();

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
  /// Before a look that may have to start over: forgets the file that was read last.
  void forget_file() { last_ = {}; }

  std::set<std::string> earlier_encodings;

 private:
  struct LastFile {
    FileId id;
    std::shared_ptr<OpenFile> open;
    std::string start;
    std::int64_t asked = 0;  ///< bytes of `start`
  };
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
  const ActivePathIndex& homes_;
  LastFile last_;
  std::map<std::pair<FileId, FileId>, ComparedCopy> copies_;
  bool first_look_ = true;
  std::int64_t paid_until_ms_ = 0;  ///< the checks so far have used the budget up to this time
};

}  // namespace spool
