#pragma once
/// The store that holds offloaded segments: an S3 bucket or a directory.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"
#include "io/fs.h"

namespace spool::tier {

/// Marks the root of a store. A directory without it counts as not mounted.
inline constexpr const char* kStoreMarker = "spool.store";

/// Keys are relative to the store's URL, and their components are separated by slashes.
///
/// Thread-safe. Calls block, and retry what may be transient a bounded number of times. Errors
/// name the URL of the object. Errc::kUnreachable: the store is down, the bucket or directory is
/// missing, or the credentials are missing or refused. Errc::kCancelled: `cancelled`
/// returned true. Errc::kNotFound is only for a missing object in a working store.
class ObjectStore {
 public:
  /// Polled at least every 100 ms while a call waits.
  using Cancelled = std::function<bool()>;
  /// Gets the number of bytes that were stored since its last call.
  using Progress = std::function<void(std::int64_t bytes)>;

  struct Object {
    std::string key;
    std::int64_t size = 0;
    std::string upload_id = {};  ///< only for an unfinished upload
  };

  /// May call the store. An error ends the listing.
  using Visitor = std::function<Result<void>(const Object&)>;

  virtual ~ObjectStore() = default;

  /// The server that requests go to at present; empty for a directory.
  [[nodiscard]] virtual std::string endpoint() = 0;

  /// Fills `out` from byte `at` on. Errc::kCorrupt if the object ends before `out` is full.
  [[nodiscard]] virtual Result<void> read(const std::string& key, std::int64_t at, MutableBytes out,
                                          const Cancelled& cancelled) = 0;
  /// Stores the first `size` bytes of `from`, or replaces the object. On success the object is
  /// durable and has been verified. It never exists in part.
  [[nodiscard]] virtual Result<void> write(const std::string& key, File& from, std::int64_t size,
                                           const Progress& progress,
                                           const Cancelled& cancelled) = 0;
  /// Visits the objects whose keys start with `prefix`, at any depth and in any order.
  [[nodiscard]] virtual Result<void> list(const std::string& prefix, const Visitor& visit,
                                          const Cancelled& cancelled) = 0;
  /// The same for uploads that are in progress or were abandoned, if the server can list them.
  [[nodiscard]] virtual Result<void> list_uploads(const std::string& prefix, const Visitor& visit,
                                                  const Cancelled& cancelled) = 0;
  /// Deletes an object or aborts an unfinished upload. Succeeds if it is already gone.
  [[nodiscard]] virtual Result<void> remove(const Object& object, const Cancelled& cancelled) = 0;
};

/// Checks `s3://BUCKET[/PREFIX]` or `file:///PATH` and removes trailing slashes. The result has no
/// control characters. Errc::kUsage.
[[nodiscard]] Result<std::string> normalize_store_url(std::string_view url);

/// The path of a normalized `file://` URL; nullopt for any other.
[[nodiscard]] std::optional<std::string> store_directory(const std::string& url);

/// Takes a normalized URL. Sends no request and loads no library yet.
[[nodiscard]] Result<std::unique_ptr<ObjectStore>> open_object_store(const std::string& url);

}  // namespace spool::tier
