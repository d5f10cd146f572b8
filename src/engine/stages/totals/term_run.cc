#include "engine/stages/totals/term_run.h"

#include "engine/stages/totals/aggregator.h"

namespace spool {
namespace {

/// A record with a longer key or value is unusual. That bounds the memory of a run.
constexpr std::size_t kTermBytesMax = 1024;

}  // namespace

std::unique_ptr<RecordRun> TermRun::make(const AggregateOptions& options) {
  const bool adds = options.has_measures() || counts_records(options) ||
                    (options.reduce && jq::added_path(options.reduce->program()) != nullptr);
  if (!adds || !options.gives_totals() || options.times.timestamp_from ||
      std::ranges::any_of(options.keys, &KeyPart::iterates))
    return nullptr;
  return std::make_unique<TermRun>(options);
}

void TermRun::clear() {
  terms_.clear();
  values_.clear();
  texts_.release();
  text_bytes_ = 0;
}

[[gnu::always_inline]] inline std::string_view TermRun::copy(std::string_view text) {
  if (text.empty()) return {};
  auto* const out = static_cast<char*>(texts_.allocate(text.size(), 1));
  text_bytes_ += text.size();
  return {out, text.copy(out, text.size())};
}

bool TermRun::keep(const JsonInput& input) {
  TotalKey key;
  if (!reader_.read_usual(input, key) || key.text.size() > kTermBytesMax) return false;
  for (std::size_t i = 0; i < values_per_term_; ++i) {
    const std::string_view text = reader_.usual_values()[i];
    Measures::Value& value = values_.emplace_back(text);
    if (text.size() > kTermBytesMax ||
        (has_measures_ ? !measures_.parse(i, text, value) : !value.exact.parse(text))) {
      values_.resize(terms_.size() * values_per_term_);
      return false;
    }
    value.text = copy(value.text);
  }
  key.text = copy(key.text);
  terms_.push_back({input.record->timestamp.value(), key, StringTable::hash_of(key.text)});
  return true;
}

}  // namespace spool
