#pragma once
/// Keeps the list of input files of `spool produce --resume` or `-f` up to date while they grow,
/// are rotated, are replaced or vanish. The files in that list are called tracked. FileLoader calls
/// scan() before each round of reading.
///
/// A scan lists the files with FileFinder, and lets decide_identities() say what became of each
/// tracked file and which files are new. The scan then lists the files again, and starts over if a
/// rotation was in progress. Next it warns the user, as of text that vanished before it was stored.
/// It updates files() last, so that a loss which stops the command under --strict is found again by
/// the next run.
///
/// A log's active path is where it is written, such as app.log. Its rotations, such as app.log.1,
/// are tracked under the same active path.

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "engine/sources/files/disk_inspector.h"
#include "runtime/job_advice.h"
#include "runtime/record_counters.h"

namespace spool {

/// One thread uses the tracker. scan() and forget() invalidate all pointers into files().
class FileTracker {
 public:
  struct Options {
    FileFinder::Options finder;
    FileText::Decoding decoding;
    bool whole = false;  ///< With --whole, a file is one record, so a grown file is a new one.
    /// A file is finished after so long without a change. With nullopt, files may always grow.
    std::optional<std::int64_t> settle_ms;
    RecordCounters* counters = nullptr;  ///< It counts lost files, and must not be null.
    JobAdvice advice = {};               ///< It gives the notices that a job needs only once.
    bool awaits_finish = false;          ///< Nothing of a file is read until it is finished.
    bool atomic_files = false;  ///< --resume --transaction stores each file whole or not at all.
    bool disposes = false;      ///< --after deletes or moves the finished files.
    bool resends = false;       ///< --resend-doubtful loads a resaved file from its start.
  };
  /// When the job and its latest run began, in nanoseconds since 1970.
  struct Times {
    std::int64_t job_ns = 0;
    std::int64_t run_ns = 0;
  };
  /// `files` and `earlier` come from the resume file. `earlier` is nullopt for the first run of a
  /// job.
  FileTracker(Options options, std::vector<TrackedFile> files, std::optional<Times> earlier);

  /// Lists the files without tracking them, and fails as FileFinder::find() does, as for a literal
  /// argument that cannot be read.
  [[nodiscard]] Result<void> check_arguments();
  /// Updates files(), and returns the files to read: those that this run's arguments cover, and
  /// that exist or are held open. They are in the order of the arguments, and a log's rotations
  /// precede the log, oldest first. Fails on a signal, on lost text under --strict, or if the files
  /// change during each of 1,000 tries in a row.
  [[nodiscard]] Result<std::vector<TrackedFile*>> scan();
  /// Updates and returns only the files at the `written` paths, as a cheap substitute for scan()
  /// with -f. Ignores paths that the last scan did not find. Returns nullopt if a file may have
  /// done more than grow, so that scan() is needed.
  [[nodiscard]] std::optional<std::vector<TrackedFile*>> scan_written(
      const std::set<std::string>& written);
  /// Removes files from files().
  void forget(const std::function<bool(const TrackedFile&)>& which);
  /// Returns all tracked files in the order in which they were first seen, except that a rotation
  /// precedes the unread later files of its log. Of the files that are gone and no longer open, the
  /// last 1,000 stay in the list. But a scan drops such a file at once if its loading never began
  /// or --after removed it.
  [[nodiscard]] std::vector<TrackedFile>& files() { return files_; }
  /// Returns the ID (TrackedFile::source) of each file that was added since the last call. IDs are
  /// reused, so the caller must reset any state that it has for a forgotten file with the same ID.
  [[nodiscard]] std::vector<std::int32_t> take_added() { return std::exchange(added_, {}); }
  /// Returns the errors of folders and files that scans could not read since the last call.
  [[nodiscard]] std::vector<Error> take_unreadable() { return finder_.take_unreadable(); }
  /// Returns the paths that the arguments gave in the last scan, but that led to no readable file.
  [[nodiscard]] const std::set<std::string>& unreadable_paths() const { return unreadable_paths_; }
  /// Returns the file that had the same active path before this one, or null.
  [[nodiscard]] const TrackedFile* predecessor(const TrackedFile& file) const;
  /// Returns the active path of the file's log. That is usually `file.active_path`. But a rotation
  /// such as old/app.log.1 may be tracked under its own path, and the result is then app.log. The
  /// result is valid until the next scan.
  [[nodiscard]] std::string_view log_of(const TrackedFile& file) const;
  /// Saves a checksum of up to 4 KiB of an atomic file that is still being written in `file.lead`,
  /// so that the file's rotation can be recognized. Does nothing if the file is not atomic, or if
  /// its loading has begun.
  void remember_unfinished_start(TrackedFile& file, const OpenFile& open) const;
  /// Saves hashes of a few lines of a rolled-back atomic file in `file.line_hashes`. A scan can
  /// then tell a correction of the file from an overwrite with other text, which deserves a
  /// warning. Does nothing with --whole, or if records of the file may be in the target.
  void remember_refused_lines(TrackedFile& file) const;
  /// Returns the active path of the log that this compressed file is named as a rotation of, such
  /// as app.log for app.log.1.xz. Returns nullopt if no other tracked file is such a log.
  [[nodiscard]] std::optional<std::string> log_of_archive(const TrackedFile& file) const;
  /// Returns whether the last scan skipped another file as a copy of `file`, although an argument
  /// matches that copy. If `file` were removed, the copy would be loaded as new.
  [[nodiscard]] bool has_named_copy(const TrackedFile& file) const {
    return copied_paths_.contains(file.path);
  }
  [[nodiscard]] RecordCounters& counters() const { return *options_.counters; }
  [[nodiscard]] const JobAdvice& advice() const { return options_.advice; }
  /// Warns of text that was not stored and never will be, and counts a lost file, so that the run
  /// fails at its end. With --strict, it fails at once.
  [[nodiscard]] Result<void> report_lost_text(std::string what, Hints hints = {}) const;
  /// Does the same for text that may not be missed, so that only --strict fails.
  [[nodiscard]] Result<void> report_skipped_text(std::string what, Hints hints = {}) const;
  /// Reports text of a deleted file. That is a loss, unless the file had not settled yet.
  [[nodiscard]] Result<void> report_deleted_text(const TrackedFile& file, std::string what) const;
  [[nodiscard]] const FileFinder& finder() const { return finder_; }
  [[nodiscard]] Times times() const { return times_; }

