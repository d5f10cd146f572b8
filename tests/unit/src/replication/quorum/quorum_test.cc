#include "replication/quorum/quorum.h"

#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <optional>

#include <gtest/gtest.h>

#include "replication/quorum/log_file.h"
#include "support/certificates.h"
#include "support/fault_fs.h"
#include "support/free_addresses.h"
#include "support/memory_network.h"
#include "support/pass_fs.h"
#include "support/quorum_node.h"

namespace spool::quorum {
namespace {

using test::eventually;
using test::QuorumNode;

/// Each sync takes as long as the test wants.
class SlowFs final : public test::PassFs {
 public:
  SlowFs() : PassFs(posix_fs()) {}
  void set_sync_ms(int ms) { sync_ms_ = ms; }
  Result<std::unique_ptr<File>> open(const std::string& path, OpenMode how,
                                     std::uint32_t mode) override {
    TRY_ASSIGN(auto file, inner_.open(path, how, mode));
    return std::unique_ptr<File>(new SlowFile(std::move(file), *this));
  }

 private:
  class SlowFile final : public test::PassFile {
   public:
    SlowFile(std::unique_ptr<File> inner, const SlowFs& fs) : PassFile(std::move(inner)), fs_(fs) {}
    Result<void> sync() override {
      std::this_thread::sleep_for(std::chrono::milliseconds(fs_.sync_ms_));
      return {};
    }

   private:
    const SlowFs& fs_;
  };
  std::atomic<int> sync_ms_ = 0;
};

class QuorumThreads : public ::testing::Test {
 protected:
  QuorumThreads() {
    for (const NodeId id : {1, 2, 3})
      peers.push_back({id, {"127.0.0.1", static_cast<std::uint16_t>(9000 + id), false}, {}});
  }
  [[nodiscard]] std::string dir_of(NodeId id) const {
    const std::string dir = dir_ / std::to_string(id);
    std::filesystem::create_directory(dir);
    return dir;
  }
  void start(NodeId id, Options options = {}) {
    options.dir = dir_of(id);
    if (options.peers.empty()) options.peers = peers;
    nodes[id] = std::make_unique<QuorumNode>(network.join(id), options, fs);
  }
  /// Over real connections, to those of `known` only.
  void start_tcp(NodeId id, peer::Options options, const std::vector<Member>& known) {
    options.self = id;
    options.listen = options.peers[id];
    std::erase_if(options.peers, [&known](const auto& entry) {
      return std::none_of(known.begin(), known.end(),
                          [&entry](const Member& m) { return m.id == entry.first; });
    });
    auto channel = peer::TcpChannel::open(options);
    ASSERT_TRUE(channel) << channel.error().message();
    nodes[id] = std::make_unique<QuorumNode>(*std::move(channel),
                                             Options{.dir = dir_of(id), .peers = known}, fs);
  }
  void start_all() {
    for (const Member& m : peers)
      start(m.id);
    ASSERT_TRUE(eventually([this] {
      return std::all_of(nodes.begin(), nodes.end(),
                         [](const auto& n) { return n.second->voters() == 3; });
    }));
  }
  /// The one that leads; waits for it.
  QuorumNode& leader(NodeId* id = nullptr) {
    QuorumNode* found = nullptr;
    EXPECT_TRUE(eventually([&] {
      for (const auto& [node, n] : nodes)
        if (n && n->leads()) {
          found = n.get();
          if (id != nullptr) *id = node;
        }
      return found != nullptr;
    }));
    return *found;
  }
  [[nodiscard]] bool all_have(const std::string& text) {
    return eventually([&] {
      return std::all_of(nodes.begin(), nodes.end(),
                         [&](const auto& n) { return !n.second || n.second->text() == text; });
    });
  }

