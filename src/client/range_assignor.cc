#include "client/range_assignor.h"

#include <algorithm>
#include <tuple>

#include "base/bytes.h"
#include "protocol/messages/consumer_protocol.h"

namespace spool::client {

static auto assignment_order(const Subscriber& s) {
  return std::tuple(!s.instance_id.has_value(), s.instance_id.value_or(""), s.member_id);
}

std::map<std::string, Share> assign_ranges(const std::vector<Subscriber>& subscribers,
                                           const std::map<std::string, std::int32_t>& partitions) {
  std::map<std::string, Share> out;
  std::map<std::string, std::vector<const Subscriber*>> readers;
  for (const Subscriber& s : subscribers) {
    out[s.member_id];
    for (const std::string& topic : s.topics) {
      auto& of_topic = readers[topic];
      if (of_topic.empty() || of_topic.back() != &s) of_topic.push_back(&s);
    }
  }
  // Other clients may rely on getting the same partitions of each topic.
  const bool rotates = std::ranges::all_of(
      subscribers, [](const Subscriber& s) { return s.member_id.starts_with("spool"); });
  std::int32_t turn = 0;
  for (auto& [topic, members] : readers) {
    const auto known = partitions.find(topic);
    if (known == partitions.end()) continue;
    std::ranges::sort(members, {}, [](const Subscriber* s) { return assignment_order(*s); });
    const auto count = static_cast<std::int32_t>(members.size());
    const std::int32_t least = known->second / count;
    const std::int32_t extra = known->second % count;
    std::ranges::rotate(members, members.begin() + turn % count);
    if (rotates) turn += extra;
    std::int32_t next = 0;
    for (std::int32_t i = 0; i < count; ++i) {
      const std::int32_t end = next + least + (i < extra ? 1 : 0);
      if (next == end) break;  // the others get none either
      auto& mine = out[members[static_cast<std::size_t>(i)]->member_id][topic];
      for (; next < end; ++next)
        mine.push_back(next);
    }
  }
  return out;
}

std::map<std::string, Share> assign_round_robin(
    std::vector<Subscriber> subscribers, const std::map<std::string, std::int32_t>& partitions) {
  std::ranges::sort(subscribers, {}, assignment_order);
  std::map<std::string, Share> out;
  std::map<std::string, std::vector<std::size_t>> readers;
  for (std::size_t i = 0; i < subscribers.size(); ++i) {
    out[subscribers[i].member_id];
    for (const std::string& topic : subscribers[i].topics)
      if (partitions.contains(topic)) readers[topic].push_back(i);
  }
  std::size_t next = 0;
  for (const auto& [topic, members] : readers)
    for (std::int32_t p = 0; p < partitions.at(topic); ++p) {
      const auto found = std::ranges::lower_bound(members, next);
      const std::size_t owner = found == members.end() ? members.front() : *found;
      out[subscribers[owner].member_id][topic].push_back(p);
      next = owner + 1;
    }
  return out;
}

namespace {

std::string text_of(const wire::Output& out) {
  return std::string(as_text(out.bytes.bytes()));
}

}  // namespace

Result<std::string> encode_subscription(const std::vector<std::string>& topics) {
  kafka::ConsumerProtocolSubscription subscription;
  subscription.topics.assign(topics.begin(), topics.end());
  wire::Output out;
  TRY(kafka::write_subscription(subscription, 0, out));
  return text_of(out);
}

Result<std::vector<std::string>> decode_subscription(std::string_view bytes) {
  TRY_ASSIGN(const auto subscription, kafka::read_subscription(as_bytes(bytes)));
  return std::vector<std::string>(subscription.topics.begin(), subscription.topics.end());
}

Result<std::string> encode_share(const Share& share) {
  kafka::ConsumerProtocolAssignment assignment;
  for (const auto& [topic, partitions] : share)
    assignment.assigned_partitions.push_back({topic, partitions});
  wire::Output out;
  TRY(kafka::write_assignment(assignment, 0, out));
  return text_of(out);
}

Result<Share> decode_share(std::string_view bytes) {
  Share out;
  if (bytes.empty()) return out;
  TRY_ASSIGN(const auto assignment, kafka::read_assignment(as_bytes(bytes)));
  for (const auto& t : assignment.assigned_partitions) {
    auto& mine = out[std::string(t.topic)];
    mine.insert(mine.end(), t.partitions.begin(), t.partitions.end());
  }
  return out;
}

}  // namespace spool::client
