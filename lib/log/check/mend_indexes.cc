#include "log/check/mend_indexes.h"

#include <algorithm>

#include "log/check/repair_segment.h"
#include "log/check/verify_index.h"
#include "log/header_reader.h"
#include "log/inventory.h"
#include "log/segment.h"

namespace spool {

namespace {

Result<bool> find_wrong_indexes(const LogEnv& env, const PartitionPlace& place, Offset base,
                                bool closed) {
  TRY_ASSIGN(IndexChecks checks, IndexChecks::open(env.fs, place.dir, base, place.ours));
  TRY_ASSIGN(const std::shared_ptr<File> log, open_segment_log(env.fs, place.dir, base));
  TRY_ASSIGN(const FileStat st, log->stat());
  Offset end = base;
  bool offset_entry_due = false;
  bool time_entry_due = false;
  HeaderReader headers(log, {.bytes = st.size, .end = kOffsetMax});
  for (std::int64_t position = 0; position < st.size;) {
    TRY_ASSIGN(const auto found, headers.at(position));
    if (!found) return false;
    const BatchHeader& header = *found;
    TRY(checks.note({header, position, std::nullopt}));
    offset_entry_due = position > place.config.index_interval_bytes;
    time_entry_due = time_entry_due || header.max_timestamp > TimestampMs(0);
    position += header.size();
    end = header.next_offset();
  }
  TRY_ASSIGN(const auto findings, checks.finish(st.size, end, !closed, false));
  const auto is_wrong = [&](const char* suffix, bool entry_due) {
    const std::string path = segment_path(place.dir, base, suffix);
    const auto index = env.fs.stat(path);
    if (!index) return index.error().code == Errc::kNotFound;
    return (closed && entry_due && index->size == 0) ||
           std::ranges::any_of(findings,
                               [&](const Finding& f) { return f.damage() && f.file == path; });
  };
  return is_wrong(kIndexSuffix, offset_entry_due) || is_wrong(kTimeIndexSuffix, time_entry_due);
}

}  // namespace

bool indexes_are_wrong(const LogEnv& env, const PartitionPlace& place, Offset base, bool closed) {
  return find_wrong_indexes(env, place, base, closed).value_or(false);
}

Result<void> mend_indexes(const LogEnv& env, const PartitionPlace& place, Offset base) {
  TRY_ASSIGN(const auto cleaner,
             env.locks.try_byte(DirLocks::compact_name(place.topic, place.partition.value())));
  if (!cleaner) return {};
  TRY_ASSIGN(const auto operation, env.locks.begin());
  TRY_ASSIGN(const auto lock, env.locks.lock_append(place.topic, place.partition));
  TRY_ASSIGN(const PartitionFiles files, list_partition(env.fs, place.dir));
  if (files.segments.empty() || files.segments.back() <= base ||
      !indexes_are_wrong(env, place, base, true))
    return {};
  env.note_rebuilt(segment_path(place.dir, base, ".*index"));
  return rebuild_indexes(env, place, base, /*closed=*/true, /*aborted=*/false);
}

}  // namespace spool
