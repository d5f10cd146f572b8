#include "produce/file_tracker.h"

#include <algorithm>
#include <tuple>
#include <unistd.h>

#include <fmt/format.h>

#include "base/clock.h"
#include "cli/context.h"
#include "produce/file_names.h"

namespace spool {
namespace {

/// Of a grown file with more than this stored, only the start and the end of that text are checked.
constexpr std::int64_t kVerifiedBytesMax = std::int64_t{64} << 20;
constexpr std::size_t kTwinBytes = std::size_t{1} << 20;
constexpr std::int64_t kPackedMagicBytes = 4;
constexpr std::int64_t kGoneFilesMax = 1000;
constexpr std::int64_t kRotatedIdleMs = 5000;
constexpr int kLooksMax = 1000;

bool has_packed_name(const std::string& path) {
  return unpacked_name(path) != path;
}

}  // namespace

FileTracker::FileTracker(Options options, std::vector<TrackedFile> files)
    : options_(std::move(options)),
      finder_(options_.arguments, options_.state, options_.follow, options_.quiet),
      files_(std::move(files)) {
  for (TrackedFile& f : files_) {
    f.wanted = finder_.covers(f.origin);
    f.changed_ms = steady_ms();
  }
}

Result<void> FileTracker::check() {
  TRY(finder_.find(files_, false));
  return {};
}

FileText::Decoding FileTracker::decoding(const std::string& path, bool at_home) const {
  const bool rotation = !at_home && !options_.whole && has_packed_name(path);
  return {options_.decoding.unpack || rotation, options_.decoding.transcode};
}

Result<FileTracker::Opened> FileTracker::open(const FoundFile& found) const {
  TRY_ASSIGN(auto file, OpenFile::open(found.path, found.version.id));
  const auto is_home = [&](const TrackedFile& f) { return f.home == found.path; };
  const bool at_home =
      options_.decoding.unpack || found.path == found.home || std::ranges::any_of(files_, is_home);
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
bool FileTracker::is_backup(const FoundFile& found) const {
  const std::string& path = found.path;
  return is_backup_of(path, path.substr(0, path.find_last_of(".~"))) &&
         !(found.named() && finder_.names(found.name)) &&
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
        same != by_id.end() && !is_backup(*same->second)) {
      if (same->second->version != f.version) {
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
  }
  for (const auto& [id, found] : by_id) {
    // An empty rotation has nothing to recognize it by, and may be about to get another's text.
    const bool blank = found->version.size == 0 && found->path != found->home;
    if (!blank && !passed_.contains(found->version)) look.unknown.push_back(found);
  }
  const auto age = [this](const FoundFile* f) {
    return std::tuple(is_backup(*f), f->path == f->home, f->version.modified_ns);
  };
  // Of rotations within one clock tick, that with the higher number is older.
  std::ranges::sort(look.unknown, [&](const FoundFile* a, const FoundFile* b) {
    return std::tuple(age(a), b->path.size(), std::string_view(b->path)) <
           std::tuple(age(b), a->path.size(), std::string_view(a->path));
  });
  return {};
}

/// Looks for a lost file whose text `found` has. Equal text alone is not enough for that.
Result<bool> FileTracker::match_content(Look& look, const FoundFile& found) const {
  std::optional<std::string> start;
  std::optional<std::size_t> best;
  const auto merit = [&](std::size_t i) {
    return std::pair(!files_[i].gone, files_[i].stored.bytes);
  };
  for (std::size_t i = 0; i < files_.size(); ++i) {
    const TrackedFile& f = files_[i];
    if (!look.matches[i].lost || look.matches[i].at != nullptr || f.head.bytes == 0 ||
        (best && merit(i) <= merit(*best)))
      continue;
    const bool expired = f.gone && f.path != f.home;
    const bool rotation =
        !expired && found.path != f.home &&
        (found.named() ? is_rotation_of(found.path, f.home) : is_named_like(found.path, f.home));
    const bool related = rotation || unpacked_name(found.path) == unpacked_name(f.path) ||
                         found.version.modified_ns == f.version.modified_ns ||
                         (found.path == f.home && is_backup_of(f.path, f.home));
    if (!related && (expired || !has_packed_name(found.path) || has_packed_name(f.path))) continue;
    if (!start) {
      TRY_ASSIGN(start, start_of(found, TrackedFile::kLeadBytes));
    }
    if (!f.lead.begins(*start)) continue;
    TRY_ASSIGN(const bool same, holds(found, f, options_.whole || !related));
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
  for (std::size_t i = 0; i < files_.size() && !options_.whole; ++i) {
    const TrackedFile& f = files_[i];
    Match& match = look.matches[i];
    if (!match.overwritten || match.at != nullptr || !is_rotation_of(found.path, f.home) ||
        found.version.modified_ns < f.since_ns)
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
  const auto is_rotated = [&](const Match& match) {
    return match.at != nullptr &&
           match.at->path != files_[static_cast<std::size_t>(&match - look.matches.data())].home;
  };
  if (options_.whole || std::ranges::none_of(look.matches, is_rotated)) return none;
  TRY_ASSIGN(Opened opened, open(found));
  // Until its first bytes are written, only its name tells that it will be compressed.
  if (!opened.text.packed() && !has_packed_name(found.path)) return none;
  TRY_ASSIGN(const std::string ours, opened.text.start(kTwinBytes));
  const bool whole = opened.text.packed() && opened.text.end();
  for (const Match& match : look.matches) {
    if (!is_rotated(match)) continue;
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
  for (std::size_t i = 0; i < files_.size(); ++i) {
    const TrackedFile& f = files_[i];
    const FoundFile* const at = look.matches[i].at;
    if (!f.wanted || f.rotated() || (at != nullptr && at->path == f.home)) continue;
    for (const FoundFile* found : look.unknown) {
      const auto is_it = [&](const auto& pair) { return pair.first == found; };
      const std::string_view name = std::string_view(found->path).substr(found->path.rfind('/'));
      if (found->named() || !is_named_like(found->path, f.home) ||
          is_backup_of(found->path, f.home) || found->version.modified_ns < f.version.modified_ns ||
          name.find_first_of("0123456789") == std::string_view::npos ||
          std::ranges::any_of(look.fresh, is_it) || std::ranges::any_of(look.twins, is_it))
        continue;
      if (!options_.quiet)
        say(fmt::format("warning: '{}' is not loaded; if it is a rotation of '{}', name it too",
                        found->path, f.home));
    }
  }
}

/// A file is new if it is named, or if it is a rotation that no run has seen under the given name.
std::optional<TrackedFile> FileTracker::as_new(const Look& look, const FoundFile& found) const {
  if (is_backup(found)) return std::nullopt;
  TrackedFile out;
  out.name = found.name;
  out.home = found.home;
  out.since_ns = found.version.modified_ns;
  bool rotates = false;
  for (std::size_t i = 0; i < files_.size(); ++i) {
    const TrackedFile& f = files_[i];
    if (found.named() ? f.home != found.home
                      : !f.wanted || !(is_rotation_of(found.path, f.home) ||
                                       is_rotation_with_extension(found.path, f.home)))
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

/// Whether an editor has made a backup, and has not written enough of the new version to compare.
bool FileTracker::is_being_saved(const Look& look, const FoundFile& found) const {
  for (std::size_t i = 0; i < files_.size() && found.path == found.home; ++i) {
    const FoundFile* const at = look.matches[i].at;
    if (at == nullptr || !is_backup_of(at->path, found.path) ||
        found.version.size >= files_[i].stored.bytes)
      continue;
    const auto file = OpenFile::open(found.path, found.version.id);
    return found.version.size == 0 || !file || (*file)->writers() == OpenFile::Writers::kSome ||
           (*file)->version() != found.version;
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
  std::erase_if(look.unknown, [&](const FoundFile* found) { return is_being_saved(look, *found); });
  for (const FoundFile* found : look.unknown) {
    auto file = as_new(look, *found);
    if (!file) continue;
    TRY_ASSIGN(const FoundFile* const original, original_of(look, file->home, *found));
    if (original != nullptr) {
      look.twins.emplace_back(found, original);
    } else {
      look.fresh.emplace_back(found, std::move(*file));
    }
  }
  return {};
}

/// Whether `later` shows no file replaced or truncated, and none that `first` may have missed.
bool FileTracker::still_valid(const FoundFiles& first, const FoundFiles& later) const {
  return std::ranges::all_of(later, [&](const auto& entry) {
    const FoundFile& now = entry.second;
    if (const auto before = first.find(now.path); before != first.end())
      return before->second.version.id == now.version.id &&
             before->second.version.size <= now.version.size;
    const auto is_it = [&](const TrackedFile& f) { return f.version.id == now.version.id; };
    return now.path == now.home && std::ranges::none_of(files_, is_it);
  });
}

/// Says what became of a file that was there at the last look and has lost its identity.
Result<void> FileTracker::report(const Look& look, const TrackedFile& f, const Match& match) const {
  const auto notice = [&](const std::string& text) {
    if (!options_.quiet) say(text);
    return Result<void>();
  };
  if (match.at != nullptr && match.at->version.id == f.version.id) return {};
  if (match.at != nullptr && match.overwritten)
    return notice(
        fmt::format("'{}' was truncated; finishing it from '{}', but anything written between the "
                    "copy and the truncation is lost",
                    f.path, match.at->path));
  if (match.at != nullptr && !has_packed_name(match.at->path) && f.stored.bytes > 0)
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
  const auto set_version = [](TrackedFile& f, const FileVersion& version) {
    if (std::exchange(f.version, version) == version) return;
    f.done = f.stalled = f.failed = false;
    f.changed_ms = steady_ms();
  };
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
  for (std::size_t i = 0; i < files_.size(); ++i) {
    TrackedFile& f = files_[i];
    const Match& match = look.matches[i];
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
  for (const FoundFile* found : look.unknown)
    passed_.insert(found->version);
  for (const auto& [copy, original] : look.twins) {
    const auto match = std::ranges::find(look.matches, original, &Match::at);
    if (!copy->named()) continue;
    if (match != look.matches.end())
      files_[static_cast<std::size_t>(match - look.matches.begin())].wanted = true;
    if (!options_.quiet && !has_packed_name(copy->path) &&
        reported_.insert(copy->version.id).second)
      say(fmt::format("'{}' is a copy of '{}'; skipping it", copy->path, original->path));
  }
  if (look.fresh.empty()) return;
  forget_oldest();
  std::set<std::int32_t> used;
  for (const TrackedFile& f : files_)
    used.insert(f.source);
  std::int32_t source = 0;
  for (auto& [found, file] : look.fresh) {
    passed_.erase(found->version);
    while (used.contains(source))
      ++source;
    file.source = source++;
    // A rotation is older than the file at its home, even if that was seen first, while empty.
    const auto newer = std::ranges::find_if(files_, [&fresh = file](const TrackedFile& f) {
      return fresh.rotated() && f.home == fresh.home && !f.rotated() && f.stored.bytes == 0;
    });
    place(*files_.insert(newer, std::move(file)), *found);
  }
}

void FileTracker::forget_oldest() {
  const auto is_gone = [](const TrackedFile& f) { return f.gone && !f.open; };
  std::int64_t excess = std::ranges::count_if(files_, is_gone) - kGoneFilesMax;
  std::erase_if(files_, [&](const TrackedFile& f) { return is_gone(f) && excess-- > 0; });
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
      TRY_ASSIGN(const FoundFiles later, finder_.find(files_, !looked_));
      if (still_valid(look.found, later)) {
        for (std::size_t i = 0; i < files_.size(); ++i)
          if (look.matches[i].lost) TRY(report(look, files_[i], look.matches[i]));
        report_strangers(look);
        apply(look, later);
        break;
      }
    }
    if (attempt == kLooksMax)
      return fail(Errc::kIo, "the input files are renamed faster than they can be listed");
  }
  looked_ = true;
  std::map<std::string, std::size_t> ranks;
  for (const auto& [path, found] : look.found)
    if (found.named()) ranks.emplace(found.home, found.rank + 1);
  std::vector<TrackedFile*> out;
  for (TrackedFile& f : files_)
    if (f.wanted && !f.failed && (f.gone ? f.open != nullptr : !f.done)) out.push_back(&f);
  std::ranges::stable_sort(
      out, {}, [&](const TrackedFile* f) { return std::pair(ranks[f->home], !f->rotated()); });
  return out;
}

const TrackedFile* FileTracker::predecessor(const TrackedFile& file) const {
  for (const TrackedFile* f = &file; f != files_.data();)
    if (--f; f->home == file.home) return f;
  return nullptr;
}

bool FileTracker::is_closed(const TrackedFile& file, const OpenFile& open) const {
  if (!file.rotated()) return false;
  const auto succeeds = [&](const TrackedFile& f) {
    return f.home == file.home && !f.gone && f.version.size > 0 && &f > &file;
  };
  if (std::ranges::none_of(files_, succeeds)) {
    const OpenFile::Writers writers = open.writers();
    if (writers == OpenFile::Writers::kSome) return false;
    if (writers == OpenFile::Writers::kUnknown && !file.idle_for(kRotatedIdleMs)) return false;
  }
  // It may have written more before it left.
  return open.version().value_or(file.version).size == file.version.size;
}

}  // namespace spool
