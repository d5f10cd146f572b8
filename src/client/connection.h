#pragma once
/// A connection to a server of the Kafka protocol, for who asks and waits.
///
///     TRY_ASSIGN(const auto server, client::Connection::open(address, options));
///     TRY_ASSIGN(const auto reply, server->call<kafka::ListGroupsResponse>(request));
///
/// Each request goes in the newest version that both sides know. send() and receive() are the
/// halves of call(), for several requests under way: replies come in the order of the requests.

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/result.h"
#include "client/login.h"
#include "client/transport.h"
#include "net/listener.h"
#include "net/tls_client.h"
#include "protocol/api.h"
#include "protocol/frame.h"

namespace spool::net {
class TlsSession;
}

namespace spool::client {

/// For a request that may go in any version.
inline constexpr std::int16_t kNewest = INT16_MAX;

/// A port of 0 stands for any port in `advertised`, and for the same one in `actual`.
struct Route {
  net::Address advertised;
  net::Address actual;
  bool bootstrap = false;  ///< `actual` is a bootstrap address, and stands for `advertised` in TLS
};

/// Probes after a minute. The kernel's two hours are longer than gateways remember a connection.
void set_keep_alive(int socket, bool on);

/// One thread at a time. Errc::kUnreachable when the server cannot be reached or has gone: nothing
/// is known then of requests without a reply, and the connection is of no use any more.
class Connection {
 public:
  /// Asked after each second without a byte from this server: true gives the connection up.
  using Superseded = std::function<bool(const net::Address&, std::int64_t silent_ms)>;
  struct Options {
    std::string client_id = "spool";
    std::int64_t timeout_ms = 30'000;  ///< without a byte from the other side; also to connect
    /// Asked whenever a signal interrupts a wait, and ten times a second: true ends it with
    /// Errc::kCancelled. May be empty.
    std::function<bool()> give_up = {};
    std::shared_ptr<net::TlsClient> tls = {};   ///< empty: the bytes go as they are
    std::optional<Login> login = {};            ///< one by a token is repeated before it expires
    std::vector<Route> routes = {};             ///< the first that matches counts
    Transport* transport = nullptr;             ///< instead of a socket
    Superseded superseded = {};                 ///< may be empty
    std::optional<std::int64_t> setup_ms = {};  ///< replaces timeout_ms in open()
    bool keep_alive = true;
  };

  /// On return the server has said what it speaks, and has let us in.
  [[nodiscard]] static Result<std::unique_ptr<Connection>> open(const net::Address& address,
                                                                Options options);
  /// Only finds out whether a connection is accepted.
  [[nodiscard]] static Result<void> probe(const net::Address& address, Options options);
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  /// Sends, waits for the reply and reads it. The response borrows the connection's buffer until
  /// the next receive(). Errors of the server are in the response.
  template <class Response, class Request>
  [[nodiscard]] Result<Response> call(const Request& request) {
    TRY(send(request));
    return receive<Response>();
  }

  /// Errc::kUnsupported, nothing sent, where the server does not know the request. `at_most`: what
  /// it says can be said in this version and in those before.
  template <class Request>
  [[nodiscard]] Result<void> send(const Request& request, std::int16_t at_most = kNewest) {
    constexpr auto kKey = static_cast<kafka::ApiKey>(Request::kApi.key);
    if (login_due()) TRY(log_in_between());
    TRY_ASSIGN(kafka::RequestHeader header, next_header(kKey));
    header.api_version = std::min(header.api_version, at_most);
    out_.clear();
    TRY(kafka::write_request(header, request, out_));
    return send_frame(header);
  }
  /// The reply to the oldest request that has none yet. Like Kafka's own clients, it ignores bytes
  /// after the last field.
  template <class Response>
  [[nodiscard]] Result<Response> receive() {
    std::int16_t version = 0;
    TRY_ASSIGN(const Bytes body, receive_frame(version));
    return wire::read<Response>(body, version, wire::Rest::kIgnored);
  }
  /// The memory that the last response borrows.
  [[nodiscard]] Buffer take_response_buffer();
  [[nodiscard]] std::size_t response_capacity() const { return in_.capacity(); }
  /// Exchanges `spare` for the memory of the next response, if that has less room. It ends the life
  /// of the last response.
  void offer_response_buffer(Buffer& spare);
  /// Whether receive() would find the start of a reply, or an error.
  [[nodiscard]] bool readable() const;
  void set_superseded(Superseded superseded) { options_.superseded = std::move(superseded); }

