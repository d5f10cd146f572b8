#include "engine/stages/totals/stats.h"

#include <iterator>

#include <fmt/format.h>

#include "base/text_file.h"

namespace spool {
namespace {

bool load_saved_number(std::string_view text, ExactNumber& out) {
  if (!text.starts_with('~')) return out.parse(text);
  double value = 0;
  if (!number(text.substr(1), value)) return false;
  out = ExactNumber::approximately(value);
  return true;
}

}  // namespace

void Stats::add(const ExactNumber& term) {
  if (count_ == 0 || term < min_) min_ = term;
  if (count_ == 0 || max_ < term) max_ = term;
  sum_.add(term);
  count_ = count_ + 1;
}

void Stats::append(MeasureColumn::Function function, std::string& out) const {
  using enum MeasureColumn::Function;
  if (function == kCount || count_ == 0) {
    out += function == kCount ? fmt::format_int(+count_).c_str() : "null";
  } else if (function == kMean) {
    fmt::format_to(std::back_inserter(out), "{}",
                   static_cast<double>(sum_.value() / static_cast<long double>(count_)));
  } else {
    (function == kSum ? sum_ : function == kMin ? min_ : max_).append(out);
  }
}

void Stats::save(std::string& out) const {
  out += fmt::format_int(+count_).c_str();
  for (const ExactNumber& part : {sum_, min_, max_})
    part.append(out += part.is_exact() ? " " : " ~");
}

bool Stats::load(std::string_view text) {
  std::int64_t count = 0;
  if (!number(take_field(text), count) || count < 0) return false;
  count_ = count;
  return load_saved_number(take_field(text), sum_) && load_saved_number(take_field(text), min_) &&
         load_saved_number(text, max_);
}

}  // namespace spool
