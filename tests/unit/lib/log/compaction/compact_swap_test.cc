/// Compaction beside readers and appenders, and cut short at each of its steps.

#include <gtest/gtest.h>

#include "log/check/verify.h"
#include "log/deletion/trim.h"
#include "log/swap.h"
#include "support/compact_fixture.h"
#include "support/fault_fs.h"

namespace spool::test {
namespace {

/// Nothing works any more after so many changes, as after a kill.
class DyingFs final : public PassFs {
 public:
  explicit DyingFs(int changes) : PassFs(fast_fs()), left_(changes) {}
  [[nodiscard]] bool dead() const { return left_ < 0; }
  Result<std::unique_ptr<File>> open(const std::string& path, OpenMode how,
                                     std::uint32_t mode) override {
    if (how == OpenMode::kReplace) TRY(change());
    TRY_ASSIGN(auto file, inner_.open(path, how, mode));
    return std::unique_ptr<File>(new DyingFile(*this, std::move(file)));
  }
  Result<void> rename(const std::string& from, const std::string& to) override {
    TRY(change());
    return inner_.rename(from, to);
  }
  Result<void> unlink(const std::string& path) override {
    TRY(change());
    return inner_.unlink(path);
  }

 private:
  class DyingFile final : public PassFile {
   public:
    DyingFile(DyingFs& fs, std::unique_ptr<File> inner) : PassFile(std::move(inner)), fs_(fs) {}
    Result<void> write_at(Bytes data, std::int64_t at) override {
      TRY(fs_.change());
      return inner_->write_at(data, at);
    }
    Result<void> truncate(std::int64_t size) override {
      TRY(fs_.change());
      return inner_->truncate(size);
    }

   private:
    DyingFs& fs_;
  };
  Result<void> change() {
    if (left_ >= 0 && --left_ >= 0) return {};
    return fail(Errc::kIo, "killed");
  }

