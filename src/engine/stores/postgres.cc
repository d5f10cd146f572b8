/// The Database for PostgreSQL. It pipelines its statements, and never blocks in libpq, so that a
/// signal can cancel them. It prepares only the unnamed statement, and sets only what ends with the
/// transaction, because a pooler may give each transaction another session.

#include <cstring>
#include <libpq-fe.h>
#include <poll.h>

#include <fmt/format.h>

#include "backend/signals.h"
#include "base/shared_library.h"
#include "base/text_file.h"
#include "engine/stores/database.h"

// clang-format off
#define SPOOL_PQ(F) F(PQconninfoParse) F(PQconninfoFree) F(PQconnectdbParams) F(PQpingParams) \
  F(PQstatus) F(PQtransactionStatus) F(PQuser) F(PQfinish) F(PQerrorMessage) \
  F(PQsetNoticeProcessor) F(PQsetnonblocking) F(PQsocket) F(PQflush) F(PQconsumeInput) F(PQisBusy) \
  F(PQenterPipelineMode) F(PQexitPipelineMode) F(PQpipelineSync) F(PQsendPrepare) F(PQsendQuery) \
  F(PQsendQueryPrepared) F(PQputCopyData) F(PQputCopyEnd) F(PQgetResult) F(PQresultStatus) \
  F(PQresultErrorField) F(PQcmdTuples) F(PQntuples) F(PQnfields) F(PQgetvalue) F(PQclear) \
  F(PQgetCancel) F(PQcancel) F(PQfreeCancel)
// clang-format on

namespace spool {
namespace {

/// libpq's buffer is flushed whenever so much has been queued.
constexpr std::size_t kPostgresFlushBytes = std::size_t{64} << 10;
constexpr int kPostgresPollMs = 100;

/// The name is tried as SQL reads it, and then as it is written. to_regclass() fails on a name that
/// is no SQL. A domain has the output function and the category of its base type.
constexpr const char* kPostgresDescribe = R"sql(
  with found as materialized (
    select c.oid, format('%s.%I', relnamespace::regnamespace, relname) as name, concat(
      case when relkind = 'v' then 'v' end,
      case when relpersistence <> 'p' or exists (select from pg_partition_tree(c.oid)
        join pg_class p on p.oid = relid where p.relpersistence <> 'p') then 'u' end,
      case when relkind in ('r', 'p') and not relhasrules and not relrowsecurity then 'c' end,
      (select 'g' from pg_constraint where conrelid = c.oid and conname = 'spool_adds_columns'))
      as letters
    from pg_class c where relkind in ('r', 'p', 'v', 'f') and c.oid = coalesce(
      case when $1::text ~ '^(("([^"]|"")+"|[^\s."]+)(\.(?!$)|$)){1,2}$' then to_regclass($1) end,
      to_regclass(quote_ident($1)),
      case when $1 ~ '^[^.]+\.[^.]+$' then
        to_regclass(format('%I.%I', split_part($1, '.', 1), split_part($1, '.', 2))) end))
  select name, found.oid, letters, attname,
    case when e.typoutput::text in ('json_out', 'jsonb_out') then 'json'
      when e.typoutput::text = 'byteaout' then 'bytes'
      when e.typoutput::text in ('int2out', 'int4out', 'int8out') then 'integer'
      when e.typoutput::text = 'numeric_out' then 'decimal'
      when e.typoutput::text = 'boolout' then 'boolean'
      when e.typoutput::text = 'timestamp_out' then 'timestamp'
      when e.typoutput::text = 'timestamptz_out' then 'timestamptz'
      when e.typcategory = 'S' then 'text' end,
    concat(case when attnum = any((indkey::int2[])[0:indnkeyatts - 1]) then 'k' end,
      case when attgenerated <> '' then 'g' when (attnotnull or t.typnotnull) and not atthasdef
        and t.typdefault is null and attidentity = '' then 'n' end,
      case when t.typcategory = 'A' then 'a' end),
    case when atthasdef then pg_get_serial_sequence(name, attname) end
  from found join pg_attribute on attrelid = found.oid join pg_type t on t.oid = atttypid
    left join pg_type base on base.oid = t.typbasetype
    left join pg_type e on e.oid =
      case when t.typcategory = 'A' then coalesce(base.typelem, t.typelem) else t.oid end
    left join pg_index on indrelid = attrelid and indisprimary
  where attnum > 0 and not attisdropped order by attnum)sql";

/// A plain name, with or without a schema, is read as SQL does. Any other is taken as it is
/// written.
constexpr const char* kPostgresNewName = R"sql(
  select format('%s.%I',
    quote_ident(coalesce(parts[cardinality(parts) - 1], current_schema(), 'public'))::regnamespace,
    parts[cardinality(parts)]::name)
  from (select case when $1::text ~ '^[[:alpha:]_]\w*(\.[[:alpha:]_]\w*)?$' or $1 ~ '"'
    then parse_ident($1) else array[$1] end) as given (parts))sql";

