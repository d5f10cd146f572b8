/// Each row has the files that a job tracks, the files on disk, and the verdicts. It is named after
/// the program that causes that state.

#include "engine/sources/files/file_identity.h"

#include <algorithm>
#include <array>

#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include "engine/sources/files/file_names.h"
#include "engine/sources/files/purged_rotations.h"
#include "engine/sources/files/rotation_rules.h"

namespace spool::identity_table {
namespace {

enum Trait : std::uint16_t {
  kUnnamed = 1,  ///< no argument matches it
  kOpen = 2,     ///< for writing
  kUnread = 4,   ///< nothing of it is stored
  kGone = 8,
  kLeaving = 16,
  kRefused = 32,
  kNfs = 64,           ///< it has a device number in place of a birth time
  kRemounted = 128,    ///< the same, with another number
  kInterrupted = 256,  ///< a run was killed after it had saved the fingerprint, but no position
};

/// Times are seconds since the job began. The birth time also serves as the inode.
struct Input {
  std::string name;
  std::string text;
  int born = 0;
  int written = 0;
  int traits = 0;
  std::string active_path = name;

  [[nodiscard]] bool is(Trait trait) const { return (traits & trait) != 0; }
};

struct Row {
  const char* cause;
  std::vector<Input> tracked;
  std::vector<Input> disk;
  const char* verdicts;   ///< of the tracked files, and then of the others
  const char* gaps = "";  ///< the rotations before which others may have been purged
};

std::int64_t nanos(int seconds) {
  return (std::int64_t{1'800'000'000} + seconds) * 1'000'000'000;
}

FileVersion version(const Input& file) {
  const std::int64_t birth = file.is(kNfs) ? 41 : file.is(kRemounted) ? 42 : nanos(file.born);
  return {{static_cast<std::uint64_t>(nanos(file.born)), birth},
          std::ssize(file.text),
          nanos(file.written),
          nanos(std::max(file.born, file.written))};
}

class MemoryEvidence final : public FileInspector {
 public:
  explicit MemoryEvidence(const std::vector<Input>& disk) : disk_(disk) {}

  Result<std::string_view> start(const FoundFile& file, std::int64_t bytes) override {
    return std::string_view(at(file).text).substr(0, static_cast<std::size_t>(bytes));
  }
  Result<Comparison> compare(const FoundFile& file, TextChecksum text) override {
    using Kind = Comparison::Kind;
    if (file.version.size < text.bytes) return Comparison{Kind::kShorter};
    if (!text.begins(at(file).text)) return Comparison{Kind::kDiffers};
    return Comparison{file.version.size == text.bytes ? Kind::kEqual : Kind::kLonger, text};
  }
  Result<bool> has_tail(const FoundFile& file, std::int64_t end, TextChecksum tail) override {
    return tail.begins(at(file).text.substr(static_cast<std::size_t>(end - tail.bytes)));
  }
  bool affords_check(const FoundFile& /*file*/, std::int64_t /*bytes*/,
                     Activity /*activity*/) override {
    return true;
  }
  Result<std::optional<Copy>> as_copy(const FoundFile& copy, const FoundFile& original,
                                      std::int64_t /*unchanged*/) override {
    const std::string& text = at(copy).text;
    if (!at(original).text.starts_with(text)) return std::nullopt;
    return Copy{TextChecksum::of(text), text == at(original).text,
                uncompressed_name(copy.path) != copy.path && !at(copy).is(kOpen)};
  }
  Result<bool> is_being_written(const FoundFile& file) override { return at(file).is(kOpen); }
  Result<bool> is_settling(const FoundFile& file, const TrackedFile* /*known*/) override {
    return at(file).is(kOpen);
  }
  bool exists_elsewhere(const TrackedFile& /*file*/) override { return false; }

 private:
  [[nodiscard]] const Input& at(const FoundFile& file) const {
    return *std::ranges::find(disk_, file.path.substr(1), &Input::name);
  }

  const std::vector<Input>& disk_;
};

TrackedFile track(const Input& file) {
  using Place = TrackedFile::Place;
  using Progress = TrackedFile::Progress;
  TrackedFile out;
  out.name = out.absolute_name = out.active_path = '/' + file.active_path;
  out.path = '/' + file.name;
  out.place = file.is(kGone)                ? Place::kGone
              : out.path == out.active_path ? Place::kActivePath
                                            : Place::kRotated;
  out.scope = TrackedFile::Scope::kFollowed;
  out.version = version(file);
  out.since_ns = nanos(0);
  out.refused = file.is(kRefused);
  out.lead = TextChecksum::of(file.text);
  if (file.is(kInterrupted)) out.head = out.lead;
  if (file.is(kUnread) || file.is(kInterrupted) || out.refused) return out;
  out.progress = file.is(kLeaving) ? Progress::kLeaving : Progress::kStored;
  out.stored = out.head = out.tail = TextChecksum::of(file.text);
  out.has_records = !file.text.empty();
  out.lead = TrackedFile::lead_of(file.text);
  return out;
}

std::string describe(const Identities& identities) {
  constexpr std::array kTracked{"unobserved", "same",    "continued", "replaced",
                                "lost",       "waiting", "dropped"};
  constexpr std::array kFound{"new", "waiting", "passed"};
  constexpr std::array kReasons{
      "",          " (alike)",    " (copy)",   " (same text)", " (outgrown)",
      " (backup)", " (stranger)", " (similar)"};
  std::vector<std::string> out;
  for (const TrackedVerdict& v : identities.tracked)
    out.push_back(kTracked.at(static_cast<std::size_t>(v.kind)) +
                  (v.at != nullptr ? ' ' + v.at->path.substr(1) : ""));
  for (const FoundVerdict& v : identities.found)
    if (!v.tracked)
      out.push_back(fmt::format("{} {}{}", kFound.at(static_cast<std::size_t>(v.kind)),
                                v.file->path.substr(1),
                                kReasons.at(static_cast<std::size_t>(v.reason))));
  return fmt::format("{}", fmt::join(out, ", "));
}

void check(IdentityRules rules, const std::vector<Row>& rows) {
  rules.first_scan = true;
  rules.since_ns = rules.report_since_ns = nanos(0);
  for (const Row& row : rows) {
    std::vector<TrackedFile> files;
    std::ranges::transform(row.tracked, std::back_inserter(files), track);
    FileSnapshot snapshot;
    for (const Input& file : row.disk) {
      FoundFile& found = snapshot.found['/' + file.name] = {'/' + file.name, version(file)};
      if (file.is(kUnnamed)) continue;
      found.naming = FoundFile::Naming::kArgument;
      found.name = found.active_path = found.path;
    }
    snapshot.assign_active_paths(files);
    update_devices(files, snapshot);
    MemoryEvidence evidence(row.disk);
    const auto identities =
        decide_identities(files, ActivePathIndex(files), snapshot, rules, evidence);
    ASSERT_TRUE(identities) << row.cause;
    EXPECT_EQ(describe(*identities), row.verdicts) << row.cause;
    std::string gaps;
    for (const RotationGap& gap : find_rotation_gaps(files, ActivePathIndex(files), snapshot,
                                                     *identities, rules.atomic_files))
      gaps += gap.first_new->path.substr(1);
    EXPECT_EQ(gaps, row.gaps) << row.cause;
  }
}

const std::vector<Row> kRotations{
    {"syslogd appends", {{"log", "a\n", 1, 2}}, {{"log", "a\nb\n", 1, 3}}, "same log"},
    {"logrotate with create",
     {{"log", "a\n", 1, 2}},
     {{"log.1", "a\nb\n", 1, 3, kUnnamed}, {"log", "c\n", 4, 5}},
     "same log.1, new log"},
    {"logrotate with delaycompress, twice",
     {{"log", "a\n", 1, 2}},
     {{"log.2.gz", "a\nb\n", 6, 3, kUnnamed}, {"log.1", "c\n", 4, 5, kUnnamed}, {"log", "", 7, 7}},
     "continued log.2.gz, new log.1, new log"},
    {"logrotate with delaycompress, on a log whose daemon reopened it late",
     {{"log.1", "a\n", 1, 2, 0, "log"}, {"log", "", 3, 3}},
     {{"log.2.gz", "a\nb\n", 6, 4, kUnnamed}, {"log.1", "c\n", 3, 5, kUnnamed}, {"log", "", 7, 7}},
     "continued log.2.gz, same log.1, new log"},
    {"logrotate with delaycompress, on a log whose workers reopened it one by one",
     {{"log.1", "a\n", 1, 2, 0, "log"}, {"log", "c\n", 3, 3}},
     {{"log.2.gz", "a\nb\n", 6, 4, kUnnamed}, {"log.1", "c\nd\n", 3, 5, kUnnamed}},
     "continued log.2.gz, same log.1"},
    {"logrotate with delaycompress, twice, on a log whose daemon reopened it late",
     {{"log.2.gz", "z\n", 2, 0, 0, "log"}, {"log.1", "a\n", 1, 2, 0, "log"}, {"log", "", 3, 3}},
     {{"log.4.gz", "z\n", 2, 0, kUnnamed},
      {"log.3.gz", "a\nb\n", 6, 4, kUnnamed},
      {"log.2.gz", "c\n", 8, 5, kUnnamed}},
     "same log.4.gz, continued log.3.gz, lost, new log.2.gz"},
    {"rm has deleted a rotation, and the next begins alike",
     {{"log.2.gz", "z\n", 2, 0, 0, "log"}, {"log.1", "a\n", 1, 2, 0, "log"}, {"log", "", 3, 3}},
     {{"log.4.gz", "z\n", 2, 0, kUnnamed}, {"log.2.gz", "a\nc\n", 8, 5, kUnnamed}},
     "same log.4.gz, lost, lost, new log.2.gz (alike)"},
    {"logrotate has purged a rotation, and the next begins alike",
     {{"log.1", "a\n", 1, 2, 0, "log"}, {"log", "", 3, 3}},
     {{"log.2", "a\nc\n", 3, 5, kUnnamed}, {"log", "", 7, 7}},
     "lost, same log.2, new log"},
    {"logrotate with copytruncate has purged a rotation, and the next begins alike",
     {{"log.1", "a\n", 2, 2, 0, "log"}, {"log", "", 1, 3}},
     {{"log.2", "a\nc\n", 5, 5, kUnnamed}, {"log", "d\n", 1, 7}},
     "lost, same log, new log.2 (alike)",
     "log.2"},
    {"logrotate with copytruncate, before it truncates",
     {{"log", "a\n", 1, 2}},
     {{"log.1", "a\n", 3, 3}, {"log", "a\n", 1, 2, kOpen}},
     "same log, passed log.1 (copy)"},
    {"logrotate with copytruncate",
     {{"log", "a\n", 1, 2}},
     {{"log.1", "a\nb\n", 3, 3, kUnnamed}, {"log", "c\n", 1, 4}},
     "continued log.1, new log"},
    {"logrotate with copytruncate, on a log that repeats itself",
     {{"log", "a\n", 1, 2}},
     {{"log.1", "a\n", 3, 3, kUnnamed}, {"log", "a\na\n", 1, 4}},
     "continued log.1, new log (alike)"},
    {"logrotate with copytruncate, on a log that was empty",
     {{"log", "", 1, 2}},
     {{"log.1", "a\n", 3, 3, kUnnamed}, {"log", "b\n", 1, 4}},
     "same log, new log.1"},
    {"logrotate with compress, on a log that was empty",
     {{"log", "", 1, 2}},
     {{"log.1.gz", "a\n", 5, 3, kUnnamed}, {"log", "", 4, 4}},
     "lost, new log.1.gz, new log"},
    {"logrotate with xz",
     {{"log", "a\n", 1, 2}},
     {{"log.1.xz", "?", 5, 3, kUnnamed}, {"log", "", 4, 4}},
     "lost, passed log.1.xz (stranger), new log"},
    {"logrotate reuses the number of a purged rotation that began alike",
     {{"log.2", "a\n", 1, 2, 0, "log"}, {"log", "b\n", 3, 4}},
     {{"log.2", "a\nc\n", 5, 6, kUnnamed}, {"log", "d\n", 7, 8}},
     "lost, lost, new log.2 (alike), new log",
     "log.2"},
    {"logrotate has purged a log that was empty",
     {{"log.1", "a\n", 1, 2, 0, "log"}, {"log", "", 3, 3}},
     {{"log.1", "c\n", 5, 6, kUnnamed}, {"log", "d\n", 7, 8}},
     "lost, lost, new log.1, new log",
     "log.1"},
    {"logrotate with copytruncate has purged the copy of a log that was empty",
     {{"log.1", "a\n", 2, 2, 0, "log"}, {"log", "", 1, 3}},
     {{"log.2", "c\n", 5, 5, kUnnamed}, {"log.1", "d\n", 6, 6, kUnnamed}, {"log", "", 1, 7}},
     "lost, same log, new log.2, new log.1",
     "log.2"},
    {"logrotate with compress has kept the rotation before a log that was empty",
     {{"log.1.gz", "a\n", 2, 1, 0, "log"}, {"log", "", 3, 3}},
     {{"log.2.gz", "a\n", 2, 1, kUnnamed}, {"log.1.gz", "b\n", 6, 4, kUnnamed}, {"log", "", 5, 5}},
     "same log.2.gz, lost, new log.1.gz, new log"},
    {"cp has fetched dated rotations, the latest first",
     {},
     {{"log-20260102", "b\n", 1, 1}, {"log-20251231", "a\n", 2, 2}, {"log", "c\n", 3, 3}},
     "new log-20251231, new log-20260102, new log"},
    {"logrotate with dates that begin with the day",
     {},
     {{"log-20122025", "a\n", 1, 1}, {"log-20012026", "b\n", 2, 2}, {"log", "c\n", 3, 3}},
     "new log-20122025, new log-20012026, new log"},
    {"logrotate with olddir, between two mounts",
     {{"log", "a\n", 1, 2, kNfs}},
     {{"old/log.1", "a\nb\n", 1, 3, kRemounted | kUnnamed}, {"log", "c\n", 4, 5, kRemounted}},
     "same old/log.1, new log"},
    {"logrotate with olddir and delaycompress, on a rotation from before the job",
     {{"old/log.1", "a\n", 1, 2}, {"log", "b\n", 3, 4}},
     {{"old/log.2.gz", "a\n", 5, 2}, {"old/log.1", "b\n", 3, 4}, {"log", "", 6, 6}},
     "continued old/log.2.gz, same old/log.1, new log"},
    {"logrotate with olddir and compress, where a purged file had that name",
     {{"old/log.1.gz", "a\n", 1, 2, kGone}, {"log", "b\n", 3, 4}},
     {{"old/log.1.gz", "b\n", 6, 4}, {"log", "", 5, 5}},
     "lost, continued old/log.1.gz, new log"},
    {"logrotate with olddir and copytruncate, before it truncates",
     {{"log", "a\n", 1, 2}},
     {{"old/log.1", "a\n", 3, 3}, {"log", "a\n", 1, 2, kOpen}},
     "same log, passed old/log.1 (copy)"},
    {"logrotate with dateext, twice within a clock tick",
     {{"log", "a\n", 1, 2}},
     {{"log-20260101", "a\n", 1, 2}, {"log-20260102", "b\n", 3, 5}, {"log-20260103", "c\n", 4, 5}},
     "same log-20260101, new log-20260102, new log-20260103"},
    {"gzip is compressing a rotation",
     {{"log.1", "a\nb\n", 1, 2, 0, "log"}},
     {{"log.1", "a\nb\n", 1, 2, kUnnamed}, {"log.1.gz", "a\n", 3, 3, kUnnamed | kOpen}},
     "same log.1, passed log.1.gz (copy)"},
    {"a script is compressing a rotation into the next number",
     {{"log.1", "a\nb\n", 1, 2, 0, "log"}},
     {{"log.1", "a\nb\n", 1, 2, kUnnamed}, {"log.2.gz", "a\n", 3, 3, kUnnamed | kOpen}},
     "same log.1, passed log.2.gz (copy)"},
    {"gzip has compressed a later rotation with the same text",
     {{"log.2", "a\n", 1, 2, 0, "log"}},
     {{"log.2", "a\n", 1, 2, kUnnamed}, {"log.1.gz", "a\n", 4, 3, kUnnamed}},
     "same log.2, new log.1.gz"},
    {"Logback has compressed its temporary file",
     {{"a.1.log77.tmp", "a\n", 1, 2, 0, "a.log"}},
     {{"a.1.log.gz", "a\n", 4, 4, kUnnamed}, {"a.log", "", 3, 3}},
     "continued a.1.log.gz, new a.log"},
};

const std::vector<Row> kArchives{
    {"Log4j is archiving a log after a kill",
     {{"a.log", "a\n", 1, 2, kInterrupted}},
     {{"a-1.log", "a\nb\n", 1, 3}, {"a-1.log.gz", "a\n", 5, 5, kOpen}, {"a.log", "", 4, 4}},
     "same a-1.log, passed a-1.log.gz, new a.log"},
    {"Log4j has archived a log after a kill",
     {{"a.log", "a\n", 1, 2, kInterrupted}},
     {{"a-1.log.gz", "a\nb\n", 5, 5}, {"a.log", "", 4, 4}},
     "continued a-1.log.gz, new a.log"},
};

const std::vector<Row> kUploads{
    {"mount gives a share another device number",
     {{"f", "a\n", 1, 2, kNfs}},
     {{"f", "a\nb\n", 1, 3, kRemounted}},
     "same f"},
    {"mount brings a share back under another number",
     {{"f", "a\n", 1, 2, kNfs | kGone}},
     {{"f", "a\n", 1, 2, kRemounted}},
     "same f"},
    {"mount swaps the numbers of two shares that use the same inode",
     {{"x/f", "a\n", 1, 2, kNfs}, {"y/f", "b\n", 1, 2, kRemounted}},
     {{"x/f", "a\n", 1, 2, kRemounted}, {"y/f", "b\n", 1, 2, kNfs}},
     "same x/f, same y/f"},
    {"rsync gives other text the inode, size and time of a purged file",
     {{"f", "a\n", 1, 2, kNfs | kGone}},
     {{"f", "b\n", 1, 2, kNfs}},
     "lost, new f"},
    {"vim saves a file",
     {{"f", "a\n", 1, 2}},
     {{"f~", "a\n", 1, 2}, {"f", "a\nb\n", 3, 3}},
     "continued f, passed f~ (backup)"},
    {"scp is overwriting a file",
     {{"f", "a\nb\n", 1, 2}},
     {{"f", "a\n", 1, 3, kOpen}},
     "replaced, waiting f"},
    {"cron purges an export, and the next begins alike",
     {{"mon", "a\n", 1, 2}},
     {{"tue", "a\nb\n", 3, 4}},
     "lost, new tue (alike)"},
    {"an FTP server deletes a broken upload, and receives it again",
     {{"f", "a\n", 1, 2}},
     {{"f", "a\nb\n", 3, 4}},
     "continued f"},
    {"sftp uploads an archive that has only the start of another file",
     {{"f", "a\nb\n", 1, 2}},
     {{"f", "a\nb\n", 1, 2}, {"f.zst", "a\n", 3, 4}},
     "same f, new f.zst (alike)"},
    {"sftp uploads an archive that has the text of another file",
     {{"f", "a\n", 1, 2}},
     {{"f", "a\n", 1, 2}, {"f.zst", "a\n", 3, 4}},
     "same f, passed f.zst (same text)"},
    {"sftp uploads an archive while --after is removing the same text",
     {{".spool-done.f", "a\n", 1, 2, kLeaving, "f"}},
     {{".spool-done.f", "a\n", 1, 2, kUnnamed}, {"f.zst", "a\n", 3, 4}},
     "same .spool-done.f, new f.zst"},
};

const std::vector<Row> kDeliveries{
    {"scp has broken off under a temporary name",
     {},
     {{"f.4711", "a\n", 1, 2, kUnnamed}, {"f", "a\nb\n", 3, 4}},
     "passed f.4711 (similar), new f"},
    {"scp has broken off while it sent a longer edition",
     {{"f", "a\n", 1, 2}},
     {{"f.4711", "a\nb", 3, 4, kUnnamed}, {"f", "a\nb\n", 5, 6}},
     "continued f, passed f.4711 (similar)"},
    {"cp delivers a dated export that has grown",
     {{"f.csv", "a\n", 1, 2}},
     {{"f-20260102.csv", "a\nb\n", 3, 4, kUnnamed}, {"f.csv", "a\nb\n", 1, 5}},
     "same f.csv, passed f-20260102.csv (similar)"},
    {"cp overwrites an unread delivery, and later adds a numbered file that begins alike",
     {{"f", "a\n", 1, 2, kUnread}},
     {{"f.1", "a\nb\n", 4, 4, kUnnamed}, {"f", "c\nd\n", 1, 3}},
     "same f, passed f.1 (similar)"},
    {"gunzip -k has left an earlier delivery",
     {},
     {{"f.gz", "a\n", 1, 2, kUnnamed}, {"f", "b\n", 3, 4}},
     "passed f.gz (similar), new f"},
    {"wget numbers a second download",
     {{"f", "a\n", 1, 2}},
     {{"f", "a\n", 1, 2}, {"f.1", "a\n", 3, 4}},
     "same f, new f.1 (alike)"},
    {"wget numbers a third download",
     {{"f", "a\n", 1, 2}, {"f.1", "a\n", 3, 4, 0, "f"}},
     {{"f", "a\n", 1, 2}, {"f.1", "a\n", 3, 4}, {"f.2", "a\n", 5, 6}},
     "same f, same f.1, new f.2 (alike)"},
    {"sftp reuses the name of a purged delivery",
     {{"f", "a\n", 1, 2, kGone}},
     {{"f", "a\nb\n", 3, 4}},
     "lost, new f"},
    {"mount brings a delivery back", {{"f", "a\n", 1, 2, kGone}}, {{"f", "a\n", 1, 2}}, "same f"},
    {"sftp reuses the name and the inode of a purged delivery",
     {{"f", "a\n", 1, 2, kNfs | kGone}},
     {{"f", "a\nb\n", 1, 4, kRemounted}},
     "lost, new f"},
    {"mv sets a refused delivery aside",
     {{"f", "a\n", 1, 2, kRefused}},
     {{"f.20260131", "a\n", 1, 2, kUnnamed}, {"f.4711", "b\n", 3, 4, kUnnamed}},
     "same f.20260131, passed f.4711 (similar)"},
    {"logrotate compresses a log that its daemon had open",
     {{"log", "a\n", 1, 2, kUnread}},
     {{"log.1.gz", "a\nb\n", 5, 3, kUnnamed}, {"log", "", 4, 4, kOpen}},
     "dropped, new log.1.gz, new log"},
    {"logrotate truncates a log that its daemon has open",
     {{"log", "a\n", 1, 2, kUnread}},
     {{"log-20260131", "a\nb\n", 3, 3, kUnnamed}, {"log", "c\nd\n", 1, 4, kOpen}},
     "same log, new log-20260131"},
    {"logrotate truncates a log whose daemon then repeats its banner",
     {{"log", "", 1, 2, kUnread}},
     {{"log-20260131", "a\n", 3, 3, kUnnamed}, {"log", "a\nb\n", 1, 4, kOpen}},
     "same log, new log-20260131 (alike)"},
};

TEST(FileIdentity, Deliveries) {
  check({.atomic_files = true}, kDeliveries);
}

TEST(FileIdentity, Rotations) {
  check({}, kRotations);
  check({.atomic_files = true}, kRotations);
}

TEST(FileIdentity, Archives) {
  check({}, kArchives);
}

TEST(FileIdentity, Uploads) {
  check({}, kUploads);
  check({.atomic_files = true}, kUploads);
}

TEST(FileIdentity, ARemountGivesAReusedInodeOnlyToItsLatestFile) {
  const Input purged{"mon", "a\n", 1, 2, kNfs | kGone};
  const Input latest{"tue", "b\n", 1, 3, kNfs};
  std::vector<TrackedFile> files{track(purged), track(latest)};
  FileSnapshot snapshot;
  snapshot.found["/tue"] = {"/tue", version({"tue", "b\n", 1, 3, kRemounted})};
  snapshot.found["/wed"] = {"/wed", version({"wed", "c\n", 4, 5, kRemounted})};
  update_devices(files, snapshot);
  EXPECT_EQ(files[0].version.id, version(purged).id);
  EXPECT_EQ(files[1].version.id, snapshot.found["/tue"].version.id);
}

TEST(FileIdentity, ReadsDatesThatBeginWithTheYear) {
  for (const char* path :
       {"/a.log-2026013114", "/old/a.log.2026-01-31_14.gz", "/a-2026-01-31T14.3.log"})
    EXPECT_EQ(rotation_date(path, "/a.log"), (RotationDate{2026, 1, 31, 14})) << path;
  for (const char* path :
       {"/a.log", "/a.log.2026", "/a.log.200112", "/a.log-20-01-2026", "/b-20260131"})
    EXPECT_FALSE(rotation_date(path, "/a.log")) << path;
}

TEST(FileIdentity, ComparesTimes) {
  EXPECT_EQ(compare_times(nanos(1), nanos(1) + 1), TimeOrder::kBefore);
  EXPECT_EQ(compare_times(nanos(1), nanos(1) + 1, TimePrecision::kCopied), TimeOrder::kSame);
  EXPECT_EQ(compare_times(nanos(1) + 1, nanos(1), TimePrecision::kCopied), TimeOrder::kAfter);
  EXPECT_EQ(compare_times(birth_of(FileVersion()), nanos(1)), TimeOrder::kUnknown);
}

}  // namespace
}  // namespace spool::identity_table
