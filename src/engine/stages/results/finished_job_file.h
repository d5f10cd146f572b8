#pragma once
/// Stores the finished but uncommitted jobs of one partition, with their output, so that the next
/// `consume -g -j` need not run them again. FinishedJobCache owns one FinishedJobFile for each
/// partition, and spool-formats(5) describes the format under "Kept jobs".
///
/// The file is only a cache. A job that cannot be written or read simply runs again, so no public
/// method returns an error.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "io/fs.h"

namespace spool {

/// Jobs and commits are appended to the file, and an index of the uncommitted jobs stays in memory.
/// An inherited job is one that inherit() has copied from the file of an earlier process. Only
/// close() syncs. The class is not thread-safe, and keeps no descriptor open, because a group may
/// have thousands of partitions.
class FinishedJobFile {
 public:
  static constexpr std::size_t kOutputBytesMax = std::size_t{1} << 20;
  /// Identifies a job, which has the records [first, next).
  struct Job {
    Offset first;
    Offset next;
    std::uint64_t checksum = 0;  ///< It covers what the command was given.
    bool operator==(const Job&) const = default;
  };

  /// Starts empty, and creates no file before the first job. `recipe` is a hash of the command and
  /// of the options that affect its input. `committed` is the group's offset.
  FinishedJobFile(Fs& fs, std::string path, std::uint64_t recipe, Offset committed);

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] Offset committed() const { return committed_; }
  /// Returns whether an uncommitted job begins at that offset.
  [[nodiscard]] bool has(Offset first) const { return entries_.contains(first); }
  /// Returns the number of uncommitted jobs.
  [[nodiscard]] std::int64_t jobs() const { return std::ssize(entries_); }
  /// Counts the uncommitted jobs from offset `from` on in another file, at the path `other`. That
  /// file may have any recipe. The count serves to tell the user how many jobs must run again.
  [[nodiscard]] std::int64_t jobs_in(const std::string& other, Offset from) const;
  /// Copies the uncommitted jobs from an earlier process's file at the path `from`, and returns
  /// their number. Call it before add(). It copies none if:
  /// - that file has another `recipe`; or
  /// - that file records a commit beyond committed(), which means that the group was moved back.
  std::size_t inherit(const std::string& from);
  /// Returns an offset at or before which all inherited jobs end.
  [[nodiscard]] Offset inherited_end() const { return inherited_end_; }
  /// Returns whether a job in the file ends with the record at `previous`, or begins with the next
  /// record, at `offset`. A rerun uses this to form the same jobs again.
  [[nodiscard]] bool separates(Offset previous, Offset offset) const;

  /// Appends a job. Returns false if its output exceeds kOutputBytesMax or cannot be written.
  [[nodiscard]] bool add(const Job& job, std::string_view output);
  /// Returns the output of the inherited job that equals `job`, or nullopt if there is none. Each
  /// output is returned only once. If an inherited job overlaps `job` but differs or is unreadable,
  /// that inherited job and all later ones are dropped.
  [[nodiscard]] std::optional<std::string> reuse(const Job& job);
  /// Drops the jobs that begin below the committed offset `next`, and appends that offset to the
  /// file. If the file exceeds 1 MiB and half of it is obsolete, rewrites the file instead.
  void on_commit(Offset next);
  /// Drops all jobs, and deletes the file.
  void clear();
  /// Returns whether clear() has dropped jobs that this process had added or reused, and that are
  /// still uncommitted. (A failed rewrite calls clear() too.) Those jobs will run again, so no
  /// later job with a record key may be kept, or a key's records could run out of order.
  [[nodiscard]] bool has_lost_jobs() const { return committed_ < lost_end_; }
  /// Syncs the file, or deletes it if all its jobs are committed.
  void close();

 private:
  struct Entry {
    Job job;              ///< In the file, a job without records stands for a commit.
    std::int64_t at = 0;  ///< The entry begins at this byte of the file.
    std::int64_t bytes = 0;
    bool is_inherited = false;  ///< The job is inherited, and has not been reused yet.
  };
  [[nodiscard]] static std::optional<Entry> read(File& file, std::int64_t at, std::string& output);
  [[nodiscard]] Result<void> append(std::string_view text);
  [[nodiscard]] Result<void> copy_entries(const std::string& from, const std::string& to);
  void rewrite(const std::string& from);

  Fs& fs_;
  const std::string path_;
  const std::string head_;  ///< These are the file's first two lines, with the recipe.
  Offset committed_;
  Offset inherited_end_;
  Offset lost_end_;                  ///< The jobs that has_lost_jobs() is about end here.
  std::map<Offset, Entry> entries_;  ///< It holds the uncommitted jobs, by their first offsets.
  std::int64_t live_bytes_ = 0;      ///< Those jobs take so much of the file.
  std::int64_t size_ = 0;            ///< This is the file's size, or 0 while there is no file.
};

}  // namespace spool
