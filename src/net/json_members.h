#pragma once
/// Reads the small JSON objects that carry credentials.

#include <map>
#include <string>
#include <string_view>

namespace spool::net {

/// Returns the strings and numbers of a JSON object by name, or nothing for any other text.
[[nodiscard]] std::map<std::string, std::string> json_members(std::string_view text);

}  // namespace spool::net
