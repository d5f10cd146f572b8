#pragma once
/// The state of --sum, --avg, --min, --max and --stats.

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/options/program_options.h"
#include "format/jq/exact_number.h"

namespace spool {

/// It is trivially copyable, and packed, so that a row of a table can hold its bytes.
class [[gnu::packed]] Stats {
 public:
  [[nodiscard]] bool empty() const { return count_ == 0; }
  void add(const ExactNumber& term);
  /// Without numbers, all but the count are null.
  void append(MeasureColumn::Function function, std::string& out) const;
  /// The saved form is "COUNT SUM MIN MAX", with `~` before a number that is not exact.
  void save(std::string& out) const;
  [[nodiscard]] bool load(std::string_view text);

 private:
  std::int64_t count_ = 0;
  ExactNumber sum_;
  ExactNumber min_;
  ExactNumber max_;
};

}  // namespace spool
