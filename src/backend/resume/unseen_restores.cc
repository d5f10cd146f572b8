#include "backend/resume/unseen_restores.h"

#include "backend/resume/loss_verdict.h"

namespace spool {
namespace {

SavedFact seen_fact(const RestoredEnds& restore) {
  return {SavedFact::Kind::kSeenRestore, restore.id};
}

}  // namespace

UnseenRestores::UnseenRestores(ResumeFile& file, Restores all) : unseen_(std::move(all)) {
  std::erase_if(unseen_, [&](const RestoredEnds& r) { return file.remembers(seen_fact(r)); });
}

std::optional<Offset> UnseenRestores::end_of(PartitionId partition) const {
  std::optional<Offset> lowest;
  for (const RestoredEnds& restore : unseen_) {
    const Offset end = restore.ends.contains(partition) ? restore.ends.at(partition) : Offset(0);
    if (!lowest || end < *lowest) lowest = end;
  }
  return lowest;
}

std::string UnseenRestores::loss_of(PartitionId partition, Offset offset) const {
  return loss_verdict(
      {.reached = offset, .log_end = offset, .last = offset, .restored_end = end_of(partition)});
}

void UnseenRestores::remember_seen(ResumeFile& file) const {
  for (const RestoredEnds& restore : unseen_)
    file.remember(seen_fact(restore));
}

}  // namespace spool
