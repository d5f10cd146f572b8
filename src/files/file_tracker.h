#pragma once
/// Decides which of the files on disk are the ones already read, and which are new.
///
/// A file with a known identity (FileId) is the same file if it still has the text that was stored.
/// A tracked file that has lost its identity continues in an unknown file that begins with that
/// text, whatever its name. While the original exists, a copy is a new file, unless it is
/// compressed or named as a rotation of it: those take a while to make.

#include <functional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "files/file_finder.h"
#include "runtime/account.h"

namespace spool {

class FileTracker {
 public:
  struct Options {
    std::vector<std::string> arguments;
    std::string state;
    FileText::Decoding decoding;
    bool whole = false;  ///< each file is one record, so a grown file is a new one
    bool follow = false;
    bool quiet = false;
    Account* account = nullptr;
    Notice say;
  };
  FileTracker(Options options, std::vector<TrackedFile> files);

  /// Fails if a named file cannot be read.
  [[nodiscard]] Result<void> check();
  /// Updates files(), and returns those that may have new text, in the order to read them.
  [[nodiscard]] Result<std::vector<TrackedFile*>> look();
  /// The same at the cost of only these files, which were written to and not moved. nullopt if
  /// they did more than grow, so that look() is needed.
  [[nodiscard]] std::optional<std::vector<TrackedFile*>> look_at(
      const std::set<std::string>& written);
  /// Removes files from files().
  void forget(const std::function<bool(const TrackedFile&)>& which);
  /// In the order in which they were first seen.
  [[nodiscard]] std::vector<TrackedFile>& files() { return files_; }
  [[nodiscard]] std::vector<Error> take_unreadable() { return finder_.take_unreadable(); }
  /// The file that was rotated away from the home of this one, if there is one.
  [[nodiscard]] const TrackedFile* predecessor(const TrackedFile& file) const;
  [[nodiscard]] Account& account() const { return *options_.account; }
  [[nodiscard]] const FileFinder& finder() const { return finder_; }

  [[nodiscard]] FileText::Decoding decoding(const std::string& path, bool at_home) const;
  /// Whether a file that has just appeared with this `start` may be about to replace another one,
  /// as with sed -i. A follower then waits a moment.
  [[nodiscard]] bool may_be_draft(const TrackedFile& file, std::string_view start) const;
  /// Whether the file was rotated and its writer has moved on, as far as can be told.
  [[nodiscard]] bool is_closed(const TrackedFile& file, const OpenFile& open) const;

 private:
  /// What a look has found out about a tracked file.
  struct Match {
    const FoundFile* at = nullptr;
    bool lost = false;  ///< its identity leads to no file, or to other content
    bool overwritten = false;
    bool held = false;              ///< it is being written again, and cannot be compared yet
    std::optional<Sample> shorter;  ///< all of a copy that ends before the stored text does
    std::string shorter_tail;
  };
  struct Look {
    FoundFiles found;
    std::vector<Match> matches;
    std::vector<const FoundFile*> unknown;    ///< oldest first
    std::multimap<Sample, std::size_t> lost;  ///< files by their heads
    std::vector<std::size_t> away;            ///< files that their identity has not found at home
    std::vector<const FoundFile*> fresh;
    std::vector<std::pair<const FoundFile*, const FoundFile*>> twins;  ///< copy and original
  };
  struct Opened {
    std::shared_ptr<OpenFile> file;
    FileText text;
  };

  void index();
  /// Places in `files_`, in ascending order.
  [[nodiscard]] std::span<const std::uint32_t> with_home(std::string_view home) const;
  [[nodiscard]] Result<Opened> open(const FoundFile& found) const;
  [[nodiscard]] Result<std::string> start_of(const FoundFile& found, std::size_t bytes) const;
  [[nodiscard]] Result<bool> holds(const FoundFile& found, const TrackedFile& file,
                                   bool exactly) const;
  [[nodiscard]] bool is_backup(const Look& look, const FoundFile& found) const;
  [[nodiscard]] Result<void> match_identities(Look& look);
  [[nodiscard]] Result<bool> match_content(Look& look, const FoundFile& found) const;
  [[nodiscard]] Result<bool> match_short_copy(Look& look, const FoundFile& found) const;
  [[nodiscard]] Result<const FoundFile*> original_of(const Look& look, const std::string& home,
                                                     const FoundFile& found) const;
  [[nodiscard]] Result<const FoundFile*> packed_from(const Look& look,
                                                     const FoundFile& found) const;
  void report_strangers(const Look& look) const;
  [[nodiscard]] std::optional<TrackedFile> as_new(const Look& look, const FoundFile& found) const;
  [[nodiscard]] Result<bool> is_being_rewritten(Look& look, const FoundFile& found) const;
  [[nodiscard]] Result<void> match(Look& look);
  [[nodiscard]] bool still_valid(const FoundFiles& first, const FoundFiles& later) const;
  [[nodiscard]] Result<void> report(const Look& look, const TrackedFile& file,
                                    const Match& match) const;
  void apply(Look& look, const FoundFiles& later);
  void add_fresh(std::vector<TrackedFile> fresh);

  const Options options_;
  FileFinder finder_;
  std::vector<TrackedFile> files_;
  std::vector<std::uint32_t> by_home_;  ///< places in `files_`
  std::vector<std::size_t> seen_;       ///< hashes of the last look's paths, sorted
  std::set<FileVersion> passed_;        ///< unknown files that are neither new nor tracked
  std::set<FileId> reported_;           ///< copies that were skipped with a notice
  bool looked_ = false;
};

}  // namespace spool
