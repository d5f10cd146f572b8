#include "engine/capture/capture.h"

#include <deque>

#include <fmt/format.h>

#include "backend/signals.h"
#include "base/long_wait.h"
#include "engine/capture/change_reader.h"
#include "engine/capture/server_objects.h"

namespace spool {
namespace {

/// With -f, comparisons are at least so far apart, and take at most a tenth of the time.
constexpr std::int64_t kComparePauseMs = 1000;
constexpr std::int64_t kPausePerCompare = 9;
constexpr const char* kMakeEqual =
    "make the topic equal to the table, with tombstones for all other keys";
constexpr const char* kOfRestoredServer = "is that of a restored server";

class Capture {
 public:
  explicit Capture(const CaptureContext& context) : context_(context) {}

  Result<void> run() {
    // A transaction cannot leave out a refused record, and the topic must not lack its row.
    if (const auto& refusals = context_.restarts.refusals; !refusals.empty())
      return fail(refusals.begin()->second);
    TRY(commits_.load());
    if (!options_.only_compares && state_.slot.empty()) state_.slot = new_slot_name(options_);
    forget_unusable();
    TRY(commits_.commit());
    for (const CaptureOptions::Table& table : options_.tables)
      topics_.emplace_back(context_, commits_, *context_.producer.topics().at(table.topic));
    TRY_ASSIGN(const std::string origin, source_.open());
    TRY_ASSIGN(tables_, describe());
    TRY(check_origin(origin));
    objects_.emplace(source_.db(), state_.slot);
    for (;;) {
      TRY(check_tables());
      TRY_ASSIGN(const bool goes_on, options_.only_compares ? compare_and_pause() : take_changes());
      if (!goes_on) return commits_.commit(Producer::Save::kLast);
      TRY_ASSIGN(tables_, describe());
    }
  }

 private:
  using Ending = ChangeReader::Ending;

  SavedTable& saved(std::size_t i) { return state_.tables[options_.tables[i].topic]; }
  /// Hashes all that decides a row's record and partition.
  std::uint64_t shape(std::size_t i) const {
    const JobDefinition& job = file_.options.job;
    return hash_of_rows(
        {{fmt::format("{} {} {}", job.selection.value_or(0), job.program.value_or(0),
                      topics_[i].topic().partition_count())}});
  }
  /// Returns whether the slot has all changes of the table since its last comparison.
  bool is_followed(std::size_t i) {
    return saved(i).membership == publication_.members[tables_[i].id];
  }
  bool is_current(std::size_t i) {
    return is_followed(i) && saved(i).layout == tables_[i].layout && saved(i).shape == shape(i);
  }
  bool are_all_current() {
    for (std::size_t i = 0; i < tables_.size(); ++i)
      if (!is_current(i)) return false;
    return true;
  }

  void forget_unusable() {
    for (auto& [topic, table] : state_.tables) {
      if (!std::ranges::contains(options_.tables, topic, &CaptureOptions::Table::topic))
        table.membership = 0;
      if (commits_.doubts_topics) table.shape = 0;
      if (file_.options.resend_doubtful) table.layout = 0;
    }
  }

  /// A comparison with a wrong source would delete every row, so such slips are refused.
  Result<void> check_origin(const std::string& origin) {
    if (state_.origin != origin && !state_.tables.empty()) {
      TRY(file_.decide(fmt::format("the job has read {}, and --db is {}", state_.origin, origin),
                       kMakeEqual, ""));
      state_.history = 0;
    }
    state_.origin = origin;
    return {};
  }
  Result<void> check_tables() {
    for (std::size_t i = 0; i < tables_.size(); ++i) {
      const SourceTable& table = tables_[i];
      const std::string& topic = options_.tables[i].topic;
      if (!options_.only_compares && table.obstacle) return fail(*table.obstacle);
      for (const SourceTable& other : tables_)
        if (&other != &table && (other.name == table.name || other.partitions.contains(table.id)))
          return fail(Errc::kUsage,
                      fmt::format("--from-table names the rows of {} twice", table.name));
      if (!state_.tables.contains(topic)) {
        TRY_ASSIGN(const bool is_empty, topics_[i].is_empty());
        if (!is_empty)
          TRY(file_.decide(
              fmt::format("topic '{}' has records that this job has not stored", topic), kMakeEqual,
              ""));
        TRY(check_new_table(table));
      } else if (saved(i).name != table.name && (saved(i).id != table.id || table.id == 0)) {
        TRY(file_.decide(fmt::format("topic '{}' has the rows of {}, not of {}", topic,
                                     saved(i).name, table.name),
                         kMakeEqual, ""));
        saved(i) = {};
      }
      saved(i).name = table.name;
      saved(i).id = table.id;
    }
    return {};
  }
  Result<void> check_new_table(const SourceTable& table) {
    if (!table.generated.empty())
      reporter_.advice("PostgreSQL sends no generated columns, so the records lack " +
                       table.generated);
    if (options_.only_compares || context_.filter == nullptr) return {};
    TRY_ASSIGN(const auto large,
               source_.db().query("select from pg_class where oid in (select $1::oid union select "
                                  "relid from pg_partition_tree($1::oid)) "
                                  "and relreplident <> 'f' and pg_relation_size(reltoastrelid) > 0",
                                  {{std::to_string(table.id)}}));
    if (large.empty()) return {};
    return fail(
        Errc::kUsage,
        fmt::format(
            "the updates of {} leave out large values, and a filtered topic cannot supply them",
            table.name),
        {"filter the topic with consume instead, or in SQL, run:" + table.full_identity});
  }

