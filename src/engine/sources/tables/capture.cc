#include "engine/sources/tables/capture.h"

#include <deque>

#include <fmt/format.h>

#include "backend/signals.h"
#include "engine/sources/tables/change_reader.h"
#include "engine/sources/tables/column_exclusions.h"
#include "engine/sources/tables/job_slot.h"
#include "engine/sources/tables/server_address.h"
#include "engine/sources/tables/transaction_wait.h"

namespace spool {
namespace {

/// With -f, comparisons are at least so far apart, and take at most a tenth of the time.
constexpr std::int64_t kComparePauseMs = 1000;
constexpr std::int64_t kPausePerCompare = 9;
/// While a snapshot is awaited, changes are stored for so long between two looks at it.
constexpr std::int64_t kChangesPerLookMs = 1000;
/// After so many scans in a row have given way, the job counts as stuck.
constexpr int kQuietRetreats = 3;
constexpr const char* kMakeEqual =
    "make the topic equal to the table, with tombstones for all other keys";

class Capture {
 public:
  explicit Capture(const CaptureContext& context) : context_(context) {}

  Result<void> run() {
    // A transaction cannot leave out a refused record, and the topic must not lack its row.
    if (const auto& refusals = context_.restarts.refusals; !refusals.empty())
      return fail(refusals.begin()->second);
    TRY(open());
    Result<void> done = keep_up();
    if (!done || context_.timed_out) slot_->clean_up();
    (void)slot_->report_size();
    return done;
  }

 private:
  using Ending = ChangeReader::Ending;
  /// What follows a step of the job.
  enum class Next : std::uint8_t { kGoOn, kDescribe, kEnd };

  Result<void> open() {
    TRY(commits_.load());
    for (auto& [topic, table] : state_.tables) {
      if (commits_.doubts_topics) table.shape = 0;
      if (file_.options.resend_doubtful) table.layout = 0;
    }
    TRY(commits_.commit());
    std::vector<std::string> names;
    for (const CaptureOptions::Table& table : options_.tables) {
      TopicProducer& topic = *context_.producer.topics().at(table.topic);
      topics_.emplace_back(context_, commits_, topic);
      TRY_ASSIGN(names.emplace_back(), slot_name_of(topic.info(), context_.backend));
    }
    TRY_ASSIGN(const std::string origin, source_.open());
    slot_.emplace(context_, state_, source_.db(), std::move(names));
    return check_source(origin);
  }

  Result<void> keep_up() {
    for (Next next = Next::kDescribe; next != Next::kEnd;) {
      if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
      TRY(describe());
      TRY_ASSIGN(next, options_.only_compares ? compare_and_pause() : take_changes());
    }
    return commits_.commit(Producer::Save::kLast);
  }

  SavedTable& saved(std::size_t i) { return state_.tables[options_.tables[i].topic]; }
  /// Hashes all that decides a row's record and partition, apart from its columns.
  std::uint64_t shape(std::size_t i) const {
    return hash_of_rows({{std::to_string(file_.options.job.selection.value_or(0)),
                          std::to_string(topics_[i].topic().partition_count())}});
  }
  std::uint64_t layout(std::size_t i) const {
    return hash_of_rows({{std::to_string(tables_[i].layout), tables_[i].sql_columns()}});
  }
  bool is_followed(std::size_t i) { return slot_->follows(tables_[i], saved(i)); }
  bool is_current(std::size_t i) {
    return is_followed(i) && saved(i).layout == layout(i) && saved(i).shape == shape(i);
  }
  bool are_all_current() {
    for (std::size_t i = 0; i < tables_.size(); ++i)
      if (!is_current(i)) return false;
    return true;
  }
  /// The topic has only the columns that the table has now, and so does the log from here on.
  void save_columns(std::size_t i) {
    saved(i).hidden = tables_[i].hidden;
    saved(i).columns.clear();
    for (const SourceColumn& column : tables_[i].columns)
      if (column.is_stored())
        saved(i).columns.push_back(
            {column.number, hash_of_word(column.row.name), column.row.type_hash});
  }

