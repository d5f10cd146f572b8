#include "engine/backup/history.h"

#include <algorithm>
#include <unordered_set>

#include "log/compaction/compact_filter.h"
#include "log/cursor.h"
#include "log/lookup.h"
#include "log/record_stream.h"

namespace spool::backup {

Result<Kinship> compare_batches(const BatchView& copied, const BatchView& original) {
  const BatchHeader& ours = copied.header;
  const BatchHeader& theirs = original.header;
  if (theirs.base_offset >= ours.next_offset()) return Kinship::kGone;
  // Compaction keeps these fields.
  if (theirs.base_offset != ours.base_offset || theirs.next_offset() != ours.next_offset() ||
      theirs.producer_id != ours.producer_id)
    return Kinship::kDifferent;
  if (as_text(copied.bytes.subspan(batch_field::kMagic)) ==
      as_text(original.bytes.subspan(batch_field::kMagic)))
    return Kinship::kSame;
  if (ours.count == 0 || theirs.count == 0) return Kinship::kGone;
  Decompressor decompressor;
  Buffer our_block;
  Buffer their_block;
  TRY_ASSIGN(auto our_records,
             open_records(copied, decompressor, kDecompressedBytesMax, our_block));
  TRY_ASSIGN(auto their_records,
             open_records(original, decompressor, kDecompressedBytesMax, their_block));
  Kinship out = Kinship::kGone;
  const RecordView* a = our_records.next();
  while (const RecordView* const b = their_records.next()) {
    while (a != nullptr && a->offset < b->offset)
      a = our_records.next();
    if (a == nullptr || a->offset != b->offset) continue;
    if (a->timestamp != b->timestamp || a->key != b->key || a->value != b->value)
      return Kinship::kDifferent;
    out = Kinship::kCompacted;
  }
  return out;
}

Result<std::optional<Offset>> first_lost_offset(const LogEnv& older_env,
                                                const PartitionPlace& older,
                                                const LogEnv& newer_env,
                                                const PartitionPlace& newer, Offset from,
                                                Offset to) {
  Cursor copied(older_env, older, from);
  Cursor original(newer_env, newer, from);
  std::optional<Cursor::Step> step;  // of `original`
  bool after_damage = false;         // which comes directly before its batch
  while (copied.next_offset() < to) {
    TRY(older_env.go_on());
    TRY_ASSIGN(const Cursor::Step more, next_whole(copied));
    if (more == Cursor::Step::kEnd || copied.batch().header.base_offset >= to) break;
    const BatchView& batch = copied.batch();
    if (batch.header.count == 0) continue;
    while (!step ||
           (step == Cursor::Step::kBatch && original.next_offset() <= batch.header.base_offset)) {
      auto next = original.next();
      after_damage = !next && original.at_local_damage();
      if (after_damage) {
        original.skip_damage();
        next = next_whole(original);
      }
      TRY_ASSIGN(step, std::move(next));
    }
    Kinship kinship = Kinship::kGone;
    if (step == Cursor::Step::kBatch) {
      TRY_ASSIGN(kinship, compare_batches(batch, original.batch()));
      const BatchHeader& theirs = original.batch().header;
      if (stands_for_lost_records(theirs) && theirs.base_offset < batch.header.next_offset())
        kinship = Kinship::kDifferent;
    }
    if (kinship == Kinship::kDifferent || (kinship != Kinship::kSame && newer.dense) ||
        (kinship == Kinship::kGone && after_damage))
      return std::optional(std::max(from, batch.header.base_offset));
  }
  return std::nullopt;
}

bool is_superseded(const LogEnv& older_env, const PartitionPlace& older, const LogEnv& newer_env,
                   const PartitionPlace& newer, Offset from, Offset to) {
  constexpr std::size_t kKeysMax = 500'000;  // about 20 MB
  const std::hash<std::string_view> hash;
  std::unordered_set<std::size_t> keys;
  for (RecordStream stream(older_env, older, from, {});;) {
    const auto step = stream.next();
    if (!step || *step == RecordStream::Step::kUndecided || !older_env.go_on()) return false;
    if (*step == RecordStream::Step::kEnd || stream.record().offset >= to) break;
    const RecordView& record = stream.record();
    if (!record.key || keys.size() == kKeysMax) return false;
    if (record.value) {
      keys.insert(hash(*record.key));
    } else {
      keys.erase(hash(*record.key));
    }
  }
  for (RecordStream stream(newer_env, newer, to, {}); !keys.empty();) {
    const auto step = stream.next();
    if (!step || *step != RecordStream::Step::kRecord || !newer_env.go_on()) return false;
    if (const auto& key = stream.record().key) keys.erase(hash(*key));
  }
  return true;
}

}  // namespace spool::backup
