#pragma once
/// A log directory on a MemDisk, processes that work on it, and a model of what must be true of it
/// after any of their calls failed, a process died or the power went.
///
/// Operations are done by `process(i)`, tell the model what they were promised, and give false
/// where they failed. check() opens everything anew and compares.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "base/clock.h"
#include "fault/mem_disk.h"
#include "group/data_sync.h"
#include "group/offset_store.h"
#include "log/appender.h"
#include "log/compaction/compact.h"
#include "store/store.h"

namespace spool::test {

struct Record {
  std::optional<std::string> key;
  std::optional<std::string> value;
  bool operator==(const Record&) const = default;
};

/// What may be there: one of these.
template <class T>
struct OneOf {
  std::set<T> values;
  void promised(T value) { values = {std::move(value)}; }
  void attempted(T value) { values.insert(std::move(value)); }
};

/// A record that was appended.
struct Kept {
  Record record;
  std::int64_t time = 0;
  int process = 0;  ///< who appended it, and may be about to sync it
};

/// What must be true of a topic's only partition.
struct TopicModel {
  enum class There : std::uint8_t { kYes, kNo, kMaybe };
  There there = There::kNo;
  bool compacts = false;                    ///< a record may go where a later one has its key
  std::map<std::int64_t, Kept> kept;        ///< by offset: no failure took it back
  std::map<std::int64_t, Record> once;      ///< appended, may be gone, and is nowhere else
  std::map<std::string, Record> attempted;  ///< by value or, of removals, key: may be there once
  std::int64_t end = 0;                     ///< the next record's offset, or it is further on
  std::int64_t synced_to = 0;               ///< what is kept below survives the power
  std::int64_t start_min = 0;               ///< the log starts here
  std::int64_t start_max = 0;               ///< or further on, up to here
  OneOf<std::string> config;                ///< segment.ms
};

class World {
 public:
  explicit World(std::uint64_t seed);
  /// The same disk and model; no processes.
  World(const World& other);
  World& operator=(const World&) = delete;
  ~World();

  // What a program does. Topics named c* are compacted, r* expire, v* take batches as they stand.
  bool create(const std::string& topic);
  bool remove(const std::string& topic);
  bool alter(const std::string& topic);
  /// The topic may be compacted from now on.
  bool alter_to_compact(const std::string& topic);
  bool append(int process, const std::string& topic, int records);
  bool sync(int process, const std::string& topic);
  bool roll(int process, const std::string& topic);
  bool close(int process, const std::string& topic);
  bool trim(int process, const std::string& topic, std::int64_t to);
  bool expire(int process, const std::string& topic, std::int64_t below);
  bool compact(int process, const std::string& topic);
  bool commit(int process, const std::string& group, const std::string& topic, std::int64_t offset);
  bool reset(int process, const std::string& group);
  bool remember(int process, const std::string& group);  ///< the undo journal
  bool many_commits(int process, const std::string& group, int partitions);

  /// All processes are gone, as after a kill -9.
  void kill();
  void lose_power();
  /// Opens everything anew, on a disk that is healed, and appends to each topic. The model is what
  /// was found, afterwards. What is wrong goes to problems().
  void check(bool power_was_lost);

  [[nodiscard]] const std::vector<std::string>& problems() const { return problems_; }
  [[nodiscard]] const TopicModel& model(const std::string& topic) { return topics_[topic]; }
  [[nodiscard]] std::int64_t end_of(const std::string& topic) { return topics_[topic].end; }
  [[nodiscard]] std::vector<std::string> topics() const;
  MemDisk& disk() { return disk_; }
  std::mt19937_64& random() { return random_; }
  /// What is done and how it ended, for reports.
  std::vector<std::string> story;

 private:
  struct Process;
  struct Found {
    std::map<std::int64_t, Kept> records;
    std::int64_t start = 0;
    std::int64_t end = 0;
    std::optional<std::string> error;
  };

  static constexpr int kChecker = 99;  ///< the process that looks
  [[nodiscard]] Process* process(int i);
  [[nodiscard]] std::optional<PartitionPlace> place(Process& p, const std::string& topic);
  [[nodiscard]] Appender* appender(Process& p, const std::string& topic);
  bool told(const std::string& what, bool good, const std::string& why = "");
  template <class T>
  bool told(const std::string& what, const Result<T>& r);
  void bad(const std::string& what);
  void doubt_unsynced(TopicModel& model, int process);
  void drop_appender(int process, const std::string& topic);

  void check_topic(Process& p, const std::string& name, bool power_was_lost);
  void compare(const std::string& name, const Found& found, bool power_was_lost);
  void check_missing(const std::string& name, const Found& found, std::int64_t offset);
  [[nodiscard]] Found read(Process& p, const PartitionPlace& place);
  void verify(Process& p, const std::string& topic, const char* when, bool mended);
  void check_names(Process& p);
  void check_groups(Process& p);
  void check_leftovers();

  MemDisk disk_;
  ManualClock clock_;
  std::mt19937_64 random_;
  std::map<std::string, TopicModel> topics_;
  /// Committed offsets by group and topic; -1: none.
  std::map<std::pair<std::string, std::string>, OneOf<std::int64_t>> commits_;
  std::map<std::string, OneOf<std::int32_t>> generations_;
  std::map<std::string, OneOf<std::int64_t>> undo_;
  int next_mark_ = 0;
  std::map<int, std::unique_ptr<Process>> processes_;
  std::vector<std::string> problems_;
};

}  // namespace spool::test
