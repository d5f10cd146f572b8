#include "totals.h"

#include "directory_topic.h"
#include "format/jq/query_settings.h"
#include "worker.h"

namespace spool::sim {
namespace {

class TotalsJob {
 public:
  explicit TotalsJob(World& world) : world_(world) {}

  std::string run() {
    // These records precede the start of --from, so they must not count.
    for (int partition = 0; partition < partitions_ && skips_first_; ++partition)
      in_.append(partition, make_batch(std::vector<Record>{{"old", "1"}}, world_.now(), 0));
    for (int kills = world_.pick(0, 5);; --kills) {
      grow();
      const int kill_at = kills > 0 ? world_.pick(1, world_.chance(50) ? 60 : 300) : 0;
      const World::Exit exit = world_.run({kill_at, 0}, [this] { return consume(); });
      if (exit.said.find("the state") != std::string::npos ||
          (!exit.killed && exit.status != status::kOk))
        throw Broken{fmt::format("status {}: {}", exit.status, exit.said)};
      judge(!exit.killed);
      if (!exit.killed && kills <= 0) return "exactly once";
    }
  }
  [[nodiscard]] std::string job() const { return "consume " + program().front(); }

 private:
  enum class Mode : std::uint8_t { kCount, kStats, kReduce, kDuplicates };

  /// Each result is a whole number.
  [[nodiscard]] std::vector<std::string> program() const {
    if (mode_ == Mode::kCount) return {"--by", "$key", "--jq", ".value"};
    if (mode_ == Mode::kStats) return {"--stats", ".", "--by", "$key", "--jq", ".value.sum"};
    if (mode_ == Mode::kReduce) return {"--reduce", "$state + .", "--by", "$key", "--jq", ".value"};
    return {"--within", "366d", "--by", "$key", "--jq", "select($state == null) | 1"};
  }

  void grow() {
    for (int batches = world_.pick(1, 4); batches > 0; --batches) {
      std::vector<Record> batch;
      for (int i = world_.pick(1, 30); i > 0; --i) {
        const std::string key = fmt::format("k{}", world_.pick(1, keys_));
        const int term = world_.pick(1, 99);
        batch.push_back({key, std::to_string(term)});
        int& total = wanted_[key];
        total = mode_ == Mode::kDuplicates ? 1 : total + (mode_ == Mode::kCount ? 1 : term);
      }
      in_.append(world_.pick(0, partitions_ - 1), make_batch(batch, world_.now(), 0));
    }
  }

  int consume() {
    std::vector<std::string> words = program();
    words.insert(words.end(), {"-d", kSourceDir, kSourceTopic, "-g", "g", "--to", kTargetTopic});
    if (skips_first_) words.insert(words.end(), {"--from", "1"});
    if (commits_often_) words.insert(words.end(), {"--linger", "0ms"});
    return run_spool(world_, "consume", words, [](EngineContext&) {});
  }

  void judge(bool complete) {
    std::map<std::string, int> stored;
    for (const Record& r : out_.history(0)) {
      const int total = std::stoi(r.value);
      if (total <= std::exchange(stored[r.key], total))
        throw Broken{fmt::format("the result {} of {} is repeated or goes back", total, r.key)};
      if (!wanted_.contains(r.key) || total > wanted_.at(r.key))
        throw Broken{fmt::format("the total {} of {} is too high", total, r.key)};
    }
    if (complete && stored != wanted_) throw Broken{"a record has not counted"};
  }

  World& world_;
  const Mode mode_ = static_cast<Mode>(world_.pick(0, 3));
  const int partitions_ = world_.pick(1, 3);
  const int keys_ = world_.chance(50) ? 3 : 100;
  const bool skips_first_ = world_.chance(50);
  const bool commits_often_ = world_.chance(50);
  DirectoryTopic in_{world_, kSourceDir, kSourceTopic, partitions_, false};
  DirectoryTopic out_{world_, kSourceDir, kTargetTopic, 1, false};
  std::map<std::string, int> wanted_;  ///< by key
};

}  // namespace

Outcome run_totals(std::uint64_t seed, bool trace, const std::string& /*folder*/) {
  // A process configures its expressions only once.
  static const auto configured =
      configure_queries({.variables = {}, .reporter = {}, .offers_state = true});
  World world(seed, trace);
  Outcome out;
  try {
    must(configured);
    must(world.disk.make_dir(kRoot, 0));
    TotalsJob job(world);
    out.job = job.job();
    out.ending = job.run();
  } catch (const Broken& broken) {
    out.ending = "broken";
    out.broken = fmt::format("{}: {}", out.job, broken.what);
  }
  out.digest = world.digest();
  return out;
}

}  // namespace spool::sim
