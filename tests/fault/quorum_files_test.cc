// The quorum's files on a disk in memory: what was on disk when a call returned is there after a
// kill or the loss of power at any call, nothing is invented, and what no crash explains is
// refused.
//
//   SPOOL_CRASHES=N   how often (default 500)
//   SPOOL_SEED=N      the first program (default 1)

#include <map>
#include <random>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "fault/mem_disk.h"
#include "fault/settings.h"
#include "replication/quorum/log_file.h"
#include "replication/quorum/snapshot_file.h"
#include "replication/quorum/vote_file.h"

namespace spool::quorum {
namespace {

using test::MemDisk;
using test::setting;

constexpr const char* kDir = "/d";
constexpr const char* kLog = "/d/spool.quorum-log";
constexpr const char* kVotes = "/d/spool.quorum";

struct Entry {
  std::uint64_t term = 0;
  std::string data;
  friend bool operator==(const Entry&, const Entry&) = default;
};
using Entries = std::map<std::uint64_t, Entry>;

LogFile::OnEntry into(Entries& entries) {
  return [&entries](std::uint64_t index, const LogEntry& e) {
    entries[index] = {e.term, std::string(e.data)};
  };
}

/// Uses the files as the engine does, and knows what must be there.
class World {
 public:
  explicit World(std::uint64_t seed) : disk_(seed), random_(seed) {
    EXPECT_TRUE(disk_.make_dir(kDir, 0700));
    EXPECT_TRUE(disk_.sync_dir("/"));
    EXPECT_TRUE(LogFile::create(disk_, kDir, 0, 0));
    EXPECT_TRUE(VoteFile::create(disk_, kDir, vote_));
    open();
  }

  void live() {
    disk_.die_at(static_cast<std::int64_t>(random_() % 40 + 1));
    while (!disk_.dead())
      step();
    log_.reset();
    votes_.reset();
    random_() % 2 == 0 ? disk_.kill() : disk_.lose_power(random_);
    disk_.die_at(0);
    open();
  }

 private:
  void open() {
    auto votes = VoteFile::open(disk_, kDir);
    ASSERT_TRUE(votes) << votes.error().message();
    ASSERT_NE(*votes, nullptr);
    votes_ = std::move(*votes);
    EXPECT_TRUE(votes_->promise() == vote_ || votes_->promise() == vote_tried_);
    vote_ = vote_tried_ = votes_->promise();

    const auto snapshot = read_snapshot(disk_, kDir);
    ASSERT_TRUE(snapshot) << snapshot.error().message();
    const std::uint64_t index = *snapshot ? (*snapshot)->index : 0;
    EXPECT_TRUE(index == snapshot_ || index == snapshot_tried_) << index;
    if (*snapshot) {
      EXPECT_EQ((*snapshot)->state, std::string(index % 5000, 's'));
    }
    snapshot_ = snapshot_tried_ = index;

    Entries found;
    auto log = LogFile::open(disk_, kDir, index, *snapshot ? (*snapshot)->term : 0, into(found));
    ASSERT_TRUE(log) << log.error().message();
    log_ = std::move(*log);
    for (auto at = sure_.upper_bound(index); at != sure_.end(); ++at)
      EXPECT_EQ(found[at->first], at->second) << at->first;
    for (const auto& [at, entry] : found)
      EXPECT_EQ(written_.at({at, entry.term}), entry.data) << at;
    sure_ = std::move(found);
    term_ += 1;
  }

