#pragma once
/// One request on its way: who asked, and where the reply goes.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/broker.h"
#include "broker/security/identity.h"
#include "net/connection.h"
#include "protocol/frame.h"

namespace spool::broker {

class Session;

/// A copy may be kept, and used from any thread; one of the replies is given, once.
struct Context {
  Broker& broker;
  std::shared_ptr<net::Connection> connection;
  std::uint64_t slot = 0;
  kafka::RequestHeader header;  ///< its client_id is borrowed from client_id
  std::shared_ptr<const std::string> client_id;
  std::shared_ptr<const Identity> identity;  ///< never null
  std::int64_t began_us = RequestTimes::now_us();
  std::int32_t throttle_ms = 0;  ///< set by the produce quota

  template <class M>
  void reply(const M& response) const {
    wire::Output out;
    if (const auto written = kafka::write_response(header, response, out); !written) {
      broker.log("a reply to " + connection->peer() + ": " + written.error().message());
      return close();
    }
    send(std::move(out));
  }
  /// For a request that wants no reply.
  void reply_nothing() const { send({}); }
  /// For what cannot be answered.
  void close() const {
    in_loop([c = connection] { c->close_for_good(); });
  }

 private:
  void send(wire::Output out) const {
    broker.request_times().note(header.api_key, RequestTimes::now_us() - began_us);
    if (connection->loop().here()) return connection->reply(slot, std::move(out));
    connection->loop().post(
        [c = connection, s = slot, o = std::make_shared<wire::Output>(std::move(out))] {
          c->reply(s, std::move(*o));
        });
  }
  template <class F>
  void in_loop(F call) const {
    connection->loop().post(std::move(call));
  }
};

/// The requests of a connection take effect in order: each is dispatched once all earlier ones are
/// answered. Only a Produce request may start earlier, when the one before it has been appended.
[[nodiscard]] bool is_pipelined(std::int16_t api_key);
/// A JoinGroup of a client that has gone would only stall another rebalance.
[[nodiscard]] bool needs_client(std::int16_t api_key);
/// Reads the request in `frame` and answers it, now or later.
void dispatch(Broker& broker, Session& session, const std::shared_ptr<net::Connection>& connection,
              MutableBytes frame, std::uint64_t slot);

/// What a partition is wanted open for.
enum class Use : std::uint8_t { kRead, kAppend };
/// Runs `then` in the loop of the connection when all of `partitions` are open, or could not be
/// opened; at once where they are.
void when_open(const Context& context, Use use, std::vector<std::shared_ptr<Partition>> partitions,
               std::function<void()> then);
/// Runs `then` in the loop of the connection when clients see all that the partitions hold now, or
/// after half a second: a record that a client was told of (acks=1) may not be on other nodes yet,
/// and who asks where the log ends, or cuts it there, expects it to count. At once where nothing is
/// missing. From the connection's loop.
void when_shown(const Context& context, const std::vector<std::shared_ptr<Partition>>& partitions,
                std::function<void()> then);

}  // namespace spool::broker
