#include "memories.h"

#include <fstream>

#include "directory_topic.h"
#include "worker.h"

namespace spool::sim {
namespace {

/// Of a JSON line whose strings need no escapes.
std::string field(const std::string& line, const std::string& name) {
  const std::size_t begin = line.find('"' + name + "\":\"") + name.size() + 4;
  return line.substr(begin, line.find('"', begin) - begin);
}

class Memory {
 public:
  Memory(World& world, std::string folder) : world_(world), folder_(std::move(folder)) {}

  [[nodiscard]] std::string job() const {
    return !counts_  ? "batches into a store"
           : stream_ ? "a count in a stream"
                     : "a count in batches";
  }
  void run() {
    for (int kills = world_.pick(0, 4);; --kills) {
      grow();
      const World::Exit exit =
          world_.run({kills > 0 ? world_.pick(1, 400) : 0, 0}, [this] { return consume(); });
      if (!exit.killed && exit.status != status::kOk)
        throw Broken{fmt::format("status {}: {}", exit.status, exit.said)};
      if (world_.chance(30)) world_.cut_power();
      counts_ ? judge_counts(!exit.killed) : judge_store(!exit.killed);
      if (!exit.killed && kills <= 0) return;
    }
  }

 private:
  /// What one command adds to the store.
  struct Load {
    int partition = 0;
    Offset first;
    Offset last;
    std::vector<std::string> rows = {};
  };

  void grow() {
    for (int batches = world_.pick(1, 3); batches > 0; --batches) {
      const int partition = world_.pick(0, partitions_ - 1);
      std::vector<Record> batch;
      for (int i = world_.pick(1, 25); i > 0; --i) {
        const char* const flaw = !world_.chance(bad_percent_) ? "" : world_.chance(50) ? "!" : "?";
        batch.push_back({fmt::format("{}.{}", partition, world_.pick(0, 3)),
                         fmt::format("{}{}", ++records_, flaw)});
        if (*flaw == '\0') good_[partition].push_back(batch.back());
      }
      in_.append(partition, make_batch(batch, world_.now(), 0));
    }
  }

  /// It fails on a value with '!', and counts one with '?' but then gives a bad result.
  static Logic counter(const JobVariables& variables) {
    std::map<std::string, int> counts;
    std::ifstream state{std::string(variables.state)};
    if (!state) throw Broken{"SPOOL_STATE names no file"};
    for (std::string line; std::getline(state, line);)
      counts[field(line, "key")] = std::stoi(field(line, "value"));
    return {[counts](const std::string& line) mutable -> std::optional<std::string> {
      const std::string key = field(line, "key");
      const std::string value = field(line, "value");
      if (value.ends_with('!')) return std::nullopt;
      return fmt::format(
          R"([{{"topic":"state","key":"{0}","value":"{1}"}},{{"key":"{0}","value":"{2}={1}"}}{3}])",
          key, ++counts[key], value, value.ends_with('?') ? ",{}" : "");
    }};
  }

  /// As a transaction of the recipes, which fails if the position has passed the batch's start.
  bool store(const Load& load) {
    if (positions_[load.partition] > load.first) return false;
    positions_[load.partition] = load.last + 1;
    std::ranges::copy(load.rows, std::back_inserter(rows_[load.partition]));
    return true;
  }

  Logic loader(const JobVariables& variables) {
    if (variables.at == nullptr)
      return {{}, [this](std::string& output) {
                for (const auto& [partition, next] : positions_)
                  output += fmt::format("{} {} {}\n", kSourceTopic, partition, next.value());
                return 0;
              }};
    const auto load = std::make_shared<Load>(
        Load{variables.at->partition.value(), variables.offset, variables.last_offset});
    return {[load](const std::string& line) -> std::optional<std::string> {
              if (line.ends_with('!') || line.ends_with('?')) return std::nullopt;
              return load->rows.emplace_back(line);
            },
            [this, load, orphan = world_.dead()](std::string& /*output*/) {
              if (orphan) return 1;  // a dead spool starts nothing
              if (!world_.dead())
                return store(*load) && !world_.chance(habits_.accident_percent) ? 0 : 1;
              // The command outlives spool, and commits while the next run is under way.
              world_.after(world_.pick(1, 3000), [this, load] { store(*load); });
              return 1;
            }};
  }

  int consume() {
    std::vector<std::string> words = habits_.options(true);
    words.insert(words.end(), {"-d", kSourceDir, kSourceTopic, "-g", "g"});
    words.push_back(stream_ ? "--stream" : fmt::format("--batch={}", world_.pick(1, 9)));
    if (counts_) words.insert(words.end(), {"-J", "--to", kTargetTopic, "--state", "state"});
    if (!counts_) words.insert(words.end(), {"--commit", "each", "--offsets-from", "simulated"});
    return run_spool(world_, "consume", words, [this](EngineContext& engine) {
      engine.scratch_dir = folder_;
      engine.make_process = [this] {
        return make_worker(world_, habits_, [this](const JobVariables& variables) {
          return counts_ ? counter(variables) : loader(variables);
        });
      };
    });
  }

  void judge_counts(bool complete) {
    std::map<std::string, std::vector<std::string>> wanted;  // by key
    for (const auto& [partition, records] : good_)
      for (const Record& r : records)
        wanted[r.key].push_back(fmt::format("{}={}", r.value, wanted[r.key].size() + 1));
    std::map<std::string, std::size_t> seen;
    for (const Record& r : out_.history(0))
      if (const std::size_t n = seen[r.key]++;
          n >= wanted[r.key].size() || wanted[r.key][n] != r.value)
        throw Broken{fmt::format("result {} of key {} is {}", n + 1, r.key, r.value)};
    for (const auto& [key, results] : wanted)
      if (complete && seen[key] != results.size()) throw Broken{"key " + key + " lacks results"};
  }

  void judge_store(bool complete) {
    for (const auto& [partition, records] : good_) {
      const std::vector<std::string>& rows = rows_[partition];
      const auto [row, record] = std::ranges::mismatch(rows, records, {}, {}, &Record::value);
      if (row != rows.end()) throw Broken{"row " + *row + " is repeated or out of order"};
      if (complete && record != records.end()) throw Broken{"row " + record->value + " is lost"};
    }
  }

  World& world_;
  const std::string folder_;
  const bool counts_ = world_.chance(65);
  const bool stream_ = counts_ && world_.chance(60);
  const Habits habits_ = Habits::draw(world_).fit_for(stream_, false);
  const int partitions_ = world_.pick(1, 3);
  const int bad_percent_ = world_.chance(50) ? 0 : 8;
  DirectoryTopic in_{world_, kSourceDir, kSourceTopic, partitions_, false};
  DirectoryTopic out_{world_, kSourceDir, kTargetTopic, 1, false};
  int records_ = 0;
  // By partition.
  std::map<int, std::vector<Record>> good_;
  std::map<int, std::vector<std::string>> rows_;
  std::map<int, Offset> positions_;
};

}  // namespace

Outcome run_memories(std::uint64_t seed, bool trace, const std::string& folder) {
  World world(seed, trace);
  Outcome out;
  try {
    must(world.disk.make_dir(kRoot, 0));
    must(world.disk.sync_dir("/"));
    Memory memory(world, folder);
    out.job = memory.job();
    memory.run();
    out.ending = "exactly once";
  } catch (const Broken& broken) {
    out.ending = "broken";
    out.broken = fmt::format("{}: {}", out.job, broken.what);
  }
  out.digest = world.digest();
  return out;
}

}  // namespace spool::sim
