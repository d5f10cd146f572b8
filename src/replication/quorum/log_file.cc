#include "replication/quorum/log_file.h"

#include <algorithm>
#include <array>
#include <limits>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "base/crc32c.h"

namespace spool::quorum {

namespace {

constexpr std::uint32_t kVersion = 1;
constexpr std::uint32_t kMode = 0600;
constexpr const char* kName = "spool.quorum-log";

struct Parsed {
  std::uint64_t index = 0;
  std::int64_t on_disk = 0;
  std::size_t size = 0;  ///< with its head
  LogEntry entry;
};

/// The entry at the front; nothing when there is no whole one.
std::optional<Parsed> parse(Bytes bytes) {
  if (bytes.size() < LogFile::kEntryHeadBytes) return std::nullopt;
  const std::size_t data = load_be<std::uint32_t>(bytes.data() + 4);
  if (data > bytes.size() - LogFile::kEntryHeadBytes) return std::nullopt;
  const std::size_t size = LogFile::kEntryHeadBytes + data;
  if (load_be<std::uint32_t>(bytes.data()) != crc32c(bytes.subspan(4, size - 4)))
    return std::nullopt;
  Parsed out;
  out.size = size;
  out.index = load_be<std::uint64_t>(bytes.data() + 8);
  out.entry.term = load_be<std::uint64_t>(bytes.data() + 16);
  out.on_disk = load_be<std::int64_t>(bytes.data() + 24);
  out.entry.type = std::to_integer<std::uint8_t>(bytes[32]);
  out.entry.data = as_text(bytes.subspan(LogFile::kEntryHeadBytes, data));
  return out;
}

bool all_zero(Bytes bytes) {
  return std::all_of(bytes.begin(), bytes.end(), [](std::byte b) { return b == std::byte{0}; });
}

}  // namespace

Result<std::unique_ptr<LogFile>> LogFile::create(Fs& fs, const std::string& dir,
                                                 std::uint64_t index, std::uint64_t term,
                                                 Durability durability) {
  std::unique_ptr<LogFile> log(new LogFile(fs, join_path(dir, kName)));
  TRY(log->replace(index, term, {}, durability));
  return log;
}

Result<std::unique_ptr<LogFile>> LogFile::open(Fs& fs, const std::string& dir, std::uint64_t index,
                                               std::uint64_t term, const OnEntry& on_entry) {
  std::unique_ptr<LogFile> log(new LogFile(fs, join_path(dir, kName)));
  auto content = read_file(fs, log->path_, std::numeric_limits<std::uint32_t>::max());
  if (!content && content.error().code == Errc::kNotFound) return log->damage("is missing");
  if (!content) return fail(std::move(content).error());
  const Bytes bytes = as_bytes(*content);
  TRY(log->load(bytes));
  if (log->before_ > index)
    return log->damage(
        fmt::format("starts after entry {}, but the snapshot ends at {}", log->before_, index));
  if (log->next() <= index || log->term_of(index) != term) return create(fs, dir, index, term);
  TRY_ASSIGN(log->file_, fs.open(log->path_, OpenMode::kReadWrite, kMode));
  log->room_ = static_cast<std::int64_t>(bytes.size());
  if (!all_zero(bytes.subspan(static_cast<std::size_t>(log->end_)))) {
    TRY(log->file_->truncate(log->end_));
    log->room_ = log->end_;
  }
  // What is relied on from now on may be in the page cache only, left by a process that was killed;
  // so may the name of the snapshot.
  TRY(log->file_->sync());
  TRY(fs.sync_dir(dir));
  for (std::size_t i = 0; i < log->places_.size(); ++i) {
    const auto parsed = parse(bytes.subspan(static_cast<std::size_t>(log->places_[i].at)));
    CHECK(parsed);
    on_entry(log->first() + i, parsed->entry);
  }
  return log;
}

Unexpected LogFile::damage(const std::string& what) const {
  return fail(Errc::kCorrupt, fmt::format("'{}' {}", path_, what),
              {"remove all spool.quorum* files there and restart this node to rejoin the cluster"});
}

Result<void> LogFile::load(Bytes content) {
  if (content.size() < kHeadBytes ||
      load_be<std::uint32_t>(content.data()) != crc32c(content.subspan(4, kHeadBytes - 4)))
    return damage("has a damaged header");
  if (load_be<std::uint32_t>(content.data() + 4) != kVersion)
    return fail(Errc::kUnsupported, "'" + path_ + "' was written by a newer version");
  before_ = load_be<std::uint64_t>(content.data() + 8);
  before_term_ = load_be<std::uint64_t>(content.data() + 16);
  std::size_t at = kHeadBytes;
  while (const auto parsed = parse(content.subspan(at))) {
    if (parsed->index < first() || parsed->index > next() ||
        parsed->entry.term < term_of(parsed->index - 1))
      break;
    truncate(parsed->index);
    places_.push_back({static_cast<std::int64_t>(at), parsed->entry.term});
    at += parsed->size;
  }
  end_ = static_cast<std::int64_t>(at);
  return check_tail(content.subspan(at));
}

/// Whether what is behind the last entry may be cut.
Result<void> LogFile::check_tail(Bytes tail) const {
  if (all_zero(tail)) return {};
  for (std::size_t at = 1; at + kEntryHeadBytes <= tail.size(); ++at) {
    // Nearly no place passes this, so that the checksum is rarely asked.
    if (load_be<std::uint64_t>(tail.data() + at + 8) > next() + tail.size()) continue;
    const auto parsed = parse(tail.subspan(at));
    if (parsed && parsed->on_disk > end_)
      return damage(fmt::format(
          "is damaged at byte {}: the entry there is corrupt, but entry {} after it is intact",
          end_, parsed->index));
  }
  return {};
}

std::uint64_t LogFile::term_of(std::uint64_t index) const {
  return index == before_ ? before_term_ : places_[index - first()].term;
}

Result<void> LogFile::replace(std::uint64_t before, std::uint64_t term, Bytes entries,
                              Durability durability) {
  std::string content(kHeadBytes, '\0');
  auto* head = reinterpret_cast<std::byte*>(content.data());
  store_be(head + 4, kVersion);
  store_be(head + 8, before);
  store_be(head + 16, term);
  store_be(head, crc32c(as_bytes(content).subspan(4)));
  content += as_text(entries);
  TRY(replace_file(fs_, path_, content, kMode, Durability::kSynced));
  file_.reset();
  if (durability == Durability::kNamed) TRY(fs_.sync_dir(parent_path(path_)));
  TRY_ASSIGN(file_, fs_.open(path_, OpenMode::kReadWrite, kMode));
  before_ = before;
  before_term_ = term;
  end_ = room_ = static_cast<std::int64_t>(content.size());
  return {};
}

void LogFile::append(const LogEntry& entry) {
  std::array<std::byte, kEntryHeadBytes> head{};
  store_be(head.data() + 4, static_cast<std::uint32_t>(entry.data.size()));
  store_be(head.data() + 8, next());
  store_be(head.data() + 16, entry.term);
  store_be(head.data() + 24, end_);
  head[32] = static_cast<std::byte>(entry.type);
  store_be(head.data(), crc32c_extend(crc32c(Bytes(head).subspan(4)), as_bytes(entry.data)));
  places_.push_back({end_ + static_cast<std::int64_t>(pending_.size()), entry.term});
  pending_.append(head);
  pending_.append(as_bytes(entry.data));
}

Result<void> LogFile::flush() {
  if (pending_.empty()) return {};
  const std::int64_t end = end_ + static_cast<std::int64_t>(pending_.size());
  TRY(file_->write_at(pending_.bytes(), end_));
  TRY(make_room(end));
  TRY(file_->sync());
  end_ = end;
  pending_.clear();
  return {};
}

Result<void> LogFile::make_room(std::int64_t end) {
  room_ = std::max(room_, end);
  if (room_ - end >= kRoomBytes / 2) return {};
  const std::string zeros(static_cast<std::size_t>(end + kRoomBytes - room_), '\0');
  const auto made = file_->write_at(as_bytes(zeros), room_);
  if (made) room_ = end + kRoomBytes;
  return made || made.error().code == Errc::kNoSpace ? Result<void>() : made;
}

void LogFile::truncate(std::uint64_t index) {
  if (index >= next()) return;
  CHECK(index >= first());
  places_.resize(index - first());
}

Result<void> LogFile::drop_before(std::uint64_t keep) {
  TRY(flush());
  if (keep <= first()) return {};
  CHECK(keep <= next());
  const std::size_t dropped = keep - first();
  const std::int64_t from = keep == next() ? end_ : places_[dropped].at;
  const std::uint64_t term = term_of(keep - 1);
  std::string entries(static_cast<std::size_t>(end_ - from), '\0');
  const MutableBytes into{reinterpret_cast<std::byte*>(entries.data()), entries.size()};
  TRY_ASSIGN(const std::size_t got, file_->read_at(into, from));
  if (got != entries.size()) return fail(Errc::kIo, "'" + path_ + "' was truncated unexpectedly");
  const auto replaced = replace(keep - 1, term, as_bytes(entries));
  if (!replaced)  // with a file it is the one of before
    return file_ && replaced.error().code == Errc::kNoSpace ? Result<void>() : replaced;
  places_.erase(places_.begin(), places_.begin() + static_cast<std::ptrdiff_t>(dropped));
  for (Place& place : places_)
    place.at -= from - static_cast<std::int64_t>(kHeadBytes);
  return {};
}

Result<void> LogFile::begin_after(std::uint64_t index, std::uint64_t term) {
  pending_.clear();
  places_.clear();
  return replace(index, term, {});
}

}  // namespace spool::quorum
