#include "group/members_file.h"

#include <algorithm>
#include <array>
#include <cstring>

#include <fmt/format.h>
#include <xxhash.h>

#include "base/bytes.h"

namespace spool {

namespace {

constexpr std::size_t kRecordBytes = 1024;
constexpr std::string_view kMembersHead = "spool groups 1\n";
constexpr std::string_view kName = "spool groups ";

constexpr std::size_t kServersBegun = 16;  ///< in the first record
constexpr std::size_t kSlot = 8, kPid = 12, kStart = 16, kSince = 24, kBlocked = 32,
                      kGeneration = 40, kFlags = 44, kPartitionCount = 48, kServer = 52, kHash = 56,
                      kGroup = 72, kTopic = 264, kHost = 516, kClient = 580, kBits = 680,
                      kBitsEnd = 936;
constexpr std::int32_t kBitsMax = static_cast<std::int32_t>((kBitsEnd - kBits) * 8);

using Raw = std::array<std::byte, kRecordBytes>;

void put_text(Raw& raw, std::size_t from, std::size_t to, std::string_view text) {
  const std::size_t n = std::min(text.size(), to - from - 2);
  store_be(raw.data() + from, static_cast<std::uint16_t>(n));
  std::memcpy(raw.data() + from + 2, text.data(), n);
}
std::string get_text(const std::byte* raw, std::size_t from, std::size_t to) {
  const std::size_t n = std::min<std::size_t>(load_be<std::uint16_t>(raw + from), to - from - 2);
  return std::string(as_text({raw + from + 2, n}));
}
std::uint64_t checksum(const std::byte* raw) {
  return XXH3_64bits(raw + kSlot, kRecordBytes - kSlot);
}

Raw encode(const MemberRecord& r) {
  Raw raw{};
  store_be(raw.data() + kSlot, r.slot);
  store_be(raw.data() + kPid, r.pid);
  store_be(raw.data() + kStart, r.start_ticks);
  store_be(raw.data() + kSince, r.since.value());
  store_be(raw.data() + kBlocked, r.blocked_since.value());
  store_be(raw.data() + kGeneration, r.generation);
  raw[kFlags] = std::byte{r.is_static};
  store_be(raw.data() + kPartitionCount, r.partition_count);
  store_be(raw.data() + kServer, r.server);
  const std::string hash = group_hash(r.group);
  std::memcpy(raw.data() + kHash, hash.data(), hash.size());
  put_text(raw, kGroup, kTopic, r.group);
  put_text(raw, kTopic, kHost, r.topic);
  put_text(raw, kHost, kClient, r.host);
  put_text(raw, kClient, kBits, r.client_id);
  for (const std::int32_t p : r.partitions)
    if (p >= 0 && p < kBitsMax)
      raw[kBits + static_cast<std::size_t>(p / 8)] |= std::byte{1} << (p % 8);
  store_be(raw.data(), checksum(raw.data()));
  return raw;
}

MemberRecord decode(const std::byte* raw) {
  MemberRecord r;
  r.slot = load_be<std::int32_t>(raw + kSlot);
  r.pid = load_be<std::int32_t>(raw + kPid);
  r.start_ticks = load_be<std::int64_t>(raw + kStart);
  r.since = TimestampMs(load_be<std::int64_t>(raw + kSince));
  r.blocked_since = TimestampMs(load_be<std::int64_t>(raw + kBlocked));
  r.generation = load_be<std::int32_t>(raw + kGeneration);
  r.is_static = raw[kFlags] != std::byte{0};
  r.partition_count = load_be<std::int32_t>(raw + kPartitionCount);
  r.server = load_be<std::int32_t>(raw + kServer);
  r.group = get_text(raw, kGroup, kTopic);
  r.topic = get_text(raw, kTopic, kHost);
  r.host = get_text(raw, kHost, kClient);
  r.client_id = get_text(raw, kClient, kBits);
  for (std::int32_t p = 0; p < kBitsMax && std::ssize(r.partitions) < r.partition_count; ++p)
    if ((raw[kBits + static_cast<std::size_t>(p / 8)] & (std::byte{1} << (p % 8))) != std::byte{0})
      r.partitions.insert(p);
  return r;
}

/// A record that is just being written has no group; whoever waits for it looks again.
MembersFile::Place decode_place(const std::byte* raw, std::int64_t index) {
  if (load_be<std::uint64_t>(raw) != checksum(raw)) return {index, {}, {}};
  return {index, std::string(as_text({raw + kHash, kGroup - kHash})), decode(raw)};
}

constexpr std::int64_t position_of(std::int64_t index) {
  return (index + 1) * static_cast<std::int64_t>(kRecordBytes);
}

}  // namespace

std::string group_hash(const std::string& group) {
  XXH128_canonical_t canonical;
  XXH128_canonicalFromHash(&canonical, XXH3_128bits(group.data(), group.size()));
  return {reinterpret_cast<const char*>(canonical.digest), sizeof canonical.digest};
}

Result<void> MembersFile::open_for_writing(DirLocks& locks, std::uint32_t mode) {
  if (file_) return {};
  TRY_ASSIGN(auto file, fs_.open(path_, OpenMode::kCreate, mode));
  Raw raw{};
  TRY_ASSIGN(const std::size_t got, file->read_at(raw, 0));
  // The file is never synced, so a power failure can leave anything in it.
  if (got < raw.size() || !as_text(raw).starts_with(kName)) {
    TRY_ASSIGN(const auto byte, locks.lock_byte("groups"));
    raw = {};
    std::memcpy(raw.data(), kMembersHead.data(), kMembersHead.size());
    TRY(file->write_at(raw, 0));
  }
  if (!as_text(raw).starts_with(kMembersHead))
    return fail(Errc::kUnsupported,
                fmt::format("'{}' was written by another version of spool", path_),
                {"remove it once no process is using the directory"});
  file_ = std::move(file);
  return {};
}

Result<std::vector<MembersFile::Place>> MembersFile::read_all() {
  std::vector<Place> out;
  const auto text = read_file(fs_, path_);
  if (!text && text.error().code == Errc::kNotFound) return out;
  if (!text) return fail(text.error());
  if (!text->starts_with(kMembersHead)) return out;
  const std::byte* raw = as_bytes(*text).data();
  for (std::size_t at = kRecordBytes; at + kRecordBytes <= text->size(); at += kRecordBytes)
    out.push_back(decode_place(raw + at, std::ssize(out)));
  return out;
}

Result<std::int64_t> MembersFile::add(DirLocks& locks, const MemberRecord& record,
                                      const std::function<Result<bool>(const Place&)>& is_free) {
  TRY_ASSIGN(const auto byte, locks.lock_byte("groups"));
  for (Raw raw{};; ++passed_) {
    TRY_ASSIGN(const std::size_t got, file_->read_at(raw, position_of(passed_)));
    if (got < raw.size()) break;
    const Place place = decode_place(raw.data(), passed_);
    if (place.group_hash.empty()) continue;
    // The caller has the slot, so a record with the same one is its predecessor's.
    if (place.group_hash == group_hash(record.group) && place.record.topic == record.topic &&
        place.record.slot == record.slot)
      break;
    TRY_ASSIGN(const bool free, is_free(place));
    if (free) break;
  }
  TRY(write(passed_, record));
  return passed_++;
}

Result<std::int64_t> MembersFile::servers_begun() {
  const auto file = fs_.open(path_, OpenMode::kRead, 0);
  if (!file && file.error().code == Errc::kNotFound) return 0;
  if (!file) return fail(file.error());
  std::array<std::byte, 8> raw{};
  TRY((*file)->read_at(raw, kServersBegun));
  return load_be<std::int64_t>(raw.data());
}

Result<void> MembersFile::count_server() {
  const auto file = fs_.open(path_, OpenMode::kReadWrite, 0);
  if (!file && file.error().code == Errc::kNotFound) return {};
  if (!file) return fail(file.error());
  std::array<std::byte, 8> raw{};
  TRY_ASSIGN(const std::size_t got, (*file)->read_at(raw, kServersBegun));
  // The header was never written, as on a full disk, so no member reads the counter.
  if (got < raw.size()) return {};
  store_be(raw.data(), load_be<std::int64_t>(raw.data()) + 1);
  return (*file)->write_at(raw, kServersBegun);
}

Result<void> MembersFile::write(std::int64_t index, const MemberRecord& record) {
  return file_->write_at(encode(record), position_of(index));
}

}  // namespace spool
