#include "format/json_type.h"

#include <algorithm>
#include <array>

namespace spool {
namespace {

struct TypedBuffer {
  const std::string* owner = nullptr;
  std::string_view text;  ///< empty if it has no type
  std::shared_ptr<const JsonType> type;
};
/// The keys and values of two decoders, and a result of --jq. A new buffer replaces the oldest.
thread_local std::array<TypedBuffer, 5> typed_buffers;
thread_local bool has_typed_buffers = false;  ///< Most jobs have no schema.

}  // namespace

void set_json_type(const std::string& json, const std::shared_ptr<const JsonType>& type) {
  has_typed_buffers = true;
  auto& all = typed_buffers;
  auto* slot = std::ranges::find(all, &json, &TypedBuffer::owner);
  if (slot == all.end()) {
    std::ranges::rotate(all, all.end() - 1);
    slot = all.begin();
    slot->owner = &json;
  }
  // The memory may have belonged to a buffer that has since been freed.
  for (TypedBuffer& other : all)
    if (other.text.data() == json.data()) other.text = {};
  slot->text = type ? json : std::string_view();
  if (type && type != slot->type) slot->type = type;
}

const std::shared_ptr<const JsonType>& find_json_type(std::string_view json) {
  static constinit const std::shared_ptr<const JsonType> none;
  if (!has_typed_buffers) return none;
  for (const TypedBuffer& buffer : typed_buffers)
    if (buffer.text.data() == json.data() && buffer.text.size() == json.size() && !json.empty())
      return buffer.type;
  return none;
}

}  // namespace spool
