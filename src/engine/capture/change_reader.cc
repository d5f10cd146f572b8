#include "engine/capture/change_reader.h"

#include <fmt/format.h>

#include "backend/signals.h"
#include "runtime/commit_policy.h"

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

void read_tuple(WireFields& message, std::vector<SqlCell>& out) {
  out.resize(message.take<std::uint16_t>());
  for (SqlCell& cell : out) {
    const char kind = message.take<char>();
    cell = kind == 't'
               ? SqlCell{message.bytes(message.take<std::uint32_t>())}
               : SqlCell{{}, kind == 'u' ? SqlCell::Kind::kUnchanged : SqlCell::Kind::kNull};
  }
}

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
  return is_asked_ || steady_ms() - confirmed_ms_ >= kConfirmMs ? confirm(false) : Result<void>();
}

Result<void> ChangeReader::commit() {
  TRY(commits_.commit());
  return confirm(false);
}

Result<void> ChangeReader::on_relation(WireFields& message) {
  const auto id = message.take<std::uint32_t>();
  const auto table = std::ranges::find(tables_, id, [](const auto& t) { return t.source.id; });
  if (table == tables_.end()) {
    // A partition may have come and gone between two looks at the catalogue.
    const auto has_it = [&](const FollowedTable& t) { return t.source.partitions.contains(id); };
    if (transaction_->lsn >= position_.lsn && std::ranges::none_of(tables_, has_it))
      for (FollowedTable& t : tables_)
        if (t.source.kind == 'p') t.saved.layout = 0;
    return {};
  }
  message.string();  // the schema
  message.string();  // the name
  const bool marks_all = message.take<char>() == 'f';
  const RowFormat& now = table->source.format;
  std::vector<RowColumn> columns(message.take<std::uint16_t>());
  for (RowColumn& column : columns) {
    const bool is_marked = message.take<std::uint8_t>() != 0;
    const std::string_view name = message.string();
    const auto same = std::ranges::find(now.columns(), name, &RowColumn::name);
    const bool is_key = marks_all ? same != now.columns().end() && same->is_key : is_marked;
    const auto type = message.take<std::uint32_t>();
    TRY_ASSIGN(column, source_.column(name, type, message.take<std::int32_t>(), is_key));
  }
  // A part of the key would merge rows.
  if (marks_all && RowFormat(columns).key_count() != now.key_count())
    for (RowColumn& column : columns)
      column.is_key = false;
  const bool differs = columns != now.columns();
  relations_.insert_or_assign(id, Relation{&*table, RowFormat(std::move(columns)), differs});
  return {};
}

Result<void> ChangeReader::give_up(FollowedTable& table, std::string_view why, Hints hints) {
  // The key's last record is outdated now, and must not complete a later change.
  table.saved.layout = table.saved.shape = 0;
  table.topic_has_rows = false;
  if (std::exchange(table.has_lost_change, true)) return {};
  return context_.engine.counters->lose_file(
      {Level::kWarning,
       fmt::format("a change of {} {}, so the topic gets only the row's latest state",
                   table.source.name, why),
       std::move(hints)});
}

Result<bool> ChangeReader::fill_unchanged(const Relation& relation, std::string_view key) {
  members_.clear();
  for (std::size_t i = 0; i < new_.size(); ++i) {
    if (new_[i].kind != SqlCell::Kind::kUnchanged) continue;
    // The topic has a retyped column's values in their old form.
    if (relation.format.columns()[i].is_retyped_since(relation.table->saved.columns)) return false;
    if (members_.empty() && relation.table->topic_has_rows) {
      TRY_ASSIGN(auto last, relation.table->topic.last_value(key));
      if (last && !take_json_members(*last, members_)) return false;
    }
    const auto field =
        std::ranges::find(members_, relation.format.quoted_name(i), &JsonMember::name);
    if (field == members_.end() || field->value == "null") return false;
    new_[i] = {field->value, SqlCell::Kind::kJson};
  }
  return true;
}

Result<void> ChangeReader::on_row(char kind, WireFields& message) {
  const auto found = relations_.find(message.take<std::uint32_t>());
  if (found == relations_.end()) return {};
  const Relation& relation = found->second;
  FollowedTable& table = *relation.table;
  const RowFormat& format = relation.format;
  if (relation.differs) table.saved.layout = 0;

  const bool has_old = message.take<char>() != 'N';
  if (has_old) read_tuple(message, old_);
  if (has_old && kind != 'D') message.take<char>();
  if (kind != 'D') read_tuple(message, new_);
  const std::size_t width = format.columns().size();
  if (message.is_short() || (has_old ? old_.size() != width : kind == 'D') ||
      (kind != 'D' && new_.size() != width))
    return malformed_change();
  // An old row has null for each column that was not logged, and no large value is null.
  for (std::size_t i = 0; has_old && kind != 'D' && i < width; ++i)
    if (new_[i].kind == SqlCell::Kind::kUnchanged && old_[i].kind == SqlCell::Kind::kText)
      new_[i] = old_[i];
  if ((has_old && !format.write_key(old_, old_key_)) ||
      (kind != 'D' && !format.write_key(new_, row_.key)))
    return give_up(table, "lacks the key that the table has now");
  if (kind == 'D') return table.topic.remove(old_key_, {"delete", time_});

  TRY_ASSIGN(const bool is_whole, fill_unchanged(relation, has_old ? old_key_ : row_.key));
  if (is_whole) format.write_row(new_, row_);
  const bool has_moved = has_old && old_key_ != row_.key;
  if (has_moved) TRY(table.topic.remove(old_key_, {"update", time_}));
  if (is_whole)
    return table.topic.put(row_, kind == 'I' || has_moved,
                           {kind == 'I' ? "insert" : "update", time_});
  const std::string& sql = table.source.full_identity;
  return give_up(table, "lacks a large value that the topic does not have either",
                 {sql.empty() ? "" : "to get each change, in SQL, run:" + sql});
}

