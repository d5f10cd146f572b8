#include "fault/mem_disk.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <limits>
#include <set>
#include <utility>

#include <fmt/format.h>

namespace spool::test {

namespace {

Unexpected refuse(int sys_errno, const char* verb, const std::string& path) {
  return fail(system_error(sys_errno, fmt::format("cannot {} '{}'", verb, path)));
}

bool changes_something(Call call) {
  return call != Call::kRead && call != Call::kStat && call != Call::kList && call != Call::kOpen;
}

}  // namespace

const char* call_name(Call call) {
  constexpr std::array<const char*, kCalls> kNames{
      "write",    "short write", "sync",  "create", "open", "rename", "truncate",
      "sync_dir", "unlink",      "mkdir", "rmdir",  "read", "stat",   "list"};
  return kNames.at(static_cast<std::size_t>(call));
}

/// An open file. The node stays as long as nobody asks for what can be reached.
class MemFile final : public File {
 public:
  MemFile(MemDisk& disk, MemDisk::NodeId id, std::string path)
      : disk_(disk),
        id_(id),
        life_(disk.life_),
        path_(std::move(path)),
        failures_seen_(disk.nodes_.at(id).failed_syncs) {}
  ~MemFile() override {
    std::erase_if(disk_.locks_, [&](const auto& lock) { return lock.owner == this; });
  }

  Result<std::size_t> read_at(MutableBytes out, std::int64_t at) override {
    TRY(enter(Call::kRead));
    const std::string& seen = node().seen;
    const auto from = std::min(static_cast<std::size_t>(at), seen.size());
    const std::size_t size = std::min(out.size(), seen.size() - from);
    if (size > 0) std::memcpy(out.data(), seen.data() + from, size);
    return size;
  }
  Result<void> write_at(Bytes data, std::int64_t at) override {
    const bool was_dead = disk_.dead_;
    const auto whole = enter(Call::kWrite);
    const bool half = whole && disk_.due(Call::kShortWrite);
    // A process that dies in a write may have written some of it.
    const bool dies = !was_dead && disk_.dead_;
    if (!whole && !dies) return whole;
    if (dies) data = data.first(disk_.random_() % (data.size() + 1));
    if (half) data = data.first(data.size() / 2);
    if (!data.empty())
      change({at, std::string(reinterpret_cast<const char*>(data.data()), data.size())});
    if (half) return refuse(disk_.plan_->sys_errno, "write all to", path_);
    return whole;
  }
  Result<void> sync() override {
    const auto done = enter(Call::kSync);
    if (!done && disk_.dead_) return done;
    if (done) {
      disk_.to_medium(node());
    } else {
      // The pages are clean from now on, whatever became of them.
      node().medium = disk_.survivor(node(), disk_.random_);
      node().pending.clear();
      ++node().failed_syncs;
      disk_.sync_failed_ = true;
    }
    const bool told = failures_seen_ == node().failed_syncs;
    failures_seen_ = node().failed_syncs;
    if (done && !told) return refuse(EIO, "sync", path_);
    return done;
  }
  Result<void> truncate(std::int64_t size) override {
    TRY(enter(Call::kTruncate));
    change({size, std::nullopt});
    return {};
  }
  Result<FileStat> stat() override {
    TRY(enter(Call::kStat));
    return disk_.stat_of(id_);
  }
  Result<bool> try_lock(LockKind kind, std::int64_t at, std::int64_t length) override {
    TRY(alive());
    if (conflict(kind, at, length) != nullptr) return false;
    drop(at, length);
    disk_.locks_.push_back({id_, this, kind, at, end_of(at, length)});
    return true;
  }
  /// Nobody else runs, so that a wait would never end.
  Result<void> lock(LockKind kind, std::int64_t at, std::int64_t length) override {
    TRY_ASSIGN(const bool got, try_lock(kind, at, length));
    if (!got) return fail(Errc::kTimeout, fmt::format("a dead lock at '{}'", path_));
    return {};
  }
  Result<void> unlock(std::int64_t at, std::int64_t length) override {
    drop(at, length);
    return {};
  }
  Result<std::optional<LockHolder>> lock_holder(LockKind kind, std::int64_t at,
                                                std::int64_t length) override {
    TRY(alive());
    if (conflict(kind, at, length) == nullptr) return std::optional<LockHolder>();
    return std::optional<LockHolder>(LockHolder{-1});
  }

