#pragma once
/// Frames: a length of four bytes, a header, a message. What a server does with one:
///
///     TRY_ASSIGN(Request request, read_request(frame));      // the frame without its length
///     if (!request.served()) ...                             // see there
///     TRY_ASSIGN(auto fetch, wire::read<FetchRequest>(request.body, request.header.api_version));
///     FetchResponse response = ...;
///     TRY(write_response(request.header, response, out));    // appends length, header, message
///
/// and then `out` is sent as wire::Hole says. A client writes with write_request() and reads with
/// read_response(). All functions are pure and borrow what they are given.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"
#include "protocol/api.h"
#include "protocol/wire/codec.h"
#include "protocol/wire/fields.h"

namespace spool::kafka {

inline constexpr std::size_t kFrameLengthBytes = 4;

struct RequestHeader {
  static constexpr wire::Api kApi{-1, "RequestHeader", {1, 2}, 2};
  ApiKey api_key{};
  std::int16_t api_version = 0;
  std::int32_t correlation_id = 0;
  std::optional<std::string_view> client_id = std::string_view{};

  static void fields(auto& io, auto& m) {
    io("request_api_key", m.api_key);
    io("request_api_version", m.api_version);
    io("correlation_id", m.correlation_id);
    io("client_id", m.client_id, wire::never_compact());
  }
};

struct ResponseHeader {
  static constexpr wire::Api kApi{-1, "ResponseHeader", {0, 1}, 1};
  std::int32_t correlation_id = 0;

  static void fields(auto& io, auto& m) { io("correlation_id", m.correlation_id); }
};

/// A request of which only the header has been read. Borrows the frame.
struct Request {
  RequestHeader header;
  const wire::Api* api = nullptr;  ///< of the table kApis, never null
  Bytes body;

  /// The message can be read. If not: to ApiVersions the answer is a response of version 0 with
  /// error kUnsupportedVersion; to anything else the connection is
  /// closed, as Kafka does, since there is no version to answer in.
  [[nodiscard]] bool served() const { return api->versions.has(header.api_version); }
};

/// `frame` is without its length. Errors: kUnsupported for a request that we do not know, kInvalid
/// for a header that cannot be.
[[nodiscard]] Result<Request> read_request(Bytes frame);

/// Where a frame begins in an Output.
struct FrameStart {
  std::size_t bytes = 0;
  std::size_t holes = 0;
};
/// Writes room for the length and the header.
[[nodiscard]] FrameStart begin_response(const RequestHeader& request, wire::Output& out);
/// kTooLarge for a client id that is too long.
[[nodiscard]] Result<FrameStart> begin_request(const RequestHeader& header, wire::Output& out);
/// Fills the length in, slices of files counted; kTooLarge over 2 GiB. After an error, and when
/// `written` is one, `out` is as it was before the frame.
[[nodiscard]] Result<> end_frame(FrameStart start, Result<> written, wire::Output& out);

/// Appends the frame of a response in the version of the request. On error (a string over 32767
/// bytes) `out` is as it was.
template <class M>
[[nodiscard]] Result<> write_response(const RequestHeader& request, const M& response,
                                      wire::Output& out) {
  const FrameStart start = begin_response(request, out);
  return end_frame(start, wire::write(response, request.api_version, out), out);
}
/// Appends the frame of a request; the header says the version, and its key must be M's.
template <class M>
[[nodiscard]] Result<> write_request(const RequestHeader& header, const M& request,
                                     wire::Output& out) {
  TRY_ASSIGN(const FrameStart start, begin_request(header, out));
  return end_frame(start, wire::write(request, header.api_version, out), out);
}

/// A response of which only the header has been read. Borrows the frame.
struct Response {
  std::int32_t correlation_id = 0;
  Bytes body;
};
/// `frame` is without its length; the key and the version are those of the request. An ApiVersions
/// response to a version that the server lacks has a body of version 0.
[[nodiscard]] Result<Response> read_response(Bytes frame, ApiKey key, std::int16_t version);

}  // namespace spool::kafka
