#pragma once
/// The finished jobs of one partition, in a file that spool-formats(5) describes. It is only a
/// cache: whatever cannot be read or written is a job that runs again, so no call fails.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "io/fs.h"

namespace spool {

/// Not thread-safe. Keeps no descriptor open, because a group may have thousands of partitions.
class FinishedJobFile {
 public:
  static constexpr std::size_t kOutputBytesMax = std::size_t{1} << 20;
  struct Job {
    Offset first;
    Offset next;
    std::uint64_t checksum = 0;  ///< of its input
    bool operator==(const Job&) const = default;
  };

  /// Empty, and not on disk before its first job. `recipe` is a checksum of the command, and
  /// `committed` is the group's position.
  FinishedJobFile(Fs& fs, std::string path, std::uint64_t recipe, Offset committed);

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] Offset committed() const { return committed_; }
  [[nodiscard]] bool has(Offset first) const { return entries_.contains(first); }
  [[nodiscard]] std::int64_t jobs() const { return std::ssize(entries_); }
  /// The uncommitted jobs of any kept file, from that offset on.
  [[nodiscard]] std::int64_t jobs_in(const std::string& other, Offset from) const;
  /// Copies the uncommitted jobs of an earlier file, unless that has another recipe or has seen a
  /// later commit. Returns their number.
  std::size_t inherit(const std::string& from);
  /// No inherited job lies beyond this offset.
  [[nodiscard]] Offset inherited_end() const { return inherited_end_; }
  /// Whether an inherited job begins at `offset`, or ends between `previous` and that.
  [[nodiscard]] bool separates(Offset previous, Offset offset) const;

  /// False if the job is not kept.
  [[nodiscard]] bool add(const Job& job, std::string_view output);
  /// The job's output. If other input was run for any of its offsets, the inherited jobs from there
  /// on are dropped.
  [[nodiscard]] std::optional<std::string> reuse(const Job& job);
  void note_commit(Offset next);
  void clear();
  /// Whether that has dropped jobs that this run has finished or reused, and not committed yet.
  [[nodiscard]] bool has_lost_jobs() const { return committed_ < lost_end_; }
  /// Makes the file durable, or deletes it if all is committed.
  void close();

 private:
  struct Entry {
    Job job;              ///< without records, it stands for a commit
    std::int64_t at = 0;  ///< in the file
    std::int64_t bytes = 0;
    bool is_inherited = false;  ///< and not reused yet
  };
  [[nodiscard]] static std::optional<Entry> read(File& file, std::int64_t at, std::string& output);
  [[nodiscard]] Result<void> append(std::string_view text);
  [[nodiscard]] Result<void> copy_entries(const std::string& from, const std::string& to);
  void rewrite(const std::string& from);

  Fs& fs_;
  const std::string path_;
  const std::string head_;
  Offset committed_;
  Offset inherited_end_;
  Offset lost_end_;
  std::map<Offset, Entry> entries_;  ///< the uncommitted ones, by their first offset
  std::int64_t live_bytes_ = 0;      ///< of those
  std::int64_t size_ = 0;            ///< 0 while there is no file
};

}  // namespace spool
