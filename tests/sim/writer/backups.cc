#include "backups.h"

#include <cerrno>

#include "backend/store_rules.h"
#include "engine/backup/backup.h"
#include "engine/backup/restore.h"
#include "store/staged_update.h"
#include "worker.h"

namespace spool::sim {
namespace {

constexpr int kBackupFolders = 3;

test::MemDisk* backup_disk = nullptr;

struct UsingDisk {
  explicit UsingDisk(World& world) { backup_disk = &world.disk; }
  ~UsingDisk() { backup_disk = nullptr; }
  UsingDisk(const UsingDisk&) = delete;
  UsingDisk& operator=(const UsingDisk&) = delete;
};

backup::Report run_backup(World& world, const std::string& from, const std::string& to,
                          backup::OnLoss on_loss) {
  const UsingDisk in_use(world);
  const Store::Options options = base_store_options(world.disk, world);
  auto report = backup::back_up(*must(Store::open(options, from)), options, to, on_loss);
  if (!report) throw Broken{"the backup failed: " + report.error().message()};
  for (const Diagnostic& diagnostic : report->diagnostics)
    if (diagnostic.level >= Level::kEvent) world.trace("backup: {}", diagnostic.line());
  return std::move(*report);
}

}  // namespace

Backups::Backups(World& world, const Plan& plan, Ledger& ledger)
    : world_(world), plan_(plan), ledger_(ledger) {
  world.disk.has_links = world.chance(70);
}

test::MemDisk* Backups::disk_in_use() {
  return backup_disk;
}

void Backups::arm(World::Fate& fate) {
  const int last_step = fate.kill_at > 0 ? fate.kill_at : world_.chance(70) ? 80 : 250;
  for (int i = world_.pick(0, 2); i > 0; --i)
    fate.events[world_.pick(1, last_step)] = [this] { take("during a run"); };
}

void Backups::note_exit(const World::Exit& exit) {
  if (exit.killed || exit.status != 0 ||
      exit.said.find("will lack the checkpoint") != std::string::npos)
    return;
  job_began_ = true;
  accidents_passed_ = world_.disk_accidents();
}

/// `suffix` follows the job's ID.
bool Backups::has_job_file(const std::string& dir, std::string_view suffix) const {
  constexpr std::size_t kIdDigits = 16;
  const std::string prefix = dir + "/spool.job-";
  return std::ranges::any_of(world_.disk.tree(dir), [&](const std::string& path) {
    return path.starts_with(prefix) && path.substr(prefix.size() + kIdDigits) == suffix;
  });
}

std::string Backups::dead_letter_log() const {
  std::string out;
  for (const std::string& path : world_.disk.tree(join_path(plan_.target_dir, kDeadTopic + "-0")))
    if (path.ends_with(".log")) out += world_.disk.content(path).value_or("");
  return out;
}

void Backups::take(const std::string& when) {
  const std::string dir = fmt::format("{}/backup{}", kRoot, world_.pick(1, kBackupFolders));
  job_began_ = job_began_ || has_job_file(plan_.target_dir, "");
  const bool promised = job_began_ && accidents_passed_ == world_.disk_accidents();
  const auto earlier = backups_.find(dir);
  const bool continues = earlier != backups_.end() && earlier->second.setbacks == setbacks();
  world_.trace("$ spool topics backup {}{}", dir, continues ? "" : " -y");
  const backup::Report report =
      run_backup(world_, plan_.target_dir, dir,
                 continues ? backup::OnLoss::kKeepCopy : backup::OnLoss::kFollowSource);
  if (!report.problems.empty()) throw Broken{"the backup says: " + report.problems[0].message()};
  world_.reach(earlier == backups_.end() ? "backup: full" : "backup: incremental");
  backups_[dir] = {promised ? Promise::kExact : Promise::kExactOrStop,
                   has_job_file(plan_.target_dir, ".offer") ? "while an offer was pending" : when,
                   ++taken_,
                   setbacks(),
                   ledger_.size(),
                   dead_letter_log()};
}

bool Backups::has(Promise promise) const {
  return std::ranges::any_of(backups_, [&](const auto& b) { return b.second.promise == promise; });
}

std::set<std::string> Backups::delete_topics(const std::string& dir, Backup& backup) {
  std::set<std::string> topics{kTargetTopic};
  const bool undisturbed = backup.setbacks == setbacks();
  // A replay's dead letters are at its source, and may repeat.
  if (plan_.refuses_results && plan_.job == Job::kProduce) {
    if (undisturbed && backup.dead_letters == dead_letter_log() && world_.chance(50)) {
      world_.reach("restore: without the unchanged dead-letter topic");
    } else {
      topics.insert(kDeadTopic);
    }
  }
  world_.reach("loss: the job's topics");
  for (const std::string& topic : topics) {
    const auto store = must(
        Store::open_for_writing(base_store_options(world_.disk, world_), plan_.target_dir, false));
    must(store->delete_topic(must(store->find_topic(topic))));
  }
  if (undisturbed && world_.chance(25)) {
    world_.reach("restore: of topics that a backup after the loss has kept");
    run_backup(world_, plan_.target_dir, dir, backup::OnLoss::kKeepCopy);
    backup.records = ledger_.size();
  }
  return topics;
}

void Backups::lose_disk(const Backup& backup) {
  must(remove_recursively(world_.disk, plan_.target_dir));
  // With neither checkpoint, nothing tells the job from a new one.
  const bool loses_state = backup.promise == Promise::kExact && world_.chance(50);
  world_.reach(loses_state ? "loss: the disk and the resume file"
                           : "loss: the disk, but not the resume file");
  for (const std::string& path : world_.disk.tree(kRoot))
    if (loses_state && path.starts_with(kStateFile)) must(world_.disk.unlink(path));
  must(world_.disk.sync_dir(kRoot));
  if (plan_.job != Job::kReplay || plan_.target_dir != kSourceDir) return;
  world_.reach("restore: of a replay's source too");
  ledger_.withdraw_from(backup.records);
  // Their targets may have records that the source has now lost.
  std::erase_if(backups_, [&](const auto& b) { return b.second.records > backup.records; });
}

/// The user repeats a restore that was interrupted.
void Backups::restore(const std::string& dir, const std::set<std::string>& topics) {
  const UsingDisk in_use(world_);
  Result<backup::RestoreReport> report;
  const auto command = [&] {
    world_.trace("$ spool topics restore {}", dir);
    report = backup::restore(base_store_options(world_.disk, world_),
                             {.backup = dir, .target = plan_.target_dir, .topics = topics});
    return 0;
  };
  World::Fate fate;
  if (plan_.faults.contains(Fault::kKill) && world_.chance(40)) fate.kill_at = world_.pick(1, 200);
  while (world_.run(std::exchange(fate, {}), command).killed) {
    world_.reach("restore: killed and repeated");
    if (plan_.faults.contains(Fault::kPowerCut) && world_.chance(50)) world_.cut_power();
  }
  if (!report) throw Broken{"the restore failed: " + report.error().message()};
  if (!report->problems.empty()) throw Broken{"the restore says: " + report->problems[0].message()};
  for (const Diagnostic& diagnostic : report->diagnostics)
    world_.trace("restore: {}", diagnostic.line());
}

void Backups::lose_and_restore(Promise promise) {
  std::vector<std::string> dirs;
  for (const auto& [dir, backup] : backups_)
    if (backup.promise == promise) dirs.push_back(dir);
  const std::string dir = dirs.at(world_.pick<std::size_t>(0, dirs.size() - 1));
  Backup& backup = backups_.at(dir);
  // If the job stops, the other backups must still fit its source.
  const bool spares_disk = promise == Promise::kExactOrStop && plan_.job == Job::kReplay &&
                           plan_.target_dir == kSourceDir;
  std::set<std::string> topics;
  if (spares_disk || world_.chance(40)) {
    topics = delete_topics(dir, backup);
  } else {
    lose_disk(backup);
  }
  restore(dir, topics);
  world_.reach("restore: of a backup taken " + backup.when);
  if (has_job_file(dir, ".results")) world_.reach("restore: with a program's sealed results");
  if (restores_++ > 0)
    world_.reach(backup.number > last_restored_ ? "restore: again, of a newer backup"
                                                : "restore: again, of the same or an older backup");
  last_restored_ = backup.number;
}

}  // namespace spool::sim

// The linker chooses these names.
extern "C" {

int __real_link(const char* from, const char* to);
int __wrap_link(const char* from, const char* to) {
  spool::test::MemDisk* const disk = spool::sim::Backups::disk_in_use();
  if (disk == nullptr) return __real_link(from, to);
  const auto linked = disk->link(from, to);
  if (!linked) errno = linked.error().sys_errno;
  return linked ? 0 : -1;
}

int __real_syncfs(int fd);
int __wrap_syncfs(int fd) {
  spool::test::MemDisk* const disk = spool::sim::Backups::disk_in_use();
  if (disk == nullptr) return __real_syncfs(fd);
  const auto synced = disk->sync_all();
  if (!synced) errno = synced.error().sys_errno;
  return synced ? 0 : -1;
}
}