 private:
  [[nodiscard]] Result<void> alive() const {
    if (life_ == disk_.life_ && !disk_.dead_) return {};
    return refuse(EIO, "reach", path_);
  }
  [[nodiscard]] Result<void> enter(Call call) {
    if (life_ != disk_.life_) return refuse(EIO, "reach", path_);
    return disk_.enter(call, path_);
  }
  [[nodiscard]] MemDisk::Node& node() { return disk_.nodes_.at(id_); }
  void change(MemDisk::Change c) {
    c.apply(node().seen);
    node().pending.push_back(std::move(c));
  }
  static std::int64_t end_of(std::int64_t at, std::int64_t length) {
    return length == 0 ? std::numeric_limits<std::int64_t>::max() : at + length;
  }
  [[nodiscard]] const MemDisk::Lock* conflict(LockKind kind, std::int64_t at,
                                              std::int64_t length) const {
    for (const auto& lock : disk_.locks_)
      if (lock.node == id_ && lock.owner != this && lock.from < end_of(at, length) &&
          at < lock.to && (kind == LockKind::kExclusive || lock.kind == LockKind::kExclusive))
        return &lock;
    return nullptr;
  }
  void drop(std::int64_t at, std::int64_t length) {
    std::erase_if(disk_.locks_, [&](const auto& lock) {
      return lock.owner == this && lock.from < end_of(at, length) && at < lock.to;
    });
  }

