#pragma once
/// A node of the quorum: the engine, and around it what becomes of a directory (new, applicant,
/// member), of proposals, and who hears of leaders and members.

#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "io/fs.h"
#include "net/loop.h"
#include "replication/quorum/changes.h"
#include "replication/quorum/engine.h"
#include "replication/quorum/message.h"
#include "replication/quorum/quorum.h"

namespace spool::quorum {

class Node final : public Quorum {
 public:
  Node(Fs& fs, const Options& options, peer::Channel& channel, StateMachine& machine,
       Events events);
  ~Node() override;
  [[nodiscard]] Result<void> start();

  void propose(std::string command, Done done) override;
  void promote(NodeId node, Done done) override { want({Wish::kPromote, node}, std::move(done)); }
  void remove(NodeId node, Done done) override { want({Wish::kRemove, node}, std::move(done)); }
  void transfer(NodeId node, Done done) override { want({Wish::kTransfer, node}, std::move(done)); }
  void describe(std::function<void(Result<Description>)> done) override;
  [[nodiscard]] Leadership leadership() const override;
  [[nodiscard]] std::vector<Member> members() const override;

 private:
  struct Proposal {
    std::uint64_t index = 0;
    std::uint64_t term = 0;
    Done done;
  };

  void want(const Order& order, Done done);

  // node.cc: in the loop's thread
  [[nodiscard]] Result<void> recover();
  void apply(std::uint64_t index, std::string_view command);
  void stepped();
  void look_at_leader(const consensus_status& status);
  void look_at_members(const consensus_status& status);
  [[nodiscard]] Description description() const;
  void fail_proposals();
  void carry_out(const Order& order, Done done);
  void on_gone(NodeId node);
  void tell_others_of_begin();
  void on_request(NodeId from, std::string request, const peer::Channel::Reply& reply);
  void notice(const std::string& text) const;
  void refuse(Error why);
  void refuse_as_removed();

  // node_join.cc: how a directory becomes a member
  [[nodiscard]] Result<void> found();
  [[nodiscard]] Result<void> become_applicant(const std::string& cluster_id);
  void ask_peers();
  void on_answers();
  void apply_for_membership();
  void look_for_leader();
  [[nodiscard]] Answer answer(const Question& question) const;
  [[nodiscard]] Verdict judge(const Application& application);
  [[nodiscard]] std::optional<Verdict> judge_beside(const Application& application,
                                                    const consensus_member& member);
  [[nodiscard]] std::string own_address() const;
  void member_of(const std::string& cluster_id);

  Fs& fs_;
  const Options options_;
  peer::Channel& channel_;
  StateMachine& machine_;
  const Events events_;
  const std::shared_ptr<net::Loop> loop_ = std::make_shared<net::Loop>();
  std::thread thread_;

  // Of the loop's thread.
  Engine engine_;
  Changes changes_;
  Done own_removal_;  ///< of the latest such order that was passed on to the leader
  bool closing_ = false;
  std::deque<Proposal> proposals_;
  std::vector<std::pair<Done, std::uint64_t>> applied_;  ///< to be told after this step
  Leadership told_;
  std::uint64_t led_since_ = 0;  ///< index of the last entry when this node became the leader
  std::optional<std::uint64_t> told_members_;
  std::map<NodeId, std::optional<Answer>> answers_;  ///< of this round
  int rounds_ = 0;                                   ///< in which the others were asked
  std::string told_notice_;
  NodeId ask_next_ = kNobody;  ///< who may lead, or know who does
  std::int64_t leaderless_since_ = 0;
  bool included_ = false;  ///< this node is among the members that it knows
  bool refused_ = false;
  /// Members that another process wants to replace: when they were asked, and whether they live.
  struct Asked {
    std::int64_t at_ms = 0;
    std::optional<bool> lives;
  };
  std::map<MemberId, Asked> asked_;

  mutable std::mutex mutex_;  ///< guards both below
  Leadership leadership_;
  std::vector<Member> members_;
};

}  // namespace spool::quorum
