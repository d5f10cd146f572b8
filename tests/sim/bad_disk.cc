#include "bad_disk.h"

#include "base/check.h"
#include "io/atomic_file.h"
#include "log/inventory.h"

namespace spool::sim {

void BadDisk::write(const std::string& path, const std::string& content) {
  const auto file = machine_.disk.open(path, OpenMode::kReplace, 0600);
  CHECK(file && (*file)->write_at(as_bytes(content), 0) && (*file)->sync());
}

void BadDisk::damage(bool may_shorten) {
  test::MemDisk& disk = machine_.disk;
  disk.heal();
  disk.die_at(0);
  std::vector<std::string> paths = disk.tree(kPartitionDir);
  std::erase_if(
      paths, [&, segment = !spares_segments_ && world_.chance(75)](const std::string& path) {
        // These two can be rebuilt only from intact segments.
        if (!spares_segments_ && (path.ends_with(kInventoryFile) || path.ends_with(kEpochFile)))
          return true;
        return path.ends_with(kLogSuffix) != segment || disk.content(path)->empty();
      });
  if (paths.empty()) return;
  world_.count("damaged files");
  const std::string& path = world_.pick(paths);
  std::string content = *disk.content(path);
  const auto at = static_cast<std::size_t>(world_.pick(0, std::ssize(content) - 1));
  if (!may_shorten || world_.chance(30)) {
    world_.trace("node {} has a wrong byte at {} of {} in {}", machine_.id, at, content.size(),
                 path);
    content[at] = static_cast<char>(~content[at]);
    write(path, content);
  } else if (world_.chance(50)) {
    world_.trace("node {} loses the bytes from {} on of {}", machine_.id, at, path);
    write(path, content.substr(0, at));
  } else {
    world_.trace("node {} loses {}", machine_.id, path);
    CHECK(disk.unlink(path) && disk.sync_dir(kPartitionDir));
  }
}

void BadDisk::back_up() {
  world_.trace("node {} is backed up", machine_.id);
  backup_ = {{kLogDir, std::nullopt}};
  for (const std::string& path : machine_.disk.tree(kLogDir))
    backup_[path] = machine_.disk.stat(path)->is_dir ? std::nullopt : machine_.disk.content(path);
  backup_watermark_ = machine_.watermark;
  backup_directory_ = machine_.directory;
}

void BadDisk::restore() {
  const bool empty = world_.chance(50);
  world_.trace("node {} is restored {}", machine_.id,
               empty ? "to an empty disk" : "over its directory");
  world_.count("restored copies");
  test::MemDisk& disk = machine_.disk;
  if (empty) disk = test::MemDisk(world_.random()());
  for (const auto& [path, content] : std::exchange(backup_, {})) {
    if (content) write(path, *content);
    CHECK(disk.stat(path) || disk.make_dir(path, 0700));
    CHECK(disk.sync_dir(parent_path(path)));
  }
  machine_.watermark = backup_watermark_;
  machine_.directory = backup_directory_;
  machine_.is_copy = true;
}

void BadDisk::replace() {
  world_.trace("node {} gets an empty disk", machine_.id);
  world_.count("replaced disks");
  machine_.disk = test::MemDisk(world_.random()());
  machine_.watermark = {};
  machine_.directory = Uuid::random();
  machine_.is_copy = false;
}

}  // namespace spool::sim