  MemDisk& disk_;
  const MemDisk::NodeId id_;
  const std::uint64_t life_;
  const std::string path_;
  int failures_seen_;
};

MemDisk::MemDisk(std::uint64_t seed) : random_(seed) {
  constexpr std::array<std::size_t, 4> kPages{64, 128, 512, 4096};
  page_ = kPages.at(random_() % kPages.size());
  one_journal_ = random_() % 2 == 0;
  nodes_[1].is_dir = true;
  nodes_[1].mode = 0755;
}

void MemDisk::plan(const FaultPlan& plan) {
  heal();
  plan_ = plan;
  fired_ = 0;
}

void MemDisk::heal() {
  plan_.reset();
  calls_ = {};
}

std::int64_t MemDisk::calls(Call call) const {
  return calls_.at(static_cast<std::size_t>(call == Call::kShortWrite ? Call::kWrite : call));
}

void MemDisk::die_at(std::int64_t nth) {
  die_at_ = nth == 0 ? 0 : changes_ + nth;
}

/// Whether the plan is that this call fails; it was counted already.
bool MemDisk::due(Call call) {
  if (!plan_ || plan_->call != call) return false;
  const std::int64_t seen = calls(call);
  if (plan_->for_ever ? seen < plan_->nth : seen != plan_->nth) return false;
  ++fired_;
  return true;
}

Result<void> MemDisk::enter(Call call, const std::string& path) {
  if (dead_) return refuse(EIO, "reach", path);
  if (changes_something(call)) {
    if (on_change) on_change();
    const int failure = std::exchange(change_errno_, 0);
    if (++changes_ == die_at_) die();
    if (dead_) return refuse(EIO, "reach", path);
    if (failure != 0) return refuse(failure, call_name(call), path);
  }
  ++calls_.at(static_cast<std::size_t>(call));
  if (!due(call)) return {};
  return fail(system_error(plan_->sys_errno,
                           fmt::format("a planned fault: {} of '{}'", call_name(call), path)));
}

std::optional<MemDisk::Place> MemDisk::find(const std::string& path) const {
  Place place{0, "", 1};
  for (std::size_t at = 0; at < path.size();) {
    const std::size_t end = std::min(path.find('/', at), path.size());
    if (end > at) {
      const auto dir = nodes_.find(place.node);
      if (dir == nodes_.end() || !dir->second.is_dir) return std::nullopt;
      place.dir = place.node;
      place.name = path.substr(at, end - at);
      const auto found = dir->second.names.find(place.name);
      place.node = found == dir->second.names.end() ? 0 : found->second;
    }
    at = end + 1;
  }
  return place;
}

void MemDisk::change_names(NodeId dir, std::vector<std::pair<std::string, NodeId>> names) {
  for (const auto& [name, node] : names) {
    if (node == 0) {
      nodes_[dir].names.erase(name);
    } else {
      nodes_[dir].names[name] = node;
    }
  }
  journal_.push_back({dir, std::move(names)});
}

void MemDisk::names_to_medium(const NameChange& change) {
  auto& names = nodes_[change.dir].names_on_medium;
  for (const auto& [name, node] : change.names) {
    if (node == 0) {
      names.erase(name);
    } else {
      names[name] = node;
    }
  }
}

FileStat MemDisk::stat_of(NodeId id) const {
  const Node& node = nodes_.at(id);
  return {7, id, static_cast<std::int64_t>(node.seen.size()), node.mode, node.is_dir, true};
}

Result<std::unique_ptr<File>> MemDisk::open(const std::string& path, OpenMode how,
                                            std::uint32_t mode) {
  const auto place = find(path);
  const bool there = place && place->node != 0;
  const bool makes = how == OpenMode::kReplace || (how == OpenMode::kCreate && !there);
  TRY(enter(Call::kOpen, path));
  if (makes) TRY(enter(Call::kCreate, path));
  if (!place || (!there && !makes)) return refuse(ENOENT, "open", path);
  NodeId id = place->node;
  if (!there) {
    id = next_node_++;
    nodes_[id].mode = mode;
    change_names(place->dir, {{place->name, id}});
  } else if (nodes_[id].is_dir) {
    return refuse(EISDIR, "open", path);
  } else if (how == OpenMode::kReplace && !nodes_[id].seen.empty()) {
    nodes_[id].seen.clear();
    nodes_[id].pending.push_back({0, std::nullopt});
  }
  return std::make_unique<MemFile>(*this, id, path);
}

Result<FileStat> MemDisk::stat(const std::string& path) {
  TRY(enter(Call::kStat, path));
  const auto place = find(path);
  if (!place || place->node == 0) return refuse(ENOENT, "stat", path);
  return stat_of(place->node);
}

Result<std::vector<DirEntry>> MemDisk::list(const std::string& path) {
  TRY(enter(Call::kList, path));
  const auto place = find(path);
  if (!place || place->node == 0) return refuse(ENOENT, "list", path);
  std::vector<DirEntry> out;
  for (const auto& [name, node] : nodes_[place->node].names)
    out.push_back({name, nodes_[node].is_dir});
  return out;
}

Result<void> MemDisk::make_dir(const std::string& path, std::uint32_t mode) {
  TRY(enter(Call::kMakeDir, path));
  const auto place = find(path);
  if (!place) return refuse(ENOENT, "create directory", path);
  if (place->node != 0) return refuse(EEXIST, "create directory", path);
  const NodeId id = next_node_++;
  nodes_[id].is_dir = true;
  nodes_[id].mode = mode == 0 ? 0755 : mode;
  change_names(place->dir, {{place->name, id}});
  return {};
}

/// A move to another folder is on the medium at once, which keeps it atomic.
Result<void> MemDisk::rename(const std::string& from, const std::string& to) {
  TRY(enter(Call::kRename, to));
  const auto source = find(from);
  const auto target = find(to);
  if (!source || source->node == 0 || !target) return refuse(ENOENT, "rename", from);
  if (source->node == target->node) return {};  // both links stay, as POSIX has it
  if (target->node != 0 && nodes_[target->node].is_dir) return refuse(ENOTEMPTY, "rename", from);
  if (source->dir == target->dir) {
    change_names(source->dir, {{source->name, 0}, {target->name, source->node}});
    return {};
  }
  change_names(source->dir, {{source->name, 0}});
  change_names(target->dir, {{target->name, source->node}});
  folder_to_medium(source->dir);
  folder_to_medium(target->dir);
  return {};
}

Result<void> MemDisk::link(const std::string& from, const std::string& to) {
  TRY(enter(Call::kCreate, to));
  const auto source = find(from);
  const auto target = find(to);
  if (!source || source->node == 0 || !target) return refuse(ENOENT, "link", from);
  if (target->node != 0) return refuse(EEXIST, "link", from);
  if (!has_links) return refuse(EXDEV, "link", from);
  change_names(target->dir, {{target->name, source->node}});
  return {};
}

Result<void> MemDisk::unlink(const std::string& path) {
  TRY(enter(Call::kUnlink, path));
  const auto place = find(path);
  if (!place || place->node == 0) return refuse(ENOENT, "remove", path);
  if (nodes_[place->node].is_dir) return refuse(EISDIR, "remove", path);
  change_names(place->dir, {{place->name, 0}});
  return {};
}

Result<void> MemDisk::remove_dir(const std::string& path) {
  TRY(enter(Call::kRemoveDir, path));
  const auto place = find(path);
  if (!place || place->node == 0) return refuse(ENOENT, "remove directory", path);
  if (!nodes_[place->node].names.empty()) return refuse(ENOTEMPTY, "remove directory", path);
  change_names(place->dir, {{place->name, 0}});
  return {};
}

Result<void> MemDisk::sync_dir(const std::string& path) {
  TRY(enter(Call::kSyncDir, path));
  const auto place = find(path);
  if (!place || place->node == 0) return refuse(ENOENT, "sync", path);
  folder_to_medium(place->node);
  return {};
}

Result<void> MemDisk::sync_all() {
  TRY(enter(Call::kSync, "/"));
  for (const NameChange& change : std::exchange(journal_, {}))
    names_to_medium(change);
  for (auto& [id, node] : nodes_)
    to_medium(node);
  return {};
}

/// With one journal all that came before the folder's last change is on the medium too.
void MemDisk::folder_to_medium(NodeId dir) {
  std::vector<NameChange> rest;
  std::size_t last = 0;
  for (std::size_t i = 0; i < journal_.size(); ++i)
    if (journal_[i].dir == dir) last = i + 1;
  for (std::size_t i = 0; i < journal_.size(); ++i) {
    if (one_journal_ ? i < last : journal_[i].dir == dir) {
      names_to_medium(journal_[i]);
    } else {
      rest.push_back(std::move(journal_[i]));
    }
  }
  journal_ = std::move(rest);
}

Result<FsKind> MemDisk::kind(const std::string&) {
  return FsKind{"memory", false};
}

Result<std::string> MemDisk::boot_id() {
  return fmt::format("boot-{}", boot_);
}

std::optional<std::string> MemDisk::content(const std::string& path) const {
  const auto place = find(path);
  if (!place || place->node == 0) return std::nullopt;
  return nodes_.at(place->node).seen;
}

std::vector<std::string> MemDisk::tree(const std::string& path) const {
  std::vector<std::string> out;
  const auto place = find(path);
  if (!place || place->node == 0) return out;
  for (const auto& [name, node] : nodes_.at(place->node).names) {
    out.push_back(join_path(path, name));
    if (!nodes_.at(node).is_dir) continue;
    const auto below = tree(out.back());
    out.insert(out.end(), below.begin(), below.end());
  }
  return out;
}

}  // namespace spool::test
