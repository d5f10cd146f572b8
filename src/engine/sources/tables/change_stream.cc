#include "engine/sources/tables/change_stream.h"

#include <poll.h>

#include <fmt/format.h>

#include "base/clock.h"
#include "engine/sources/tables/session_settings.h"

namespace spool {
namespace {

constexpr std::int64_t kStreamStopMs = 1000;

}  // namespace

ChangeStream::~ChangeStream() {
  if (has_request_ && connection_ != nullptr) (void)cancel();
}

Result<void> ChangeStream::open(const std::string& url) {
  TRY(load(url));
  TRY(connect(true));
  // This fails in an ordinary session, which a pooler might share, so it precedes the settings.
  TRY_ASSIGN(const auto system, run("IDENTIFY_SYSTEM"));
  timeline = system.at(0).at(1);
  log_end = parse_lsn(system.at(0).at(2));
  TRY(run(row_settings(SettingScope::kSession)));
  TRY_ASSIGN(const auto own, run("select pg_backend_pid(), current_setting('application_name')"));
  pid = own.at(0).at(0);
  application_name = own.at(0).at(1);
  return {};
}

Result<void> ChangeStream::request(const std::string& command) {
  TRY(sent(PQsendQuery(connection_, command.c_str())));
  has_request_ = true;
  return flush();
}

Result<std::optional<Database::Rows>> ChangeStream::poll_answer() {
  TRY(wait(POLLIN));
  if (PQisBusy(connection_) == 1) return std::nullopt;
  has_request_ = false;
  TRY_ASSIGN(Database::Rows rows, read_answers());
  return std::optional(std::move(rows));
}

Result<void> ChangeStream::start(const std::string& slot) {
  TRY(run(fmt::format(
      "START_REPLICATION SLOT {0} LOGICAL 0/0 (proto_version '1', publication_names '{0}')",
      slot)));
  return {};
}

Result<std::string_view> ChangeStream::next() {
  auto frame = next_copied();
  if (frame && *frame && (*frame)->empty()) {
    TRY(sent(PQconsumeInput(connection_)));
    frame = next_copied();
  }
  // The next attempt finds out what has become of the slot or the publication.
  if (!frame && frame.error().code == Errc::kIo) frame.error().code = Errc::kUnreachable;
  if (!frame) return frame.take_error();
  if (!*frame) return fail(Errc::kUnreachable, "PostgreSQL: the server has ended the stream");
  return std::string_view((*frame)->data(), (*frame)->size());
}

Result<void> ChangeStream::confirm(Lsn stored, bool asks) {
  // The positions are those written, flushed and applied. The time is left out.
  std::string status = "r";
  for (const Lsn field : {stored, stored, stored, Lsn{0}})
    for (int shift = 56; shift >= 0; shift -= 8)
      status += static_cast<char>(field >> shift);
  status += asks ? '\1' : '\0';
  TRY(sent(PQputCopyData(connection_, status.data(), static_cast<int>(status.size()))));
  return flush();
}

void ChangeStream::stop() {
  Result<void> done = sent(PQputCopyEnd(connection_, nullptr));
  if (done) done = flush();
  for (const std::int64_t since = steady_ms(); done && steady_ms() - since < kStreamStopMs;) {
    const auto frame = next_copied();
    if (!frame || !*frame) break;
    if ((*frame)->empty()) done = wait(POLLIN);
  }
  close();
}

}  // namespace spool
