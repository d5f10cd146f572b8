#include "engine/databases/postgres_connection.h"

#include <cstring>
#include <poll.h>

#include <fmt/format.h>

#include "backend/signals.h"
#include "base/shared_library.h"
#include "base/text_file.h"

namespace spool {
namespace {

constexpr int kPostgresPollMs = 100;

}  // namespace

Result<void> PostgresConnection::load(const std::string& url) {
  TRY_ASSIGN(auto library, SharedLibrary::open("libpq.so.5", "PostgreSQL", "libpq5"));
  SPOOL_PQ(SPOOL_DATABASE_FIND)
  TRY(library.found_all());
  url_ = url;
  // libpq would quote a bad URL, or the part of a password that it takes for something else.
  PQconninfoOption* const options = PQconninfoParse(url.c_str(), nullptr);
  bool is_valid = options != nullptr;
  for (const PQconninfoOption* o = options; is_valid && o->keyword != nullptr; ++o)
    if (const std::string_view key = o->keyword; key == "host" || key == "port" || key == "dbname")
      is_valid = o->val == nullptr || std::strchr(o->val, '@') == nullptr;
  PQconninfoFree(options);
  if (is_valid) return {};
  return fail(Errc::kUsage, "--db is no valid PostgreSQL URL",
              {"percent-encode the password, or better put it in PGPASSWORD or ~/.pgpass"});
}

Result<void> PostgresConnection::connect(bool replicates) {
  // The URL overrides what precedes it. An empty value is ignored.
  const std::array<const char*, 9> keys{
      "connect_timeout",      "tcp_user_timeout", "keepalives_idle", "fallback_application_name",
      "target_session_attrs", "dbname",           "client_encoding", "replication"};
  const char* const session = needs_primary_ ? "read-write" : "";
  const std::array<const char*, 9> values{
      "10", "30000", "30", "spool", session, url_.c_str(), "UTF8", replicates ? "database" : ""};
  connection_ = PQconnectdbParams(keys.data(), values.data(), 1);
  if (PQstatus(connection_) != CONNECTION_OK) {
    if (!user_.empty()) return lost(Errc::kUnreachable);
    const PGPing ping = PQpingParams(keys.data(), values.data(), 1);
    if (ping == PQPING_NO_ATTEMPT) return lost(Errc::kUsage);
    if (ping != PQPING_OK) return lost(Errc::kUnreachable);
    TRY(repeat_first_login());
  }
  user_ = sql_name(PQuser(connection_));
  PQsetNoticeProcessor(connection_, [](void*, const char*) {}, nullptr);
  return sent(PQsetnonblocking(connection_, 1) == 0 ? 1 : 0);
}

/// A server that is up and has never let this run in has refused the login or the name, unless it
/// has come up just now, or has no free connection. A second try tells these apart.
Result<void> PostgresConnection::repeat_first_login() {
  // libpq gives the SQLSTATE of a failed login only as a field of its verbose message.
  const PGVerbosity usual = PQsetErrorVerbosity(connection_, PQERRORS_VERBOSE);
  PQreset(connection_);
  PQsetErrorVerbosity(connection_, usual);
  if (PQstatus(connection_) == CONNECTION_OK) return {};
  const bool is_full = std::string_view(PQerrorMessage(connection_)).contains(":  53300: ");
  return lost(is_full ? Errc::kUnreachable : Errc::kLoginRefused);
}

void PostgresConnection::close() {
  if (message_ != nullptr) PQfreemem(std::exchange(message_, nullptr));
  if (connection_ != nullptr) PQfinish(std::exchange(connection_, nullptr));
}

Unexpected PostgresConnection::lost(Errc code) {
  std::string_view text = PQerrorMessage(connection_);
  Unexpected out = fail(code, fmt::format("PostgreSQL: {}", text.empty() ? "the connection is lost"
                                                                         : next_line(text)));
  close();
  return out;
}

Result<void> PostgresConnection::wait(short events) {
  if (signal_overdue()) return cancel();
  pollfd socket{PQsocket(connection_), events, 0};
  (void)::poll(&socket, 1, kPostgresPollMs);
  return sent(PQconsumeInput(connection_));
}

/// The server would finish the statement before it notices a closed connection.
Unexpected PostgresConnection::cancel() {
  std::array<char, 256> ignored{};
  if (PGcancel* const request = PQgetCancel(connection_)) {
    PQcancel(request, ignored.data(), static_cast<int>(ignored.size()));
    PQfreeCancel(request);
  }
  close();
  return fail(Errc::kCancelled, "cancelled while waiting for PostgreSQL");
}

Result<void> PostgresConnection::flush() {
  int status = 0;
  while ((status = PQflush(connection_)) == 1)
    TRY(wait(POLLIN | POLLOUT));
  return sent(status == 0 ? 1 : 0);
}

Result<PostgresConnection::Answer> PostgresConnection::next_answer() {
  TRY(flush());
  while (PQisBusy(connection_) == 1)
    TRY(wait(POLLIN));
  Answer out(PQgetResult(connection_), PQclear);
  if (PQstatus(connection_) != CONNECTION_OK) return lost(Errc::kUnreachable);
  return out;
}

Result<Database::Rows> PostgresConnection::run(const std::string& sql) {
  TRY(sent(PQsendQuery(connection_, sql.c_str())));
  return read_answers();
}

Result<Database::Rows> PostgresConnection::read_answers() {
  for (Result<Database::Rows> out = Database::Rows();;) {
    TRY_ASSIGN(const Answer answer, next_answer());
    if (answer == nullptr) return out;
    const ExecStatusType status = PQresultStatus(answer.get());
    if (status == PGRES_COPY_OUT || status == PGRES_COPY_BOTH || status == PGRES_COPY_IN)
      return out;
    if (out && status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK)
      out = error_of(answer.get());
    if (out) append_rows(answer.get(), *out);
  }
}

Result<std::optional<std::span<char>>> PostgresConnection::next_copied() {
  if (message_ != nullptr) PQfreemem(std::exchange(message_, nullptr));
  const int size = PQgetCopyData(connection_, &message_, 1);
  if (size >= 0) return std::span(message_, static_cast<std::size_t>(size));
  if (size < -1) return lost(Errc::kUnreachable);
  TRY(read_answers());
  return std::nullopt;
}

void PostgresConnection::append_rows(const PGresult* answer, Database::Rows& out) const {
  for (int row = 0; row < PQntuples(answer); ++row) {
    out.emplace_back();
    for (int i = 0; i < PQnfields(answer); ++i)
      out.back().emplace_back(PQgetvalue(answer, row, i));
  }
}

std::string_view PostgresConnection::field(const PGresult* answer, int code) const {
  const char* const text = PQresultErrorField(answer, code);
  return text != nullptr ? text : "";
}

Unexpected PostgresConnection::error_of(const PGresult* answer) const {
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
  // Among these are a standby, and the timeouts of a transaction and of a statement.
  if (is("08", "25006", "25P03", "25P04", "53", "57")) return fail(Errc::kUnreachable, text);
  return fail(is("42501") ? Errc::kDenied : Errc::kIo, text);
}

}  // namespace spool