  test::TempDir dir_;
  SlowFs fs;
  std::vector<Member> peers;
  test::MemoryNetwork network;
  std::map<NodeId, std::unique_ptr<QuorumNode>> nodes;
};

TEST_F(QuorumThreads, ANodeAloneLeadsAtOnceAndKeepsWhatItApplied) {
  const Options options{.peers = {peers[0]}, .snapshot_after = 10, .keep_behind = 5};
  std::string text;
  for (int life = 0; life < 4; ++life) {
    start(1, options);
    ASSERT_TRUE(nodes[1]->opened()) << nodes[1]->told().back();
    EXPECT_TRUE(nodes[1]->leads()) << "after open()";
    EXPECT_EQ(nodes[1]->text(), text);
    for (int i = 0; i < 7; ++i) {
      const std::string command = fmt::format("{}.{}", life, i);
      ASSERT_TRUE(nodes[1]->propose(command));
      text += command + "\n";
      EXPECT_EQ(nodes[1]->text(), text);
    }
    ASSERT_TRUE(nodes[1]->propose(""));
    EXPECT_EQ(nodes[1]->text(), text);
    nodes[1].reset();
  }
}

TEST_F(QuorumThreads, NewNodesBeginOneClusterAndAgree) {
  start_all();
  QuorumNode& first = leader();
  ASSERT_TRUE(first.propose("a"));
  ASSERT_TRUE(first.propose("b"));
  EXPECT_TRUE(all_have("a\nb\n"));
  EXPECT_EQ(nodes[1]->told().back(), nodes[2]->told().back());
  EXPECT_EQ(nodes[1]->told().back(), nodes[3]->told().back());
  for (const auto& n : nodes) {
    if (n.second.get() == &first) continue;
    const auto refused = n.second->propose("c");
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, Errc::kConflict);
  }
}

TEST_F(QuorumThreads, NothingBeginsWhileANodeIsMissing) {
  start(1);
  start(2);
  EXPECT_TRUE(eventually([this] { return nodes[1]->was_told("waiting for 3"); }));
  EXPECT_TRUE(eventually([this] { return nodes[2]->was_told("waiting for 3"); }));
  EXPECT_EQ(nodes[1]->leads(), false);
  start(3);
  EXPECT_TRUE(eventually([this] { return nodes[3]->voters() == 3; }));
}

TEST_F(QuorumThreads, WhenTheLeaderDiesAnotherOneTakesOver) {
  start_all();
  NodeId id = 0;
  ASSERT_TRUE(leader(&id).propose("a"));
  nodes[id].reset();
  QuorumNode& next = leader();
  ASSERT_TRUE(next.propose("b"));
  EXPECT_TRUE(all_have("a\nb\n"));
  start(id);
  EXPECT_TRUE(all_have("a\nb\n"));
}

TEST_F(QuorumThreads, ABusyDiskCausesNoElection) {
  start_all();
  QuorumNode& first = leader();
  const Leadership before = first->leadership();
  fs.set_sync_ms(1200);  // more than twice what a leader may be silent
  ASSERT_TRUE(first.propose("a"));
  fs.set_sync_ms(0);
  EXPECT_EQ(first->leadership(), before);
  EXPECT_TRUE(all_have("a\n"));
  for (const auto& n : nodes)
    EXPECT_EQ((*n.second)->leadership().term, before.term);
}

TEST_F(QuorumThreads, VotesTakeTheirTimeOnABusyDisk) {
  start_all();
  NodeId id = 0;
  ASSERT_TRUE(leader(&id).propose("a"));
  fs.set_sync_ms(700);
  nodes[id].reset();
  const QuorumNode& next = leader();
  fs.set_sync_ms(0);
  EXPECT_LE(next->leadership().term, 6);  // not one election after the other
  ASSERT_TRUE(next.propose("b"));
}

TEST(QuorumDeathTest, AFailedSyncEndsTheProcess) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  // The process that dies runs this test anew, and removes nothing.
  constexpr const char* kFolder = "SPOOL_TEST_QUORUM_DIR";
  std::optional<test::TempDir> dir;
  if (std::getenv(kFolder) == nullptr) ::setenv(kFolder, dir.emplace().path().c_str(), 1);
  const auto go_on = [] {
    test::FaultFs fs;
    test::MemoryNetwork network;
    const QuorumNode node(network.join(1), {.dir = std::getenv(kFolder)}, fs);
    if (!node.propose("a")) std::_Exit(3);
    fs.plan({.call = test::Call::kSync, .only = "spool.quorum-log"});
    (void)node.propose("b");
  };
  EXPECT_EXIT(go_on(), ::testing::ExitedWithCode(1), "cannot persist its quorum state");
  ::unsetenv(kFolder);
}

