#pragma once
/// `DIR/spool.undo.HASH`, a group's undo point: the offsets from before the last reset, chosen
/// start, copy or deletion that moved it. HASH is the group's XXH3-128 in hexadecimal. Text:
///
///   spool undo 1
///   group NAME                  the name's bytes in hexadecimal
///   TOPIC PARTITION OFFSET ID METADATA
///                               OFFSET `-`: there was none; ID of the topic, and `=` followed by
///                               the escaped commit metadata, each `-` or missing where it was not
///                               known
///   xxh3 HEX

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/uuid.h"
#include "group/offset_store.h"
#include "io/atomic_file.h"

namespace spool {

/// Another topic may have the name by now.
struct OffsetBefore {
  std::optional<Offset> offset;
  std::optional<Uuid> topic_id{};
  std::optional<std::string> metadata{};  ///< that was committed with the offset

  bool operator==(const OffsetBefore&) const = default;
};
using OffsetsBefore = std::map<TopicPartition, OffsetBefore>;

/// The five words of a partition, without a line end.
[[nodiscard]] std::string undo_row(const TopicPartition& at, const OffsetBefore& entry);
/// Takes such a row off `text`, and adds it unless `out` has the partition. False if malformed.
[[nodiscard]] bool take_undo_row(std::string_view& text, OffsetsBefore& out);
/// Any text as one word of printable ASCII, with %XX for the other bytes; and the way back.
[[nodiscard]] std::string escape_undo_word(std::string_view text);
[[nodiscard]] std::string unescape_undo_word(std::string_view word);

/// Creates the folder of undo points, and its parents, for this user alone.
[[nodiscard]] Result<void> make_private_dirs(Fs& fs, const std::string& path,
                                             Durability durability = Durability::kNamed);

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