  /// A comparison with a wrong source would delete or overwrite every row, so it is refused.
  Result<void> check_source(const std::string& origin) {
    TRY_ASSIGN(const std::string address,
               source_.is_postgres() ? server_address(options_.database) : std::string());
    std::string doubt;
    if (state_.origin != origin) {
      doubt = fmt::format("the job has read {}, and --db is {}", state_.origin, origin);
    } else if (state_.address != address) {
      // A clone has the same origin. Only the slot shows that this is another way to the server.
      TRY_ASSIGN(const bool has_slot, ServerObjects(source_.db(), state_.slot).has_slot());
      if (!has_slot)
        doubt = fmt::format("the job has read the server at {}, and that at {} may be a clone",
                            state_.address, address);
    }
    if (!doubt.empty() && !state_.tables.empty()) {
      TRY(file_.decide(doubt, kMakeEqual, ""));
      if (std::exchange(state_.history, 0) != 0)
        reporter_.event(
            fmt::format("if the job's earlier server still exists, drop its slot {}", state_.slot));
    }
    state_.origin = origin;
    state_.address = address;
    return {};
  }

  /// Reads the catalogue, and refuses a table that is not that of its topic.
  Result<void> describe() {
    TRY_ASSIGN(tables_, source_.describe());
    TRY(source_.check(tables_));
    TRY(apply_exclusions(options_, state_, reporter_, tables_));
    state_.excluded = options_.excluded;
    for (std::size_t i = 0; i < tables_.size(); ++i) {
      const SourceTable& table = tables_[i];
      const std::string& topic = options_.tables[i].topic;
      if (!state_.tables.contains(topic)) {
        TRY(begin_table(i));
      } else if (saved(i).name != table.name && (saved(i).id != table.id || table.id == 0)) {
        TRY(file_.decide(fmt::format("topic '{}' has the rows of {}, not of {}", topic,
                                     saved(i).name, table.name),
                         kMakeEqual, ""));
        saved(i) = {};
      }
      SavedTable& known = saved(i);
      if (known.id != table.id) known.hidden.clear();
      for (const HiddenColumn& column : table.hidden)
        if (!std::ranges::contains(known.hidden, column)) known.hidden.push_back(column);
      known.name = table.name;
      known.id = table.id;
    }
    return {};
  }
  Result<void> begin_table(std::size_t i) {
    TRY_ASSIGN(const bool is_empty, topics_[i].is_empty());
    if (!is_empty)
      TRY(file_.decide(fmt::format("topic '{}' has records that this job has not stored",
                                   options_.tables[i].topic),
                       kMakeEqual, ""));
    for (const SourceColumn& column : tables_[i].columns)
      if (column.is_generated && !column.is_excluded)
        reporter_.advice(
            fmt::format("PostgreSQL sends no generated columns, so the records of {} lack {}",
                        tables_[i].name, sql_name(column.row.name)));
    has_new_table_ = true;
    return {};
  }

  /// A statement has waited in vain for a lock.
  Result<Next> on_locked_table() {
    TRY_ASSIGN(const std::string pid, source_.lock_holder(tables_));
    TRY_ASSIGN(const bool goes_on, waiting_.goes_on(pid));
    return goes_on ? Next::kDescribe : Next::kEnd;
  }

