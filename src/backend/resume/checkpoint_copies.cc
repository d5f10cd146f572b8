#include "backend/resume/checkpoint_copies.h"

#include <algorithm>

#include "backend/transactional_id.h"

namespace spool {
namespace {

JobCopy parsed_copy(JobCopy::Place place, std::int64_t job, JobFile file) {
  auto state = parse_resume_state(file.checkpoint, file.resume_path, ResumeKind::kProduce);
  if (!state) state = parse_resume_state(file.checkpoint, file.resume_path, ResumeKind::kReplay);
  JobCopy out = state ? JobCopy::of_state(*state) : JobCopy();
  out.place = place;
  out.job = job;
  out.file = std::move(file);
  return out;
}

}  // namespace

JobCopy JobCopy::of_file(const JobFileName& name, JobFile file) {
  return parsed_copy(name.is_offer ? Place::kOffer : Place::kMirror, name.job, std::move(file));
}

JobCopy JobCopy::of_record(std::int64_t job, ReplicatedJob record) {
  JobCopy out = parsed_copy(Place::kRecord, job, std::move(record.file));
  out.node = record.node;
  out.directory = record.directory;
  return out;
}

JobCopy JobCopy::of_state(const ResumeState& state) {
  const InputProgress::Notes& notes = state.done.input.notes;
  return {.job = directory_job(state),
          .moved_from = job_before_move(state),
          .stored = (state.pending ? *state.pending : state.done).target.count,
          .facts = state.facts,
          .has_cursor = !notes.empty() && notes.front().starts_with(kCursorNote)};
}

bool JobCopy::continues(const JobCopy& earlier) const {
  if (place != Place::kRecord || is_restored()) return false;
  return moved_from == earlier.job ||
         (job == earlier.job && (earlier.is_restored() || stored > earlier.stored));
}

std::vector<const JobCopy*> latest_copies(const std::vector<JobCopy>& copies,
                                          const std::optional<Uuid>& node_directory) {
  std::vector<const JobCopy*> live;
  for (const JobCopy& copy : copies) {
    // A restore needs a standalone directory, whose records are therefore older than its offers.
    const bool is_newest = !node_directory && copy.place == JobCopy::Place::kOffer;
    if (is_newest || std::ranges::none_of(copies, [&](const auto& c) { return c.continues(copy); }))
      live.push_back(&copy);
  }
  // A job that writes to the directory itself keeps files, and cannot remove its earlier records.
  // The records of other nodes may belong to jobs on other machines.
  const auto replaces = [&](const JobCopy& local, const JobCopy& record) {
    if (local.place == JobCopy::Place::kRecord || record.place != JobCopy::Place::kRecord)
      return false;
    const bool is_ours = !node_directory || record.directory == *node_directory;
    return local.job == record.job || (is_ours && local.file.is_namesake_of(record.file));
  };
  std::vector<const JobCopy*> out;
  for (const JobCopy* copy : live)
    if (std::ranges::none_of(live, [&](const JobCopy* other) { return replaces(*other, *copy); }))
      out.push_back(copy);
  return out;
}

}  // namespace spool
