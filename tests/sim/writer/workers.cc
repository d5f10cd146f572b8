#include "workers.h"

#include "directory_topic.h"
#include "worker.h"

namespace spool::sim {
namespace {

constexpr int kBatchBytesMax = 1000;  ///< of the target of a plain replay
const std::string kResult = "result of ";

std::optional<std::string> answer_line(const std::string& line) {
  if (line.ends_with('!')) return std::nullopt;
  return kResult + line;
}

std::optional<std::string> answer_json(std::string line) {
  constexpr std::string_view kValue = R"("value":")";
  if (line.find('!') != std::string::npos) return std::nullopt;
  return line.insert(line.find(kValue) + kValue.size(), kResult);
}

class Queue {
 public:
  explicit Queue(World& world) : world_(world) {
    if (mode_ == Mode::kCopy) out_.limit_batches(kBatchBytesMax);
    if (mode_ == Mode::kStream) return;
    habits_ = habits_.fit_for(false, false);
    habits_.piped = true;
    habits_.slowest_ms = std::min(habits_.slowest_ms, 200);
  }

  std::string run() {
    const bool misleads = habits_.greets && !habits_.tagged;
    for (int kills = world_.pick(0, 3);; --kills) {
      grow();
      const World::Exit exit =
          world_.run({kills > 0 ? world_.pick(1, 300) : 0, 0}, [this] { return consume(); });
      was_killed_ = was_killed_ || exit.killed;
      judge(!exit.killed && !misleads);
      if (exit.killed) continue;
      if (exit.status != status::kOk &&
          !(misleads && exit.said.find("more lines") != std::string::npos))
        throw Broken{fmt::format("status {}: {}", exit.status, exit.said)};
      if (kills <= 0) return misleads ? "stopped for its greeting" : "exactly once";
    }
  }
  [[nodiscard]] std::string job() const {
    const std::string command = replays_ ? "replay" : "consume";
    if (mode_ == Mode::kStream) return command + (habits_.tagged ? " --tagged" : " --stream");
    return mode_ == Mode::kPipe ? command + " --pipe" : command;
  }

 private:
  enum class Mode : std::uint8_t { kStream, kPipe, kCopy };

  [[nodiscard]] std::string bad_value(const std::string& key) {
    if (mode_ == Mode::kStream && world_.chance(50)) return "a\nb";
    std::string out = key + "!";
    while (mode_ == Mode::kCopy && out.size() < 2 * kBatchBytesMax)
      out += world_.pick('0', 'z');  // so that compression does not make it fit
    return out;
  }

  void grow() {
    for (int batches = world_.pick(1, 3); batches > 0; --batches) {
      const int partition = world_.pick(0, partitions_ - 1);
      std::vector<Record> batch;
      for (int i = world_.pick(1, 40); i > 0; --i) {
        const std::string key = fmt::format("{}.{:04}", partition, values_.size());
        const bool bad = world_.chance(bad_percent_);
        batch.push_back({key, values_[key] = bad ? bad_value(key) : key});
      }
      in_.append(partition, make_batch(batch, world_.now(), 0));
    }
  }

  int consume() {
    std::vector<std::string> words = habits_.options(true);
    if (mode_ == Mode::kCopy) words = {"--dead-letter", kDeadTopic};
    for (const std::string& word : {std::string("-d"), kSourceDir, kSourceTopic})
      words.push_back(word);
    if (mode_ == Mode::kStream) words.emplace_back("--stream");
    if (mode_ == Mode::kPipe) words.insert(words.end(), {"-J", "--batch", "16"});
    if (mode_ != Mode::kCopy) words.insert(words.end(), {"-j", std::to_string(jobs_)});
    if (replays_) {
      words.insert(words.end(),
                   {"--to-topic", kTargetTopic, "--resume", kStateFile, "--speed", "max"});
    } else {
      words.insert(words.end(), {"-g", "g", "--to", kTargetTopic});
    }
    if (limits_failures_ && mode_ != Mode::kCopy)
      words.insert(words.end(), {"--max-failures", "50"});
    return run_spool(world_, replays_ ? "replay" : "consume", words, [this](EngineContext& engine) {
      engine.make_process = [this] {
        return make_worker(world_, habits_, [this](const JobVariables& /*variables*/) {
          return mode_ == Mode::kPipe ? Logic{answer_json} : Logic{answer_line};
        });
      };
    });
  }

  void judge(bool complete) {
    std::set<std::string> seen;
    std::map<char, std::string> last;
    for (const Record& r : out_.history(0)) {
      if (r.value != (mode_ == Mode::kCopy ? r.key : kResult + r.key))
        throw Broken{fmt::format("'{}' is stored under the key {}", r.value, r.key)};
      if (std::exchange(last[r.key.front()], r.key) >= r.key)
        throw Broken{r.key + " is repeated or out of order"};
      seen.insert(r.key);
    }
    // Those of replay stay at the source, and so are not in the results' commit.
    const bool may_repeat = replays_ && was_killed_;
    for (const Record& r : dead_.history(0))
      if (r.value != values_.at(r.key) || r.value == r.key ||
          (!seen.insert(r.key).second && !may_repeat))
        throw Broken{r.key + " is a wrong or repeated dead letter"};
    for (const auto& [key, value] : values_)
      if (complete && !seen.contains(key)) throw Broken{key + " is lost"};
  }

  World& world_;
  const Mode mode_ = world_.chance(70)   ? Mode::kStream
                     : world_.chance(60) ? Mode::kPipe
                                         : Mode::kCopy;
  Habits habits_ = Habits::draw(world_);
  const int partitions_ = world_.pick(1, 3);
  const int jobs_ = world_.chance(70) ? 1 : 3;
  const int bad_percent_ = world_.chance(50) ? 0 : 8;
  const bool limits_failures_ = world_.chance(50);
  const bool replays_ = mode_ == Mode::kCopy || world_.chance(35);
  bool was_killed_ = false;
  DirectoryTopic in_{world_, kSourceDir, kSourceTopic, partitions_, false};
  DirectoryTopic out_{world_, kSourceDir, kTargetTopic, 1, false};
  DirectoryTopic dead_{world_, kSourceDir, kDeadTopic, 1, false};
  std::map<std::string, std::string> values_;  ///< by key
};

}  // namespace

Outcome run_workers(std::uint64_t seed, bool trace, const std::string& /*folder*/) {
  World world(seed, trace);
  Outcome out;
  try {
    must(world.disk.make_dir(kRoot, 0));
    Queue queue(world);
    out.job = queue.job();
    out.ending = queue.run();
  } catch (const Broken& broken) {
    out.ending = "broken";
    out.broken = fmt::format("{}: {}", out.job, broken.what);
  }
  out.digest = world.digest();
  return out;
}

}  // namespace spool::sim
