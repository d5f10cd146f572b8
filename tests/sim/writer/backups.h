#pragma once
/// Backs up and restores the target's directory, with the code of `spool topics backup` and
/// `spool topics restore`.
///
/// A snapshot is any state in which the directory stands still, so a backup may fall before any
/// step of the command, which waits until it is complete.

#include <map>

#include "ledger.h"

namespace spool::sim {

class Backups {
 public:
  Backups(World& world, const Plan& plan, Ledger& ledger);

  /// Plans backups during the next command.
  void arm(World::Fate& fate);
  void note_exit(const World::Exit& exit);
  /// Into a new folder, or over an earlier backup.
  void take(const std::string& when);

  /// A job need not continue from a backup that precedes its first checkpoint, or follows a power
  /// cut or a disk error with no run between. It must then stop with status 4, or be exact.
  enum class Promise : std::uint8_t { kExact, kExactOrStop };
  [[nodiscard]] bool has(Promise promise) const;
  /// Destroys the job's topics or the disk, and restores a backup of that kind.
  void lose_and_restore(Promise promise);

  /// The disk of the backup or restore that is running, for its calls that bypass Fs; or null.
  [[nodiscard]] static test::MemDisk* disk_in_use();

 private:
  struct Backup {
    Promise promise = Promise::kExact;
    std::string when;
    int number = 0;
    int setbacks = 0;
    std::size_t records = 0;   ///< of the ledger
    std::string dead_letters;  ///< the bytes of their log
  };
  /// Counts the events after which the directory may lack what a backup has.
  [[nodiscard]] int setbacks() const { return world_.disk_accidents() + restores_; }
  [[nodiscard]] bool has_job_file(const std::string& dir, std::string_view suffix) const;
  [[nodiscard]] std::string dead_letter_log() const;
  [[nodiscard]] std::set<std::string> delete_topics(const std::string& dir, Backup& backup);
  void lose_disk(const Backup& backup);
  void restore(const std::string& dir, const std::set<std::string>& topics);

  World& world_;
  const Plan& plan_;
  Ledger& ledger_;
  std::map<std::string, Backup> backups_;  ///< by folder
  int taken_ = 0;
  int restores_ = 0;
  int last_restored_ = 0;  ///< a Backup::number
  bool job_began_ = false;
  int accidents_passed_ = 0;  ///< World::disk_accidents() when a run last copied everything
};

}  // namespace spool::sim
