#include "log/state_file.h"

#include <array>
#include <charconv>
#include <cstdio>

#include <fmt/format.h>

namespace spool {

namespace {

constexpr int kVersion = 1;

std::optional<PartitionState> parse(const std::string& body) {
  PartitionState s;
  std::array<char, 65> boot{};
  int version = 0;
  int plain = 0;
  int suspect = 0;
  unsigned long long device = 0;
  unsigned long long inode = 0;
  long long point = 0;
  long long suspect_from = 0;
  // The checksum has vouched for the text; this only takes it apart.
  const int got =
      std::sscanf(body.c_str(),  // NOLINT(cert-err34-c)
                  "spool state %d\nboot %64s\nfolder %llu %llu\nrecovery-point %lld\nplain "
                  "%d\nsuspect %d %lld\n",
                  &version, boot.data(), &device, &inode, &point, &plain, &suspect, &suspect_from);
  // Without a base the mark is on all segments.
  if (got < 7 || point < 0 || suspect_from < 0) return std::nullopt;
  s.boot_id = boot.data();
  s.device = device;
  s.inode = inode;
  s.recovery_point = s.checkpoint = Offset(point);
  s.plain = plain == 1;
  s.suspect = suspect == 1;
  s.suspect_from = Offset(suspect_from);
  return s;
}

std::string synced_text(const PartitionState& state, Offset end) {
  return with_checksum(fmt::format("spool synced 1\nfolder {:020} {:020}\nrecovery-point {:020}\n",
                                   state.device, state.inode, end.value()));
}

/// The offset in spool.synced; 0 if the file is unreadable, torn or from another folder.
Offset read_synced_end(File& file, const PartitionState& state) {
  constexpr std::size_t kFileBytes = 122;
  constexpr std::size_t kOffsetAt = 79;
  std::array<std::byte, kFileBytes> raw{};
  if (!file.read_at(raw, 0)) return Offset(0);
  const std::string_view text = as_text(Bytes(raw));
  std::int64_t end = 0;
  std::from_chars(text.data() + kOffsetAt, text.data() + text.size(), end);
  return Offset(text == synced_text(state, Offset(end)) ? end : 0);
}

}  // namespace

std::string state_path(const std::string& dir) {
  return join_path(dir, kStateFile);
}

Result<std::optional<PartitionState>> read_state(Fs& fs, const std::string& dir) {
  const std::string path = state_path(dir);
  const auto text = read_file(fs, path, 4096);
  if (!text && text.error().code == Errc::kNotFound) return std::optional<PartitionState>();
  if (!text) return fail(text.error());
  const auto body = without_checksum(*text, path);
  if (!body) return std::optional<PartitionState>();
  int version = 0;
  if (std::sscanf(text->c_str(), "spool state %d\n", &version) == 1 &&
      version > kVersion)  // NOLINT(cert-err34-c)
    return fail(Errc::kUnsupported,
                fmt::format("'{}' has version {}, but the newest supported version is {}", path,
                            version, kVersion),
                {"upgrade spool"});
  auto state = parse(std::string(*body));
  if (!state) return state;
  const auto synced = fs.open(join_path(dir, kSyncedFile), OpenMode::kRead, 0);
  if (!synced && synced.error().code != Errc::kNotFound) return fail(synced.error());
  if (synced)
    state->recovery_point = std::max(state->recovery_point, read_synced_end(**synced, *state));
  return state;
}

Result<void> write_state(Fs& fs, const std::string& dir, const PartitionState& state,
                         std::uint32_t mode, Durability durability) {
  const std::string text = with_checksum(fmt::format(
      "spool state {}\nboot {}\nfolder {} {}\nrecovery-point {}\nplain {}\nsuspect {}\n", kVersion,
      state.boot_id, state.device, state.inode, state.recovery_point.value(), state.plain ? 1 : 0,
      state.suspect ? fmt::format("1 {}", state.suspect_from.value()) : std::string("0")));
  return replace_file(fs, state_path(dir), text, mode, durability);
}

Result<void> write_synced_end(File& file, const PartitionState& state, Offset end) {
  if (end <= state.recovery_point || end <= read_synced_end(file, state)) return {};
  return file.write_at(as_bytes(synced_text(state, end)), 0);
}

Result<void> remove_synced_end(Fs& fs, const std::string& dir) {
  auto removed = fs.unlink(join_path(dir, kSyncedFile));
  if (!removed && removed.error().code == Errc::kNotFound) return {};
  return removed;
}

}  // namespace spool
