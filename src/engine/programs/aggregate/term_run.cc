#include "engine/programs/aggregate/term_run.h"

#include "engine/programs/aggregate/aggregator.h"

namespace spool {
namespace {

/// A record with a longer key and number is unusual. That bounds the memory of a run.
constexpr std::size_t kTermBytesMax = 1024;

}  // namespace

std::unique_ptr<RecordRun> TermRun::make(const AggregateOptions& options) {
  const bool adds = options.stats || counts_records(options) ||
                    (options.reduce && jq::added_path(options.reduce->program()) != nullptr);
  if (!adds || !options.gives_totals() || options.times.timestamp_from) return nullptr;
  return std::make_unique<TermRun>(options);
}

void TermRun::clear() {
  terms_.clear();
  text_.clear();
}

bool TermRun::keep(const JsonInput& input) {
  TermReader::Term read;
  if (!reader_.read_usual(input, read) || read.key.text.size() + read.number.size() > kTermBytesMax)
    return false;
  Term& term = terms_.emplace_back();
  term.time = input.record->timestamp.value();
  term.hash = StateTable::hash_of(read.key.text);
  term.text_begin = static_cast<std::uint32_t>(text_.size());
  term.key_size = static_cast<std::uint16_t>(read.key.text.size());
  term.number_size = static_cast<std::uint16_t>(read.number.size());
  term.key_is_json = read.key.is_json;
  term.has_value = !read.number.empty() && term.value.parse(read.number);
  text_.append(as_bytes(read.key.text));
  text_.append(as_bytes(read.number));
  return true;
}

}  // namespace spool
