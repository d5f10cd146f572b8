#include "engine/capture/server_objects.h"

#include <fmt/format.h>

#include "backend/signals.h"
#include "base/host_name.h"
#include "base/long_wait.h"
#include "base/text_file.h"

namespace spool {
namespace {

constexpr std::size_t kSlotTopicMax = 32;
constexpr std::int64_t kSlotWaitMs = 10'000;
constexpr int kSlotPollMs = 20;

/// Filters and column lists came with PostgreSQL 15.
constexpr const char* kPublicationQuery = R"sql(
  select p.oid, p.xmin, pubinsert and pubupdate and pubdelete and pubtruncate and pubviaroot
      and not puballtables and coalesce(to_jsonb(p)->>'pubgencols', 'n') = 'n',
    prrelid, r.oid, coalesce(to_jsonb(r)->>'prqual', to_jsonb(r)->>'prattrs') is null
  from pg_publication p left join pg_publication_rel r on prpubid = p.oid where pubname = $1)sql";

constexpr const char* kSlotQuery = R"sql(
  select active_pid, confirmed_flush_lsn, plugin = 'pgoutput' and database = current_database()
    and wal_status <> 'lost' and to_jsonb(s)->>'invalidation_reason' is null
  from pg_replication_slots s where slot_name = $1)sql";

}  // namespace

std::string new_slot_name(const CaptureOptions& options) {
  std::string topic = options.tables.front().topic.substr(0, kSlotTopicMax);
  for (char& c : topic)
    c = c == '.' || c == '-' ? '_' : static_cast<char>(std::tolower(c));
  return fmt::format("spool_{}_{:08x}", topic,
                     hash_of_rows({{host_name(), options.resume_path}}) >> 32);
}

Result<ServerObjects::Publication> ServerObjects::publication() {
  TRY_ASSIGN(const auto rows, db_.query(kPublicationQuery, {{name_}}));
  Publication out;
  for (const auto& row : rows) {
    if (row[2] == "t") out.id = hash_of_rows({{row[0], row[1]}});
    if (std::uint32_t table = 0; number(row[3], table))
      out.members[table] = row[5] == "t" ? hash_of_rows({{row[3], row[4]}}) : 0;
  }
  return out;
}

Result<ServerObjects::Publication> ServerObjects::prepare(const std::vector<SourceTable>& tables,
                                                          ChangeStream& stream,
                                                          const std::string& url) {
  TRY_ASSIGN(const auto server,
             db_.query("select current_setting('wal_level'), rolsuper or rolreplication "
                       "from pg_roles where rolname = current_user"));
  if (server[0][0] != "logical")
    return fail(Errc::kUsage,
                "the server logs no changes, because its wal_level is " + server[0][0],
                {"to change that from its next restart on, in SQL, run: alter system set wal_level "
                 "= logical;",
                 kCompareHint});
  TRY_ASSIGN(Publication found, publication());
  std::string names;
  bool has_all = true;
  for (const SourceTable& table : tables) {
    names += (names.empty() ? "" : ", ") + table.name;
    has_all = has_all && found.members[table.id] != 0;
  }
  std::string change;
  if (found.id == 0) {
    change = fmt::format(
        " drop publication if exists {0}; create publication {0} for table {1} "
        "with (publish_via_partition_root);",
        name_, names);
  } else if (!has_all || found.members.size() != tables.size()) {
    change = fmt::format(" alter publication {} set table {};", name_, names);
  }

  std::string rights;
  Result<void> done = stream.open(url);
  if (!done && done.error().code == Errc::kLoginRefused) {
    // With the right, no sender is free. A hosted service may give the right through a role.
    done.error().code = server[0][1] == "t" ? Errc::kUnreachable : Errc::kDenied;
    rights = fmt::format(" alter role {} replication;", db_.user());
  }
  if (!std::ranges::all_of(tables, &SourceTable::is_readable)) {
    rights += fmt::format(" grant select on {} to {};", names, db_.user());
    if (done) done = fail(Errc::kDenied, fmt::format("{} may not read {}", db_.user(), names));
  }
  if (done && change.empty()) return found;
  if (done) {
    const LongWait waiting("a lock on " + names);
    auto changed = stream.run(change);
    if (changed) return publication();
    done = changed.take_error();
  }
  if (done.error().code == Errc::kDenied)
    done.error().hints = {"in SQL, as a superuser, run:" + rights + change};
  return done.take_error();
}

Result<std::optional<Lsn>> ServerObjects::slot() {
  for (const std::int64_t since = steady_ms(); pending_signal() == 0; wait_for({}, kSlotPollMs)) {
    TRY_ASSIGN(const auto rows, db_.query(kSlotQuery, {{name_}}));
    if (rows.empty() || rows[0][0].empty())
      return !rows.empty() && rows[0][2] == "t" ? std::optional(parse_lsn(rows[0][1]))
                                                : std::nullopt;
    if (steady_ms() - since >= kSlotWaitMs)
      return fail(
          Errc::kUnreachable,
          fmt::format("process {} of the server is using the slot {}", rows[0][0], name_),
          {fmt::format("if its client is gone, in SQL, run: select pg_terminate_backend({});",
                       rows[0][0])});
  }
  return fail(Errc::kCancelled, "cancelled");
}

Result<ServerObjects::Snapshot> ServerObjects::take_snapshot(ChangeStream& session, bool is_kept) {
  TRY_ASSIGN(const auto room,
             session.run("select current_setting('max_replication_slots')::int - count(*), "
                         "pg_backend_pid() from pg_replication_slots"));
  if (int free = 0; number(room[0][0], free) && free < (is_kept ? 2 : 1))
    return fail(Errc::kUnreachable, "the server has too few free replication slots",
                {"drop the unused ones of pg_replication_slots, or raise max_replication_slots"});
  temporary_ = fmt::format("{}_{}", name_, room[0][1]);
  const LongWait waiting("the transactions that are open in PostgreSQL to end");
  TRY_ASSIGN(
      const auto rows,
      session.run(fmt::format(
          "CREATE_REPLICATION_SLOT {} TEMPORARY LOGICAL pgoutput EXPORT_SNAPSHOT", temporary_)));
  return Snapshot{parse_lsn(rows.at(0).at(1)), rows.at(0).at(2)};
}

Result<void> ServerObjects::keep_slot(ChangeStream& session) {
  TRY(
      session.run(fmt::format("select pg_copy_logical_replication_slot('{0}', '{1}', false), "
                              "pg_drop_replication_slot('{0}')",
                              temporary_, name_)));
  return {};
}

Result<void> ServerObjects::drop_slot() {
  TRY(slot());
  TRY(db_.query(
      "select pg_drop_replication_slot(slot_name) from pg_replication_slots where slot_name = $1",
      {{name_}}));
  return {};
}

Result<void> ServerObjects::announce(const Reporter& reporter) {
  TRY_ASSIGN(const auto limit, db_.query("show max_slot_wal_keep_size"));
  reporter.event(
      fmt::format(
          "created the slot {}, for which the server keeps its log until this job has read it",
          name_),
      {limit[0][0] != "-1"
           ? ""
           : "so that a dead job cannot fill the server's disk, set max_slot_wal_keep_size",
       fmt::format("when you retire the job, in SQL, run: select pg_drop_replication_slot('{0}'); "
                   "drop publication {0};",
                   name_)});
  return {};
}

}  // namespace spool
