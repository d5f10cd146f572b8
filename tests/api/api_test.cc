/// libspool.so through its public header, on a plain directory and on a served one.

#include <csignal>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <poll.h>
#include <set>
#include <spawn.h>
#include <spool/spool.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <thread>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "support/temp_dir.h"

namespace spool::test {
namespace {

using Texts = std::vector<std::string>;
using testing::HasSubstr;

#define OK(call) EXPECT_EQ(call, SPOOL_OK) << spool_errmsg()
#define FAILS(call, result, text) \
  EXPECT_EQ(call, result);        \
  EXPECT_THAT(spool_errmsg(), HasSubstr(text))

struct List {
  List(std::initializer_list<const char*> given) : items(given) { items.push_back(nullptr); }
  operator const char* const*() const { return items.data(); }
  std::vector<const char*> items;
};

spool_bytes bytes(std::string_view text) {
  return {text.data(), text.size()};
}
std::string text(const spool_bytes& from) {
  return from.data == nullptr ? "NULL"
                              : std::string(static_cast<const char*>(from.data), from.size);
}

void until(const std::function<bool()>& condition) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(90);
  while (!condition()) {
    if (std::chrono::steady_clock::now() > deadline) throw std::runtime_error("timed out");
    ::poll(nullptr, 0, 2);
  }
}

struct Closer {
  void operator()(spool_reader* reader) const { spool_reader_close(reader); }
  void operator()(spool_writer* writer) const { OK(spool_writer_close(writer)); }
};
using Reader = std::unique_ptr<spool_reader, Closer>;
using Writer = std::unique_ptr<spool_writer, Closer>;

/// The parameter says whether `spool serve` has the directory.
class ApiThreads : public testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    OK(spool_open(root_.c_str(), SPOOL_CREATE, &dir_));
    if (GetParam()) start_broker();
  }
  void TearDown() override {
    if (broker_ > 0) stop_broker();
    spool_close(dir_);
  }

  void start_broker() {
    const List argv{SPOOL_PROGRAM, "serve", "-d", root_.c_str(), "--listen", "127.0.0.1:0", "-q"};
    ASSERT_EQ(::posix_spawn(&broker_, SPOOL_PROGRAM, nullptr, nullptr,
                            const_cast<char* const*>(argv.items.data()), environ),
              0);
    until([&] { return std::filesystem::exists(root_ + "/spool.sock"); });
  }
  void stop_broker() {
    ::kill(broker_, SIGTERM);
    ::waitpid(std::exchange(broker_, 0), nullptr, 0);
  }

  Writer writer(const List& settings = {}) {
    spool_writer* out = nullptr;
    OK(spool_writer_open(dir_, settings, &out));
    return Writer(out);
  }
  Reader reader(const char* topic, const List& settings = {},
                int partition = SPOOL_ALL_PARTITIONS) {
    spool_reader* out = nullptr;
    OK(spool_reader_open(dir_, topic, partition, settings, &out));
    return Reader(out);
  }
  static int append(const Writer& to, const char* topic, std::string_view value, int partition = 0,
                    std::int64_t timestamp = 0) {
    spool_record record{};
    record.value = bytes(value);
    record.timestamp = timestamp;
    return spool_append(to.get(), topic, partition, &record);
  }
  void produce(const char* topic, const Texts& values, int partition = 0) {
    const Writer to = writer();
    for (const std::string& value : values)
      OK(append(to, topic, value, partition));
  }
  /// Up to `count` values, or all that there are.
  static Texts take(const Reader& from, std::size_t count = SIZE_MAX) {
    Texts out;
    until([&] {
      const spool_record* record = nullptr;
      int result = SPOOL_OK;
      while (out.size() < count && (result = spool_read(from.get(), 0, &record)) == SPOOL_OK)
        out.push_back(text(record->value));
      EXPECT_GE(result, 0) << spool_errmsg();
      return result < 0 || out.size() == count || (count == SIZE_MAX && result == SPOOL_END);
    });
    return out;
  }
  /// Returns the result of the first read after the reader has joined its group.
  static int first_read(const Reader& from) {
    const spool_record* record = nullptr;
    int result = SPOOL_AGAIN;
    until([&] { return (result = spool_read(from.get(), 0, &record)) != SPOOL_AGAIN; });
    return result;
  }
  std::int64_t committed(const char* topic, int partition = 0) {
    std::int64_t offset = -1;
    EXPECT_THAT(spool_group_offset(dir_, "g", topic, partition, &offset),
                testing::AnyOf(SPOOL_OK, SPOOL_NOT_FOUND));
    return offset;
  }

  TempDir temp_;
  const std::string root_ = temp_ / "log";
  spool_dir* dir_ = nullptr;
  pid_t broker_ = 0;
};
INSTANTIATE_TEST_SUITE_P(Library, ApiThreads, testing::Bool(),
                         [](const auto& test) { return test.param ? "served" : "plain"; });