  Result<std::vector<SourceTable>> describe() {
    std::vector<SourceTable> out;
    for (const CaptureOptions::Table& table : options_.tables) {
      TRY_ASSIGN(out.emplace_back(), source_.describe(table.name));
    }
    return out;
  }
  /// Returns whether the catalogue has changed since `tables_` and `publication_` were read.
  Result<bool> is_outdated() {
    TRY_ASSIGN(const auto now, describe());
    TRY_ASSIGN(const auto publication,
               options_.only_compares ? publication_ : objects_->publication());
    return publication != publication_ ||
           !std::ranges::equal(now, tables_, {}, &SourceTable::layout, &SourceTable::layout);
  }

  Result<void> retire_slot() {
    TRY(objects_->drop_slot());
    if (const auto dropped = source_.db().query("drop publication if exists " + state_.slot);
        !dropped)
      reporter_.event(
          dropped.error().summary(),
          {fmt::format("in SQL, as its owner, run: drop publication {};", state_.slot)});
    if (std::exchange(state_.history, 0) != 0)
      reporter_.event(
          fmt::format("dropped the slot {}, which --compare does not need", state_.slot));
    state_.slot.clear();
    return {};
  }

  Result<void> compare(std::size_t i, TimestampMs time) {
    reporter_.detail(
        fmt::format("comparing {} with topic '{}'", tables_[i].name, options_.tables[i].topic));
    const auto is_retyped_key = [&](const RowColumn& column) {
      return column.is_key && column.is_retyped_since(saved(i).columns);
    };
    return topics_[i].make_equal(
        {.scan = std::bind_front(&TableSource::scan, &source_, std::cref(tables_[i])),
         .event = {"compare", time},
         // SQLite's keys 7 and '7' have the same text.
         .checks_keys = options_.has_key_from || !source_.is_postgres(),
         .repeats_changes = !options_.only_compares &&
                            std::ranges::any_of(tables_[i].format.columns(), is_retyped_key)});
  }
  /// Returns false, and ends the snapshot, if a table was altered while the snapshot was taken.
  Result<bool> begin_snapshot(const std::string& exported) {
    const LongWait waiting("a lock on the tables");
    TRY(source_.begin_snapshot(exported, tables_));
    TRY_ASSIGN(const bool is_altered, is_outdated());
    if (is_altered) TRY(source_.end_snapshot());
    return !is_altered;
  }

  // The next three return whether the job goes on.

  Result<bool> compare_and_pause() {
    if (!state_.slot.empty() && source_.is_postgres()) TRY(retire_slot());
    const std::int64_t since = steady_ms();
    TRY_ASSIGN(const bool has_begun, begin_snapshot({}));
    if (!has_begun) return true;
    for (std::size_t i = 0; i < tables_.size(); ++i)
      TRY(compare(i, SystemClock().now()));
    TRY(source_.end_snapshot());
    if (commits_.holds_records()) TRY(commits_.commit());
    if (!options_.follow || commits_.ends_following()) return false;
    WaitSet wait;
    wait.add(signal_fd());
    wait.at_most(options_.linger_ms.value_or(
        std::max(kComparePauseMs, kPausePerCompare * (steady_ms() - since))));
    wait.wait();
    return pending_signal() == 0;
  }

