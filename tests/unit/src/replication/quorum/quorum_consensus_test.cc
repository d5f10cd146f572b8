// What the library does not do by itself, or does wrong: each a case for consensus.c. One member
// that is driven by hand, with a disk that does what it is told.

#include <deque>
#include <map>
#include <optional>

#include <gtest/gtest.h>

#include "replication/quorum/consensus.h"
#include "replication/quorum/message.h"

namespace spool::quorum {
namespace {

constexpr int kVoter = 1;  // the library's numbers
constexpr int kSpareRole = 2;

/// Members as the library writes them: u8 1, u64 count, then each u64 id, address, 0, u8 role; all
/// little-endian, filled up to 8 bytes.
std::string members_of(const std::map<std::uint64_t, int>& roles) {
  const auto number = [](std::uint64_t n) {
    return std::string(reinterpret_cast<const char*>(&n), sizeof n);
  };
  std::string out = "\1" + number(roles.size());
  for (const auto& [id, role] : roles)
    out += number(id) + "h:" + std::to_string(id) + '\0' + static_cast<char>(role);
  out.resize((out.size() + 7) / 8 * 8);
  return out;
}

class OneMember : public ::testing::Test {
 protected:
  ~OneMember() override {
    finish_disk();
    if (c != nullptr) consensus_stop(c);
  }
  /// Begins behind a snapshot of entry 10, term 3.
  void start(const std::map<std::uint64_t, int>& roles, std::uint64_t term = 3) {
    const std::string members = members_of(roles);
    const consensus_snapshot snapshot{10, 3, 10, members.data(), members.size(), "old", 3};
    const consensus_options options{.id = 1,
                                    .address = "h:1",
                                    .election_ms = 500,
                                    .heartbeat_ms = 50,
                                    .snapshot_after = 4,
                                    .keep_behind = 2,
                                    .term = term,
                                    .vote = 0,
                                    .snapshot = &snapshot,
                                    .first = 11,
                                    .entries = nullptr,
                                    .entry_count = 0};
    const consensus_host host{
        .self = this,
        .now = [](void* self) { return of(self).now; },
        .promise = [](void* self, std::uint64_t t,
                      std::uint64_t vote) { of(self).promises.emplace_back(t, vote); },
        .send = [](void* self, std::uint64_t to, const char*,
                   const consensus_message* m) { of(self).sent.emplace_back(to, *m); },
        .append =
            [](void* self, const consensus_entry* entries, unsigned count, void* request) {
              for (unsigned i = 0; i < count; ++i)
                of(self).log.emplace_back(static_cast<const char*>(entries[i].data),
                                          entries[i].size);
              of(self).disk.push_back(
                  [request](consensus* to) { consensus_appended(to, request); });
            },
        .truncate = [](void* self, std::uint64_t index) { of(self).log.resize(index - 11); },
        .store_snapshot =
            [](void* self, const consensus_snapshot* s, int installed, unsigned, void* request) {
              of(self).stored.emplace_back(s->index, installed != 0);
              of(self).stored_members = s->members_index;
              of(self).disk.push_back(
                  [request](consensus* to) { consensus_snapshot_stored(to, request, 1); });
            },
        .read_snapshot = [](void*, void*) { FAIL() << "nobody asked for one"; },
        .apply =
            [](void* self, std::uint64_t index, const void* command, std::size_t size) {
              of(self).applied[index] = std::string(static_cast<const char*>(command), size);
            },
        .take_snapshot = [](void*, std::size_t* size) -> const void* {
          *size = 5;
          return "state";
        },
        .restore =
            [](void* self, const void* state, std::size_t size) {
              of(self).restored.emplace_back(static_cast<const char*>(state), size);
            },
    };
    c = consensus_start(&host, &options);
    ASSERT_NE(c, nullptr);
  }
  static OneMember& of(void* self) { return *static_cast<OneMember*>(self); }

