#include "group/move_history.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <thread>
#include <unistd.h>

#include <fmt/format.h>

#include "base/clock.h"
#include "base/crc32c.h"
#include "base/text_file.h"

namespace spool {
namespace {

constexpr std::string_view kHistoryHead = "spool history 1\n";
constexpr std::int64_t kHistoryTailBytes = 4096;
/// A lock is held for a few system calls. A process that is suspended there must not block others.
constexpr int kHistoryLockAttempts = 2000;
constexpr std::chrono::milliseconds kHistoryLockPause{1};

/// A line whose CRC is not checked yet.
struct HistoryLine {
  explicit HistoryLine(std::string_view line)
      : crc(take_field(line)),
        covered(line),
        numbered(spool::number(take_field(line), number)),
        verb(take_field(line)),
        rest(line) {}

  [[nodiscard]] bool intact() const {
    return numbered && crc == fmt::format("{:08x}", crc32c(as_bytes(covered)));
  }

  std::int64_t number = 0;
  std::string_view crc;
  std::string_view covered;
  bool numbered;
  std::string_view verb;
  std::string_view rest;
};

std::string history_rows(const OffsetsBefore& before) {
  std::string out;
  for (const auto& [at, entry] : before)
    out += " " + undo_row(at, entry);
  return out;
}

bool parse_move_head(std::string_view& text, Move& move) {
  std::int64_t ms = 0;
  if (!number(take_field(text), ms) || !number(take_field(text), move.user_id)) return false;
  move.time = TimestampMs(ms);
  move.sets_undo_point = take_field(text) == "point";
  move.command = unescape_undo_word(take_field(text));
  return true;
}

bool parse_move_end(std::string_view text, Move& move) {
  while (!text.empty()) {
    const std::string topic(take_field(text));
    std::int32_t partition = 0;
    std::int64_t offset = 0;
    if (!number(take_field(text), partition)) return false;
    const bool has_offset = number(take_field(text), offset);
    if (const TopicPartition at{topic, PartitionId(partition)}; move.before.contains(at))
      move.after[at] = has_offset ? std::optional(Offset(offset)) : std::nullopt;
  }
  return true;
}

/// False if the line is damaged.
bool apply_history_line(const HistoryLine& line, std::map<std::int64_t, Move>& moves) {
  if (!line.intact()) return false;
  std::string_view text = line.rest;
  if (line.verb == "move") {
    Move& move = moves[line.number];
    move.number = line.number;
    if (!parse_move_head(text, move)) return false;
  }
  const auto known = moves.find(line.number);
  if (known == moves.end()) return true;  // it was cut while it ran
  if (line.verb == "end") return parse_move_end(text, known->second);
  if (line.verb == "own") known->second.owner = OffsetOwner::kSpool;
  if (line.verb == "foreign") known->second.owner = OffsetOwner::kForeign;
  while (!text.empty())
    if (!take_undo_row(text, known->second.before)) return false;
  return true;
}

MoveHistory::Contents parse_history(std::string_view text) {
  MoveHistory::Contents out;
  std::map<std::int64_t, Move> moves;
  if (text.starts_with(kHistoryHead)) text.remove_prefix(kHistoryHead.size());
  while (!text.empty())
    if (!apply_history_line(HistoryLine(next_line(text)), moves)) ++out.damaged_lines;
  for (auto& [number, move] : moves)
    if (move.after.size() < move.before.size() || has_moved(move.before, move.after))
      out.moves.push_back(std::move(move));
  return out;
}

Result<std::string> read_history_bytes(File& file, std::int64_t from, std::int64_t end) {
  std::string out(static_cast<std::size_t>(end - from), '\0');
  TRY_ASSIGN(const std::size_t got, file.read_at(std::as_writable_bytes(std::span(out)), from));
  out.resize(got);
  return out;
}

Result<std::string> read_history_text(File& file) {
  TRY_ASSIGN(const FileStat stat, file.stat());
  return read_history_bytes(file, 0, stat.size);
}

Result<void> check_history_version(File& file) {
  constexpr std::string_view kKindPrefix = "spool history ";
  TRY_ASSIGN(const std::string head, read_history_bytes(file, 0, 2 * std::ssize(kHistoryHead)));
  std::string_view rest = head;
  const std::string_view line = next_line(rest);
  if (int version = 0; !line.starts_with(kKindPrefix) ||
                       !number(line.substr(kKindPrefix.size()), version) || version <= 1)
    return {};
  return fail(Errc::kUnsupported, fmt::format("'{}' was written by a newer spool", file.path()));
}

/// Moves begin in the order of their numbers, so the search ends at the last intact beginning. The
/// damaged lines after it count too, because the user may have seen their numbers.
Result<std::int64_t> last_move_number(File& file, std::int64_t size) {
  for (std::int64_t bytes = kHistoryTailBytes;; bytes *= 8) {
    const std::int64_t from = std::max<std::int64_t>(size - bytes, 0);
    TRY_ASSIGN(const std::string tail, read_history_bytes(file, from, size));
    std::string_view text = tail;
    if (from > 0) (void)next_line(text);
    std::int64_t last = 0;
    bool found = from == 0;
    while (!text.empty()) {
      const HistoryLine line(next_line(text));
      if (line.number < INT32_MAX || line.intact()) last = std::max(last, line.number);
      found = found || (line.verb == "move" && line.intact());
    }
    if (found) return last;
  }
}

/// Whether a file of `size` bytes has reached twice a limit. A small file is not read.
bool is_due_for_cut(File& file, std::int64_t size) {
  constexpr std::int64_t kMoveBytesMin = 40;
  constexpr auto kMovesMax = static_cast<std::int64_t>(2 * MoveHistory::kMovesKept);
  if (size > 2 * MoveHistory::kBytesKept) return true;
  if (size < kMovesMax * kMoveBytesMin) return false;
  const std::string text = read_history_text(file).value_or("");
  std::int64_t moves = 0;
  for (std::string_view rest = text; !rest.empty();)
    if (HistoryLine(next_line(rest)).verb == "move") ++moves;
  return moves >= kMovesMax;
}

Result<void> append_history_line(File& file, std::int64_t number, const std::string& entry) {
  TRY_ASSIGN(const FileStat stat, file.stat());
  std::string text(kHistoryHead);
  if (stat.size > 0) {
    TRY_ASSIGN(const std::string last, read_history_bytes(file, stat.size - 1, stat.size));
    text = last == "\n" ? "" : "\n";  // ends a torn line
  }
  const std::string covered = fmt::format("{} {}", number, entry);
  text += fmt::format("{:08x} {}\n", crc32c(as_bytes(covered)), covered);
  auto written = file.write_at(as_bytes(text), stat.size);
  if (!written) (void)file.truncate(stat.size);
  return written;
}

}  // namespace

bool has_moved(const OffsetsBefore& before, const OffsetsAfter& after) {
  return std::ranges::any_of(after, [&](const auto& entry) {
    return before.contains(entry.first) && before.at(entry.first).offset != entry.second;
  });
}

MoveHistory::MoveHistory(UndoFile undo_point) : file_(std::move(undo_point)) {
  constexpr std::string_view kUndoPrefix = "spool.undo.";
  file_.path.replace(file_.path.rfind(kUndoPrefix), kUndoPrefix.size(), "spool.history.");
}

Result<std::unique_ptr<File>> MoveHistory::open_locked(OpenMode how) const {
  const LockKind kind = how == OpenMode::kRead ? LockKind::kShared : LockKind::kExclusive;
  for (int attempt = 0; attempt < kHistoryLockAttempts; ++attempt) {
    TRY_ASSIGN(auto file, file_.fs.open(path(), how, file_.mode));
    TRY_ASSIGN(const bool locked, file->try_lock(kind, 0, 0));
    TRY_ASSIGN(const FileStat stat, file->stat());
    // The previous holder of the lock may have replaced the file.
    if (locked && stat.named) {
      if (how == OpenMode::kCreate && stat.size == 0) file->give_to_owner_of(parent_path(path()));
      TRY(check_history_version(*file));
      return file;
    }
    std::this_thread::sleep_for(kHistoryLockPause);
  }
  return fail(Errc::kTimeout, fmt::format("another process keeps '{}' locked", path()));
}

Result<MoveHistory::Contents> MoveHistory::read() const {
  const auto file = open_locked(OpenMode::kRead);
  if (!file && file.error().code == Errc::kNotFound) return Contents();
  if (!file) return fail(file.error());
  TRY_ASSIGN(const std::string text, read_history_text(**file));
  return parse_history(text);
}

Result<std::int64_t> MoveHistory::begin(const std::string& command, const OffsetsBefore& before,
                                        bool sets_undo_point) const {
  TRY(make_private_dirs(file_.fs, parent_path(path()), Durability::kNone));
  TRY_ASSIGN(const auto file, open_locked(OpenMode::kCreate));
  TRY_ASSIGN(const FileStat stat, file->stat());
  TRY_ASSIGN(const std::int64_t last, last_move_number(*file, stat.size));
  TRY(append_history_line(*file, last + 1,
                          fmt::format("move {} {} {} {}{}", SystemClock().now().value(),
                                      ::geteuid(), sets_undo_point ? "point" : "plain",
                                      escape_undo_word(command), history_rows(before))));
  if (sets_undo_point) TRY(file->sync());
  if (is_due_for_cut(*file, stat.size)) (void)cut(*file);  // the next move tries again
  return last + 1;
}

Result<void> MoveHistory::append(std::int64_t number, const std::string& entry) const {
  TRY_ASSIGN(const auto file, open_locked(OpenMode::kReadWrite));
  return append_history_line(*file, number, entry);
}

Result<void> MoveHistory::join(std::int64_t number, const OffsetsBefore& before) const {
  return append(number, "join" + history_rows(before));
}

Result<void> MoveHistory::set_owner(std::int64_t number, OffsetOwner owner) const {
  if (owner == OffsetOwner::kUnknown) return {};
  return append(number, owner == OffsetOwner::kSpool ? "own" : "foreign");
}

Result<void> MoveHistory::end(std::int64_t number, const OffsetsAfter& after) const {
  std::string entry = "end";
  for (const auto& [at, offset] : after)
    entry += fmt::format(" {} {} {}", at.topic, at.partition.value(),
                         offset ? std::to_string(offset->value()) : "-");
  return append(number, entry);
}

/// The move that has just begun stays, so the next number follows it. So does the last move that
/// set the undo point, however many runs came after it.
Result<void> MoveHistory::cut(File& file) const {
  TRY_ASSIGN(const std::string text, read_history_text(file));
  std::map<std::int64_t, std::int64_t> sizes;
  for (std::string_view rest = text; !rest.empty();) {
    const std::string_view line = next_line(rest);
    sizes[HistoryLine(line).number] += std::ssize(line) + 1;
  }
  std::set<std::int64_t> kept;
  std::int64_t bytes = 0;
  bool has_point = false;
  const std::vector<Move> moves = parse_history(text).moves;
  for (auto move = moves.rbegin(); move != moves.rend(); ++move) {
    const bool full = bytes >= kBytesKept || kept.size() >= kMovesKept;
    if (full && (has_point || !move->sets_undo_point)) continue;
    kept.insert(move->number);
    bytes += sizes[move->number];
    has_point = has_point || move->sets_undo_point;
  }
  std::string out(kHistoryHead);
  for (std::string_view rest = text; !rest.empty();) {
    const std::string_view line = next_line(rest);
    if (const HistoryLine parsed(line); kept.contains(parsed.number) && parsed.intact())
      out.append(line).push_back('\n');
  }
  return replace_file(file_.fs, path(), out, file_.mode, Durability::kSynced);
}

}  // namespace spool
