#include "format/confluent_frame.h"

#include <algorithm>

#include "base/encoding.h"

namespace spool::schema {
namespace {

constexpr std::size_t kFramedIdBytes = 5;
constexpr std::size_t kFramedGuidBytes = 17;

}  // namespace

std::optional<std::uint32_t> ConfluentFrame::number() const {
  if (id.size() != kFramedIdBytes) return std::nullopt;
  std::uint32_t n = 0;
  for (const char byte : id.substr(1))
    n = n << 8 | static_cast<unsigned char>(byte);
  return n;
}

std::string ConfluentFrame::name() const {
  if (const auto n = number()) return std::to_string(*n);
  std::string guid;
  append_hex(id.substr(1), guid);
  for (const std::size_t at : {20U, 16U, 12U, 8U})
    guid.insert(at, 1, '-');
  return guid;
}

std::optional<std::string_view> last_header(std::span<const HeaderView> headers,
                                            std::string_view name) {
  const auto found = std::find_if(headers.rbegin(), headers.rend(),
                                  [&](const HeaderView& h) { return h.name == name; });
  return found == headers.rend() ? std::nullopt : found->value;
}

std::optional<ConfluentFrame> confluent_frame(std::optional<std::string_view> header,
                                              std::string_view data) {
  const std::string_view from = header.value_or(data);
  const bool guid = header && from.starts_with('\1');
  const std::size_t size = guid ? kFramedGuidBytes : kFramedIdBytes;
  if (from.size() < size || (!guid && (from[0] != 0 || (from[1] & 0x80) != 0))) return std::nullopt;
  if (header) return ConfluentFrame{from.substr(0, size), data, from.substr(size)};
  return ConfluentFrame{from.substr(0, size), from.substr(size)};
}

bool is_framed(std::span<const HeaderView> headers, std::string_view header,
               std::string_view data) {
  const auto frame = confluent_frame(last_header(headers, header), data);
  return frame && (frame->header_rest || frame->has_plausible_id());
}

std::string schema_id_text(const RecordView& record, bool key) {
  const auto& data = key ? record.key : record.value;
  const auto header = last_header(*record.headers, key ? kKeySchemaIdHeader : kValueSchemaIdHeader);
  const auto frame = data ? confluent_frame(header, *data) : std::nullopt;
  return frame ? frame->name() : "-1";
}

std::string_view foreign_framing(std::string_view data) {
  using std::string_view_literals::operator""sv;
  if (data.starts_with("Obj\1")) return "an Avro object container file";
  if (data.size() >= 10 && data.starts_with("\xc3\1")) return "Avro's single-object encoding";
  if (data.size() >= 18 && (data.starts_with("\3\0"sv) || data.starts_with("\3\5")))
    return "AWS Glue Schema Registry framing";
  return {};
}

void append_confluent_header(std::uint32_t id, std::string& out) {
  out += '\0';
  for (int shift = 24; shift >= 0; shift -= 8)
    out += static_cast<char>(id >> shift);
}

}  // namespace spool::schema
