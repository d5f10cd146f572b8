// The manifest of offloaded segments, and reading a log whose segments overlap.

#include "log/remote_log.h"

#include <filesystem>

#include "log/deletion/tiered_retention.h"
#include "log/segment_source.h"
#include "replication/controller/tier_records.h"
#include "store/tier_file.h"
#include "support/log_fixture.h"
#include "tier/layout.h"
#include "tier/offload.h"
#include "tier/owner.h"
#include "tier/remote_reader.h"

namespace spool::test {
namespace {

constexpr std::string_view kManifestVersion1 =
    "spool remote 1\n"
    "revision 7 150\n"
    "segment 100 200 a/b 1700000000000 1700000000500 2 100 900:11 8:12 12:13 0:0 34:14 0@100 "
    "2@160\n"
    "segment 180 300 a/c -1 1700000000900 1 120 700:21 0:0 0:0 0:0 0:0 2@180 3@250\n"
    "xxh3 639a010eeebce604\n";

TEST(RemoteLog, ReadsVersion1) {
  const RemoteLogPtr log = must(parse_remote_log(kManifestVersion1, "m"));
  EXPECT_EQ(format_remote_log(*log), kManifestVersion1);
  EXPECT_EQ(log->revision, 7);
  EXPECT_EQ(log->start, Offset(150));
  EXPECT_EQ(log->end(), Offset(300));
  EXPECT_EQ(log->bytes(), 1600);
  EXPECT_EQ(log->find(Offset(99)), nullptr);
  EXPECT_EQ(log->find(Offset(179))->key(kAbortedSuffix), "a/b/00000000000000000100.aborted");
  EXPECT_EQ(log->find(Offset(180))->newest(), TimestampMs(1700000000900));
  EXPECT_EQ(log->find(Offset(300)), nullptr);
  const std::vector<EpochStart> all{
      {Epoch(0), Offset(100)}, {Epoch(2), Offset(160)}, {Epoch(4), Offset(240)}};
  EXPECT_EQ(log->with_epochs({{Epoch(2), Offset(220)}, {Epoch(4), Offset(240)}}, Offset(220)), all);
}

TEST(RemoteLog, RejectsWhatItCannotTrust) {
  const auto code = [](const std::string& text) {
    return parse_remote_log(text, "m").error().code;
  };
  EXPECT_EQ(code(with_checksum("spool remote 2\n")), Errc::kUnsupported);
  EXPECT_EQ(code(std::string(kManifestVersion1).replace(24, 1, "8")), Errc::kCorrupt);
  for (const char* start : {"0 1 ../x", "0 1 a/../../x", "0 1 /x", "1 1 x", "-1 1 x"})
    EXPECT_EQ(code(remote_log_text(
                  fmt::format("revision 1 0\nsegment {} 0 0 1 1 1:0 0:0 0:0 0:0 0:0\n", start))),
              Errc::kCorrupt)
        << start;
}

TEST(TierLayout, RecognizesOnlyItsOwnKeys) {
  const std::string prefix = fmt::format("{0}/t/{0}/3/", Uuid::random().text());
  const std::string folder = tier::upload_folders(prefix, 12) + Uuid::random().text();
  const std::string key = folder + "/00000000000000000000.timeindex";
  EXPECT_EQ(tier::parse_key(key)->folder, folder);
  EXPECT_EQ(tier::parse_key(key)->revision, 12);
  EXPECT_EQ(tier::parse_key(tier::manifest_key(prefix, 5))->revision, 5);
  for (const std::string& other :
       {key + ".bak", folder + "/notes", prefix + "manifest-x", "x/" + key})
    EXPECT_FALSE(tier::parse_key(other)) << other;
}

TEST(TierRecords, AnUpdateNeedsTheLeaderEpochAndTheRevision) {
  cluster::Change change;
  cluster::TopicState& topic = change.topics.emplace_back();
  topic.id = Uuid::random();
  topic.partitions.emplace_back().leader = 1;
  topic.partitions[0].leader_epoch = 4;
  change.configs.push_back({cluster::kTierRecords, "t", "revision 2 0\n"});
  cluster::Image image;
  ASSERT_TRUE(image.apply(change));
  const auto applies = [&](std::optional<std::string> expected, int leader, int epoch) {
    return cluster::TierUpdate{"t", std::move(expected), {}, topic.id, 0, leader, epoch}.applies_to(
        image);
  };
  EXPECT_TRUE(applies("revision 2 0\n", 1, 4));
  EXPECT_FALSE(applies("revision 2 0\n", 1, 3));
  EXPECT_FALSE(applies("revision 2 0\n", 2, 4));
  EXPECT_FALSE(applies("revision 1 0\n", 1, 4));
  EXPECT_FALSE(applies(std::nullopt, 1, 4));
}

class TieredLog : public LogTest {
 protected:
  TieredLog() {
    p = new_process();
    Store::Options options{fast_fs(), clock, {}, "", true};
    options.segment_source = &tier::segment_source();
    p->store = must(Store::open_for_writing(options, root, true));
    must(tier::set_store(*p->store, "file://" + dir / "store", false));
    p->create("t", 1, {{"remote.storage.enable", "true"}, {"retention.ms", "-1"}});
    place = p->place("t");
  }