  /// Gives on what comes from here to the socket `other`, and the other way round, until one of
  /// them ends; for who speaks the protocol himself. Instead of all else, once no reply is due.
  /// The error is that of a further login.
  [[nodiscard]] Result<void> carry(int other);

  /// The version that a request goes in; -1 where the server does not know it.
  [[nodiscard]] std::int16_t version_of(kafka::ApiKey key) const;
  [[nodiscard]] bool offers_group_warnings() const { return offers_group_warnings_; }
  [[nodiscard]] std::size_t under_way() const { return waiting_.size(); }
  /// Readable when a reply comes, or the server has gone.
  [[nodiscard]] int fd() const { return fd_; }
  [[nodiscard]] const net::Address& address() const { return address_; }

 private:
  struct Asked {
    kafka::ApiKey key{};
    std::int16_t version = 0;
    std::int32_t correlation_id = 0;
  };
  Connection(net::Address address, Options options);
  [[nodiscard]] Result<void> connect();
  [[nodiscard]] net::Address actual_address() const;
  [[nodiscard]] std::string described() const;
  [[nodiscard]] Result<void> begin_session();
  [[nodiscard]] bool gives_up() const;
  [[nodiscard]] bool login_due() const;
  [[nodiscard]] Result<void> log_in_again(Buffer& earlier);
  [[nodiscard]] Result<void> log_in_between();
  void drop_response();
  [[nodiscard]] Result<void> begin_tls();
  [[nodiscard]] Result<void> ask_versions();
  [[nodiscard]] Result<kafka::RequestHeader> next_header(kafka::ApiKey key);
  [[nodiscard]] Result<void> send_frame(const kafka::RequestHeader& header);
  [[nodiscard]] Result<Bytes> receive_frame(std::int16_t& version);
  [[nodiscard]] Result<void> write_all(Bytes bytes);
  [[nodiscard]] Result<void> write_secret();
  [[nodiscard]] Result<void> read_some(Buffer& to, std::size_t wanted);
  [[nodiscard]] Result<void> read_secret();
  [[nodiscard]] Result<void> read_upto(std::size_t size);
  [[nodiscard]] Result<void> wait(short events);
  [[nodiscard]] Result<void> wait_until(const std::function<bool(std::int64_t ms)>& ready);
  [[nodiscard]] Unexpected lost(int sys_errno);
  [[nodiscard]] Unexpected bad_tls(const Error& why);

  const net::Address address_;
  Options options_;
  int fd_ = -1;
  std::unique_ptr<Stream> stream_;  ///< instead of fd_
  std::unique_ptr<net::TlsSession> tls_;
  Buffer secret_;  ///< between tls_ and the network
  std::map<kafka::ApiKey, std::int16_t> versions_;
  bool offers_group_warnings_ = false;
  std::int32_t asked_ = 0;
  std::int64_t login_due_ms_ = 0;  ///< by the steady clock; 0: never
  std::int64_t renewing_since_ms_ = 0;
  Buffer* earlier_ = nullptr;  ///< during log_in_again(): takes the replies to other requests
  Buffer lent_;                ///< a response from before log_in_between() borrows from it
  std::deque<Asked> waiting_;
  wire::Output out_;
  Buffer in_;
  std::size_t in_used_ = 0;  ///< of the reply that was given last
};

}  // namespace spool::client
