#pragma once
/// Offsets in a file of the user: lines `TOPIC PARTITION OFFSET`, the next offset to read each, in
/// the order of topics and partitions. reset-offsets --from-file reads it too. A comment `# TOPIC
/// ID` in front of a topic says which one the offsets are of: another one may be made under its
/// name. It may be missing, and so may a comment `# TOPIC PARTITION WITNESS` in front of an offset.
/// A comment `# TOPIC WORD...` has the topic's JobDefinition, in the words of a CommitNote.

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "backend/commit_note.h"
#include "backend/user_file.h"
#include "base/result.h"
#include "base/uuid.h"
#include "group/offset_store.h"
#include "io/fs.h"

namespace spool {

/// One line; nullopt when it does not fit.
[[nodiscard]] std::optional<std::pair<TopicPartition, Offset>> parse_offset_line(
    std::string_view line);

/// A `# TOPIC ID` comment; nullopt for any other line.
[[nodiscard]] std::optional<std::pair<std::string, Uuid>> parse_topic_id_line(
    std::string_view line);

/// The topics that are there now, as far as they have ids.
using TopicIds = std::map<std::string, Uuid>;

/// See Consumer::witness().
using OffsetWitnesses = std::map<TopicPartition, std::string>;

struct OffsetsFile {
  std::map<TopicPartition, Offset> offsets;
  TopicIds ids;  ///< of the topics that the offsets are of
  OffsetWitnesses witnesses;
  std::map<std::string, CommitNote> notes;  ///< by topic
};

/// A missing file is empty. Offsets of a topic that has another id in `ids` are left out: it was
/// deleted. Errc::kInvalid names the line that does not fit.
[[nodiscard]] Result<OffsetsFile> read_offsets_file(Fs& fs, const std::string& path,
                                                    const TopicIds& ids);
/// Changes these entries and leaves the others but for those that read_offsets_file() leaves out;
/// the file is replaced as a whole, and durable on return. The caller excludes other writers.
[[nodiscard]] Result<void> update_offsets_file(Fs& fs, const std::string& path,
                                               const std::map<TopicPartition, Offset>& changes,
                                               const TopicIds& ids,
                                               const OffsetWitnesses& witnesses,
                                               const CommitNote& note);

}  // namespace spool