  /// Returns how the bytes of the file become its text.
  [[nodiscard]] FileText::Decoding decoding(const TrackedFile& file) const {
    return inspector_.decoding(file.path, file.path == file.active_path, file.earlier_encoding);
  }
  [[nodiscard]] DiskInspector& inspector() { return inspector_; }
  /// Returns whether a new file, whose text begins with `start`, may be a temporary file that is
  /// about to replace a tracked one, as with sed -i. That is only true with -f, and within a second
  /// of the new file's last change.
  [[nodiscard]] bool may_be_draft(const TrackedFile& file, std::string_view start) const;
  /// Returns whether the file was rotated and can get no more text, so that an unfinished last line
  /// can be loaded. `open` is the same file, opened. The file must not have grown since the scan,
  /// and one of these must hold:
  /// - A later file of its log has text.
  /// - No process has the file open for writing.
  /// - The kernel does not reveal writers, and the file has not changed for 5 seconds.
  [[nodiscard]] bool is_closed(const TrackedFile& file, const OpenFile& open) const;

 private:
  // The report functions run before apply(), so they see the files as the previous scan left them.
  [[nodiscard]] bool still_valid(const FoundFiles& first, const FileSnapshot& later) const;
  void report_gaps(const FileSnapshot& snapshot, const Identities& identities) const;
  void hold_resaved_files(const FileSnapshot& snapshot, Identities& identities);
  [[nodiscard]] bool has_lost_lines(const TrackedFile& f, const FoundFile& rotation);
  [[nodiscard]] Result<void> report_skipped_rotations(const Identities& identities);
  [[nodiscard]] Result<void> report_unmatched(const FileSnapshot& snapshot,
                                              const Identities& identities);
  [[nodiscard]] Result<void> report(const FileSnapshot& snapshot, const TrackedFile& file,
                                    const TrackedVerdict& verdict);
  [[nodiscard]] Result<void> report_loss(const FileSnapshot& snapshot, const TrackedFile& file,
                                         const TrackedVerdict& verdict);
  [[nodiscard]] Result<void> report_unloaded(const FileSnapshot& snapshot, const TrackedFile& file,
                                             bool replaced);
  [[nodiscard]] bool has_other_text(const TrackedFile& f, const FoundFile& now);
  [[nodiscard]] Result<void> report_shrunk(const FileSnapshot& snapshot, const TrackedFile& file,
                                           const FoundFile& now);
  [[nodiscard]] bool had_settled(std::int64_t changed_ms) const;
  [[nodiscard]] static bool is_refused_and_renamed(const TrackedFile& f, const FoundFile& at);
  [[nodiscard]] bool was_loaded_as_finished(const TrackedFile& file) const;
  void report(const FoundVerdict& verdict);
  void place(TrackedFile& file, const FoundFile& at, const FoundFiles& later);
  [[nodiscard]] TrackedFile make_entry(const FoundVerdict& verdict, const FoundFiles& later);
  void apply(TrackedFile& file, const TrackedVerdict& verdict, const FileSnapshot& snapshot,
             const FoundFiles& later);
  void apply(const Identities& identities, const FileSnapshot& snapshot, const FoundFiles& later);
  void add_entries(std::vector<TrackedFile> entries);
  [[nodiscard]] std::vector<TrackedFile*> in_reading_order(const FileSnapshot& snapshot);

  const Options options_;
  FileFinder finder_;
  std::vector<TrackedFile> files_;
  ActivePathIndex active_paths_{files_};
  DiskInspector inspector_;
  Times times_;
  IdentityRules rules_;
  std::vector<std::size_t> path_hashes_;  ///< The sorted hashes of the last scan's paths.
  std::vector<std::int32_t> added_;
  std::set<std::string> copied_paths_;  ///< The paths for which has_named_copy() is true.
  std::set<std::string> unreadable_paths_;
  /// For log_of(): the log's active path, by the path of a rotation that is tracked on its own.
  std::map<std::string, std::string, std::less<>> logs_;
  /// The notices about found files that were given, so that each scan does not repeat them.
  std::set<std::pair<FileId, FoundVerdict::Reason>> reported_;
};

}  // namespace spool