  Result<bool> take_changes() {
    ChangeStream session;
    TRY_ASSIGN(publication_, objects_->prepare(tables_, session, options_.database));
    TRY_ASSIGN(std::optional<Lsn> confirmed, objects_->slot());
    const std::uint64_t history =
        hash_of_rows({{session.timeline, std::to_string(publication_.id)}});
    if (gap_.empty() && state_.history != 0)
      gap_ = !confirmed                              ? "is missing or invalidated"
             : history != state_.history             ? "has another timeline or publication"
             : *confirmed > state_.position.lsn      ? "has passed the job's position"
             : session.log_end < state_.position.lsn ? kOfRestoredServer
                                                     : "";
    if (state_.history == 0 || !gap_.empty()) {
      TRY(objects_->drop_slot());
      confirmed.reset();
    }
    if (!confirmed || !are_all_current()) return resynchronize(session, confirmed, history);
    TRY_ASSIGN(const Ending ending,
               read_changes(session, *confirmed,
                            options_.follow ? std::nullopt : std::optional(session.log_end)));
    return ending == Ending::kReached ? !are_all_current() : ending != Ending::kStopped;
  }

  /// Takes a snapshot, stores the changes before it if the slot has them, and compares the tables.
  /// Nothing says that a table is current until its comparison is committed.
  Result<bool> resynchronize(ChangeStream& session, std::optional<Lsn> confirmed,
                             std::uint64_t history) {
    TRY_ASSIGN(const auto snapshot, objects_->take_snapshot(session, !confirmed));
    const TimestampMs time = SystemClock().now();
    TRY_ASSIGN(const bool has_begun, begin_snapshot(snapshot.name));
    if (!has_begun) return true;
    if (confirmed) {
      TRY(session.open(options_.database));  // This drops the temporary slot.
      TRY_ASSIGN(const Ending ending, read_changes(session, *confirmed, snapshot.lsn));
      if (ending == Ending::kDiverged) TRY(source_.end_snapshot());
      if (ending == Ending::kDiverged) return true;
    }
    for (std::size_t i = 0; i < tables_.size(); ++i)
      if (!confirmed || !is_current(i)) TRY(compare(i, time));
    TRY(source_.end_snapshot());
    if (!confirmed) {
      // A run that finds the new slot without its position must find all the rows too.
      TRY(commits_.commit());
      TRY(objects_->keep_slot(session));
      TRY(gap_.empty()
              ? objects_->announce(reporter_)
              : report_gap(fmt::format("the slot {} {}", state_.slot, std::exchange(gap_, {}))));
      state_.history = history;
      state_.position = {snapshot.lsn, snapshot.lsn - 1};
    }
    for (std::size_t i = 0; i < tables_.size(); ++i) {
      if (confirmed && !is_followed(i) && saved(i).membership != 0)
        TRY(report_gap(tables_[i].name + " was replaced, or has left the publication"));
      saved(i) = {tables_[i].name, tables_[i].id, publication_.members[tables_[i].id],
                  tables_[i].layout, shape(i)};
      for (const RowColumn& column : tables_[i].format.columns())
        saved(i).columns += column.signature;
    }
    TRY(commits_.commit());
    return options_.follow;
  }

  Result<Ending> read_changes(ChangeStream& session, Lsn confirmed, std::optional<Lsn> until) {
    std::vector<FollowedTable> followed;
    const bool has_jq = context_.filter != nullptr && context_.filter->jq();
    for (std::size_t i = 0; i < tables_.size(); ++i)
      if (is_followed(i))
        followed.push_back(
            {tables_[i], topics_[i], saved(i), !has_jq && saved(i).shape == shape(i)});
    ChangeReader reader(context_, commits_, source_, session, confirmed, std::move(followed));
    TRY_ASSIGN(const Ending ending,
               reader.run(until, std::bind_front(&Capture::is_outdated, this)));
    if (ending == Ending::kDiverged) gap_ = kOfRestoredServer;
    return ending;
  }
  Result<void> report_gap(const std::string& why) const {
    return context_.engine.counters->lose_file(
        {Level::kWarning,
         why + "; the topic has the latest rows again, but may lack changes before them"});
  }

  const CaptureContext& context_;
  const CaptureOptions& options_ = context_.options;
  const Reporter reporter_ = context_.restarts.reporter();
  ResumeFile& file_ = *context_.producer.resume_file();
  CaptureCommits commits_{context_};
  CaptureState& state_ = commits_.state;
  TableSource source_{options_};
  std::optional<ServerObjects> objects_;
  ServerObjects::Publication publication_;
  std::vector<SourceTable> tables_;  ///< These two are in the order of CaptureOptions::tables.
  std::deque<TableTopic> topics_;
  std::string gap_;  ///< This says why the slot cannot continue the topics, or is empty.
};

}  // namespace

Result<void> run_capture(const CaptureContext& context) {
  Result<void> done = Capture(context).run();
  if (!done) context.producer.discard();
  return context.producer.failed() ? Result<void>() : done;  // finish() returns its error.
}

}  // namespace spool
