#pragma once
/// The imports that Confluent's serializers use without a schema reference, except for
/// google/protobuf, which libprotobuf has.

#include <optional>
#include <string>
#include <string_view>

namespace spool::schema::proto {

[[nodiscard]] std::optional<std::string> builtin_import(std::string_view name);

}  // namespace spool::schema::proto
