#include "engine/sources/files/load_overlap.h"

#include <algorithm>
#include <map>
#include <set>

#include "backend/resume/saved_definition.h"
#include "engine/sources/files/file_finder.h"

namespace spool {
namespace {

/// Returns the absolute names of the files that the arguments match now.
std::vector<std::string> matched_names(const FileOptions& options, const FileFinder& finder) {
  std::vector<std::string> out;
  for (const std::string& argument : options.files)
    for (const std::string& name :
         is_file_glob(argument) ? expand_file_glob(argument).names : std::vector{argument})
      if (std::string absolute = absolute_name(name); finder.covers(absolute))
        out.push_back(std::move(absolute));
  return out;
}

/// Returns whether the file begins with all the stored text of one of `files`, which are sorted by
/// the length of that text. It reads the file once, and beyond its head only for a text that has
/// the same head.
Result<bool> begins_with_stored_text(const std::string& path, const FileText::Decoding& decoding,
                                     const std::vector<const TrackedFile*>& files) {
  TRY_ASSIGN(const FileVersion version, version_of(path));
  TRY_ASSIGN(const auto open, OpenFile::open(path, version.id));
  TRY_ASSIGN(FileText text, FileText::open(*open, decoding));
  TRY_ASSIGN(const std::string start, text.start(TrackedFile::kHeadBytes));
  const TextChecksum head = TextChecksum::of(start);
  TRY_ASSIGN(text, FileText::open(*open, decoding));
  TextChecksum read;
  for (const TrackedFile* f : files) {
    if (f->stored.bytes <= head.bytes) {
      read.extend(
          std::string_view(start).substr(static_cast<std::size_t>(read.bytes),
                                         static_cast<std::size_t>(f->stored.bytes - read.bytes)));
    } else if (f->head.bytes == head.bytes ? f->head == head : f->head.begins(start)) {
      if (text.position() == 0) read = {};
      TRY(text.skip_to(f->stored.bytes, &read));
    }
    if (read == f->stored) return true;
  }
  return false;
}

/// Returns whether a rotation beside the log of one of `files` begins with its stored text. The
/// arguments need not match that rotation: the saved job would go on in it, and a new job would
/// lose its rest. `files` are sorted as for begins_with_stored_text().
bool has_rotation_with_stored_text(const FileText::Decoding& decoding,
                                   const std::vector<const TrackedFile*>& files) {
  std::map<std::string, std::vector<const TrackedFile*>> by_log;
  std::set<std::string> folders;
  for (const TrackedFile* f : files) {
    by_log[f->active_path].push_back(f);
    folders.insert(folder_name(f->active_path));
  }
  bool found = false;
  for (const std::string& folder : folders)
    list_folder(folder, [&](const std::string& path, std::uint64_t /*inode*/) {
      for (const std::string& log : possible_active_paths(path))
        if (const auto saved = by_log.find(log); !found && saved != by_log.end())
          found = begins_with_stored_text(path, decoding, saved->second).value_or(false);
    });
  return found;
}

bool has_stored_input(const FileOptions& options, const FileText::Decoding& decoding,
                      const std::vector<TrackedFile>& saved) {
  const FileFinder finder({options.files, options.excluded, "", false, Reporter()});
  std::vector<const TrackedFile*> matched;
  std::multimap<std::string_view, const TrackedFile*> others;
  for (const TrackedFile& f : saved) {
    if (!f.has_records) continue;
    if (finder.covers(f.absolute_name) || finder.covers(f.path)) {
      matched.push_back(&f);
    } else {
      others.emplace(f.active_path, &f);
    }
  }
  const auto stored_bytes = [](const TrackedFile* f) { return f->stored.bytes; };
  std::ranges::sort(matched, {}, stored_bytes);
  if (has_rotation_with_stored_text(decoding, matched)) return true;
  return std::ranges::any_of(matched_names(options, finder), [&](const std::string& name) {
    std::vector<const TrackedFile*> related = matched;
    const std::string path = real_name(name);
    std::vector<std::string> logs = possible_active_paths(path);
    logs.push_back(path);
    for (const std::string& log : logs)
      for (auto [at, end] = others.equal_range(log); at != end; ++at)
        related.insert(
            std::ranges::upper_bound(related, stored_bytes(at->second), {}, stored_bytes),
            at->second);
    // The load itself reports a file that cannot be read.
    return !related.empty() && begins_with_stored_text(path, decoding, related).value_or(false);
  });
}

}  // namespace

JobOverlap overlap_of_load(const FileOptions& options, const OptionSignature& signature,
                           const FileText::Decoding& decoding, const ResumeState& saved) {
  const ResumePoint& point = saved.pending ? *saved.pending : saved.done;
  InputProgress::Notes notes = point.input.notes;
  const auto load = FileCheckpoint::parse(notes);
  // Text also counts as stored if a filter or --skip-existing has left all of it out.
  if (!load || point.target.count == 0 || !has_stored_input(options, decoding, load->files))
    return JobOverlap::kOtherInput;
  const FileCheckpoint compared(notes, signature, {});
  return compared.has_same_framing() && compared.has_same_records() && compared.has_same_contents()
             ? JobOverlap::kSameOptions
             : JobOverlap::kSameInput;
}

JobOverlap overlap_of_cursor_job(const JobDefinition& job, const ResumeState& saved) {
  const JobDefinition::Match same = saved_definition(saved.facts).match(job);
  const bool has_stored = saved.pending.value_or(saved.done).target.count > 0;
  return has_stored && same.selection && same.program ? JobOverlap::kSameOptions
                                                      : JobOverlap::kOtherInput;
}

}  // namespace spool