Result<void> ChangeReader::on_truncate(WireFields& message) {
  const auto count = message.take<std::uint32_t>();
  message.take<std::uint8_t>();  // the options
  for (std::uint32_t i = 0; i < count && !message.is_short(); ++i)
    if (const auto found = relations_.find(message.take<std::uint32_t>());
        found != relations_.end())
      TRY(found->second.table->topic.make_equal(
          {[](const auto&) { return Result<void>(); }, {"truncate", time_}}));
  return {};
}

Result<void> ChangeReader::on_change(char kind, WireFields& message) {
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
  TRY(kind == 'T' ? on_truncate(message) : on_row(kind, message));
  position_.last_changes = t.changes;
  return commits_.is_full() ? commit() : Result<void>();
}

Result<void> ChangeReader::on_frame(WireFields frame) {
  if (frame.take<char>() == 'k') {
    const auto lsn = frame.take<Lsn>();
    frame.take<std::int64_t>();  // the time
    is_asked_ = frame.take<char>() != 0 || is_asked_;
    if (!transaction_) reach(lsn);
    return {};
  }
  frame.bytes(3 * sizeof(Lsn));  // two positions and the time
  const char kind = frame.take<char>();
  if (kind == 'B') {
    transaction_ = {frame.take<Lsn>(), frame.take<std::int64_t>()};
    time_ = TimestampMs(transaction_->time / 1000 + kPostgresEpochMs);
    reach(transaction_->lsn);
  } else if (!transaction_) {
    return malformed_change();
  } else if (kind == 'C') {
    frame.bytes(1 + sizeof(Lsn));  // the flags, and where the commit begins
    transaction_.reset();
    reach(frame.take<Lsn>());
  } else if (kind == 'R') {
    TRY(on_relation(frame));
  } else if (kind == 'I' || kind == 'U' || kind == 'D' || kind == 'T') {
    TRY(on_change(kind, frame));
  }
  return frame.is_short() ? malformed_change() : Result<void>();
}

Result<ChangeReader::Ending> ChangeReader::run(std::optional<Lsn> until,
                                               const std::function<Result<bool>()>& is_outdated) {
  TRY(stream_.start(commits_.state.slot));
  CommitPolicy policy = CommitPolicy::for_checkpoints(!until, context_.options.linger_ms);
  std::int64_t saved_ms = steady_ms();
  std::int64_t describe_ms = saved_ms + kDescribeMs;
  const auto end_with = [&](Ending ending) -> Result<Ending> {
    if (ending != Ending::kDiverged) TRY(commit());
    stream_.stop();
    return ending;
  };
  for (std::uint32_t frames = 0; pending_signal() == 0;) {
    TRY_ASSIGN(const std::string_view frame, stream_.next());
    if (!frame.empty()) TRY(on_frame(WireFields(frame)));
    if (has_diverged_) return end_with(Ending::kDiverged);
    if (reached_ >= until.value_or(UINT64_MAX)) return end_with(Ending::kReached);
    if (!frame.empty() && transaction_ && !is_asked_ && ++frames % 1024 != 0) continue;

    const std::int64_t now = steady_ms();
    std::int64_t due_ms = kConfirmMs;
    if (!transaction_ && commits_.holds_records()) {
      policy.on_work(now);
      // A server that shuts down asks until all that it has sent is confirmed.
      due_ms = is_asked_ || commits_.is_half_full() ? 0 : policy.wait_ms(now, frame.empty());
    } else if (!transaction_ && position_ != commits_.saved_position) {
      due_ms = is_asked_ || now - saved_ms >= kQuietSaveMs ? 0 : kConfirmMs;
    }
    if (due_ms == 0) {
      TRY(commit());
      saved_ms = steady_ms();
      policy.on_commit(saved_ms, saved_ms - now);
    }
    TRY(keep_alive());
    if (!until && !transaction_) {
      bool asks = std::ranges::any_of(tables_, [](const auto& t) { return t.saved.layout == 0; });
      if (!asks && now >= describe_ms) {
        const std::int64_t since = steady_ms();
        TRY_ASSIGN(asks, is_outdated());
        describe_ms = steady_ms() + std::max(kDescribeMs, kWorkPerDescribe * (steady_ms() - since));
      }
      if (asks) return end_with(Ending::kOutdated);
      if (frame.empty() && !commits_.holds_records() && commits_.ends_following())
        return end_with(Ending::kStopped);
    }
    if (!frame.empty() || due_ms == 0) continue;
    WaitSet wait;
    wait.add(signal_fd());
    wait.add(stream_.socket());
    wait.at_most(std::min(due_ms, until ? kAskMs : kConfirmMs));
    wait.wait();
    // A server that is busy with other tables sends nothing by itself.
    if (until && steady_ms() - confirmed_ms_ >= kAskMs) TRY(confirm(true));
  }
  return fail(Errc::kCancelled, "cancelled");
}

}  // namespace spool
