#include "folders.h"

#include <ranges>

#include "base/text_file.h"
#include "directory_topic.h"
#include "format/jq/query_settings.h"
#include "worker.h"

namespace spool::sim {
namespace {

class FolderJob {
 public:
  explicit FolderJob(World& world) : world_(world) {}

  std::string run() {
    for (int accidents = world_.pick(0, 6);; --accidents) {
      if (good_.empty() || world_.chance(70)) grow();
      World::Fate fate;
      if (accidents > 0)
        (world_.chance(80) ? fate.kill_at : fate.fail_at) =
            world_.pick(1, world_.chance(50) ? 60 : 200);
      const int errors = world_.disk_accidents();
      const World::Exit exit = world_.run(fate, [this] { return consume(); });
      const bool succeeded = !exit.killed && exit.status == status::kOk;
      if (!succeeded && !exit.killed && errors == world_.disk_accidents())
        throw Broken{fmt::format("status {}: {}", exit.status, exit.said)};
      judge(succeeded);
      if (world_.chance(30)) move_files_away();
      if (world_.chance(50)) world_.cut_power();
      judge(succeeded);
      if (succeeded && accidents <= 0) return "exactly once";
    }
  }

 private:
  using Lines = std::multiset<std::string>;

  /// A record without the field `b` has no path, so it is bad.
  void grow() {
    for (int batches = world_.pick(1, 3); batches > 0; --batches) {
      std::vector<Record> batch;
      for (int i = world_.pick(1, 12); i > 0; --i) {
        const bool is_bad = world_.chance(bad_percent_);
        const int a = world_.pick(1, 3);
        const int b = world_.pick(1, 2);
        const std::string value = fmt::format(R"({{"n":{},"a":{},"{}":{}}})",
                                              good_.size() + bad_.size(), a, is_bad ? "x" : "b", b);
        (is_bad ? bad_ : good_).insert(value);
        batch.push_back({"", value});
      }
      in_.append(world_.pick(0, partitions_ - 1), make_batch(batch, world_.now(), 0));
    }
  }

  int consume() {
    const std::string pattern = out_ + (is_nested_ ? R"(/\(.a)/\(.b)/all)" : R"(/\(.a)-\(.b))");
    return run_spool(world_, "consume",
                     {"-d", kSourceDir, kSourceTopic, "-g", "g", "--to-file", pattern,
                      "--dead-letter", kDeadTopic},
                     [](EngineContext&) {});
  }

  /// Returns the visible files and folders, each folder before its contents.
  [[nodiscard]] std::vector<std::string> visible() const {
    std::vector<std::string> paths = world_.disk.tree(out_);
    std::erase_if(paths, [](const std::string& path) { return path.contains("/.spool-files"); });
    return paths;
  }

  void read_lines(const std::string& path, Lines& lines) const {
    const std::string text = *world_.disk.content(path);
    if (!text.ends_with('\n')) throw Broken{fmt::format("{} is not whole", path)};
    for (std::string_view rest = text; !rest.empty();)
      lines.emplace(next_line(rest));
  }

  /// The other job syncs what it removes, so that a power cut does not bring a file back.
  void move_files_away() {
    world_.reach("files are moved away");
    for (const std::string& path : visible() | std::views::reverse) {
      const bool is_folder = must(world_.disk.stat(path)).is_dir;
      if (!is_folder) read_lines(path, moved_);
      must(is_folder ? world_.disk.remove_dir(path) : world_.disk.unlink(path));
      must(world_.disk.sync_dir(parent_path(path)));
    }
  }

  void judge(bool complete) {
    Lines stored = moved_;
    for (const std::string& path : visible())
      if (!must(world_.disk.stat(path)).is_dir) read_lines(path, stored);
    Lines dead;
    for (const Record& record : dead_.history(0))
      dead.insert(record.value);
    compare("the files", stored, good_, complete);
    compare("the dead letters", dead, bad_, complete);
  }

  static void compare(const char* where, const Lines& found, const Lines& wanted, bool complete) {
    for (const std::string& line : found)
      if (found.count(line) != wanted.count(line))
        throw Broken{fmt::format("{} have {} {} times", where, line, found.count(line))};
    if (complete && found != wanted) throw Broken{fmt::format("{} lack a record", where)};
  }

  World& world_;
  const std::string out_ = fmt::format("{}/archive/out", kRoot);
  const int partitions_ = world_.pick(1, 3);
  const int bad_percent_ = world_.chance(50) ? 20 : 0;
  const bool is_nested_ = world_.chance(60);
  DirectoryTopic in_{world_, kSourceDir, kSourceTopic, partitions_, false};
  DirectoryTopic dead_{world_, kSourceDir, kDeadTopic, 1, false};
  Lines good_;
  Lines bad_;
  Lines moved_;
};

}  // namespace

Outcome run_folders(std::uint64_t seed, bool trace, const std::string& /*folder*/) {
  // A process configures its expressions only once.
  static const auto configured = configure_queries({.variables = {}, .reporter = {}});
  World world(seed, trace);
  Outcome out;
  out.job = "consume --to-file";
  try {
    must(configured);
    must(world.disk.make_dir(kRoot, 0));
    must(world.disk.sync_dir("/"));
    out.ending = FolderJob(world).run();
  } catch (const Broken& broken) {
    out.ending = "broken";
    out.broken = broken.what;
  }
  out.reached = world.reached;
  out.digest = world.digest();
  return out;
}

}  // namespace spool::sim
