#pragma once
/// The last files that --after has removed, so that one that is delivered again is noticed. A
/// checkpoint has them as words `removed=NAME,SIZE,CRC` in the note of the options, where older
/// releases ignore them.

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

namespace spool {

class RemovedFiles {
 public:
  struct File {
    std::uint32_t name = 0;  ///< the checksum of its absolute path
    std::int64_t bytes = 0;  ///< this and the next: of its text
    std::uint32_t crc = 0;
    bool operator==(const File&) const = default;
  };

  void add(const File& file);
  [[nodiscard]] bool contains(const File& file) const;

  /// Each has a blank before it.
  [[nodiscard]] std::string words() const;
  /// Ignores other words.
  void parse_word(std::string_view word);

 private:
  std::deque<File> files_;  ///< the oldest first
};

}  // namespace spool
