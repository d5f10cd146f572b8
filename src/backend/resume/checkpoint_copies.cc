#include "backend/resume/checkpoint_copies.h"

#include <algorithm>

#include "backend/transactional_id.h"

namespace spool {
namespace {

CheckpointCopy parsed_copy(CheckpointCopy::Place place, std::int64_t job, JobFile file) {
  auto state = parse_resume_state(file.checkpoint, file.resume_path, ResumeKind::kProduce);
  if (!state) state = parse_resume_state(file.checkpoint, file.resume_path, ResumeKind::kReplay);
  CheckpointCopy out = state ? CheckpointCopy::of_state(*state) : CheckpointCopy();
  out.place = place;
  out.job = job;
  out.file = std::move(file);
  return out;
}

}  // namespace

CheckpointCopy CheckpointCopy::of_file(const JobFileName& name, JobFile file) {
  return parsed_copy(name.is_offer ? Place::kOffer : Place::kMirror, name.job, std::move(file));
}

CheckpointCopy CheckpointCopy::of_record(std::int64_t job, ReplicatedJob record) {
  CheckpointCopy out = parsed_copy(Place::kRecord, job, std::move(record.file));
  out.node = record.node;
  out.directory = record.directory;
  return out;
}

CheckpointCopy CheckpointCopy::of_state(const ResumeState& state) {
  const InputProgress::Notes& notes = state.done.input.notes;
  return {.job = directory_job(state),
          .moved_from = job_before_move(state),
          .stored = (state.pending ? *state.pending : state.done).target.count,
          .facts = state.facts,
          .has_cursor = !notes.empty() && notes.front().starts_with(kCursorNote)};
}

bool CheckpointCopy::continues(const CheckpointCopy& earlier) const {
  if (place != Place::kRecord || is_restored()) return false;
  return moved_from == earlier.job ||
         (job == earlier.job && (earlier.is_restored() || stored > earlier.stored));
}

std::vector<const CheckpointCopy*> latest_copies(const std::vector<CheckpointCopy>& copies,
                                                 const std::optional<Uuid>& node_directory) {
  std::vector<const CheckpointCopy*> live;
  for (const CheckpointCopy& copy : copies) {
    // A restore needs a standalone directory, whose records are therefore older than its offers.
    const bool is_newest = !node_directory && copy.place == CheckpointCopy::Place::kOffer;
    if (is_newest || std::ranges::none_of(copies, [&](const auto& c) { return c.continues(copy); }))
      live.push_back(&copy);
  }
  // A job that writes to the directory itself keeps files, and cannot remove its earlier records.
  // The records of other nodes may belong to jobs on other machines.
  const auto replaces = [&](const CheckpointCopy& local, const CheckpointCopy& record) {
    if (local.place == CheckpointCopy::Place::kRecord ||
        record.place != CheckpointCopy::Place::kRecord)
      return false;
    const bool is_ours = !node_directory || record.directory == *node_directory;
    return local.job == record.job || (is_ours && local.file.is_namesake_of(record.file));
  };
  std::vector<const CheckpointCopy*> out;
  for (const CheckpointCopy* copy : live)
    if (std::ranges::none_of(live,
                             [&](const CheckpointCopy* other) { return replaces(*other, *copy); }))
      out.push_back(copy);
  return out;
}

}  // namespace spool
