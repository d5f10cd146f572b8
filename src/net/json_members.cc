#include "net/json_members.h"

#include <simdjson.h>

namespace spool::net {

std::map<std::string, std::string> json_members(std::string_view text) {
  simdjson::dom::parser parser;
  simdjson::dom::object object;
  if (parser.parse(simdjson::padded_string(text)).get(object) != simdjson::SUCCESS) return {};
  std::map<std::string, std::string> members;
  for (const auto [name, value] : object) {
    if (value.is_string()) members[std::string(name)] = value.get_string().value_unsafe();
    if (value.is_number()) members[std::string(name)] = simdjson::minify(value);
  }
  return members;
}

}  // namespace spool::net
