#include "workers.h"

#include <csignal>

#include <fmt/ranges.h>

#include "cli/endpoint.h"
#include "commands.h"
#include "directory_topic.h"
#include "exec/process.h"

namespace spool::sim {
namespace {

const std::string kDeadTopic = "dead";
constexpr int kBadStatus = 65;
constexpr int kOutageStatus = 75;
constexpr std::size_t kPipeBytes = 256;

struct Habits {
  bool tagged = false;
  bool reorders = false;  ///< works on all that it has read at once
  bool greets = false;
  int slowest_ms = 0;
  int buffered_lines = 0;
  int retires_after = 0;  ///< records; 0 for never
  int accident_percent = 0;
  std::int64_t outage_until_ms = 0;
};

/// Lives on the simulated clock, and catches up with it whenever it is looked at.
class Worker final : public Process {
 public:
  Worker(World& world, const Habits& habits) : world_(world), habits_(habits) {}

  Result<void> start(Output /*output*/, const JobVariables& /*variables*/) override {
    if (world_.chance(habits_.accident_percent)) accident_at_ = world_.pick(1, 30);
    if (habits_.greets) print("ready");
    world_.trace("a worker starts");
    return {};
  }
  std::size_t write(std::string_view input) override {
    live();
    if (input_.empty() && jobs_.empty()) clock_ms_ = steady_ms();
    input = input.substr(0, kPipeBytes - input_.size());
    input_ += input;
    return input.size();
  }
  void close_input() override { closed_ = true; }
  std::size_t unread() const override { return input_.size(); }
  Result<std::size_t> read(Buffer& into) override {
    const std::string piece = output_.substr(0, world_.pick<std::size_t>(1, 4 * kPipeBytes));
    into.append(as_bytes(piece));
    output_.erase(0, piece.size());
    return piece.size();
  }
  void stop(bool timed_out) override {
    if (end_) return;
    print("stopping");
    exit(timed_out ? status::kTimeout : 0);
    end_->timed_out = timed_out;
  }
  const std::optional<CommandEnd>& poll() override {
    live();
    return end_;
  }
  void prepare_wait(WaitSet& wait, bool writes, bool reads) const override {
    if (hangs_ && !end_) return;
    if (end_ || (reads && !output_.empty()) || (writes && input_.size() < kPipeBytes) ||
        (jobs_.empty() && (closed_ || input_.find('\n') != std::string::npos)))
      wait.at_most(0);
    if (!jobs_.empty()) wait.at_most(jobs_.begin()->first - steady_ms());
  }

 private:
  void print(const std::string& line) {
    buffer_ += line + '\n';
    if (std::ranges::count(buffer_, '\n') > habits_.buffered_lines)
      output_ += std::exchange(buffer_, {});
  }
  void exit(int status) {
    if (status != status::kSignal + SIGKILL) output_ += buffer_;
    end_ = CommandEnd{status};
    world_.trace("a worker exits with {} after {} records", status, done_);
  }
  void answer(const std::string& line) {
    const std::size_t tag = habits_.tagged ? line.find('\t') + 1 : 0;
    if (++done_ == accident_at_) {
      hangs_ = world_.chance(30);
      if (!hangs_) exit(world_.chance(50) ? 1 : status::kSignal + SIGKILL);
    } else if (clock_ms_ < habits_.outage_until_ms) {
      exit(kOutageStatus);
    } else if (line.ends_with('!')) {
      exit(kBadStatus);
    } else {
      print(line.substr(0, tag) + "result of " + line.substr(tag));
      if (done_ == habits_.retires_after) exit(0);
    }
  }
  void live() {
    while (!end_ && !hangs_) {
      if (const std::size_t end = input_.find('\n');
          end != std::string::npos && (habits_.reorders || jobs_.empty())) {
        jobs_.emplace(clock_ms_ + world_.pick(0, habits_.slowest_ms), input_.substr(0, end));
        input_.erase(0, end + 1);
      } else if (!jobs_.empty() && jobs_.begin()->first <= steady_ms()) {
        const auto job = jobs_.extract(jobs_.begin());
        clock_ms_ = job.key();
        answer(job.mapped());
      } else {
        if (closed_ && jobs_.empty()) exit(0);
        return;
      }
    }
  }