  void step() {
    switch (random_() % 8) {
      case 0:
        return vote();
      case 1:
        return truncate();
      case 2:
        return take_snapshot();
      case 3:
        return random_() % 4 == 0 ? install() : append();
      default:
        return append();
    }
  }
  void vote() {
    vote_tried_ = vote_;
    vote_tried_.term += random_() % 2;
    vote_tried_.vote = random_() % 5;
    if (votes_->store(vote_tried_)) vote_ = vote_tried_;
  }
  void append() {
    Entries batch;
    for (std::uint64_t n = random_() % 5 + 1; n > 0; --n) {
      const std::string data(random_() % (random_() % 10 == 0 ? 3000 : 60), 'd');
      const Entry entry{term_, fmt::format("{}.{}.{}", log_->next(), term_, data)};
      written_[{log_->next(), term_}] = entry.data;
      batch[log_->next()] = entry;
      log_->append({entry.term, 1, entry.data});
    }
    if (log_->flush()) sure_.merge(batch);
  }
  /// Another leader has other entries there.
  void truncate() {
    const std::uint64_t from = std::max(snapshot_ + 1, log_->first());
    if (log_->next() <= from) return;
    const std::uint64_t index = from + random_() % (log_->next() - from);
    sure_.erase(sure_.lower_bound(index), sure_.end());
    term_ += 1;
    log_->truncate(index);
  }
  void take_snapshot() {
    const std::uint64_t from = std::max(snapshot_ + 1, log_->first());
    if (log_->next() <= from) return;
    const std::uint64_t index = from + random_() % (log_->next() - from);
    const auto entry = sure_.find(index);
    if (entry == sure_.end()) return;
    if (!store(index, entry->second.term)) return;
    const std::uint64_t keep = random_() % 10 + 1;
    const std::uint64_t first = index > keep ? index - keep + 1 : 1;
    if (log_->drop_before(first)) sure_.erase(sure_.begin(), sure_.lower_bound(first));
  }
  void install() {
    const std::uint64_t index = log_->next() + random_() % 10 + 1;
    sure_.clear();  // all of it is older
    if (store(index, ++term_)) (void)log_->begin_after(index, term_);
  }
  bool store(std::uint64_t index, std::uint64_t term) {
    snapshot_tried_ = index;
    const Snapshot s{index, term, 1, "members", std::string(index % 5000, 's')};
    if (!write_snapshot(disk_, kDir, s)) return false;
    snapshot_ = index;
    return true;
  }

  MemDisk disk_;
  std::mt19937_64 random_;
  std::unique_ptr<LogFile> log_;
  std::unique_ptr<VoteFile> votes_;
  Promise vote_{.cluster_id = "c", .node = 1, .life = 7};
  Promise vote_tried_ = vote_;
  std::uint64_t snapshot_ = 0;
  std::uint64_t snapshot_tried_ = 0;
  std::uint64_t term_ = 1;
  Entries sure_;  ///< on disk, for certain
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::string> written_;  ///< ever
};

TEST(QuorumFiles, WhatWasOnDiskIsThereAfterAnyCrash) {
  const std::uint64_t first = setting("SPOOL_SEED", 1);
  const std::uint64_t crashes = setting("SPOOL_CRASHES", 500);
  constexpr std::uint64_t kLives = 10;
  for (std::uint64_t seed = first; seed < first + crashes / kLives; ++seed) {
    SCOPED_TRACE(fmt::format("SPOOL_SEED={}", seed));
    World world(seed);
    for (std::uint64_t life = 0; life < kLives && !::testing::Test::HasFailure(); ++life)
      world.live();
    if (::testing::Test::HasFailure()) return;
  }
}

/// A log of ten entries, written in two parts.
class QuorumLog : public ::testing::Test {
 protected:
  QuorumLog() {
    (void)disk.make_dir(kDir, 0700);
    auto log = LogFile::create(disk, kDir, 4, 2);
    for (std::uint64_t index = 5; index < 15; ++index) {
      (*log)->append({3, 1, fmt::format("entry {}", index)});
      if (index % 5 == 4) {
        EXPECT_TRUE((*log)->flush());
      }
    }
  }
  void write(std::string_view bytes, std::int64_t at) {
    auto file = disk.open(kLog, OpenMode::kReadWrite, 0600);
    ASSERT_TRUE((*file)->write_at(as_bytes(bytes), at));
  }
  void cut(std::int64_t size) {
    auto file = disk.open(kLog, OpenMode::kReadWrite, 0600);
    ASSERT_TRUE((*file)->truncate(size));
  }
  /// Indexes "FIRST..LAST", or what is wrong.
  std::string load(std::uint64_t index = 4, std::uint64_t term = 2) {
    Entries found;
    const auto log = LogFile::open(disk, kDir, index, term, into(found));
    if (!log) return log.error().message();
    if (found.empty()) return fmt::format("none, next {}", (*log)->next());
    return fmt::format("{}..{}", found.begin()->first, found.rbegin()->first);
  }

