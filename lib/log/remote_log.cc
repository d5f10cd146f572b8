#include "log/remote_log.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/text_file.h"
#include "log/deletion/remove_segments.h"
#include "log/repair_hint.h"

namespace spool {

namespace {

constexpr std::string_view kRemoteLogKind = "remote";
constexpr std::size_t kChecksumLineBytes = 22;
constexpr std::size_t kRemoteLogBytesMax = std::size_t{1} << 30;

template <class T>
bool take_named(std::string_view& line, T& out, char separator = ' ') {
  decltype(out.value()) value = 0;
  const bool good = number(take_field(line, separator), value);
  out = T(value);
  return good;
}

/// A manifest can come from the store, and must not lead a reader out of it.
bool is_safe_folder(std::string_view folder) {
  const std::string path = fmt::format("/{}/", folder);
  return std::ranges::all_of(folder, [](char c) { return c > ' ' && c < 0x7f; }) &&
         path.find("/../") == std::string::npos && path.find("//") == std::string::npos;
}

bool parse_remote_segment(std::string_view line, RemoteSegment& out) {
  if (take_field(line) != "segment" || !take_named(line, out.base) || !take_named(line, out.end))
    return false;
  out.folder = take_field(line);
  if (!take_named(line, out.max_timestamp) || !take_named(line, out.modified) ||
      !number(take_field(line), out.batches) || !number(take_field(line), out.records))
    return false;
  for (RemoteObject& object : out.objects)
    if (!number(take_field(line, ':'), object.size) || !number(take_field(line), object.crc) ||
        object.size < 0)
      return false;
  while (!line.empty()) {
    EpochStart& epoch = out.epochs.emplace_back();
    if (!take_named(line, epoch.epoch, '@') || !take_named(line, epoch.start)) return false;
  }
  return out.base >= Offset(0) && out.base < out.end && is_safe_folder(out.folder);
}

Result<RemoteLogPtr> load_remote_log(Fs& fs, const std::string& path, const RemoteLogPtr& known) {
  if (known) {
    TRY_ASSIGN(const auto file, fs.open(path, OpenMode::kRead, 0));
    TRY_ASSIGN(const FileStat st, file->stat());
    std::array<std::byte, kChecksumLineBytes> last{};
    TRY(file->read_at(last, std::max<std::int64_t>(st.size - std::ssize(last), 0)));
    if (as_text(last) == known->checksum_line) return known;
  }
  TRY_ASSIGN(const std::string text, read_file(fs, path, kRemoteLogBytesMax));
  return parse_remote_log(text, path);
}

}  // namespace

const RemoteObject& RemoteSegment::object(std::string_view suffix) const {
  return objects.at(static_cast<std::size_t>(std::ranges::find(kRemoteSuffixes, suffix) -
                                             kRemoteSuffixes.begin()));
}

std::string RemoteSegment::key(std::string_view suffix) const {
  return segment_path(folder, base, "").append(suffix);
}

std::int64_t RemoteLog::bytes() const {
  std::int64_t sum = 0;
  for (const RemoteSegment& segment : segments)
    sum += segment.bytes();
  return sum;
}

const RemoteSegment* RemoteLog::find(Offset offset) const {
  const auto after = std::ranges::upper_bound(segments, offset, {}, &RemoteSegment::base);
  return after != segments.begin() && offset < after[-1].end ? &after[-1] : nullptr;
}

std::vector<EpochStart> RemoteLog::with_epochs(const std::vector<EpochStart>& local,
                                               Offset local_start) const {
  std::vector<EpochStart> out;
  const auto add = [&out](const EpochStart& e) {
    while (!out.empty() && out.back().start >= e.start)
      out.pop_back();
    if (out.empty() || out.back().epoch < e.epoch) out.push_back(e);
  };
  for (const RemoteSegment& segment : segments)
    for (const EpochStart& e : segment.epochs)
      if (e.start < local_start) add(e);
  std::ranges::for_each(local, add);
  return out;
}

std::string revision_line(const RemoteLog& log) {
  return fmt::format("revision {} {}\n", log.revision, log.start.value());
}

std::string segment_line(const RemoteSegment& s) {
  std::string line =
      fmt::format("segment {} {} {} {} {} {} {}", s.base.value(), s.end.value(), s.folder,
                  s.max_timestamp.value(), s.modified.value(), s.batches, s.records);
  for (const RemoteObject& object : s.objects)
    line += fmt::format(" {}:{}", object.size, object.crc);
  for (const EpochStart& e : s.epochs)
    line += fmt::format(" {}@{}", e.epoch.value(), e.start.value());
  return line + '\n';
}

std::string remote_log_text(std::string_view lines) {
  return with_checksum(fmt::format("spool {} 1\n{}", kRemoteLogKind, lines));
}

std::string format_remote_log(const RemoteLog& log) {
  std::string lines = revision_line(log);
  for (const RemoteSegment& segment : log.segments)
    lines += segment_line(segment);
  return remote_log_text(lines);
}

Result<RemoteLogPtr> parse_remote_log(std::string_view text, const std::string& path) {
  TRY_ASSIGN(std::string_view body, version_1_body(text, kRemoteLogKind, path));
  const auto log = std::make_shared<RemoteLog>();
  log->checksum_line = text.substr(text.size() - kChecksumLineBytes);
  std::string_view head = next_line(body);
  bool good = take_field(head) == "revision" && number(take_field(head), log->revision) &&
              take_named(head, log->start);
  for (Offset previous(-1); good && !body.empty(); previous = log->segments.back().base)
    good = parse_remote_segment(next_line(body), log->segments.emplace_back()) &&
           log->segments.back().base > previous;
  if (good) return log;
  return fail(Errc::kCorrupt,
              fmt::format("'{}' is malformed in line {}", path, log->segments.size() + 2));
}

Result<RemoteLogPtr> read_remote_log(const LogEnv& env, const PartitionPlace& place,
                                     const RemoteLogPtr& known) {
  const std::string path = join_path(place.dir, kRemoteLogFile);
  auto log = load_remote_log(env.fs, path, known);
  if (!log && log.error().code == Errc::kNotFound) {
    if (!place.config.tier.enabled || !env.fs.stat(join_path(place.dir, kRemoteSyncedFile)))
      return RemoteLogPtr();
    log = load_remote_log(env.fs, path, known);  // both may have been written just now
    if (!log && log.error().code == Errc::kNotFound) {
      TRY(check_folder(env, place));
      log = fail(Errc::kCorrupt, fmt::format("'{}' is missing", path));
    }
  }
  if (!log && log.error().code == Errc::kCorrupt) log.error().hints.push_back(repair_hint(place));
  return log;
}

Result<void> write_remote_log(const LogEnv& env, const PartitionPlace& place,
                              const RemoteLog& log) {
  const std::string text = format_remote_log(log);
  TRY_ASSIGN(const auto operation, env.locks.begin());
  TRY_ASSIGN(const auto byte, env.locks.lock_append(place.topic, place.partition));
  TRY(check_folder(env, place));
  return replace_file(env.fs, join_path(place.dir, kRemoteLogFile), text, env.file_mode,
                      Durability::kNamed);
}

}  // namespace spool
