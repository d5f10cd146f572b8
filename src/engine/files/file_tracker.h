#pragma once
/// Keeps the list of tracked files. A look observes the files, lets decide_identities() give a
/// verdict for each, tells the user what needs telling, and only then applies the verdicts.

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "engine/files/disk_inspector.h"
#include "runtime/job_advice.h"
#include "runtime/record_counters.h"

namespace spool {

class FileTracker {
 public:
  struct Options {
    FileFinder::Options finder;
    FileText::Decoding decoding;
    bool whole = false;  ///< each file is one record, so a grown file is a new one
    std::optional<std::int64_t> settle_ms;
    RecordCounters* account = nullptr;
    JobAdvice advice = {};
    bool awaits_finish = false;  ///< nothing of a file is read until it is finished
    bool deliveries = false;
    bool disposes = false;  ///< --after
  };
  /// When the job and its latest run began, in nanoseconds since 1970.
  struct Times {
    std::int64_t job_ns = 0;
    std::int64_t run_ns = 0;
  };
  /// `earlier` is nullopt for the first run of a job.
  FileTracker(Options options, std::vector<TrackedFile> files, std::optional<Times> earlier);

  /// Fails if a named file cannot be read.
  [[nodiscard]] Result<void> check();
  /// Updates files(), and returns those that the command line covers, in the order to read them.
  [[nodiscard]] Result<std::vector<TrackedFile*>> look();
  /// The same at the cost of only these files, which were written to and not moved. nullopt if
  /// they did more than grow, so that look() is needed.
  [[nodiscard]] std::optional<std::vector<TrackedFile*>> look_at(
      const std::set<std::string>& written);
  /// Removes files from files().
  void forget(const std::function<bool(const TrackedFile&)>& which);
  /// In the order in which they were first seen.
  [[nodiscard]] std::vector<TrackedFile>& files() { return files_; }
  /// The sources of the files that were added since the last call. A forgotten file may have had
  /// the same.
  [[nodiscard]] std::vector<std::int32_t> take_added() { return std::exchange(added_, {}); }
  [[nodiscard]] std::vector<Error> take_unreadable() { return finder_.take_unreadable(); }
  /// The named paths that led to no readable file in the last look.
  [[nodiscard]] const std::set<std::string>& unreadable_paths() const { return unreadable_paths_; }
  /// The file that was rotated away from the home of this one, if there is one.
  [[nodiscard]] const TrackedFile* predecessor(const TrackedFile& file) const;
  /// The same for all the files of one log, in any folder. Valid until the next look.
  [[nodiscard]] std::string_view log_of(const TrackedFile& file) const;
  /// Notes how a delivery begins that cannot be read yet, to recognize its rotation.
  void sample_unfinished(TrackedFile& file, const OpenFile& open) const;
  /// Notes the lines of a delivery that was rolled back, so that their loss can be reported.
  void sketch_refused(TrackedFile& file) const;
  /// The home of a tracked log that this packed file may be a rotation of, by its name alone.
  [[nodiscard]] std::optional<std::string> log_of_archive(const TrackedFile& file) const;
  /// Whether the last look has passed over a named copy of it, which would be new without it.
  [[nodiscard]] bool has_named_copy(const TrackedFile& file) const {
    return copied_.contains(file.path);
  }
  [[nodiscard]] RecordCounters& account() const { return *options_.account; }
  [[nodiscard]] const JobAdvice& advice() const { return options_.advice; }
  /// Tells the account of text that is gone, and was not stored.
  [[nodiscard]] Result<void> lose(std::string what, Hints hints = {}) const;
  [[nodiscard]] const FileFinder& finder() const { return finder_; }
  [[nodiscard]] Times times() const { return times_; }

  [[nodiscard]] FileText::Decoding decoding(const TrackedFile& file) const {
    return evidence_.decoding(file.path, file.path == file.home, file.encoding);
  }
  [[nodiscard]] DiskInspector& evidence() { return evidence_; }
  /// Whether a file that has just appeared with this `start` may be about to replace another one,
  /// as with sed -i. A follower then waits a moment.
  [[nodiscard]] bool may_be_draft(const TrackedFile& file, std::string_view start) const;
  /// Whether the file was rotated and its writer has moved on, as far as can be told.
  [[nodiscard]] bool is_closed(const TrackedFile& file, const OpenFile& open) const;

 private:
  [[nodiscard]] bool still_valid(const FoundFiles& first, const FileSnapshot& later) const;
  void report_gaps(const FileSnapshot& snapshot, const Identities& identities) const;
  void report_strays(const FileSnapshot& snapshot, const Identities& identities);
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
  ActivePathIndex homes_{files_};
  DiskInspector evidence_;
  Times times_;
  IdentityRules rules_;
  std::vector<std::size_t> seen_;  ///< hashes of the last look's paths, sorted
  std::vector<std::int32_t> added_;
  std::set<std::string> copied_;
  std::set<std::string> unreadable_paths_;
  std::map<std::string, std::string, std::less<>> logs_;  ///< of rotations with their own homes
  std::set<std::pair<FileId, FoundVerdict::Reason>> reported_;
};

}  // namespace spool
