#pragma once
/// Consecutive whole batches of a partition, which any thread can decompress and decode.

#include <cstdint>
#include <vector>

#include "base/buffer.h"
#include "record/batch.h"

namespace spool {

struct BatchRun {
  /// A run should stay in the caches of one core, together with what is made of it.
  static constexpr std::int64_t kBytes = std::int64_t{256} << 10;
  static constexpr std::int64_t kBatchBytesMax = std::int64_t{2} << 20;

  struct Entry {
    BatchHeader header;
    bool visible = true;  ///< false for markers, aborted and empty batches
  };
  std::vector<Entry> batches;
  Buffer bytes;
  /// If not, the user checks each CRC, and reads the log again from a batch that fails.
  bool verified = true;
  std::int64_t room = 0;    ///< the run ends once visible batches have used up these bytes
  std::int64_t weight = 0;  ///< the estimated size after decompression

  [[nodiscard]] static std::int64_t expansion(const BatchHeader& h) {
    return h.codec() == Codec::kNone ? 1 : 8;
  }
  /// Whether a run of the offsets [from, end) may have this batch.
  [[nodiscard]] static bool admits(const BatchHeader& h, Offset from, Offset end) {
    return h.base_offset >= from && h.next_offset() <= end && h.size() <= kBatchBytesMax;
  }
  [[nodiscard]] bool full() const { return room <= 0 || weight >= kBytes; }

  void reset(std::int64_t new_room) {
    batches.clear();
    bytes.clear();
    verified = true;
    room = new_room;
    weight = 0;
  }
  /// The caller adds the bytes.
  void add(const BatchHeader& h, bool delivered) {
    batches.push_back({h, delivered && h.count > 0});
    if (batches.back().visible) room -= h.size();
    weight += h.size() * expansion(h);
  }
};

}  // namespace spool
