#include "files/file_finder.h"

#include <algorithm>
#include <cerrno>
#include <unistd.h>

#include <fmt/format.h>

#include "files/file_names.h"
#include "io/owner.h"

namespace spool {

FileFinder::FileFinder(const std::vector<std::string>& arguments, const std::string& state,
                       bool follow, bool quiet, Notice say)
    : state_(state.empty() ? state : real_name(state)),
      follow_(follow),
      quiet_(quiet),
      say_(std::move(say)) {
  for (const std::string& text : arguments) {
    arguments_.push_back({text, absolute_name(text), is_file_glob(text)});
    if (!arguments_.back().glob) literals_.insert(arguments_.back().absolute);
  }
}

bool FileFinder::covers(const std::string& origin) const {
  return literals_.contains(origin) || std::ranges::any_of(arguments_, [&](const Argument& a) {
           return a.glob && file_glob_matches(a.absolute, origin);
         });
}

bool FileFinder::names(const std::string& name) const {
  return literals_.contains(absolute_name(name));
}

void FileFinder::warn_once(const std::string& text) {
  if (!quiet_ && warned_.insert(text).second) say_(text);
}

/// Null for the state file.
Result<FoundFile*> FileFinder::add(const std::string& path, FoundFiles& out) const {
  if (const auto known = out.find(path); known != out.end()) return &known->second;
  if (is_state(path)) return static_cast<FoundFile*>(nullptr);
  TRY_ASSIGN(const FileVersion version, version_of(path));
  if (::access(path.c_str(), R_OK) != 0)
    return fail(Error{errno == ENOENT ? Errc::kNotFound : Errc::kIo, errno,
                      fmt::format("cannot open '{}'{}", path, owner_note(path))});
  FoundFile& found = out[path];
  found.path = path;
  found.version = version;
  return &found;
}

/// `absent` gets the names that the arguments give, but that lead to no readable file.
Result<void> FileFinder::add_named(const std::vector<TrackedFile>& tracked, FoundFiles& absent,
                                   FoundFiles& out) {
  for (const Argument& a : arguments_) {
    const auto [names, folders, unreadable] =
        a.glob ? expand_file_glob(a.text) : GlobMatches{{a.text}, {folder_name(a.absolute)}, {}};
    folders_.insert(folders.begin(), folders.end());
    for (const Error& error : unreadable)
      if (warned_.insert(error.context).second) unreadable_.push_back(error);
    const bool none = std::ranges::all_of(
        names, [&](const std::string& name) { return a.glob && is_state(real_name(name)); });
    if (none && warned_.insert(a.text).second && !quiet_)
      say_(fmt::format("no file matches '{}'{}", a.text, follow_ ? " yet" : ""));
    if (a.glob) warned_.insert(a.text);
    for (const std::string& name : names) {
      const std::string path = real_name(name);
      const auto found = add(path, out);
      const bool missing = !found && found.error().code == Errc::kNotFound;
      const bool special = !found && found.error().code == Errc::kUnsupported;
      if (a.glob && (missing || special)) continue;
      folders_.insert(folder_name(path));
      if (FoundFile& home = found && *found != nullptr ? **found : absent[path]; !home.named())
        home = {path, home.version, name, path, out.size() + absent.size()};
      const auto is_its = [&](const TrackedFile& f) { return f.origin == a.absolute; };
      // A file that was loaded before may have been rotated or compressed.
      if (found || (missing && std::ranges::any_of(tracked, is_its))) continue;
      Error error = found.error();
      error.code = special ? Errc::kUsage : Errc::kIo;
      if (special || (!follow_ && !a.glob)) return fail(error);
      if (follow_) warn_once(fmt::format("warning: {}; waiting for it", error.message()));
      if (!follow_ && warned_.insert(error.context).second) unreadable_.push_back(error);
    }
  }
  return {};
}

Result<FoundFiles> FileFinder::find(const std::vector<TrackedFile>& tracked, bool all) {
  FoundFiles out;
  FoundFiles absent;
  folders_.clear();
  TRY(add_named(tracked, absent, out));
  const auto named = [&](const std::string& path) -> const FoundFile* {
    for (const FoundFiles* files : {&out, &absent})
      if (const auto at = files->find(path); at != files->end() && at->second.named())
        return &at->second;
    return nullptr;
  };
  for (auto& [path, file] : out)
    for (const std::string& base : rotation_bases(path))
      if (const FoundFile* const home = named(base))
        file = {path, file.version, home->name, home->home, home->rank};
  std::map<std::string, std::set<std::string>> changed;  // homes by folder
  std::set<std::uint64_t> moved;
  for (const TrackedFile& f : tracked) {
    if (f.gone ? named(f.home) == nullptr : !f.wanted && !all) continue;
    const FoundFile* const now = f.gone ? nullptr : add(f.path, out).value_or(nullptr);
    if (now == nullptr || now->version.id != f.version.id) moved.insert(f.version.id.inode);
    if (f.wanted && (now == nullptr || now->version != f.version || f.rotated()))
      changed[folder_name(f.home)].insert(f.home);
  }
  for (const auto& [folder, its_homes] : changed) {
    folders_.insert(folder);
    for (const auto& [path, inode] : list_folder(folder)) {
      if (out.contains(path)) continue;
      const auto is_like = [&file = path](const std::string& home) {
        return is_named_like(file, home);
      };
      if (moved.contains(inode) || std::ranges::any_of(its_homes, is_like)) (void)add(path, out);
    }
  }
  return out;
}

}  // namespace spool
