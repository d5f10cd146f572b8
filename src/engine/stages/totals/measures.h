#pragma once
/// The state of a total with --sum, --p95 and the like, and the columns that it gives.

#include <algorithm>
#include <span>

#include "engine/options/program_options.h"
#include "format/jq/exact_number.h"
#include "format/values.h"

namespace spool {

/// A state is bytes: the count of records if the total is a row, and then a Stats or a Sketch for
/// each Measure. A TimeExtremes follows the Stats of one that takes times. Adding a record changes
/// them in place, and cannot fail. It borrows the options, and is not thread-safe.
class Measures {
 public:
  explicit Measures(const AggregateOptions& options) : options_(options) {}

  /// What one record adds to one measure.
  struct Value {
    std::string_view text;  ///< It is empty if the record adds nothing.
    ExactNumber exact;
    double rounded = 0;  ///< For a time, this is its instant.
    bool is_time = false;
  };
  /// Borrows the text of a value for the i-th measure. Returns false if that needs a number, and
  /// the text is none.
  [[nodiscard]] bool parse(std::size_t i, std::string_view text, Value& out);
  /// Parses a record's terms into a value for each measure. Errc::kInvalid means a bad record.
  [[nodiscard]] Result<void> read(const JsonResults& terms, std::span<Value> out);
  /// Returns whether no value is a number where earlier ones were times, or the reverse.
  [[nodiscard]] bool admits(std::span<const Value> values) const {
    return !takes_times_ || first_misfit(values) == size_;
  }
  enum class Type : std::uint8_t { kUnknown, kNumbers, kTimes };
  /// Returns what add() and load() have seen of the i-th measure.
  [[nodiscard]] Type type_of(std::size_t i) const { return types_[i]; }
  /// Returns whether that record changes a state that exists.
  [[nodiscard]] bool changes(std::span<const Value> values) const {
    return count_bytes_ > 0 || !values[0].text.empty();
  }
  /// Returns true if add() needs `larger` in place of `state`, which is empty for a new total.
  [[nodiscard]] bool make_room(std::string_view state, std::string& larger) const {
    return (state.empty() || has_sketch_) && enlarge(state, larger);
  }
  void add(std::span<const Value> values, char* state);

  /// Appends the members of a JSON object. Returns a measure that is only estimated, or null.
  const Measure* append_columns(std::string_view state, std::string& out) const;
  /// The saved form has the parts of the state, with semicolons between them.
  void save(std::string_view state, std::string& out) const;
  [[nodiscard]] bool load(std::string_view text, std::string& state);

 private:
  [[nodiscard]] std::size_t first_misfit(std::span<const Value> values) const;
  [[nodiscard]] bool enlarge(std::string_view state, std::string& larger) const;
  /// Calls `each` with the index and the bytes of each measure's part.
  template <class Byte, class Each>
  void for_each_part(Byte* state, Each each) const;

  const AggregateOptions& options_;
  const std::size_t count_bytes_ = options_.gives_rows ? sizeof(std::int64_t) : 0;
  const std::size_t size_ = options_.measures.size();
  const bool has_sketch_ = std::ranges::any_of(options_.measures, &Measure::has_sketch);
  const bool takes_times_ = std::ranges::any_of(options_.measures, &Measure::takes_times);
  std::vector<Type> types_ = std::vector<Type>(size_);
  CivilTimeParser times_;
};

}  // namespace spool
