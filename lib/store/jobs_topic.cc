#include "store/jobs_topic.h"

#include <algorithm>

#include <fmt/format.h>

#include "io/atomic_file.h"
#include "log/appender.h"
#include "log/cursor.h"
#include "log/lookup.h"
#include "record/builder.h"

namespace spool {

Result<ReplicatedJobs> read_jobs_topic(Store& store) {
  const LogEnv& env = store.env();
  // Most directories lack it, and finding a missing topic costs more.
  if (!env.fs.stat(join_path(env.root, fmt::format("{}-0", kJobsTopic)))) return {};
  const auto topic = store.find_topic(kJobsTopic);
  if (!topic && topic.error().code == Errc::kNotFound) return {};
  TRY(topic);
  const PartitionPlace place = store.place(*topic, PartitionId(0));
  TRY_ASSIGN(const PartitionView view, view_partition(env, place));
  JobRecords records;
  for (Cursor cursor(env, place, view.log_start);;) {
    TRY_ASSIGN(const Cursor::Step step, cursor.next());
    if (step == Cursor::Step::kEnd) return records.jobs();
    TRY(records.add(cursor.batch()));
    TRY(env.go_on());
  }
}

Result<void> publish_job_files(Store& store, std::int32_t node, const Uuid& directory) {
  const LogEnv& env = store.env();
  TRY_ASSIGN(const auto files, read_job_files(env));
  if (files.empty()) return {};
  auto topic = store.find_topic(kJobsTopic);
  if (!topic && topic.error().code == Errc::kNotFound)
    topic = store.create_topic(kJobsTopic, 1, jobs_topic_config());
  TRY(topic);
  Appender appender(env, store.place(*topic, PartitionId(0)));
  // A job's offer follows its mirror, and so replaces it.
  for (const auto& [name, file] : files) {
    BatchBuilder builder;
    builder.add(env.clock.now(), job_base_key(name.job),
                ReplicatedJob{node, directory, file}.base_value());
    TRY_ASSIGN(const MutableBytes batch, builder.seal(Codec::kNone, nullptr));
    TRY(appender.append(batch));
  }
  return appender.sync();
}

Result<void> mirror_own_jobs(Store& store, const Uuid& directory) {
  const LogEnv& env = store.env();
  TRY_ASSIGN(const ReplicatedJobs jobs, read_jobs_topic(store));
  TRY_ASSIGN(const auto files, read_job_files(env));
  for (const auto& [id, job] : jobs) {
    const JobFile& saved = job.file;
    const auto is_namesake = [&](const auto& local) { return local.second.is_namesake_of(saved); };
    if (job.directory != directory || saved.taken || std::ranges::any_of(files, is_namesake))
      continue;
    TRY(replace_file(env.fs, JobFileName{id}.path(env), saved.header() + saved.checkpoint,
                     env.file_mode, Durability::kSynced));
  }
  return {};
}

}  // namespace spool
