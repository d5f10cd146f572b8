#include "client/rdkafka/group_metadata.h"

#include <cstring>
#include <string_view>

namespace spool::remote {
namespace {

/// After the magic: the generation in host order, the group and the member ID as C strings, a flag
/// for a null instance ID, and that ID if there is one.
std::optional<GroupIdentity> parse_group_metadata(std::string_view rest) {
  constexpr std::string_view kMagic = "CGMDv2:";
  GroupIdentity out;
  if (!rest.starts_with(kMagic) || rest.size() < kMagic.size() + sizeof out.generation)
    return std::nullopt;
  std::memcpy(&out.generation, &rest[kMagic.size()], sizeof out.generation);
  rest.remove_prefix(kMagic.size() + sizeof out.generation);
  const auto take = [&](std::string& text) {
    const std::size_t end = rest.find('\0');
    if (end == std::string_view::npos) return false;
    text = rest.substr(0, end);
    rest.remove_prefix(end + 1);
    return true;
  };
  if (!take(out.group) || !take(out.member_id) || rest.empty()) return std::nullopt;
  const bool is_static = rest.front() == 0;
  rest.remove_prefix(1);
  if (is_static && !take(out.instance_id.emplace())) return std::nullopt;
  return rest.empty() ? std::optional(out) : std::nullopt;
}

}  // namespace

std::optional<GroupIdentity> read_group_metadata(
    const Rdkafka& rd, const rd_kafka_consumer_group_metadata_t& metadata) {
  if (const auto& get = rd.group_metadata) {
    GroupIdentity out{get->group_id(&metadata), get->generation_id(&metadata),
                      get->member_id(&metadata)};
    if (const char* const id = get->group_instance_id(&metadata)) out.instance_id = id;
    return out;
  }
  void* data = nullptr;
  std::size_t size = 0;
  if (rd_kafka_error_t* const error = rd.consumer_group_metadata_write(&metadata, &data, &size)) {
    rd.error_destroy(error);
    return std::nullopt;
  }
  auto out = parse_group_metadata({static_cast<const char*>(data), size});
  rd.mem_free(nullptr, data);
  return out;
}

bool can_read_group_metadata(const Rdkafka& rd) {
  auto* const sample = rd.consumer_group_metadata_new_with_genid("group", 1, "member", "instance");
  const auto read = read_group_metadata(rd, *sample);
  rd.consumer_group_metadata_destroy(sample);
  return read && read->group == "group" && read->generation == 1 && read->member_id == "member" &&
         read->instance_id == "instance";
}

}  // namespace spool::remote