  World& world_;
  const Habits& habits_;
  std::int64_t clock_ms_ = steady_ms();
  std::string input_;
  std::multimap<std::int64_t, std::string> jobs_;  ///< by when they are done
  std::string buffer_;
  std::string output_;
  int done_ = 0;
  int accident_at_ = 0;
  bool closed_ = false;
  bool hangs_ = false;
  std::optional<CommandEnd> end_;
};

Habits draw_habits(World& world) {
  Habits h;
  h.tagged = world.chance(50);
  h.reorders = h.tagged && world.chance(60);
  h.greets = world.chance(25);
  h.slowest_ms = world.chance(50) ? 0 : world.chance(70) ? 20 : 3000;
  h.buffered_lines = world.chance(25) ? world.pick(1, 40) : 0;
  h.retires_after = world.chance(25) ? world.pick(1, 30) : 0;
  h.accident_percent = world.chance(40) ? 30 : 0;
  if (world.chance(20)) h.outage_until_ms = steady_ms() + 60 * kSecond;
  return h;
}

class Queue {
 public:
  explicit Queue(World& world) : world_(world) {}

  std::string run() {
    const bool misleads = habits_.greets && !habits_.tagged;
    for (int kills = world_.pick(0, 3);; --kills) {
      grow();
      const World::Exit exit =
          world_.run({kills > 0 ? world_.pick(1, 300) : 0, 0}, [this] { return consume(); });
      judge(!exit.killed && !misleads);
      if (exit.killed) continue;
      if (exit.status != status::kOk &&
          !(misleads && exit.said.find("more lines") != std::string::npos))
        throw Broken{fmt::format("status {}: {}", exit.status, exit.said)};
      if (kills <= 0) return misleads ? "stopped for its greeting" : "exactly once";
    }
  }
  [[nodiscard]] bool tagged() const { return habits_.tagged; }

 private:
  void grow() {
    for (int batches = world_.pick(1, 3); batches > 0; --batches) {
      const int partition = world_.pick(0, partitions_ - 1);
      std::vector<Record> batch;
      for (int i = world_.pick(1, 40); i > 0; --i) {
        const std::string key = fmt::format("{}.{:04}", partition, values_.size());
        const bool bad = world_.chance(bad_percent_);
        batch.push_back({key, values_[key] = !bad ? key : world_.chance(50) ? key + "!" : "a\nb"});
      }
      in_.append(partition, make_batch(batch, world_.now(), 0));
    }
  }

  int consume() {
    std::vector<std::string> words{"-d",
                                   kSourceDir,
                                   kSourceTopic,
                                   "-g",
                                   "g",
                                   "--to",
                                   kTargetTopic,
                                   "--dead-letter",
                                   kDeadTopic,
                                   "--stream",
                                   "--exec",
                                   "simulated",
                                   "--exec-timeout",
                                   "10m",
                                   "--retries",
                                   "100",
                                   "--retry-on",
                                   std::to_string(kOutageStatus),
                                   "--reject-on",
                                   std::to_string(kBadStatus),
                                   "-j",
                                   std::to_string(jobs_)};
    if (habits_.tagged) words.emplace_back("--tagged");
    if (limits_failures_) words.insert(words.end(), {"--max-failures", "50"});
    world_.trace("$ spool consume {}", fmt::join(words, " "));
    static std::map<std::vector<std::string>, Args> parsed;  // parsing is slower than most runs
    if (!parsed.contains(words))
      parsed[words] = must(parse_options(*find_command("consume"), words));
    Endpoint endpoint = must(read_endpoint("consume", parsed[words]));
    endpoint.common.fs = &world_.disk;
    endpoint.common.make_process = [this] { return std::make_unique<Worker>(world_, habits_); };
    return consume_at(endpoint, parsed[words]);
  }

  void judge(bool complete) {
    std::set<std::string> seen;
    std::map<char, std::string> last;
    for (const Record& r : out_.history(0)) {
      if (r.value != "result of " + r.key)
        throw Broken{fmt::format("'{}' is stored under the key {}", r.value, r.key)};
      if (std::exchange(last[r.key.front()], r.key) >= r.key)
        throw Broken{r.key + " is repeated or out of order"};
      seen.insert(r.key);
    }
    for (const Record& r : dead_.history(0))
      if (r.value != values_.at(r.key) || r.value == r.key || !seen.insert(r.key).second)
        throw Broken{r.key + " is a wrong or repeated dead letter"};
    for (const auto& [key, value] : values_)
      if (complete && !seen.contains(key)) throw Broken{key + " is lost"};
  }

  World& world_;
  const Habits habits_ = draw_habits(world_);
  const int partitions_ = world_.pick(1, 3);
  const int jobs_ = world_.chance(70) ? 1 : 3;
  const int bad_percent_ = world_.chance(50) ? 0 : 8;
  const bool limits_failures_ = world_.chance(50);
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
    out.job = queue.tagged() ? "a tagged worker" : "an untagged worker";
    out.ending = queue.run();
  } catch (const Broken& broken) {
    out.ending = "broken";
    out.broken = fmt::format("{}: {}", out.job, broken.what);
  }
  out.digest = world.digest();
  return out;
}

}  // namespace spool::sim
