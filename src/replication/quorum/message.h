#pragma once
/// What the nodes of a quorum send each other, as bytes. All numbers are big-endian.
///
/// The first byte says what it is: 1..6 a message of the consensus, see consensus_message_type; 16
/// and 17 the questions of a node that wants to become a member.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "replication/peer/channel.h"
#include "replication/quorum/consensus.h"
#include "replication/quorum/quorum.h"

namespace spool::quorum {

using peer::NodeId;

/// A member is a node and its life: an emptied directory of the same node is another one.
using MemberId = std::uint64_t;
[[nodiscard]] constexpr MemberId member_id(NodeId node, std::uint32_t life) {
  return std::uint64_t{life} << 32 | static_cast<std::uint32_t>(node);
}
[[nodiscard]] constexpr NodeId node_of(MemberId member) {
  return static_cast<NodeId>(static_cast<std::uint32_t>(member));
}

struct Envelope {
  MemberId from = 0;
  MemberId to = 0;
};
[[nodiscard]] std::string encode(const Envelope& envelope, const consensus_message& message);

/// Borrows the bytes that it was made from.
struct Received {
  Envelope envelope;
  consensus_message message{};
  std::vector<consensus_entry> entries;  ///< message.entries
};
/// Nothing when the bytes are no whole message. The pointer in it makes it immovable by copy.
[[nodiscard]] std::unique_ptr<Received> decode(std::string_view text);

/// "Who are you?", asked by a node that is new, or that has not heard of a leader for long.
struct Question {
  MemberId from = 0;
};
enum class State : std::uint8_t {
  kNew,         ///< belongs to no cluster
  kWithTopics,  ///< the same, and would bring topics of its own
  kMember,
  kWithSettings,  ///< as kNew, with a first snapshot that has no topics
};
struct Answer {
  State state = State::kNew;
  std::string cluster_id;
  MemberId member = 0;  ///< as which it is, or asks to be
  NodeId leader = -1;
  /// It leads, and who asks is no member.
  bool unknown_to_leader = false;
  /// Whom it was told to begin a cluster with; ascending.
  std::vector<NodeId> peers;
};
/// "Take me in", asked of the leader until this node sees itself among the members.
struct Application {
  MemberId from = 0;
  std::string address;
};
struct Verdict {
  NodeId leader = -1;     ///< ask this one, unless it is who answers
  std::string address{};  ///< of the leader
  std::string refusal{};  ///< why it will never be taken in; empty: it will
};

/// A change that an operator wants, passed on to the leader.
enum class Wish : std::uint8_t { kPromote, kRemove, kTransfer, kForceRemove };
struct Order {
  Wish wish = Wish::kPromote;
  NodeId node = 0;
};

inline constexpr std::uint8_t kQuestion = 16;
inline constexpr std::uint8_t kApplication = 17;
inline constexpr std::uint8_t kOrder = 18;
/// The whole message of a process that has just begun: whatever it was before, it is no more.
inline constexpr std::uint8_t kBegun = 19;
/// Told before a candidate's own vote is on disk: the others let it go first.
struct Candidacy {
  std::uint64_t term = 0;
};
inline constexpr std::uint8_t kCandidacy = 20;
/// The whole request for a Description.
inline constexpr std::uint8_t kDescribeLog = 21;
/// The whole message that tells a node of its removal. It answers once it has stopped serving.
inline constexpr std::uint8_t kRemoved = 22;

[[nodiscard]] std::string encode(const Question& question);
[[nodiscard]] std::string encode(const Answer& answer);
[[nodiscard]] std::string encode(const Application& application);
[[nodiscard]] std::string encode(const Verdict& verdict);
[[nodiscard]] std::string encode(const Order& order);
[[nodiscard]] std::string encode(const Candidacy& candidacy);
[[nodiscard]] std::string encode(const Description& description);
/// What became of an order.
[[nodiscard]] std::string encode(const Result<std::uint64_t>& outcome);
[[nodiscard]] std::optional<Question> decode_question(std::string_view text);
[[nodiscard]] std::optional<Answer> decode_answer(std::string_view text);
[[nodiscard]] std::optional<Application> decode_application(std::string_view text);
[[nodiscard]] std::optional<Verdict> decode_verdict(std::string_view text);
[[nodiscard]] std::optional<Order> decode_order(std::string_view text);
[[nodiscard]] std::optional<Candidacy> decode_candidacy(std::string_view text);
[[nodiscard]] std::optional<Description> decode_description(std::string_view text);
[[nodiscard]] Result<std::uint64_t> decode_outcome(std::string_view text);

}  // namespace spool::quorum
