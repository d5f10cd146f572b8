#pragma once
/// Records for people and spreadsheets: --pretty, --csv and --embed-json.

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/reporter.h"
#include "engine/consume/format_out.h"
#include "format/jq/json_query.h"

namespace spool {

/// A line about the record, then its value, indented if it is JSON. Escapes all control characters
/// of the record, so the result must not be escaped again.
class PrettyView {
 public:
  [[nodiscard]] static Result<PrettyView> make(bool with_topic, bool color, bool on_terminal);
  void append(const RecordContext& context, std::string& out) const;

 private:
  void paint(std::string_view color, std::string_view text, std::string& out) const;
  [[nodiscard]] bool append_json(std::string_view value, std::string& out) const;

  std::optional<OutputFormat> place_;
  mutable std::string line_;  ///< the place of the present record
  bool color_ = false;
  bool on_terminal_ = false;
};

class CsvView {
 public:
  /// Errc::kUsage.
  [[nodiscard]] static Result<CsvView> make(std::string_view columns, bool formula_guard,
                                            const Reporter& reporter);
  /// Makes it say when the guard first changes a cell, which a program would take for data.
  void report_guard() { reports_guard_ = true; }
  void omit_header() { has_header_ = false; }
  /// With `*`, the first record decides the columns, and append() prints the header before it.
  [[nodiscard]] bool learns_columns() const { return star_.has_value(); }
  /// For the view of another thread: copies the columns that `*` has in `main`, and leaves the
  /// header and the warning to `main`. False if `main` has not learnt its columns yet.
  [[nodiscard]] bool adopt_columns(const CsvView& main);
  /// Whether append() would warn of a record that fails check_fields().
  [[nodiscard]] bool warns_of_fields() const { return star_ && !warned_; }
  [[nodiscard]] std::string header() const;
  void append(const RecordContext& context, std::string& out) const;
  /// Errc::kInvalid if `*` would leave out a field of the record. The caller adds its place.
  [[nodiscard]] Result<void> check_fields(const RecordView& record) const;
  void report_failures() const;

 private:
  /// Has one of the two.
  struct Column {
    std::optional<JsonQuery> path;
    std::optional<OutputFormat> field;
    std::string title;
    bool is_member = false;  ///< `path` reads the value's field whose name is `title`
  };
  void learn_columns(const RecordContext& context, std::string& out) const;
  void finish_cell(std::size_t begin, std::string& out) const;

  mutable std::vector<Column> columns_;
  std::optional<std::size_t> star_;  ///< where its columns go
  /// Once `*` has its columns: the titles of all that have a path.
  mutable std::optional<std::set<std::string, std::less<>>> learnt_;
  mutable bool warned_ = false;
  bool has_header_ = true;
  bool formula_guard_ = true;
  mutable bool reports_guard_ = false;
  Reporter reporter_;
};

/// Appends `value` without whitespace between its tokens, and returns true, if it is JSON that
/// `produce -J` would restore: not a string, null or {"base64": ...}.
[[nodiscard]] bool append_embeddable_json(std::string_view value, std::string& out);

}  // namespace spool
