#include "tier/file_store.h"

#include <algorithm>
#include <fcntl.h>
#include <vector>

#include <fmt/format.h>

#include "base/buffer.h"
#include "base/printable.h"
#include "base/uuid.h"

namespace spool::tier {
namespace {

class FileStore final : public ObjectStore {
 public:
  FileStore(Fs& fs, std::string root) : fs_(fs), root_(std::move(root)) {}

  std::string endpoint() override { return {}; }

  Result<> read(const std::string& key, std::int64_t at, MutableBytes out,
                const Cancelled& /*cancelled*/) override {
    return with_url("read", key, [&]() -> Result<> {
      TRY(check_mounted());
      TRY_ASSIGN(const std::string path, path_of({key}));
      auto file = fs_.open(path, OpenMode::kRead, 0);
      if (!file) {
        TRY(check_mounted());
        return fail(file.error());
      }
      return read_exactly(**file, out, at);
    }());
  }

  Result<> write(const std::string& key, File& from, std::int64_t size, const Progress& progress,
                 const Cancelled& cancelled) override {
    const Object upload{key, size, Uuid::random().text()};
    Result<> stored = store(upload, from, progress, cancelled);
    if (!stored) (void)unlink(upload);
    if (!stored && stored.error().code == Errc::kNotFound) stored.error().code = Errc::kUnreachable;
    return with_url("write", key, std::move(stored));
  }

  Result<> list(const std::string& prefix, const Visitor& visit,
                const Cancelled& cancelled) override {
    return find(prefix, false, visit, cancelled);
  }

  Result<> list_uploads(const std::string& prefix, const Visitor& visit,
                        const Cancelled& cancelled) override {
    TRY(with_url("list", prefix, check_mounted()));
    return find(prefix, true, visit, cancelled);
  }

  Result<> remove(const Object& object, const Cancelled& /*cancelled*/) override {
    TRY(with_url("delete", object.key, check_mounted()));
    return with_url("delete", object.key, unlink(object));
  }

 private:
  /// An unfinished upload is the file KEY.ID.upload.
  static constexpr std::string_view kUploadSuffix = ".upload";
  static constexpr std::size_t kUploadIdBytes = 22;
  static constexpr std::int64_t kChunkBytes = 1 << 20;

  template <class T>
  Result<T> with_url(const char* verb, const std::string& key, Result<T> result) const {
    if (!result) {
      result.error().context = fmt::format("cannot {} file://{}/{}: {}", verb, root_,
                                           printable(key), result.error().context);
    }
    return result;
  }

  Result<std::string> path_of(const Object& object) const {
    std::string name = object.key;
    if (!object.upload_id.empty()) name += fmt::format(".{}{}", object.upload_id, kUploadSuffix);
    if (!is_plain_path(object.key)) return fail(Errc::kInvalid, "invalid object key");
    return join_path(root_, name);
  }

  static Object object_of(const std::string& name) {
    const std::size_t tail = 1 + kUploadIdBytes + kUploadSuffix.size();
    if (name.size() > tail && name.ends_with(kUploadSuffix) && name[name.size() - tail] == '.') {
      return {name.substr(0, name.size() - tail), 0,
              name.substr(name.size() - tail + 1, kUploadIdBytes)};
    }
    return {name};
  }

  Result<> check_mounted() {
    auto marker = fs_.stat(join_path(root_, kStoreMarker));
    if (marker) return {};
    if (marker.error().code == Errc::kNotFound)
      return fail(Errc::kUnreachable, fmt::format("the remote storage has no {}", kStoreMarker),
                  {"check that it is mounted"});
    if (marker.error().code == Errc::kIo) marker.error().code = Errc::kUnreachable;
    return fail(marker.error());
  }

  static Result<> read_exactly(File& file, MutableBytes out, std::int64_t at) {
    TRY_ASSIGN(const std::size_t got, file.read_at(out, at));
    if (got == out.size()) return {};
    return fail(Errc::kCorrupt,
                fmt::format("'{}' is shorter than {} bytes", file.path(), at + std::ssize(out)));
  }

  Result<> ensure_dir(const std::string& path, std::uint32_t mode) {
    Result<> made = fs_.make_dir(path, mode);
    return !made && made.error().code == Errc::kExists ? Result<>() : made;
  }

  Result<std::unique_ptr<File>> create(const std::string& path, std::uint32_t root_mode) {
    for (std::size_t slash = root_.size(); (slash = path.find('/', slash + 1)) != path.npos;)
      TRY(ensure_dir(path.substr(0, slash), root_mode));
    return fs_.open(path, OpenMode::kReplace, root_mode & 0666U);
  }

