#include <gmock/gmock.h>

#include "engine/produce/load_attempt.h"
#include "support/engine_fixture.h"

namespace spool::test {
namespace {

InputProgress saved_up_to(std::int64_t next) {
  InputProgress out;
  out.sources.push_back({}).next = Offset(next);
  return out;
}

TEST(CountedBadRecords, CountsAMalformedRecordInOneAttemptOnly) {
  CountedBadRecords tally;
  EXPECT_TRUE(tally.add_malformed(0, {3, 0}));
  tally.begin_attempt(saved_up_to(0));
  EXPECT_FALSE(tally.add_malformed(0, {3, 0}));
  EXPECT_TRUE(tally.add_malformed(1, {3, 0}));
  EXPECT_TRUE(tally.add_malformed(0, {4, 0}));
  tally.begin_attempt(saved_up_to(0));
  tally.forget_positions();
  EXPECT_TRUE(tally.add_malformed(0, {1, 0}));
}

TEST(CountedBadRecords, TakesRefusalsInAnyOrder) {
  CountedBadRecords tally;
  EXPECT_TRUE(tally.add_refused({0, Offset(9)}, saved_up_to(0)));
  tally.begin_attempt(saved_up_to(0));
  EXPECT_TRUE(tally.add_refused({0, Offset(4)}, saved_up_to(0)));
  EXPECT_FALSE(tally.add_refused({0, Offset(9)}, saved_up_to(5)));
}

TEST(CountedBadRecords, RollsBackOnlyUnsavedLetters) {
  CountedBadRecords tally;
  for (const int number : {1, 5, 6})
    tally.add_dead_letter({0, Offset(number)});
  tally.add_dead_letter({1, Offset(0)});
  EXPECT_EQ(tally.unsaved_dead_letters(saved_up_to(5)), 3);
  EXPECT_EQ(tally.forget_source(0), 2);
  EXPECT_EQ(tally.unsaved_dead_letters(saved_up_to(5)), 1);
}

TEST(InputFilter, PassesOverBlankLines) {
  FilterOptions options;
  options.where = {".n > 1"};
  const RecordFilter where = must(RecordFilter::make(options));
  InputFilter filter(where);
  const auto test = [&](std::string_view value) {
    return filter.test({kStart, std::nullopt, value, {}}, "t");
  };
  EXPECT_TRUE(must(test(R"({"n":2})")));
  EXPECT_FALSE(must(test(R"({"n":1})")));
  EXPECT_FALSE(must(test(" ")));
  EXPECT_FALSE(test("oops"));
}

class LoadTest : public EngineTest {
 protected:
  LoadTest() {
    options.topic = "t";
    options.files = {path};
    options.producer.reporter = reporter;
    options.program_delimiter = "\n";
    options.program.bad_records.reads_text = true;
  }
  void resume() {
    options.resume = dir / "state";
    options.producer.resume = ResumeOptions{.path = *options.resume,
                                            .kind = ResumeKind::kProduce,
                                            .has_program = options.program.has_program()};
  }
  void dead_letter() {
    options.dead_letter = options.program.dead_letter = "dead";
    options.program.bad_records.dead_letter = true;
    options.framing.on_bad = FramingOptions::OnBad::kSkip;
  }
  /// Appends to the file, and runs one attempt.
  Result<void> load(std::string_view text) {
    std::ofstream(path, std::ios::app) << text;
    const auto backend = open_backend();
    const auto producer = must(backend->producer(options.producer));
    LoadAttempt::RestartState memory{Restarts(engine, false, "loading")};
    std::unique_ptr<ProgramDriver> program;
    if (options.program.has_program())
      program = must(ProgramDriver::open(*producer, options.program, *backend, engine,
                                         memory.restarts.result_refusal));
    LoadObserver observer;
    LoadAttempt attempt({*backend, *producer, program.get()},
                        must(Framer::make(options.of_input().framing)), {}, memory, options, engine,
                        observer);
    TRY(attempt.open_input());
    TRY(attempt.open_target());
    auto read = attempt.read({});
    TRY(attempt.waiter().downstream().finish());
    TRY(producer->close());
    return read;
  }

