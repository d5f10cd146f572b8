#pragma once
/// Formats records for `consume --pretty`, `--csv` and `--embed-json`. The Printer owns one view,
/// and calls it for each selected record. Even the const functions change a view's state, so each
/// thread needs its own.

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/reporter.h"
#include "engine/output_formats/format_out.h"
#include "format/jq/json_query.h"

namespace spool {

/// Prints a heading with the record's time, partition, offset, key and headers, and then its value
/// on indented lines. A JSON value is pretty-printed, and a tombstone is named in the heading. All
/// control characters are escaped, except tabs in text, so the result must not be escaped again.
class PrettyView {
 public:
  /// `with_topic` adds the topic to the heading. With `on_terminal`, the time is local instead of
  /// UTC, and JSON escapes of visible characters beyond ASCII are decoded.
  [[nodiscard]] static Result<PrettyView> make(bool with_topic, bool color, bool on_terminal);
  void append(const RecordContext& context, std::string& out) const;

 private:
  void paint(std::string_view color, std::string_view text, std::string& out) const;
  [[nodiscard]] bool append_json(std::string_view value, std::string& out) const;

  std::optional<OutputFormat> heading_format_;
  mutable std::string heading_;  ///< This buffer is reused for each record.
  bool color_ = false;
  bool on_terminal_ = false;
};

/// Prints each record as a CSV row, as in `--csv 'offset,key,.user.name'`. A column is a jq path
/// into the value, or one of the words key, value, timestamp, topic, partition and offset. The
/// column `*` expands to one column for each field that admit_fields() has seen before the first
/// row, in the order in which they appeared, unless the field has a column of its own.
///
/// The formula guard puts an apostrophe before a cell that a spreadsheet would run as a formula,
/// such as =1+2. It leaves negative amounts such as -$1,250.00 alone.
class CsvView {
 public:
  /// Parses the comma-separated `columns`. Fails with Errc::kUsage for an invalid one.
  /// `formula_guard` turns the formula guard on.
  [[nodiscard]] static Result<CsvView> make(std::string_view columns, bool formula_guard,
                                            const Reporter& reporter);
  /// Makes the view report the first cell that the formula guard changes. This is for --pipe, whose
  /// command would take the apostrophe for data.
  void report_guard() { reports_guard_ = true; }
  void omit_header() { has_header_ = false; }
  /// Returns whether there is a `*`. The first append() of a value then fixes the columns, and
  /// prints the header before its row.
  [[nodiscard]] bool learns_columns() const { return star_end_.has_value(); }
  /// Gives a worker thread's view the columns that `*` has expanded to in `main`, the view of the
  /// main thread. Returns false if `main` has not fixed them yet. Only `main` prints the header.
  [[nodiscard]] bool adopt_columns(const CsvView& main);
  /// Returns the header line. The line is empty after omit_header(), or if `*` is not fixed yet.
  [[nodiscard]] std::string header() const;
  /// Appends the record's row. A path that is null, absent or fails gives an empty cell. A row of
  /// one empty cell is written as "", because CSV readers drop an empty line.
  void append(const RecordContext& context, std::string& out) const;
  /// Adds a column for each new field of the object `json`. Once the columns are fixed, a new field
  /// fails with Errc::kInvalid instead, and the caller adds the partition and offset to the error.
  /// Call it only if learns_columns(), for each value before append().
  [[nodiscard]] Result<void> admit_fields(std::string_view json) const;
  /// Reports how many cells were left empty because a path failed or the value was not JSON.
  void report_failures() const;

 private:
  /// A column has either a `path` into the value, or a `field` of the record, such as its key.
  struct Column {
    std::optional<JsonQuery> path;
    std::optional<OutputFormat> field;
    std::string title;
    bool is_member = false;  ///< `path` reads the value's top-level field whose name is `title`.
  };
  void fix_columns(std::string& out) const;
  void finish_cell(std::size_t begin, std::string& out) const;

  mutable std::vector<Column> columns_;
  /// The columns of `*` are the `star_columns_` entries before this index, if there is a `*`.
  mutable std::optional<std::size_t> star_end_;
  mutable std::size_t star_columns_ = 0;
  mutable std::set<std::string, std::less<>> members_;  ///< These fields have a column.
  mutable bool is_fixed_ = false;
  bool has_header_ = true;
  bool formula_guard_ = true;
  mutable bool reports_guard_ = false;
  Reporter reporter_;
};

/// Appends a JSON `value` in compact form for --embed-json, and returns true. Appends nothing and
/// returns false if the value is not JSON. It also returns false for three kinds of JSON that
/// produce would misread when it loads the output: a string (as plain text), null (as a tombstone),
/// and {"base64": ...} (as bytes).
[[nodiscard]] bool append_embeddable_json(std::string_view value, std::string& out);

}  // namespace spool
