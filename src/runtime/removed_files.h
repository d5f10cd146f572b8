#pragma once
/// Remembers the last files that `produce --after` has deleted or moved, so that produce can warn
/// if one arrives again with the same name and text. Only files that had records are remembered:
/// produce does not add an empty file, or one with only a CSV header.
///
/// The files are saved in the checkpoint, as extra words in the note that lists the job's options.
/// Each word is `removed=NAME,SIZE,CRC`, with the three fields of File. Older releases ignore these
/// words.

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

namespace spool {

/// Holds at most 1,000 files. The class is not thread-safe.
class RemovedFiles {
 public:
  struct File {
    std::uint32_t name = 0;  ///< The checksum of its absolute path.
    std::int64_t bytes = 0;  ///< The length of its text.
    std::uint32_t crc = 0;   ///< The checksum of its text.
    bool operator==(const File&) const = default;
  };

  /// Adds a file, and forgets the oldest one if the list is full.
  void add(const File& file);
  [[nodiscard]] bool contains(const File& file) const;

  /// Returns the files as words for the note, each with a blank before it.
  [[nodiscard]] std::string words() const;
  /// Adds the file that a `removed=` word of the note describes. Other words are ignored.
  void parse_word(std::string_view word);

 private:
  std::deque<File> files_;  ///< The oldest file comes first.
};

}  // namespace spool