/// Appends a value in the text format of COPY.
void append_copy_value(const SqlValue& value, std::string& out) {
  const auto is_special = [](char c) { return c == '\\' || static_cast<unsigned char>(c) < ' '; };
  if (value.kind == SqlValue::Kind::kNull) {
    out += "\\N";
  } else if (std::ranges::none_of(value.text, is_special)) {
    out += value.text;
  } else {
    for (const char c : value.text)
      is_special(c) ? out += fmt::format("\\{:03o}", c) : out += c;
  }
}

/// Returns the number in a context such as "COPY t, line 5, column n", in any language, or 0.
std::size_t copy_line_in(std::string_view context) {
  const std::size_t at =
      context.find_first_of("0123456789", context.find(',', context.find("COPY")));
  std::size_t line = 0;
  if (at != context.npos) std::from_chars(&context[at], context.data() + context.size(), line);
  return line;
}

class PostgresDatabase final : public Database {
 public:
  ~PostgresDatabase() override { close(); }

  Result<void> open(const std::string& url) {
    TRY_ASSIGN(auto library, SharedLibrary::open("libpq.so.5", "PostgreSQL", "libpq5"));
    SPOOL_PQ(SPOOL_DATABASE_FIND)
    TRY(library.found_all());
    url_ = url;
    rows_max = 64;
    has_types = true;
    before_values = "overriding system value ";
    // libpq would quote a bad URL, or the part of a password that it takes for something else.
    PQconninfoOption* const options = PQconninfoParse(url.c_str(), nullptr);
    bool is_valid = options != nullptr;
    for (const PQconninfoOption* o = options; is_valid && o->keyword != nullptr; ++o)
      if (const std::string_view key = o->keyword;
          key == "host" || key == "port" || key == "dbname")
        is_valid = o->val == nullptr || std::strchr(o->val, '@') == nullptr;
    PQconninfoFree(options);
    if (is_valid) return {};
    return fail(Errc::kUsage, "--db is no valid PostgreSQL URL",
                {"percent-encode the password, or better put it in PGPASSWORD or ~/.pgpass"});
  }

  Result<void> send(const std::string& sql, std::span<const SqlValue> values,
                    const StatementRole& role) override {
    if (connection_ == nullptr) TRY(connect());
    texts_.clear();
    for (const SqlValue& value : values) {
      if (value.text.find('\0') != std::string::npos) {
        blamed = role.items;
        return fail(Errc::kInvalid, "PostgreSQL cannot store the character \\u0000");
      }
      texts_.push_back(value.kind == SqlValue::Kind::kNull ? nullptr : value.text.c_str());
      unflushed_ += value.text.size() + sizeof(std::int32_t);
    }
    if (sql != prepared_) {
      TRY(sent(PQsendPrepare(connection_, "", sql.c_str(), 0, nullptr)));
      queued_.push_back({role.items});
      prepared_ = sql;
      unflushed_ += sql.size();
    }
    TRY(sent(PQsendQueryPrepared(connection_, "", static_cast<int>(texts_.size()), texts_.data(),
                                 nullptr, nullptr, 0)));
    queued_.push_back(role);
    return unflushed_ < kPostgresFlushBytes ? Result<void>() : flush();
  }

  Result<Rows> sync() override {
    Result<Rows> out = Rows();
    if (queued_.empty()) return out;
    const std::vector<StatementRole> roles = std::exchange(queued_, {});
    prepared_.clear();
    TRY(sent(PQpipelineSync(connection_)));
    for (const StatementRole& role : roles) {
      TRY_ASSIGN(const Answer answer, last_answer());
      if (!out) continue;
      if (const auto checked = check(answer.get(), role); !checked) {
        out = fail(checked.error());
        blamed = role.items;
      }
      for (int row = 0; out && row < PQntuples(answer.get()); ++row) {
        out->emplace_back();
        for (int i = 0; i < PQnfields(answer.get()); ++i)
          out->back().emplace_back(PQgetvalue(answer.get(), row, i));
      }
    }
    TRY_ASSIGN(const Answer end, next_answer());
    if (PQresultStatus(end.get()) != PGRES_PIPELINE_SYNC) return lost(Errc::kUnreachable);
    return out;
  }

