#pragma once
/// The table of `groups describe`: offsets and lag, with totals, and rates under --watch.

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "cli/table.h"
#include "groups/group_view.h"

namespace spool {

/// Names of columns: KAFKA'S for people, with underscores for programs.
[[nodiscard]] Table make_group_table(TableFormat format, const std::vector<std::string>& columns);

/// Where groups and logs were at one look.
struct Watched {
  struct Place {
    Offset read;  ///< where the lag begins
    Offset end;
    bool committed = false;
  };
  std::map<std::pair<std::string, TopicPartition>, Place> places;
  std::int64_t at_ms = 0;
};

class OffsetsPage {
 public:
  struct Options {
    TableFormat format = TableFormat::kText;
    bool ages = false;
    bool rates = false;
    const Watched* before = nullptr;  ///< the last look, if there was one
  };
  explicit OffsetsPage(const Options& options);

  void add(const std::string& group, const std::vector<OffsetRow>& rows);
  [[nodiscard]] std::string text() const { return format_table(table_, options_.format); }
  [[nodiscard]] const Watched& watched() const { return watched_; }

 private:
  /// Of a partition, or a sum.
  struct Figures {
    std::int64_t committed = 0;
    std::int64_t end = 0;
    std::int64_t lag = 0;
    std::optional<std::int64_t> lag_ms = {};
    // Since the last look.
    std::optional<std::int64_t> consumed = {};
    std::optional<std::int64_t> produced = {};

    void add(const Figures& other);
  };
  [[nodiscard]] Figures add_row(const std::string& group, const OffsetRow& row);
  void add_total(const std::string& group, const std::string& topic, const Figures& sum);
  void append_trend(const Figures& figures, std::vector<Cell>& cells) const;

  const Options options_;
  Table table_;
  Watched watched_;
};

}  // namespace spool
