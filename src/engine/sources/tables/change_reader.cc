#include "engine/sources/tables/change_reader.h"

#include <fmt/format.h>

#include "backend/signals.h"

namespace spool {
namespace {

constexpr std::int64_t kPostgresEpochMs = 946'684'800'000;
/// The server drops a client that is silent for its wal_sender_timeout.
constexpr std::int64_t kConfirmMs = 1000;
/// A position without records is saved so often, so that a quiet table keeps no log.
constexpr std::int64_t kQuietSaveMs = 10'000;
constexpr std::int64_t kDescribeMs = 2000;
/// Describing many tables must take only so small a part of the time.
constexpr std::int64_t kWorkPerDescribe = 50;
constexpr std::int64_t kAskMs = 100;
/// Within a transaction, the clock is read only once for so many frames.
constexpr int kFramesAtOnce = 1024;

Unexpected malformed_change() {
  return fail(Errc::kIo, "PostgreSQL has sent a malformed change");
}

}  // namespace

ChangeReader::ChangeReader(const CaptureContext& context, CaptureCommits& commits,
                           TableSource& source, ChangeStream& stream, Lsn confirmed,
                           std::vector<FollowedTable> tables)
    : context_(context),
      commits_(commits),
      source_(source),
      stream_(stream),
      tables_(std::move(tables)),
      reached_(confirmed),
      has_seen_last_(confirmed > position_.last_lsn) {
  for (FollowedTable& table : tables_)
    table.topic.keep_alive = std::bind_front(&ChangeReader::keep_alive, this);
}

ChangeReader::~ChangeReader() {
  for (FollowedTable& table : tables_)
    table.topic.keep_alive = nullptr;
}

void ChangeReader::reach(Lsn lsn) {
  if (lsn > position_.last_lsn && !has_seen_last_) has_diverged_ = true;
  if (has_diverged_) return;
  reached_ = std::max(reached_, lsn);
  position_.lsn = std::max(position_.lsn, lsn);
}

/// Confirming more than has been checked would hide a restore from the next run.
Result<void> ChangeReader::confirm(bool asks) {
  is_asked_ = false;
  confirmed_ms_ = steady_ms();
  return stream_.confirm(std::min(reached_, commits_.saved_position.lsn), asks);
}

Result<void> ChangeReader::keep_alive() {
  const bool is_due = is_asked_ || steady_ms() - confirmed_ms_ >= kConfirmMs;
  return has_started_ && is_due ? confirm(false) : Result<void>();
}

Result<void> ChangeReader::commit() {
  TRY(commits_.commit());
  return confirm(false);
}

Result<void> ChangeReader::on_relation() {
  const std::uint32_t id = message_.table;
  const auto table = std::ranges::find(tables_, id, [](const auto& t) { return t.source.id; });
  if (table == tables_.end()) {
    // A partition may have come and gone between two looks at the catalogue.
    const auto has_it = [&](const FollowedTable& t) { return t.source.partitions.contains(id); };
    if (transaction_->lsn >= position_.lsn && std::ranges::none_of(tables_, has_it))
      for (FollowedTable& t : tables_)
        if (t.source.is_partitioned) t.saved.layout = 0;
    return {};
  }
  TRY_ASSIGN(LoggedTable logged, LoggedTable::read(message_, table->source, table->saved, source_));
  const bool differs = logged.format().columns() != table->source.format.columns();
  relations_.insert_or_assign(id, Relation{&*table, std::move(logged), differs});
  return {};
}

Result<void> ChangeReader::give_up(FollowedTable& table, std::string_view why) {
  // The key's last record is outdated now, and must not complete a later change.
  table.saved.layout = table.saved.shape = 0;
  table.topic_has_rows = false;
  if (std::exchange(table.has_lost_change, true)) return {};
  return context_.engine.counters->lose_file(
      {Level::kWarning,
       fmt::format("a change of {} {}, so the topic gets only the row's latest state",
                   table.source.name, why)});
}

Result<bool> ChangeReader::fill_unchanged(const Relation& relation, std::string_view key) {
  members_.clear();
  for (std::size_t i = 0; i < message_.new_row.size(); ++i) {
    SqlCell& cell = message_.new_row[i];
    if (cell.kind != SqlCell::Kind::kUnchanged) continue;
    if (members_.empty() && relation.table->topic_has_rows) {
      TRY_ASSIGN(auto last, relation.table->topic.last_value(key));
      if (last && !take_json_members(*last, members_)) return false;
    }
    const auto value = relation.logged.last_value(i, members_);
    if (!value) return false;
    cell = {*value, SqlCell::Kind::kJson};
  }
  return true;
}

Result<void> ChangeReader::on_row() {
  const auto found = relations_.find(message_.table);
  if (found == relations_.end()) return {};
  const Relation& relation = found->second;
  FollowedTable& table = *relation.table;
  const RowFormat& format = relation.logged.format();
  if (relation.differs) table.saved.layout = 0;

  const bool has_old = message_.has_old;
  const bool has_new = message_.has_new;
  std::vector<SqlCell>& old_row = message_.old_row;
  std::vector<SqlCell>& new_row = message_.new_row;
  if ((has_old && !relation.logged.remove_excluded(old_row)) ||
      (has_new && !relation.logged.remove_excluded(new_row)))
    return malformed_change();
  // An old row has null for each column that was not logged, and no large value is null.
  for (std::size_t i = 0; has_old && has_new && i < new_row.size(); ++i)
    if (new_row[i].kind == SqlCell::Kind::kUnchanged && old_row[i].kind == SqlCell::Kind::kText)
      new_row[i] = old_row[i];
  if ((has_old && !format.write_key(old_row, old_key_)) ||
      (has_new && !format.write_key(new_row, row_.key)))
    return give_up(table, "lacks the key that the table has now");
  if (!has_new) return table.topic.remove(old_key_, {"delete", time_});

  TRY_ASSIGN(const bool is_whole, fill_unchanged(relation, has_old ? old_key_ : row_.key));
  if (is_whole) format.write_row(new_row, row_);
  if (has_old && old_key_ != row_.key) TRY(table.topic.remove(old_key_, {"update", time_}));
  if (!is_whole) return give_up(table, "lacks a large value that the topic does not have either");
  return table.topic.put(row_,
                         {message_.kind == LogMessage::Kind::kInsert ? "insert" : "update", time_});
}

Result<void> ChangeReader::on_truncate() {
  for (const std::uint32_t id : message_.truncated)
    if (const auto found = relations_.find(id); found != relations_.end())
      TRY(found->second.table->topic.make_equal(
          {[](const auto&) { return Result<void>(); }, {"truncate", time_}}));
  return {};
}

Result<void> ChangeReader::on_change() {
  Transaction& t = *transaction_;
  if (t.changes == 0) {
    if (t.lsn < position_.last_lsn) {
      t.stored = INT64_MAX;
    } else if (t.lsn == position_.last_lsn && t.time == position_.last_time) {
      has_seen_last_ = true;
      t.stored = position_.last_changes;
    } else if (!has_seen_last_ || t.lsn < position_.lsn) {
      has_diverged_ = true;
    }
  }
  if (t.changes++ < t.stored || has_diverged_) return {};
  position_ = {t.lsn, t.lsn, t.time, t.changes - 1};  // TRUNCATE may commit before it is done.
  TRY(message_.kind == LogMessage::Kind::kTruncate ? on_truncate() : on_row());
  position_.last_changes = t.changes;
  return commits_.is_full() ? commit() : Result<void>();
}

Result<void> ChangeReader::on_message() {
  using enum LogMessage::Kind;
  if (message_.kind == kKeepalive) {
    is_asked_ = is_asked_ || message_.asks;
    if (!transaction_) reach(message_.lsn);
    return {};
  }
  if ((message_.kind == kBegin) == transaction_.has_value()) return malformed_change();
  switch (message_.kind) {
    case kBegin:
      transaction_ = {message_.lsn, message_.time};
      time_ = TimestampMs(message_.time / 1000 + kPostgresEpochMs);
      reach(message_.lsn);
      return {};
    case kCommit:
      transaction_.reset();
      reach(message_.lsn);
      return {};
    case kRelation:
      return on_relation();
    case kIgnored:
      return {};
    default:
      return on_change();
  }
}

/// It returns at the end of each transaction, and before the first change at `until` or beyond.
Result<bool> ChangeReader::take_frames(Lsn until) {
  if (!std::exchange(has_started_, true)) TRY(stream_.start(commits_.state.slot));
  for (int count = 0; count < kFramesAtOnce && reached_ < until && !has_diverged_; ++count) {
    TRY_ASSIGN(const std::string_view frame, stream_.next());
    if (frame.empty()) return false;
    TRY(message_.parse(frame) ? on_message() : malformed_change());
    if (!transaction_ || is_asked_) break;
  }
  return true;
}

Result<std::int64_t> ChangeReader::commit_in_time(bool is_caught_up) {
  const std::int64_t now = steady_ms();
  std::int64_t due_ms = kConfirmMs;
  if (!is_within_transaction() && commits_.holds_records()) {
    policy_.on_work(now);
    // A server that shuts down asks until all that it has sent is confirmed.
    due_ms = is_asked_ || commits_.is_half_full() ? 0 : policy_.wait_ms(now, is_caught_up);
  } else if (!is_within_transaction() && position_ != commits_.saved_position) {
    due_ms = is_asked_ || now - saved_ms_ >= kQuietSaveMs ? 0 : kConfirmMs;
  }
  if (due_ms == 0) {
    TRY(commit());
    saved_ms_ = steady_ms();
    policy_.on_commit(saved_ms_, saved_ms_ - now);
  }
  TRY(keep_alive());
  return std::min(due_ms, kConfirmMs);
}

void ChangeReader::wait_for_frame(std::int64_t ms) const {
  WaitSet wait;
  wait.add(signal_fd());
  wait.add(stream_.socket());
  wait.at_most(ms);
  wait.wait();
}

Result<ChangeReader::Ending> ChangeReader::read_until(Lsn until, std::int64_t pause_ms) {
  while (pending_signal() == 0) {
    TRY_ASSIGN(const bool has_come, take_frames(until));
    if (has_diverged_) return Ending::kDiverged;
    TRY_ASSIGN(const std::int64_t wait_ms, commit_in_time(!has_come));
    if (reached_ >= until || (!is_within_transaction() && steady_ms() >= pause_ms)) {
      if (commits_.holds_records()) TRY(commit());
      return reached_ >= until ? Ending::kReached : Ending::kPaused;
    }
    if (has_come) continue;
    wait_for_frame(std::min(wait_ms, kAskMs));
    // A server that is busy with other tables sends nothing by itself.
    if (steady_ms() - confirmed_ms_ >= kAskMs) TRY(confirm(true));
  }
  return fail(Errc::kCancelled, "cancelled");
}

Result<ChangeReader::Ending> ChangeReader::follow(
    const std::function<Result<bool>()>& is_outdated) {
  for (std::int64_t describe_ms = steady_ms() + kDescribeMs; pending_signal() == 0;) {
    TRY_ASSIGN(const bool has_come, take_frames(UINT64_MAX));
    if (has_diverged_) return Ending::kDiverged;
    TRY_ASSIGN(const std::int64_t wait_ms, commit_in_time(!has_come));
    if (!transaction_) {
      bool asks = std::ranges::any_of(tables_, [](const auto& t) { return t.saved.layout == 0; });
      if (const std::int64_t since = steady_ms(); !asks && since >= describe_ms) {
        TRY_ASSIGN(asks, is_outdated());
        describe_ms = steady_ms() + std::max(kDescribeMs, kWorkPerDescribe * (steady_ms() - since));
      }
      if (asks) return Ending::kOutdated;
      if (!has_come && !commits_.holds_records() && commits_.ends_following())
        return Ending::kStopped;
    }
    if (!has_come) wait_for_frame(wait_ms);
  }
  return fail(Errc::kCancelled, "cancelled");
}

Result<void> ChangeReader::finish() {
  if (!has_started_) return {};
  if (!has_diverged_) TRY(commit());
  has_started_ = false;
  stream_.stop();
  return {};
}

}  // namespace spool
