#pragma once
/// The state of a live log directory at one moment, as if all its writers had been killed then.
///
/// The directory is observed again and again until a whole pass finds no change: all observations
/// then held together when that pass began. A WritePause only makes such a pass likely. Segments
/// are kept open, so that retention and compaction can go on while they are copied.

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "store/store.h"

namespace spool::backup {

/// Contents by name.
using SmallFiles = std::map<std::string, std::string>;

/// By name, the files and folders that a backup leaves out and that spool cannot recreate.
using OmittedFiles = std::map<std::string, FileStat>;

struct SourceSegment {
  std::string path;
  FileStat stat;
  std::int64_t bytes = 0;           ///< without an incomplete last batch
  std::shared_ptr<File> file = {};  ///< null beyond the limit on open files

  /// Errc::kDeleted if the segment was not kept open, and has been replaced.
  [[nodiscard]] Result<std::shared_ptr<File>> open(Fs& fs) const;
};

struct SourcePartition {
  std::map<Offset, SourceSegment> segments;  ///< by base offset
  SmallFiles files;
  OmittedFiles omitted;
  std::string stable_file;  ///< the text of spool.stable
  Offset end;
  Offset recovery_point;  ///< beyond `end` only in a damaged log
  bool plain = false;     ///< it never had a transaction
  /// Set if the folder's modification time is so old that any further change will alter it.
  std::optional<FileStat> settled_folder;
};

/// The mirror or offer of a job.
struct SourceJob {
  std::string path;
  std::string text;
  std::int64_t commits = 0;
  std::shared_ptr<File> results;  ///< may be null; they never change, so they are copied later
  FileStat results_stat;
  std::optional<Error> denied;  ///< this user may not read it

  bool operator==(const SourceJob& o) const {
    return path == o.path && text == o.text && commits == o.commits &&
           results_stat.same_file(o.results_stat);
  }
};
using SourceJobs = std::map<std::int64_t, SourceJob>;

struct Snapshot {
  SourceJobs jobs;
  SmallFiles files;
  OmittedFiles omitted;
  std::vector<TopicInfo> topics;
  std::map<std::string, SourcePartition> partitions;  ///< by name; those that have a folder
};

/// Writes nothing. Errc::kConflict if the directory never stands still.
[[nodiscard]] Result<Snapshot> take_snapshot(Store& source);

/// The files beside the partitions that belong in a backup.
[[nodiscard]] Result<SmallFiles> read_directory_files(const LogEnv& env);

}  // namespace spool::backup
