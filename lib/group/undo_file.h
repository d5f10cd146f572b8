#pragma once
/// `DIR/spool.undo.HASH`, one for each group that was ever reset: the offsets from before the last
/// reset that moved it. HASH is the group's XXH3-128 in hexadecimal. Text:
///
///   spool undo 1
///   group NAME                  the name's bytes in hexadecimal
///   TOPIC PARTITION OFFSET ID   OFFSET `-`: there was none; ID of the topic, `-` or missing where
///                               it was not known
///   xxh3 HEX

#include <map>
#include <optional>
#include <string>

#include "base/uuid.h"
#include "group/offset_store.h"

namespace spool {

/// Another topic may have the name by now.
struct OffsetBefore {
  std::optional<Offset> offset;
  std::optional<Uuid> topic_id{};

  bool operator==(const OffsetBefore&) const = default;
};
using OffsetsBefore = std::map<TopicPartition, OffsetBefore>;

struct UndoFile {
  UndoFile(Fs& files, const std::string& dir, std::uint32_t file_mode, std::string group_name);
  UndoFile(const LogEnv& env, std::string group_name)
      : UndoFile(env.fs, env.root, env.file_mode, std::move(group_name)) {}

  /// Errc::kNotFound if there is no file, Errc::kCorrupt if it is damaged.
  [[nodiscard]] Result<OffsetsBefore> read() const;
  /// Durable on return.
  [[nodiscard]] Result<void> write(const OffsetsBefore& before) const;

  Fs& fs;
  std::string path;
  std::uint32_t mode;
  std::string group;
};

}  // namespace spool