  Result<void> copy(const std::string& target, std::span<const SqlValue> values,
                    std::span<const std::size_t> items, bool has_keys) override {
    TRY(sync());
    TRY(sent(PQexitPipelineMode(connection_)));
    TRY(sent(PQsendQuery(connection_, fmt::format("copy {} from stdin", target).c_str())));
    TRY_ASSIGN(Answer answer, next_answer());
    if (PQresultStatus(answer.get()) == PGRES_COPY_IN) {
      TRY(send_copy_rows(values, values.size() / items.size()));
      TRY_ASSIGN(answer, next_answer());
    }
    TRY_ASSIGN(const Answer end, next_answer());
    TRY(sent(end == nullptr ? PQenterPipelineMode(connection_) : 0));
    if (PQresultStatus(answer.get()) == PGRES_COMMAND_OK) return {};
    const std::size_t line = copy_line_in(field(answer.get(), PG_DIAG_CONTEXT));
    blamed = line >= 1 && line <= items.size() ? ItemRange{items[line - 1], items[line - 1] + 1}
                                               : ItemRange{items.front(), items.back() + 1};
    if (has_keys && field(answer.get(), PG_DIAG_SQLSTATE) == "23505")
      return fail(Errc::kExists, "PostgreSQL: the row exists");
    return error_of(answer.get());
  }

  Result<std::optional<SqlTable>> describe(const std::string& table) override {
    TRY_ASSIGN(const Rows rows, query(kPostgresDescribe, {{table}}));
    return described_table(rows);
  }
  Result<std::string> name_of_new(const std::string& table) override {
    TRY_ASSIGN(const Rows rows, query(kPostgresNewName, {{table}}));
    return rows.at(0).at(0);
  }
  Result<void> exclude_others() override {
    return send("lock table spool_positions in share row exclusive mode", {}, {});
  }
  Result<void> begin() override {
    TRY(send("begin", {}, {}));
    TRY(send("set local lock_timeout = '5s'", {}, {}));
    return send("set local idle_in_transaction_session_timeout = '60s'", {}, {});
  }
  Result<void> check_deferred() override {
    TRY(send("set constraints all immediate", {}, {}));
    TRY(query("set constraints all deferred"));
    return {};
  }
  bool in_transaction() const override {
    const PGTransactionStatusType status = PQtransactionStatus(connection_);
    return status == PQTRANS_INTRANS || status == PQTRANS_INERROR;
  }
  void rollback() override {
    (void)sync();
    if (in_transaction() && !query("rollback")) close();
  }
  std::string user() const override { return user_; }

 private:
  using Answer = std::unique_ptr<PGresult, decltype(&::PQclear)>;

  Result<void> connect() {
    // The URL overrides what precedes it.
    const std::array<const char*, 7> keys{"connect_timeout", "tcp_user_timeout",
                                          "keepalives_idle", "fallback_application_name",
                                          "dbname",          "client_encoding"};
    const std::array<const char*, 7> values{"10", "30000", "30", "spool", url_.c_str(), "UTF8"};
    // A server that is up and has never let this run in has refused the login or the name. It may
    // have come up just now, so it gets a second try.
    for (bool is_up = false;; is_up = true) {
      connection_ = PQconnectdbParams(keys.data(), values.data(), 1);
      if (PQstatus(connection_) == CONNECTION_OK) break;
      if (!user_.empty()) return lost(Errc::kUnreachable);
      const PGPing ping = PQpingParams(keys.data(), values.data(), 1);
      if (ping == PQPING_NO_ATTEMPT) return lost(Errc::kUsage);
      if (ping != PQPING_OK) return lost(Errc::kUnreachable);
      if (is_up) return lost(Errc::kLoginRefused);
      close();
    }
    user_ = sql_name(PQuser(connection_));
    PQsetNoticeProcessor(connection_, [](void*, const char*) {}, nullptr);
    return sent(PQsetnonblocking(connection_, 1) == 0 ? PQenterPipelineMode(connection_) : 0);
  }
  void close() {
    if (connection_ != nullptr) PQfinish(std::exchange(connection_, nullptr));
    queued_.clear();
    prepared_.clear();
  }
  Result<void> sent(int ok) { return ok == 1 ? Result<void>() : lost(Errc::kUnreachable); }
  /// Closes the connection, and returns libpq's reason.
  Unexpected lost(Errc code) {
    std::string_view text = PQerrorMessage(connection_);
    Unexpected out = fail(
        code,
        fmt::format("PostgreSQL: {}", text.empty() ? "the connection is lost" : next_line(text)));
    close();
    return out;
  }