  Result<void> compare(std::size_t i, TimestampMs time) {
    reporter_.detail(
        fmt::format("comparing {} with topic '{}'", tables_[i].name, options_.tables[i].topic));
    const auto is_retyped_key = [&](const SourceColumn& column) {
      const SavedColumn* const earlier = saved(i).column_numbered(column.number);
      return column.row.is_key && earlier != nullptr && earlier->type != column.row.type_hash;
    };
    return topics_[i].make_equal(
        {.scan = std::bind_front(&TableSource::scan, &source_, std::cref(tables_[i])),
         .event = {"compare", time},
         // SQLite's keys 7 and '7' have the same text.
         .checks_keys = options_.has_key_from || !source_.is_postgres(),
         .repeats_changes =
             !options_.only_compares && std::ranges::any_of(tables_[i].columns, is_retyped_key)});
  }
  /// Compares all tables, or only those that are not current. `exported` names a slot's snapshot,
  /// or is empty. Unless the result is Next::kGoOn, that must be repeated with a new snapshot.
  Result<Next> compare_tables(const std::string& exported, TimestampMs time, bool all) {
    auto start = [&]() -> Result<TableSource::Start> {
      TRY_ASSIGN(const TableSource::Start begun, source_.begin_snapshot(exported, tables_));
      for (std::size_t i = 0; begun == TableSource::Start::kReady && i < tables_.size(); ++i)
        if (all || !is_current(i)) TRY(compare(i, time));
      return begun;
    }();
    const bool has_given_way = !source_.end_snapshot();
    if (!start && (!has_given_way || context_.producer.failed())) return start.take_error();
    if (commits_.holds_records()) TRY(commits_.commit());
    if (!start) {
      reporter_.report({++retreats_ < kQuietRetreats ? Level::kDetail : Level::kWarning,
                        "the comparison begins again, because another session needed to lock a "
                        "table"});
      return Next::kDescribe;
    }
    if (*start == TableSource::Start::kAltered) return Next::kDescribe;
    if (*start == TableSource::Start::kLocked) return on_locked_table();
    waiting_.end();
    retreats_ = 0;
    return Next::kGoOn;
  }

  Result<Next> compare_and_pause() {
    if (source_.is_postgres() && (std::exchange(has_new_table_, false) || !state_.slot.empty()))
      TRY(slot_->retire_all());
    const std::int64_t since = steady_ms();
    for (std::size_t i = 0; i < tables_.size(); ++i)
      save_columns(i);
    TRY_ASSIGN(const Next next, compare_tables({}, SystemClock().now(), true));
    if (next != Next::kGoOn) return next;
    if (!options_.follow || commits_.ends_following()) return Next::kEnd;
    WaitSet wait;
    wait.add(signal_fd());
    wait.at_most(options_.linger_ms.value_or(
        std::max(kComparePauseMs, kPausePerCompare * (steady_ms() - since))));
    wait.wait();
    return Next::kDescribe;
  }

  Result<Next> take_changes() {
    ChangeStream stream;
    auto opened = slot_->open(tables_, stream);
    if (!opened && opened.error().code == Errc::kTimeout) return on_locked_table();
    TRY_ASSIGN(const std::optional<Lsn> confirmed, std::move(opened));
    TRY(slot_->report_size());
    if (!confirmed) return resynchronize(stream, nullptr);
    std::vector<FollowedTable> followed;
    for (std::size_t i = 0; i < tables_.size(); ++i)
      if (is_followed(i))
        followed.push_back({tables_[i], topics_[i], saved(i), saved(i).shape == shape(i)});
    ChangeReader reader(context_, commits_, source_, stream, *confirmed, std::move(followed));
    if (slot_->needs_new() || !are_all_current()) {
      ChangeStream session;
      TRY(session.open(options_.database));
      return resynchronize(session, &reader);
    }
    const auto is_outdated = [&]() -> Result<bool> {
      TRY_ASSIGN(const bool has_changed, slot_->inspect(stream));
      return has_changed ? true : source_.is_outdated(tables_);
    };
    TRY_ASSIGN(const Ending ending,
               options_.follow ? reader.follow(is_outdated) : reader.read_until(stream.log_end));
    TRY(reader.finish());
    if (ending == Ending::kDiverged) slot_->on_diverged();
    const bool is_done = ending == Ending::kReached && are_all_current();
    return is_done || ending == Ending::kStopped ? Next::kEnd : Next::kDescribe;
  }

