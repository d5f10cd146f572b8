#pragma once
/// What a job remembers in order to judge its deliveries. It is saved as words in the note of the
/// job's options, where older releases ignore it.

#include <map>
#include <string>
#include <vector>

#include "engine/files/tracked_file.h"

namespace spool {

class SavedValidation {
 public:
  /// About one version of a file. -1 stands for none.
  struct Review {
    /// It was rolled back for this KeepReason, so a run that stores it all the same confirms it.
    std::int64_t refused_for = -1;
    // It is stored, and its doubt ends once all of these are settled.
    std::int64_t header = -1;      ///< it has only this header, which has to be a usual one
    std::int64_t skip_lines = -1;  ///< --skip-lines has to confirm this guess
    std::int64_t oldest_ms = -1;   ///< the topic's retention has to cover this timestamp,
    std::int64_t deleted = -1;     ///< to have deleted at most so many records,
    std::int64_t bytes = -1;       ///< and to keep so many bytes of a partition
  };

  /// The first runs that stored rows while the job had only one header.
  struct ExpectedColumns {
    std::int64_t runs = 0;
    std::int64_t skip_lines = -1;      ///< of the last of them; -1 without the option
    std::vector<std::uint32_t> names;  ///< HeaderCheck::names()
  };
  ExpectedColumns routine;

  /// Ignores a word that it does not know.
  void parse_word(std::string_view word);
  /// Each with a blank before it.
  [[nodiscard]] std::string words() const;

  /// The latest headers under which rows were stored, by HeaderCheck::checksum().
  [[nodiscard]] const std::vector<std::uint32_t>& usual_headers() const { return headers_; }
  void add_usual_header(std::uint32_t header);
  [[nodiscard]] const std::vector<std::uint32_t>& confirmed_headers() const { return confirmed_; }
  /// Also makes it a usual one.
  void confirm_header(std::uint32_t header);

  [[nodiscard]] Review review(const FileVersion& version) const;
  void set_review(const FileVersion& version, const Review& review);
  /// Older releases made the device number part of the key of a file without a birth time.
  void upgrade_keys(const std::vector<TrackedFile>& files);
  /// Forgets the reviews of all other files.
  void keep_only(const std::vector<TrackedFile>& files);

 private:
  std::vector<std::uint32_t> headers_;
  std::vector<std::uint32_t> confirmed_;
  std::map<std::string, Review> reviews_;
};

}  // namespace spool
