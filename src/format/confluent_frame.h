#pragma once
/// Confluent's wire format: a zero byte, a big-endian schema id, and a payload that depends on the
/// type of the schema. A record header may hold the id, or a GUID, instead.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "record/record.h"

namespace spool::schema {

inline constexpr std::string_view kKeySchemaIdHeader = "__key_schema_id";
inline constexpr std::string_view kValueSchemaIdHeader = "__value_schema_id";

/// A key or value, split into its schema id and its payload. Borrows from the record.
struct ConfluentFrame {
  std::string_view id;  ///< the byte 0 and a 4-byte id, or the byte 1 and a 16-byte GUID
  std::string_view payload;
  /// What follows the id in a header: for Protobuf, the message indexes.
  std::optional<std::string_view> header_rest = {};

  /// nullopt for a GUID.
  [[nodiscard]] std::optional<std::uint32_t> number() const;
  /// Whether a registry may have given out the id. Other binary data can start like a frame too.
  [[nodiscard]] bool has_plausible_id() const { return number() > 0U && number() < 1U << 24; }
  /// The id in decimal, or the GUID in its usual form.
  [[nodiscard]] std::string name() const;
};

/// The value of the last header of this name.
[[nodiscard]] std::optional<std::string_view> last_header(std::span<const HeaderView> headers,
                                                          std::string_view name);
/// Takes the id from `header` if there is one, and else from `data`. nullopt if it has none.
[[nodiscard]] std::optional<ConfluentFrame> confluent_frame(std::optional<std::string_view> header,
                                                            std::string_view data);
/// Whether `data` has a plausible id, or the last of `headers` named `header` has an id for it.
[[nodiscard]] bool is_framed(std::span<const HeaderView> headers, std::string_view header,
                             std::string_view data);
/// For the format verb %I: the schema id of the key or value as stored, or "-1".
[[nodiscard]] std::string schema_id_text(const RecordView& record, bool key);
/// The name of an unsupported framing that `data` starts like, or empty.
[[nodiscard]] std::string_view foreign_framing(std::string_view data);
void append_confluent_header(std::uint32_t id, std::string& out);

}  // namespace spool::schema
