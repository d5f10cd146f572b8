#pragma once
/// Stores the changes that PostgreSQL's pgoutput sends, and commits them with their position.
///
/// Several changes can have one LSN, so a position is a transaction and a count of its changes. The
/// server sends a transaction again in the same order, until a later position is confirmed. It may
/// also have forgotten a confirmation, and the changes that come again are then checked against
/// the last stored transaction: that tells a restarted server from a restored one.

#include <map>

#include "engine/sources/tables/change_stream.h"
#include "engine/sources/tables/logged_table.h"
#include "runtime/commit_policy.h"

namespace spool {

/// A table whose changes continue the records of its topic.
struct FollowedTable {
  const SourceTable& source;
  TableTopic& topic;
  SavedTable& saved;            ///< The reader clears its `layout` to ask for a comparison.
  bool topic_has_rows = false;  ///< The topic's values are up to date.
  bool has_lost_change = false;
};

class ChangeReader {
 public:
  /// Borrows its arguments. The slot of `stream` was last confirmed at `confirmed`.
  ChangeReader(const CaptureContext& context, CaptureCommits& commits, TableSource& source,
               ChangeStream& stream, Lsn confirmed, std::vector<FollowedTable> tables);
  ~ChangeReader();
  ChangeReader(const ChangeReader&) = delete;
  ChangeReader& operator=(const ChangeReader&) = delete;

  enum class Ending : std::uint8_t {
    kReached,   ///< All before `until` is committed, and nothing after it.
    kPaused,    ///< The time is up.
    kOutdated,  ///< A table has to be described again.
    kDiverged,  ///< The server has another log than that which was stored.
    kStopped,   ///< CaptureCommits::ends_following() has said so.
  };
  /// Stores the transactions that have committed before `until`, but pauses between two of them
  /// once the steady clock has passed `pause_ms`. It may be called again with a later position.
  [[nodiscard]] Result<Ending> read_until(Lsn until, std::int64_t pause_ms = INT64_MAX);
  /// Follows the log, and asks `is_outdated` every few seconds.
  [[nodiscard]] Result<Ending> follow(const std::function<Result<bool>()>& is_outdated);
  /// Saves and confirms the position, and ends the stream.
  [[nodiscard]] Result<void> finish();

 private:
  struct Relation {
    FollowedTable* table;
    LoggedTable logged;
    bool differs;  ///< Its columns are not those that the table has now.
  };

  /// Returns false if no frame has come.
  [[nodiscard]] Result<bool> take_frames(Lsn until);
  [[nodiscard]] Result<void> on_message();
  [[nodiscard]] Result<void> on_relation();
  [[nodiscard]] Result<void> on_change();
  [[nodiscard]] Result<void> on_row();
  [[nodiscard]] Result<void> on_truncate();
  /// Returns false if a value is missing.
  [[nodiscard]] Result<bool> fill_unchanged(const Relation& relation, std::string_view key);
  /// Leaves a change to a comparison, which finds only the row's latest state.
  [[nodiscard]] Result<void> give_up(FollowedTable& table, std::string_view why);
  /// All transactions that have committed before `lsn` have come.
  void reach(Lsn lsn);
  /// Returns whether a commit would split one of the database's transactions.
  [[nodiscard]] bool is_within_transaction() const {
    return transaction_ && transaction_->changes > 0;
  }
  /// Commits if that is due. Returns how long the caller may wait for the next frame.
  [[nodiscard]] Result<std::int64_t> commit_in_time(bool is_caught_up);
  void wait_for_frame(std::int64_t ms) const;
  [[nodiscard]] Result<void> commit();
  [[nodiscard]] Result<void> confirm(bool asks);
  [[nodiscard]] Result<void> keep_alive();

  const CaptureContext& context_;
  CaptureCommits& commits_;
  LogPosition& position_ = commits_.state.position;
  TableSource& source_;
  ChangeStream& stream_;
  std::vector<FollowedTable> tables_;
  std::map<std::uint32_t, Relation> relations_;
  Lsn reached_;
  bool has_seen_last_;  ///< The server's log is known to have the last stored transaction.
  bool has_diverged_ = false;
  bool has_started_ = false;
  bool is_asked_ = false;  ///< The server waits for an answer.
  std::int64_t confirmed_ms_ = steady_ms();
  std::int64_t saved_ms_ = steady_ms();
  CommitPolicy policy_ =
      CommitPolicy::for_checkpoints(context_.options.follow, context_.options.linger_ms);

  struct Transaction {
    Lsn lsn = 0;
    std::int64_t time = 0;
    std::int64_t changes = 0;
    std::int64_t stored = 0;  ///< An earlier run has stored so many of them.
  };
  std::optional<Transaction> transaction_;
  TimestampMs time_;
  // These are scratch space.
  LogMessage message_;
  std::string old_key_;
  SourceRow row_;
  std::vector<JsonMember> members_;
};

}  // namespace spool
