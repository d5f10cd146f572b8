#include "engine/sources/files/rotation_rules.h"

#include <algorithm>
#include <array>
#include <set>
#include <tuple>

#include "engine/sources/files/file_names.h"
#include "format/values.h"

namespace spool {
namespace {

constexpr std::array kArchiveSuffixes{".xz", ".bz2", ".lz4"};

constexpr std::int64_t kNanosPerSecond = 1'000'000'000;
constexpr std::ptrdiff_t kDateDigitsMin = 6;

std::string_view plain_name(std::string_view path) {
  return base_name(uncompressed_name(path));
}

/// Returns whether `found` is a named rotation in any folder, as logrotate's olddir makes it. A
/// file that is merely compressed in another folder is no such rotation.
bool is_rotation_elsewhere(const FoundFile& found, std::string_view active_path) {
  return found.named() && uncompressed_name(found.active_path) == uncompressed_name(found.path) &&
         is_rotation_anywhere(found.path, active_path);
}

/// Returns whether two folder names differ only in a date, or a part of one.
bool are_dated_folders(std::string_view a, std::string_view b) {
  const auto digits = std::ranges::count_if(a, is_digit);
  const bool may_be_date = digits >= kDateDigitsMin ||
                           (digits > 0 && std::cmp_equal(digits, a.size())) ||
                           a.find('=') != std::string_view::npos;
  return may_be_date && std::ranges::equal(a, b, [](char x, char y) {
           return x == y || (is_digit(x) && is_digit(y));
         });
}

/// Returns how many folders two paths have in common at their ends; -1 if the next ones are dated.
int count_common_folders(std::string_view a, std::string_view b) {
  for (int common = 0;; ++common) {
    a = a.substr(0, a.rfind('/'));
    b = b.substr(0, b.rfind('/'));
    if (a.empty() || b.empty()) return common;
    if (base_name(a) != base_name(b))
      return are_dated_folders(base_name(a), base_name(b)) ? -1 : common;
  }
}

/// Returns the log whose path is most like `name`, or an empty string if two are equally so.
std::string_view nearest_log(std::string_view name, const std::set<std::string_view>& logs) {
  if (const auto same = logs.find(name); same != logs.end()) return *same;
  std::string_view out;
  std::pair<std::ptrdiff_t, int> best(-1, -1);
  for (const std::string_view log : logs) {
    const std::pair nearness(std::count(name.begin(), std::ranges::mismatch(name, log).in1, '/'),
                             count_common_folders(name, log));
    if (nearness < best) continue;
    out = nearness > best ? log : std::string_view();
    best = nearness;
  }
  return out;
}

bool is_backdated(const FoundFile& found, const FileVersion& original) {
  return uncompressed_name(found.path) != found.path && is_older(found.version, original) &&
         is_no_later(ctime_of(original), birth_of(found.version));
}

bool is_active_log(const FoundFile& file, const FileSnapshot& snapshot) {
  return file.path == file.active_path && snapshot.log_of(file.path) == nullptr;
}

bool is_earlier_generation(const FoundFile& a, const FoundFile& b, const FileSnapshot& snapshot) {
  if (is_active_log(a, snapshot) != is_active_log(b, snapshot)) return is_active_log(b, snapshot);
  const TimeOrder order = compare_times(a.version.modified_ns, b.version.modified_ns);
  if (order != TimeOrder::kSame) return order == TimeOrder::kBefore;
  // Within one clock tick, the higher number or the earlier date is older.
  const auto place = [&](const FoundFile& f) {
    const std::string_view plain = uncompressed_name(f.path);
    const auto active_paths =
        is_active_log(f, snapshot) ? std::vector<std::string>() : possible_active_paths(plain);
    const int number =
        active_paths.empty() ? 0 : rotation_number(plain, active_paths.back()).value_or(0);
    return std::tuple(-number, plain, plain == f.path);
  };
  return place(a) < place(b);
}

/// Without a birth time, a file that was empty cannot be told from a new one with its inode.
bool was_renamed(const TrackedFile& file, const FoundFile* now) {
  return now != nullptr && now->path != file.path && (file.begun() || now->version.id.has_birth());
}

}  // namespace

void LostFile::remember_predecessor(const TrackedFile& earlier, const FoundFile* now) {
  predecessor_number.reset();
  if (was_renamed(earlier, now) && !is_older_generation(*file, earlier))
    predecessor_number = rotation_number(beside(now->path, active_path), active_path);
}

void LostFile::remember_successor(const TrackedFile& later, const FoundFile* now) {
  // With copytruncate, a file that has kept its name may be many generations on.
  const FileVersion& version = was_renamed(later, now) ? now->version : later.version;
  if (version.size > 0 && !is_before(succeeded_ns, version.modified_ns))
    succeeded_ns = version.modified_ns;
  if (file->gone() && later.has_records) is_superseded = true;
}

bool LostFile::was_at_active_path() const {
  return uncompressed_name(path) == uncompressed_name(active_path) ||
         is_backup_of(path, active_path);
}

bool is_rotation_name(std::string_view path, std::string_view active_path) {
  return is_rotation_of(path, active_path) || is_rotation_with_extension(path, active_path);
}

bool is_rotation_anywhere(std::string_view path, std::string_view active_path) {
  return is_rotation_name(path, active_path) ||
         (plain_name(path) != plain_name(active_path) &&
          is_rotation_name(beside(path, active_path), active_path));
}

std::string base_of_first_rotation(std::string_view path) {
  if (uncompressed_name(path) != path) return {};
  for (const std::string& base : possible_active_paths(path))
    if (const auto number = rotation_number(path, base); number && *number <= kFirstRotationsMax)
      return base;
  return {};
}

bool is_renumbered_archive(std::string_view path, std::string_view rotation) {
  if (uncompressed_name(path) == path) return false;
  const std::string base = base_of_first_rotation(rotation);
  return !base.empty() && is_rotation_name(path, base) &&
         rotation_number(path, base) > rotation_number(rotation, base);
}

std::map<std::string, std::string, std::less<>> propose_logs(
    const std::vector<TrackedFile>& tracked, const FileSnapshot& snapshot) {
  std::map<std::string, std::vector<const FoundFile*>> rotations;  // The key has no number.
  for (const auto& [path, file] : snapshot.found)
    if (file.named() && uncompressed_name(file.active_path) == uncompressed_name(path))
      for (const std::string& base : possible_active_paths(uncompressed_name(path)))
        rotations[base].push_back(&file);
  std::map<std::string_view, std::set<std::string_view>> logs;  // The key is the base name.
  for (const auto& [base, files] : rotations)
    logs.try_emplace(base_name(base));
  const auto add = [&](std::string_view active_path) {
    if (const auto same = logs.find(base_name(active_path)); same != logs.end())
      same->second.insert(active_path);
  };
  for (const FoundFiles* files : {&snapshot.found, &snapshot.absent})
    for (const auto& [path, file] : *files)
      if (file.active_path == path) add(path);
  for (const TrackedFile& f : tracked)
    if (f.in_scope()) add(f.active_path);
  std::map<std::string, std::string, std::less<>> out;
  for (const auto& [base, files] : rotations)
    if (const std::string_view log = nearest_log(base, logs.at(base_name(base))); !log.empty())
      for (const FoundFile* file : files)
        out.emplace(file->path, log);
  return out;
}

void sort_generations(std::vector<const FoundFile*>& files, const FileSnapshot& snapshot) {
  std::ranges::sort(files, [&](const FoundFile* a, const FoundFile* b) {
    return is_earlier_generation(*a, *b, snapshot);
  });
  // The dated rotations of a log trade places, since one comparison could not be transitive.
  std::map<std::string, std::vector<std::tuple<RotationDate, std::size_t, const FoundFile*>>> logs;
  for (std::size_t i = 0; i < files.size() && !is_active_log(*files[i], snapshot); ++i)
    for (const std::string& active_path : possible_active_paths(files[i]->path))
      if (const auto date = rotation_date(files[i]->path, active_path)) {
        logs[active_path].emplace_back(*date, i, files[i]);
        break;
      }
  for (const auto& [active_path, by_time] : logs) {
    auto by_date = by_time;
    std::ranges::sort(by_date);
    for (std::size_t i = 0; i < by_time.size(); ++i)
      files[std::get<std::size_t>(by_time[i])] = std::get<const FoundFile*>(by_date[i]);
  }
}

bool is_older_generation(const TrackedFile& a, const TrackedFile& b) {
  const auto first = rotation_date(a.path, a.active_path);
  const auto second = rotation_date(b.path, b.active_path);
  return first && second && *first != *second ? *first < *second : is_older(a.version, b.version);
}

void update_devices(std::vector<TrackedFile>& files, const FileSnapshot& snapshot) {
  std::set<FileId> unclaimed;
  std::map<std::string, std::set<std::int64_t>> devices;  // The key is the folder.
  for (const auto& [path, found] : snapshot.found) {
    if (found.version.id.has_birth()) continue;
    unclaimed.insert(found.version.id);
    devices[folder_name(path)].insert(found.version.id.birth);
  }
  const auto claim = [&](TrackedFile& f) {
    FileId& id = f.version.id;
    const std::set<std::int64_t>& present = devices[folder_name(f.path)];
    if (present.contains(id.birth) && unclaimed.erase(id) > 0) return;
    for (const std::int64_t device : present) {
      if (unclaimed.erase({id.inode, device}) == 0) continue;
      id.birth = device;
      f.open.reset();
      if (const FoundFile* const now = snapshot.at(f.path);
          now == nullptr || now->version != f.version)
        f.checked = TrackedFile::Checked::kHeadAndTail;
      return;
    }
  };
  // Inodes are reused, so the latest entry that had one has the first claim to it.
  for (const bool gone : {false, true})
    for (std::size_t i = files.size(); i-- > 0 && !unclaimed.empty();)
      if (files[i].gone() == gone && !files[i].version.id.has_birth()) claim(files[i]);
}

FileTime birth_of(const FileVersion& version) {
  return version.id.has_birth() ? FileTime(version.id.birth) : std::nullopt;
}

FileTime ctime_of(const FileVersion& version) {
  return version.changed_ns != 0 ? FileTime(version.changed_ns) : std::nullopt;
}

TimeOrder compare_times(FileTime a, FileTime b, TimePrecision precision) {
  if (!a || !b) return TimeOrder::kUnknown;
  if (*a == *b || (precision == TimePrecision::kCopied && *a == *b - *b % kNanosPerSecond))
    return TimeOrder::kSame;
  return *a < *b ? TimeOrder::kBefore : TimeOrder::kAfter;
}

bool is_before(FileTime a, FileTime b) {
  return compare_times(a, b) == TimeOrder::kBefore;
}

bool is_no_later(FileTime a, FileTime b) {
  return is_before(a, b) || compare_times(a, b) == TimeOrder::kSame;
}

bool is_older(const FileVersion& a, const FileVersion& b) {
  return is_before(a.modified_ns, b.modified_ns);
}

bool is_older_copy(const FileVersion& copy, const FileVersion& original) {
  return compare_times(copy.modified_ns, original.modified_ns, TimePrecision::kCopied) ==
         TimeOrder::kBefore;
}

bool has_same_time(const FileVersion& copy, const FileVersion& original) {
  return compare_times(copy.modified_ns, original.modified_ns, TimePrecision::kCopied) ==
         TimeOrder::kSame;
}

bool predates(const FoundFile& found, const FoundFile& original) {
  const FileVersion& v = original.version;
  return is_no_later(birth_of(v), v.modified_ns) &&
         is_before(found.version.modified_ns, birth_of(v)) && !has_same_time(found.version, v);
}

bool is_compressed_log(const FoundFile& found, const TrackedFile& log) {
  return is_backdated(found, log.version) && is_no_later(log.since_ns, found.version.modified_ns);
}

bool is_compressed_rotation(const FoundFile& found, std::string_view path, const FileVersion& copy,
                            const ActivePathIndex& active_paths, const FileSnapshot& snapshot) {
  const auto is_log = [&](const std::string& active_path) {
    return !active_paths.with(active_path).empty();
  };
  // A rename would have advanced the ctime.
  const bool is_plain_copy =
      is_no_later(ctime_of(copy), copy.modified_ns) && uncompressed_name(path) == path;
  return is_backdated(found, copy) && is_plain_copy &&
         (snapshot.log_of(found.path) != nullptr ||
          std::ranges::any_of(possible_active_paths(path), is_log));
}

FoundFile dated_as(FoundFile found, const FileVersion& other) {
  found.version.modified_ns = other.modified_ns;
  return found;
}

TrackedVerdict::Reason continuation_reason(const LostFile& lost, const FoundFile& found,
                                           bool was_archive) {
  using Reason = TrackedVerdict::Reason;
  if (lost.is_superseded && found.path == lost.active_path) return Reason::kNone;
  const std::string_view plain = uncompressed_name(found.path);
  if (plain == uncompressed_name(lost.path))
    return found.path == lost.path && found.path == lost.active_path ? Reason::kNewcomer
                                                                     : Reason::kCompressed;
  if (plain == uncompressed_name(lost.active_path))
    return lost.was_at_active_path() ? Reason::kNewcomer : Reason::kNone;

  const FileVersion& was = lost.file->version;
  const bool same_time = has_same_time(found.version, was);
  // A rotation is no older than what was seen of the file, and is made before the file goes.
  const bool in_time = !lost.file->gone() ||
                       (was_archive && !is_before(lost.succeeded_ns, found.version.modified_ns));
  if (!same_time && (is_older(found.version, was) || !in_time)) return Reason::kNone;
  const bool rotation = is_rotation_name(found.path, lost.active_path) ||
                        is_rotation_elsewhere(found, lost.active_path);
  // With delaycompress, a rotation that was first seen as one has an active path of its own.
  if (same_time && is_renumbered_archive(found.path, lost.path)) return Reason::kRotation;
  if (lost.was_at_active_path()) return rotation ? Reason::kRotation : Reason::kNone;
  const std::string old_name = '/' + std::string(base_name(lost.path));
  const std::string log_name = '/' + std::string(base_name(lost.active_path));
  // Logback compresses a file from a temporary name.
  if (!is_rotation_name(old_name, log_name))
    return rotation || (plain != found.path && lost.path.starts_with(plain)) ? Reason::kRotation
                                                                             : Reason::kNone;
  const auto before = rotation_number(old_name, log_name);
  const auto now = rotation_number('/' + std::string(base_name(found.path)), log_name);
  if (!rotation || !before || !now || *now <= *before) return Reason::kNone;
  // Late writes explain a later mtime only if the file was not compressed yet.
  const bool written_late = uncompressed_name(lost.path) == lost.path &&
                            is_before(found.version.modified_ns, lost.succeeded_ns);
  const bool same_generation = same_time || lost.predecessor_number == *now + 1 || written_late;
  return same_generation ? Reason::kRotation : Reason::kNone;
}

bool is_archive_name(std::string_view path) {
  return std::ranges::any_of(kArchiveSuffixes,
                             [&](const char* end) { return path.ends_with(end); });
}

const FoundFile* find_archive(const FoundFile& file, const FileSnapshot& snapshot) {
  for (const char* const suffix : kArchiveSuffixes)
    if (const FoundFile* const archive = snapshot.at(file.path + suffix);
        archive != nullptr && archive->version.id.birth <= file.version.id.birth)
      return archive;
  return nullptr;
}

const FoundFile* find_decompressed(const TrackedFile& archive, const FileSnapshot& snapshot) {
  const std::string& path = archive.path;
  if (archive.stored.bytes > 0 || !is_archive_name(path)) return nullptr;
  const FoundFile* const found = snapshot.at(std::string(stem_of(path)));
  return found != nullptr && has_same_time(found->version, archive.version) ? found : nullptr;
}

RelocatedFiles::RelocatedFiles(const std::vector<TrackedFile>& files,
                               const FileSnapshot& snapshot) {
  std::set<std::string_view> claimed;
  for (const TrackedFile& f : files) {
    if (f.in_scope()) claimed.insert(f.active_path);
    Namesakes& same = by_name_[plain_name(f.active_path)];
    if (same.tracked_path.empty()) same.tracked_path = f.active_path;
    if (folder_name(f.active_path) != folder_name(std::string(same.tracked_path)))
      same.several_tracked = true;
  }
  for (const FoundFiles* named : {&snapshot.found, &snapshot.absent})
    for (const auto& [path, file] : *named)
      if (const auto same = by_name_.find(plain_name(path));
          same != by_name_.end() && file.active_path == path && !claimed.contains(path))
        same->second.named.push_back(&file);
}

const FoundFile* RelocatedFiles::find(const TrackedFile& file) const {
  const Namesakes& same = by_name_.at(plain_name(file.active_path));
  // The shell may have expanded a wildcard, so with several such names their folders count too.
  const int least = same.several_tracked || same.named.size() > 1 ? 1 : 0;
  const FoundFile* out = nullptr;
  int most = -1;
  for (const FoundFile* active : same.named) {
    const int common = count_common_folders(file.absolute_name, absolute_name(active->name));
    if (common < std::max<int>(active->wild_folders, least) || common < most) continue;
    out = common > most ? active : nullptr;
    most = common;
  }
  return out;
}

}  // namespace spool
