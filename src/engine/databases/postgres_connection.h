#pragma once
/// A connection to PostgreSQL through libpq, which is loaded on first use. It never blocks in libpq
/// once it is connected, so that a signal can cancel any wait. Its errors are those of Database.

#include <libpq-fe.h>

#include "engine/databases/database.h"

// clang-format off
#define SPOOL_PQ(F) F(PQconninfoParse) F(PQconninfoFree) F(PQconnectdbParams) F(PQpingParams) \
  F(PQstatus) F(PQtransactionStatus) F(PQuser) F(PQfinish) F(PQerrorMessage) \
  F(PQsetNoticeProcessor) F(PQsetnonblocking) F(PQsocket) F(PQflush) F(PQconsumeInput) F(PQisBusy) \
  F(PQenterPipelineMode) F(PQexitPipelineMode) F(PQpipelineSync) F(PQsendPrepare) F(PQsendQuery) \
  F(PQsendQueryPrepared) F(PQputCopyData) F(PQputCopyEnd) F(PQgetResult) F(PQresultStatus) \
  F(PQresultErrorField) F(PQcmdTuples) F(PQntuples) F(PQnfields) F(PQgetvalue) F(PQclear) \
  F(PQgetCancel) F(PQcancel) F(PQfreeCancel) F(PQgetCopyData) F(PQfreemem) \
  F(PQreset) F(PQsetErrorVerbosity) F(PQconnectStartParams) F(PQconninfo)
// clang-format on

namespace spool {

/// The base of the classes that talk to PostgreSQL. Call load() and then connect().
class PostgresConnection {
 public:
  PostgresConnection() = default;
  PostgresConnection(const PostgresConnection&) = delete;
  PostgresConnection& operator=(const PostgresConnection&) = delete;
  virtual ~PostgresConnection() { PostgresConnection::close(); }

 protected:
  using Answer = std::unique_ptr<PGresult, decltype(&::PQclear)>;

  /// Loads libpq, and checks the URL.
  [[nodiscard]] Result<void> load(const std::string& url);
  /// With `replicates`, the session also takes the commands of logical replication.
  [[nodiscard]] Result<void> connect(bool replicates);
  virtual void close();
  /// Takes the result of a function of libpq that returns 1 on success.
  [[nodiscard]] Result<void> sent(int ok) {
    return ok == 1 ? Result<void>() : lost(Errc::kUnreachable);
  }
  /// Closes the connection, and returns libpq's reason.
  [[nodiscard]] Unexpected lost(Errc code);
  /// Cancels the running statement, and closes the connection.
  [[nodiscard]] Unexpected cancel();
  /// Waits a moment for the socket, and reads what has arrived.
  [[nodiscard]] Result<void> wait(short events);
  [[nodiscard]] Result<void> flush();
  /// The answer is null at the end of a statement.
  [[nodiscard]] Result<Answer> next_answer();

  /// Runs statements outside a pipeline, and returns their rows. It returns when a COPY begins.
  [[nodiscard]] Result<Database::Rows> run(const std::string& sql);
  /// Does the waiting of run(), for statements that were sent.
  [[nodiscard]] Result<Database::Rows> read_answers();
  /// Returns the next message of a COPY from the server, which is valid until the next call. It is
  /// empty if none has been read from the socket yet, and nullopt at the end of the COPY.
  [[nodiscard]] Result<std::optional<std::span<char>>> next_copied();

  void append_rows(const PGresult* answer, Database::Rows& out) const;
  [[nodiscard]] std::string_view field(const PGresult* answer, int code) const;
  [[nodiscard]] Unexpected error_of(const PGresult* answer) const;

  SPOOL_PQ(SPOOL_DATABASE_DECLARE)
  std::string user_;  ///< It is empty until the first login.
  PGconn* connection_ = nullptr;
  bool needs_primary_ = false;  ///< connect() passes over the URL's hosts that cannot write.

 private:
  [[nodiscard]] Result<void> repeat_first_login();

  std::string url_;
  char* message_ = nullptr;  ///< This is the last result of next_copied().
};

}  // namespace spool
