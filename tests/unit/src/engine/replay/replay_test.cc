#include <gmock/gmock.h>

#include "engine/replay/print_sink.h"
#include "engine/replay/replay_attempt.h"
#include "engine/replay/replay_loop.h"
#include "support/engine_fixture.h"
#include "support/fault_fs.h"

namespace spool::test {
namespace {

/// Replays "s", whose two partitions have the odd and the even numbers up to 4, in time order.
class MirrorTest : public EngineTest {
 protected:
  MirrorTest() {
    new_process()->create("s", 2, {{"retention.ms", "-1"}});
    for (int n = 1; n <= 4; ++n)
      add(n, std::to_string(n));
    options.read.topics = {"s"};
    options.to_topic = "t";
    options.speed.reset();
    options.filter = 1;
    options.resume = ResumeOptions{.path = dir / "state"};
  }
  void add(int n, const std::string& value) {
    const auto process = new_process();
    must(append(*process->appender("s", n % 2), {value}, TimestampMs(kStart.value() + n)));
  }

  /// Is like open_backend(), but the calls that `faults` plans fail.
  std::unique_ptr<Backend> open_faulty_backend() {
    engine = EngineContext(reporter);
    const Store::Options store{faults, clock, reporter, "", true};
    return std::make_unique<DirectoryBackend>(must(Store::open_for_writing(store, root, true)),
                                              store, false);
  }
  [[nodiscard]] ConsumerOptions reading() const {
    ConsumerOptions out;
    out.resumable = true;
    out.follow = options.read.follow;
    return out;
  }

  /// The source's side of one attempt.
  struct Attempt {
    explicit Attempt(MirrorTest& test)
        : backend(test.open_faulty_backend()),
          consumer(must(backend->consumer(test.reading()))),
          finder(*consumer, test.options.read,
                 [this](const TopicInfo& topic, const auto& partitions) -> Result<void> {
                   TRY(consumer->subscribe(topic, partitions));
                   from.topics.push_back(topic);
                   return {};
                 }),
          filter(must(RecordFilter::make(test.options.read))),
          printer(must(Printer::make(test.options.read, {}))),
          decoder({}, filter, test.options.read.group.bad_records, *test.engine.counters),
          sources(from, test.options.read, tally, meter) {
      must(finder.discover());
    }
    std::unique_ptr<Backend> backend;
    std::unique_ptr<Consumer> consumer;
    TopicFinder finder;
    SourceTopics from{backend.get(), consumer.get(), &finder};
    RecordFilter filter;
    Printer printer;
    RecordDecoder decoder;
    ReplayTally tally;
    ProgressMeter meter;
    ReplaySources sources;
  };
  /// Returns whether the attempt is complete, or its one error.
  Result<bool> replay() {
    Attempt attempt(*this);
    ProducerOptions writing;
    writing.resume = options.resume;
    writing.copy =
        options.verbatim ? ProducerOptions::Copy::kBatches : ProducerOptions::Copy::kRecords;
    const auto producer = must(attempt.backend->producer(writing));
    if (options.read.follow) engine.timeout_ms = 0;
    Restarts restarts(engine, options.read.follow, "forwarding");
    std::unique_ptr<ProgramDriver> program;
    if (options.read.group.has_program())
      program = must(ProgramDriver::open(*producer, options.read.group, *attempt.backend, engine,
                                         restarts.result_refusal));
    const auto outcome =
        ReplayAttempt(attempt.sources, attempt.decoder,
                      {*attempt.backend, *producer, program.get()}, restarts, options, engine)
            .run(attempt.printer);
    EXPECT_LE(outcome.errors.size(), 1U);
    if (!outcome.errors.empty()) return fail(outcome.errors.front());
    return outcome.complete;
  }

