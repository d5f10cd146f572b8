#pragma once
/// Reads the small JSON objects that carry credentials. libspool does not depend on simdjson.

#include <map>
#include <string>
#include <string_view>

namespace spool::net {

/// The strings and unsigned numbers in a JSON object, by name; none if it is truncated.
[[nodiscard]] std::map<std::string, std::string> json_members(std::string_view text);

}  // namespace spool::net
