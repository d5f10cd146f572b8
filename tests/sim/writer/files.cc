#include "files.h"

#include <algorithm>
#include <array>
#include <set>

#include <fmt/ranges.h>

#include "cluster.h"
#include "directory_topic.h"
#include "format/values.h"
#include "io/fs.h"
#include "network.h"
#include "senders.h"
#include "worker.h"

namespace spool::sim {
namespace {

struct LoadPlan {
  enum class Kind : std::uint8_t { kLogs, kExports, kUploads, kDeliveries };
  Kind kind = Kind::kLogs;
  BadJson bad = BadJson::kNoJson;
  Plan target;
  bool moves = false;
  bool transaction = false;

  static LoadPlan draw(World& world) {
    LoadPlan out;
    out.kind = static_cast<Kind>(std::max(world.pick(-1, 3), 0));
    out.target.cluster = world.chance(25);
    out.moves = world.chance(30);
    out.transaction = out.kind == Kind::kDeliveries || (!out.drops() && world.chance(30));
    if (out.drops() && !out.target.cluster && world.chance(40)) out.bad = BadJson::kDeadLetter;
    if (out.kind == Kind::kDeliveries && world.chance(40)) out.bad = BadJson::kRejected;
    return out;
  }
  [[nodiscard]] bool drops() const { return kind >= Kind::kUploads; }
  [[nodiscard]] std::string name() const {
    constexpr std::array kNames{"logs", "exports", "uploads", "deliveries"};
    return fmt::format("{}{} into a {}", kNames.at(static_cast<std::size_t>(kind)),
                       transaction && !drops() ? " as deliveries" : "",
                       target.cluster ? "cluster" : "directory");
  }
};

class FileLoad {
 public:
  FileLoad(World& world, const LoadPlan& plan, const std::string& folder);
  /// Returns the ending.
  std::string run();

 private:
  [[nodiscard]] std::vector<std::string> words(bool follow) const;
  void step_sender();
  World::Exit run_command(bool follow, bool disturbed);
  void note_messages(const std::string& said);
  [[nodiscard]] WordCounts stored();
  void check_deliveries();
  void check_order();
  std::string judge();

