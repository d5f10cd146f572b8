/// Offset plans in table form: finds the separator and the header, and names each row's cells.

#include <algorithm>

#include <fmt/format.h>

#include "base/csv.h"
#include "base/text_file.h"
#include "format/escapes.h"
#include "reset_offsets/offsets_rows.h"

namespace spool {

namespace {

constexpr std::string_view kPlanSeparators = ",;\t|: ";
constexpr int kPlanTitleLinesMax = 100;

class PlanTable {
 public:
  PlanTable(std::string_view text, PlanRows& rows) : rest_(text), rows_(rows) {}

  Result<void> parse() {
    for (std::ptrdiff_t line_number = 1; !rest_.empty(); ++line_number) {
      rest_ = skip_plan_bom(rest_);  // concatenated files have one each
      line_ = rest_.substr(0, rest_.find_first_of("\r\n"));
      place_ = fmt::format("line {}", line_number);
      TRY(read_line());
      line_number += std::ranges::count(line_, '\n');
      rest_.remove_prefix(line_.size());
      if (!rest_.empty()) rest_.remove_prefix(rest_.starts_with("\r\n") ? 2 : 1);
    }
    return title_;
  }

 private:
  using Cells = std::vector<std::string>;
  using Role = PlanColumn::Role;

  static bool is_integer(const std::string& text) {
    std::int64_t n = 0;
    return spool::number(text, n);
  }
  static std::size_t column(const PlanRow& row, Role role) {
    const auto at = std::ranges::find(row, role, [](const PlanField& f) { return f.column.role; });
    return static_cast<std::size_t>(at - row.begin());
  }

  /// Extends `line_` if a quoted cell contains line breaks.
  Result<void> read_line() {
    // Empty rows, rules, and Excel's separator hint.
    if (line_.find_first_not_of(",;\t|: \"-=+") == std::string_view::npos ||
        (line_.starts_with("sep=") && line_.size() == 5))
      return {};
    if (line_[line_.find_first_not_of(" \t")] == '#' &&
        !(own_tsv_ && line_.find('\t') != std::string_view::npos)) {
      const auto id = parse_topic_id_line(line_);
      return id ? rows_.add_topic_id(id->first, id->second, place_) : Result<void>();
    }
    const auto row = split();
    const std::size_t partition = column(columns_, Role::kPartition);
    if (!columns_.empty() && row && partition < row->cells.size()) {
      if (is_integer(row->cells[partition])) return add(*row);
      if (row->cells[partition] == "TOTAL") return {};
    }
    // kafka-consumer-groups prints these between its tables.
    if (line_.starts_with("Consumer group '") || line_.starts_with("Warning: Consumer group '"))
      return {};
    if (std::ranges::any_of(kPlanSeparators, [&](char c) { return take_header(c); })) return {};
    if (const auto words = parse_offset_line(line_);
        words && separator_ != ' ' && separator_ != '\t') {
      TRY(title_);
      return rows_.insert("", words->first, {words->second, place_});
    }
    if (!columns_.empty()) return row ? add(*row) : rows_.invalid(place_, row.error().context);
    for (const char separator : kPlanSeparators)
      if (const auto first = read_csv_row(rest_, separator); first && infer_columns(first->cells)) {
        separator_ = separator;
        return add(*first);
      }
    if (title_)
      title_ = rows_.invalid(place_, row ? "expected [GROUP,]TOPIC,PARTITION,OFFSET with whole "
                                           "numbers, or a header that names these columns"
                                         : row.error().context);
    return ++title_lines_ > kPlanTitleLinesMax ? title_ : Result<void>();
  }

  /// spool's TSV and aligned tables do not quote the group, so it is cut off by position.
  [[nodiscard]] Result<CsvRow> split() const {
    const auto starts_word = [&](std::size_t at) {
      return at > 0 && at < line_.size() && line_[at - 1] == ' ' && line_[at] != ' ';
    };
    std::size_t width = own_tsv_ ? line_.find('\t') + 1 : 0;
    if (separator_ == ' ' && header_.starts_with("GROUP  ") &&
        column(columns_, Role::kTopic) == 1) {
      // The row is aligned if the gap before the topic and the next word match the header.
      const std::size_t topic = header_.find("TOPIC");
      if (starts_word(topic) && line_[topic - 2] == ' ' &&
          line_.find_first_not_of(' ', line_.find(' ', topic)) == header_.find("PARTITION"))
        width = topic;
    }
    if (width == 0) return read_csv_row(rest_, separator_);
    std::string others(line_.substr(width));
    std::erase(others, '"');  // literal in client IDs, which are not used
    TRY_ASSIGN(CsvRow row, read_csv_row(others, separator_));
    std::string group(line_.substr(0, width));
    group.erase(group.find_last_not_of(separator_) + 1);
    row.cells.insert(row.cells.begin(), own_tsv_ ? unescape(group).value_or(group) : group);
    row.bytes = line_.size();
    return row;
  }

