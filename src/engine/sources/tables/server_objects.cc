#include "engine/sources/tables/server_objects.h"

#include <fmt/format.h>

#include "backend/signals.h"
#include "base/text_file.h"
#include "engine/sources/tables/change_stream.h"
#include "format/human_numbers.h"

namespace spool {
namespace {

/// A slot's name has at most 63 bytes, and a temporary one also has a pid.
constexpr std::size_t kSlotTopicMax = 13;
constexpr std::int64_t kSlotWaitMs = 10'000;
constexpr int kSlotPollMs = 20;

constexpr const char* kLogEndSql =
    "case when pg_is_in_recovery() then pg_last_wal_replay_lsn() "
    "else pg_current_wal_flush_lsn() end";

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

/// Returns the GRANT that a snapshot of the table needs, or nothing.
std::string missing_grant(const SourceTable& table, const std::string& user) {
  const auto is_denied = [](const SourceColumn& c) { return c.is_stored() && !c.is_readable; };
  if (std::ranges::none_of(table.columns, is_denied)) return {};
  return fmt::format(" grant select{} on {} to {};",
                     table.hidden.empty() ? "" : " (" + table.sql_columns() + ")", table.name,
                     user);
}

std::string retiring_sql(const std::string& name, bool has_publication) {
  return fmt::format("select pg_drop_replication_slot('{}');{}", name,
                     has_publication ? fmt::format(" drop publication {};", name) : "");
}

}  // namespace

Result<std::string> slot_name_of(const TopicInfo& topic, Backend& backend) {
  std::string out = "spool_";
  for (const char c : folded_name(topic.name.substr(0, kSlotTopicMax)))
    out += c == '.' || c == '-' ? '_' : c;
  out += '_';
  if (topic.id) {
    for (const unsigned char byte : topic.id->bytes())
      out += fmt::format("{:02x}", byte);
    return out;
  }
  // Some brokers have no topic IDs.
  TRY_ASSIGN(const std::string cluster, backend.cluster_id());
  return fmt::format("{}{:016x}", out, hash_of_rows({{cluster, topic.name}}));
}

/// The value is a list of names, or such as `ANY 2 (a, "b c", *)`.
bool names_standby(std::string_view setting, std::string_view application_name) {
  std::vector<std::string> names(1);
  bool is_quoted = false;
  for (std::size_t i = 0; i < setting.size(); ++i) {
    const char c = setting[i];
    if (c == '"') {
      if (!is_quoted && i > 0 && setting[i - 1] == '"') names.back() += c;
      is_quoted = !is_quoted;
    } else if (!is_quoted && c == '(') {
      names.assign(1, {});
    } else if (!is_quoted && c == ',') {
      names.emplace_back();
    } else if (is_quoted || (c != ')' && std::isspace(static_cast<unsigned char>(c)) == 0)) {
      names.back() += c;
    }
  }
  const std::string own = folded_name(std::string(application_name));
  return std::ranges::any_of(names, [&](const std::string& name) {
    return name == "*" || (!name.empty() && folded_name(name) == own);
  });
}

Result<bool> ServerObjects::has_slot() {
  TRY_ASSIGN(const auto rows, db_.query(kSlotQuery, {{name_}}));
  return !rows.empty();
}

Result<bool> ServerObjects::has_any() {
  TRY_ASSIGN(const auto rows, db_.query(kPublicationQuery, {{name_}}));
  return rows.empty() ? has_slot() : true;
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

/// If it fails with Errc::kDenied, `rights` has the SQL that gives the right.
Result<void> ServerObjects::open_stream(ChangeStream& stream, const std::string& url,
                                        std::string& rights) {
  Result<void> done = stream.open(url);
  if (done || done.error().code == Errc::kCancelled) return done;
  // If this query works, the server is up, and refuses only replication.
  TRY_ASSIGN(const auto facts,
             db_.query("select rolsuper or rolreplication, (select count(*) from "
                       "pg_stat_replication) >= current_setting('max_wal_senders')::int "
                       "from pg_roles where rolname = current_user"));
  Error& error = done.error();
  if (facts.at(0).at(1) == "t") {
    error.code = Errc::kUnreachable;
    error.hints = {"the server has no free WAL sender: raise max_wal_senders"};
    return done;
  }
  error.hints = {"if --db names a pooler, such as PgBouncer, connect to the server directly"};
  // A hosted service may give the right through a role, so only a refusal shows that it is missing.
  if (error.code == Errc::kLoginRefused)
    error.code = facts.at(0).at(0) == "t" ? Errc::kUnreachable : Errc::kDenied;
  if (error.code == Errc::kDenied) rights = fmt::format(" alter role {} replication;", db_.user());
  return done;
}

Result<ServerObjects::Publication> ServerObjects::prepare(const std::vector<SourceTable>& tables,
                                                          ChangeStream& stream,
                                                          const std::string& url) {
  TRY_ASSIGN(const auto level, db_.query("show wal_level"));
  if (level.at(0).at(0) != "logical")
    return fail(Errc::kUsage, "the server logs no changes, because its wal_level is " + level[0][0],
                {"to change that from its next restart on, in SQL, run: alter system set wal_level "
                 "= logical;",
                 kCompareHint});
  TRY_ASSIGN(Publication found, publication());
  std::string names;
  std::string grants;
  bool has_all = true;
  for (const SourceTable& table : tables) {
    names += (names.empty() ? "" : ", ") + table.name;
    grants += missing_grant(table, db_.user());
    has_all = has_all && found.membership(table.id) != 0;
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
  Result<void> done = open_stream(stream, url, rights);
  if (done) TRY(check_not_synchronous(stream));
  if (done && !grants.empty())
    done = fail(Errc::kDenied, fmt::format("{} may not read all of {}", db_.user(), names));
  if (done && change.empty()) return found;
  if (done) {
    // The caller tries again. Autovacuum yields its lock only after a wait of a second.
    auto changed = stream.run("set local lock_timeout = '2s';" + change);
    has_made_publication_ = has_made_publication_ || (changed && found.id == 0);
    if (changed) return publication();
    done = changed.take_error();
  }
  if (Hints& hints = done.error().hints; done.error().code == Errc::kDenied)
    hints.insert(hints.begin(), "in SQL, as a superuser, run:" + rights + grants + change);
  return done.take_error();
}

Result<void> ServerObjects::check_not_synchronous(const ChangeStream& stream) {
  TRY_ASSIGN(const auto rows, db_.query("show synchronous_standby_names"));
  const std::string& setting = rows.at(0).at(0);
  if (!names_standby(setting, stream.application_name)) return {};
  return fail(Errc::kUsage,
              fmt::format("the server would take this job for a synchronous standby, because "
                          "synchronous_standby_names is '{}'",
                          setting),
              {names_standby(setting, "")
                   ? "in synchronous_standby_names, name the real standbys in place of *"
                   : "give the job another application_name, in --db or with PGAPPNAME",
               kCompareHint});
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

Result<std::optional<std::int64_t>> ServerObjects::kept_bytes() {
  TRY_ASSIGN(const auto rows,
             db_.query(fmt::format("select {} - restart_lsn from pg_replication_slots "
                                   "where slot_name = $1",
                                   kLogEndSql),
                       {{name_}}));
  std::int64_t bytes = 0;
  if (rows.empty() || !number(rows[0][0], bytes)) return std::nullopt;
  return std::optional(std::max<std::int64_t>(bytes, 0));
}

Result<void> ServerObjects::request_snapshot(ChangeStream& session, bool is_kept) {
  TRY_ASSIGN(const auto room, db_.query("select current_setting('max_replication_slots')::int - "
                                        "count(*) from pg_replication_slots"));
  if (int free = 0; number(room.at(0).at(0), free) && free < (is_kept ? 2 : 1))
    return fail(Errc::kUnreachable, "the server has too few free replication slots",
                {"drop the unused ones of pg_replication_slots, or raise max_replication_slots"});
  return session.request(
      fmt::format("CREATE_REPLICATION_SLOT {}_{} TEMPORARY LOGICAL pgoutput EXPORT_SNAPSHOT", name_,
                  session.pid));
}

Result<std::optional<ServerObjects::Snapshot>> ServerObjects::poll_snapshot(ChangeStream& session) {
  TRY_ASSIGN(const auto rows, session.poll_answer());
  if (!rows) return std::nullopt;
  return std::optional(Snapshot{parse_lsn(rows->at(0).at(1)), rows->at(0).at(2)});
}

/// A snapshot's position follows the end of each transaction that it has waited for. So it also
/// follows a position that was read before such a wait was seen.
Result<std::optional<ServerObjects::Blocker>> ServerObjects::blocker_of(
    const ChangeStream& session) {
  TRY(db_.send(fmt::format("select {}", kLogEndSql)));
  TRY_ASSIGN(const auto rows, db_.query("select unnest(pg_blocking_pids($1))", {{session.pid}}));
  if (rows.size() < 2) return std::nullopt;
  return std::optional(Blocker{rows[1].at(0), parse_lsn(rows[0].at(0))});
}

Result<void> ServerObjects::keep_slot(ChangeStream& session) {
  TRY(
      session.run(fmt::format("select pg_copy_logical_replication_slot('{0}_{1}', '{0}', false), "
                              "pg_drop_replication_slot('{0}_{1}')",
                              name_, session.pid)));
  return {};
}

Result<void> ServerObjects::drop_slot() {
  TRY(slot());
  TRY(db_.query(
      "select pg_drop_replication_slot(slot_name) from pg_replication_slots where slot_name = $1",
      {{name_}}));
  return {};
}

void ServerObjects::drop_publication(const Reporter& reporter) {
  if (const auto dropped = db_.query("drop publication if exists " + name_); !dropped)
    reporter.event(
        fmt::format("cannot drop the publication {}: {}", name_, dropped.error().summary()),
        {fmt::format("in SQL, as its owner, run: drop publication {};", name_)});
}

Result<void> ServerObjects::retire(const Reporter& reporter, std::string_view why) {
  TRY_ASSIGN(const bool exists, has_any());
  if (!exists) return {};
  TRY_ASSIGN(const bool had_slot, has_slot());
  TRY(drop_slot());
  if (had_slot) reporter.event(fmt::format("dropped the slot {}, {}", name_, why));
  drop_publication(reporter);
  return {};
}

Result<void> ServerObjects::announce(const Reporter& reporter) {
  TRY_ASSIGN(const auto limit, db_.query("show max_slot_wal_keep_size"));
  reporter.event(
      fmt::format(
          "created the slot {}, for which the server keeps its log until this job has read it",
          name_),
      {limit.at(0).at(0) != "-1"
           ? ""
           : "so that a dead job cannot fill the server's disk, set max_slot_wal_keep_size",
       "when you retire the job, in SQL, run: " + retiring_sql(name_, true)});
  TRY_ASSIGN(const auto others,
             db_.query("select slot_name, slot_name in (select pubname from pg_publication) "
                       "from pg_replication_slots where not active and slot_name <> $1 "
                       "and starts_with(slot_name, 'spool_') order by 1",
                       {{name_}}));
  for (const auto& other : others) {
    TRY_ASSIGN(const auto bytes, ServerObjects(db_, other[0]).kept_bytes());
    reporter.event(
        fmt::format("the slot {} of another job is inactive, and keeps {} of log", other[0],
                    human_bytes(bytes.value_or(0))),
        {"if that job is retired, in SQL, run: " + retiring_sql(other[0], other[1] == "t")});
  }
  return {};
}

}  // namespace spool
