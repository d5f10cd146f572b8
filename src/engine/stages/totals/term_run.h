#pragma once
/// The keys and values of a run of records, for Aggregator::add_run().

#include <memory_resource>

#include "engine/sources/topics/record_run.h"
#include "engine/stages/totals/measures.h"
#include "engine/stages/totals/term_reader.h"

namespace spool {

/// It borrows the options.
class TermRun final : public RecordRun {
 public:
  /// Returns null unless the job is a count, a sum or has measures, by the records' own timestamps.
  [[nodiscard]] static std::unique_ptr<RecordRun> make(const AggregateOptions& options);
  explicit TermRun(const AggregateOptions& options)
      : reader_(options), measures_(options), has_measures_(options.has_measures()) {}

  struct Term {
    std::int64_t time;
    TotalKey key;
    std::uint32_t hash;  ///< It is StringTable::hash_of() the key.
  };
  /// There is one for each selected record.
  [[nodiscard]] std::span<const Term> terms() const { return terms_; }
  /// Returns what the i-th term adds to each measure, or the number that --reduce adds.
  [[nodiscard]] std::span<const Measures::Value> values(std::size_t i) const {
    return {values_.data() + i * values_per_term_, values_per_term_};
  }
  std::size_t bytes() const override {
    return RecordRun::bytes() + terms_.size() * sizeof(Term) +
           values_.size() * sizeof(Measures::Value) + text_bytes_;
  }

 private:
  void clear() override;
  bool keep(const JsonInput& input) override;
  [[nodiscard]] std::string_view copy(std::string_view text);

  TermReader reader_;
  Measures measures_;
  const bool has_measures_;
  const std::size_t values_per_term_ = reader_.usual_values().size();
  std::vector<Term> terms_;
  std::vector<Measures::Value> values_;
  std::pmr::monotonic_buffer_resource texts_;  ///< The keys and values point into it.
  std::size_t text_bytes_ = 0;
};

}  // namespace spool
