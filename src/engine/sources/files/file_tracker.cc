#include "engine/sources/files/file_tracker.h"

#include <algorithm>
#include <tuple>

#include <fmt/format.h>

#include "backend/signals.h"
#include "base/clock.h"
#include "engine/sources/files/file_names.h"
#include "engine/sources/files/rotation_rules.h"

namespace spool {
namespace {

constexpr std::int64_t kGoneFilesMax = 1000;
constexpr std::int64_t kRotatedIdleMs = 5000;
constexpr std::int64_t kDraftMs = 1000;
constexpr std::size_t kUnfinishedLeadBytes = 4096;
constexpr int kScanTriesMax = 1000;
constexpr int kCopyScanTriesMax = 3;
/// The times of files lag behind the clock by up to one tick of the kernel.
constexpr std::int64_t kFileTimeLagMs = 10;

/// Sets the lead and head of an unread file that was deleted while -f held it open. The loader will
/// finish it, so a copy of it must be recognized.
void remember_start_if_deleted(TrackedFile& f, const FileSnapshot& snapshot,
                               const FileText::Decoding& decoding) {
  const FoundFile* const found = snapshot.at(f.path);
  if ((found != nullptr && found->version.id == f.version.id) ||
      f.progress == TrackedFile::Progress::kWaiting || !f.open->present_path().empty())
    return;
  auto text = FileText::open(*f.open, decoding);
  const std::string start = text ? text->start(TrackedFile::kHeadBytes).value_or("") : "";
  f.lead = TrackedFile::lead_of(start);
  f.head = TextChecksum::of(start);
}

/// Returns whether a file may only seem lost. A scan may measure a copy while it is being made, and
/// then find that its original has gone.
bool may_have_missed_copy(const std::vector<TrackedFile>& files, const Identities& identities,
                          const FileSnapshot& first, const FileSnapshot& later) {
  bool lost = false;
  bool lost_compressed = false;
  for (std::size_t i = 0; i < files.size(); ++i) {
    const TrackedFile& f = files[i];
    if (identities.tracked[i].kind != TrackedVerdict::Kind::kLost || f.gone() || !f.begun())
      continue;
    lost = true;
    lost_compressed = lost_compressed || uncompressed_name(f.path) != f.path;
  }
  return lost && std::ranges::any_of(later.found, [&](const auto& entry) {
           const auto& [path, now] = entry;
           const FoundFile* const before = first.at(path);
           const bool may_be_copy = lost_compressed || path != now.active_path ||
                                    uncompressed_name(path) != path ||
                                    later.log_of(path) != nullptr;
           return may_be_copy && (before == nullptr || !before->version.has_same_text(now.version));
         });
}

}  // namespace

FileTracker::FileTracker(Options options, std::vector<TrackedFile> files,
                         std::optional<Times> earlier)
    : options_(std::move(options)),
      finder_(options_.finder),
      files_(std::move(files)),
      inspector_(options_.decoding, options_.whole, options_.settle_ms, active_paths_),
      rules_{.whole = options_.whole,
             .atomic_files = options_.atomic_files,
             .finished = options_.whole || options_.atomic_files || options_.settle_ms,
             .first_scan = true} {
  const std::int64_t now_ns = (SystemClock().now().value() - kFileTimeLagMs) * 1'000'000;
  times_ = {earlier ? earlier->job_ns : now_ns, now_ns};
  if (earlier) rules_.since_ns = earlier->job_ns;
  rules_.report_since_ns = earlier ? earlier->run_ns : now_ns;
  for (TrackedFile& f : files_) {
    if (finder_.covers(f.absolute_name)) f.scope = TrackedFile::Scope::kFollowed;
    const bool was_set_aside =
        options_.atomic_files && f.progress == TrackedFile::Progress::kAbandoned;
    if (was_set_aside && f.in_scope() && (f.path == f.active_path || finder_.covers(f.path))) {
      f.progress = TrackedFile::Progress::kUnread;
      f.refused = true;
    }
  }
}

void FileTracker::forget(const std::function<bool(const TrackedFile&)>& which) {
  if (std::erase_if(files_, which) > 0) active_paths_.update();
}

Result<void> FileTracker::check_arguments() {
  TRY(finder_.find(files_, false));
  return {};
}

/// Returns whether `later` shows no file replaced or truncated, and none that `first` may have
/// missed. That includes one that appeared after the arguments were expanded, and so did not count
/// as named.
bool FileTracker::still_valid(const FoundFiles& first, const FileSnapshot& later) const {
  return std::ranges::all_of(later.found, [&](const auto& entry) {
    const FoundFile& now = entry.second;
    if (const auto before = first.find(now.path); before != first.end())
      return before->second.version.id == now.version.id &&
             before->second.version.size <= now.version.size &&
             before->second.named() == now.named();
    const auto is_it = [&](const TrackedFile& f) { return f.version.id == now.version.id; };
    const std::string* const log = later.log_of(now.path);
    const bool is_rotation = log != nullptr && !active_paths_.with(*log).empty() &&
                             is_rotation_of(beside(now.path, *log), *log);
    return now.path == now.active_path && !is_rotation && std::ranges::none_of(files_, is_it);
  });
}

/// Returns whether the time of --settle had passed when the job last saw a file with this last
/// change.
bool FileTracker::had_settled(std::int64_t changed_ms) const {
  const std::int64_t seen_ms = rules_.first_scan
                                   ? rules_.report_since_ns / 1'000'000 + kFileTimeLagMs
                                   : SystemClock().now().value();
  return options_.settle_ms &&
         (options_.settle_ms == 0 || seen_ms - changed_ms >= *options_.settle_ms);
}

/// Returns whether a refused atomic file has been renamed so that no argument matches it.
bool FileTracker::is_refused_and_renamed(const TrackedFile& f, const FoundFile& at) {
  return f.refused && !f.all_stored() && !at.named() && at.path != f.path;
}

/// Updates the scope, place and version of a file that was found `at`. `later` is the second
/// listing, which has newer sizes.
void FileTracker::place(TrackedFile& f, const FoundFile& at, const FoundFiles& later) {
  using Scope = TrackedFile::Scope;
  if (f.version.id != at.version.id) f.open.reset();
  f.scope = at.named() ? Scope::kNamed : f.in_scope() ? Scope::kFollowed : Scope::kDormant;
  if (f.progress == TrackedFile::Progress::kAbandoned && at.named())
    f.progress = TrackedFile::Progress::kUnread;
  if (is_refused_and_renamed(f, at)) {
    f.progress = TrackedFile::Progress::kAbandoned;
    f.refused = false;
  }
  const bool superseded = f.in_scope() && f.absolute_name != f.active_path &&
                          real_name(f.absolute_name) != f.active_path;
  const auto place = at.path != f.active_path || superseded ? TrackedFile::Place::kRotated
                                                            : TrackedFile::Place::kActivePath;
  if (std::exchange(f.place, place) != place) f.due_ms = 0;
  // A writer finishes a rotated file before it begins the next, so that one is measured last.
  const auto again = f.rotated() ? later.find(at.path) : later.end();
  const bool grown = again != later.end() && again->second.version.size > at.version.size;
  if (grown) f.checked = TrackedFile::Checked::kHeadAndTail;
  f.observe(grown ? again->second.version : at.version, at.path);
}

TrackedFile FileTracker::make_entry(const FoundVerdict& verdict, const FoundFiles& later) {
  const FoundFile& found = *verdict.file;
  TrackedFile out;
  out.name = verdict.named != nullptr ? verdict.named->name : verdict.relative->name;
  out.active_path =
      verdict.named != nullptr ? verdict.named->active_path : verdict.relative->active_path;
  out.absolute_name =
      verdict.named != nullptr ? absolute_name(out.name) : verdict.relative->absolute_name;
  out.since_ns = verdict.relative != nullptr
                     ? verdict.relative->since_ns
                     : std::min(found.version.modified_ns, rules_.since_ns.value_or(INT64_MAX));
  out.scope = TrackedFile::Scope::kFollowed;
  place(out, found, later);
  if (verdict.kind == FoundVerdict::Kind::kWaiting) out.progress = TrackedFile::Progress::kWaiting;
  return out;
}

void FileTracker::apply(TrackedFile& f, const TrackedVerdict& verdict, const FileSnapshot& snapshot,
                        const FoundFiles& later) {
  using Kind = TrackedVerdict::Kind;
  using Progress = TrackedFile::Progress;
  if (verdict.kind == Kind::kUnobserved) return;
  if (verdict.at == nullptr) {
    if (verdict.kind == Kind::kDropped || verdict.loss == TrackedVerdict::Loss::kOverwritten) {
      f.version.id = {};
      f.open.reset();
    }
    if (find_decompressed(f, snapshot) != nullptr) f.open.reset();
    auto place =
        verdict.kind == Kind::kReplaced ? TrackedFile::Place::kReplaced : TrackedFile::Place::kGone;
    // The next scan finds it there, so that it is not taken for deleted.
    if (std::string moved = f.open ? f.open->present_path() : "";
        !moved.empty() && moved != f.path) {
      f.path = std::move(moved);
      place = TrackedFile::Place::kRotated;
    }
    if (std::exchange(f.place, place) != place) f.due_ms = 0;
    if (f.in_scope()) f.scope = TrackedFile::Scope::kFollowed;
    if (f.progress == Progress::kWaiting) f.progress = Progress::kUnread;
    if (const auto version = f.open ? f.open->version().value_or(f.version) : f.version;
        !version.has_same_text(f.version))
      f.observe(version, f.path);
    return;
  }
  const FoundFile& at = *verdict.at;
  f.checked = verdict.checked;
  f.copied = verdict.kind == Kind::kContinued ? TextChecksum() : verdict.copied;
  if (verdict.reason == TrackedVerdict::Reason::kShortCopy) {
    f.forced_end = 0;
    if (verdict.copied.bytes < f.stored.bytes) {
      f.stored = verdict.copied;
      f.tail = verdict.copied_tail;
    }
    if (verdict.copied.bytes < f.head.bytes)
      f.head = f.lead.bytes <= verdict.copied.bytes ? f.lead : verdict.copied;
  }
  // With -f, a scan may fall between a rotation and the creation of the new file.
  const bool rotation = options_.finder.follow ? is_named_like(at.path, f.active_path)
                                               : is_rotation_of(at.path, f.active_path);
  const std::string* const log = snapshot.log_of(at.path);
  // Logback compresses a log from such a name in its archive folder.
  const bool archiving =
      !rules_.finished && at.path.ends_with(".tmp") && has_stem_of(at.path, f.active_path);
  const bool stays_in_log = rotation || archiving || (log != nullptr && *log == f.active_path);
  const bool renamed =
      at.path == at.active_path && !stays_in_log && snapshot.at(f.active_path) == nullptr;
  if (const FoundFile* const active = renamed ? &at : verdict.restored_active_path) {
    f.name = active->name;
    f.absolute_name = absolute_name(active->name);
    f.active_path = active->active_path;
    f.scope = TrackedFile::Scope::kFollowed;
  }
  place(f, at, later);
  if (verdict.kind == Kind::kWaiting) {
    f.progress = Progress::kWaiting;
  } else if (f.progress == Progress::kWaiting) {
    f.progress = Progress::kUnread;
    f.due_ms = 0;
  }
}

void FileTracker::apply(const Identities& identities, const FileSnapshot& snapshot,
                        const FoundFiles& later) {
  std::vector<TrackedFile> entries;
  entries.reserve(identities.found.size());
  copied_paths_.clear();
  for (const FoundVerdict& verdict : identities.found) {
    if (verdict.kind != FoundVerdict::Kind::kSkipped && !verdict.tracked)
      entries.push_back(make_entry(verdict, later));
    if (verdict.kind == FoundVerdict::Kind::kSkipped && verdict.file->named())
      copied_paths_.insert(verdict.other);
  }
  for (std::size_t i = 0; i < files_.size(); ++i) {
    TrackedFile& f = files_[i];
    apply(f, identities.tracked[i], snapshot, later);
    // Naming only its copy is enough to have it loaded.
    if (!f.in_scope() && copied_paths_.contains(f.path)) f.scope = TrackedFile::Scope::kFollowed;
  }
  add_entries(std::move(entries));
  active_paths_.update();
  for (const TrackedFile& f : files_)
    f.check_invariants();
}

void FileTracker::add_entries(std::vector<TrackedFile> entries) {
  const auto is_gone = [](const TrackedFile& f) { return f.gone() && !f.open; };
  std::erase_if(files_, [&](const TrackedFile& f) {
    return is_gone(f) && (f.progress == TrackedFile::Progress::kLeaving || !f.begun());
  });
  std::int64_t excess =
      entries.empty() ? 0 : std::ranges::count_if(files_, is_gone) - kGoneFilesMax;
  std::erase_if(files_, [&](const TrackedFile& f) { return is_gone(f) && excess-- > 0; });
  std::vector<bool> used(files_.size() + entries.size());
  for (const TrackedFile& f : files_)
    if (f.source < std::ssize(used)) used[static_cast<std::size_t>(f.source)] = true;
  std::size_t source = 0;
  for (TrackedFile& file : entries) {
    while (used[source])
      ++source;
    file.source = added_.emplace_back(static_cast<std::int32_t>(source++));
  }
  if (files_.empty()) return files_.swap(entries);
  for (TrackedFile& file : entries) {
    // A rotation is older than the file at its active path, even if that was seen first, while
    // empty. One that was compressed before it was read gets its entry after those of later
    // rotations.
    const auto is_newer = [&](const TrackedFile& f) {
      return f.stored.bytes == 0 && f.active_path == file.active_path &&
             (!f.rotated() || is_older_generation(file, f));
    };
    const auto place = file.rotated() ? std::ranges::find_if(files_, is_newer) : files_.end();
    files_.insert(place, std::move(file));
  }
}

std::optional<std::vector<TrackedFile*>> FileTracker::scan_written(
    const std::set<std::string>& written) {
  using Progress = TrackedFile::Progress;
  std::vector<TrackedFile*> out;
  for (const std::string& path : written) {
    if (!std::ranges::binary_search(path_hashes_, std::hash<std::string>()(path))) continue;
    const auto same_log = active_paths_.with(path);
    if (same_log.empty()) return std::nullopt;
    TrackedFile& f = files_[same_log.back()];
    const auto version = version_of(path);
    const bool has_not_shrunk =
        version && version->id == f.version.id && version->size >= f.version.size;
    if (f.rotated() || f.progress == Progress::kRefused || f.progress == Progress::kWaiting ||
        !has_not_shrunk)
      return std::nullopt;
    if (*version != f.version) {
      // Its first text may show that it is another file.
      if (!f.begun() && (same_log.size() > 1 || f.version.size == 0 || f.line_hashes.bits != 0))
        return std::nullopt;
      const auto checked = check_in_place(
          f, {.path = path, .version = *version, .active_path = f.active_path}, false, inspector_);
      inspector_.end_scan();
      if (!checked || !*checked) return std::nullopt;
      f.checked = **checked;
      f.observe(*version, path);
    }
    out.push_back(&f);
  }
  return out;
}

Result<std::vector<TrackedFile*>> FileTracker::scan() {
  for (int attempt = 1; attempt <= kScanTriesMax; ++attempt) {
    if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
    inspector_.forget_file();
    TRY_ASSIGN(const FileSnapshot snapshot, finder_.find(files_, rules_.first_scan));
    update_devices(files_, snapshot);
    for (TrackedFile& f : files_)
      if (f.open && !f.begun() && !options_.whole)
        remember_start_if_deleted(f, snapshot, decoding(f));
    {
      auto identities = decide_identities(files_, active_paths_, snapshot, rules_, inspector_);
      if (!identities && identities.error().code == Errc::kDeleted) continue;
      if (!identities) return fail(identities.error());
      // A rotation in progress could make a file look lost, or new.
      TRY_ASSIGN(FileSnapshot later, finder_.find(files_, rules_.first_scan));
      if (!still_valid(snapshot.found, later)) continue;
      // Files that simply keep growing must not hold up the scan.
      if (attempt <= kCopyScanTriesMax &&
          may_have_missed_copy(files_, *identities, snapshot, later))
        continue;
      hold_resaved_files(snapshot, *identities);
      for (std::size_t i = 0; i < files_.size(); ++i)
        TRY(report(snapshot, files_[i], identities->tracked[i]));
      report_gaps(snapshot, *identities);
      TRY(report_unmatched(snapshot, *identities));
      TRY(report_skipped_rotations(*identities));
      for (const FoundVerdict& verdict : identities->found)
        report(verdict);
      std::erase_if(later.found, [&](const auto& now) {  // This frees memory for new entries.
        const FoundFile* const first = snapshot.at(now.first);
        return first == nullptr || first->version == now.second.version;
      });
      apply(*identities, snapshot, later.found);
    }
    inspector_.end_scan();
    unreadable_paths_.clear();
    for (const auto& [path, file] : snapshot.absent)
      unreadable_paths_.insert(path);
    rules_.first_scan = false;
    rules_.since_ns = times_.job_ns;
    return in_reading_order(snapshot);
  }
  return fail(Errc::kIo, "the input files are renamed faster than they can be listed");
}

/// Returns the result of scan(). Also remembers the snapshot's paths for scan_written(), and the
/// rotations' logs for log_of().
std::vector<TrackedFile*> FileTracker::in_reading_order(const FileSnapshot& snapshot) {
  std::vector<std::uint32_t> ranks(files_.size());
  path_hashes_.clear();
  for (const auto& [path, found] : snapshot.found) {
    path_hashes_.push_back(std::hash<std::string>()(path));
    if (found.active_path != path) continue;
    for (const std::size_t i : active_paths_.with(found.active_path))
      ranks[i] = found.rank + 1;
  }
  std::ranges::sort(path_hashes_);
  std::vector<TrackedFile*> out;
  for (TrackedFile& f : files_)
    if (f.in_scope() && f.place != TrackedFile::Place::kReplaced && (!f.gone() || f.open))
      out.push_back(&f);
  // A rotation with an active path of its own was there before the log's other files.
  logs_.clear();
  std::vector<std::tuple<std::uint32_t, int, int, std::string_view>> places(files_.size());
  for (const TrackedFile* f : out) {
    const auto i = static_cast<std::size_t>(f - files_.data());
    if (const FoundFile* const compressed = ranks[i] == 0 ? snapshot.named(f->path) : nullptr;
        compressed != nullptr && uncompressed_name(f->path) == f->active_path &&
        active_paths_.with(f->active_path).size() == 1)
      ranks[i] = compressed->rank + 1;
    places[i] = {ranks[i], f->rotated() ? 1 : 2, 0, {}};
    const std::string* const known = snapshot.log_of(f->path);
    const auto log = known != nullptr ? std::optional(*known) : finder_.expected_log(*f);
    if (!log || *log == f->active_path) continue;
    const FoundFile* const active = snapshot.at(*log);
    // part.1.csv may just as well follow part.csv.
    if (!is_rotation_of(beside(f->path, *log), *log) &&
        (active == nullptr ||
         (!is_older(f->version, active->version) && !rotation_date(f->path, *log))))
      continue;
    logs_[f->path] = *log;
    places[i] = {active != nullptr ? active->rank + 1 : 0, 0,
                 -rotation_number(beside(f->path, *log), *log).value_or(0),
                 uncompressed_name(f->path)};
  }
  std::ranges::stable_sort(out, {}, [&](const TrackedFile* f) {
    return places[static_cast<std::size_t>(f - files_.data())];
  });
  return out;
}

std::string_view FileTracker::log_of(const TrackedFile& file) const {
  const auto log = logs_.find(file.path);
  return log != logs_.end() ? log->second : file.active_path;
}

void FileTracker::remember_unfinished_start(TrackedFile& file, const OpenFile& open) const {
  if (!options_.atomic_files || file.begun()) return;
  auto text = FileText::open(open, decoding(file), file.version.size);
  const std::string start = text ? text->start(kUnfinishedLeadBytes).value_or("") : "";
  // It may have been truncated since the scan.
  file.lead = open.version() == file.version ? TextChecksum::of(start) : TextChecksum();
  if (file.line_hashes.bits != 0) file.line_hashes = LineHashes::of(start);
}

void FileTracker::remember_refused_lines(TrackedFile& file) const {
  if (file.begun() || options_.whole) return;
  const auto open = OpenFile::open(file.path, file.version.id);
  if (!open) return;
  auto text = FileText::open(**open, decoding(file), file.version.size);
  file.line_hashes = LineHashes::of(text ? text->start(TrackedFile::kHeadBytes).value_or("") : "");
}

bool FileTracker::may_be_draft(const TrackedFile& file, std::string_view start) const {
  const bool is_new_name =
      file.head.bytes == 0 && !file.rotated() && active_paths_.with(file.active_path).size() <= 1;
  if (!options_.finder.follow || options_.whole || !is_new_name ||
      file.last_change.until_idle(kDraftMs) == 0)
    return false;
  // The later files of its log would overtake a rotation that waits.
  if (logs_.contains(file.path) || uncompressed_name(file.path) != file.path) return false;
  const std::int64_t born_ns =
      file.version.id.has_birth() ? file.version.id.birth : file.version.modified_ns;
  const std::int64_t age_ms = SystemClock().now().value() - born_ns / 1'000'000;
  const TextChecksum lead = TrackedFile::lead_of(start);
  return std::ranges::any_of(files_, [&](const TrackedFile& f) {
    const bool may_be_original = f.lead == lead && f.stored.bytes > 0 && !f.rotated();
    return may_be_original && (std::abs(age_ms) < kDraftMs ||
                               (file.version.size <= f.version.size && f.head.begins(start)));
  });
}

const TrackedFile* FileTracker::predecessor(const TrackedFile& file) const {
  const TrackedFile* out = nullptr;
  for (const std::size_t i : active_paths_.with(file.active_path))
    if (&files_[i] < &file) out = &files_[i];
  return out;
}

std::optional<std::string> FileTracker::log_of_archive(const TrackedFile& file) const {
  const std::string& path = file.path;
  std::vector<std::string> active_paths = possible_active_paths(stem_of(path));
  for (std::size_t at = path.rfind('/'); (at = path.find_first_of(".-_", at + 1)) != path.npos;)
    active_paths.push_back(path.substr(0, at));
  for (const std::string& active_path : active_paths)
    for (const std::size_t i : active_paths_.with(active_path))
      if (&files_[i] != &file) return active_path;
  return std::nullopt;
}

bool FileTracker::is_closed(const TrackedFile& file, const OpenFile& open) const {
  if (!file.rotated()) return false;
  const auto succeeds = [&](std::size_t i) {
    const TrackedFile& next = files_[i];
    // An older rotation may have been found later.
    const bool is_later = &next > &file && (!next.rotated() || !is_older_generation(next, file));
    return is_later && !next.gone() && next.version.size > 0;
  };
  if (std::ranges::none_of(active_paths_.with(file.active_path), succeeds)) {
    const OpenFile::Writers writers = open.writers();
    if (writers == OpenFile::Writers::kSome) return false;
    if (writers == OpenFile::Writers::kUnknown && file.last_change.until_idle(kRotatedIdleMs) > 0)
      return false;
  }
  // It may have written more before it left.
  return open.version().value_or(file.version).size == file.version.size;
}

}  // namespace spool
