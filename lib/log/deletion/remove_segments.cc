#include "log/deletion/remove_segments.h"

#include <array>

#include <fmt/format.h>

#include "log/appender.h"
#include "log/check/leftovers.h"
#include "log/epochs.h"
#include "log/segment.h"
#include "log/segment_times.h"
#include "log/transactions.h"

namespace spool {

namespace {

/// What goes with a segment's .log.
constexpr std::array kBeside{kIndexSuffix, kTimeIndexSuffix, kTxnIndexSuffix, kSnapshotSuffix};

}  // namespace

Result<void> check_folder(const LogEnv& env, const PartitionPlace& place) {
  const auto deleted = [&] {
    return fail(Errc::kDeleted, fmt::format("topic '{}' was deleted", place.topic));
  };
  if (place.confirm) TRY(place.confirm());
  if (const auto folder = env.fs.stat(place.dir); !folder) {
    if (folder.error().code != Errc::kNotFound) return fail(folder.error());
    if (place.ours) return {};  // nothing was appended yet
    return deleted();
  }
  TRY_ASSIGN(const auto id, read_topic_id(env.fs, place.dir));
  if (id && place.topic_id && *id != *place.topic_id) return fail(other_topic_id(place, *id));
  return {};
}

Result<void> unlink_if_there(Fs& fs, const std::string& path) {
  auto gone = fs.unlink(path);
  if (!gone && gone.error().code == Errc::kNotFound) return {};
  return gone;
}

Result<void> remove_search_hints(const LogEnv& env, const PartitionPlace& place) {
  TRY(unlink_if_there(env.fs, join_path(place.dir, kStableFile)));
  return unlink_if_there(env.fs, join_path(place.dir, kTimesFile));
}

Result<void> unlink_segments(const LogEnv& env, const PartitionPlace& place,
                             std::span<const Offset> bases) {
  // The caller takes the next base offset for a segment's end, which is wrong before a leftover.
  // A replica is compared with its leader instead.
  if (!place.dense && !place.replicated && !bases.empty()) {
    TRY_ASSIGN(const auto leftovers, find_leftovers(env, place, bases.back() + 1));
    for (const LeftoverSegment& leftover : leftovers)
      if (leftover.base > bases.back()) TRY(complete_leftover(env, place, leftover));
  }
  for (const Offset base : bases) {
    TRY(unlink_if_there(env.fs, segment_path(place.dir, base, kLogSuffix)));
    for (const char* suffix : kBeside)
      TRY(unlink_if_there(env.fs, segment_path(place.dir, base, suffix)));
  }
  return {};
}

Result<void> remove_segments(const LogEnv& env, const PartitionPlace& place,
                             std::span<const Offset> bases) {
  if (bases.empty()) return {};
  TRY(unlink_segments(env, place, bases));
  return env.fs.sync_dir(place.dir);
}

Result<void> cut_epochs(const LogEnv& env, const PartitionPlace& place, Offset start) {
  TRY_ASSIGN(const auto epochs, read_epochs(env.fs, place.dir));
  const auto left = epochs_from(epochs, start);
  if (left == epochs) return {};
  return write_epochs(env.fs, place.dir, left, env.file_mode);
}

}  // namespace spool