  void finish_disk() {
    while (!disk.empty()) {
      const auto done = disk.front();
      disk.pop_front();
      done(c);
    }
  }
  /// A message of member 2, which leads.
  consensus_received entries(std::uint64_t term, std::uint64_t before, std::uint64_t before_term,
                             std::uint64_t committed, const std::vector<consensus_entry>& list) {
    consensus_message m{};
    m.type = CONSENSUS_APPEND;
    m.term = term;
    m.index = before;
    m.index_term = before_term;
    m.other = committed;
    m.entries = list.data();
    m.entry_count = static_cast<unsigned>(list.size());
    return consensus_receive(c, 2, "h:2", &m);
  }
  static consensus_entry command(std::uint64_t term, const char* text) {
    return {term, CONSENSUS_COMMAND, text, std::char_traits<char>::length(text)};
  }
  consensus_received install(std::uint64_t term, std::uint64_t index, const std::string& members) {
    consensus_message m{};
    m.type = CONSENSUS_INSTALL;
    m.term = term;
    m.index = index;
    m.index_term = term;
    m.other = index;
    m.snapshot = {index, term, index, members.data(), members.size(), "new", 3};
    return consensus_receive(c, 2, "h:2", &m);
  }
  [[nodiscard]] consensus_status status() const {
    consensus_status out{};
    consensus_get_status(c, &out);
    return out;
  }

