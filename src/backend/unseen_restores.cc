#include "backend/unseen_restores.h"

#include <fmt/format.h>

#include "log/folder_stamp.h"

namespace spool {
namespace {

std::string seen_key(const RestoredEnds& restore) {
  return fmt::format("restore:{}", restore.id);
}

std::string stamp_key(const TopicPartition& at) {
  return fmt::format("stamp:{}-{}", at.topic, at.partition.value());
}

}  // namespace

bool is_unchecked_folder(ResumeFile& file, const TopicPartition& at, std::int64_t stamp) {
  return has_stamp_changed(file.remembered_number(stamp_key(at)), stamp);
}

void note_folder(ResumeFile& file, const TopicPartition& at, std::int64_t stamp) {
  if (stamp != 0) file.remember_number(stamp_key(at), stamp);
}

void warn_of_unchecked_record(const ResumeFile& file, const TopicPartition& at) {
  file.reporter().warning(
      fmt::format("cannot tell whether {}-{} was restored by other tools, because the last record "
                  "that '{}' has stored there is gone or may not be read",
                  at.topic, at.partition.value(), file.options.path),
      {"nothing is wrong unless a tool other than spool has put back an older copy or snapshot "
       "since the last run",
       "otherwise records may be missing; a new resume file stores the whole input again, which "
       "repeats the others, and rotated files only if you name them"});
}

UnseenRestores::UnseenRestores(ResumeFile& file, Restores all) : unseen_(std::move(all)) {
  std::erase_if(unseen_, [&](const RestoredEnds& r) { return file.remembers(seen_key(r)); });
}

std::string UnseenRestores::loss_of(PartitionId partition, Offset offset) const {
  for (const RestoredEnds& restore : unseen_) {
    const Offset end = restore.ends.contains(partition) ? restore.ends.at(partition) : Offset(0);
    if (end <= offset)
      return fmt::format("was restored from a backup that ends at {}", end.value());
  }
  return {};
}

void UnseenRestores::note_seen(ResumeFile& file) const {
  for (const RestoredEnds& restore : unseen_)
    file.remember(seen_key(restore));
}

}  // namespace spool
