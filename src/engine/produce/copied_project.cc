#include "engine/produce/copied_project.h"

#include <fmt/format.h>

#include "backend/resume/job_mirror.h"
#include "backend/resume/other_job.h"
#include "backend/resume/saved_path.h"
#include "engine/sources/files/file_finder.h"

namespace spool {
namespace {

bool lies_below(const std::string& path, const std::string& folder) {
  return folder == "/" || path.starts_with(folder + '/');
}

/// Returns `path` unchanged unless it lies below the folder `from`.
std::string with_folder(const std::string& path, const std::string& from, const std::string& to) {
  return lies_below(path, from) ? absolute_name(join_path(to, path.substr(from.size()))) : path;
}

}  // namespace

CopiedProject::CopiedProject(const FileOptions& options, const ResumeOptions& resume,
                             std::string original)
    : options_(options),
      resume_(resume),
      original_(std::move(original)),
      from_(parent_path(original_)),
      to_(parent_path(absolute_resume_path(resume))) {
  while (from_ != to_ && base_name(from_) == base_name(to_)) {
    from_ = parent_path(from_);
    to_ = parent_path(to_);
  }
}

std::optional<CopiedProject> CopiedProject::detect(const FileOptions& options,
                                                   const ResumeOptions& resume) {
  std::string original = original_of_copy(resume);
  if (original.empty()) return std::nullopt;
  return CopiedProject(options, resume, std::move(original));
}

Result<void> CopiedProject::check_removals() const {
  if (!options_.after) return {};
  const std::string ours = real_name(to_);
  const std::string theirs = real_name(from_);
  for (const std::string& argument : options_.files) {
    const std::string path = real_name(argument);
    // If one project lies within the other, the files of the inner folder belong to the inner one.
    if (lies_below(path, ours) && (!lies_below(path, theirs) || lies_below(ours, theirs))) continue;
    Error refusal = copied_file_refusal(resume_, original_);
    refusal.context += fmt::format(", and --after would take '{}' away from it", argument);
    refusal.hints.insert(refusal.hints.begin() + 1,
                         "to try the job here, omit --after, or load copies of the files");
    return fail(std::move(refusal));
  }
  return {};
}

void CopiedProject::relocate(InputProgress::Notes& notes) const {
  const FileFinder finder({options_.files, options_.excluded, "", false, Reporter()});
  const std::string real_from = real_name(from_);
  const std::string real_to = real_name(to_);
  for (std::size_t i = 0; i < notes.size(); ++i) {
    auto file = TrackedFile::from_note(notes[i]);
    if (!file || finder.covers(file->absolute_name)) continue;
    file->absolute_name = with_folder(file->absolute_name, from_, to_);
    if (!finder.covers(file->absolute_name)) continue;
    file->active_path = with_folder(file->active_path, real_from, real_to);
    file->path = with_folder(file->path, real_from, real_to);
    notes.set(i, file->note());
  }
}

}  // namespace spool
