#include "worker.h"

#include <csignal>

#include <fmt/ranges.h>

#include "cli/console.h"
#include "commands.h"
#include "endpoint/endpoint.h"

namespace spool::sim {
namespace {

constexpr int kBadStatus = 65;
constexpr int kOutageStatus = 75;
constexpr std::size_t kPipeBytes = 256;

/// Lives on the simulated clock, and catches up with it whenever it is looked at.
class Worker final : public Process {
 public:
  Worker(World& world, const Habits& habits, std::function<Logic(const JobVariables&)> logic)
      : world_(world), habits_(habits), make_logic_(std::move(logic)) {}

  Result<void> set_input_file(std::string_view input) override {
    input_ = input;
    return {};
  }
  Result<void> start(Output /*output*/, const JobVariables& variables) override {
    if (world_.chance(habits_.accident_percent)) accident_at_ = world_.pick(1, 30);
    if (habits_.greets) print("ready");
    world_.trace("a worker starts");
    logic_ = make_logic_(variables);
    return {};
  }
  std::size_t write(std::string_view input) override {
    live();
    if (input_.empty() && jobs_.empty()) clock_ms_ = steady_ms();
    input = input.substr(0, room());
    input_ += input;
    return input.size();
  }
  void close_input() override { closed_ = true; }
  std::size_t unread() const override { return input_.size(); }
  Result<std::size_t> read(Buffer& into) override {
    const std::string piece = output_.substr(read_, world_.pick<std::size_t>(1, 4 * kPipeBytes));
    into.append(as_bytes(piece));
    read_ += piece.size();
    return piece.size();
  }
  void rewind() override { read_ = 0; }
  void stop(bool timed_out) override {
    if (end_) return;
    if (!logic_.finish) print("stopping");
    exit(timed_out ? status::kTimeout : 0);
    end_->timed_out = timed_out;
  }
  const std::optional<CommandEnd>& poll() override {
    live();
    return end_;
  }
  void prepare_wait(WaitSet& wait, bool writes, bool reads) const override {
    if (hangs_ && !end_) return;
    if (end_ || (reads && read_ < output_.size()) || (writes && !closed_ && room() > 0) ||
        (jobs_.empty() && (closed_ || input_.find('\n') != std::string::npos)))
      wait.at_most(0);
    if (!jobs_.empty()) wait.at_most(jobs_.begin()->first - steady_ms());
  }

 private:
  /// The start of a line counts as read.
  [[nodiscard]] std::size_t room() const {
    if (input_.find('\n') == std::string::npos) return kPipeBytes;
    return kPipeBytes - std::min(kPipeBytes, input_.size());
  }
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
    if (habits_.piped) world_.note_progress();
    const std::size_t tag = habits_.tagged ? line.find('\t') + 1 : 0;
    if (++done_ == accident_at_) {
      hangs_ = world_.chance(30);
      if (!hangs_) exit(world_.chance(50) ? 1 : status::kSignal + SIGKILL);
    } else if (clock_ms_ < habits_.outage_until_ms) {
      exit(kOutageStatus);
    } else if (const auto result = logic_.answer(line.substr(tag))) {
      if (!logic_.finish) print(line.substr(0, tag) + *result);
      if (done_ == habits_.retires_after) exit(0);
    } else {
      exit(kBadStatus);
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
        if (closed_ && jobs_.empty()) exit(logic_.finish ? logic_.finish(output_) : 0);
        return;
      }
    }
  }

  World& world_;
  const Habits& habits_;
  const std::function<Logic(const JobVariables&)> make_logic_;
  Logic logic_;
  std::int64_t clock_ms_ = steady_ms();
  std::string input_;
  std::multimap<std::int64_t, std::string> jobs_;  ///< by when they are done
  std::string buffer_;
  std::string output_;
  std::size_t read_ = 0;
  int done_ = 0;
  int accident_at_ = 0;
  bool closed_ = false;
  bool hangs_ = false;
  std::optional<CommandEnd> end_;
};

}  // namespace

Habits Habits::draw(World& world) {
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

Habits Habits::fit_for(bool stream, bool tags) const {
  Habits h = *this;
  h.tagged = tagged && stream && tags;
  h.reorders = reorders && h.tagged;
  h.greets = greets && h.tagged;
  if (!stream) h.retires_after = 0;
  return h;
}

std::vector<std::string> Habits::options(bool dead_letters) const {
  std::vector<std::string> out{
      "--exec",    "simulated", "--exec-timeout", "10m",
      "--retries", "100",       "--retry-on",     std::to_string(kOutageStatus)};
  if (piped) {
    out[0] = "--pipe";
    // Without retries, the input is not kept first.
    if (accident_percent == 0 && outage_until_ms == 0) out.resize(4);
  }
  if (dead_letters)
    out.insert(out.end(), {"--dead-letter", kDeadTopic, "--reject-on", std::to_string(kBadStatus)});
  if (tagged) out.emplace_back("--tagged");
  return out;
}

std::unique_ptr<Process> make_worker(World& world, const Habits& habits,
                                     std::function<Logic(const JobVariables&)> logic) {
  return std::make_unique<Worker>(world, habits, std::move(logic));
}

int run_spool(World& world, const std::string& name, const std::vector<std::string>& words,
              const std::function<void(EngineContext&)>& prepare) {
  world.trace("$ spool {} -q {}", name, fmt::join(words, " "));
  static std::map<std::vector<std::string>, Args> parsed;  // parsing is slower than most runs
  if (!parsed.contains(words)) {
    // Only warnings and errors are left, so no lesser message can excuse a loss or a duplicate.
    std::vector<std::string> all{"-q"};
    all.insert(all.end(), words.begin(), words.end());
    parsed[words] = must(parse_options(*find_command(name), all));
  }
  const Args& args = parsed[words];
  configure_console(name, args);
  Endpoint endpoint = must(read_endpoint(name, args));
  endpoint.engine.fs = &world.disk;
  prepare(endpoint.engine);
  if (name == "produce") return produce_at(endpoint, args);
  return name == "replay" ? replay_at(endpoint, args) : consume_at(endpoint, args);
}

}  // namespace spool::sim
