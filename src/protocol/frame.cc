#include "protocol/frame.h"

#include <limits>
#include <utility>

#include <fmt/format.h>

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::RequestHeader)
SPOOL_WIRE_MESSAGE(spool::kafka::ResponseHeader)

namespace spool::kafka {
namespace {

FrameStart begin_frame(wire::Output& out) {
  const FrameStart start{out.bytes.size(), out.holes.size()};
  out.bytes.resize(start.bytes + kFrameLengthBytes);
  return start;
}

void drop_frame(FrameStart start, wire::Output& out) {
  out.bytes.resize(start.bytes);
  out.holes.resize(start.holes);
}

}  // namespace

Result<Request> read_request(Bytes frame) {
  if (frame.size() < 4)
    return fail(Errc::kInvalid,
                fmt::format("a request of {} bytes is too short for a header", frame.size()));
  const auto key = load_be<std::int16_t>(frame.data());
  const auto version = load_be<std::int16_t>(frame.data() + 2);
  Request request;
  request.api = find_api(key);
  if (request.api == nullptr)
    return fail(Errc::kUnsupported, fmt::format("unknown API key {}", key));
  const std::int16_t header_version = request_header_version(*request.api, version);
  wire::Reader reader(frame, header_version, header_version >= RequestHeader::kApi.flexible_from);
  reader.structure(request.header);
  if (!reader.ok()) return fail(reader.error(RequestHeader::kApi));
  request.body = reader.rest();
  return request;
}

FrameStart begin_response(const RequestHeader& request, wire::Output& out) {
  const FrameStart start = begin_frame(out);
  const std::int16_t version =
      response_header_version(api_of(request.api_key), request.api_version);
  wire::Writer writer(out, version, version >= ResponseHeader::kApi.flexible_from);
  writer.structure(ResponseHeader{request.correlation_id});
  return start;
}

Result<FrameStart> begin_request(const RequestHeader& header, wire::Output& out) {
  const FrameStart start = begin_frame(out);
  auto written =
      wire::write(header, request_header_version(api_of(header.api_key), header.api_version), out);
  if (!written) {
    drop_frame(start, out);
    return fail(std::move(written).error());
  }
  return start;
}

Result<> end_frame(FrameStart start, Result<> written, wire::Output& out) {
  std::size_t size = out.bytes.size() - start.bytes - kFrameLengthBytes;
  for (std::size_t i = start.holes; i < out.holes.size(); ++i)
    size += out.holes[i].slice.bytes;
  if (written && size > std::size_t{std::numeric_limits<std::int32_t>::max()})
    written =
        fail(Errc::kTooLarge, fmt::format("a message of {} bytes is too large to send", size));
  if (!written) {
    drop_frame(start, out);
  } else {
    store_be(out.bytes.data() + start.bytes, static_cast<std::int32_t>(size));
  }
  return written;
}

Result<Response> read_response(Bytes frame, ApiKey key, std::int16_t version) {
  const std::int16_t header_version = response_header_version(api_of(key), version);
  wire::Reader reader(frame, header_version, header_version >= ResponseHeader::kApi.flexible_from);
  ResponseHeader header;
  reader.structure(header);
  if (!reader.ok()) return fail(reader.error(ResponseHeader::kApi));
  return Response{header.correlation_id, reader.rest()};
}

}  // namespace spool::kafka