  /// Replaces the local log with [from, to), as another replica may have it, and rolls.
  void become_replica(int from, int to, int epoch, const std::string& prefix = "v") {
    Appender appender(p->store->env(), place);
    must(appender.begin_anew(Offset(from), false));
    must(appender.lead(Epoch(epoch)));
    for (int n = from; n < to; ++n)
      must(append(appender, {prefix + std::to_string(n)}, kStart + n));
    must(appender.end_segment());
  }
  void offload() { ASSERT_FALSE(must(tier::offload_partition(p->store->env(), place, {}))); }
  void delete_local() {
    PartitionPlace strict = place;
    strict.config_now = {};
    strict.config.tier.local_bytes = 0;
    must(expire(p->store->env(), strict));
  }

  std::unique_ptr<Process> p;
  PartitionPlace place;
};

TEST_F(TieredLog, ReadsTheStoreFileOfVersion1) {
  must(replace_file(posix_fs(), join_path(root, kTierFile),
                    "spool tier 1\nurl s3://b/a b\nowner AAAAAAAAAAAAAAAAAAAAAQ\ndirectory 5 6.7\n"
                    "deleted t/AAAAAAAAAAAAAAAAAAAAAg\nxxh3 5f9b48f186f7ccad\n",
                    0600, Durability::kNone));
  const TierFile wanted{
      "s3://b/a b", "AAAAAAAAAAAAAAAAAAAAAQ", "5 6.7", {"t/AAAAAAAAAAAAAAAAAAAAAg"}};
  EXPECT_TRUE(must(require_tier_file(p->store->env())) == wanted);
}

TEST_F(TieredLog, OverlappingSegmentsReadAsOneLog) {
  for (const auto& [from, to] : {std::pair(0, 10), std::pair(6, 20), std::pair(13, 30)}) {
    become_replica(from, to, 1);
    EXPECT_EQ(p->read(place).values(), numbered("v", 0, to));
    offload();
    delete_local();
    for (int start = 0; start < to; ++start) {
      const ReadBack read = p->read(place, Offset(start));
      EXPECT_FALSE(read.error);
      EXPECT_EQ(read.values(), numbered("v", start, to));
      const PartitionView view = must(view_partition(p->store->env(), place));
      EXPECT_EQ(view.local_start, Offset(to));
      EXPECT_EQ(must(offset_for_time(p->store->env(), place, view, kStart + start)), Offset(start));
    }
  }
}

TEST_F(TieredLog, RecordsOfAnotherEpochAreNotTakenForOffloaded) {
  become_replica(0, 20, 1);
  offload();
  become_replica(5, 15, 2, "new");
  delete_local();
  std::vector<std::string> wanted = numbered("v", 0, 5);
  std::ranges::copy(numbered("new", 5, 15), std::back_inserter(wanted));
  EXPECT_EQ(p->read(place).values(), wanted);
  offload();
  delete_local();
  EXPECT_EQ(must(view_partition(p->store->env(), place)).local_start, Offset(15));
  EXPECT_EQ(p->read(place).values(), wanted);
}

TEST_F(TieredLog, AFailedCommitDeletesNothingAndIsCollectedLater) {
  become_replica(0, 10, 1);
  offload();
  become_replica(10, 20, 1);
  tier::OffloadOptions deposed;
  deposed.commit = [](const RemoteLogPtr&, const RemoteLog&) -> Result<void> {
    return fail(Errc::kConflict, "deposed");
  };
  EXPECT_FALSE(tier::offload_partition(p->store->env(), place, deposed));
  delete_local();
  EXPECT_EQ(must(view_partition(p->store->env(), place)).local_start, Offset(10));
  const auto stored_logs = [this] {
    return std::ranges::count_if(
        std::filesystem::recursive_directory_iterator(dir / "store"),
        [](const auto& entry) { return entry.path().extension() == ".log"; });
  };
  EXPECT_EQ(stored_logs(), 2);
  offload();
  EXPECT_EQ(stored_logs(), 2);
  delete_local();
  EXPECT_EQ(p->read(place).values(), numbered("v", 0, 20));
}

}  // namespace
}  // namespace spool::test
