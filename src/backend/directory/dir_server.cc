#include "backend/directory/dir_server.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <thread>

#include <fmt/format.h>

#include "backend/directory/local_server.h"
#include "base/clock.h"
#include "io/fs.h"
#include "io/posix_fs.h"
#include "io/served_error.h"
#include "protocol/messages/producers.h"

namespace spool::client {

namespace {

constexpr std::int64_t kPatienceMs = 30'000;

}  // namespace

Line::Line(const std::string& dir, Connection::Options options)
    : address_{join_path(dir, kLocalSocket), 0, true}, options_(std::move(options)) {}

Result<Connection*> Line::get() {
  if (!connection_) {
    auto opened = Connection::open(address_, options_);
    if (!opened && (opened.error().sys_errno == EACCES || opened.error().sys_errno == EPERM))
      return fail(unreached_broker_error(
          posix_fs(), parent_path(address_.host),
          {Errc::kDenied, opened.error().sys_errno, opened.error().context}));
    if (!opened) return fail(opened.error());
    connection_ = std::move(*opened);
    ++number_;
  }
  return connection_.get();
}

Result<void> Turns::next(const Error& why) {
  if (give_up_ && give_up_()) return fail(silent_broker_error(posix_fs(), dir_, Errc::kCancelled));
  const std::int64_t now = steady_ms();
  if (since_ms_ < 0) {
    since_ms_ = now;
    return {};
  }
  if (now - since_ms_ > kPatienceMs) {
    const Error silent = silent_broker_error(posix_fs(), dir_, Errc::kConflict);
    return fail(silent.code, silent.context + ": " + why.summary(), silent.hints);
  }
  std::this_thread::sleep_for(std::chrono::milliseconds(pauses_.next_ms()));
  return {};
}

Result<std::int64_t> DirServer::producer_id() {
  if (producer_id_ >= 0) return producer_id_;
  TRY_ASSIGN(Connection* const server, appends.get());
  kafka::InitProducerIdRequest request;
  request.transactional_id.reset();
  TRY_ASSIGN(const auto reply, server->call<kafka::InitProducerIdResponse>(request));
  if (reply.error_code != kafka::ErrorCode::kNone)
    return fail(kafka::local_error_of(reply.error_code, "the server of '" + dir + "'"));
  producer_id_ = reply.producer_id;
  return producer_id_;
}

std::int32_t& DirServer::sequence(const PartitionPlace& place) {
  return sequences_[fmt::format("{} {}", place.name(),
                                place.topic_id ? place.topic_id->text() : "")];
}

}  // namespace spool::client