  int left_;
};

class CompactSwapTest : public CompactTest {
 protected:
  /// Keys k0 to k9, again and again.
  void fill(Process& p, int from, int to) {
    auto appender = p.appender("t");
    for (int i = from; i < to; ++i)
      put(*appender, {{"k" + std::to_string(i % 10), "v" + std::to_string(i)}});
  }
  /// What verify calls damage.
  static std::string damage(Process& p) {
    PartitionFacts facts;
    facts.compacted = true;
    PartitionCheck check(p.store->env(), p.place("t"), facts, [](int) {});
    must(check.begin());
    VerifyProgress progress;
    for (std::size_t i = 0; i < check.segments(); ++i)
      must(check.check_segment(i, progress));
    must(check.finish());
    std::string out;
    for (const Finding& f : check.findings())
      if (f.kind != Finding::Kind::kNote) out += fmt::format("{}: {}\n", f.file, f.what);
    return out;
  }
  static std::map<std::string, std::string> newest(const std::vector<Seen>& records) {
    std::map<std::string, std::string> out;
    for (const Seen& s : records)
      out[*s.key] = *s.value;
    return out;
  }
};

TEST_F(CompactSwapTest, KilledAtEachStepLeavesTheOldOrTheNew) {
  std::string fresh;
  std::string compacted;
  int steps = 0;
  for (;; ++steps) {
    std::filesystem::remove_all(root);
    auto p = with_topic();
    fill(*p, 0, 60);
    must(p->appender("t")->end_segment());
    if (fresh.empty()) fresh = text(*p);
    DyingFs fs(steps);
    const auto done = try_compact(*new_process(fs), false);
    EXPECT_EQ(done.has_value(), !fs.dead());
    EXPECT_EQ(damage(*p), "") << steps;
    // What readers see, before and after an appender has looked: whole segments, old or new.
    const auto before = p->read("t");
    ASSERT_FALSE(before.error) << steps << ": " << before.error->message();
    EXPECT_EQ(newest(before.records), newest(p->read("t").records));
    EXPECT_EQ(newest(before.records).at("k9"), "v59") << steps;
    EXPECT_EQ(newest(before.records).size(), 10U) << steps;
    auto q = new_process();
    must(append(*q->appender("t"), {"one more"}));
    for (const char* ending : {".log.swap", ".index.swap", ".timeindex.swap"})
      EXPECT_TRUE(files(ending).empty()) << steps;
    auto after = q->read("t").records;
    EXPECT_EQ(after.back().offset, 60);
    after.pop_back();
    EXPECT_EQ(newest(after).size(), 10U) << steps;
    for (std::size_t i = 1; i < after.size(); ++i)
      EXPECT_LT(after[i - 1].offset, after[i].offset) << steps;
    // And the next run ends where an undisturbed one does.
    (void)run(*q, false);
    auto end = q->read("t").records;
    end.pop_back();
    EXPECT_TRUE(files(".cleaned").empty()) << steps;
    if (!fs.dead()) {
      compacted = text(end);
      break;
    }
    EXPECT_EQ(newest(end).size(), end.size()) << steps << ": " << text(end);
  }
  EXPECT_GT(steps, 40);
  EXPECT_NE(fresh, compacted);
}

TEST_F(CompactSwapTest, EveryFaultIsSurvived) {
  for (const Call call : {Call::kWrite, Call::kShortWrite, Call::kSync, Call::kCreate,
                          Call::kRename, Call::kSyncDir, Call::kUnlink}) {
    for (int nth = 1;; ++nth) {
      std::filesystem::remove_all(root);
      auto p = with_topic();
      fill(*p, 0, 30);
      must(p->appender("t")->end_segment());
      FaultFs fs;
      auto q = new_process(fs);
      fs.plan({.call = call, .nth = nth, .sys_errno = ENOSPC, .only = ""});
      (void)try_compact(*q, false);
      const bool fired = fs.fired() > 0;
      fs.heal();
      (void)run(*q, false);
      EXPECT_EQ(text(*p),
                "20:k0=v20 21:k1=v21 22:k2=v22 23:k3=v23 24:k4=v24 25:k5=v25 26:k6=v26 27:k7=v27 "
                "28:k8=v28 29:k9=v29 ")
          << call_name(call) << nth;
      if (!fired) break;
    }
  }
}

TEST_F(CompactSwapTest, AReaderThatIsPausedAnywhereSeesEachSurvivorOnce) {
  for (int pause = 0; pause < 60; pause += 7) {
    std::filesystem::remove_all(root);
    auto p = with_topic();
    fill(*p, 0, 60);
    auto reader = new_process();
    const PartitionPlace place = reader->place("t");
    RecordStream stream(reader->store->env(), place, Offset(0), {.chunk_bytes = 1});
    std::vector<Seen> seen_records;
    for (int i = 0; i < pause; ++i) {
      ASSERT_EQ(must(stream.next()), RecordStream::Step::kRecord);
      seen_records.push_back(seen(stream.record()));
    }
    (void)run(*p);
    fill(*p, 60, 75);
    (void)run(*p);
    while (must(stream.next()) == RecordStream::Step::kRecord)
      seen_records.push_back(seen(stream.record()));
    for (std::size_t i = 1; i < seen_records.size(); ++i)
      EXPECT_LT(seen_records[i - 1].offset, seen_records[i].offset) << pause;
    std::map<std::int64_t, int> times;
    for (const Seen& s : seen_records)
      ++times[s.offset];
    for (const Seen& s : p->read("t").records)
      EXPECT_EQ(times[s.offset], 1) << "offset " << s.offset << ", paused after " << pause;
    EXPECT_EQ(stream.take_gone(), 0);
  }
}

TEST_F(CompactSwapTest, AReaderFromBeforeTheTopicWasCompactedTakesGapsForWhatTheyAre) {
  auto p = with_topic(fast_fs(), "delete");
  fill(*p, 0, 60);
  auto reader = new_process();
  const PartitionPlace place = reader->place("t");
  ASSERT_TRUE(place.dense);
  std::vector<std::unique_ptr<RecordStream>> streams;
  for (int at = 0; at < 50; at += 5) {
    streams.push_back(std::make_unique<RecordStream>(reader->store->env(), place, Offset(at),
                                                     RecordStream::Options{.chunk_bytes = 1}));
    ASSERT_EQ(must(streams.back()->next()), RecordStream::Step::kRecord);
  }
  must(p->store->alter_topic("t", {.set = {{"cleanup.policy", "compact"}}}, false));
  (void)run(*p);
  fill(*p, 60, 61);
  for (const auto& stream : streams) {
    std::int64_t last = stream->record().offset.value();
    int count = 0;
    while (must(stream->next()) == RecordStream::Step::kRecord) {
      EXPECT_GT(stream->record().offset.value(), last);
      last = stream->record().offset.value();
      ++count;
    }
    EXPECT_EQ(last, 60);
    EXPECT_GE(count, 11);
  }
}

TEST_F(CompactSwapTest, AFollowerGoesOnThroughManyRuns) {
  auto p = with_topic();
  auto reader = new_process();
  const PartitionPlace place = reader->place("t");
  RecordStream stream(reader->store->env(), place, Offset(0), {});
  std::vector<std::int64_t> offsets;
  const auto drain = [&] {
    while (must(stream.next()) == RecordStream::Step::kRecord)
      offsets.push_back(stream.record().offset.value());
  };
  for (int round = 0; round < 20; ++round) {
    fill(*p, round * 5, round * 5 + 5);
    drain();
    (void)run(*p);
    drain();
  }
  EXPECT_EQ(offsets.size(), 100U) << "it was never behind";
  EXPECT_TRUE(std::is_sorted(offsets.begin(), offsets.end()));
}

TEST_F(CompactSwapTest, AppendersThatAreOpenGoOnAndTheirIndexesHold) {
  auto p = with_topic();
  auto writer = new_process();
  auto appender = writer->appender("t");
  for (int i = 0; i < 200; ++i) {
    put(*appender, {{"k" + std::to_string(i % 4), std::to_string(i)}});
    if (i % 20 == 19) (void)run(*p);
  }
  EXPECT_EQ(text(*p), "196:k0=196 197:k1=197 198:k2=198 199:k3=199 ");
  for (std::int64_t from = 0; from <= 196; from += 9) {
    const auto read = p->read(p->place("t"), Offset(from));
    EXPECT_EQ(read.records.size(), 4U) << from;
  }
}

TEST_F(CompactSwapTest, ATrimUnderItDoesNotBringRecordsBack) {
  auto p = with_topic(fast_fs(), "compact,delete");
  fill(*p, 0, 60);
  must(p->appender("t")->end_segment());
  // The sources are gone between reading and swapping.
  class TrimmingFs final : public PassFs {
   public:
    TrimmingFs() : PassFs(fast_fs()) {}
    std::function<void()> once;
    Result<std::unique_ptr<File>> open(const std::string& path, OpenMode how,
                                       std::uint32_t mode) override {
      if (how == OpenMode::kReplace && path.ends_with(".log.cleaned") && once)
        std::exchange(once, nullptr)();
      return inner_.open(path, how, mode);
    }
  } fs;
  auto q = new_process(fs);
  fs.once = [&] {
    must(trim_partition(p->store->env(), p->place("t"), Offset(55), TrimBelowStart::kFails));
  };
  (void)run(*q, false);
  const PartitionPlace place = p->place("t");
  const Offset start = must(view_partition(p->store->env(), place)).log_start;
  EXPECT_EQ(start, Offset(55));
  const auto left = p->read(place, start).records;
  EXPECT_EQ(left.front().offset, 55);
  EXPECT_EQ(left.size(), 5U);
}

}  // namespace
}  // namespace spool::test