/// What makes room has to be agreed on first.
TEST(QuorumFullDisk, EntriesHaveTheirRoomAndOldOnesStay) {
  test::FaultFs disk;
  const test::TempDir dir;
  auto log = LogFile::create(disk, dir.path(), 0, 0);
  ASSERT_TRUE(log);
  const auto append = [&](std::size_t bytes) {
    (*log)->append({1, 1, std::string(bytes, 'x')});
    return (*log)->flush();
  };
  ASSERT_TRUE(append(1));
  disk.plan({.call = test::Call::kCreate, .sys_errno = ENOSPC, .only = {}});
  ASSERT_TRUE((*log)->drop_before(2));
  EXPECT_EQ((*log)->first(), 1);
  disk.plan({.call = test::Call::kWrite, .nth = 2, .sys_errno = ENOSPC, .only = {}});
  ASSERT_TRUE(append(LogFile::kRoomBytes * 2 / 3));
  EXPECT_EQ(disk.fired(), 1) << "there was no more room to make";
  ASSERT_TRUE((*log)->drop_before(2));
  EXPECT_EQ((*log)->first(), 2);
  log->reset();
  int found = 0;
  EXPECT_TRUE(
      LogFile::open(disk, dir.path(), 1, 1, [&](std::uint64_t, const LogEntry&) { ++found; }));
  EXPECT_EQ(found, 1);
}

TEST_F(QuorumThreads, LeadershipCanBeHandedOver) {
  start_all();
  NodeId id = 0;
  QuorumNode& first = leader(&id);
  const NodeId to = id == 1 ? 2 : 1;
  EXPECT_TRUE(first.wait([to](Quorum& q, Quorum::Done done) { q.transfer(to, std::move(done)); }));
  EXPECT_TRUE(eventually([&] { return nodes[to]->leads(); }));
  ASSERT_TRUE(nodes[to]->propose("a"));
  EXPECT_TRUE(all_have("a\n"));
}

TEST_F(QuorumThreads, AnyNodePassesOnWhatAnOperatorWants) {
  start_all();
  NodeId id = 0;
  (void)leader(&id);
  const NodeId other = id == 1 ? 2 : 1;
  const NodeId third = 6 - id - other;
  EXPECT_TRUE(
      nodes[other]->wait([&](Quorum& q, Quorum::Done done) { q.remove(third, std::move(done)); }));
  EXPECT_TRUE(eventually([&] { return nodes[other]->voters() == 2; }));
  const auto unknown =
      nodes[other]->wait([](Quorum& q, Quorum::Done done) { q.promote(7, std::move(done)); });
  ASSERT_FALSE(unknown);
  EXPECT_EQ(unknown.error().code, Errc::kNotFound);
  EXPECT_EQ(unknown.error().context, "node 7 is not a member of the cluster");
}

TEST_F(QuorumThreads, AnOperatorAsksOverTlsWithoutBeingANode) {
  const test::Authority authority(dir_, "ours");
  const test::Authority stranger(dir_, "theirs");
  peer::Options options{.peers = test::free_addresses({1, 2, 3})};
  for (Member& m : peers)
    m.address = options.peers[m.id];
  for (const Member& m : peers) {
    options.certificates = authority.node(m.id);
    start_tcp(m.id, options, peers);
  }
  NodeId id = 0;
  (void)leader(&id);
  ASSERT_TRUE(eventually([&] { return nodes[id]->voters() == 3; }));
  const NodeId next = id == 1 ? 2 : 1;
  ASSERT_TRUE(transfer_leader(options, next, 20000));
  EXPECT_TRUE(eventually([&] { return nodes[next]->leads(); }));
  ASSERT_TRUE(remove_node(options, id, 20000));
  EXPECT_EQ((*nodes[next])->members().size(), 2);
  const auto gone = remove_node(options, 7, 20000);
  ASSERT_FALSE(gone);
  EXPECT_EQ(gone.error().code, Errc::kNotFound);
  const auto unknown = transfer_leader(options, 9, 20000);
  ASSERT_FALSE(unknown);
  EXPECT_EQ(unknown.error().code, Errc::kNotFound);
  options.certificates = stranger.node(2);
  const auto refused = remove_node(options, next, 300);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Errc::kUnreachable);
  EXPECT_NE(refused.error().context.find("cannot be reached"), std::string::npos)
      << refused.error().context;
}

