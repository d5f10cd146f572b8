#pragma once
/// The folder that a load reads: real files, whose times, inodes and writers are simulated. Other
/// processes act on it between any two system calls of the command.
///
/// The linker's --wrap puts this between the product and the C library.

#include <functional>
#include <map>
#include <string>
#include <sys/stat.h>

#include "world.h"

namespace spool::sim {

class InputFolder {
 public:
  struct File {
    int fd = -1;  ///< stays open, so that no other file gets its real inode
    std::uint64_t inode = 0;
    std::int64_t born_ns = 0;
    std::int64_t modified_ns = 0;
    std::int64_t changed_ns = 0;
    bool open_for_writing = false;
    std::string text;
    std::size_t synced = 0;  ///< so much of the text survives a power cut
  };

  /// Creates the folder. Without `leases` the command cannot see who writes a file.
  InputFolder(World& world, std::string path, bool leases);
  /// Removes it.
  ~InputFolder();
  InputFolder(const InputFolder&) = delete;
  InputFolder& operator=(const InputFolder&) = delete;

  // The calls of other processes. Names are relative to the folder.
  /// A new file, open for writing.
  File& create(const std::string& name);
  void append(File& file, std::string_view text);
  void truncate(File& file);
  /// A power cut drops the text after `kept` bytes, or leaves zeros in its place.
  void lose_end(File& file, std::size_t kept, bool zeros);
  void set_modified(File& file, std::int64_t ns);
  void rename(const std::string& from, const std::string& to);
  void remove(const std::string& name);
  [[nodiscard]] bool has(const std::string& name) const;

  [[nodiscard]] const std::string& path() const { return path_; }
  /// The names of the files in the folder itself.
  [[nodiscard]] std::vector<std::string> list() const;
  /// Runs the command, and `between_calls` before each of its calls on files.
  int watch(const std::function<void()>& between_calls, const std::function<int()>& command);

  // For the wrappers.
  /// Null unless the command is the caller.
  [[nodiscard]] static InputFolder* of_command();
  /// False if the command is dead.
  bool before_call();
  [[nodiscard]] File* find(int fd, const char* path);
  void note_change(File& file) { file.changed_ns = stamp(); }
  [[nodiscard]] bool has_leases() const { return leases_; }

 private:
  [[nodiscard]] std::int64_t stamp();
  [[nodiscard]] std::string path_of(const std::string& name) const { return path_ + '/' + name; }

  World& world_;
  const std::string path_;
  const bool leases_;
  std::map<ino_t, File> files_;  ///< by their real inodes
  std::int64_t stamped_ns_ = 0;
  const std::function<void()>* between_calls_ = nullptr;
};

}  // namespace spool::sim