TEST_P(ApiThreads, LingerStoresWithoutAFlush) {
  spool_writer* refused = nullptr;
  FAILS(spool_writer_open(dir_, List{"linger=5"}, &refused), SPOOL_MISUSE, "5ms");
  FAILS(spool_writer_open(dir_, List{"linger=5ms", "transactional=true"}, &refused), SPOOL_MISUSE,
        "conflicts");
  const Writer to = writer({"linger=1ms"});
  OK(spool_topic_create(dir_, "t", 1, nullptr));
  const Reader from = reader("t");
  for (const std::size_t count : {1U, 50'000U, 1U}) {
    for (std::size_t i = 0; i < count; ++i)
      OK(append(to, "t", "a"));
    EXPECT_EQ(take(from, count).size(), count);
  }
}

TEST_P(ApiThreads, AFailureInTheBackgroundReachesTheNextCall) {
  Writer to = writer({"linger=0"});
  OK(append(to, "t", "a"));
  OK(spool_flush(to.get()));
  OK(spool_topic_delete(dir_, "t"));
  until([&] { return append(to, "t", "b") < 0; });
  FAILS(spool_flush(to.get()), SPOOL_NOT_FOUND, "open a new writer");
  EXPECT_EQ(spool_writer_close(to.release()), SPOOL_NOT_FOUND);
}

TEST_P(ApiThreads, CommitsASeekOrAChosenOffset) {
  produce("t", {"a", "b", "c", "d"});
  const Reader from = reader("t", {"group=g"});
  OK(spool_seek(from.get(), 0, 1));
  until([&] { return spool_commit(from.get()) != SPOOL_AGAIN; });
  EXPECT_EQ(committed("t"), 1);
  EXPECT_EQ(take(from, 2), (Texts{"b", "c"}));
  OK(spool_commit_offset(from.get(), 0, 2));
  FAILS(spool_commit_offset(from.get(), 0, 5), SPOOL_NOT_FOUND, "ends at 4");
  FAILS(spool_commit_offset(from.get(), 1, 0), SPOOL_NOT_FOUND, "no partition 1");
  EXPECT_EQ(committed("t"), 2);
  EXPECT_EQ(take(from), Texts{"d"});
}

TEST_P(ApiThreads, AGroupLearnsOfLostRecordsOnce) {
  produce("t", {"a", "b", "c", "d"});
  Reader from = reader("t", {"group=g"});
  EXPECT_EQ(take(from, 1), Texts{"a"});
  OK(spool_commit(from.get()));
  from.reset();
  OK(spool_topic_trim(dir_, "t", 0, 2));
  from = reader("t", {"group=g"});
  FAILS(first_read(from), SPOOL_ERROR, "offsets 1 to 1 were deleted");
  EXPECT_EQ(take(from), (Texts{"c", "d"}));
  // A program that has exited at the error does not get it again.
  from.reset();
  from = reader("t", {"group=g"});
  EXPECT_EQ(take(from), (Texts{"c", "d"}));
}

TEST_P(ApiThreads, TrimsAndTakesUnits) {
  OK(spool_topic_create(dir_, "t", 1, List{"retention.ms=7d"}));
  EXPECT_LT(spool_topic_alter(dir_, "t", 0, List{"retention.bytes=7d"}), 0);
  EXPECT_THAT(spool_errmsg(), testing::HasSubstr("is not a size"));
  produce("t", {"a", "b", "c"});
  for (const int outside : {-1, 4})
    EXPECT_EQ(spool_topic_trim(dir_, "t", 0, outside), SPOOL_NOT_FOUND);
  OK(spool_topic_trim(dir_, "t", 0, 2));
  OK(spool_topic_trim(dir_, "t", 0, 1));
  EXPECT_EQ(take(reader("t")), Texts{"c"});
  OK(spool_topic_alter(dir_, "t", 0, List{"segment.bytes=2M", "cleanup.policy=compact"}));
  FAILS(spool_topic_trim(dir_, "t", 0, 3), SPOOL_CONFLICT, "compacted");
  char* value = nullptr;
  OK(spool_topic_config(dir_, "t", "segment.bytes", &value));
  EXPECT_STREQ(value, "2097152");
  spool_free(value);
}

TEST_P(ApiThreads, ManagesTopics) {
  OK(spool_topic_create(dir_, "b", 2, List{"retention.bytes=5000"}));
  OK(spool_topic_create(dir_, "a", 1, nullptr));
  FAILS(spool_topic_create(dir_, "a", 1, nullptr), SPOOL_CONFLICT, "exists");
  FAILS(spool_topic_create(dir_, "c", 0, nullptr), SPOOL_MISUSE, "partition");
  FAILS(spool_topic_create(dir_, "../c", 1, nullptr), SPOOL_MISUSE, "../c");
  FAILS(spool_topic_create(dir_, "c", 1, List{"retention.ms=x"}), SPOOL_MISUSE, "retention.ms");
  const auto config = [&](const char* name) {
    char* value = nullptr;
    OK(spool_topic_config(dir_, "b", name, &value));
    const std::unique_ptr<char, void (*)(void*)> owned(value, spool_free);
    return std::string(value);
  };
  EXPECT_EQ(config("retention.bytes"), "5000");
  OK(spool_topic_alter(dir_, "b", 3, List{"retention.bytes", "segment.ms=77000"}));
  EXPECT_EQ(config("retention.bytes") + " " + config("segment.ms"), "-1 77000");
  std::int32_t count = 0;
  OK(spool_topic_partitions(dir_, "b", &count));
  EXPECT_EQ(count, 3);

  produce("b", {"x", "y"}, 2);
  std::int64_t start = -1;
  std::int64_t end = -1;
  OK(spool_topic_offsets(dir_, "b", 2, &start, &end));
  EXPECT_EQ(std::pair(start, end), std::pair(0L, 2L));
  FAILS(spool_topic_offsets(dir_, "b", 3, &start, &end), SPOOL_NOT_FOUND, "no partition 3");

  char** names = nullptr;
  OK(spool_topic_list(dir_, &names));
  EXPECT_EQ(Texts(names, names + 2), (Texts{"a", "b"}));
  EXPECT_EQ(names[2], nullptr);
  spool_free(names);

  const Reader from = reader("b");
  EXPECT_EQ(take(from).size(), 2);
  OK(spool_topic_delete(dir_, "b"));
  const spool_record* record = nullptr;
  FAILS(spool_read(from.get(), 60'000, &record), SPOOL_NOT_FOUND, "deleted");
  FAILS(spool_topic_delete(dir_, "b"), SPOOL_NOT_FOUND, "'b'");
}

TEST_P(ApiThreads, KeepsEveryPartOfARecord) {
  const Writer to = writer({"compression=zstd"});
  const std::string binary("a\0b", 3);
  const std::vector<spool_header> headers{{bytes("h"), {}}, {bytes("h"), bytes("")}};
  const spool_record full{bytes(""), bytes(binary), headers.data(), 2, 1234, nullptr, 0, 0};
  const spool_record tombstone{};
  OK(spool_append(to.get(), "t", SPOOL_ANY_PARTITION, &full));
  OK(spool_append(to.get(), "t", SPOOL_ANY_PARTITION, &tombstone));
  std::int32_t partition = -1;
  std::int64_t offset = -1;
  FAILS(spool_last_offset(to.get(), &partition, &offset), SPOOL_NOT_FOUND, "not been flushed");
  OK(spool_flush(to.get()));
  OK(spool_last_offset(to.get(), &partition, &offset));
  EXPECT_EQ(std::pair(partition, offset), std::pair(0, 1L));

  const Reader from = reader("t");
  const spool_record* got = nullptr;
  ASSERT_EQ(spool_read(from.get(), 0, &got), SPOOL_OK);
  ASSERT_EQ(got->header_count, 2);
  EXPECT_EQ((Texts{got->topic, text(got->key), text(got->value), text(got->headers[0].name),
                   text(got->headers[0].value), text(got->headers[1].value)}),
            (Texts{"t", "", binary, "h", "NULL", ""}));
  EXPECT_EQ(got->timestamp, 1234);
  ASSERT_EQ(spool_read(from.get(), 0, &got), SPOOL_OK);
  EXPECT_EQ(text(got->key) + text(got->value), "NULLNULL");
  EXPECT_EQ(got->offset, 1);
  EXPECT_GT(got->timestamp, 1'700'000'000'000);
  EXPECT_EQ(spool_read(from.get(), 1, &got), SPOOL_END);
  EXPECT_EQ(got, nullptr);
}

TEST_P(ApiThreads, RejectsBadCallsAndStaysUsable) {
  spool_dir* other = nullptr;
  spool_writer* no_writer = nullptr;
  spool_reader* no_reader = nullptr;
  FAILS(spool_open((temp_ / "none").c_str(), SPOOL_READ_WRITE, &other), SPOOL_NOT_FOUND, "none");
  FAILS(spool_open(nullptr, SPOOL_CREATE, &other), SPOOL_MISUSE, "spool_open");
  FAILS(spool_open(root_.c_str(), 9, &other), SPOOL_MISUSE, "mode 9");
  OK(spool_open(root_.c_str(), SPOOL_READ_ONLY, &other));
  FAILS(spool_writer_open(other, nullptr, &no_writer), SPOOL_MISUSE, "SPOOL_READ_ONLY");
  spool_close(other);
  FAILS(spool_writer_open(dir_, List{"fsnyc=never"}, &no_writer), SPOOL_MISUSE, "mean 'fsync'");
  FAILS(spool_writer_open(dir_, List{"fsync=no"}, &no_writer), SPOOL_MISUSE, "batch, never");
  FAILS(spool_reader_open(dir_, "t", 0, nullptr, &no_reader), SPOOL_NOT_FOUND, "'t'");

  OK(spool_topic_create(dir_, "t", 1, List{"max.message.bytes=1000"}));
  OK(spool_topic_create(dir_, "keyed", 1, List{"cleanup.policy=compact"}));
  FAILS(spool_reader_open(dir_, "t", 0, List{"group="}, &no_reader), SPOOL_MISUSE, "group id");
  const Writer to = writer({"create=false"});
  FAILS(append(to, "missing", "x"), SPOOL_NOT_FOUND, "missing");
  FAILS(append(to, "t", "x", 1), SPOOL_NOT_FOUND, "no partition 1");
  FAILS(append(to, "t", std::string(2000, 'x')), SPOOL_BAD_RECORD, "max.message.bytes");
  FAILS(append(to, "keyed", "x"), SPOOL_BAD_RECORD, "no key");
  spool_record record{};
  record.key = record.value = {"", SIZE_MAX};
  FAILS(spool_append(to.get(), "keyed", 0, &record), SPOOL_BAD_RECORD, "250 MiB");
  record.value = {nullptr, 1};
  FAILS(spool_append(to.get(), "keyed", 0, &record), SPOOL_MISUSE, "NULL");
  FAILS(spool_txn_commit(to.get(), nullptr), SPOOL_MISUSE, "transactional=true");
  OK(append(to, "t", "good"));
  OK(spool_flush(to.get()));
  const Reader from = reader("t");
  FAILS(spool_commit(from.get()), SPOOL_MISUSE, "group=NAME");
  EXPECT_EQ(take(from), Texts{"good"});
}

TEST_P(ApiThreads, ReportsAFailureToStoreUntilClosed) {
  Writer to = writer();
  OK(append(to, "t", "a"));
  OK(spool_flush(to.get()));
  OK(spool_topic_delete(dir_, "t"));
  OK(append(to, "t", "b"));
  EXPECT_EQ(spool_flush(to.get()), SPOOL_NOT_FOUND);
  EXPECT_EQ(append(to, "t", "c"), SPOOL_NOT_FOUND);
  EXPECT_EQ(spool_writer_close(to.release()), SPOOL_NOT_FOUND);
}

TEST_P(ApiThreads, SeeksByOffsetAndTime) {
  for (const Writer to = writer(); const int n : {1, 2, 3})
    OK(append(to, "t", std::to_string(n), 0, n * 1000));
  const Reader from = reader("t", {"reset=latest"});
  EXPECT_EQ(take(from), Texts{});
  OK(spool_seek(from.get(), 0, 1));
  EXPECT_EQ(take(from, 1), Texts{"2"});
  FAILS(spool_seek(from.get(), 0, 4), SPOOL_NOT_FOUND, "ends at 3");
  FAILS(spool_seek(from.get(), 1, 0), SPOOL_NOT_FOUND, "no partition 1");
  EXPECT_EQ(take(from), Texts{"3"});
  OK(spool_seek_time(from.get(), SPOOL_ALL_PARTITIONS, 1001));
  EXPECT_EQ(take(from), (Texts{"2", "3"}));
  OK(spool_seek(from.get(), 0, SPOOL_OFFSET_START));
  EXPECT_EQ(take(from, 1), Texts{"1"});
  OK(spool_seek(from.get(), 0, SPOOL_OFFSET_END));
  produce("t", {"4"});
  EXPECT_EQ(take(from), Texts{"4"});
}

TEST_P(ApiThreads, DescriptorTellsOfRecordsInNewPartitionsToo) {
  produce("t", {"old"});
  const Reader from = reader("t");
  pollfd fd{spool_reader_fd(from.get()), POLLIN, 0};
  const auto follow = [&] {
    Texts got;
    while (got.empty() && ::poll(&fd, 1, 60'000) == 1)
      got = take(from);
    return got;
  };
  EXPECT_EQ(follow(), Texts{"old"});
  until([&] { return take(from).empty() && ::poll(&fd, 1, 0) == 0; });
  produce("t", {"new"});
  EXPECT_EQ(follow(), Texts{"new"});
  OK(spool_topic_alter(dir_, "t", 2, nullptr));
  produce("t", {"other"}, 1);
  EXPECT_EQ(follow(), Texts{"other"});
}

TEST_P(ApiThreads, ThreadsShareADirectoryAndManyPartitions) {
  constexpr int kPartitions = 40;
  OK(spool_topic_create(dir_, "t", kPartitions, nullptr));
  std::vector<std::thread> threads;
  for (int id = 0; id < 3; ++id)
    threads.emplace_back([&, id] {
      const Writer to = writer({"fsync=never"});
      for (int n = 0; n < 2000; ++n) {
        OK(append(to, "t", fmt::format("{} {}", id, n), n % kPartitions));
        if (n % 500 != 0) continue;
        OK(spool_flush(to.get()));
      }
    });
  const Texts all = take(reader("t"), 6000);
  for (std::thread& thread : threads)
    thread.join();
  std::map<std::pair<int, int>, int> seen;  // by writer and partition
  for (const std::string& value : all) {
    const int n = std::stoi(value.substr(2));
    ASSERT_EQ(n / kPartitions, (seen[{value[0], n % kPartitions}]++)) << value;
  }
}

TEST_P(ApiThreads, ThreadsShareAWriter) {
  constexpr int kThreads = 4;
  constexpr int kRecords = 300;
  for (const std::string_view setting : {"create=true", "linger=1ms", "transactional=true"}) {
    SCOPED_TRACE(setting);
    const std::string topic(setting.substr(0, setting.find('=')));
    const Writer to = writer({"fsync=never", std::string(setting).c_str()});
    const bool transactional = topic == "transactional";
    const auto store = [&] {
      return transactional ? spool_txn_commit(to.get(), nullptr) : spool_flush(to.get());
    };
    std::vector<std::jthread> threads;
    for (int id = 0; id < kThreads; ++id)
      threads.emplace_back([&, id] {
        for (int n = 0; n < kRecords; ++n) {
          OK(append(to, topic.c_str(), fmt::format("{} {}", id, n)));
          if (n % 20 != 0) continue;
          OK(store());
        }
      });
    threads.clear();
    // This thread has appended nothing, so its calls cover the last records of the others.
    OK(store());
    if (!transactional) {
      std::int32_t partition = -1;
      std::int64_t offset = -1;
      OK(spool_last_offset(to.get(), &partition, &offset));
      EXPECT_EQ(offset, kThreads * kRecords - 1);
    }
    const Reader from = reader(topic.c_str());
    std::map<char, int> seen;  // by thread
    for (const std::string& value : take(from, std::size_t{kThreads} * kRecords))
      ASSERT_EQ(std::stoi(value.substr(2)), seen[value[0]]++) << value;
    EXPECT_EQ(take(from), Texts{});
  }
}

TEST_P(ApiThreads, RefusesACallOnAReaderDuringAnother) {
  OK(spool_topic_create(dir_, "t", 1, nullptr));
  const Reader from = reader("t");
  const Writer to = writer({"transactional=true"});
  OK(append(to, "t", "a"));
  const std::jthread waiting([&] {
    const spool_record* record = nullptr;
    // The calls below may refuse this one, too.
    until([&] { return spool_read(from.get(), -1, &record) == SPOOL_OK; });
    EXPECT_EQ(text(record->value), "a");
  });
  until([&] { return spool_reader_fd(from.get()) == SPOOL_MISUSE; });
  const spool_record* record = nullptr;
  FAILS(spool_read(from.get(), 0, &record), SPOOL_MISUSE, "another thread");
  FAILS(spool_txn_abort(to.get(), from.get()), SPOOL_MISUSE, "another thread");
  OK(spool_txn_commit(to.get(), nullptr));
}

TEST_P(ApiThreads, GroupResumesAtItsCommit) {
  produce("t", {"a", "b", "c"});
  for (const int partition : {SPOOL_ALL_PARTITIONS, 0}) {
    const Reader from = reader("t", {"group=g"}, partition);
    EXPECT_EQ(take(from, 1), Texts{partition == 0 ? "b" : "a"});
    OK(spool_commit(from.get()));
    EXPECT_EQ(take(from, 1).size(), 1);
  }
  EXPECT_EQ(committed("t"), 2);
  const Reader from = reader("t", {"group=g"});
  OK(spool_seek(from.get(), 0, 0));
  EXPECT_EQ(take(from, 3), (Texts{"a", "b", "c"}));
}

TEST_P(ApiThreads, GroupThatStartsAtTheEndSkipsNothingLater) {
  produce("t", {"old"});
  const List settings{"group=g", "reset=latest"};
  EXPECT_EQ(take(reader("t", settings)), Texts{});
  produce("t", {"new"});
  EXPECT_EQ(take(reader("t", settings), 1), Texts{"new"});
}

TEST_P(ApiThreads, OldSeekDoesNotRewindTheGroup) {
  produce("t", {"a"});
  Reader active = reader("t", {"group=g"});
  EXPECT_EQ(take(active, 1), Texts{"a"});
  produce("t", {"b"});
  const Reader standby = reader("t", {"group=g"});
  OK(spool_seek(standby.get(), 0, SPOOL_OFFSET_END));
  produce("t", {"c", "d"});
  OK(spool_seek(active.get(), 0, 3));
  OK(spool_commit(active.get()));
  active.reset();
  EXPECT_EQ(committed("t"), 3);
  EXPECT_EQ(take(standby, 1), Texts{"d"});
}

TEST_P(ApiThreads, DamageInOnePartitionDoesNotStopTheOthers) {
  if (GetParam()) stop_broker();
  OK(spool_topic_create(dir_, "t", 2, nullptr));
  produce("t", {"damaged"}, 0);
  produce("t", {"later"}, 0);
  produce("t", {"whole"}, 1);
  const std::string segment = root_ + "/t-0/00000000000000000000.log";
  std::string content = slurp(segment);
  spew(segment, content.replace(content.find("damaged"), 1, "D"));
  const Reader from = reader("t");
  const spool_record* record = nullptr;
  FAILS(spool_read(from.get(), 0, &record), SPOOL_DAMAGED, "t-0");
  EXPECT_EQ(take(from, 1), Texts{"whole"});
  FAILS(spool_read(from.get(), 0, &record), SPOOL_DAMAGED, "t-0");
}

TEST_P(ApiThreads, MembersThatCommitOnAgainSeeEachRecordOnce) {
  OK(spool_topic_create(dir_, "t", 2, nullptr));
  produce("t", {"a0", "a1", "a2"}, 0);
  produce("t", {"b0", "b1", "b2"}, 1);
  const Reader first = reader("t", {"group=g"});
  Texts all = take(first, 4);
  const Reader second = reader("t", {"group=g"});
  std::set<spool_reader*> served;
  const auto step = [&](spool_reader* member) {
    const spool_record* record = nullptr;
    const int result = spool_read(member, 0, &record);
    if (result == SPOOL_OK) {
      all.push_back(text(record->value));
      served.insert(member);
    } else if (result != SPOOL_END) {
      EXPECT_EQ(result, SPOOL_AGAIN) << spool_errmsg();
      OK(spool_commit(member));
    }
    return result == SPOOL_END;
  };
  const auto settled = [&] { return step(first.get()) + step(second.get()) == 2; };
  std::size_t produced = 6;
  until([&] {
    until(settled);
    for (const int partition : {0, 1})
      produce("t", {std::to_string(produced++)}, partition);
    served.clear();
    until([&] { return settled() && all.size() >= produced; });
    return served.size() == 2;
  });
  EXPECT_EQ(all.size(), produced);
  EXPECT_EQ(std::set(all.begin(), all.end()).size(), produced);
}

TEST_P(ApiThreads, TransactionStoresRecordsAndOffsetsTogether) {
  produce("in", {"a", "b"});
  const Reader from = reader("in", {"group=g"});
  Writer to = writer({"transactional=true"});
  const auto process = [&](const std::string& expected) {
    EXPECT_EQ(take(from, 1), Texts{expected});
    OK(append(to, "x", expected));
    OK(append(to, "y", expected));
  };
  process("a");
  FAILS(spool_flush(to.get()), SPOOL_MISUSE, "spool_txn_commit");
  OK(spool_seek(from.get(), 0, 1));
  process("b");
  OK(spool_seek(from.get(), 0, SPOOL_OFFSET_END));
  OK(spool_txn_abort(to.get(), from.get()));
  EXPECT_EQ(committed("in"), -1);
  process("a");
  OK(spool_txn_commit(to.get(), from.get()));
  process("b");
  to.reset();
  EXPECT_EQ(committed("in"), 1);
  to = writer({"transactional=true"});
  OK(spool_txn_commit(to.get(), nullptr));
  OK(append(to, "x", "alone"));
  OK(spool_txn_commit(to.get(), nullptr));
  to.reset();
  EXPECT_EQ(take(reader("x")), (Texts{"a", "alone"}));
  EXPECT_EQ(take(reader("y")), Texts{"a"});
}

TEST_P(ApiThreads, OnlyReadUncommittedSeesAbortedAndOpenTransactions) {
  const auto golden = std::filesystem::path(SPOOL_PROGRAM).parent_path() / "golden/data";
  spool_close(dir_);
  OK(spool_open(golden.c_str(), SPOOL_READ_ONLY, &dir_));
  for (const char* topic : {"transactions", "hanging"}) {
    const Texts committed = take(reader(topic, {"isolation=read_committed"}, 0));
    const Texts all = take(reader(topic, {"isolation=read_uncommitted"}, 0));
    EXPECT_EQ(take(reader(topic, {}, 0)), committed);
    EXPECT_LT(committed.size(), all.size());
    EXPECT_THAT(committed, testing::IsSubsetOf(all));
  }
}

TEST_P(ApiThreads, RebalanceAbortsATransactionThatMissedItsChance) {
  OK(spool_topic_create(dir_, "in", 2, nullptr));
  produce("in", {"a"}, 0);
  produce("in", {"b"}, 1);
  const Reader first = reader("in", {"group=g"});
  const Writer to = writer({"transactional=true"});
  for (const std::string& value : take(first, 2))
    OK(append(to, "out", value));
  const Reader second = reader("in", {"group=g"});
  until([&] {
    const spool_record* record = nullptr;
    EXPECT_GE(spool_read(first.get(), 0, &record), 0);
    return spool_read(second.get(), 0, &record) == SPOOL_OK;
  });
  EXPECT_EQ(spool_txn_commit(to.get(), first.get()), SPOOL_AGAIN);
  EXPECT_EQ(take(reader("out")), Texts{});
  EXPECT_EQ(take(first, 1).size(), 1);
  EXPECT_EQ(std::pair(committed("in", 0), committed("in", 1)), std::pair(-1L, -1L));
}

TEST_P(ApiThreads, HandlesOutliveTheStartOrStopOfABroker) {
  const Writer to = writer();
  OK(append(to, "t", "before"));
  OK(spool_flush(to.get()));
  const Reader from = reader("t", {"group=g"});
  EXPECT_EQ(take(from, 1), Texts{"before"});
  OK(spool_commit(from.get()));
  GetParam() ? stop_broker() : start_broker();
  OK(append(to, "t", "after"));
  OK(spool_flush(to.get()));
  until([&] {
    EXPECT_EQ(take(from, 1), Texts{"after"});
    const int result = spool_commit(from.get());
    EXPECT_GE(result, 0) << spool_errmsg();
    return result <= 0;
  });
  EXPECT_EQ(committed("t"), 2);
}

TEST_P(ApiThreads, CompactsWithoutAChildProcess) {
  if (GetParam()) stop_broker();
  OK(spool_topic_create(dir_, "t", 1, List{"cleanup.policy=compact", "segment.bytes=1048576"}));
  const std::string value(100'000, 'v');
  spool_record record{};
  record.key = bytes("k");
  record.value = bytes(value);
  Writer to = writer();
  for (int n = 0; n < 40; ++n)
    OK(spool_append(to.get(), "t", 0, &record));
  spool_close(dir_);
  to.reset();
  EXPECT_EQ(::waitpid(-1, nullptr, WNOHANG), -1);
  OK(spool_open(root_.c_str(), SPOOL_READ_ONLY, &dir_));
  EXPECT_LT(take(reader("t")).size(), 25);
}

TEST_P(ApiThreads, LeavesSignalsToTheProgram) {
  const auto tasks = [] {
    using Entries = std::filesystem::directory_iterator;
    return std::set<std::filesystem::path>(Entries("/proc/self/task"), Entries());
  };
  std::thread([] {}).join();  // a sanitizer starts its own thread with the first one
  const auto before = tasks();
  const Writer to = writer();
  for (int n = 0; n < 20; ++n)
    OK(append(to, "t", std::string(100'000, 'v')));
  OK(spool_flush(to.get()));
  const Reader from = reader("t", {"group=g"});
  EXPECT_EQ(take(from, 20).size(), 20);
  int started = 0;
  for (const auto& task : tasks()) {
    if (before.contains(task)) continue;
    const std::string status = slurp(task / "status");
    const auto blocked = std::stoull(status.substr(status.find("SigBlk:") + 7), nullptr, 16);
    EXPECT_NE(blocked & (1U << (SIGTERM - 1)), 0) << status;
    ++started;
  }
  EXPECT_GE(started, 3);
  for (const int number : {SIGINT, SIGTERM, SIGALRM, SIGCHLD}) {
    struct sigaction action{};
    ::sigaction(number, nullptr, &action);
    EXPECT_TRUE(action.sa_handler == SIG_DFL || action.sa_handler == SIG_IGN) << number;
  }
}

/// While it exists no thread can start, because no stack of the default size can be mapped.
struct NoThreads {
  NoThreads() {
    ::pthread_getattr_default_np(&usual);
    pthread_attr_t huge;
    ::pthread_attr_init(&huge);
    ::pthread_attr_setstacksize(&huge, std::size_t{1} << 60);
    ::pthread_setattr_default_np(&huge);
  }
  ~NoThreads() {
    ::pthread_setattr_default_np(&usual);
    ::pthread_attr_destroy(&usual);
  }
  pthread_attr_t usual{};
};

TEST_P(ApiThreads, WorksOrFailsWhenNoThreadCanStart) {
  OK(spool_topic_create(dir_, "t", 32, List{"cleanup.policy=compact", "segment.bytes=1048576"}));
  const Writer to = writer();
  const NoThreads from_now_on;
  spool_writer* second = nullptr;
  FAILS(spool_writer_open(dir_, nullptr, &second), SPOOL_ERROR, "cannot start a thread");
  const std::string value(100'000, 'v');
  for (int n = 0; n < 72; ++n) {
    const std::string key = std::to_string(n);
    spool_record record{};
    record.key = bytes(key);
    record.value = bytes(value);
    OK(spool_append(to.get(), "t", n < 32 ? n : 0, &record));
  }
  OK(spool_flush(to.get()));
  EXPECT_EQ(take(reader("t", {}, 0)).size(), 41);
  const Reader member = reader("t", {"group=g"});
  const spool_record* record = nullptr;
  EXPECT_EQ(spool_read(member.get(), 60'000, &record), GetParam() ? SPOOL_ERROR : SPOOL_OK);
}

TEST_P(ApiThreads, ReportsTheLimitOnOpenFiles) {
  produce("t", {"a"});
  const auto copy_one = [&](const std::string& group) {
    spool_writer* to = nullptr;
    spool_reader* from = nullptr;
    const spool_record* record = nullptr;
    int result = spool_writer_open(dir_, nullptr, &to);
    if (result == SPOOL_OK) result = spool_reader_open(dir_, "t", -1, List{group.c_str()}, &from);
    if (result == SPOOL_OK) result = std::min(spool_reader_fd(from), SPOOL_OK);
    if (result == SPOOL_OK) result = spool_read(from, 30'000, &record);
    if (result == SPOOL_OK) result = spool_append(to, "copy", 0, record);
    if (result == SPOOL_OK) result = spool_flush(to);
    if (result == SPOOL_OK) result = spool_commit(from);
    EXPECT_LE(result, SPOOL_OK) << "it waited instead of failing";
    std::string error = result == SPOOL_OK ? "" : spool_errmsg();
    spool_reader_close(from);
    spool_writer_close(to);
    return error;
  };
  EXPECT_EQ(copy_one("group=first"), "");
  rlimit usual{};
  ::getrlimit(RLIMIT_NOFILE, &usual);
  std::string error = "none yet";
  for (rlimit low{3, usual.rlim_max}; !error.empty() && low.rlim_cur < 100; ++low.rlim_cur) {
    ::setrlimit(RLIMIT_NOFILE, &low);
    error = copy_one("group=g" + std::to_string(low.rlim_cur));
    ::setrlimit(RLIMIT_NOFILE, &usual);
    EXPECT_THAT(error, testing::AnyOf("", HasSubstr("open files"))) << low.rlim_cur;
  }
  EXPECT_EQ(error, "");
}

TEST_P(ApiThreads, TellsOfRecordsThatWereDeletedBeforeTheyWereRead) {
  if (GetParam()) stop_broker();
  OK(spool_topic_create(dir_, "t", 1, List{"retention.bytes=1", "segment.bytes=1048576"}));
  produce("t", {"a"});
  Reader from = reader("t", {"group=g"});
  EXPECT_EQ(take(from, 1), Texts{"a"});
  OK(spool_commit(from.get()));
  from.reset();
  produce("t", Texts(8, std::string(400'000, 'v')));
  std::string notices;
  OK(spool_on_notice(
      dir_, [](void* to, const char* message) { *static_cast<std::string*>(to) += message; },
      &notices));
  from = reader("t", {"group=g"});
  FAILS(first_read(from), SPOOL_ERROR, "t-0: offsets 1 to ");
  EXPECT_LT(take(from).size(), 8);
  from.reset();
  OK(spool_on_notice(dir_, nullptr, nullptr));
  EXPECT_THAT(notices, HasSubstr("t-0: offsets 1 to "));
}

TEST_P(ApiThreads, LatestCommitsItsStartWhenTheGroupIsBeyondTheLogEnd) {
  namespace fs = std::filesystem;
  if (GetParam()) stop_broker();
  produce("t", {"a"});
  fs::copy(root_ + "/t-0", temp_ / "backup");
  produce("t", {"b", "c", "d", "e"});
  Reader from = reader("t", {"group=g"});
  EXPECT_EQ(take(from).size(), 5);
  OK(spool_commit(from.get()));
  from.reset();
  fs::remove_all(root_ + "/t-0");
  fs::rename(temp_ / "backup", root_ + "/t-0");
  if (GetParam()) start_broker();
  EXPECT_EQ(take(reader("t", {"group=g", "reset=latest"})), Texts{});
  EXPECT_EQ(committed("t"), 1);
  produce("t", {"x", "y"});
  EXPECT_EQ(take(reader("t", {"group=g", "reset=latest"})), (Texts{"x", "y"}));
}

TEST_P(ApiThreads, WritersShareTheLimitOfOpenFiles) {
  OK(spool_topic_create(dir_, "t", 24, nullptr));
  rlimit usual{};
  ::getrlimit(RLIMIT_NOFILE, &usual);
  const rlimit low{256, usual.rlim_max};
  ::setrlimit(RLIMIT_NOFILE, &low);
  std::vector<Writer> writers;
  for (int i = 0; i < 6; ++i)
    writers.push_back(writer({i % 2 == 0 ? "transactional=false" : "transactional=true"}));
  for (std::size_t turn = 0; turn < 12; ++turn) {
    const Writer& to = writers[turn % writers.size()];
    for (int partition = 0; partition < 24; ++partition)
      OK(append(to, "t", "v", partition));
    OK(turn % 2 == 0 ? spool_flush(to.get()) : spool_txn_commit(to.get(), nullptr));
  }
  writers.clear();
  ::setrlimit(RLIMIT_NOFILE, &usual);
  EXPECT_EQ(take(reader("t")).size(), 12 * 24);
}

TEST_P(ApiThreads, AForkedChildHasNeitherHandlesNorLocks) {
  produce("t", {"a", "b"});
  Writer to = writer();
  Reader from = reader("t", {"group=g"});
  EXPECT_EQ(take(from, 1), Texts{"a"});
  std::array<int, 2> told{};
  ASSERT_EQ(::pipe(told.data()), 0);
  const pid_t child = ::fork();
  if (child == 0) {
    const spool_record* record = nullptr;
    int count = 0;
    char good = append(to, "t", "child") == SPOOL_MISUSE && spool_flush(to.get()) == SPOOL_MISUSE &&
                spool_read(from.get(), 0, &record) == SPOOL_MISUSE &&
                spool_topic_partitions(dir_, "t", &count) == SPOOL_MISUSE &&
                std::string_view(spool_errmsg()).find("fork()") != std::string_view::npos &&
                spool_writer_close(to.release()) == SPOOL_MISUSE;
    spool_reader_close(from.release());
    spool_close(dir_);
    for (const auto& fd : std::filesystem::directory_iterator("/proc/self/fd")) {
      std::error_code ignored;
      if (std::filesystem::read_symlink(fd, ignored).string().starts_with(root_)) good = 0;
    }
    ::_exit(::write(told[1], &good, 1) == 1 ? 0 : 1);
  }
  char good = 0;
  ::close(told[1]);
  EXPECT_EQ(::read(told[0], &good, 1), 1);
  ::close(told[0]);
  ::waitpid(child, nullptr, 0);
  EXPECT_EQ(good, 1);
  OK(spool_commit(from.get()));
  OK(append(to, "t", "c"));
  OK(spool_flush(to.get()));
  EXPECT_EQ(take(from, 2), (Texts{"b", "c"}));
}

TEST_P(ApiThreads, RefusedMemoryIsAnError) {
  if (std::getenv("ASAN_OPTIONS") != nullptr || std::getenv("TSAN_OPTIONS") != nullptr)
    GTEST_SKIP() << "a sanitizer reserves more memory than any limit";
  // More than the 64 MiB that glibc reserves for a thread's heap, which no limit takes back.
  const std::string value(std::size_t{66} << 20, 'v');
  OK(spool_topic_create(dir_, "t", 1, List{"max.message.bytes=99000000"}));
  rlimit usual{};
  ::getrlimit(RLIMIT_AS, &usual);
  std::size_t stored = 0;
  int refused = 0;
  // The limit falls in turn on the caller's copy, on compression and on reading.
  for (rlim_t spare = 0; stored < 2; spare += 10 << 20) {
    Writer to = writer({"compression=lz4"});
    const Reader from = reader("t");
    rlim_t pages = 0;
    std::ifstream("/proc/self/statm") >> pages;
    const rlimit low{pages * static_cast<rlim_t>(::getpagesize()) + spare, usual.rlim_max};
    ::setrlimit(RLIMIT_AS, &low);
    int result = append(to, "t", value);
    if (result == SPOOL_OK) result = spool_flush(to.get());
    const spool_record* record = nullptr;
    const int read = spool_read(from.get(), 0, &record);
    ::setrlimit(RLIMIT_AS, &usual);
    EXPECT_THAT(read, testing::AnyOf(SPOOL_OK, SPOOL_END, SPOOL_ERROR));
    EXPECT_THAT(result, testing::AnyOf(SPOOL_OK, SPOOL_ERROR));
    EXPECT_EQ(spool_writer_close(to.release()), result);
    stored += result == SPOOL_OK;
    refused += result == SPOOL_ERROR;
  }
  EXPECT_GT(refused, 1);
  EXPECT_EQ(take(reader("t")).size(), stored);
}

}  // namespace
}  // namespace spool::test
