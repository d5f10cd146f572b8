#pragma once
/// Reading offloaded segments. The library knows which ones there are; the program that uses it
/// supplies their bytes.

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "log/producer_replay.h"
#include "log/remote_log.h"

namespace spool {

/// Thread-safe, and so are its readers.
class SegmentSource {
 public:
  class Reader {
   public:
    virtual ~Reader() = default;
    /// Fills `out`, which lies within the object. Errc::kNotFound if the object is missing,
    /// Errc::kCorrupt if it is too short, Errc::kUnreachable if the store is down or is not the
    /// directory's.
    [[nodiscard]] virtual Result<void> read(MutableBytes out, std::int64_t at) = 0;
    [[nodiscard]] virtual std::string url() const = 0;
  };

  virtual ~SegmentSource() = default;
  /// Opens an object in the store of the directory. `streamed` is the number of bytes that the
  /// caller has just read in sequence, which sets the initial read-ahead.
  [[nodiscard]] virtual Result<std::unique_ptr<Reader>> open(const LogEnv& env,
                                                             const std::string& key,
                                                             std::int64_t size,
                                                             std::int64_t streamed) = 0;
};

/// Opens one of kRemoteSuffixes for reading; the file borrows `env` and `place`. If the object is
/// missing, reads fail with Errc::kCorrupt, or with Errc::kNotFound if the segment has left the
/// manifest meanwhile.
[[nodiscard]] Result<std::unique_ptr<File>> open_remote(const LogEnv& env,
                                                        const PartitionPlace& place,
                                                        const RemoteSegment& segment,
                                                        std::string_view suffix);

/// Opens the .log so that it ends at offset `until`, where the next segment takes over.
[[nodiscard]] Result<std::unique_ptr<File>> open_remote_records(const LogEnv& env,
                                                                const PartitionPlace& place,
                                                                const RemoteSegment& segment,
                                                                Offset until,
                                                                std::int64_t streamed);

/// Like position_for(), with the remote index.
[[nodiscard]] std::int64_t remote_position_for(const LogEnv& env, const PartitionPlace& place,
                                               const RemoteSegment& segment, File& log,
                                               Offset target);

/// Every other transaction with records in the segment was committed.
[[nodiscard]] Result<std::vector<AbortedEntry>> read_remote_aborted(const LogEnv& env,
                                                                    const PartitionPlace& place,
                                                                    const RemoteSegment& segment);

/// Reads an object and compares it with the manifest. Errc::kCorrupt.
[[nodiscard]] Result<void> check_remote(const LogEnv& env, const PartitionPlace& place,
                                        const RemoteSegment& segment, std::string_view suffix,
                                        const std::function<void(Bytes piece)>& on_piece);

}  // namespace spool
