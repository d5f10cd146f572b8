#pragma once
/// `spool.receipts` says how far each job has got in each topic. It goes back with its directory,
/// whatever restores that, and outlasts the records themselves.
///
/// A receipt is durable after the records that it covers, and before their checkpoint is saved as
/// done. So one that is behind a checkpoint proves a restore. spool-formats(5) has the format.

#include <map>
#include <mutex>

#include "backend/unseen_restores.h"

namespace spool {

/// Of one job. Thread-safe.
class Receipts {
 public:
  /// Borrows both.
  Receipts(const LogEnv& env, ResumeFile& file);

  /// Compares the topic's receipt with a checkpoint. Later receipts include this topic.
  [[nodiscard]] Receipt open(const std::string& topic, const TargetProgress& saved);
  /// Compares it with the last one that this run has written.
  [[nodiscard]] Receipt recheck(const std::string& topic);

  using Reached = std::map<std::string, std::uint64_t>;
  /// The receipts of a checkpoint, for the open topics.
  [[nodiscard]] Reached of(const TargetProgress& checkpoint);
  /// Warns of a failure, which must not stop a job whose records are stored.
  void write(const Reached& reached);

 private:
  struct Line {
    std::string key;
    std::optional<std::int64_t> at = {};
    std::optional<std::uint64_t> written = {};
  };
  [[nodiscard]] static std::optional<std::uint64_t> find(File& file, Line& line);
  [[nodiscard]] Receipt compare(Line& line, std::uint64_t expected) const;
  [[nodiscard]] Result<void> store(const Reached& reached);

  const LogEnv& env_;
  ResumeFile& resume_;
  const std::string path_;
  const std::int64_t job_;
  std::mutex mutex_;  ///< guards what follows
  std::map<std::string, Line> lines_;
  bool warned_ = false;
};

}  // namespace spool