  Result<> store(const Object& upload, File& from, const Progress& progress,
                 const Cancelled& cancelled) {
    const bool is_marker = upload.key == kStoreMarker;
    TRY(is_marker ? ensure_dir(root_, 0) : check_mounted());
    TRY_ASSIGN(const FileStat root, fs_.stat(root_));
    TRY_ASSIGN(const std::string temporary, path_of(upload));
    auto file = create(temporary, root.mode);
    // A concurrent remove() may delete a new directory while it is still empty.
    for (int i = 0; i < 100 && !file && file.error().code == Errc::kNotFound; ++i)
      file = create(temporary, root.mode);
    if (!file) return fail(file.error());
    TRY(copy_verified(from, **file, upload.size, progress, cancelled));
    TRY(fs_.rename(temporary, join_path(root_, upload.key)));
    // Includes directories that another writer has created but not yet synced.
    for (std::string dir = temporary; dir != root_;)
      TRY(fs_.sync_dir(dir = parent_path(dir)));
    return is_marker ? fs_.sync_dir(parent_path(root_)) : Result<>();
  }

  static Result<> copy_verified(File& from, File& to, std::int64_t size, const Progress& progress,
                                const Cancelled& cancelled) {
    const auto load = [&](File& file, Buffer& chunk, std::int64_t at) -> Result<> {
      if (cancelled && cancelled()) return fail(Errc::kCancelled, "interrupted");
      chunk.resize(static_cast<std::size_t>(std::min(kChunkBytes, size - at)));
      return read_exactly(file, chunk.mutable_bytes(), at);
    };
    Buffer source;
    Buffer copy;
    for (std::int64_t at = 0; at < size; at += kChunkBytes) {
      TRY(load(from, source, at));
      TRY(to.write_at(source.bytes(), at));
      if (progress) progress(std::ssize(source.bytes()));
    }
    TRY(to.sync());
    // Verify what the device or file server has, rather than the page cache.
    (void)::posix_fadvise(to.descriptor(), 0, 0, POSIX_FADV_DONTNEED);
    for (std::int64_t at = 0; at < size; at += kChunkBytes) {
      TRY(load(from, source, at));
      TRY(load(to, copy, at));
      if (source.text() != copy.text())
        return fail(Errc::kIo, "verification failed: the copy differs from the local file");
    }
    return {};
  }

  /// Also removes the directories that become empty.
  Result<> unlink(const Object& object) {
    TRY_ASSIGN(const std::string path, path_of(object));
    if (auto gone = fs_.unlink(path); !gone && gone.error().code != Errc::kNotFound) return gone;
    std::string dir = parent_path(path);
    while (dir != root_ && fs_.remove_dir(dir))
      dir = parent_path(dir);
    Result<> synced = fs_.sync_dir(dir);
    return !synced && synced.error().code == Errc::kNotFound ? Result<>() : synced;
  }

  /// Skips what is deleted during the scan.
  Result<> find(const std::string& prefix, bool uploads, const Visitor& visit,
                const Cancelled& cancelled) {
    const auto failed = [&](Error error) {
      return with_url("list", prefix, Result<>(fail(std::move(error))));
    };
    for (std::vector pending{prefix.substr(0, prefix.rfind('/') + 1)}; !pending.empty();) {
      if (cancelled && cancelled()) return failed({Errc::kCancelled, 0, "interrupted"});
      const std::string dir = std::move(pending.back());
      pending.pop_back();
      auto entries = fs_.list(join_path(root_, dir));
      if (!entries) {
        if (entries.error().code != Errc::kNotFound) return failed(entries.error());
        if (fs_.stat(root_ + "/")) continue;
        return failed(
            {Errc::kUnreachable, 0, "the directory does not exist; check that it is mounted"});
      }
      for (const DirEntry& entry : *entries) {
        const std::string name = dir + entry.name + (entry.is_dir ? "/" : "");
        if (entry.is_dir) {
          if (name != "lost+found/" && name.starts_with(prefix)) pending.push_back(name);
          continue;
        }
        Object object = object_of(name);
        if (!object.key.starts_with(prefix) || object.upload_id.empty() == uploads) continue;
        const auto stat = fs_.stat(join_path(root_, name));
        if (!stat && stat.error().code == Errc::kNotFound) continue;
        if (!stat) return failed(stat.error());
        object.size = stat->size;
        TRY(visit(object));
      }
    }
    return {};
  }

  Fs& fs_;
  const std::string root_;
};

}  // namespace

std::unique_ptr<ObjectStore> make_file_store(Fs& fs, std::string root) {
  return std::make_unique<FileStore>(fs, std::move(root));
}

bool is_plain_path(std::string_view path) {
  const std::string enclosed = fmt::format("/{}/", path);
  return std::ranges::none_of(std::initializer_list<const char*>{"//", "/./", "/../"},
                              [&](const char* bad) { return enclosed.find(bad) != enclosed.npos; });
}

}  // namespace spool::tier
