#include "format/cell_type.h"

#include <algorithm>

#include "format/json_check.h"
#include "format/json_functions.h"
#include "format/values.h"

namespace spool {

bool append_typed_cell(CellType::Kind kind, std::string_view text, std::string& out) {
  if (kind == CellType::Kind::kBool) {
    std::string word(text);
    for (char& c : word)
      if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    const bool yes = std::ranges::count(split("true t yes y 1", ' '), word) > 0;
    if (!yes && std::ranges::count(split("false f no n 0", ' '), word) == 0) return false;
    out += yes ? "true" : "false";
    return true;
  }
  if (kind == CellType::Kind::kInt && text.find_first_of(".eE") != std::string_view::npos)
    return false;
  if (text.find_first_not_of("0123456789+-.eE") == std::string_view::npos &&
      !json_error_position(text)) {
    out += text;
    return true;
  }
  const std::size_t before = out.size();
  if (append_json_number(text, out)) return true;
  out.resize(before);
  return false;
}

}  // namespace spool
