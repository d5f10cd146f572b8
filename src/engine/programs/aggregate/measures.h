#pragma once
/// The state of a total with --sum, --p95 and the like, and the columns that it gives.

#include <algorithm>
#include <span>

#include "engine/consume/options/program_options.h"
#include "format/jq/exact_number.h"

namespace spool {

/// A state is bytes: the count of records if the total is a row, and then a Stats or a Sketch for
/// each Measure. Adding a record changes them in place, and cannot fail. It borrows the options.
class Measures {
 public:
  explicit Measures(const AggregateOptions& options) : options_(options) {}

  /// What one record adds to one measure.
  struct Value {
    std::string_view text;  ///< It is empty if the record adds nothing.
    ExactNumber exact;
    double rounded = 0;
  };
  /// Borrows the text of a value for the i-th measure. Returns false if that needs a number, and
  /// the text is none.
  [[nodiscard]] bool parse(std::size_t i, std::string_view text, Value& out) const;
  /// Parses a record's terms into a value for each measure. Errc::kInvalid means a bad record.
  [[nodiscard]] Result<void> read(const JsonResults& terms, std::span<Value> out) const;
  /// Returns whether that record changes a state that exists.
  [[nodiscard]] bool changes(std::span<const Value> values) const {
    return count_bytes_ > 0 || !values[0].text.empty();
  }
  /// Returns true if add() needs `larger` in place of `state`, which is empty for a new total.
  [[nodiscard]] bool make_room(std::string_view state, std::string& larger) const {
    return (state.empty() || has_sketch_) && enlarge(state, larger);
  }
  void add(std::span<const Value> values, char* state) const;

  /// Appends the members of a JSON object.
  void append_columns(std::string_view state, std::string& out) const;
  /// The saved form has the parts of the state, with semicolons between them.
  void save(std::string_view state, std::string& out) const;
  [[nodiscard]] bool load(std::string_view text, std::string& state) const;

 private:
  [[nodiscard]] bool enlarge(std::string_view state, std::string& larger) const;
  /// Calls `each` with the index and the bytes of each measure's part.
  template <class Byte, class Each>
  void for_each_part(Byte* state, Each each) const;

  const AggregateOptions& options_;
  const std::size_t count_bytes_ = options_.gives_rows ? sizeof(std::int64_t) : 0;
  const std::size_t size_ = options_.measures.size();
  const bool has_sketch_ = std::ranges::any_of(options_.measures, &Measure::has_sketch);
};

}  // namespace spool
