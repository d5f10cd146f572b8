#include "client/rdkafka/watchdog.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/signals_blocked.h"

namespace spool::remote {
namespace {

constexpr const char* kInterceptor = "spool-watchdog";
constexpr std::chrono::milliseconds kWatchdogTick{250};
constexpr std::int64_t kSilenceMs = 2000;
constexpr std::int64_t kLookupIntervalMs = 1000;
/// Under a quota silence recurs, and each new connection for a lookup would cost a login.
constexpr std::int64_t kLookupIdleMs = 60'000;

/// As librdkafka names a broker's address.
std::string server_name(std::string_view host, int port) {
  return fmt::format("{}:{}", host, port);
}

}  // namespace

bool Watchdog::Link::idle() const {
  int unsent = 0;
  return answered && unanswered == 0 && (::ioctl(socket, SIOCOUTQ, &unsent) != 0 || unsent == 0);
}

void Watchdog::configure(rd_kafka_conf_t* conf) {
  const auto code = rd_.conf_interceptor_add_on_new(conf, kInterceptor, intercept, this);
  CHECK(code == RD_KAFKA_RESP_ERR_NO_ERROR);  // it fails only for a second one of the same name
}

rd_kafka_resp_err_t Watchdog::intercept(rd_kafka_t* handle, const rd_kafka_conf_t* /*conf*/,
                                        void* opaque, char* /*why*/, std::size_t /*why_size*/) {
  const Rdkafka& rd = static_cast<Watchdog*>(opaque)->rd_;
  const auto sent = [](rd_kafka_t*, int, const char*, std::int32_t, std::int16_t, std::int16_t,
                       std::int32_t, std::size_t, void* self) {
    static_cast<Watchdog*>(self)->note_request();
    return RD_KAFKA_RESP_ERR_NO_ERROR;
  };
  const auto received = [](rd_kafka_t*, int, const char*, std::int32_t, std::int16_t, std::int16_t,
                           std::int32_t, std::size_t, std::int64_t, rd_kafka_resp_err_t code,
                           void* self) {
    // NOENT is a response that came too late. With any other error none has come.
    if (code == RD_KAFKA_RESP_ERR_NO_ERROR || code == RD_KAFKA_RESP_ERR__NOENT)
      static_cast<Watchdog*>(self)->note_response();
    return RD_KAFKA_RESP_ERR_NO_ERROR;
  };
  const auto changed = [](rd_kafka_t*, std::int32_t id, const char*, const char* host, int port,
                          const char*, void* self) {
    static_cast<Watchdog*>(self)->note_broker(id, host, port);
    return RD_KAFKA_RESP_ERR_NO_ERROR;
  };
  (void)rd.interceptor_add_on_request_sent(handle, kInterceptor, sent, opaque);
  (void)rd.interceptor_add_on_response_received(handle, kInterceptor, received, opaque);
  return rd.interceptor_add_on_broker_state_change(handle, kInterceptor, changed, opaque);
}

void Watchdog::start(rd_kafka_t* handle) {
  const SignalsBlocked blocked;
  thread_ = std::thread([this, handle] { run(handle); });
}

void Watchdog::stop() {
  {
    const std::lock_guard guard(mutex_);
    stopping_ = true;
  }
  stopped_.notify_one();
  if (thread_.joinable()) thread_.join();
}

bool Watchdog::stopping() {
  const std::lock_guard guard(mutex_);
  return stopping_;
}

bool Watchdog::idle() {
  const std::lock_guard guard(mutex_);
  return !links_.empty() &&
         std::ranges::all_of(links_, [](const auto& entry) { return entry.second.idle(); });
}

void Watchdog::connecting(int socket, std::string server) {
  const std::lock_guard guard(mutex_);
  links_[std::this_thread::get_id()] = {socket, std::move(server), 0, false, steady_ms()};
}

std::int64_t Watchdog::count_failure() {
  const std::lock_guard guard(mutex_);
  return !stopping_ && (links_.empty() || bootstrapping()) ? ++failures_ : 0;
}

bool Watchdog::closing(int socket) {
  const std::lock_guard guard(mutex_);
  const bool failed = std::ranges::any_of(links_, [&](const auto& entry) {
    return entry.second.socket == socket && !entry.second.answered;
  });
  std::erase_if(links_, [&](const auto& entry) { return entry.second.socket == socket; });
  return failed;
}

void Watchdog::note_request() {
  const std::lock_guard guard(mutex_);
  if (const auto at = links_.find(std::this_thread::get_id()); at != links_.end())
    ++at->second.unanswered;
}

void Watchdog::note_response() {
  const std::lock_guard guard(mutex_);
  const auto at = links_.find(std::this_thread::get_id());
  if (at == links_.end()) return;
  Link& link = at->second;
  link.unanswered = std::max<std::int64_t>(link.unanswered - 1, 0);
  link.answered = true;
  failures_ = 0;
  link.alive_ms = steady_ms();
}

void Watchdog::note_broker(std::int32_t id, const char* host, int port) {
  if (port == 0) return;  // a coordinator's handle, or librdkafka's internal one
  const std::lock_guard guard(mutex_);
  const bool ipv6 = std::string_view(host).find(':') != std::string_view::npos && *host != '[';
  servers_.insert(server_name(ipv6 ? fmt::format("[{}]", host) : host, port));
  if (id >= 0) ids_.insert(id);
}

bool Watchdog::bootstrapping() const {
  return !links_.empty() &&
         std::ranges::none_of(links_, [](const auto& entry) { return entry.second.answered; });
}

std::set<std::string> Watchdog::silent_servers() {
  const std::int64_t now = steady_ms();
  std::set<std::string> out;
  for (auto& [thread, link] : links_) {
    if (link.idle()) link.alive_ms = now;
    if (now - link.alive_ms >= kSilenceMs) out.insert(link.server);
  }
  return out;
}

/// A bootstrap address need not be an advertised one, so it takes a broker's departure to condemn
/// an address that is not listed.
void Watchdog::close_replaced(const Cluster& cluster) {
  const std::set<std::string> silent = silent_servers();
  std::erase_if(closed_, [&](std::int32_t id) { return !cluster.out_of_sync.contains(id); });
  std::set<std::int32_t> departed = ids_;
  std::set<std::string> live;
  for (const Node& node : cluster.nodes) {
    const std::string server = server_name(node.host, node.port);
    if (cluster.out_of_sync.contains(node.id) && silent.contains(server) &&
        closed_.insert(node.id).second)
      continue;
    departed.erase(node.id);
    live.insert(server);
  }
  if (departed.empty() || std::ranges::includes(live, silent)) return;
  // The idle connections too, or librdkafka might ask one of them for the new leader.
  for (const auto& [thread, link] : links_)
    if (!live.contains(link.server)) ::shutdown(link.socket, SHUT_RDWR);
}

void Watchdog::run(rd_kafka_t* handle) {
  std::optional<std::int64_t> looked_ms;
  std::unique_lock guard(mutex_);
  while (!stopped_.wait_for(guard, kWatchdogTick, [&] { return stopping_; })) {
    const bool unconnected = bootstrapping();
    const std::set<std::string> silent = silent_servers();
    std::vector<std::string> others;
    if (!silent.empty() && !ids_.empty())
      std::ranges::set_difference(servers_, silent, std::back_inserter(others));
    guard.unlock();
    // While no broker is usable, this makes librdkafka try one more. Alone it waits a second.
    const rd_kafka_metadata_t* unused = nullptr;
    if (unconnected && rd_.metadata(handle, 1, nullptr, &unused, 0) == RD_KAFKA_RESP_ERR_NO_ERROR)
      rd_.metadata_destroy(unused);
    std::optional<Cluster> cluster;
    const std::int64_t since = looked_ms ? steady_ms() - *looked_ms : INT64_MAX;
    if (lookup_ && !others.empty() && since >= kLookupIntervalMs) {
      cluster = lookup_(fmt::format("{}", fmt::join(others, ",")));
      looked_ms = steady_ms();
    } else if (looked_ms && since >= kLookupIdleMs) {
      (void)lookup_({});
      looked_ms.reset();
    }
    guard.lock();
    if (cluster) close_replaced(*cluster);
  }
}

}  // namespace spool::remote