  ReplayOptions options;
  FaultFs faults;
};

TEST_F(MirrorTest, SourcesTrackWhatACheckpointLacks) {
  Attempt attempt(*this);
  ReplaySources& sources = attempt.sources;
  must(sources.open(nullptr, false));
  EXPECT_EQ(sources.time_span_ms(), 3);
  ReplaySource& first = *sources.begin();
  sources.advance_to(first, Offset(2));
  EXPECT_TRUE(sources.changed());
  must(sources.prepare_checkpoint());
  sources.advance_to(first, Offset(1));
  EXPECT_FALSE(sources.changed());
  EXPECT_EQ(first.done, Offset(2));
}

TEST_F(MirrorTest, RecordReplayMergesOnlyIfAsked) {
  options.read.count = 3;
  for (const bool merged : {true, false}) {
    Attempt attempt(*this);
    must(attempt.sources.open(nullptr, false));
    testing::internal::CaptureStdout();
    PrintSink sink(attempt.sources, options, attempt.filter, attempt.printer, *engine.counters);
    const auto complete =
        ReplayLoop(attempt.sources, attempt.decoder, sink, sink, options, engine).run(merged);
    const auto problem = sink.finish();
    EXPECT_EQ(testing::internal::GetCapturedStdout(), merged ? "1\n2\n3\n" : "2\n4\n1\n");
    EXPECT_TRUE(complete == true && !problem);
  }
}

TEST_F(MirrorTest, CheckpointsHaveThePositionsAndTheRanges) {
  options.read.count = 3;
  must(replay());
  const auto saved =
      must(ResumeFile::read(posix_fs(), options.resume->path, ResumeKind::kReplay))->done.input;
  EXPECT_EQ(saved.source(0).next, Offset(1));
  EXPECT_EQ(saved.source(1).next, Offset(2));
  EXPECT_THAT(saved.notes, testing::Contains(testing::StartsWith("ranges s 1 ")));
  options.read.count.reset();
  must(replay());
  EXPECT_EQ(values("t", 0), (Values{"2", "4"}));
  EXPECT_EQ(values("t", 1), (Values{"1", "3"}));
}

TEST_F(MirrorTest, NoCheckpointPassesRecordsThatTheSourceCannotSync) {
  // With -f, another checkpoint fails before the last one.
  for (const bool follow : {false, true}) {
    options.read.follow = follow;
    options.to_topic = follow ? "followed" : "copied";
    options.resume->path = dir / *options.to_topic;
    add(5, "5");
    faults.plan({.call = Call::kSync, .only = "s-1/00000000000000000000.log"});
    const auto complete = replay();
    ASSERT_FALSE(complete) << follow;
    EXPECT_EQ(complete.error().code, Errc::kIo) << follow;
    const auto saved =
        must(ResumeFile::read(posix_fs(), options.resume->path, ResumeKind::kReplay));
    EXPECT_EQ(saved->done.input.source(1).next, Offset(0)) << follow;

    must(replay());
    EXPECT_EQ(values(*options.to_topic, 1), values("s", 1)) << follow;
  }
}

TEST_F(MirrorTest, TargetsRepartitionUnlessTheyMustNot) {
  new_process()->create("t");
  options.partitions = ReplayOptions::Partitions::kKeep;
  EXPECT_EQ(replay().error().code, Errc::kNotFound);
  options.partitions = ReplayOptions::Partitions::kAuto;
  EXPECT_TRUE(must(replay()));
  EXPECT_EQ(values("t"), (Values{"1", "2", "3", "4"}));
}

TEST_F(MirrorTest, CopySinkKnowsARefusalAfterTheLimitIsRaised) {
  new_process()->create("t", 2, {{"max.message.bytes", "500"}});
  const std::string large(600, 'x');
  add(5, large);
  EXPECT_EQ(replay().error().code, Errc::kTooLarge);
  options.read.group.dead_letter = "dead";
  options.read.group.bad_records.dead_letter = true;
  must(replay());
  EXPECT_EQ(values("dead"), Values{large});

  // With the older checkpoint and another topic, it is as if a kill had taken the held letter.
  const std::string older = must(read_file(posix_fs(), options.resume->path));
  add(7, large + "7");
  add(9, "9");
  add(11, "11");
  must(replay());
  std::ofstream(options.resume->path) << older;
  options.read.group.dead_letter = "later";
  TopicChange raise;
  raise.set = {{"max.message.bytes", "5000"}};
  must(new_process()->store->alter_topic("t", raise, false));
  must(replay());
  EXPECT_EQ(values("t", 1), (Values{"1", "3", "9", "11"}));
  EXPECT_EQ(values("later"), Values{large + "7"});
}

TEST_F(MirrorTest, ProgramSinkKeepsThePartitions) {
  options.read.group.jq = jq("select(. > 1) * 10");
  options.resume->has_program = true;
  must(replay());
  EXPECT_EQ(values("t", 0), (Values{"20", "40"}));
  EXPECT_EQ(values("t", 1), Values{"30"});
}

TEST_F(MirrorTest, FollowerStoresTheBacklogBeforeItTimesOut) {
  options.read.follow = true;
  EXPECT_FALSE(must(replay()));
  EXPECT_EQ(totals().written, 4);
}

TEST_F(MirrorTest, VerbatimRunContinuesAtTheEndOfItsCopy) {
  options.verbatim = true;
  options.resume.reset();
  must(replay());
  add(5, "5");
  EXPECT_TRUE(must(replay()));
  EXPECT_EQ(totals().written, 1);
  EXPECT_EQ(new_process()->read("t", 1).records, new_process()->read("s", 1).records);
}

}  // namespace
}  // namespace spool::test