  const std::string path = dir / "input";
  ProduceOptions options;
};

TEST_F(LoadTest, StreamInputEndsARecordWithEachFile) {
  options.only_plain_options = true;
  options.files = {path, path};
  must(load("a\nb"));
  EXPECT_EQ(values("t"), (Values{"a", "b", "a", "b"}));
}

TEST_F(LoadTest, ConvertsTheNamedEncodingInSilence) {
  options.encoding = "ISO-8859-1";
  must(load("\xc3\xa9\n"));
  EXPECT_EQ(values("t"), Values{"\xc3\x83\xc2\xa9"});
  EXPECT_EQ(said, "");
}

TEST_F(LoadTest, InputWaiterKeepsToTheRate) {
  options.rate = 100;
  const std::int64_t began_ms = steady_ms();
  must(load("1\n2\n3\n4\n"));
  EXPECT_GE(steady_ms() - began_ms, 30);
}

TEST_F(LoadTest, RecordLoaderCountsAfterTheFilter) {
  FilterOptions even;
  even.where = {". % 2 == 0"};
  options.filter = must(RecordFilter::make(even));
  options.count = 2;
  must(load("1\n2\n3\n4\n5\n6\n"));
  EXPECT_EQ(values("t"), (Values{"2", "4"}));
  EXPECT_EQ(totals().filtered, 2);
}

TEST_F(LoadTest, LoadTargetOpensTheTopicsThatRecordsName) {
  options.topic.reset();
  options.framing.mode = FramingOptions::Mode::kJson;
  must(load(R"({"topic":"a","value":"1"} {"topic":"b","value":"2"})"));
  EXPECT_EQ(values("a"), Values{"1"});
  EXPECT_EQ(values("b"), Values{"2"});
}

TEST_F(LoadTest, RejectsStopTheLoadUntilTheyHaveATopic) {
  options.framing.record_bytes_max = 3;
  resume();
  const auto stopped = load("a\ntoo long\nb\n");
  ASSERT_FALSE(stopped);
  EXPECT_THAT(stopped.error().context, testing::HasSubstr("line 2"));
  dead_letter();
  options.producer.resume->side_target = "dead";
  must(load(""));
  EXPECT_EQ(values("t"), (Values{"a", "b"}));
  EXPECT_EQ(values("dead"), Values{"too"});
}

TEST_F(LoadTest, DirectIntakeNumbersARefusedRecordButNoMalformedOne) {
  new_process()->create("t", 1, {{"cleanup.policy", "compact"}});
  options.framing.mode = FramingOptions::Mode::kJson;
  options.framing.on_bad = FramingOptions::OnBad::kSkip;
  options.program.bad_records.on_bad_skip = true;
  resume();
  must(load("{\"value\":\"keyless\"}\noops\n{\"key\":\"k\",\"value\":\"1\"}\n"));
  EXPECT_EQ(values("t"), Values{"1"});
  EXPECT_EQ(totals().skipped, 2);
  const auto state = must(ResumeFile::read(posix_fs(), *options.resume, ResumeKind::kProduce));
  EXPECT_EQ(state->done.input.source(0).next, Offset(2));
}

TEST_F(LoadTest, ProgramIntakeShapesResultsAndSetsFailuresAside) {
  options.program.jq = jq(".[]");
  options.shape.source_key = true;
  dead_letter();
  must(load("[1,2]\noops\n[3]\n"));
  EXPECT_EQ(values("t"), (Values{"1", "2", "3"}));
  EXPECT_EQ(new_process()->read("t").records.back().key, path);
  EXPECT_EQ(values("dead"), Values{"oops"});
}

TEST_F(LoadTest, PipeLoaderGivesEachRunWhatIsNew) {
  options.program.command = "wc -l";
  options.program.kind = ProgramOptions::Kind::kPipe;
  options.piped = true;
  options.framing.skip_lines = 1;
  must(prepare_program(options.program, engine));
  resume();
  must(load("title\na\nb\n"));
  must(load("c\n"));
  EXPECT_EQ(values("t"), (Values{"2", "1"}));
  EXPECT_THAT(said, testing::HasSubstr("started in the middle"));
}

TEST_F(LoadTest, CursorLoaderDropsTheRecordThatARunRepeats) {
  options.files.clear();
  options.command = {"tail", "-n", "2", path};
  options.cursor = CursorOptions{};
  options.cursor->path = ".";
  options.cursor->query = jq(".", JsonQuery::Role::kPath);
  options.cursor->program.kind = ProgramOptions::Kind::kEach;
  options.cursor->program.run = options.command;
  options.producer.transactional = true;
  resume();
  must(load("1\n2\n"));
  must(load("3\n"));
  EXPECT_EQ(values("t"), (Values{"1", "2", "3"}));
}

}  // namespace
}  // namespace spool::test
