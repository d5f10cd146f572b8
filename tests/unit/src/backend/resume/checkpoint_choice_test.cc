/// Where a job without a resume file continues.

#include "backend/resume/checkpoint_choice.h"

#include <algorithm>
#include <random>

#include <gtest/gtest.h>

#include "backend/transactional_id.h"

namespace spool::test {
namespace {

using Choice = CheckpointChoice::Action;
using CopyPlace = CheckpointCopy::Place;

// This is node 1. Node 2 runs, 3 is down, 4 does not answer, 5 was replaced and 6 removed.
constexpr int kThisNode = 1;
constexpr int kRunningNode = 2;
constexpr int kDownNode = 3;
constexpr int kMuteNode = 4;
constexpr int kReplacedNode = 5;
constexpr int kRemovedNode = 6;

Uuid directory_of(int node) {
  static const std::vector<Uuid> kIds = [] {
    std::vector<Uuid> ids(kRemovedNode + 1);
    std::ranges::generate(ids, Uuid::random);
    return ids;
  }();
  return kIds.at(static_cast<std::size_t>(node));
}

enum class Where : std::uint8_t { kStandalone, kNode, kStoppedNode };

CheckpointSearch search_among(std::vector<CheckpointCopy> copies, Where where) {
  CheckpointSearch out{"/state", std::move(copies)};
  if (where == Where::kStandalone) return out;
  BrokersFile& cluster = out.cluster.emplace();
  cluster.self = kThisNode;
  for (int node = kThisNode; node < kRemovedNode; ++node)
    cluster.nodes[node].directory = directory_of(node == kReplacedNode ? 0 : node);
  cluster.nodes[kDownNode].fenced = true;
  out.silent = {kMuteNode};
  out.has_quorum = where == Where::kNode;
  return out;
}

CheckpointCopy mirror_of(std::int64_t job) {
  return {CopyPlace::kMirror, job, JobFile{"/state", {{"t", std::nullopt}}}};
}

CheckpointCopy as_restored(CheckpointCopy copy) {
  copy.file.taken = TimestampMs(1);
  return copy;
}

CheckpointCopy offer_of(std::int64_t job) {
  CheckpointCopy out = as_restored(mirror_of(job));
  out.place = CopyPlace::kOffer;
  return out;
}

CheckpointCopy record_of(std::int64_t job, int node, std::int64_t stored = 0) {
  CheckpointCopy out = mirror_of(job);
  out.place = CopyPlace::kRecord;
  out.node = node;
  out.directory = directory_of(node);
  out.stored = stored;
  return out;
}

CheckpointCopy as_moved_from(std::int64_t job, CheckpointCopy copy) {
  copy.moved_from = job;
  return copy;
}

CheckpointCopy as_run_here(CheckpointCopy copy) {
  copy.facts.insert({SavedFact::Kind::kRanOnNode, kThisNode});
  return copy;
}

CheckpointCopy under_other_path(CheckpointCopy copy) {
  copy.file.resume_path = "/other";
  return copy;
}

CheckpointCopy with_same_input(CheckpointCopy copy) {
  copy.overlap = JobOverlap::kSameInput;
  return copy;
}

CheckpointCopy as_twin(CheckpointCopy copy) {
  copy.file.resume_path = "/other/state";
  copy.overlap = JobOverlap::kSameOptions;
  return copy;
}

TEST(CheckpointChoice, Table) {
  using enum Choice;
  using enum Where;
  struct Row {
    const char* name;
    Where where;
    std::vector<CheckpointCopy> copies;
    Choice action;
    std::size_t unused = 0;
  };
  const std::vector<Row> rows{
      {"nothing", kNode, {}, kStart},
      {"an offer", kStandalone, {offer_of(1)}, kUseOffer},
      {"an offer and its record",
       kNode,
       {offer_of(1), as_restored(record_of(1, kThisNode))},
       kUseOffer},
      {"an offer wins",
       kStoppedNode,
       {mirror_of(2), offer_of(1), record_of(3, kDownNode)},
       kUseOffer},
      {"an offer in a former node",
       kStandalone,
       {offer_of(1), record_of(1, kDownNode, 9)},
       kUseOffer},
      {"an offer that the job has passed",
       kNode,
       {offer_of(1), record_of(1, kDownNode)},
       kTakeOver},
      {"the same on a running node", kNode, {offer_of(1), record_of(1, kRunningNode)}, kTakenOver},
      {"the file was deleted", kStandalone, {mirror_of(1)}, kStart},
      {"the same on a node",
       kStoppedNode,
       {record_of(1, kThisNode), record_of(2, kDownNode)},
       kStart},
      {"an own save beside a remote offer",
       kNode,
       {record_of(1, kThisNode), as_restored(record_of(2, kRunningNode))},
       kStart},
      {"a remote offer",
       kNode,
       {as_restored(record_of(1, kRunningNode)), record_of(2, kDownNode)},
       kOfferElsewhere},
      {"the offer of a lost node", kNode, {as_restored(record_of(1, kReplacedNode))}, kTakeOver},
      {"a node is down", kNode, {record_of(1, kDownNode), record_of(2, kRunningNode)}, kTakeOver},
      {"a node was replaced", kNode, {record_of(1, kReplacedNode)}, kTakeOver},
      {"a node was removed", kNode, {record_of(1, kRemovedNode)}, kTakeOver},
      {"a former peer", kStandalone, {record_of(1, kRunningNode)}, kTakeOver},
      {"a former peer's job has run here",
       kStandalone,
       {mirror_of(1), record_of(1, kDownNode)},
       kStart},
      {"it has started over here", kStandalone, {mirror_of(2), record_of(1, kDownNode)}, kStart},
      {"two lost nodes",
       kNode,
       {record_of(1, kDownNode), record_of(2, kRemovedNode)},
       kSeveralLost},
      {"one job under two IDs",
       kNode,
       {record_of(1, kDownNode), as_moved_from(1, record_of(2, kRemovedNode))},
       kTakeOver},
      {"this node is stopped", kStoppedNode, {record_of(1, kDownNode)}, kNoQuorum},
      {"taken over", kNode, {as_run_here(record_of(1, kRunningNode))}, kTakenOver},
      {"taken over from a mirror",
       kNode,
       {mirror_of(1), as_moved_from(1, record_of(2, kRunningNode))},
       kTakenOver},
      {"a mirror that a lost node has passed",
       kNode,
       {mirror_of(1), record_of(1, kDownNode, 9)},
       kTakeOver},
      {"no answer", kNode, {record_of(1, kRunningNode), record_of(2, kMuteNode)}, kSilentNode},
      {"a running node", kNode, {with_same_input(record_of(1, kRunningNode))}, kStartBeside},
      {"other input there", kNode, {record_of(1, kRunningNode)}, kStart},
      {"other jobs",
       kNode,
       {under_other_path(mirror_of(1)), under_other_path(record_of(2, kDownNode))},
       kStart},
      {"an offer under another path",
       kStandalone,
       {mirror_of(1), under_other_path(offer_of(2))},
       kStart,
       1},
      {"the same on another node",
       kNode,
       {under_other_path(as_restored(record_of(1, kRunningNode)))},
       kStart,
       1},
      {"it counts once",
       kNode,
       {under_other_path(offer_of(1)), under_other_path(as_restored(record_of(1, kThisNode)))},
       kStart,
       1},
      {"the same input again", kStandalone, {with_same_input(mirror_of(1))}, kOwnCheckpoint},
      {"other options", kStandalone, {with_same_input(under_other_path(mirror_of(1)))}, kStart},
      {"a twin", kStandalone, {as_twin(mirror_of(1))}, kDuplicateJob},
      {"a twin and a namesake", kStandalone, {as_twin(mirror_of(1)), mirror_of(2)}, kDuplicateJob},
      {"a twin of another name",
       kStandalone,
       {under_other_path(as_twin(mirror_of(1)))},
       kDuplicateJob},
      {"the same on a running node",
       kNode,
       {under_other_path(as_twin(record_of(1, kRunningNode)))},
       kStart},
      {"a restored twin", kStandalone, {as_twin(offer_of(1))}, kDuplicateJob},
      {"a twin on a lost node", kNode, {as_twin(record_of(1, kDownNode))}, kDuplicateJob},
      {"a twin on a running node", kNode, {as_twin(record_of(1, kRunningNode))}, kStartBeside},
      {"a twin, and no quorum", kStoppedNode, {as_twin(record_of(1, kRunningNode))}, kDuplicateJob},
      {"it was deleted", kNode, {under_other_path(as_restored(record_of(1, kThisNode)))}, kStart},
  };
  for (const Row& row : rows) {
    const CheckpointSearch search = search_among(row.copies, row.where);
    const CheckpointChoice choice = choose_checkpoint(search);
    EXPECT_EQ(choice.action, row.action) << row.name;
    EXPECT_EQ(choice.unused.size(), row.unused) << row.name;
  }
}

/// One job at a time changes its place. Its earlier copies stay, as when their removal has failed.
TEST(CheckpointChoice, AJobStartsOverOnlyWhereItLastRan) {
  std::mt19937 random(1);  // NOLINT(cert-msc51-cpp, cert-msc32-c): repeatable
  for (int round = 0; round < 2000; ++round) {
    std::vector<CheckpointCopy> copies{random() % 2 == 0 ? mirror_of(1) : offer_of(1)};
    if (random() % 2 == 0) {
      copies.push_back(record_of(1, kThisNode));
      copies.back().file = copies.front().file;
    }
    const bool moves = random() % 2 == 0;
    const int last = kThisNode + static_cast<int>(random() % kRemovedNode);
    if (!moves) copies.resize(1);  // the record has the same key
    copies.push_back(moves ? as_moved_from(1, record_of(2, last, 5)) : record_of(1, last, 5));
    std::ranges::shuffle(copies, random);
    const CheckpointSearch search =
        search_among(copies, random() % 2 == 0 ? Where::kNode : Where::kStoppedNode);
    const CheckpointChoice choice = choose_checkpoint(search);
    ASSERT_EQ(choice.action == Choice::kStart, last == kThisNode) << round;
    ASSERT_EQ(choice.copies.size(), 1U) << round;
    ASSERT_EQ(choice.copies.front()->stored, 5) << round;
  }
}

TEST(CheckpointChoice, AMovedJobKnowsItsEarlierId) {
  for (const ResumeKind kind : {ResumeKind::kProduce, ResumeKind::kReplay}) {
    ResumeState state;
    state.kind = kind;
    state.next_producer_id = 0x4123456789000007;
    EXPECT_EQ(job_before_move(state), std::nullopt);
    state.transactional_id = moved_transactional_id("team-", state);
    EXPECT_EQ(job_before_move(state), 0x4123456789000000);
    state.transactional_id = "spool-" + random_transactional_name("4123456789000000");
    EXPECT_EQ(job_before_move(state), std::nullopt);
  }
}

}  // namespace
}  // namespace spool::test
