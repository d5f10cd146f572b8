#include "groups/offsets_page.h"

#include <algorithm>
#include <cmath>

#include "base/clock.h"
#include "base/human_time.h"

namespace spool {
namespace {

constexpr std::size_t kOffsetColumns = 10;

Cell offset_cell(const std::optional<Offset>& offset) {
  return offset ? Cell(offset->value()) : Cell(std::monostate());
}

}  // namespace

Table make_group_table(TableFormat format, const std::vector<std::string>& columns) {
  Table out{columns, {}};
  if (format == TableFormat::kText) return out;
  for (std::string& name : out.columns) {
    std::ranges::transform(name, name.begin(), [](char c) {
      return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c == '-' ? '_' : c;
    });
    if (name.starts_with('#')) name = "member_" + name.substr(1);
  }
  return out;
}

OffsetsPage::OffsetsPage(const Options& options) : options_(options) {
  const bool text = options.format == TableFormat::kText;
  std::vector<std::string> columns{
      "GROUP",          "TOPIC", "PARTITION",   "CURRENT-OFFSET", "LOG-START-OFFSET",
      "LOG-END-OFFSET", "LAG",   "CONSUMER-ID", "HOST",           "CLIENT-ID"};
  if (options.ages) columns.emplace_back(text ? "LAG-TIME" : "LAG-MS");
  if (options.rates)
    columns.insert(columns.end(), {"RATE", "IN-RATE", text ? "TIME-LEFT" : "TIME-LEFT-MS"});
  table_ = make_group_table(options.format, columns);
  table_.dispensable = {"CLIENT-ID", "LOG-START-OFFSET", "HOST"};
  if (options.rates)
    table_.dispensable.insert(table_.dispensable.end(), {"LOG-END-OFFSET", "CURRENT-OFFSET"});
  watched_.at_ms = steady_ms();
}

void OffsetsPage::Figures::add(const Figures& other) {
  committed += other.committed;
  end += other.end;
  lag += other.lag;
  lag_ms = std::max(lag_ms, other.lag_ms);
  if (other.consumed) consumed = consumed.value_or(0) + *other.consumed;
  if (other.produced) produced = produced.value_or(0) + *other.produced;
}

void OffsetsPage::add(const std::string& group, const std::vector<OffsetRow>& rows) {
  Figures all;
  for (auto row = rows.begin(); row != rows.end();) {
    Figures one;
    const std::string topic = row->at.topic;
    for (; row != rows.end() && row->at.topic == topic; ++row)
      one.add(add_row(group, *row));
    add_total(group, topic, one);
    all.add(one);
  }
  if (!rows.empty()) add_total(group, "TOTAL", all);
}

OffsetsPage::Figures OffsetsPage::add_row(const std::string& group, const OffsetRow& row) {
  Figures figures{row.committed.value_or(Offset(0)).value(),
                  row.log_end.value_or(Offset(0)).value(), row.lag.value_or(0), row.lag_ms};
  if (options_.rates && row.log_end) {
    const Watched::Place now{row.committed.value_or(*row.log_start), *row.log_end,
                             row.committed.has_value()};
    watched_.places[{group, row.at}] = now;
    if (options_.before != nullptr && options_.before->places.contains({group, row.at})) {
      const Watched::Place& then = options_.before->places.at({group, row.at});
      if (now.committed) figures.consumed = now.read - then.read;
      figures.produced = now.end - then.end;
    }
  }
  std::vector<Cell> cells{group,
                          row.at.topic,
                          std::int64_t{row.at.partition.value()},
                          offset_cell(row.committed),
                          offset_cell(row.log_start),
                          offset_cell(row.log_end),
                          row.lag ? Cell(*row.lag) : Cell(std::monostate())};
  if (const LiveMember* const m = row.member)
    cells.insert(cells.end(), {member_name(*m), m->record.host, m->record.client_id});
  // A broker's member ID ends in a UUID. In a directory, it is the client ID with a process ID.
  if (row.member != nullptr && !row.member->member_id.empty())
    table_.dispensable.front() = "CONSUMER-ID";
  append_trend(figures, cells);
  table_.rows.push_back(std::move(cells));
  return figures;
}

/// Only for people: programs add up themselves, and would count twice.
void OffsetsPage::add_total(const std::string& group, const std::string& topic,
                            const Figures& sum) {
  if (options_.format != TableFormat::kText) return;
  std::vector<Cell> cells{group, topic, "TOTAL", sum.committed, std::monostate(), sum.end, sum.lag};
  append_trend(sum, cells);
  table_.rows.push_back(std::move(cells));
}

/// The columns of --long and --watch.
void OffsetsPage::append_trend(const Figures& f, std::vector<Cell>& cells) const {
  const bool text = options_.format == TableFormat::kText;
  const auto duration = [&](std::int64_t ms) {
    return text ? Cell(human_seconds((ms + 500) / 1000)) : Cell(ms);
  };
  cells.resize(kOffsetColumns, std::monostate());
  if (options_.ages) cells.push_back(f.lag_ms ? duration(*f.lag_ms) : std::monostate());
  if (!options_.rates) return;
  const std::int64_t ms = options_.before != nullptr
                              ? std::max<std::int64_t>(watched_.at_ms - options_.before->at_ms, 1)
                              : 1;
  for (const auto& count : {f.consumed, f.produced})
    cells.push_back(count ? Cell(std::int64_t{std::llround(static_cast<double>(*count) * 1000 /
                                                           static_cast<double>(ms))})
                          : std::monostate());
  const std::int64_t gained = f.consumed.value_or(0) - f.produced.value_or(0);
  Cell& left = cells.emplace_back(std::monostate());
  if (!f.produced) return;
  if (f.lag == 0 || gained > 0) {
    const double time = f.lag == 0 ? 0
                                   : static_cast<double>(f.lag) * static_cast<double>(ms) /
                                         static_cast<double>(gained);
    left = duration(static_cast<std::int64_t>(std::min(time, 1e18)));
  } else if (text) {
    left = gained < 0 ? "falling behind" : f.consumed > 0 ? "not gaining" : "stalled";
  }
}

}  // namespace spool
