#include "backend/directory/receipts.h"

#include <fmt/format.h>

#include "backend/receipt_key.h"
#include "backend/transactional_id.h"
#include "base/text_file.h"
#include "log/cluster_member.h"

namespace spool {
namespace {

/// No line crosses a sector, so a power cut leaves each one old or new.
constexpr std::size_t kReceiptBytes = 32;
constexpr std::size_t kReceiptsReadBytes = std::size_t{32} << 10;
constexpr std::string_view kReceiptsHeader = "spool receipts 1               \n";
static_assert(kReceiptsHeader.size() == kReceiptBytes);
constexpr std::uint64_t kReceiptMax = 999'999'999'999'999'999;

/// It grows with every record that the job stores in the topic, and with no other.
std::uint64_t sum_of_last_offsets(const TargetProgress& checkpoint, const std::string& topic) {
  std::uint64_t sum = 0;
  for (auto end = checkpoint.ends.lower_bound({topic, PartitionId(0)});
       end != checkpoint.ends.end() && end->first.topic == topic; ++end)
    if (const auto& last = end->second.last)
      sum = std::min(sum + static_cast<std::uint64_t>(last->offset.value()) + 1, kReceiptMax);
  return sum;
}

std::string written_fact(std::string_view line_start) {
  return fmt::format("receipt:{}", take_field(line_start));
}

/// Empty if the file cannot be read.
std::string read_receipts(File& file, std::int64_t at, std::size_t bytes) {
  std::string out(bytes, '\0');
  out.resize(
      file.read_at({reinterpret_cast<MutableBytes::pointer>(out.data()), bytes}, at).value_or(0));
  out.resize(out.size() - out.size() % kReceiptBytes);
  return out;
}

}  // namespace

Receipts::Receipts(const LogEnv& env, ResumeFile& file)
    : env_(env),
      resume_(file),
      path_(join_path(env.root, kReceiptsFile)),
      job_(directory_job(file.state())) {}

/// Sets Line::at, which a restore may have changed.
std::optional<std::uint64_t> Receipts::find(File& file, Line& line) {
  std::string found = line.at ? read_receipts(file, *line.at, kReceiptBytes) : "";
  if (!found.starts_with(line.key)) line.at.reset();
  for (std::int64_t at = 0; !line.at;) {
    const std::string piece = read_receipts(file, at, kReceiptsReadBytes);
    if (piece.empty()) return std::nullopt;
    for (std::size_t i = 0; i < piece.size() && !line.at; i += kReceiptBytes) {
      if (piece.compare(i, line.key.size(), line.key) != 0) continue;
      found = piece.substr(i, kReceiptBytes);
      line.at = at + static_cast<std::int64_t>(i);
    }
    at += std::ssize(piece);
  }
  std::string_view rest = std::string_view(found).substr(line.key.size());
  std::uint64_t value = 0;
  return number(next_line(rest), value) ? std::optional(value) : std::nullopt;
}

Receipt Receipts::compare(Line& line, std::uint64_t expected) const {
  const auto file = env_.fs.open(path_, OpenMode::kRead, 0);
  const auto value = file ? find(**file, line) : std::nullopt;
  if (value >= expected) return Receipt::kCurrent;
  // The job may have run on another node, and a restored node gets the records of the others.
  return value && !is_cluster_node(env_) ? Receipt::kEarlier : Receipt::kNone;
}

Receipt Receipts::open(const std::string& topic, const TargetProgress& saved) {
  if (!resume_.options.is_users) return Receipt::kNone;  // temporary jobs would fill the file
  const std::lock_guard guard(mutex_);
  Line& line = lines_[topic];
  line.key = receipt_key(resume_, job_, topic) + ' ';
  const Receipt found = compare(line, sum_of_last_offsets(saved, topic));
  if (line.at || !resume_.remembers(written_fact(line.key)) || is_cluster_node(env_)) return found;
  // The directory is from before the job's first receipt, unless a backup has left that out.
  const auto file = env_.fs.open(path_, OpenMode::kRead, 0);
  return (file || file.error().code == Errc::kNotFound) &&
                 UnseenRestores(resume_, read_restores(env_, topic)).empty()
             ? Receipt::kEarlier
             : Receipt::kNone;
}

Receipt Receipts::recheck(const std::string& topic) {
  const std::lock_guard guard(mutex_);
  const auto line = lines_.find(topic);
  if (line == lines_.end() || !line->second.written) return Receipt::kCurrent;
  return compare(line->second, *line->second.written);
}

Receipts::Reached Receipts::of(const TargetProgress& checkpoint) {
  const std::lock_guard guard(mutex_);
  Reached out;
  for (const auto& [topic, line] : lines_)
    out[topic] = sum_of_last_offsets(checkpoint, topic);
  return out;
}

Result<void> Receipts::store(const Reached& reached) {
  std::unique_lock guard(mutex_);
  std::unique_ptr<File> file;
  bool changed = false;
  bool created = false;
  for (const auto& [topic, value] : reached) {
    Line& line = lines_.at(topic);
    if (line.written == value) continue;
    line.key = receipt_key(resume_, job_, topic) + ' ';
    if (!file) {
      TRY_ASSIGN(file, env_.fs.open(path_, OpenMode::kCreate, env_.file_mode));
    }
    if (find(*file, line) != value) {
      const std::string text = fmt::format("{}{:018}\n", line.key, value);
      if (line.at) {
        TRY(file->write_at(as_bytes(text), *line.at));
      } else {
        TRY(file->lock(LockKind::kExclusive, 0, 0));
        TRY_ASSIGN(const FileStat now, file->stat());
        const std::int64_t end = now.size - now.size % std::ssize(text);
        created = created || end == 0;
        TRY(file->write_at(as_bytes(std::string(end == 0 ? kReceiptsHeader : "") + text), end));
        TRY(file->unlock(0, 0));
      }
      changed = true;
    }
    line.written = value;
    resume_.remember(written_fact(line.key));
  }
  guard.unlock();
  if (changed) TRY(file->sync());
  return created ? env_.fs.sync_dir(env_.root) : Result<void>();
}

void Receipts::write(const Reached& reached) {
  const auto stored = store(reached);
  const std::lock_guard guard(mutex_);
  if (stored) return;
  for (auto& [topic, line] : lines_) {
    if (line.at || line.written) retire_receipt(resume_, job_, topic);
    line = {};
  }
  if (!std::exchange(warned_, true))
    resume_.reporter().warning("a later run may suspect a restore: " + stored.error().message());
}

}  // namespace spool
