#include "engine/stages/results/finished_job_file.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "backend/undo_point.h"
#include "base/crc32c.h"
#include "base/text_file.h"

namespace spool {
namespace {

constexpr std::uint32_t kKeptMode = 0600;
constexpr std::size_t kEntryLineMax = 96;
/// A smaller file is not worth rewriting.
constexpr std::int64_t kRewrittenBytesMin = std::int64_t{1} << 20;

std::string entry_text(const FinishedJobFile::Job& job, std::string_view output) {
  const std::string body = fmt::format("{} {} {} {}\n{}", job.first.value(), job.next.value(),
                                       job.checksum, output.size(), output);
  return fmt::format("{:08x} {}", crc32c(as_bytes(body)), body);
}

std::string commit_text(Offset next) {
  return entry_text({next, next}, {});
}

/// Reads so many bytes. The result is shorter at the end of the file, and empty after an error.
std::string text_at(File& file, std::int64_t at, std::size_t bytes) {
  std::string out(bytes, '\0');
  out.resize(file.read_at(std::as_writable_bytes(std::span(out)), at).value_or(0));
  return out;
}

}  // namespace

FinishedJobFile::FinishedJobFile(Fs& fs, std::string path, std::uint64_t recipe, Offset committed)
    : fs_(fs),
      path_(std::move(path)),
      head_(fmt::format("spool kept 1\n{:016x}\n", recipe)),
      committed_(committed) {}

std::optional<FinishedJobFile::Entry> FinishedJobFile::read(File& file, std::int64_t at,
                                                            std::string& output) {
  const std::string start = text_at(file, at, kEntryLineMax);
  const std::string_view line = std::string_view(start).substr(0, start.find('\n') + 1);
  std::string_view rest = line;
  std::int64_t first = 0;
  std::int64_t next = 0;
  std::uint64_t checksum = 0;
  std::size_t bytes = 0;
  (void)take_field(rest);  // The CRC is checked below.
  const bool is_well_formed = number(take_field(rest), first) && number(take_field(rest), next) &&
                              number(take_field(rest), checksum) &&
                              number(take_field(rest, '\n'), bytes);
  if (!is_well_formed || bytes > kOutputBytesMax) return std::nullopt;
  output = text_at(file, at + std::ssize(line), bytes);
  const Job job{Offset(first), Offset(next), checksum};
  if (!entry_text(job, output).starts_with(line)) return std::nullopt;
  return Entry{job, at, std::ssize(line) + std::ssize(output), true};
}

std::size_t FinishedJobFile::inherit(const std::string& from) {
  const auto file = fs_.open(from, OpenMode::kRead, 0);
  std::string output;
  if (file && text_at(**file, 0, head_.size()) == head_)
    for (auto at = std::ssize(head_); const auto entry = read(**file, at, output);
         at += entry->bytes) {
      const Job& job = entry->job;
      // The group was moved back, and its token with it, as by a restore.
      if (job.first == job.next && job.next > committed_) {
        entries_.clear();
        break;
      }
      if (job.first >= committed_ && job.first < job.next) entries_[job.first] = *entry;
    }
  rewrite(from);
  if (!entries_.empty()) inherited_end_ = entries_.rbegin()->second.job.next;
  return entries_.size();
}

std::int64_t FinishedJobFile::jobs_in(const std::string& other, Offset from) const {
  const auto file = fs_.open(other, OpenMode::kRead, 0);
  if (!file) return 0;
  std::set<Offset> firsts;
  std::string output;
  for (auto at = std::ssize(head_); const auto entry = read(**file, at, output);
       at += entry->bytes) {
    const Job& job = entry->job;
    if (job.first == job.next) from = std::max(from, job.next);
    if (job.first < job.next) firsts.insert(job.first);
  }
  return std::distance(firsts.lower_bound(from), firsts.end());
}

bool FinishedJobFile::separates(Offset previous, Offset offset) const {
  const auto after = entries_.upper_bound(previous);
  return has(offset) ||
         (after != entries_.begin() && std::prev(after)->second.job.next == previous + 1);
}

Result<void> FinishedJobFile::copy_entries(const std::string& from, const std::string& to) {
  TRY_ASSIGN(const auto source, fs_.open(from, OpenMode::kRead, 0));
  TRY_ASSIGN(const auto target, fs_.open(to, OpenMode::kReplace, kKeptMode));
  const std::string start = head_ + commit_text(committed_);
  TRY(target->write_at(as_bytes(start), 0));
  size_ = std::ssize(start);
  for (auto& [first, entry] : entries_) {
    const std::string text = text_at(*source, entry.at, static_cast<std::size_t>(entry.bytes));
    TRY(target->write_at(as_bytes(text), size_));
    entry.at = std::exchange(size_, size_ + entry.bytes);
  }
  live_bytes_ = size_ - std::ssize(start);
  return {};
}

/// Replaces the file by one that has only `entries_`, which are read from `from`.
void FinishedJobFile::rewrite(const std::string& from) {
  if (entries_.empty()) return clear();
  const std::string temporary = path_ + ".new";
  if (copy_entries(from, temporary) && fs_.rename(temporary, path_)) return;
  (void)fs_.unlink(temporary);
  clear();
}

/// After a failure, the next text overwrites the torn one.
Result<void> FinishedJobFile::append(std::string_view text) {
  if (size_ == 0) TRY(make_private_dirs(fs_, parent_path(path_)));
  TRY_ASSIGN(const auto file,
             fs_.open(path_, size_ == 0 ? OpenMode::kReplace : OpenMode::kReadWrite, kKeptMode));
  TRY(file->write_at(as_bytes(text), size_));
  size_ += std::ssize(text);
  return {};
}

bool FinishedJobFile::add(const Job& job, std::string_view output) {
  if (output.size() > kOutputBytesMax) return false;
  const std::string text = entry_text(job, output);
  if ((size_ == 0 && !append(head_ + commit_text(committed_))) || !append(text)) return false;
  entries_[job.first] = {job, size_ - std::ssize(text), std::ssize(text)};
  live_bytes_ += std::ssize(text);
  return true;
}

std::optional<std::string> FinishedJobFile::reuse(const Job& job) {
  const auto after = entries_.lower_bound(job.next);
  if (after == entries_.begin()) return std::nullopt;
  Entry& entry = std::prev(after)->second;
  if (entry.job.next <= job.first || !entry.is_inherited) return std::nullopt;
  const auto file = fs_.open(path_, OpenMode::kRead, 0);
  if (std::string output; entry.job == job && file && read(**file, entry.at, output)) {
    entry.is_inherited = false;
    return output;
  }
  std::erase_if(entries_, [&](const auto& e) {
    return e.second.is_inherited && e.second.job.next > job.first;
  });
  inherited_end_ = job.first;
  rewrite(path_);
  return std::nullopt;
}

void FinishedJobFile::on_commit(Offset next) {
  if (next <= committed_) return;
  committed_ = next;
  for (; !entries_.empty() && entries_.begin()->first < next; entries_.erase(entries_.begin()))
    live_bytes_ -= entries_.begin()->second.bytes;
  if (size_ > kRewrittenBytesMin && size_ >= 2 * live_bytes_) return rewrite(path_);
  if (size_ > 0) (void)append(commit_text(next));
}

void FinishedJobFile::clear() {
  for (const auto& [first, entry] : entries_)
    if (!entry.is_inherited) lost_end_ = std::max(lost_end_, entry.job.next);
  entries_.clear();
  size_ = live_bytes_ = 0;
  (void)fs_.unlink(path_);
}

void FinishedJobFile::close() {
  if (entries_.empty()) return clear();
  if (const auto file = fs_.open(path_, OpenMode::kReadWrite, 0); file && (*file)->sync())
    (void)fs_.sync_dir(parent_path(path_));
}

}  // namespace spool
