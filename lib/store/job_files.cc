#include "store/job_files.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/encoding.h"
#include "base/text_file.h"
#include "io/atomic_file.h"
#include "log/deletion/remove_segments.h"

namespace spool {
namespace {

constexpr std::string_view kJobFileStart = "spool.job-";
constexpr std::size_t kResultsPieceBytes = std::size_t{256} << 10;

bool parse_job_line(std::string_view line, JobFile& out) {
  const std::string_view word = take_field(line);
  if (word == "path") return decode_hex(line, out.resume_path);
  if (word == "commits") return number(line, out.commits);
  std::int64_t value = 0;
  if (word == "taken" && number(line, value)) {
    out.taken = TimestampMs(value);
    return true;
  }
  const std::string topic(take_field(line));
  if (word == "target") {
    const auto id = Uuid::parse(line);
    out.targets[topic] = id ? std::optional(*id) : std::nullopt;
    return id || line == "-";
  }
  std::int32_t partition = 0;
  if (word != "end" || !number(take_field(line), partition) || !number(line, value)) return false;
  out.ends[topic][PartitionId(partition)] = Offset(value);
  return true;
}

}  // namespace

std::string JobFile::header() const {
  std::string out = "spool job 1\npath ";
  append_hex(resume_path, out);
  out += '\n';
  for (const auto& [topic, id] : targets)
    out += fmt::format("target {} {}\n", topic, id ? id->text() : "-");
  if (taken) out += fmt::format("taken {}\ncommits {}\n", taken->value(), commits);
  for (const auto& [topic, partitions] : ends)
    for (const auto& [partition, end] : partitions)
      out += fmt::format("end {} {} {}\n", topic, partition.value(), end.value());
  return with_checksum(std::move(out));
}

bool JobFile::is_namesake_of(const JobFile& other) const {
  return resume_path == other.resume_path && std::ranges::any_of(targets, [&](const auto& t) {
           return other.targets.contains(t.first);
         });
}

Result<JobFile> JobFile::parse(std::string_view text, const std::string& path) {
  std::string_view rest = text;
  for (bool in_header = true; in_header && !rest.empty();)
    in_header = !next_line(rest).starts_with("xxh3 ");
  text.remove_suffix(rest.size());
  TRY_ASSIGN(std::string_view body, version_1_body(text, "job", path));
  JobFile out;
  for (int line = 2; !body.empty(); ++line)
    if (!parse_job_line(next_line(body), out))
      return fail(Errc::kCorrupt, fmt::format("'{}' is malformed in line {}", path, line));
  out.checkpoint = rest;
  return out;
}

Result<JobFile> JobFile::read(Fs& fs, const std::string& path) {
  TRY_ASSIGN(const std::string text, read_file(fs, path));
  return parse(text, path);
}

std::string JobFileName::text() const {
  return fmt::format("{}{:016x}{}", kJobFileStart, job, is_offer ? kOfferSuffix : "");
}

std::optional<JobFileName> JobFileName::parse(std::string_view name) {
  if (!is_job_file(name)) return std::nullopt;
  JobFileName out{.is_offer = name.ends_with(kOfferSuffix)};
  (void)std::from_chars(name.data() + kJobFileStart.size(), name.data() + name.size(), out.job, 16);
  return out.text() == name ? std::optional(out) : std::nullopt;
}

bool is_job_file(std::string_view name) {
  return name.starts_with(kJobFileStart);
}

Result<std::vector<JobFileName>> list_job_files(const LogEnv& env) {
  TRY_ASSIGN(const auto entries, env.fs.list(env.root));
  std::vector<JobFileName> out;
  for (const DirEntry& entry : entries)
    if (const auto name = JobFileName::parse(entry.name); name && !entry.is_link)
      out.push_back(*name);
  std::ranges::sort(out, {}, [](const JobFileName& n) { return std::pair(n.job, n.is_offer); });
  return out;
}

Result<std::vector<std::pair<JobFileName, JobFile>>> read_job_files(const LogEnv& env) {
  TRY_ASSIGN(const auto names, list_job_files(env));
  std::vector<std::pair<JobFileName, JobFile>> out;
  for (const JobFileName& name : names)
    if (auto file = JobFile::read(env.fs, name.path(env))) out.emplace_back(name, std::move(*file));
  return out;
}

Result<void> remove_job_file(const LogEnv& env, const JobFileName& name) {
  TRY(unlink_if_there(env.fs, name.path(env)));
  if (name.is_offer) TRY(env.fs.sync_dir(env.root));
  return unlink_if_there(env.fs, name.path(env) + kResultsSuffix);
}

Result<void> remove_job_files_if(
    const LogEnv& env, const std::function<bool(const JobFileName&, const JobFile&)>& unwanted) {
  TRY_ASSIGN(const auto files, read_job_files(env));
  Result<void> outcome;
  for (const auto& [name, file] : files) {
    if (!unwanted(name, file)) continue;
    const auto removed = remove_job_file(env, name);
    if (outcome) outcome = removed;
  }
  return outcome;
}

Result<std::unique_ptr<File>> copy_results(File& from, Fs& fs, const std::string& path,
                                           std::uint32_t mode) {
  const std::string temp = path + ".tmp";
  TRY(unlink_if_there(fs, temp));  // a kill may have left a link there
  TRY_ASSIGN(auto copy, fs.open(temp, OpenMode::kReplace, mode));
  const auto copied = [&]() -> Result<void> {
    std::vector<std::byte> piece(kResultsPieceBytes);
    for (std::int64_t at = 0;; at += std::ssize(piece)) {
      TRY_ASSIGN(const std::size_t got, from.read_at(piece, at));
      TRY(copy->write_at(Bytes(piece).first(got), at));
      if (got < piece.size()) return fs.rename(temp, path);
    }
  }();
  if (copied) return copy;
  (void)fs.unlink(temp);
  return fail(copied.error());
}

}  // namespace spool
