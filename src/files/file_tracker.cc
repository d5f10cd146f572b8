#include "files/file_tracker.h"

#include <algorithm>
#include <numeric>
#include <tuple>
#include <unistd.h>

#include <fmt/format.h>

#include "backend/signals.h"
#include "base/clock.h"
#include "files/file_names.h"

namespace spool {
namespace {

/// Of a grown file with more than this stored, only the start and the end of that text are checked.
constexpr std::int64_t kVerifiedBytesMax = std::int64_t{64} << 20;
constexpr std::size_t kTwinBytes = std::size_t{1} << 20;
constexpr std::int64_t kPackedMagicBytes = 4;
constexpr std::int64_t kGoneFilesMax = 1000;
constexpr std::int64_t kRotatedIdleMs = 5000;
constexpr std::int64_t kDraftMs = 1000;
constexpr int kLooksMax = 1000;

bool has_packed_name(const std::string& path) {
  return unpacked_name(path) != path;
}

void set_version(TrackedFile& f, const FileVersion& version) {
  if (std::exchange(f.version, version) == version) return;
  f.done = f.stalled = f.failed = false;
  if (f.fate == TrackedFile::Fate::kLeaving && !f.gone) f.fate = TrackedFile::Fate::kStored;
  f.changed_ms = steady_ms();
}

/// The name that an editor's backup may belong to.
std::string_view backup_base(std::string_view path) {
  return path.substr(0, path.find_last_of(".~"));
}

}  // namespace

FileTracker::FileTracker(Options options, std::vector<TrackedFile> files)
    : options_(std::move(options)),
      finder_(options_.arguments, options_.state, options_.follow, options_.quiet, options_.say),
      files_(std::move(files)) {
  for (TrackedFile& f : files_) {
    f.wanted = finder_.covers(f.origin);
    f.changed_ms = steady_ms();
  }
  index();
}

void FileTracker::index() {
  by_home_.resize(files_.size());
  std::iota(by_home_.begin(), by_home_.end(), 0);
  std::ranges::stable_sort(by_home_, {},
                           [&](std::uint32_t i) { return std::string_view(files_[i].home); });
}

std::span<const std::uint32_t> FileTracker::with_home(std::string_view home) const {
  return std::ranges::equal_range(
      by_home_, home, {}, [&](std::uint32_t i) { return std::string_view(files_[i].home); });
}

void FileTracker::forget(const std::function<bool(const TrackedFile&)>& which) {
  if (std::erase_if(files_, which) > 0) index();
}

Result<void> FileTracker::check() {
  TRY(finder_.find(files_, false));
  return {};
}

FileText::Decoding FileTracker::decoding(const std::string& path, bool at_home) const {
  const bool rotation = !at_home && !options_.whole && has_packed_name(path);
  return {options_.decoding.unpack || rotation, options_.decoding.transcode,
          options_.decoding.marked};
}

Result<FileTracker::Opened> FileTracker::open(const FoundFile& found) const {
  TRY_ASSIGN(auto file, OpenFile::open(found.path, found.version.id));
  const bool at_home =
      options_.decoding.unpack || found.path == found.home || !with_home(found.path).empty();
  TRY_ASSIGN(FileText text, FileText::open(*file, decoding(found.path, at_home)));
  return Opened{std::move(file), std::move(text)};
}

Result<std::string> FileTracker::start_of(const FoundFile& found, std::size_t bytes) const {
  TRY_ASSIGN(Opened opened, open(found));
  return opened.text.start(bytes);
}

/// Whether `found` begins with the stored text of `file`, or `exactly` is that text.
Result<bool> FileTracker::holds(const FoundFile& found, const TrackedFile& file,
                                bool exactly) const {
  TRY_ASSIGN(const std::string start, start_of(found, static_cast<std::size_t>(file.head.bytes)));
  if (!file.head.begins(start)) return false;
  if (file.stored.bytes == 0) return true;
  const bool grown = found.version.id == file.version.id && found.version.size > file.version.size;
  const bool sampled = grown && (file.verified || file.stored.bytes > kVerifiedBytesMax);
  TRY_ASSIGN(Opened opened, open(found));
  Sample all;
  const auto tail = opened.text.skip_to(file.stored.bytes, sampled ? nullptr : &all);
  if (!tail && tail.error().code != Errc::kInvalid) return fail(tail.error());
  if (!tail || (sampled ? Sample::of(*tail) != file.tail : all != file.stored)) return false;
  Buffer more;
  return !exactly || opened.text.read(more, 1).value_or(1) == 0;
}

/// An editor renames the old version to a backup, and writes the new one in its place. So a backup
/// continues a file only if nothing else does, and is never a new one.
bool FileTracker::is_backup(const Look& look, const FoundFile& found) const {
  const std::string& path = found.path;
  if (!is_backup_of(path, backup_base(path)) || (found.named() && finder_.names(found.name)))
    return false;
  const auto base = look.found.find(std::string(backup_base(path)));
  return (base != look.found.end() && base->second.named()) ||
         std::ranges::any_of(files_, [&](const auto& f) { return is_backup_of(path, f.home); });
}

Result<void> FileTracker::match_identities(Look& look) {
  std::map<FileId, const FoundFile*> by_id;  // a file may have several names
  for (const auto& [path, found] : look.found)
    if (const FoundFile*& first = by_id[found.version.id];
        first == nullptr || (found.named() && !first->named()))
      first = &found;
  look.matches.resize(files_.size());
  for (std::size_t i = 0; i < files_.size(); ++i) {
    const TrackedFile& f = files_[i];
    Match& match = look.matches[i];
    if (const auto same = by_id.find(f.version.id);
        same != by_id.end() && !is_backup(look, *same->second)) {
      if (const std::string& path = same->second->path;
          f.head.bytes == 0 && path != f.path && path != f.home && !with_home(path).empty()) {
        match.overwritten = true;  // it was the draft of another file, which it may continue
      } else if (same->second->version != f.version) {
        TRY_ASSIGN(const bool intact, holds(*same->second, f, options_.whole));
        match.overwritten = !intact;
      }
      if (!match.overwritten) {
        match.at = same->second;
        by_id.erase(same);
      }
    }
    match.lost = match.at == nullptr && (match.overwritten || f.gone || f.wanted || !looked_);
    if (match.lost && !f.gone) passed_.clear();
    if (match.lost && f.head.bytes > 0 && f.fate != TrackedFile::Fate::kLeaving)
      look.lost.emplace(f.head, i);
    if (match.at == nullptr || match.at->path != f.home) look.away.push_back(i);
  }
  for (const auto& [id, found] : by_id) {
    // An empty rotation has nothing to recognize it by, and may be about to get another's text.
    const bool blank = found->version.size == 0 && found->path != found->home;
    if (!blank && !passed_.contains(found->version)) look.unknown.push_back(found);
  }
  const auto age = [&](const FoundFile* f) {
    return std::tuple(is_backup(look, *f), f->path == f->home, f->version.modified_ns);
  };
  // Of rotations within one clock tick, that with the higher number is older.
  std::ranges::sort(look.unknown, [&](const FoundFile* a, const FoundFile* b) {
    return std::tuple(age(a), b->path.size(), std::string_view(b->path)) <
           std::tuple(age(b), a->path.size(), std::string_view(a->path));
  });
  return {};
}

/// Looks for a lost file whose text `found` has. Names decide only between several.
Result<bool> FileTracker::match_content(Look& look, const FoundFile& found) const {
  if (look.lost.empty()) return false;
  TRY_ASSIGN(const std::string start,
             start_of(found, static_cast<std::size_t>(look.lost.rbegin()->first.bytes)));
  std::vector<std::size_t> alike;
  Sample head;
  for (auto next = look.lost.begin();
       next != look.lost.end() && next->first.bytes <= std::ssize(start);
       next = look.lost.lower_bound({head.bytes + 1, 0})) {
    head.extend(
        std::string_view(start).substr(static_cast<std::size_t>(head.bytes),
                                       static_cast<std::size_t>(next->first.bytes - head.bytes)));
    for (auto [same, end] = look.lost.equal_range(head); same != end; ++same)
      alike.push_back(same->second);
  }
  std::optional<std::size_t> best;
  const auto merit = [&](std::size_t i) {
    const TrackedFile& f = files_[i];
    return std::tuple(!f.gone, f.stored.bytes, is_named_like(found.path, f.home),
                      found.path.ends_with(f.path.substr(f.path.rfind('/'))));
  };
  for (const std::size_t i : alike) {
    const TrackedFile& f = files_[i];
    // The successors of a rotated file may all begin with the little that it had.
    const bool rotated = f.path != f.home && !is_backup_of(f.path, f.home) &&
                         unpacked_name(found.path) != unpacked_name(f.path) &&
                         (found.path == f.home || (f.gone && is_named_like(found.path, f.home)));
    if (look.matches[i].at != nullptr || (best && merit(i) <= merit(*best)) ||
        (rotated && found.version.modified_ns != f.version.modified_ns))
      continue;
    TRY_ASSIGN(const bool same, holds(found, f, options_.whole));
    if (!same) continue;
    // The file that took its place continues it, rather than a copy of that one.
    TRY_ASSIGN(const FoundFile* const original, original_of(look, f.home, found));
    if (original == nullptr || original->path != f.home ||
        std::ranges::count(look.unknown, original) == 0)
      best = i;
  }
  if (best) look.matches[*best].at = &found;
  return best.has_value();
}

/// Text that was written and stored between a copy and a truncation is missing from the copy.
Result<bool> FileTracker::match_short_copy(Look& look, const FoundFile& found) const {
  for (const std::size_t i : look.away) {
    const TrackedFile& f = files_[i];
    Match& match = look.matches[i];
    if (options_.whole || !match.overwritten || match.at != nullptr ||
        !is_rotation_of(found.path, f.home) || found.version.modified_ns < f.since_ns)
      continue;
    TRY_ASSIGN(const std::string start, start_of(found, TrackedFile::kLeadBytes));
    if (!f.lead.begins(start)) continue;
    TRY_ASSIGN(Opened opened, open(found));
    Sample all;
    const std::int64_t known = std::max(f.stored.bytes, f.head.bytes);
    auto tail = opened.text.skip_to(known, &all);
    if (!tail || all.bytes == known) continue;
    match.at = &found;
    match.shorter = all;
    match.shorter_tail = std::move(*tail);
    return true;
  }
  return false;
}

/// The file that `found` is a compressed, unpacked or rotated copy of, if that still exists.
Result<const FoundFile*> FileTracker::original_of(const Look& look, const std::string& home,
                                                  const FoundFile& found) const {
  std::vector<std::string> names = rotation_bases(found.path);
  if (is_rotation_with_extension(found.path, home)) names.push_back(home);
  names.insert(names.end(), {found.path + ".gz", found.path + ".zst"});
  for (const std::string& name : names) {
    const auto other = look.found.find(name);
    if (other == look.found.end() || found.version.size == 0 || options_.whole) continue;
    const FoundFile& original = other->second;
    const auto match = std::ranges::find(look.matches, &original, &Match::at);
    const bool tracked = match != look.matches.end();
    const bool packed = name == unpacked_name(found.path);
    if (!tracked && (found.named() ? !packed || !original.named() : !packed && name != home))
      continue;
    TRY_ASSIGN(const std::string ours, start_of(found, kTwinBytes));
    TRY_ASSIGN(const std::string theirs, start_of(original, kTwinBytes));
    if (theirs.starts_with(ours)) return &original;
    if (!tracked) continue;
    const TrackedFile& f = files_[static_cast<std::size_t>(match - look.matches.begin())];
    if (!f.head.begins(theirs)) return fail(Errc::kDeleted, "truncated meanwhile");
  }
  return packed_from(look, found);
}

/// The rotated file that is being compressed into `found`, whatever their names are.
Result<const FoundFile*> FileTracker::packed_from(const Look& look, const FoundFile& found) const {
  const FoundFile* const none = nullptr;
  const auto is_rotated = [&](std::size_t i) {
    return look.matches[i].at != nullptr && look.matches[i].at->path != files_[i].home;
  };
  if (options_.whole || std::ranges::none_of(look.away, is_rotated)) return none;
  TRY_ASSIGN(Opened opened, open(found));
  // Until its first bytes are written, only its name tells that it will be compressed.
  if (!opened.text.packed() && !has_packed_name(found.path)) return none;
  TRY_ASSIGN(const std::string ours, opened.text.start(kTwinBytes));
  const bool whole = opened.text.packed() && opened.text.end();
  for (const std::size_t i : look.away) {
    if (!is_rotated(i)) continue;
    const Match& match = look.matches[i];
    if (!opened.text.packed() && found.version.size < kPackedMagicBytes) return match.at;
    TRY_ASSIGN(const std::string theirs,
               start_of(*match.at, whole ? ours.size() + 1 : ours.size()));
    if (opened.text.packed() &&
        (ours.size() == kTwinBytes ? theirs.starts_with(ours) : theirs == ours))
      return match.at;
  }
  return none;
}

/// Names the files that may be rotations of a file that was replaced, but have no such name.
void FileTracker::report_strangers(const Look& look) const {
  for (const std::size_t i : look.away) {
    const TrackedFile& f = files_[i];
    const FoundFile* const at = look.matches[i].at;
    if (!f.wanted || f.rotated() || look.matches[i].held || (at != nullptr && at->path == f.home))
      continue;
    for (const FoundFile* found : look.unknown) {
      const auto is_it = [&](const auto& pair) { return pair.first == found; };
      const std::string_view name = std::string_view(found->path).substr(found->path.rfind('/'));
      if (found->named() || !is_named_like(found->path, f.home) ||
          is_backup_of(found->path, f.home) || found->version.modified_ns < f.version.modified_ns ||
          name.find_first_of("0123456789") == std::string_view::npos ||
          std::ranges::count(look.fresh, found) > 0 || std::ranges::any_of(look.twins, is_it))
        continue;
      if (!options_.quiet)
        options_.say(
            fmt::format("warning: '{}' is not loaded; if it is a rotation of '{}', name it too",
                        found->path, f.home));
    }
  }
}

/// A file is new if it is named, or if it is a rotation that no run has seen under the given name.
std::optional<TrackedFile> FileTracker::as_new(const Look& look, const FoundFile& found) const {
  if (is_backup(look, found)) return std::nullopt;
  TrackedFile out;
  out.name = found.name;
  out.home = found.home;
  out.since_ns = found.version.modified_ns;
  bool rotates = false;
  for (const std::size_t i : found.named() ? with_home(found.home) : by_home_) {
    const TrackedFile& f = files_[i];
    if (!found.named() && (!f.wanted || !(is_rotation_of(found.path, f.home) ||
                                          is_rotation_with_extension(found.path, f.home))))
      continue;
    const FoundFile* const at = look.matches[i].at;
    // A file with nothing stored may have been copied and truncated without a trace.
    rotates = rotates || at == nullptr || at->path != f.home || f.stored.bytes == 0;
    out.since_ns = f.since_ns;
    out.home = f.home;
    out.origin = f.origin;
    if (!found.named()) out.name = f.name;
  }
  if (found.named()) out.origin = absolute_name(found.name);
  if (!found.named() && (!rotates || found.version.modified_ns < out.since_ns)) return std::nullopt;
  out.path = found.path;
  out.wanted = out.fresh = true;
  return out;
}

/// Whether an editor or cp(1) is writing a file anew, and has not written enough to compare.
Result<bool> FileTracker::is_being_rewritten(Look& look, const FoundFile& found) const {
  for (const std::size_t i : with_home(found.path)) {
    const TrackedFile& f = files_[i];
    Match& match = look.matches[i];
    const bool saved = match.at != nullptr && is_backup_of(match.at->path, found.path);
    if (!(saved || (match.at == nullptr && match.lost && !f.rotated())) ||
        found.version.size >= std::max(f.stored.bytes, f.head.bytes))
      continue;
    TRY_ASSIGN(Opened opened, open(found));
    TRY_ASSIGN(const std::string start, opened.text.start(TrackedFile::kHeadBytes));
    const auto differs = [&](const Sample& s) {
      return s.bytes <= std::ssize(start) && !s.begins(start);
    };
    const bool short_line =
        std::ssize(start) < f.lead.bytes && start.find('\n') != std::string::npos;
    if (differs(f.lead) || differs(f.head) || short_line || opened.text.packed() ||
        !((saved && start.empty()) || opened.file->writers() == OpenFile::Writers::kSome ||
          opened.file->version() != found.version))
      continue;
    if (!saved) match = {.held = true, .shorter = {}, .shorter_tail = {}};
    return true;
  }
  return false;
}

/// Errc::kDeleted if a file changed under its hands.
Result<void> FileTracker::match(Look& look) {
  TRY(match_identities(look));
  for (const auto matcher : {&FileTracker::match_content, &FileTracker::match_short_copy}) {
    std::vector<const FoundFile*> left;
    for (const FoundFile* found : look.unknown) {
      TRY_ASSIGN(const bool matched, (this->*matcher)(look, *found));
      if (!matched) left.push_back(found);
    }
    look.unknown = std::move(left);
  }
  for (const FoundFile* found : std::exchange(look.unknown, {})) {
    TRY_ASSIGN(const bool early, is_being_rewritten(look, *found));
    if (early) continue;
    look.unknown.push_back(found);
    const auto file = as_new(look, *found);
    if (!file) continue;
    TRY_ASSIGN(const FoundFile* const original, original_of(look, file->home, *found));
    if (original != nullptr) {
      look.twins.emplace_back(found, original);
    } else {
      look.fresh.push_back(found);
    }
  }
  return {};
}

/// Whether `later` shows no file replaced or truncated, and none that `first` may have missed. That
/// includes one that appeared after the arguments were expanded, and so did not count as named.
bool FileTracker::still_valid(const FoundFiles& first, const FoundFiles& later) const {
  return std::ranges::all_of(later, [&](const auto& entry) {
    const FoundFile& now = entry.second;
    if (const auto before = first.find(now.path); before != first.end())
      return before->second.version.id == now.version.id &&
             before->second.version.size <= now.version.size &&
             before->second.named() == now.named();
    const auto is_it = [&](const TrackedFile& f) { return f.version.id == now.version.id; };
    return now.path == now.home && std::ranges::none_of(files_, is_it);
  });
}

/// Says what became of a file that was there at the last look and has lost its identity.
Result<void> FileTracker::report(const Look& look, const TrackedFile& f, const Match& match) const {
  const auto notice = [&](const std::string& text) {
    if (!options_.quiet) options_.say(text);
    return Result<void>();
  };
  if (match.held && !f.failed && f.wanted)
    return notice(
        fmt::format("'{}' is being written again; waiting until it can be compared with "
                    "the {} bytes that were stored from it",
                    f.path, f.stored.bytes));
  if (match.held || (match.at != nullptr && match.at->version.id == f.version.id) ||
      f.fate == TrackedFile::Fate::kLeaving)
    return {};
  if (match.at != nullptr && match.overwritten)
    return notice(
        fmt::format("'{}' was truncated; finishing it from '{}', but anything written between the "
                    "copy and the truncation is lost",
                    f.path, match.at->path));
  if (match.at != nullptr && f.stored.bytes > 0 &&
      !(has_packed_name(match.at->path) && is_named_like(match.at->path, f.home)))
    return notice(fmt::format(
        "'{}' begins with the {} bytes that were stored from {}; skipping them", match.at->path,
        f.stored.bytes, f.path == match.at->path ? "the file it replaced" : "'" + f.path + "'"));
  if (match.at != nullptr || f.gone || !f.wanted || options_.whole ||
      (f.open && !match.overwritten))
    return {};
  const bool replaced = f.path == f.home && look.found.contains(f.home);
  const std::string_view what = match.overwritten ? "was truncated or overwritten"
                                : replaced        ? "was replaced, and its rotation was not found"
                                                  : "is gone";
  if (!f.done && f.stored.bytes > 0)
    return account().skip_file(
        fmt::format("'{}' {}; the old content's records after byte {} were not stored and are lost",
                    f.path, what, f.stored.bytes),
        true);
  if ((replaced || match.overwritten) && f.head.bytes > 0)
    return notice(
        fmt::format("'{}' {}; storing all of it as a new file. If the old one had grown beyond "
                    "byte {}, that part is lost",
                    f.path, what, f.stored.bytes));
  return {};
}

/// `later` has newer sizes.
void FileTracker::apply(Look& look, const FoundFiles& later) {
  // A writer finishes a rotated file before it begins the next, so that one is measured last.
  const auto place = [&](TrackedFile& f, const FoundFile& at) {
    if (std::exchange(f.path, at.path) != at.path) f.stalled = false;
    if (f.version.id != at.version.id) f.open.reset();
    f.verified = f.verified || f.version != at.version;
    f.gone = false;
    f.superseded = f.wanted && f.origin != f.home && real_name(f.origin) != f.home;
    const auto again = f.rotated() ? later.find(at.path) : later.end();
    set_version(f, again != later.end() ? again->second.version : at.version);
  };
  std::vector<TrackedFile> fresh;
  fresh.reserve(look.fresh.size());
  for (const FoundFile* found : look.fresh)
    place(fresh.emplace_back(*as_new(look, *found)), *found);
  for (std::size_t i = 0; i < files_.size(); ++i) {
    TrackedFile& f = files_[i];
    const Match& match = look.matches[i];
    f.failed = f.failed || match.held;
    if (match.shorter) {
      f.cut = 0;
      if (match.shorter->bytes < f.stored.bytes) {
        f.stored = *match.shorter;
        f.tail = Sample::of(match.shorter_tail);
      }
      f.head = f.lead;
    }
    if (const FoundFile* const at = match.at) {
      f.wanted = f.wanted || at->named();
      // With -f, a look may fall between a rotation and the creation of the new file.
      const bool rotation =
          options_.follow ? is_named_like(at->path, f.home) : is_rotation_of(at->path, f.home);
      if (at->path == at->home && !rotation && ::access(f.home.c_str(), F_OK) != 0) {
        f.name = at->name;
        f.origin = absolute_name(at->name);
        f.home = at->home;
      }
      place(f, *at);
    } else if (match.lost) {
      f.gone = true;
      if (match.overwritten) f.version.id = {};
      if (match.overwritten) f.open.reset();
      if (f.open) set_version(f, f.open->version().value_or(f.version));
    }
  }
  std::ranges::sort(look.fresh);
  for (const FoundFile* found : look.unknown)
    if (!std::ranges::binary_search(look.fresh, found)) passed_.insert(found->version);
  for (const auto& [copy, original] : look.twins) {
    const auto match = std::ranges::find(look.matches, original, &Match::at);
    if (!copy->named()) continue;
    if (match != look.matches.end()) {
      TrackedFile& f = files_[static_cast<std::size_t>(match - look.matches.begin())];
      f.wanted = f.twinned = true;
    }
    for (TrackedFile& f : fresh)
      f.twinned = f.twinned || f.path == original->path;
    if (!options_.quiet && !has_packed_name(copy->path) &&
        reported_.insert(copy->version.id).second)
      options_.say(fmt::format("'{}' is a copy of '{}'; skipping it", copy->path, original->path));
  }
  add_fresh(std::move(fresh));
  index();
  for (const FoundFile* found : look.unknown) {
    if (!found->named() || !is_backup(look, *found)) continue;
    for (const std::size_t i : with_home(backup_base(found->path)))
      files_[i].twinned = true;
    if (!options_.quiet && reported_.insert(found->version.id).second)
      options_.say(fmt::format("'{}' is named like an editor's backup; skipping it", found->path));
  }
}

void FileTracker::add_fresh(std::vector<TrackedFile> fresh) {
  const auto is_gone = [](const TrackedFile& f) { return f.gone && !f.open; };
  std::int64_t excess = fresh.empty() ? 0 : std::ranges::count_if(files_, is_gone) - kGoneFilesMax;
  std::erase_if(files_, [&](const TrackedFile& f) {
    return is_gone(f) && (f.fate == TrackedFile::Fate::kLeaving || excess-- > 0);
  });
  std::vector<bool> used(files_.size() + fresh.size());
  for (const TrackedFile& f : files_)
    if (f.source < std::ssize(used)) used[static_cast<std::size_t>(f.source)] = true;
  std::size_t source = 0;
  for (TrackedFile& file : fresh) {
    while (used[source])
      ++source;
    file.source = static_cast<std::int32_t>(source++);
  }
  if (files_.empty()) return files_.swap(fresh);
  for (TrackedFile& file : fresh) {
    // A rotation is older than the file at its home, even if that was seen first, while empty.
    const auto is_newer = [&](const TrackedFile& f) {
      return f.home == file.home && !f.rotated() && f.stored.bytes == 0;
    };
    const auto place = file.rotated() ? std::ranges::find_if(files_, is_newer) : files_.end();
    files_.insert(place, std::move(file));
  }
}

std::optional<std::vector<TrackedFile*>> FileTracker::look_at(
    const std::set<std::string>& written) {
  std::vector<TrackedFile*> out;
  for (const std::string& path : written) {
    if (!std::ranges::binary_search(seen_, std::hash<std::string>()(path))) continue;
    const auto same_home = with_home(path);
    if (same_home.empty()) return std::nullopt;
    TrackedFile& f = files_[same_home.back()];
    const auto version = version_of(path);
    if (f.rotated() || !f.open || f.failed || !version || version->id != f.version.id ||
        version->size < f.version.size)
      return std::nullopt;
    if (*version != f.version) {
      if (!holds({path, *version, f.name, f.home}, f, false).value_or(false)) return std::nullopt;
      f.verified = true;
      set_version(f, *version);
    }
    if (!f.done) out.push_back(&f);
  }
  return out;
}

Result<std::vector<TrackedFile*>> FileTracker::look() {
  Look look;
  for (int attempt = 1;; ++attempt) {
    if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
    look = {};
    TRY_ASSIGN(look.found, finder_.find(files_, !looked_));
    const auto matched = match(look);
    if (!matched && matched.error().code != Errc::kDeleted) return fail(matched.error());
    if (matched) {
      // A rotation in progress could make a file look lost, or new.
      TRY_ASSIGN(FoundFiles later, finder_.find(files_, !looked_));
      if (still_valid(look.found, later)) {
        for (std::size_t i = 0; i < files_.size(); ++i)
          if (look.matches[i].lost || look.matches[i].held)
            TRY(report(look, files_[i], look.matches[i]));
        report_strangers(look);
        std::erase_if(later, [&](const auto& now) {  // their memory serves the new files
          const auto first = look.found.find(now.first);
          return first == look.found.end() || first->second.version == now.second.version;
        });
        apply(look, later);
        break;
      }
    }
    if (attempt == kLooksMax)
      return fail(Errc::kIo, "the input files are renamed faster than they can be listed");
  }
  looked_ = true;
  std::vector<std::size_t> ranks(files_.size());
  seen_.clear();
  for (const auto& [path, found] : look.found) {
    seen_.push_back(std::hash<std::string>()(path));
    for (const std::size_t i : with_home(found.home))
      ranks[i] = found.rank + 1;
  }
  std::ranges::sort(seen_);
  std::vector<TrackedFile*> out;
  for (TrackedFile& f : files_)
    if (f.wanted && !f.failed && (f.gone ? f.open != nullptr : !f.done)) out.push_back(&f);
  std::ranges::stable_sort(out, {}, [&](const TrackedFile* f) {
    return std::pair(ranks[static_cast<std::size_t>(f - files_.data())], !f->rotated());
  });
  return out;
}

bool FileTracker::may_be_draft(const TrackedFile& file, std::string_view start) const {
  if (!options_.follow || options_.whole || file.head.bytes > 0 || file.rotated() ||
      with_home(file.home).size() > 1 || file.idle_for(kDraftMs))
    return false;
  const std::int64_t age_ms = SystemClock().now().value() - file.since_ns / 1'000'000;
  const Sample lead = TrackedFile::lead_of(start);
  return std::ranges::any_of(files_, [&](const TrackedFile& f) {
    return f.lead == lead && f.stored.bytes > 0 && !f.rotated() &&
           (std::abs(age_ms) < kDraftMs ||
            (file.version.size <= f.version.size && f.head.begins(start)));
  });
}

const TrackedFile* FileTracker::predecessor(const TrackedFile& file) const {
  const TrackedFile* out = nullptr;
  for (const std::size_t i : with_home(file.home))
    if (&files_[i] < &file) out = &files_[i];
  return out;
}

bool FileTracker::is_closed(const TrackedFile& file, const OpenFile& open) const {
  if (!file.rotated()) return false;
  const auto succeeds = [&](std::size_t i) {
    return !files_[i].gone && files_[i].version.size > 0 && &files_[i] > &file;
  };
  if (std::ranges::none_of(with_home(file.home), succeeds)) {
    const OpenFile::Writers writers = open.writers();
    if (writers == OpenFile::Writers::kSome) return false;
    if (writers == OpenFile::Writers::kUnknown && !file.idle_for(kRotatedIdleMs)) return false;
  }
  // It may have written more before it left.
  return open.version().value_or(file.version).size == file.version.size;
}

}  // namespace spool
