#pragma once
/// What produce knows of one input file, and its line in the state file of --resume.

#include <memory>
#include <optional>
#include <string>

#include "files/file_text.h"
#include "format/framing.h"

namespace spool {

struct TrackedFile {
  static constexpr std::size_t kLeadBytes = 256;
  static constexpr std::size_t kHeadBytes = std::size_t{64} << 10;

  std::int32_t source = 0;  ///< for ResumingProducer
  std::string name;         ///< as the user gave it
  std::string origin;       ///< its absolute form
  std::string home;         ///< where that name led; rotation moves the file away from there
  std::string path;         ///< where it was last seen
  FileVersion version;      ///< as it was last seen; no id once its content was overwritten
  /// Rotated files of its home that are older than this predate the first run, and are not loaded.
  std::int64_t since_ns = 0;
  bool gone = false;
  bool done = false;  ///< all of this version is stored

  Sample stored;  ///< of all the text that has become records; its size is the position
  Sample lead;    ///< of the first line, up to kLeadBytes
  Sample head;    ///< of up to kHeadBytes at the start; saved before the first record is sent
  Sample tail;    ///< of the last bytes of `stored`
  Framer::Mark mark;
  std::string dialect;
  /// Where a record was ended by a pause or a rotation, and not by the text. It is saved before
  /// that record is sent, so that a rerun ends it at the same place.
  std::int64_t cut = 0;
  /// What --after may do with it.
  enum class Fate : std::uint8_t {
    kStored,   ///< each record so far is in a topic
    kLacking,  ///< one may not be, so the file stays
    kLeaving,  ///< it is being disposed of, and is forgotten once it is gone
  };
  Fate fate = Fate::kStored;

  // Not saved.
  std::shared_ptr<OpenFile> open;  ///< with -f, so that it can be finished wherever it is moved
  bool wanted = false;             ///< the command line covers it
  bool verified = false;           ///< this process has checked its content
  bool fresh = false;              ///< its source may have belonged to a forgotten file
  bool superseded = false;         ///< its origin is a link that leads elsewhere now
  bool twinned = false;            ///< a copy of it was skipped, and would be new without it
  bool skips = false;              ///< --skip-existing has yet to pass over its text
  bool inspected = false;
  bool failed = false;          ///< this version is not to be read, and the user was told
  bool stalled = false;         ///< its unfinished last record waits for more text
  bool noticed = false;         ///< and the user was told
  std::int64_t changed_ms = 0;  ///< when this process saw a new version, by the steady clock

  [[nodiscard]] static Sample lead_of(std::string_view start);
  [[nodiscard]] bool rotated() const { return gone || superseded || path != home; }
  /// Whether it has not changed for that long.
  [[nodiscard]] bool idle_for(std::int64_t ms) const;

  [[nodiscard]] std::string note() const;
  [[nodiscard]] static std::optional<TrackedFile> from_note(const std::string& note);
};

}  // namespace spool
