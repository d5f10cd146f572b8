/// Keeps a resaved file from being stored twice. Such a file has stopped at a bad record after some
/// of its rows were stored, and the correction has also changed their text, as a spreadsheet does
/// with quotes and line ends. It would count as a new file, so it waits for the user instead.

#include <algorithm>

#include <fmt/format.h>

#include "engine/sources/files/file_loader.h"

namespace spool {

/// Takes the verdicts on resaved files out of `identities`, so that they are not tracked. The entry
/// of the half-loaded file stays, and continues once the file begins with its stored text again.
void FileTracker::hold_resaved_files(const FileSnapshot& snapshot, Identities& identities) {
  using Kind = TrackedVerdict::Kind;
  for (std::size_t i = 0; i < files_.size(); ++i) {
    TrackedFile& f = files_[i];
    TrackedVerdict& verdict = identities.tracked[i];
    f.resaved = false;
    const bool is_displaced = verdict.reason == TrackedVerdict::Reason::kBackup ||
                              (verdict.kind == Kind::kLost && f.path == f.active_path);
    if (!is_displaced || !f.is_half_loaded() || !f.in_scope() || f.gone()) continue;
    const FoundFile* const now = snapshot.at(f.active_path);
    const auto found = std::ranges::find(identities.found, now, &FoundVerdict::file);
    if (found == identities.found.end() || found->kind != FoundVerdict::Kind::kNew) continue;
    f.open.reset();
    if (options_.resends) {
      options_.finder.reporter.warning(
          fmt::format("'{}' no longer begins with the text that was stored from it", f.active_path),
          {"spool will store all of it as a new file"});
      f.progress = TrackedFile::Progress::kAbandoned;
      f.hold = TrackedFile::Hold::kNone;
      verdict = {.kind = Kind::kLost, .loss = verdict.loss};
      continue;
    }
    f.resaved = true;
    f.path = f.active_path;
    verdict = {.kind = Kind::kReplaced, .loss = verdict.loss};
    identities.found.erase(found);
    // The file has an entry of its own if a scan has seen it while it was being written.
    for (TrackedVerdict& other : identities.tracked)
      if (other.at == now) other = {.kind = Kind::kDropped};
  }
}

std::int64_t FileLoader::count_stored_rows(const TrackedFile& f) {
  using Mode = FramingOptions::Mode;
  const FramingOptions& framing = options_.framing;
  const std::int64_t headers = reads_tables_ && framing.csv.has_header ? 1 : 0;
  const std::int64_t lines = f.parser_position.number - framing.skip_lines - headers;
  if (numbers_ == nullptr) return std::max<std::int64_t>(lines, 1);
  // A line of JSON may have several records.
  const bool lines_bound_rows = framing.mode != Mode::kJson && framing.mode != Mode::kJsonValues;
  return lines_bound_rows && lines > 0 ? std::min(lines, numbers_->count(f.source))
                                       : numbers_->count(f.source);
}

Result<void> FileLoader::refuse_resaved_files() {
  for (const TrackedFile& f : tracker_.files()) {
    if (!f.resaved) continue;
    const std::int64_t rows = count_stored_rows(f);
    const Error why{
        .code = Errc::kConflict,
        .context = fmt::format("'{}' is not loaded, because it has stopped at a bad record, and no "
                               "longer begins with the text that was stored from it",
                               f.path),
        .hints = {fmt::format("to store all of it, which may repeat {} row{}, {}", rows,
                              rows == 1 ? "" : "s",
                              options_.resume ? "run once with --resend-doubtful"
                                              : "give it another name that an argument matches"),
                  "or restore the old file, and correct only the bad record in a text editor"}};
    if (options_.names_one_file()) return fail(why);
    TRY(skip_file(why, &f));
  }
  return {};
}

}  // namespace spool
