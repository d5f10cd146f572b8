#pragma once
/// Changes of the members that the leader makes: the consensus takes one at a time, these wait.

#include <deque>
#include <functional>
#include <optional>
#include <string>

#include "replication/quorum/engine.h"
#include "replication/quorum/message.h"
#include "replication/quorum/quorum.h"

namespace spool::quorum {

/// All in the loop's thread.
class Changes {
 public:
  explicit Changes(Engine& engine) : engine_(engine) {}

  /// A new node, or an old one with an emptied directory, whose former entry goes first. It votes
  /// when it has caught up, unless enough others do.
  void admit(MemberId member, const std::string& address);
  void carry_out(const Order& order, Quorum::Done done);

  /// After each step of the engine: goes on with what can go on.
  void stepped(const consensus_status& status);
  /// This node no longer leads, or ends.
  void fail_all(const consensus_status& status);

 private:
  enum class Kind { kAdmit, kPromote, kRemove, kTransfer };
  struct Change {
    Kind kind;
    NodeId node = 0;
    MemberId member = 0;  ///< kAdmit
    std::string address;
    Quorum::Done done;
    int asked = 0;  ///< how often the consensus was asked for this role, or to hand over
  };
  /// What became of a change: nothing while it is under way.
  using Outcome = std::optional<Result<void>>;
  [[nodiscard]] Outcome go_on(Change& change);
  [[nodiscard]] Outcome admit(Change& change);
  [[nodiscard]] Outcome assign_vote(Change& change, const consensus_member& member);
  [[nodiscard]] Outcome ask(const std::function<const char*(consensus*)>& call);
  [[nodiscard]] Outcome remove(Change& change);
  [[nodiscard]] Outcome transfer(Change& change);
  void fill_up_votes();
  [[nodiscard]] std::optional<consensus_member> find(NodeId node) const;
  [[nodiscard]] std::size_t voters() const;
  [[nodiscard]] bool wants_voter() const;

  Engine& engine_;
  std::deque<Change> waiting_;
};

}  // namespace spool::quorum