  static constexpr std::int64_t kEntryBytes = LogFile::kEntryHeadBytes + 7;
  static std::int64_t place(std::uint64_t index) {
    const auto before10 = static_cast<std::int64_t>(std::min<std::uint64_t>(index, 10) - 5);
    const auto from10 = static_cast<std::int64_t>(index > 10 ? index - 10 : 0);
    return static_cast<std::int64_t>(LogFile::kHeadBytes) + before10 * kEntryBytes +
           from10 * (kEntryBytes + 1);
  }
  MemDisk disk;
};

TEST_F(QuorumLog, ATornEndIsCutAtEverySize) {
  for (std::int64_t size = place(15); size >= static_cast<std::int64_t>(LogFile::kHeadBytes);
       --size) {
    cut(size);
    std::uint64_t last = 14;
    while (last > 4 && place(last + 1) > size)
      --last;
    EXPECT_EQ(load(), last == 4 ? "none, next 5" : fmt::format("5..{}", last)) << size;
    if (::testing::Test::HasFailure()) return;
  }
  cut(10);
  EXPECT_NE(load().find("has a damaged header"), std::string::npos);
}

TEST_F(QuorumLog, ZerosBehindTheEndAreRoom) {
  const std::size_t size = disk.content(kLog)->size();
  EXPECT_GE(static_cast<std::int64_t>(size), place(15) + LogFile::kRoomBytes / 2);
  EXPECT_EQ(load(), "5..14");
  EXPECT_EQ(disk.content(kLog)->size(), size);
  // What a torn write leaves there is cut.
  write("torn", place(15) + 100);
  EXPECT_EQ(load(), "5..14");
  EXPECT_EQ(static_cast<std::int64_t>(disk.content(kLog)->size()), place(15));
}

TEST_F(QuorumLog, DamageBeforeWhatWasOnDiskIsRefused) {
  const std::size_t size = disk.content(kLog)->size();
  write("#", place(6) + 45);
  EXPECT_NE(load().find("but entry 10 after it is intact"), std::string::npos) << load();
  EXPECT_EQ(disk.content(kLog)->size(), size);
}

TEST_F(QuorumLog, DamageInTheLastWriteMayBeATornOne) {
  write("#", place(11) + 45);  // pages reach the disk in any order
  EXPECT_EQ(load(), "5..10");
}

TEST_F(QuorumLog, ALogFromBeforeTheSnapshotBeginsAnew) {
  EXPECT_EQ(load(14, 3), "5..14");
  EXPECT_EQ(load(9, 3), "5..14");
  EXPECT_EQ(load(9, 4), "none, next 10");  // another leader's entry
}

TEST_F(QuorumLog, ALogThatEndsBeforeTheSnapshotBeginsAnew) {
  EXPECT_EQ(load(20, 5), "none, next 21");
}

TEST_F(QuorumLog, MissingEntriesAreRefused) {
  EXPECT_NE(load(3, 2).find("starts after entry 4, but the snapshot ends at 3"), std::string::npos);
  EXPECT_NE(load(0, 0).find("starts after entry 4, but the snapshot ends at 0"), std::string::npos);
  EXPECT_TRUE(disk.unlink(kLog));
  EXPECT_NE(load().find("is missing"), std::string::npos);
}

TEST(QuorumVotes, ATornWriteLeavesTheFormerPromise) {
  MemDisk disk;
  (void)disk.make_dir(kDir, 0700);
  Promise promise{.cluster_id = "c", .node = 3, .life = 9, .term = 5, .vote = 1, .settled = true};
  {
    auto votes = VoteFile::create(disk, kDir, promise);
    ASSERT_TRUE(votes);
    promise.term = 6;
    ASSERT_TRUE((*votes)->store(promise));
  }
  EXPECT_EQ((*VoteFile::open(disk, kDir))->promise(), promise);
  auto file = *disk.open(kVotes, OpenMode::kReadWrite, 0600);
  ASSERT_TRUE(file->write_at(as_bytes("torn"), 20));
  promise.term = 5;
  EXPECT_EQ((*VoteFile::open(disk, kDir))->promise(), promise);
  ASSERT_TRUE(file->write_at(as_bytes("torn"), VoteFile::kSlotDistance + 20));
  const auto damaged = VoteFile::open(disk, kDir);
  ASSERT_FALSE(damaged);
  EXPECT_EQ(damaged.error().code, Errc::kCorrupt);
}

}  // namespace
}  // namespace spool::quorum
