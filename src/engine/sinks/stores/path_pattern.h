#pragma once
/// The value of --to-file: a path with times for strftime(3), and jq expressions such as
/// `\(.user)`. No text of a record can name another folder or a hidden file.

#include <ctime>
#include <optional>
#include <string>
#include <vector>

#include "format/jq/json_query.h"
#include "record/compress.h"

namespace spool {

/// The path of a file is root(), a stem, the stamp of its commit, and suffix(). It is not
/// thread-safe.
class PathPattern {
 public:
  /// Fails with Errc::kUsage.
  [[nodiscard]] static Result<PathPattern> compile(std::string text);

  /// This is the folder before the first variable. It ends in a slash.
  [[nodiscard]] const std::string& root() const { return root_; }
  /// This is the pattern's text after root().
  [[nodiscard]] const std::string& relative() const { return relative_; }
  [[nodiscard]] const std::string& suffix() const { return suffix_; }
  [[nodiscard]] bool has_times() const { return has_times_; }
  /// Returns whether `test` is true for one of its expressions.
  [[nodiscard]] bool has_field(bool (*test)(const JsonQuery&)) const {
    for (const Part& part : parts_)
      if (part.field && test(*part.field)) return true;
    return false;
  }
  [[nodiscard]] std::optional<Codec> codec() const;
  [[nodiscard]] bool names_csv() const;

  /// Returns the stem for a record, with its time in the local zone. Errc::kInvalid means a bad
  /// record.
  [[nodiscard]] Result<std::string> stem_of(const JsonInput& input);
  /// Returns the path below root() that a commit at that time gives a stem.
  [[nodiscard]] std::string file_of(std::string_view stem, std::int64_t commit_ms) const;
  /// Returns whether any file of the pattern may exist, also one that another program has
  /// compressed.
  [[nodiscard]] bool has_files() const;

 private:
  /// Text for strftime(3), and then perhaps an expression.
  struct Part {
    std::string format;
    std::optional<JsonQuery> field;
    std::optional<std::time_t> second;  ///< `text` is for this time.
    std::string text;
  };

  [[nodiscard]] Result<void> compile_parts(std::string_view rest);
  [[nodiscard]] static Result<void> append_time(Part& part, TimestampMs time, std::string& out);
  [[nodiscard]] Result<void> append_field(const JsonQuery& field, const JsonInput& input,
                                          std::string& out);

  std::string root_;
  std::string relative_;
  std::vector<Part> parts_;
  std::string suffix_;
  bool has_times_ = false;
  std::string field_text_;  ///< It is scratch space.
};

}  // namespace spool
