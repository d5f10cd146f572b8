#pragma once
/// `spool.quorum`: who this node is, and what it has promised. A voter that forgets a vote could
/// vote twice, so store() returns when the promise is on disk.
///
/// Two slots, at 0 and 4096, written in turn, so that a torn write leaves the other one. A slot,
/// big-endian: u32 crc32c of the rest, u32 version 1, u64 number of the write, u64 term, u64 vote,
/// u32 node id, u32 life, u8 length and 31 bytes of the cluster id, u8 1 when settled, 7 bytes 0.
/// The valid slot with the higher number counts. The file is made whole, by a rename.

#include <array>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "io/fs.h"

namespace spool::quorum {

inline constexpr std::size_t kClusterIdBytesMax = 31;

struct Promise {
  std::string cluster_id;
  std::int32_t node = 0;
  /// Drawn when the directory became a member: the same node id with an empty directory is another
  /// member, which has promised nothing.
  std::uint32_t life = 0;
  std::uint64_t term = 0;
  std::uint64_t vote = 0;
  bool settled = false;  ///< has seen itself among the members

  friend bool operator==(const Promise&, const Promise&) = default;
};

/// Never 0.
[[nodiscard]] std::uint32_t new_life();

/// For who only looks, also while a node runs: nothing where the directory is no member's.
[[nodiscard]] Result<std::optional<Promise>> read_promise(Fs& fs, const std::string& dir);

/// store() and settle() may be called from two threads.
class VoteFile {
 public:
  /// nullptr when there is none. Errc::kCorrupt when neither slot is valid.
  [[nodiscard]] static Result<std::unique_ptr<VoteFile>> open(Fs& fs, const std::string& dir);
  /// Replaces what there is.
  [[nodiscard]] static Result<std::unique_ptr<VoteFile>> create(Fs& fs, const std::string& dir,
                                                                const Promise& promise);
  /// What was stored last, or found.
  [[nodiscard]] Promise promise() const;
  /// After an error nothing is known about what the disk holds.
  [[nodiscard]] Result<void> store(const Promise& promise);
  /// The same with `settled`.
  [[nodiscard]] Result<void> settle();

  static constexpr std::size_t kSlotBytes = 80;
  static constexpr std::int64_t kSlotDistance = 4096;

 private:
  explicit VoteFile(std::unique_ptr<File> file) : file_(std::move(file)) {}
  [[nodiscard]] Result<void> write(const Promise& promise);
  std::unique_ptr<File> file_;
  mutable std::mutex mutex_;  ///< guards both below; held while the disk works
  Promise promise_;
  std::uint64_t number_ = 0;
};

}  // namespace spool::quorum