  /// Gets a snapshot from `session`. Meanwhile `reader`, if there is one, stores the changes that
  /// are known to precede the snapshot, and then the rest of those.
  Result<Next> await_snapshot(ChangeStream& session, ChangeReader* reader,
                              ServerObjects::Snapshot& out) {
    ServerObjects& objects = slot_->objects();
    TRY(objects.request_snapshot(session, slot_->needs_new()));
    std::string blocker_pid;
    for (Lsn before = 0;;) {
      TRY_ASSIGN(const auto snapshot, ServerObjects::poll_snapshot(session));
      if (snapshot) {
        out = *snapshot;
        before = out.lsn;
      } else {
        TRY_ASSIGN(const auto blocker, objects.blocker_of(session));
        if (blocker) before = blocker->before;
        if (blocker) blocker_pid = blocker->pid;
        TRY(slot_->inspect(session));
      }
      if (reader != nullptr) {
        TRY_ASSIGN(
            const Ending ending,
            reader->read_until(before, snapshot ? INT64_MAX : steady_ms() + kChangesPerLookMs));
        if (ending == Ending::kDiverged) slot_->on_diverged();
        if (ending == Ending::kDiverged) return Next::kDescribe;
      }
      // An older snapshot would undo a change that is stored.
      if (snapshot) return state_.position.last_lsn < out.lsn ? Next::kGoOn : Next::kDescribe;
      TRY_ASSIGN(const bool goes_on, waiting_.goes_on(blocker_pid));
      if (!goes_on) return Next::kEnd;
    }
  }

  /// Takes a snapshot, stores the changes before it if the slot has them, and compares the tables.
  /// Nothing says that a table is current until its comparison is committed.
  Result<Next> resynchronize(ChangeStream& session, ChangeReader* reader) {
    ServerObjects::Snapshot snapshot{};
    TRY_ASSIGN(Next next, await_snapshot(session, reader, snapshot));
    if (reader != nullptr) TRY(reader->finish());
    if (next != Next::kGoOn) return next;
    TRY_ASSIGN(const bool is_republished, slot_->inspect(session));
    if (is_republished) return Next::kDescribe;
    TRY_ASSIGN(next, compare_tables(snapshot.name, SystemClock().now(), reader == nullptr));
    if (next != Next::kGoOn) return next;

    for (std::size_t i = 0; i < tables_.size(); ++i)
      if (reader != nullptr && !is_followed(i) && saved(i).membership != 0)
        TRY(report_capture_gap(context_,
                               tables_[i].name + " was replaced, or has left the publication"));
    if (slot_->needs_new()) {
      // A run that finds the new slot without its position must know that it has none.
      TRY(commits_.commit());
      TRY(slot_->keep(session, snapshot.lsn));
    }
    for (std::size_t i = 0; i < tables_.size(); ++i) {
      saved(i).membership = slot_->publication().membership(tables_[i].id);
      saved(i).layout = layout(i);
      saved(i).shape = shape(i);
      save_columns(i);
    }
    TRY(commits_.commit());
    return options_.follow ? Next::kDescribe : Next::kEnd;
  }

  const CaptureContext& context_;
  const CaptureOptions& options_ = context_.options;
  const Reporter reporter_ = context_.restarts.reporter();
  ResumeFile& file_ = *context_.producer.resume_file();
  CaptureCommits commits_{context_};
  CaptureState& state_ = commits_.state;
  TableSource source_{options_};
  std::optional<JobSlot> slot_;
  TransactionWait waiting_{context_, commits_};
  std::vector<SourceTable> tables_;  ///< These two are in the order of CaptureOptions::tables.
  std::deque<TableTopic> topics_;
  bool has_new_table_ = false;
  int retreats_ = 0;  ///< So many scans in a row have given way.
};

}  // namespace

Result<void> run_capture(const CaptureContext& context) {
  Result<void> done = Capture(context).run();
  if (!done) context.producer.discard();
  return context.producer.failed() ? Result<void>() : done;  // finish() returns its error.
}

}  // namespace spool
