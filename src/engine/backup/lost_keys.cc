#include "engine/backup/lost_keys.h"

#include <algorithm>
#include <unordered_map>

#include "log/compaction/compact_filter.h"
#include "log/cursor.h"
#include "log/record_stream.h"

namespace spool::backup {
namespace {

/// The committed records that have a key, up to the first open transaction. Passes over damage.
class KeyedRecords {
 public:
  KeyedRecords(const LogEnv& env, const PartitionPlace& place, Offset from)
      : env_(env), stream_(env, place, from, {}) {}

  /// False at the end.
  Result<bool> next() {
    for (bool skipped = false;;) {
      if (stream_.between_batches()) TRY(env_.go_on());
      const Offset before = stream_.position();
      const auto step = stream_.next();
      if (!step) {
        if (step.error().code != Errc::kCorrupt) return fail(step.error());
        stream_.skip_damage();
        undecided_ = std::exchange(skipped, true) && stream_.position() == before;
        if (undecided_) return false;
      } else if (*step != RecordStream::Step::kRecord) {
        undecided_ = *step == RecordStream::Step::kUndecided;
        return false;
      } else if (stream_.record().key) {
        return true;
      }
    }
  }
  [[nodiscard]] Offset offset() const { return stream_.record().offset; }
  [[nodiscard]] std::size_t key() const {
    return std::hash<std::string_view>()(*stream_.record().key);
  }
  [[nodiscard]] bool has_value() const { return stream_.record().value.has_value(); }
  /// Whether reading has stopped short of this offset, although the log goes on.
  [[nodiscard]] bool hides(Offset at) const { return undecided_ && at >= stream_.position(); }

 private:
  const LogEnv& env_;
  RecordStream stream_;
  bool undecided_ = false;
};

/// One pass over both logs, for as many keys as fit into memory.
struct AbsentKeys {
  struct Last {
    Offset offset;
    bool has_value = false;
  };
  /// The keys for which the newer log has neither their last record in the older, nor a later one.
  std::unordered_map<std::size_t, Last> keys;
  std::optional<Offset> next_pass;
  std::int64_t unused_offsets = 0;  ///< beyond the older log's end; valid unless `keys` is empty
};

Result<AbsentKeys> find_absent_keys(const KeyComparison& logs, Offset from) {
  constexpr std::size_t kKeysMax = 500'000;  // about 30 MB
  AbsentKeys out;
  KeyedRecords older(logs.older_env, logs.older, from);
  KeyedRecords newer(logs.newer_env, logs.newer, from);
  TRY_ASSIGN(bool has_newer, newer.next());
  while (!out.next_pass || !out.keys.empty()) {
    TRY_ASSIGN(const bool has_older, older.next());
    if (!has_older || older.offset() >= logs.older_end) break;
    bool present = false;
    while (has_newer && newer.offset() <= older.offset()) {
      present = newer.offset() == older.offset();
      out.keys.erase(newer.key());
      TRY_ASSIGN(has_newer, newer.next());
    }
    if (present) continue;
    if (!out.next_pass && out.keys.size() == kKeysMax) out.next_pass = older.offset();
    if (out.next_pass || newer.hides(older.offset())) {
      out.keys.erase(older.key());
    } else {
      out.keys[older.key()] = {older.offset(), older.has_value()};
    }
  }
  out.unused_offsets = logs.newer_end - logs.older_end;
  while (has_newer && !out.keys.empty()) {
    if (newer.offset() >= logs.older_end) --out.unused_offsets;
    out.keys.erase(newer.key());
    TRY_ASSIGN(has_newer, newer.next());
  }
  return out;
}

/// Finds an absent key that has fallen back to an earlier value.
Result<std::optional<Offset>> find_reverted_key(const KeyComparison& logs,
                                                const AbsentKeys& absent) {
  for (KeyedRecords newer(logs.newer_env, logs.newer, logs.log_start);;) {
    TRY_ASSIGN(const bool more, newer.next());
    if (!more || newer.offset() >= logs.older_end) return std::nullopt;
    if (const auto key = absent.keys.find(newer.key());
        key != absent.keys.end() && newer.has_value())
      return std::optional(key->second.offset);
  }
}

/// Whether records beyond the older log's end were lost. They may have superseded any key.
Result<bool> has_later_loss(const KeyComparison& logs) {
  for (Cursor cursor(logs.newer_env, logs.newer, std::max(logs.older_end, logs.log_start));;) {
    TRY(logs.newer_env.go_on());
    const auto step = cursor.next();
    if (!step && cursor.at_local_damage()) return true;
    TRY(step);
    if (*step == Cursor::Step::kEnd) return false;
    if (stands_for_lost_records(cursor.batch().header)) return true;
  }
}

}  // namespace

Result<std::optional<Offset>> find_lost_key(const KeyComparison& logs) {
  using Tombstones = KeyComparison::Tombstones;
  std::optional<Offset> first;
  std::int64_t vanished = 0;
  for (std::optional<Offset> from = logs.from; from;) {
    TRY_ASSIGN(const AbsentKeys absent, find_absent_keys(logs, *from));
    from = absent.next_pass;
    if (absent.keys.empty()) continue;
    TRY_ASSIGN(const auto reverted, find_reverted_key(logs, absent));
    if (reverted) return reverted;
    for (const auto& [key, last] : absent.keys) {
      if (!last.has_value) continue;
      ++vanished;
      logs.on_vanished(last.offset);
      first = std::min(last.offset, first.value_or(last.offset));
    }
    if (logs.tombstones == Tombstones::kAny) continue;
    if (first && (logs.tombstones == Tombstones::kNone || vanished > absent.unused_offsets))
      return first;
  }
  if (!first || logs.newer_end <= logs.older_end) return std::nullopt;
  TRY_ASSIGN(const bool lost, has_later_loss(logs));
  return lost ? first : std::nullopt;
}

}  // namespace spool::backup
