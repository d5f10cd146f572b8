#pragma once
/// The assignors of the classic consumer protocol, as Java's clients have them. `range` cuts each
/// topic into one range for each member that reads it, in the order of their ids. `roundrobin`
/// deals out the partitions of all topics in turn, skipping members that do not read the topic.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"

namespace spool::client {

inline constexpr const char* kConsumerProtocol = "consumer";
inline constexpr const char* kRange = "range";
inline constexpr const char* kRoundRobinAssignor = "roundrobin";

struct Subscriber {
  std::string member_id;
  std::optional<std::string> instance_id;  ///< static members come first, by this
  std::vector<std::string> topics;
};

/// Partitions by topic.
using Share = std::map<std::string, std::vector<std::int32_t>>;

/// By member id; every subscriber has an entry. `partitions` is how many a topic has; one that is
/// not in it, or has none, is left out. Pure.
[[nodiscard]] std::map<std::string, Share> assign_ranges(
    const std::vector<Subscriber>& subscribers,
    const std::map<std::string, std::int32_t>& partitions);
[[nodiscard]] std::map<std::string, Share> assign_round_robin(
    std::vector<Subscriber> subscribers, const std::map<std::string, std::int32_t>& partitions);

// What members tell each other, as bytes of the protocol.
[[nodiscard]] Result<std::string> encode_subscription(const std::vector<std::string>& topics);
[[nodiscard]] Result<std::vector<std::string>> decode_subscription(std::string_view bytes);
[[nodiscard]] Result<std::string> encode_share(const Share& share);
/// Of no bytes: an empty one, for that is what a member gets whom the leader does not know.
[[nodiscard]] Result<Share> decode_share(std::string_view bytes);

}  // namespace spool::client
