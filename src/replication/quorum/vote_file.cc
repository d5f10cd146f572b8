#include "replication/quorum/vote_file.h"

#include <cstring>
#include <limits>
#include <random>
#include <utility>

#include "base/check.h"
#include "base/crc32c.h"
#include "io/atomic_file.h"

namespace spool::quorum {

namespace {

constexpr std::uint32_t kVoteVersion = 1;
constexpr std::uint32_t kVoteMode = 0600;
constexpr const char* kVoteName = "spool.quorum";

using Slot = std::array<std::byte, VoteFile::kSlotBytes>;

Slot encode(const Promise& promise, std::uint64_t number) {
  CHECK(promise.cluster_id.size() <= kClusterIdBytesMax);
  Slot slot{};
  store_be(slot.data() + 4, kVoteVersion);
  store_be(slot.data() + 8, number);
  store_be(slot.data() + 16, promise.term);
  store_be(slot.data() + 24, promise.vote);
  store_be(slot.data() + 32, promise.node);
  store_be(slot.data() + 36, promise.life);
  slot[40] = static_cast<std::byte>(promise.cluster_id.size());
  std::memcpy(slot.data() + 41, promise.cluster_id.data(), promise.cluster_id.size());
  slot[72] = static_cast<std::byte>(promise.settled ? 1 : 0);
  store_be(slot.data(), crc32c(Bytes(slot).subspan(4)));
  return slot;
}

struct Decoded {
  Promise promise;
  std::uint64_t number = 0;
};

std::optional<Decoded> decode(Bytes slot) {
  if (slot.size() < VoteFile::kSlotBytes ||
      load_be<std::uint32_t>(slot.data()) != crc32c(slot.subspan(4)) ||
      load_be<std::uint32_t>(slot.data() + 4) != kVoteVersion)
    return std::nullopt;
  const auto size = std::to_integer<std::size_t>(slot[40]);
  if (size > kClusterIdBytesMax) return std::nullopt;
  Decoded out;
  out.number = load_be<std::uint64_t>(slot.data() + 8);
  out.promise.term = load_be<std::uint64_t>(slot.data() + 16);
  out.promise.vote = load_be<std::uint64_t>(slot.data() + 24);
  out.promise.node = load_be<std::int32_t>(slot.data() + 32);
  out.promise.life = load_be<std::uint32_t>(slot.data() + 36);
  out.promise.cluster_id = as_text(slot.subspan(41, size));
  out.promise.settled = slot[72] == std::byte{1};
  return out;
}

/// The newer one; nothing where neither is valid.
Result<std::optional<Decoded>> newest_slot(File& file) {
  std::optional<Decoded> out;
  for (const std::int64_t at : {std::int64_t{0}, VoteFile::kSlotDistance}) {
    Slot bytes{};
    TRY_ASSIGN(const std::size_t size, file.read_at(bytes, at));
    auto slot = decode(Bytes(bytes).first(size));
    if (slot && (!out || slot->number >= out->number)) out = std::move(slot);
  }
  return out;
}

Unexpected damaged_vote(const std::string& path) {
  return fail(Errc::kCorrupt, "'" + path + "' is damaged, so this node's vote is unknown",
              {"remove all spool.quorum* files there and restart it to rejoin the cluster"});
}

}  // namespace

std::uint32_t new_life() {
  return std::random_device()() % std::numeric_limits<std::uint32_t>::max() + 1;
}

Result<std::unique_ptr<VoteFile>> VoteFile::open(Fs& fs, const std::string& dir) {
  const std::string path = join_path(dir, kVoteName);
  auto file = fs.open(path, OpenMode::kReadWrite, kVoteMode);
  if (!file && file.error().code == Errc::kNotFound) return nullptr;
  if (!file) return fail(std::move(file).error());
  std::unique_ptr<VoteFile> out(new VoteFile(std::move(*file)));
  TRY_ASSIGN(auto slot, newest_slot(*out->file_));
  if (!slot) return damaged_vote(path);
  out->promise_ = std::move(slot->promise);
  out->number_ = slot->number;
  // A killed process may have left it in the page cache only.
  TRY(out->file_->sync());
  return out;
}

Result<std::optional<Promise>> read_promise(Fs& fs, const std::string& dir) {
  const std::string path = join_path(dir, kVoteName);
  const auto file = fs.open(path, OpenMode::kRead, 0);
  if (!file && file.error().code == Errc::kNotFound) return std::nullopt;
  if (!file) return fail(file.error());
  TRY_ASSIGN(auto slot, newest_slot(**file));
  if (!slot) return damaged_vote(path);
  return std::move(slot->promise);
}

Result<std::unique_ptr<VoteFile>> VoteFile::create(Fs& fs, const std::string& dir,
                                                   const Promise& promise) {
  const std::string path = join_path(dir, kVoteName);
  const Slot slot = encode(promise, 1);
  // The number decides which slot is written next: the first one is written whole with the file.
  std::string content(static_cast<std::size_t>(kSlotDistance), '\0');
  content += as_text(slot);
  TRY(replace_file(fs, path, content, kVoteMode, Durability::kNamed));
  return open(fs, dir);
}

Promise VoteFile::promise() const {
  const std::lock_guard guard(mutex_);
  return promise_;
}

Result<void> VoteFile::store(const Promise& promise) {
  const std::lock_guard guard(mutex_);
  return write(promise);
}

Result<void> VoteFile::settle() {
  const std::lock_guard guard(mutex_);
  Promise promise = promise_;
  promise.settled = true;
  return write(promise);
}

Result<void> VoteFile::write(const Promise& promise) {
  if (promise == promise_) return {};
  const Slot slot = encode(promise, ++number_);
  TRY(file_->write_at(slot, number_ % 2 == 0 ? 0 : kSlotDistance));
  TRY(file_->sync());
  promise_ = promise;
  return {};
}

}  // namespace spool::quorum
