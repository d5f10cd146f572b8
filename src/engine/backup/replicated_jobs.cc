#include "engine/backup/replicated_jobs.h"

#include <fmt/format.h>

#include "backend/resume/checkpoint_copies.h"
#include "log/batch_reader.h"
#include "log/cluster_member.h"
#include "store/brokers_file.h"

namespace spool::backup {
namespace {

Result<ReplicatedJobs> read_job_records(Fs& fs, const SourcePartition& log) {
  constexpr std::size_t kReadBytes = std::size_t{256} << 10;
  JobRecords records;
  for (const auto& [base, segment] : log.segments) {
    TRY_ASSIGN(auto file, segment.open(fs));
    for (BatchReader reader(std::move(file), 0, kReadBytes); reader.position() < segment.bytes;) {
      TRY_ASSIGN(const BatchReader::Item item, reader.next());
      if (item != BatchReader::Item::kBatch)
        return fail(Errc::kCorrupt, fmt::format("'{}' is damaged", segment.path));
      TRY(records.add(reader.view()));
    }
  }
  return records.jobs();
}

}  // namespace

Result<void> add_replicated_jobs(const LogEnv& source, Snapshot& snapshot) {
  const auto log = snapshot.partitions.find(fmt::format("{}-0", kJobsTopic));
  if (log == snapshot.partitions.end()) return {};
  TRY_ASSIGN(ReplicatedJobs records, read_job_records(source.fs, log->second));
  std::vector<CheckpointCopy> copies;
  SourceJobs files;  // the others stay, so that the backup reports them
  for (const auto& [id, job] : snapshot.jobs)
    if (auto file = JobFile::parse(job.text, job.path)) {
      copies.push_back(
          CheckpointCopy::of_file({id, job.path.ends_with(kOfferSuffix)}, std::move(*file)));
      files.emplace(id, job);
    }
  std::erase_if(snapshot.jobs, [&](const auto& job) { return files.contains(job.first); });
  for (auto& [id, record] : records)
    copies.push_back(CheckpointCopy::of_record(id, std::move(record)));
  std::optional<Uuid> directory;
  if (is_cluster_node(source))
    directory = BrokersFile::read(source.fs, source.root).value_or(BrokersFile()).own_directory();
  for (const CheckpointCopy* copy : latest_copies(copies, directory)) {
    const auto [entry, is_new] = snapshot.jobs.try_emplace(copy->job);
    if (copy->place != CheckpointCopy::Place::kRecord) {
      entry->second = files.at(copy->job);
    } else if (is_new) {
      entry->second.path = kJobsTopic;
      entry->second.text = copy->file.header() + copy->file.checkpoint;
    }
  }
  return {};
}

}  // namespace spool::backup
