/// After a power cut a large log is checked by several threads: what is kept, cut, said and indexed
/// is what one thread keeps, cuts, says and indexes.

#include <filesystem>
#include <map>

#include <gtest/gtest.h>

#include "log/state_file.h"
#include "runtime/crew.h"
#include "support/fault_fs.h"
#include "support/log_fixture.h"

namespace spool::test {
namespace {

using Files = std::map<std::string, std::string>;

class RecoverRangesThreads : public LogTest {
 protected:
  /// 11 MB in two segments, the first one of 7 MB.
  void fill() {
    small_segments(7'000'000);
    auto p = new_process();
    (void)p->create("t");
    auto to = p->appender("t");
    const std::string filler(990, 'x');
    for (int i = 0; i < 550; ++i)
      must(append(*to, numbered(filler, i * 20, i * 20 + 20), kStart + i));
    must(to->sync());
    must(to->close());
    PartitionState s = must(read_state(posix_fs(), folder())).value();
    s.boot_id = "00000000-1111-2222-3333-444444444444";
    s.recovery_point = Offset(0);
    must(remove_synced_end(posix_fs(), folder()));
    must(write_state(posix_fs(), folder(), s, 0600, Durability::kNone));
    saved_ = files();
  }
  Files files() {
    Files out;
    for (const auto& entry : std::filesystem::directory_iterator(folder()))
      out[entry.path().filename()] = slurp(entry.path());
    return out;
  }
  /// The folder as it was when it was saved, but for `changed`.
  void restore(const Files& changed) {
    for (const auto& entry : std::filesystem::directory_iterator(folder()))
      std::filesystem::remove(entry.path());
    for (const auto& [name, content] : saved_)
      spew(file(name), content);
    for (const auto& [name, content] : changed) {
      if (content.empty()) {
        std::filesystem::remove(file(name));
      } else {
        spew(file(name), content);
      }
    }
  }
  /// What an appender leaves and says.
  std::pair<Files, std::vector<std::string>> recover(const Files& changed, Helpers* helpers) {
    restore(changed);
    auto p = new_process();
    LogEnv env = p->store->env();
    env.helpers = helpers;
    std::int64_t told = 0;
    std::int64_t total = 0;
    env.checking = [&](const std::string& name, std::int64_t done, std::int64_t all) {
      EXPECT_EQ(name, "t-0");
      EXPECT_GE(done, told);
      EXPECT_LE(done, all);
      told = done;
      total = all;
    };
    Appender appender(env, p->place("t"));
    must(append(appender, {"new"}));
    EXPECT_EQ(told, total);
    total_ = total;
    return {files(), p->notices};
  }
  /// The same with one thread and with four; how many bytes were cut.
  std::size_t compare(const Files& changed) {
    const auto alone = recover(changed, nullptr);
    Crew crew(4);
    const auto together = recover(changed, &crew);
    EXPECT_EQ(together.second, alone.second);
    EXPECT_TRUE(together.first == alone.first);
    std::size_t cut = 0;
    for (const auto& [name, content] : alone.first)
      if (name.starts_with("spool.cut-")) cut += content.size();
    EXPECT_EQ(alone.second.size(), cut > 0 ? 1U : 0U);
    return cut;
  }
  [[nodiscard]] static std::string flipped(std::string content, std::size_t at) {
    content[at] = static_cast<char>(content[at] ^ 0x10);
    return content;
  }

  Files saved_;
  std::int64_t total_ = 0;  ///< as it was told last; 0: it was not worth telling
};

TEST_F(RecoverRangesThreads, KeepWhatOneThreadKeeps) {
  fill();
  const std::string log = "00000000000000000000.log";
  const std::string index = "00000000000000000000.index";
  const auto starts = batch_starts(file(log));
  const std::size_t size = saved_[log].size();
  ASSERT_GT(size, 6'000'000U);
  std::size_t all = 0;
  for (const auto& [name, content] : saved_)
    if (name.ends_with(".log")) all += content.size();
  ASSERT_GT(all, 11'000'000U);

  EXPECT_EQ(compare({}), 0U);
  EXPECT_EQ(total_, static_cast<std::int64_t>(all));
  // In the first range, behind it, at the very end, and in an offset, which no checksum covers.
  for (const std::size_t batch : std::vector<std::size_t>{3, 150, starts.size() - 2})
    for (const std::size_t in_batch : {std::size_t{7}, std::size_t{500}})
      EXPECT_EQ(compare({{log, flipped(saved_[log], starts[batch] + in_batch)}}),
                all - starts[batch])
          << batch << ", byte " << in_batch;
  EXPECT_EQ(compare({{log, saved_[log].substr(0, starts[200] + 10)}}), all - size + 10);

  // An index that points anywhere, and none.
  std::string wild = saved_[index];
  for (std::size_t at = 3; at < wild.size(); at += 5)
    wild = flipped(wild, at);
  EXPECT_EQ(compare({{index, wild}}), 0U);
  EXPECT_EQ(compare({{index, ""}}), 0U);
  EXPECT_EQ(compare({{index, wild}, {log, flipped(saved_[log], starts[150] + 99)}}),
            all - starts[150]);
}

}  // namespace
}  // namespace spool::test