  /// Waits a moment for the socket, and reads what has arrived.
  Result<void> wait(short events) {
    if (signal_overdue()) return cancel();
    pollfd socket{PQsocket(connection_), events, 0};
    (void)::poll(&socket, 1, kPostgresPollMs);
    return sent(PQconsumeInput(connection_));
  }
  /// The server would finish the statement before it notices a closed connection.
  Unexpected cancel() {
    std::array<char, 256> ignored{};
    if (PGcancel* const request = PQgetCancel(connection_)) {
      PQcancel(request, ignored.data(), static_cast<int>(ignored.size()));
      PQfreeCancel(request);
    }
    close();
    return fail(Errc::kCancelled, "cancelled while waiting for PostgreSQL");
  }
  Result<void> flush() {
    unflushed_ = 0;
    int status = 0;
    while ((status = PQflush(connection_)) == 1)
      TRY(wait(POLLIN | POLLOUT));
    return sent(status == 0 ? 1 : 0);
  }
  /// The answer is null at the end of a statement.
  Result<Answer> next_answer() {
    TRY(flush());
    while (PQisBusy(connection_) == 1)
      TRY(wait(POLLIN));
    Answer out(PQgetResult(connection_), PQclear);
    if (PQstatus(connection_) != CONNECTION_OK) return lost(Errc::kUnreachable);
    return out;
  }
  /// Returns the only answer to a pipelined statement, and passes its end.
  Result<Answer> last_answer() {
    TRY_ASSIGN(Answer out, next_answer());
    TRY_ASSIGN(const Answer end, next_answer());
    // After a failed write, libpq may call the connection good, but has no more results.
    if (out == nullptr || end != nullptr) return lost(Errc::kUnreachable);
    return out;
  }

  Result<void> send_copy_rows(std::span<const SqlValue> values, std::size_t width) {
    while (!values.empty()) {
      for (copied_.clear(); !values.empty() && copied_.size() < kPostgresFlushBytes;
           values = values.subspan(width)) {
        for (const SqlValue& value : values.first(width)) {
          append_copy_value(value, copied_);
          copied_ += '\t';
        }
        copied_.back() = '\n';
      }
      TRY(sent(PQputCopyData(connection_, copied_.data(), static_cast<int>(copied_.size()))));
      TRY(flush());
    }
    return sent(PQputCopyEnd(connection_, nullptr));
  }

  std::string_view field(const PGresult* answer, int code) const {
    const char* const text = PQresultErrorField(answer, code);
    return text != nullptr ? text : "";
  }
  Result<void> check(PGresult* answer, const StatementRole& role) const {
    const ExecStatusType status = PQresultStatus(answer);
    if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK) return error_of(answer);
    if (std::size_t rows = 0; number(PQcmdTuples(answer), rows) && rows < role.new_rows)
      return fail(Errc::kExists, "PostgreSQL: the row exists");
    return {};
  }
  Unexpected error_of(const PGresult* answer) const {
    const std::string_view state = field(answer, PG_DIAG_SQLSTATE);
    const auto is = [&](auto... prefixes) { return (state.starts_with(prefixes) || ...); };
    if (state.empty()) return fail(Errc::kUnreachable, "PostgreSQL: the connection is lost");
    const std::string text = fmt::format("PostgreSQL: {}", field(answer, PG_DIAG_MESSAGE_PRIMARY));
    // Its code is that of a failed CHECK, but the fault is the table's.
    if (is("23514") && field(answer, PG_DIAG_SOURCE_FUNCTION) == "ExecFindPartition")
      return fail(Errc::kIo, text, {"create the partition, or a default one, and run it again"});
    if (is("23505")) return fail(Errc::kInvalid, text, {kPrimaryKeyHint});
    if (is("23503")) return fail(Errc::kInvalid, text, {kForeignKeyHint});
    if (is("21", "22", "23", "44", "54000", "P0001")) return fail(Errc::kInvalid, text);
    if (is("40", "55P03")) return fail(Errc::kTimeout, text);
    if (is("08", "25006", "25P03", "53", "57P")) return fail(Errc::kUnreachable, text);
    return fail(is("42501") ? Errc::kDenied : Errc::kIo, text);
  }

  SPOOL_PQ(SPOOL_DATABASE_DECLARE)
  std::string url_;
  std::string user_;  ///< It is empty until the first login.
  PGconn* connection_ = nullptr;
  std::string prepared_;               ///< This is the SQL of the unnamed statement.
  std::vector<StatementRole> queued_;  ///< One answer is due for each.
  std::size_t unflushed_ = 0;
  // These are scratch space.
  std::vector<const char*> texts_;
  std::string copied_;
};

}  // namespace

Result<std::unique_ptr<Database>> open_postgres(const std::string& url) {
  auto db = std::make_unique<PostgresDatabase>();
  TRY(db->open(url));
  return db;
}

}  // namespace spool
