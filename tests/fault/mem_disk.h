#pragma once
/// A disk in memory under the file-system seam: what processes see (the page cache and the names),
/// what is on the medium, and what lies between the two until somebody syncs.
///
///   a call can fail       plan(): the Nth of a kind, once or from then on
///   a process can die     kill(): all handles and locks are gone, all that was written is there
///   the power can go      lose_power(): of what was not synced each page is kept, dropped or
///                         garbled, sizes are those of any moment since, and of the changes of
///                         names those up to some moment have happened
///   before any call       die_at(): as if the process stopped there
///
/// A sync that fails is as on Linux: its pages count as clean though the medium may lack them, the
/// next sync of each one that had the file open fails too, and a later one says nothing of them.
/// Not thread-safe; copied as a whole where no handle is open.

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "io/fs.h"

namespace spool::test {

enum class Call : std::uint8_t {
  kWrite,
  kShortWrite,
  kSync,
  kCreate,
  kOpen,
  kRename,
  kTruncate,
  kSyncDir,
  kUnlink,
  kMakeDir,
  kRemoveDir,
  kRead,
  kStat,
  kList,
};
inline constexpr std::size_t kCalls = 14;
[[nodiscard]] const char* call_name(Call call);

struct FaultPlan {
  Call call = Call::kWrite;
  std::int64_t nth = 1;  ///< the first one that fails, from 1
  int sys_errno = 5;
  bool for_ever = false;  ///< all after it fail too
};

class MemDisk final : public Fs {
 public:
  /// `seed` decides about the size of pages and about the order in which names reach the medium.
  explicit MemDisk(std::uint64_t seed = 0);

  void plan(const FaultPlan& plan);
  void heal();
  [[nodiscard]] std::int64_t fired() const { return fired_; }
  /// Calls of a kind since the last plan() or heal(); short writes are writes.
  [[nodiscard]] std::int64_t calls(Call call) const;

  /// The call that is the Nth from now of those that change something does not happen, nor does any
  /// after it, until kill() or lose_power(). 0: never.
  void die_at(std::int64_t nth);
  /// The same from now on, or from within on_change for the call that is under way.
  void die() { dead_ = true; }
  /// From within on_change: the call that is under way fails.
  void fail_change(int sys_errno) { change_errno_ = sys_errno; }
  /// Called before each call that changes something.
  std::function<void()> on_change;
  [[nodiscard]] bool dead() const { return dead_; }
  [[nodiscard]] std::int64_t changes() const { return changes_; }
  /// The process died between a sync that failed and whatever it would have done about it: no trace
  /// of the failure is left, and nobody can know that the pages are not on the medium.
  [[nodiscard]] bool died_of_failed_sync() const { return dead_ && sync_failed_; }
  /// The operation in which a sync may have failed is over.
  void operation_ended() {
    if (!dead_) sync_failed_ = false;
  }

  void kill();
  void lose_power(std::mt19937_64& random);
  /// kill(), and nobody knows that nothing was lost.
  void another_boot();

  /// What a process sees of a file; nullopt when there is none.
  [[nodiscard]] std::optional<std::string> content(const std::string& path) const;
  /// Paths of all files and folders below `path`, ascending.
  [[nodiscard]] std::vector<std::string> tree(const std::string& path) const;

  Result<std::unique_ptr<File>> open(const std::string& path, OpenMode how,
                                     std::uint32_t mode) override;
  Result<FileStat> stat(const std::string& path) override;
  Result<std::vector<DirEntry>> list(const std::string& path) override;
  Result<void> make_dir(const std::string& path, std::uint32_t mode) override;
  Result<void> rename(const std::string& from, const std::string& to) override;
  Result<void> link(const std::string& from, const std::string& to) override;
  Result<void> unlink(const std::string& path) override;
  Result<void> remove_dir(const std::string& path) override;
  Result<void> sync_dir(const std::string& path) override;
  Result<FsKind> kind(const std::string& path) override;
  Result<std::string> boot_id() override;
  /// As syncfs(2).
  [[nodiscard]] Result<void> sync_all();

  bool has_links = true;  ///< else link() fails, as between file systems

 private:
  friend class MemFile;
  using NodeId = std::uint64_t;

  /// A write or, without bytes, a change of the size.
  struct Change {
    std::int64_t at = 0;
    std::optional<std::string> bytes;
    void apply(std::string& to) const;
  };
  struct Node {
    bool is_dir = false;
    std::uint32_t mode = 0;
    std::string seen;             ///< what a reader gets
    std::string medium;           ///< what is on disk
    std::vector<Change> pending;  ///< what a sync would bring there
    int failed_syncs = 0;         ///< whoever had it open is told of each once
    std::map<std::string, NodeId> names;
    std::map<std::string, NodeId> names_on_medium;
  };
  /// One atomic change of the names in a folder; 0: the name goes.
  struct NameChange {
    NodeId dir = 0;
    std::vector<std::pair<std::string, NodeId>> names;
  };
  struct Lock {
    NodeId node = 0;
    const void* owner = nullptr;
    LockKind kind = LockKind::kShared;
    std::int64_t from = 0;
    std::int64_t to = 0;  ///< behind it
  };
  struct Place {
    NodeId dir = 0;
    std::string name;
    NodeId node = 0;  ///< 0: there is none
  };

  [[nodiscard]] Result<void> enter(Call call, const std::string& path);
  [[nodiscard]] bool due(Call call);
  [[nodiscard]] std::optional<Place> find(const std::string& path) const;
  void change_names(NodeId dir, std::vector<std::pair<std::string, NodeId>> names);
  void names_to_medium(const NameChange& change);
  void folder_to_medium(NodeId dir);
  void to_medium(Node& node) const;
  [[nodiscard]] std::string survivor(const Node& node, std::mt19937_64& random) const;
  void drop_unreachable();
  [[nodiscard]] FileStat stat_of(NodeId id) const;

  std::map<NodeId, Node> nodes_;
  std::vector<NameChange> journal_;  ///< not on the medium yet, in the order of the calls
  std::vector<Lock> locks_;
  NodeId next_node_ = 2;
  std::uint64_t life_ = 1;  ///< handles of an earlier one are dead
  std::uint64_t boot_ = 1;
  bool one_journal_ = true;  ///< else each folder's changes reach the medium by themselves
  std::size_t page_ = 512;
  std::mt19937_64 random_;  ///< of syncs that fail

  std::optional<FaultPlan> plan_;
  std::array<std::int64_t, kCalls> calls_{};
  std::int64_t fired_ = 0;
  std::int64_t changes_ = 0;
  std::int64_t die_at_ = 0;
  int change_errno_ = 0;
  bool dead_ = false;
  bool sync_failed_ = false;
};

}  // namespace spool::test
