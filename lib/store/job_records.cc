#include "store/job_records.h"

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/text_file.h"

namespace spool {
namespace {

constexpr std::string_view kReplicatedJobHead = "spool replicated-job 1";
constexpr std::size_t kJobBatchBytesMax = std::size_t{1} << 30;

}  // namespace

std::string ReplicatedJob::base_value() const {
  return fmt::format("{}\n{} {}\n{}{}", kReplicatedJobHead, node, directory.text(), file.header(),
                     file.checkpoint);
}

TopicConfig jobs_topic_config() {
  TopicConfig out;
  out.keep("cleanup.policy", "compact");
  out.keep("max.message.bytes", "104857600");
  // A new job reads the whole topic, and only closed segments are compacted.
  out.keep("segment.bytes", "16777216");
  return out;
}

std::string job_base_key(std::int64_t job) {
  return fmt::format("{} base", job);
}

std::string job_update_key(std::int64_t job) {
  return fmt::format("{} update", job);
}

std::string job_update_head(std::string_view base_value) {
  return fmt::format("base {:08x}\n", crc32c(as_bytes(base_value)));
}

Result<void> JobRecords::add(const BatchView& batch) {
  Decompressor decompressor;
  Buffer scratch;
  TRY_ASSIGN(RecordIterator records, open_records(batch, decompressor, kJobBatchBytesMax, scratch));
  while (const RecordView* const record = records.next()) {
    std::string_view key = record->key.value_or("");
    std::int64_t job = 0;
    if (!number(take_field(key), job)) continue;
    if (key == "base" && record->value) latest_[job] = {std::string(*record->value)};
    if (key == "base" && !record->value) latest_.erase(job);
    if (key == "update" && latest_.contains(job)) latest_[job].update = record->value.value_or("");
  }
  return {};
}

Result<ReplicatedJobs> JobRecords::jobs() const {
  ReplicatedJobs out;
  for (const auto& [id, values] : latest_) {
    const std::string place = fmt::format("{} in {}", job_base_key(id), kJobsTopic);
    ReplicatedJob& job = out[id];
    std::string_view text = values.base;
    const bool known = next_line(text) == kReplicatedJobHead && number(take_field(text), job.node);
    const auto directory = Uuid::parse(next_line(text));
    if (!known || !directory)
      return fail(Errc::kUnsupported, fmt::format("'{}' was written by a newer spool", place));
    job.directory = *directory;
    TRY_ASSIGN(job.file, JobFile::parse(text, place));
    if (const std::string head = job_update_head(values.base); values.update.starts_with(head))
      job.file.checkpoint += values.update.substr(head.size());
  }
  return out;
}

}  // namespace spool
