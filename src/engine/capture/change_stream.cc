#include "engine/capture/change_stream.h"

#include <fmt/format.h>

#include "engine/capture/row_format.h"

namespace spool {
namespace {

constexpr std::int64_t kStreamStopMs = 1000;

}  // namespace

Result<void> ChangeStream::open(const std::string& url) {
  close();
  TRY(load(url));
  TRY(connect(true));
  TRY(run(kRowSettings));
  TRY_ASSIGN(const auto rows, run("IDENTIFY_SYSTEM"));
  timeline = rows.at(0).at(1);
  log_end = parse_lsn(rows.at(0).at(2));
  return {};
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