  consensus* c = nullptr;
  std::uint64_t now = 1;
  std::vector<std::pair<std::uint64_t, std::uint64_t>> promises;
  std::vector<std::pair<std::uint64_t, consensus_message>> sent;  ///< without what it points to
  std::vector<std::string> log;                                   ///< from entry 11 on
  std::vector<std::pair<std::uint64_t, bool>> stored;
  std::uint64_t stored_members = 0;
  std::deque<std::function<void(consensus*)>> disk;
  std::map<std::uint64_t, std::string> applied;
  std::vector<std::string> restored;
};

using QuorumConsensus = OneMember;

TEST_F(QuorumConsensus, AFollowerKnowsAChangeOfMembersThatComesBehindOtherEntries) {
  start({{1, kVoter}, {2, kVoter}, {3, kVoter}});
  EXPECT_EQ(restored, std::vector<std::string>{"old"});
  const std::string fewer = members_of({{1, kVoter}, {2, kVoter}});
  EXPECT_EQ(entries(4, 10, 3, 10,
                    {command(4, "a"),
                     command(4, "b"),
                     {4, CONSENSUS_MEMBERS, fewer.data(), fewer.size()},
                     command(4, "c")}),
            CONSENSUS_TAKEN);
  finish_disk();
  EXPECT_EQ(log, (std::vector<std::string>{"a", "b", fewer, "c"}));
  EXPECT_NE(status().changing, 0);
  EXPECT_EQ(entries(4, 14, 4, 14, {}), CONSENSUS_TAKEN);
  EXPECT_EQ(status().changing, 0);
  EXPECT_EQ(status().members_index, 13);
  EXPECT_EQ(applied, (std::map<std::uint64_t, std::string>{{11, "a"}, {12, "b"}, {14, "c"}}));
}

TEST_F(QuorumConsensus, ASnapshotHasTheNewestMembersWhereSeveralChangesAreAppliedAtOnce) {
  start({{1, kVoter}, {2, kVoter}, {3, kVoter}});
  const std::string fewer = members_of({{1, kVoter}, {2, kVoter}});
  const std::string again = members_of({{1, kVoter}, {2, kVoter}, {4, kSpareRole}});
  EXPECT_EQ(entries(4, 10, 3, 10,
                    {command(4, "a"),
                     {4, CONSENSUS_MEMBERS, fewer.data(), fewer.size()},
                     command(4, "b"),
                     {4, CONSENSUS_MEMBERS, again.data(), again.size()}}),
            CONSENSUS_TAKEN);
  finish_disk();
  EXPECT_EQ(entries(4, 14, 4, 14, {}), CONSENSUS_TAKEN);
  finish_disk();
  EXPECT_EQ(stored, (std::vector<std::pair<std::uint64_t, bool>>{{14, false}}));
  EXPECT_EQ(stored_members, 14);
  EXPECT_EQ(status().members_index, 14);
  EXPECT_EQ(status().changing, 0);
}

TEST_F(QuorumConsensus, ALateMessageTakesNothingBack) {
  start({{1, kVoter}, {2, kVoter}});
  EXPECT_EQ(
      entries(4, 10, 3, 14, {command(4, "a"), command(4, "b"), command(4, "c"), command(4, "d")}),
      CONSENSUS_TAKEN);
  finish_disk();
  EXPECT_EQ(entries(4, 13, 4, 15, {}), CONSENSUS_TAKEN);
  finish_disk();
  EXPECT_EQ(stored, (std::vector<std::pair<std::uint64_t, bool>>{{14, false}}));
}

TEST_F(QuorumConsensus, ASoleVoterWithASpareLeadsInANewTerm) {
  start({{1, kVoter}, {2, kSpareRole}});
  EXPECT_EQ(status().leads, 1);
  EXPECT_EQ(status().term, 4);
  EXPECT_EQ(promises, (std::vector<std::pair<std::uint64_t, std::uint64_t>>{{4, 1}}));
}

TEST_F(QuorumConsensus, OneMemberAloneNeedsNeitherNewTermNorTimer) {
  start({{1, kVoter}});
  EXPECT_EQ(status().leads, 1);
  EXPECT_EQ(status().term, 3);
  EXPECT_EQ(status().alone, 1);
  EXPECT_TRUE(promises.empty());
  std::uint64_t index = 0;
  EXPECT_EQ(consensus_propose(c, "x", 1, &index), nullptr);
  EXPECT_EQ(index, 11);
  EXPECT_TRUE(applied.empty());
  finish_disk();
  EXPECT_EQ(applied, (std::map<std::uint64_t, std::string>{{11, "x"}}));
}

TEST_F(QuorumConsensus, TheLastVoterLeadsInANewTermToo) {
  start({{1, kVoter}, {2, kVoter}, {3, kSpareRole}});
  const std::string last = members_of({{1, kVoter}, {3, kSpareRole}});
  EXPECT_EQ(entries(4, 10, 3, 10, {{4, CONSENSUS_MEMBERS, last.data(), last.size()}}),
            CONSENSUS_TAKEN);
  finish_disk();
  now = consensus_deadline(c);
  consensus_tick(c);
  EXPECT_EQ(status().leads, 1);
  EXPECT_EQ(status().term, 5);
}

TEST_F(QuorumConsensus, ASnapshotFromElsewhereWaitsForOneOfOurs) {
  const std::map<std::uint64_t, int> roles{{1, kVoter}, {2, kVoter}};
  start(roles);
  EXPECT_EQ(
      entries(4, 10, 3, 14, {command(4, "a"), command(4, "b"), command(4, "c"), command(4, "d")}),
      CONSENSUS_TAKEN);
  const auto append = disk.front();
  disk.pop_front();
  append(c);
  ASSERT_EQ(stored, (std::vector<std::pair<std::uint64_t, bool>>{{14, false}}));
  EXPECT_EQ(install(5, 20, members_of(roles)), CONSENSUS_LATER);
  finish_disk();
  EXPECT_EQ(install(5, 20, members_of(roles)), CONSENSUS_TAKEN);
  EXPECT_EQ(install(5, 20, members_of(roles)), CONSENSUS_TAKEN);  // again, while it is stored
  finish_disk();
  EXPECT_EQ(stored, (std::vector<std::pair<std::uint64_t, bool>>{{14, false}, {20, true}}));
  EXPECT_EQ(restored, (std::vector<std::string>{"old", "new"}));
  EXPECT_EQ(status().applied, 20);
}

TEST_F(QuorumConsensus, ALeaderOfThePastMayDifferAndOneOfTodayMustNot) {
  start({{1, kVoter}, {2, kVoter}});
  EXPECT_EQ(entries(5, 10, 3, 11, {command(5, "a")}), CONSENSUS_TAKEN);
  finish_disk();
  EXPECT_EQ(entries(4, 10, 3, 10, {command(4, "z")}), CONSENSUS_TAKEN);  // and refused
  EXPECT_EQ(sent.back().second.other, 10);
  EXPECT_EQ(log, std::vector<std::string>{"a"});
  EXPECT_EQ(entries(6, 10, 3, 10, {command(6, "z")}), CONSENSUS_CONFLICT);
  EXPECT_EQ(entries(6, 11, 6, 11, {}), CONSENSUS_CONFLICT);
}

TEST_F(QuorumConsensus, AnotherLeaderReplacesWhatWasNotCommitted) {
  start({{1, kVoter}, {2, kVoter}, {3, kVoter}});
  EXPECT_EQ(entries(4, 10, 3, 11, {command(4, "a"), command(4, "b"), command(4, "c")}),
            CONSENSUS_TAKEN);
  finish_disk();
  EXPECT_EQ(entries(5, 11, 4, 12, {command(5, "B")}), CONSENSUS_TAKEN);
  finish_disk();
  EXPECT_EQ(log, (std::vector<std::string>{"a", "B"}));
  EXPECT_EQ(applied, (std::map<std::uint64_t, std::string>{{11, "a"}, {12, "B"}}));
}

TEST_F(QuorumConsensus, WhenTheLeaderDiesItStandsAtOnceAndAgainstIt) {
  start({{1, kVoter}, {2, kVoter}, {3, kVoter}});
  EXPECT_EQ(entries(4, 10, 3, 10, {}), CONSENSUS_TAKEN);
  sent.clear();
  consensus_leader_died(c, 3);
  EXPECT_TRUE(sent.empty());  // that one did not lead
  consensus_leader_died(c, 2);
  ASSERT_EQ(sent.size(), 2);
  EXPECT_EQ(sent[1].first, 3);
  EXPECT_EQ(sent[1].second.type, CONSENSUS_VOTE);
  EXPECT_EQ(sent[1].second.term, 5);
  EXPECT_EQ(sent[1].second.yes, 1);
  EXPECT_EQ(promises.back(), (std::pair<std::uint64_t, std::uint64_t>{5, 1}));
}

TEST_F(QuorumConsensus, WhoWasNotElectedAsksBeforeItStandsInAnotherTerm) {
  start({{1, kVoter}, {2, kVoter}, {3, kVoter}});
  EXPECT_EQ(entries(4, 10, 3, 10, {}), CONSENSUS_TAKEN);
  consensus_leader_died(c, 2);
  EXPECT_EQ(status().term, 5);
  for (int round = 0; round < 3; ++round) {
    sent.clear();
    now = consensus_deadline(c);
    consensus_tick(c);
    ASSERT_EQ(sent.size(), 2);
    EXPECT_EQ(sent[1].second.type, CONSENSUS_VOTE);
    EXPECT_EQ(sent[1].second.trial, 1);
    EXPECT_EQ(status().term, 5);
  }
}

TEST_F(QuorumConsensus, TheLeaderTellsAtOnceWhatIsCommitted) {
  start({{1, kVoter}, {2, kVoter}, {3, kVoter}});
  EXPECT_EQ(entries(4, 10, 3, 10, {}), CONSENSUS_TAKEN);
  consensus_leader_died(c, 2);
  consensus_message m{};
  m.type = CONSENSUS_VOTED;
  m.term = 5;
  m.yes = 1;
  EXPECT_EQ(consensus_receive(c, 3, "h:3", &m), CONSENSUS_TAKEN);
  std::uint64_t index = 0;
  ASSERT_EQ(consensus_propose(c, "a", 1, &index), nullptr);
  ASSERT_EQ(index, 11);
  finish_disk();
  const auto stored_by = [&](std::uint64_t member) {
    sent.clear();
    m = {};
    m.type = CONSENSUS_APPENDED;
    m.term = 5;
    m.index = 11;
    EXPECT_EQ(consensus_receive(c, member, "", &m), CONSENSUS_TAKEN);
    ASSERT_EQ(sent.size(), 1);
    EXPECT_EQ(sent[0].first, member);
    EXPECT_EQ(sent[0].second.type, CONSENSUS_APPEND);
    EXPECT_EQ(sent[0].second.index, 11);
    EXPECT_EQ(sent[0].second.index_term, 5);
    EXPECT_EQ(sent[0].second.other, 11);
    EXPECT_EQ(sent[0].second.entry_count, 0);
  };
  stored_by(3);
  stored_by(2);
  sent.clear();
  EXPECT_EQ(consensus_receive(c, 2, "", &m), CONSENSUS_TAKEN);
  EXPECT_TRUE(sent.empty());
}

consensus_message vote_request(std::uint64_t term, bool pre_vote) {
  consensus_message m{};
  m.type = CONSENSUS_VOTE;
  m.term = term;
  m.index = 11;
  m.index_term = 3;
  m.trial = pre_vote ? 1 : 0;
  return m;
}

TEST_F(QuorumConsensus, AMemberThatMissedItsPromotionVotesOnceTheLeaderIsSilent) {
  start({{1, kSpareRole}, {2, kVoter}});
  EXPECT_EQ(entries(3, 10, 3, 10, {}), CONSENSUS_TAKEN);
  const auto granted = [&](bool pre_vote) {
    const consensus_message m = vote_request(4, pre_vote);
    EXPECT_EQ(consensus_receive(c, 2, "h:2", &m), CONSENSUS_TAKEN);
    return sent.back().second.yes != 0;
  };
  EXPECT_FALSE(granted(true));
  now += 500;
  EXPECT_TRUE(granted(true));
  EXPECT_TRUE(granted(false));
  EXPECT_EQ(promises.back(), (std::pair<std::uint64_t, std::uint64_t>{4, 2}));
}

TEST_F(QuorumConsensus, ARefusedPreVoteTellsTheHigherTerm) {
  start({{1, kVoter}, {2, kVoter}, {3, kVoter}}, 6);
  const consensus_message m = vote_request(5, true);
  EXPECT_EQ(consensus_receive(c, 2, "h:2", &m), CONSENSUS_TAKEN);
  EXPECT_EQ(sent.back().second.yes, 0);
  EXPECT_EQ(sent.back().second.term, 6);
}

TEST_F(QuorumConsensus, AStaleSnapshotIsNotAcknowledged) {
  const std::map<std::uint64_t, int> roles{{1, kVoter}, {2, kVoter}};
  start(roles, 6);
  EXPECT_EQ(install(5, 20, members_of(roles)), CONSENSUS_TAKEN);
  EXPECT_TRUE(sent.empty());
  EXPECT_TRUE(stored.empty());
}

TEST_F(QuorumConsensus, ANewLeaderCommitsInItsTermBeforeItChangesTheMembers) {
  start({{1, kVoter}, {2, kVoter}, {3, kVoter}});
  EXPECT_EQ(entries(4, 10, 3, 10, {}), CONSENSUS_TAKEN);
  consensus_leader_died(c, 2);
  consensus_message m{};
  m.type = CONSENSUS_VOTED;
  m.term = 5;
  m.yes = 1;
  EXPECT_EQ(consensus_receive(c, 3, "h:3", &m), CONSENSUS_TAKEN);
  ASSERT_EQ(status().leads, 1);
  ASSERT_NE(consensus_remove(c, 2), nullptr);

  ASSERT_EQ(consensus_propose(c, "", 0, &m.index), nullptr);
  finish_disk();
  m.type = CONSENSUS_APPENDED;
  EXPECT_EQ(consensus_receive(c, 3, "h:3", &m), CONSENSUS_TAKEN);
  EXPECT_EQ(consensus_remove(c, 2), nullptr);
}

TEST_F(QuorumConsensus, BrokenRulesAreRefusedBeforeTheLibrarySeesThem) {
  start({{1, kVoter}, {2, kVoter}});
  EXPECT_EQ(entries(0, 10, 3, 10, {}), CONSENSUS_INVALID);
  EXPECT_EQ(entries(4, 10, 0, 10, {}), CONSENSUS_INVALID);
  EXPECT_EQ(entries(4, 0, 3, 10, {}), CONSENSUS_INVALID);
  EXPECT_EQ(entries(4, 10, 5, 10, {}), CONSENSUS_INVALID);
  EXPECT_EQ(entries(4, 10, 3, 10, {command(2, "a")}), CONSENSUS_INVALID);
  EXPECT_EQ(entries(4, 10, 3, 10, {command(5, "a")}), CONSENSUS_INVALID);
  EXPECT_EQ(entries(4, 10, 3, 10, {{4, 4, "a", 1}}), CONSENSUS_INVALID);
  const std::string good = members_of({{1, kVoter}, {2, kVoter}});
  for (std::size_t i = 0; i < good.size(); ++i) {
    EXPECT_EQ(entries(4, 10, 3, 10, {{4, CONSENSUS_MEMBERS, good.data(), i}}), CONSENSUS_INVALID)
        << i;
    EXPECT_EQ(install(4, 20, good.substr(0, i)), CONSENSUS_INVALID) << i;
  }
  std::string many = good;
  many[8] = '\x7f';
  EXPECT_EQ(install(4, 20, many), CONSENSUS_INVALID);
  EXPECT_TRUE(log.empty());
}

TEST(QuorumMessages, ComeBackAndTruncatedOnesDoNot) {
  const std::array<consensus_entry, 2> list{
      {{3, CONSENSUS_COMMAND, "abc", 3}, {4, CONSENSUS_BARRIER, "", 0}}};
  consensus_message m{};
  m.type = CONSENSUS_APPEND;
  m.term = 4;
  m.index = 7;
  m.index_term = 3;
  m.other = 5;
  m.entries = list.data();
  m.entry_count = 2;
  const std::string text = encode(Envelope{11, 12}, m);
  const auto back = decode(text);
  ASSERT_TRUE(back);
  EXPECT_EQ(back->envelope.from, 11);
  EXPECT_EQ(back->envelope.to, 12);
  EXPECT_EQ(back->message.other, 5);
  ASSERT_EQ(back->message.entry_count, 2);
  EXPECT_EQ(std::string_view(static_cast<const char*>(back->message.entries[0].data), 3), "abc");
  EXPECT_EQ(back->message.entries[1].size, 0);
  m = {};
  m.type = CONSENSUS_INSTALL;
  m.snapshot = {0, 0, 0, "members", 7, "state", 5};
  for (const std::string& whole : {text, encode(Envelope{1, 2}, m)}) {
    EXPECT_TRUE(decode(whole));
    EXPECT_FALSE(decode(whole + "x"));
    for (std::size_t size = 0; size < whole.size(); ++size)
      EXPECT_FALSE(decode(whole.substr(0, size))) << size;
  }
}

TEST(QuorumMessages, OutcomesKeepTheirError) {
  const auto good = decode_outcome(encode(Result<std::uint64_t>(7)));
  ASSERT_TRUE(good);
  EXPECT_EQ(*good, 7);
  const auto bad =
      decode_outcome(encode(Result<std::uint64_t>(fail(Errc::kNotFound, "node 7 is no member"))));
  ASSERT_FALSE(bad);
  EXPECT_EQ(bad.error().code, Errc::kNotFound);
  EXPECT_EQ(bad.error().context, "node 7 is no member");
  EXPECT_FALSE(decode_outcome(""));
  EXPECT_FALSE(decode_outcome("\xff"));
}

// Nodes of different releases exchange these numbers, so new values of Errc go at its end.
TEST(QuorumOutcome, ErrorCodesKeepTheirNumbers) {
  char number = 0;
  for (const Errc code :
       {Errc::kIo, Errc::kNoSpace, Errc::kDenied, Errc::kCorrupt, Errc::kNotFound, Errc::kDeleted,
        Errc::kExists, Errc::kConflict, Errc::kServed, Errc::kRebalancing, Errc::kUnreachable,
        Errc::kOutOfRange, Errc::kUnsupported, Errc::kInvalid, Errc::kTooLarge, Errc::kTimeout,
        Errc::kCancelled, Errc::kUsage}) {
    const std::string sent = encode(Result<std::uint64_t>(fail(code, "why")));
    EXPECT_EQ(sent.front(), ++number);
    EXPECT_EQ(decode_outcome(sent).error().code, code);
  }
}

}  // namespace
}  // namespace spool::quorum