  World& world_;
  const LoadPlan& plan_;
  InputFolder folder_;
  std::optional<Cluster> cluster_;
  std::optional<Network> network_;
  std::optional<DirectoryTopic> directory_;
  std::optional<DirectoryTopic> dead_letters_;
  std::vector<std::unique_ptr<Sender>> senders_;
  int calls_left_ = 0;  ///< of the senders, in this round
  int runs_ = 0;        ///< events of an earlier one are void
  bool was_killed_ = false;
  std::set<const Sender*> told_of_loss_;
  std::set<const Sender*> told_of_repeat_;
};

FileLoad::FileLoad(World& world, const LoadPlan& plan, const std::string& folder)
    : world_(world),
      plan_(plan),
      folder_(world, folder + "/in", plan.drops() || plan.transaction || world.chance(80)) {
  must(world.disk.make_dir(kRoot, 0));
  must(world.disk.sync_dir("/"));
  if (plan.target.cluster) {
    network_.emplace(world, plan.target, cluster_.emplace(world, plan.target));
  } else {
    directory_.emplace(world, kSourceDir, kTargetTopic, 1, false);
  }
  if (plan.bad == BadJson::kDeadLetter) dead_letters_.emplace(world, kSourceDir, "dead", 1, false);
  constexpr std::array kNames{"alder", "birch", "cedar"};
  for (const char* name : std::span(kNames).first(world.pick<std::size_t>(1, kNames.size())))
    senders_.push_back(plan.drops() ? make_uploads(world, folder_, name, plan.bad, plan.transaction)
                       : plan.kind == LoadPlan::Kind::kLogs ? make_log(world, folder_, name)
                                                            : make_exports(world, folder_, name));
}

std::vector<std::string> FileLoad::words(bool follow) const {
  std::vector<std::string> out{"-t", kTargetTopic, "--resume", kStateFile};
  const auto add = [&](auto... more) { (out.emplace_back(more), ...); };
  add(cluster_ ? "-b" : "-d", cluster_ ? kBrokerHost + ":1" : kSourceDir);
  if (plan_.drops())
    add("--settle", "1s", "--after",
        plan_.moves || dead_letters_ ? "move=" + folder_.path() + "/done" : "delete");
  if (plan_.transaction) add("--transaction");
  if (plan_.bad != BadJson::kNoJson) add("--input", "json");
  if (dead_letters_) add("--dead-letter", "dead");
  if (follow) add("-f");
  for (const auto& sender : senders_)
    for (const std::string& argument : sender->arguments())
      add(folder_.path() + '/' + argument);
  return out;
}

void FileLoad::step_sender() {
  if (calls_left_ == 0) return;
  --calls_left_;
  senders_[world_.pick<std::size_t>(0, senders_.size() - 1)]->step();
}

World::Exit FileLoad::run_command(bool follow, bool disturbed) {
  const auto later = [&](std::int64_t ms, const std::function<void()>& event) {
    world_.after(ms, [this, event, run = runs_] {
      if (run == runs_) event();
    });
  };
  calls_left_ = disturbed ? world_.pick(0, 40) : 0;
  if (follow) {
    const std::int64_t life_ms = world_.pick<std::int64_t>(1, 5) * kSecond;
    for (int i = calls_left_; i > 0; --i)
      later(world_.pick<std::int64_t>(0, life_ms), [this] { step_sender(); });
    later(life_ms, [this] { world_.kill(); });
  }
  const int busy_percent = world_.chance(50) ? 3 : 25;
  const std::function<void()> between_calls = [&] {
    for (int percent = busy_percent; calls_left_ > 0 && world_.chance(percent); percent = 50)
      step_sender();
  };
  const TimestampMs began = world_.now();
  const World::Fate fate{.kill_at = disturbed && world_.chance(30) ? world_.pick(1, 400) : 0};
  const World::Exit exit = world_.run(fate, [&] {
    return folder_.watch(between_calls, [&] {
      return run_spool(world_, "produce", words(follow), [&](EngineContext& engine) {
        engine.transport = network_ ? &*network_ : nullptr;
      });
    });
  });
  ++runs_;
  note_messages(exit.said);
  if (world_.tracing())
    world_.trace("the state is\n{}", read_file(world_.disk, kStateFile, 1 << 20).value_or(""));
  if (world_.chance(exit.killed ? 30 : 10)) {
    world_.cut_power();
    for (const auto& sender : senders_)
      sender->lose_power();
  }
  const bool rejected = plan_.bad == BadJson::kRejected && disturbed;
  const auto says = [&](std::string_view text) { return exit.said.find(text) != exit.said.npos; };
  // An upload is only ever withdrawn before it has settled, which is no loss. But a killed run may
  // have saved that it found the upload, and not that it was still open.
  const bool has_lost = (!plan_.drops() || was_killed_) && exit.status == status::kFailure &&
                        says("some input was lost");
  was_killed_ = was_killed_ || exit.killed;
  const bool has_finished = exit.status == status::kOk || has_lost;
  if (!exit.killed && !has_finished && !rejected)
    throw Broken{fmt::format("status {}: {}", exit.status, exit.said)};
  if (!exit.killed && exit.status == status::kOk && !plan_.drops() &&
      says("were not stored and are lost"))
    throw Broken{"status 0 after a known loss: " + exit.said};
  if (!exit.killed && has_finished && !disturbed)
    for (const auto& sender : senders_)
      sender->note_loaded(began);
  if (plan_.kind == LoadPlan::Kind::kDeliveries) check_deliveries();
  return exit;
}

void FileLoad::note_messages(const std::string& said) {
  for (const std::string_view line : split(said, '\n')) {
    const auto says = [&](std::string_view text) { return line.find(text) != std::string::npos; };
    for (const auto& sender : senders_) {
      if (!line.starts_with("spool: ") || !says('/' + sender->name())) continue;
      if (says("storing all of it as a new file")) told_of_repeat_.insert(sender.get());
      if (says("were not stored and are lost") || says("is not loaded, but may be a rotation") ||
          (says("is a copy of") && says(".log'; skipping it")))
        told_of_loss_.insert(sender.get());
    }
  }
}

WordCounts FileLoad::stored() {
  WordCounts out;
  for (const Record& record : cluster_ ? cluster_->target.history(0) : directory_->history(0))
    count_words(record.value, out);
  if (dead_letters_)
    for (const Record& record : dead_letters_->history(0))
      count_words(record.value, out);
  return out;
}

/// A commit reaches its two topics one after the other, so this does not hold with dead letters.
void FileLoad::check_deliveries() {
  if (dead_letters_) return;
  const WordCounts have = stored();
  for (const auto& [word, times] : have)
    if (word.starts_with("<first ") && !have.contains("<last" + word.substr(word.find(' '))))
      throw Broken{"only a part of a delivery is stored, with " + word};
}

/// The words with a log's name are numbered as they are written.
void FileLoad::check_order() {
  for (const auto& sender : senders_) {
    const std::string prefix = '<' + sender->name() + ' ';
    int last = 0;
    for (const Record& record : cluster_ ? cluster_->target.history(0) : directory_->history(0)) {
      if (!record.value.starts_with(prefix)) continue;
      const int number = std::stoi(record.value.substr(prefix.size()));
      if (number < last)
        throw Broken{fmt::format("{} is stored after number {}", record.value, last)};
      last = number;
    }
  }
}

std::string FileLoad::judge() {
  world_.pass(Coordinator::kMarkerDelayMaxMs);
  WordCounts least;
  WordCounts most;
  for (const auto& sender : senders_)
    for (const auto& [word, times] : sender->written()) {
      least[word] += told_of_loss_.contains(sender.get()) ? 0 : times;
      most[word] += told_of_repeat_.contains(sender.get()) ? times * runs_ * 100 : times;
    }
  WordCounts have = stored();
  WordCounts written;
  for (const auto& sender : senders_)
    for (const auto& [word, times] : sender->written()) {
      written[word] += times;
      have.try_emplace(word);
    }
  std::set<std::string_view> ending;
  for (const auto& [word, times] : have) {
    if (times < least[word] || times > most[word])
      throw Broken{fmt::format("a silent {}: {} was written {} times and stored {} times",
                               times < least[word] ? "loss" : "duplicate", word, written[word],
                               times)};
    if (times != written[word])
      ending.insert(times < written[word] ? "a reported loss" : "a reported duplicate");
  }
  for (const std::string& name : folder_.list())
    if (plan_.drops() &&
        std::ranges::none_of(senders_, [&](const auto& s) { return s->has_abandoned(name); }))
      throw Broken{"--after has left " + name};
  if (ending.empty() && plan_.kind == LoadPlan::Kind::kLogs) check_order();
  return ending.empty() ? "exactly once" : fmt::format("{}", fmt::join(ending, "; "));
}

std::string FileLoad::run() {
  run_command(false, false);  // rotations from before the job are not its own
  for (int rounds = world_.pick(2, 6); rounds > 0; --rounds) {
    calls_left_ = world_.pick(0, 40);
    while (calls_left_ > 0) {
      world_.pass(world_.chance(90) ? world_.pick(0, 20) : 2 * kSecond);
      step_sender();
    }
    const bool disturbed = plan_.bad == BadJson::kRejected || world_.chance(70);
    run_command(disturbed && world_.chance(40), disturbed);
  }
  world_.trace("the senders stop");
  for (const auto& sender : senders_)
    sender->finish();
  for (int i = 0; i < 2; ++i) {
    world_.pass(2 * kSecond);
    run_command(false, false);
  }
  return judge();
}

}  // namespace

Outcome run_files(std::uint64_t seed, bool trace, const std::string& folder) {
  World world(seed, trace);
  const LoadPlan plan = LoadPlan::draw(world);
  Outcome out;
  out.job = plan.name();
  try {
    out.ending = FileLoad(world, plan, folder).run();
  } catch (const Broken& broken) {
    out.ending = "broken";
    out.broken = fmt::format("{}: {}", out.job, broken.what);
  }
  out.digest = world.digest();
  return out;
}

}  // namespace spool::sim
