#pragma once
/// The keys and numbers of a run of records, for Aggregator::add_run().

#include "engine/consume/record_run.h"
#include "engine/programs/aggregate/term_reader.h"
#include "format/jq/exact_number.h"

namespace spool {

/// It borrows the options.
class TermRun final : public RecordRun {
 public:
  /// Returns null unless the job is a count, a sum or --stats, by the records' own timestamps.
  [[nodiscard]] static std::unique_ptr<RecordRun> make(const AggregateOptions& options);
  explicit TermRun(const AggregateOptions& options) : reader_(options) {}

  struct Term {
    std::int64_t time;
    std::uint32_t hash;  ///< It is StateTable::hash_of() the key.
    std::uint32_t text_begin;
    std::uint16_t key_size;
    std::uint16_t number_size;
    bool key_is_json;
    bool has_value;  ///< The number's text has given `value`.
    ExactNumber value;
  };
  /// There is one for each selected record.
  [[nodiscard]] std::span<const Term> terms() const { return terms_; }
  [[nodiscard]] std::string_view key(const Term& term) const {
    return {text_.text().data() + term.text_begin, term.key_size};
  }
  [[nodiscard]] std::string_view number(const Term& term) const {
    return {text_.text().data() + term.text_begin + term.key_size, term.number_size};
  }
  std::size_t bytes() const override {
    return RecordRun::bytes() + terms_.size() * sizeof(Term) + text_.size();
  }

 private:
  void clear() override;
  bool keep(const JsonInput& input) override;

  TermReader reader_;
  std::vector<Term> terms_;
  Buffer text_;  ///< It has each term's key, and then its number.
};

}  // namespace spool
