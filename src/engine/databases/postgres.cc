/// The Database for PostgreSQL. It pipelines its statements, and never blocks in libpq, so that a
/// signal can cancel them. It prepares only the unnamed statement, and sets only what ends with the
/// transaction, because a pooler may give each transaction another session.

#include <array>
#include <charconv>
#include <poll.h>

#include <fmt/format.h>

#include "engine/databases/postgres_connection.h"

namespace spool {
namespace {

/// libpq's buffer is flushed whenever so much has been queued.
constexpr std::size_t kPostgresFlushBytes = std::size_t{64} << 10;

/// The name is tried as SQL reads it, and then as it is written. to_regclass() fails on a name that
/// is no SQL. A domain has the output function and the category of its base type. A type counts as
/// text if the empty text is one of its values. pg_get_serial_sequence() would fail on a column
/// that is renamed or dropped after the query's snapshot.
constexpr const char* kPostgresDescribe = R"sql(
  with found as materialized (
    select c.oid, format('%s.%I', relnamespace::regnamespace, relname) as name, concat(
      case when relkind = 'v' then 'v' end,
      case when relpersistence <> 'p' or exists (select from pg_partition_tree(c.oid)
        join pg_class p on p.oid = relid where p.relpersistence <> 'p') then 'u' end,
      case when relkind in ('r', 'p') and not relhasrules and not relrowsecurity then 'c' end,
      (select 'g' from pg_constraint where conrelid = c.oid and conname = 'spool_adds_columns'),
      case when exists (select from pg_trigger where tgrelid = any(parts) and not tgisinternal)
        then 't' end,
      case when exists (select from pg_constraint where contype = 'f'
        and (conrelid = any(parts) or confrelid = any(parts))) then 'f' end,
      case when row_security_active(c.oid) then 'h' end) as letters
    from pg_class c,
      lateral (select c.oid || array(select relid::oid from pg_partition_tree(c.oid))) tree (parts)
    where relkind in ('r', 'p', 'v', 'm', 'f') and c.oid = coalesce(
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
      when e.typoutput::text = 'date_out' then 'date'
      when e.typoutput::text = 'timestamp_out' then 'timestamp'
      when e.typoutput::text = 'timestamptz_out' then 'timestamptz'
      when e.typcategory in ('S', 'V') or e.typoutput::text ~
        '(^|[.])(tsvectorout|tsqueryout|charout|xml_out|hstore_out|ltree_out)$' then 'text' end,
    concat(case when attnum = any((indkey::int2[])[0:indnkeyatts - 1]) then 'k' end,
      case when attgenerated <> '' then 'g' when (attnotnull or t.typnotnull) and not atthasdef
        and t.typdefault is null and attidentity = '' then 'n' end,
      case when t.typcategory = 'A' then 'a' end,
      case when attidentity = 'a' then 'i' end,
      case when atthasdef or t.typdefault is not null or attidentity <> '' then 'd' end,
      case when strpos(col_description(attrelid, attnum), $2) > 0 then 'o' end),
    (select format('%s.%I', s.relnamespace::regnamespace, s.relname)
      from pg_depend join pg_class s on s.oid = objid and s.relkind = 'S'
      where atthasdef and classid = s.tableoid and refclassid = s.tableoid
        and refobjid = attrelid and refobjsubid = attnum and deptype = 'a' limit 1)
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

/// Appends the given columns of a row as a line in the text format of COPY.
void append_copy_line(const TableRow& row, std::span<const std::size_t> columns, std::string& out) {
  std::size_t most = out.size();
  for (const std::size_t column : columns)
    most += 4 * row[column].text.size() + 3;
  out.resize_and_overwrite(most, [&, used = out.size()](char* begin, std::size_t /*size*/) {
    char* to = begin + used;
    for (const std::size_t column : columns) {
      const SqlValue& value = row[column];
      if (!value.has_text()) to = std::copy_n("\\N", 2, to);
      for (const char c :
           std::string_view(value.text.data(), value.has_text() ? value.text.size() : 0)) {
        if (c == '\\' || static_cast<unsigned char>(c) < ' ') [[unlikely]] {
          to = fmt::format_to(to, "\\{:03o}", c);
        } else {
          *to++ = c;
        }
      }
      *to++ = '\t';
    }
    to[-1] = '\n';
    return static_cast<std::size_t>(to - begin);
  });
}

/// Returns the number in a context such as "COPY t, line 5, column n", in any language, or 0.
std::size_t copy_line_in(std::string_view context) {
  const std::size_t at =
      context.find_first_of("0123456789", context.find(',', context.find("COPY")));
  std::size_t line = 0;
  if (at != context.npos) std::from_chars(&context[at], context.data() + context.size(), line);
  return line;
}

/// Splits a line of COPY TO, and undoes its escapes in place.
void split_copy_line(std::span<char> line, std::vector<SqlCell>& out) {
  constexpr std::string_view kLetters = "bfnrtv";
  constexpr std::string_view kEscaped = "\b\f\n\r\t\v";
  out.clear();
  std::string_view rest(line.data(), line.size());
  const bool has_escapes = rest.contains('\\');
  while (!rest.empty()) {
    const std::size_t size = std::min(rest.find('\t'), rest.size() - 1);
    std::string_view text = rest.substr(0, size);
    rest.remove_prefix(size + 1);
    if (text == "\\N") {
      out.push_back({{}, SqlCell::Kind::kNull});
      continue;
    }
    if (has_escapes && text.contains('\\')) {
      char* const begin = &line[static_cast<std::size_t>(text.data() - line.data())];
      char* to = begin;
      for (std::size_t i = 0; i < size; ++i) {
        const std::size_t letter = text[i] == '\\' ? kLetters.find(text[++i]) : kLetters.npos;
        *to++ = letter == kLetters.npos ? text[i] : kEscaped[letter];
      }
      text = {begin, to};
    }
    out.push_back({text});
  }
}

class PostgresDatabase final : public Database, private PostgresConnection {
 public:
  Result<void> open(const std::string& url) {
    rows_max = 64;
    has_types = keeps_row_versions = true;
    before_values = "overriding system value ";
    return load(url);
  }

  Result<void> send(const std::string& sql, std::span<const SqlValue> values,
                    const StatementRole& role) override {
    if (connection_ == nullptr) TRY(begin_session());
    texts_.clear();
    for (const SqlValue& value : values) {
      if (value.has_text() && value.text.contains('\0')) {
        blamed = role.items;
        return fail(Errc::kInvalid, "PostgreSQL cannot store the character \\u0000");
      }
      texts_.push_back(value.has_text() ? value.text.c_str() : nullptr);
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
    if (unflushed_ < kPostgresFlushBytes) return {};
    unflushed_ = 0;
    return flush();
  }

  Result<Rows> sync() override {
    Result<Rows> out = Rows();
    if (queued_.empty()) return out;
    const std::vector<StatementRole> roles = std::exchange(queued_, {});
    prepared_.clear();
    unflushed_ = 0;
    TRY(sent(PQpipelineSync(connection_)));
    for (const StatementRole& role : roles) {
      TRY_ASSIGN(const Answer answer, last_answer());
      if (!out) continue;
      if (const auto checked = check(answer.get(), role); !checked) {
        out = fail(checked.error());
        blamed = role.items;
      }
      if (out) append_rows(answer.get(), *out);
    }
    TRY_ASSIGN(const Answer end, next_answer());
    if (PQresultStatus(end.get()) != PGRES_PIPELINE_SYNC) return lost(Errc::kUnreachable);
    return out;
  }

  Result<void> copy(const std::string& target, std::span<const std::size_t> columns,
                    std::span<const TableRow> rows, std::span<const std::size_t> items,
                    bool presumes_new) override {
    TRY(sync());
    TRY(sent(PQexitPipelineMode(connection_)));
    TRY(sent(PQsendQuery(connection_, fmt::format("copy {} from stdin", target).c_str())));
    TRY_ASSIGN(Answer answer, next_answer());
    if (PQresultStatus(answer.get()) == PGRES_COPY_IN) {
      TRY(send_copy_rows(columns, rows));
      TRY_ASSIGN(answer, next_answer());
    }
    TRY_ASSIGN(const Answer end, next_answer());
    TRY(sent(end == nullptr ? PQenterPipelineMode(connection_) : 0));
    if (PQresultStatus(answer.get()) == PGRES_COMMAND_OK) return {};
    const std::size_t line = copy_line_in(field(answer.get(), PG_DIAG_CONTEXT));
    blamed = line >= 1 && line <= items.size() ? ItemRange{items[line - 1], items[line - 1] + 1}
                                               : ItemRange{items.front(), items.back() + 1};
    return statement_error(answer.get(), presumes_new);
  }

  Result<void> scan(const std::string& select, const OnRow& on_row) override {
    TRY(sync());
    TRY(sent(PQexitPipelineMode(connection_)));
    TRY(run(fmt::format("copy ({}) to stdout", select)));
    for (std::vector<SqlCell> cells;;) {
      TRY_ASSIGN(const auto line, next_copied());
      if (!line) return sent(PQenterPipelineMode(connection_));
      if (line->empty()) {
        TRY(wait(POLLIN));
        continue;
      }
      split_copy_line(*line, cells);
      if (auto done = on_row(cells); !done) {
        close();
        return done;
      }
    }
  }

  Result<std::optional<SqlTable>> describe(const std::string& table) override {
    TRY_ASSIGN(const Rows rows, query(kPostgresDescribe, {{table}, {kOwnColumnComment}}));
    return described_table(rows);
  }
  Result<std::string> name_of_new(const std::string& table) override {
    TRY_ASSIGN(const Rows rows, query(kPostgresNewName, {{table}}));
    return rows.at(0).at(0);
  }
  std::string_view objection_to(std::string_view column_name) const override {
    constexpr std::size_t kNameBytesMax = 63;
    constexpr auto kSystemColumns =
        std::to_array<std::string_view>({"cmax", "cmin", "ctid", "tableoid", "xmax", "xmin"});
    if (column_name.empty() || column_name.contains('\0'))
      return "a name cannot be empty, or have the character \\u0000";
    if (column_name.size() > kNameBytesMax) return "PostgreSQL's names have at most 63 bytes";
    return std::ranges::contains(kSystemColumns, column_name) ? "PostgreSQL reserves that name"
                                                              : "";
  }
  Result<void> exclude_others() override {
    return send("lock table spool_positions in share row exclusive mode", {}, {});
  }
  Result<void> begin() override {
    TRY(send("begin", {}, {}));
    TRY(send("set local lock_timeout = '5s'", {}, {}));
    return send("set local idle_in_transaction_session_timeout = '60s'", {}, {});
  }
  Result<void> ignore_foreign_keys(bool ignores) override {
    TRY(sync());
    auto done = query(
        fmt::format("set local session_replication_role = {}", ignores ? "replica" : "default"));
    if (done) return {};
    if (done.error().code != Errc::kDenied) return fail(done.error());
    return fail(Errc::kDenied,
                "this user may not switch off foreign keys, which would lose or refuse rows of "
                "--from-table",
                {"drop the foreign keys from and to this table, or connect as a superuser",
                 "on PostgreSQL 15 or later, as a superuser, run: grant set on parameter "
                 "session_replication_role to " +
                     user_});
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
  void disconnect() override {
    needs_primary_ = !user_.empty();
    close();
  }
  std::string user() const override { return user_; }

 private:
  Result<void> begin_session() {
    TRY(connect(false));
    return sent(PQenterPipelineMode(connection_));
  }
  void close() override {
    PostgresConnection::close();
    queued_.clear();
    prepared_.clear();
  }
  /// Returns the only answer to a pipelined statement, and passes its end.
  Result<Answer> last_answer() {
    TRY_ASSIGN(Answer out, next_answer());
    TRY_ASSIGN(const Answer end, next_answer());
    // After a failed write, libpq may call the connection good, but has no more results.
    if (out == nullptr || end != nullptr) return lost(Errc::kUnreachable);
    return out;
  }

  Result<void> send_copy_rows(std::span<const std::size_t> columns,
                              std::span<const TableRow> rows) {
    while (!rows.empty()) {
      for (copied_.clear(); !rows.empty() && copied_.size() < kPostgresFlushBytes;
           rows = rows.subspan(1))
        append_copy_line(rows.front(), columns, copied_);
      TRY(sent(PQputCopyData(connection_, copied_.data(), static_cast<int>(copied_.size()))));
      TRY(flush());
    }
    return sent(PQputCopyEnd(connection_, nullptr));
  }

  Result<void> check(PGresult* answer, const StatementRole& role) const {
    const ExecStatusType status = PQresultStatus(answer);
    if (status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK) return {};
    return statement_error(answer, role.presumes_new);
  }
  /// Returns error_of(), and says whether a row may be at fault.
  Unexpected statement_error(const PGresult* answer, bool presumes_new) const {
    const std::string_view state = field(answer, PG_DIAG_SQLSTATE);
    const std::string_view function = field(answer, PG_DIAG_SOURCE_FUNCTION);
    const auto is = [&](auto... prefixes) { return (state.starts_with(prefixes) || ...); };
    if (presumes_new && is("23505")) return fail(Errc::kExists, "PostgreSQL: the row exists");
    Error error = Result<void>(error_of(answer)).error();
    // A sequence of bigint fails only in the cast for its narrower column.
    const bool overflows = is("22003") && (function == "int84" || function == "int82") &&
                           !field(answer, PG_DIAG_CONTEXT).contains("PL/pgSQL");
    if (is("2200H") || overflows)
      return fail(Errc::kIo, error.context + "; a sequence or a default is exhausted",
                  {"change the column and its sequence to bigint, or restart the sequence"});
    // A policy refuses a row with the code of a missing right.
    if (is("42501") && function == "ExecWithCheckOptions") error.code = Errc::kIo;
    // No row causes a missing partition, a lack of resources, a timeout or damage.
    if (error.code == Errc::kIo && !is("23514", "53", "54", "57", "58", "XX001", "XX002"))
      error.subject = kMaybeRowFault;
    return fail(error);
  }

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