TEST_F(QuorumThreads, ANewNodeNeedsToKnowOneOther) {
  const peer::Options options{.peers = test::free_addresses({1, 2, 3, 4, 5})};
  for (Member& m : peers)
    m.address = options.peers.at(m.id);
  for (const Member& m : peers)
    start_tcp(m.id, options, peers);
  NodeId id = 0;
  ASSERT_TRUE(leader(&id).propose("a"));
  ASSERT_TRUE(eventually([&] { return nodes[id]->voters() == 3; }));
  const Member follower = peers[id == 1 ? 1 : 0];
  start_tcp(4, options, {follower, {4, options.peers.at(4), {}}});
  EXPECT_TRUE(eventually([&] { return (*nodes[4])->members().size() == 4; }));
  EXPECT_TRUE(all_have("a\n"));
  EXPECT_EQ(nodes[4]->voters(), 3);
  start_tcp(5, options, {follower, {5, options.peers.at(5), {}}});
  EXPECT_TRUE(eventually([&] { return nodes[5]->voters() == 5; }));
}

TEST_F(QuorumThreads, ANodeWithAnEmptiedDirectoryJoinsAnew) {
  start_all();
  NodeId id = 0;
  QuorumNode& first = leader(&id);
  const NodeId lost = id == 3 ? 2 : 3;
  for (int i = 0; i < 20; ++i)
    ASSERT_TRUE(first.propose(std::to_string(i)));
  const std::string text = first.text();
  nodes[lost].reset();
  std::filesystem::remove_all(dir_of(lost));
  start(lost);
  EXPECT_TRUE(eventually([&] { return nodes[lost]->voters() == 3; }));
  EXPECT_EQ(first->members().size(), 3);
  EXPECT_TRUE(all_have(text));
}

TEST_F(QuorumThreads, ARemovedNodeHearsOfIt) {
  start_all();
  NodeId id = 0;
  QuorumNode& first = leader(&id);
  const NodeId removed = id == 3 ? 2 : 3;
  EXPECT_TRUE(
      first.wait([&](Quorum& q, Quorum::Done done) { q.remove(removed, std::move(done)); }));
  EXPECT_EQ(first->members().size(), 2);
  ASSERT_TRUE(first.propose("a"));
  EXPECT_TRUE(eventually([&] {
    return nodes[removed]->was_told("refused: node " + std::to_string(removed) +
                                    " was removed from its cluster");
  }));
}

TEST_F(QuorumThreads, TheTopicsOfOneNodeBeginTheCluster) {
  start(1);
  start(3);
  start(2, {.first_snapshot = "old\n", .cluster_id = "mine"});
  EXPECT_TRUE(eventually([this] { return nodes[1]->voters() == 3; }));
  EXPECT_TRUE(all_have("old\n"));
  EXPECT_EQ(nodes[3]->told().back(), "member mine");
  nodes[3].reset();
  std::filesystem::remove_all(dir_of(3));
  start(3, {.first_snapshot = "other\n"});
  EXPECT_TRUE(eventually([this] { return nodes[3]->was_told("has topics of its own"); }));
  // Those of the same cluster, whose files of what was agreed on were damaged.
  nodes[3].reset();
  start(3, {.first_snapshot = "other\n", .former_cluster = "mine"});
  EXPECT_TRUE(eventually([this] { return nodes[3]->voters() == 3; }));
  EXPECT_TRUE(all_have("old\n"));
}

}  // namespace
}  // namespace spool::quorum