  bool take_header(char separator) {
    const auto row = read_csv_row(rest_, separator);
    if (!row) return false;
    PlanRow named;
    for (const std::string& name : row->cells)
      named.push_back({PlanColumn(name), ""});
    if (std::max(column(named, Role::kTopic), column(named, Role::kPartition)) == named.size() ||
        std::any_of(row->cells.end() - 2, row->cells.end(), is_integer))
      return false;
    // A title can mention topics and partitions too.
    if (std::min({column(named, Role::kOffset), column(named, Role::kNewOffset),
                  separator == ' ' ? named.size() : column(named, Role::kMaybeOffset)}) ==
        named.size())
      return false;
    columns_ = std::move(named);
    separator_ = separator;
    header_ = line_ = rest_.substr(0, row->bytes);
    own_tsv_ = header_.starts_with("group\ttopic\tpartition\tcurrent_offset") ||
               header_.starts_with("group\ttopic\tpartition\told\tnew");
    title_ = {};
    return true;
  }

  /// Without a header, the filled cells of the first row are [GROUP] TOPIC PARTITION OFFSET.
  bool infer_columns(const Cells& cells) {
    std::vector<std::size_t> used;
    for (std::size_t i = 0; i < cells.size(); ++i)
      if (!cells[i].empty()) used.push_back(i);
    if (used.size() < 2 || !is_integer(cells[used.back()])) return false;
    if (used.size() == 2 || !is_integer(cells[used[used.size() - 2]]))
      used.push_back(used.back() + 1);  // the offset is empty
    if (used.size() > 4 || used.back() == cells.size() ||
        !check_topic_name(cells[used[used.size() - 3]]))
      return false;
    columns_.assign(used.back() + 1, {PlanColumn(""), ""});
    for (const std::string_view name : {"offset", "partition", "topic", "group"}) {
      if (used.empty()) break;
      columns_[used.back()].column = PlanColumn(name);
      used.pop_back();
    }
    return true;
  }

  Result<void> add(const CsvRow& row) {
    TRY(title_);
    line_ = rest_.substr(0, row.bytes);
    const Cells& cells = row.cells;
    const bool free_text = separator_ == ' ' && columns_.back().column.role == Role::kIgnored;
    for (std::size_t i = 0; i < cells.size(); ++i) {
      const bool known =
          i < columns_.size() && !(header_.empty() && columns_[i].column.name.empty());
      if (!known && !cells[i].empty() && !free_text)
        return rows_.invalid(
            place_, fmt::format("unexpected {} in column {}, which the first row does not use",
                                in_quotes(cells[i]), i + 1));
    }
    for (std::size_t i = 0; i < columns_.size(); ++i) {
      PlanField& field = columns_[i];
      // A short last row without a line end may have been cut off inside its offset.
      if (i >= cells.size() &&
          (field.column.role != Role::kIgnored || line_.size() == rest_.size()))
        return rows_.invalid(place_, fmt::format("expected {} fields as in the first row, found {}",
                                                 columns_.size(), cells.size()));
      field.value = i < cells.size() ? cells[i] : "";
      if (!own_tsv_ && separator_ != ' ') field.value = without_formula_guard(field.value);
    }
    return rows_.add(columns_, place_);
  }

  std::string_view rest_;  ///< from the start of the current line
  std::string_view line_;
  std::string_view header_;
  std::string place_;
  PlanRows& rows_;
  PlanRow columns_;
  char separator_ = ',';
  bool own_tsv_ = false;
  Result<void> title_;  ///< an unrecognized line is an error unless a header follows it
  int title_lines_ = 0;
};

}  // namespace

Result<void> parse_plan_table(std::string_view text, PlanRows& rows) {
  return PlanTable(text, rows).parse();
}

}  // namespace spool
