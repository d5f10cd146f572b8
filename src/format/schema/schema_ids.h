#pragma once
/// Which schema id each Avro file decodes. Avro data does not name its fields, so without a
/// registry a file would misread the records of another version. A file therefore takes the id of
/// the first record that it decodes, and a job saves that id with the file's checksum.

#include <map>
#include <mutex>
#include <set>
#include <string>
#include <string_view>

namespace spool::schema {

/// Shared by all decoders of a command. Thread-safe.
class SchemaIds {
 public:
  /// Announces a file that this run uses for the "key" or the "value". Returns its name for the
  /// other functions, as in "value:1a2b3c4d".
  [[nodiscard]] std::string open(std::string_view part, std::string_view schema_text);
  /// Returns the id of the file. If it has none yet, it takes `id` if `decodes` is true.
  [[nodiscard]] std::string id_of(const std::string& file, const std::string& id, bool decodes);

  /// Returns one word with the ids of this run's files, as in "value:1a2b3c4d:7", or nothing.
  [[nodiscard]] std::string text() const;
  /// Takes the text() of an earlier run. A file that has an id already keeps it.
  void remember(std::string_view text);
  /// Does both for the `keys` of a resume file: remembers the saved ids, and then replaces them.
  void update_saved(std::set<std::string>& keys);

 private:
  struct File {
    std::string id;
    bool is_open = false;
  };
  mutable std::mutex mutex_;
  std::map<std::string, File> files_;
};

}  // namespace spool::schema
