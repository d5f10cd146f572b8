#include "engine/sources/files/file_finder.h"

#include <algorithm>
#include <cerrno>
#include <unistd.h>

#include <fmt/format.h>

#include "base/shell_words.h"
#include "engine/sources/files/file_names.h"
#include "engine/sources/files/rotation_rules.h"
#include "io/owner.h"

namespace spool {
namespace {

constexpr std::size_t kUsedFoldersMax = 256;

std::string fixed_folder_of(const std::string& glob) {
  const std::string path = absolute_name(glob.substr(0, glob.find_first_of("*?[\\")) + "x");
  return path.substr(0, path.rfind('/') + 1);
}

/// Returns how many folders `name`, a match of `glob`, has from the first wildcard on.
std::uint16_t count_wild_folders(std::string_view glob, std::string_view name) {
  const auto folders = [](std::string_view path) {
    return std::ranges::count(absolute_name(std::string(path) + "x"), '/');
  };
  const std::string_view fixed = glob.substr(0, glob.find_first_of("*?["));
  return static_cast<std::uint16_t>(std::max<std::ptrdiff_t>(folders(name) - folders(fixed), 0));
}

}  // namespace

void FileSnapshot::assign_active_paths(const std::vector<TrackedFile>& tracked) {
  // A scan may fall between a rotation and the creation of the new file.
  std::map<std::string_view, const TrackedFile*> vacant;
  for (const TrackedFile& f : tracked)
    if (f.in_scope() && !f.gone() && named(f.active_path) == nullptr) vacant[f.active_path] = &f;
  for (auto& [path, file] : found) {
    if (!file.named()) continue;
    for (const std::string& base : rotation_bases(path))
      if (const FoundFile* const active = named(base)) {
        file.rank = active->rank;
        file.name = active->name;
        file.active_path = active->active_path;
      } else if (const auto left = vacant.find(base); left != vacant.end()) {
        file.name = left->second->name;
        file.active_path = base;
      }
  }
  logs = propose_logs(tracked, *this);
}

const std::string* FileSnapshot::log_of(std::string_view path) const {
  const auto log = logs.find(path);
  return log == logs.end() ? nullptr : &log->second;
}

const FoundFile* FileSnapshot::at(std::string_view path) const {
  const auto file = found.find(path);
  return file == found.end() ? nullptr : &file->second;
}

const FoundFile* FileSnapshot::named(std::string_view path) const {
  for (const FoundFiles* files : {&found, &absent})
    if (const auto file = files->find(path); file != files->end() && file->second.named())
      return &file->second;
  return nullptr;
}

FileFinder::FileFinder(Options options)
    : options_(std::move(options)),
      state_(options_.state.empty() ? "" : real_name(options_.state)) {
  for (const std::string& text : options_.arguments) {
    arguments_.push_back({text, absolute_name(text), is_file_glob(text)});
    if (arguments_.back().glob) arguments_.back().folder = fixed_folder_of(text);
    if (!arguments_.back().glob && !is_excluded(options_.excluded, text))
      literals_.insert(arguments_.back().absolute);
  }
  for (const int fd : {STDOUT_FILENO, STDERR_FILENO})
    if (const auto version = version_of(fd)) own_output_.push_back(version->id);
}

std::optional<std::string> FileFinder::expected_log(const TrackedFile& file) const {
  for (const std::string& base : rotation_bases(uncompressed_name(file.path))) {
    if (base_name(base) == base_name(file.active_path)) break;
    for (const Argument& a : arguments_)
      if (a.glob && file_glob_matches(a.absolute, beside(base, a.absolute)) &&
          !file_glob_matches(a.absolute, beside(file.path, a.absolute)))
        return base;
  }
  return std::nullopt;
}

bool FileFinder::covers(const std::string& absolute) const {
  const auto matches = [&](const Argument& a) {
    return a.glob && file_glob_matches(a.absolute, absolute) &&
           !is_excluded(options_.excluded, absolute, a.folder);
  };
  return literals_.contains(absolute) || std::ranges::any_of(arguments_, matches);
}

bool FileFinder::excludes(const std::string& path) const {
  if (options_.excluded.empty()) return false;
  return is_excluded(options_.excluded, path, folder_name(path)) ||
         std::ranges::any_of(arguments_, [&](const Argument& a) {
           return a.glob && is_excluded(options_.excluded, path, a.folder);
         });
}

void FileFinder::report_once(const Diagnostic& diagnostic) {
  if (warned_.insert(diagnostic.text).second) options_.reporter.report(diagnostic);
}

void FileFinder::remember_used(const std::string& name) {
  const std::uint32_t sum = TextChecksum::of(name).crc;
  std::erase(used_folders_, sum);
  if (used_folders_.size() >= kUsedFoldersMax) used_folders_.erase(used_folders_.begin());
  used_folders_.push_back(sum);
}

bool FileFinder::was_used(const std::string& name) const {
  return std::ranges::count(used_folders_, TextChecksum::of(name).crc) > 0;
}

/// Reports a glob without matches. A missing folder is a warning, unless the job has files only
/// elsewhere, since it may name a folder before that exists, such as that of a new day.
void FileFinder::report_no_match(const Argument& a, const std::vector<TrackedFile>& tracked) {
  const auto is_needed = [&] {
    const auto is_there = [&](const TrackedFile& f) {
      return f.absolute_name.starts_with(a.folder);
    };
    return (options_.used_folders.empty() && std::ranges::none_of(tracked, &TrackedFile::begun)) ||
           std::ranges::any_of(tracked, is_there) || was_used(a.folder);
  };
  const bool first = warned_.insert(a.text).second;
  if (::access(a.folder.c_str(), F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR) &&
      is_needed()) {
    report_once({Level::kWarning,
                 fmt::format("no file matches '{}', because the folder '{}' does not exist", a.text,
                             a.folder),
                 {"check the pattern, the working directory, and whether the folder is mounted"}});
  } else if (first) {
    options_.reporter.routine(
        fmt::format("no file matches '{}'{}", a.text, options_.follow ? " yet" : ""));
  }
}

/// Adds a file to `out` unless it is there, and returns its entry. Returns null for a file that
/// this command writes.
Result<FoundFile*> FileFinder::add(const std::string& path, FoundFiles& out) {
  FoundFile* const none = nullptr;
  if (const auto known = out.find(path); known != out.end()) return &known->second;
  if (is_state(path)) return none;
  TRY_ASSIGN(const FileVersion version, version_of(path));
  if (std::ranges::count(own_output_, version.id) > 0) {
    if (literals_.contains(path))
      report_once({Level::kAdvice,
                   fmt::format("'{}' is the output of this command, and is not loaded", path),
                   {"to confirm that, add --exclude " + shell_word(path)}});
    return none;
  }
  if (::access(path.c_str(), R_OK) != 0)
    return fail(Error{errno == ENOENT ? Errc::kNotFound : Errc::kIo, errno,
                      fmt::format("cannot open '{}'{}", path, owner_note(path))});
  return &out.try_emplace(path, FoundFile{path, version}).first->second;
}

Result<void> FileFinder::add_named(const Argument& a, const std::vector<TrackedFile>& tracked,
                                   FileSnapshot& out) {
  GlobMatches matches =
      a.glob ? expand_file_glob(a.text) : GlobMatches{{a.text}, {folder_name(a.absolute)}, {}, {}};
  folders_.insert(matches.folders.begin(), matches.folders.end());
  for (const auto& [folder, error] : matches.unreadable)
    if (!is_excluded(options_.excluded, folder, a.folder) && warned_.insert(error.context).second)
      unreadable_.push_back(error);
  if (a.glob && is_excluded(options_.excluded, a.folder, a.folder))
    report_once({Level::kWarning,
                 fmt::format("'{}' loads nothing, because --exclude matches its folder '{}'",
                             a.text, a.folder),
                 {"remove the pattern, or give --exclude the path of a folder below that one"}});
  const bool none = std::ranges::all_of(
      matches.names, [&](const std::string& name) { return a.glob && is_state(real_name(name)); });
  if (a.glob && none) report_no_match(a, tracked);
  if (a.glob && !none) {
    warned_.insert(a.text);  // -f does not report that --after has emptied the folder.
    remember_used(a.folder);
  }
  const bool wild_folders = a.glob && a.text.find('/', a.text.find_first_of("*?[")) != a.text.npos;
  for (const std::string& name : matches.names) {
    if (a.glob ? is_excluded(options_.excluded, name, a.folder) : !literals_.contains(a.absolute))
      continue;
    const std::string path = real_name(name);
    if (a.glob && is_in_log_directory(path)) {
      report_once({Level::kAdvice,
                   fmt::format("'{}' matches the files of a log directory; skipping those", a.text),
                   {"use a narrower pattern, or --exclude"}});
      continue;
    }
    const auto found = add(path, out.found);
    const bool missing = !found && found.error().code == Errc::kNotFound;
    const bool special = !found && found.error().code == Errc::kUnsupported;
    if (found ? *found == nullptr : a.glob && (missing || special)) continue;
    folders_.insert(folder_name(path));
    FoundFile& file = found ? **found : out.absent[path];
    if (!file.named())
      file = {.path = path,
              .version = file.version,
              .naming = FoundFile::Naming::kArgument,
              .wild_folders = wild_folders ? count_wild_folders(a.text, name) : std::uint16_t{0},
              .rank = static_cast<std::uint32_t>(out.found.size() + out.absent.size()),
              .name = name,
              .active_path = path};
    file.literal = file.literal || !a.glob;
    if (found && !a.glob) remember_used(a.absolute);
    // --after forgets the files that it removes.
    if (missing && was_used(a.absolute) && ::access(folder_name(path).c_str(), F_OK) == 0) continue;
    const auto is_its = [&](const TrackedFile& f) { return f.absolute_name == a.absolute; };
    // A file that was loaded before may have been rotated or compressed.
    if (found || (missing && std::ranges::any_of(tracked, is_its))) continue;
    Error error = found.error();
    error.code = special ? Errc::kUsage : Errc::kIo;
    if (special || (!options_.follow && !a.glob)) return fail(error);
    if (options_.follow)
      report_once({Level::kWarning, error.summary() + "; waiting for it", error.hints});
    if (!options_.follow && warned_.insert(error.context).second) unreadable_.push_back(error);
  }
  for (const std::string& name : matches.rotations)
    if (FoundFile* const file = add(real_name(name), out.found).value_or(nullptr);
        file != nullptr && !file->named())
      file->naming = FoundFile::Naming::kRotationOfMatch;
  return {};
}

/// Adds the tracked files, and all files that are named like one of those or like a named one.
/// Folders are listed after the files in them are measured, so that a copy that is begun later has
/// all the text that this scan lets the loader read.
void FileFinder::add_neighbours(const std::vector<TrackedFile>& tracked, bool include_dormant,
                                FileSnapshot& out) {
  std::set<std::string> folders;
  std::map<std::uint64_t, const TrackedFile*> moved;
  std::vector<std::string_view> active_paths;
  for (const FoundFiles* files : {&out.found, &out.absent})
    for (const auto& [path, file] : *files)
      if (file.named()) active_paths.push_back(path);
  for (const TrackedFile& f : tracked) {
    if (f.place == TrackedFile::Place::kGone || (!f.in_scope() && !include_dormant)) continue;
    const FoundFile* const now = add(f.path, out.found).value_or(nullptr);
    if (now == nullptr || now->version.id != f.version.id) moved[f.version.id.inode] = &f;
    if (f.in_scope() && out.named(f.active_path) == nullptr) active_paths.push_back(f.active_path);
  }
  for (std::string_view& active_path : active_paths) {
    folders.emplace(active_path.substr(0, active_path.rfind('/') + 1));
    active_path = stem_of(active_path);
  }
  std::ranges::sort(active_paths);
  const auto is_like_a_log = [&](std::string_view path, std::size_t folder_size) {
    for (; path.size() > folder_size; path.remove_suffix(1))
      if (std::ranges::binary_search(active_paths, path)) return true;
    return false;
  };
  for (const std::string& folder : folders) {
    folders_.insert(folder);
    list_folder(folder, [&](const std::string& path, std::uint64_t inode) {
      if (!out.found.contains(path) &&
          (moved.contains(inode) || is_like_a_log(path, folder.size())))
        (void)add(path, out.found);
    });
  }
  if (!moved.empty()) add_moved_rotations(moved, folders, out);
}

/// A log may be rotated into the folder of another argument, and match that only once compressed.
void FileFinder::add_moved_rotations(const std::map<std::uint64_t, const TrackedFile*>& moved,
                                     const std::set<std::string>& listed, FileSnapshot& out) {
  for (const std::string& folder : folders_) {
    if (listed.contains(folder)) continue;
    list_folder(folder, [&](const std::string& path, std::uint64_t inode) {
      const auto file = moved.find(inode);
      if (file != moved.end() && is_rotation_anywhere(path, file->second->active_path) &&
          !excludes(path))
        (void)add(real_name(path), out.found);
    });
  }
}

Result<FileSnapshot> FileFinder::find(const std::vector<TrackedFile>& tracked,
                                      bool include_dormant) {
  FileSnapshot out;
  folders_.clear();
  for (const Argument& argument : arguments_)
    TRY(add_named(argument, tracked, out));
  out.assign_active_paths(tracked);
  add_neighbours(tracked, include_dormant, out);
  for (auto& [path, file] : out.found)
    if (!file.named() && excludes(path)) file.naming = FoundFile::Naming::kExcluded;
  return out;
}

}  // namespace spool
