#pragma once
/// What a read_committed reader shows: which transactional batches were committed, which aborted,
/// and where the oldest undecided one begins (the last stable offset). Worked out from the log
/// itself, so that the aborted-transaction indexes may be missing.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "log/cursor.h"
#include "log/place.h"
#include "log/producer_replay.h"

namespace spool {

/// Follows one forward reader. Scans ahead only when a transactional batch is met whose end is not
/// known yet, so that a log without transactions costs nothing. Not thread-safe.
class TransactionFilter {
 public:
  TransactionFilter(const LogEnv& env, const PartitionPlace& place) : env_(env), place_(place) {}

  enum class Verdict {
    kDeliver,    ///< not transactional, or committed
    kDrop,       ///< aborted, or a control batch
    kUndecided,  ///< its transaction has no end yet: the reader stops here
  };
  /// Batches must be asked for in offset order. `remote` is the segment of an offloaded batch.
  [[nodiscard]] Result<Verdict> judge(const BatchHeader& header,
                                      const RemoteSegment* remote = nullptr);
  /// Gives file and memory back until the next call of judge().
  void park() {
    if (ahead_) ahead_->park();
  }

 private:
  struct End {
    Offset marker;
    bool committed = false;
  };
  [[nodiscard]] std::optional<bool> known(std::int64_t producer_id, Offset at);
  void skip_large_batches();
  void drop_ends_below(Offset offset);

  const LogEnv& env_;
  const PartitionPlace& place_;
  std::optional<Cursor> ahead_;
  std::optional<Offset> recovery_point_;
  std::int64_t passed_bytes_ = 0;  ///< that ahead_ has read in a row while behind the reader
  std::map<std::int64_t, std::deque<End>> ends_;  ///< per producer, ascending
  std::size_t ends_max_ = 0;    ///< above this count, passed producers are dropped
  std::string aborted_folder_;  ///< of the remote segment that aborted_ is from
  std::multimap<std::pair<std::int64_t, Offset>, Offset> aborted_;  ///< producer and last: first
};

/// `TOPIC-P/spool.stable` spares searching the whole log for open transactions:
///
///   spool stable 1
///   BASE CRC              of the last batch that was considered
///   PRODUCER FIRST        for each transaction that was open after it
///   xxh3 HEX
///
/// Appenders overwrite it in place, without a sync, so other bytes may follow the checksum. It
/// counts only while that batch is in the log.
inline constexpr const char* kStableFile = "spool.stable";

/// `TOPIC-P/spool.aborted` vouches for the .txnindex files, which have no checksum and are absent
/// where nothing was aborted. A broker writes it, without a sync, when a segment ends:
///
///   spool aborted 1
///   BASE                  of the active segment; it speaks of those before
///   BASE CRC              for each of them that has a .txnindex
///   xxh3 HEX
inline constexpr const char* kAbortedSumsFile = "spool.aborted";

/// The transactions that are open at an offset.
struct OpenTransactions {
  Offset as_of{-1};                        ///< -1: unknown
  std::map<std::int64_t, Offset> first{};  ///< by producer id
  Offset last_base{-1};                    ///< of the last batch that was noted
  std::uint32_t last_crc = 0;

  void note(const BatchHeader& header);
  /// The content of spool.stable.
  [[nodiscard]] std::string text() const;
};

/// At `log_end` or later. Reads on from spool.stable, else from the newest valid producer snapshot.
[[nodiscard]] Result<OpenTransactions> find_open_transactions(const LogEnv& env,
                                                              const PartitionPlace& place,
                                                              Offset log_start, Offset log_end);

/// The first offset of the oldest transaction that is open at the end of the log, else `log_end`.
/// Costs nothing where spool.state says that there never was a transaction.
[[nodiscard]] Result<Offset> last_stable_offset(const LogEnv& env, const PartitionPlace& place,
                                                Offset log_start, Offset log_end);

/// An open transaction of a producer snapshot.
struct SnapshotEntry {
  std::int64_t producer_id = -1;
  Offset first_offset{-1};  ///< of its open transaction; -1: none
};
/// `<offset>.snapshot`: int16 version 1, uint32 CRC-32C of what follows, int32 count, 46 bytes a
/// producer.
[[nodiscard]] Result<std::vector<SnapshotEntry>> parse_snapshot(std::string_view text,
                                                                const std::string& path);

}  // namespace spool
