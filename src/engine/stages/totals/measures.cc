#include "engine/stages/totals/measures.h"

#include <fmt/format.h>

#include "base/text_file.h"
#include "engine/stages/totals/sketch.h"
#include "engine/stages/totals/stats.h"
#include "engine/stages/totals/time_extremes.h"
#include "format/json_record.h"

namespace spool {
namespace {

struct [[gnu::packed]] RecordCount {
  std::int64_t value = 0;
};

template <class Part>
const Part& part_at(const char* bytes) {
  return *reinterpret_cast<const Part*>(bytes);
}
template <class Part>
Part& part_at(char* bytes) {
  return *reinterpret_cast<Part*>(bytes);
}

template <class Part>
void append_part(const Part& part, std::string& out) {
  out.append(reinterpret_cast<const char*>(&part), sizeof part);
}

std::size_t bytes_of_part(const Measure& measure, const char* part) {
  if (measure.has_sketch()) return part_at<Sketch>(part).bytes();
  return sizeof(Stats) + (measure.takes_times ? sizeof(TimeExtremes) : 0);
}

/// Returns null unless the part has times.
const TimeExtremes* times_of_part(const Measure& measure, const char* part) {
  if (!measure.takes_times) return nullptr;
  const auto& times = part_at<TimeExtremes>(part + sizeof(Stats));
  return times.empty() ? nullptr : &times;
}

Sketch::Kind kind_of_sketch(const Measure& measure) {
  return measure.kind == Measure::Kind::kValues ? Sketch::Kind::kValues : Sketch::Kind::kNumbers;
}

}  // namespace

template <class Byte, class Each>
void Measures::for_each_part(Byte* state, Each each) const {
  state += count_bytes_;
  for (std::size_t i = 0; i < size_; ++i) {
    each(i, state);
    state += bytes_of_part(options_.measures[i], state);
  }
}

bool Measures::parse(std::size_t i, std::string_view text, Value& out) {
  const Measure::Kind kind = options_.measures[i].kind;
  if (kind != Measure::Kind::kValues) {
    while (text.starts_with(' '))
      text.remove_prefix(1);
    while (text.ends_with(' '))
      text.remove_suffix(1);
  }
  out.text = text;
  if (kind == Measure::Kind::kValues || text.empty()) return true;
  out.is_time = !out.exact.parse(text);
  if (out.is_time) {
    if (!options_.measures[i].takes_times) return false;
    const auto instant = TimeExtremes::instant_of(text, times_);
    out.rounded = static_cast<double>(instant.value_or(0));
    return instant.has_value();
  }
  if (kind == Measure::Kind::kRanks && !number(text, out.rounded))
    out.rounded = static_cast<double>(out.exact.value());
  return true;
}

std::size_t Measures::first_misfit(std::span<const Value> values) const {
  std::size_t i = 0;
  while (i < size_ && (values[i].text.empty() ||
                       types_[i] != (values[i].is_time ? Type::kNumbers : Type::kTimes)))
    ++i;
  return i;
}

Result<void> Measures::read(const JsonResults& terms, std::span<Value> out) {
  const auto bad_value = [&](std::size_t i, std::string_view what) {
    const Measure& measure = options_.measures[i];
    return fail(Errc::kInvalid,
                fmt::format("{} {}: the value is {}", measure.option, measure.query.text(), what));
  };
  for (std::size_t i = 0; i < size_; ++i)
    if (!parse(i, terms.text_of(terms.entries[i]), out[i]))
      return bad_value(i, options_.measures[i].takes_times ? "not a number or an ISO 8601 time"
                                                           : "not a number, or is too large");
  if (admits(out)) return {};
  const std::size_t i = first_misfit(out);
  return bad_value(i, out[i].is_time ? "a time, but earlier ones are numbers"
                                     : "a number, but earlier ones are times");
}

bool Measures::enlarge(std::string_view state, std::string& larger) const {
  const auto append = [&](std::size_t i, const char* old) {
    const Measure& measure = options_.measures[i];
    if (measure.has_sketch())
      return Sketch::append_with_room(kind_of_sketch(measure), reinterpret_cast<const Sketch*>(old),
                                      larger);
    if (old != nullptr) return void(larger.append(old, bytes_of_part(measure, old)));
    append_part(Stats(), larger);
    if (measure.takes_times) append_part(TimeExtremes(), larger);
  };
  if (state.empty()) {
    larger.assign(count_bytes_, '\0');
    for (std::size_t i = 0; i < size_; ++i)
      append(i, nullptr);
    return true;
  }
  bool is_full = false;
  for_each_part(state.data(), [&](std::size_t i, const char* part) {
    const Measure& measure = options_.measures[i];
    if (measure.has_sketch() && !part_at<Sketch>(part).has_room(kind_of_sketch(measure)))
      is_full = true;
  });
  if (!is_full) return false;
  larger = state.substr(0, count_bytes_);
  for_each_part(state.data(), append);
  return true;
}

void Measures::add(std::span<const Value> values, char* state) {
  if (count_bytes_ > 0) ++part_at<RecordCount>(state).value;
  for_each_part(state, [&](std::size_t i, char* part) {
    const Value& value = values[i];
    if (value.text.empty()) return;
    switch (options_.measures[i].kind) {
      case Measure::Kind::kStats:
        types_[i] = value.is_time ? Type::kTimes : Type::kNumbers;
        if (!value.is_time) return part_at<Stats>(part).add(value.exact);
        return part_at<TimeExtremes>(part + sizeof(Stats))
            .add(static_cast<std::int64_t>(value.rounded), value.text);
      case Measure::Kind::kRanks:
        return part_at<Sketch>(part).add_number(value.rounded);
      case Measure::Kind::kValues:
        return part_at<Sketch>(part).add_value(value.text);
    }
  });
}

const Measure* Measures::append_columns(std::string_view state, std::string& out) const {
  using enum MeasureColumn::Function;
  const std::int64_t count = count_bytes_ > 0 ? +part_at<RecordCount>(state.data()).value : 0;
  if (count_bytes_ > 0) out.append(R"("count":)").append(fmt::format_int(count).c_str());
  const Measure* estimated = nullptr;
  for (const MeasureColumn& column : options_.columns) {
    if (out.back() != '{') out += ',';
    append_json_bytes(column.name, out);
    out += ':';
    const Measure& measure = options_.measures[column.measure];
    for_each_part(state.data(), [&](std::size_t i, const char* part) {
      if (i != column.measure) return;
      if (const TimeExtremes* const times = times_of_part(measure, part))
        return append_json_bytes(column.function == kMin ? times->first() : times->last(), out);
      if (!measure.has_sketch()) return part_at<Stats>(part).append(column.function, out);
      const auto& sketch = part_at<Sketch>(part);
      if (!sketch.is_exact()) estimated = &measure;
      if (column.function == kMedian) return sketch.append_median(out);
      if (column.function == kPercentile) return sketch.append_percentile(column.share, out);
      out += fmt::format_int(std::min(sketch.distinct_values(), count)).c_str();
    });
  }
  return estimated;
}

void Measures::save(std::string_view state, std::string& out) const {
  if (count_bytes_ > 0) out += fmt::format_int(+part_at<RecordCount>(state.data()).value).c_str();
  for_each_part(state.data(), [&](std::size_t i, const char* part) {
    const Measure& measure = options_.measures[i];
    if (part != state.data()) out += ';';
    if (const TimeExtremes* const times = times_of_part(measure, part)) return times->save(out);
    measure.has_sketch() ? part_at<Sketch>(part).save(kind_of_sketch(measure), out)
                         : part_at<Stats>(part).save(out);
  });
}

bool Measures::load(std::string_view text, std::string& state) {
  std::int64_t count = 0;
  if (count_bytes_ > 0 && !number(take_field(text, ';'), count)) return false;
  state.assign(reinterpret_cast<const char*>(&count), count_bytes_);
  for (std::size_t i = 0; i < size_; ++i) {
    const Measure& measure = options_.measures[i];
    const std::string_view part = take_field(text, ';');
    if (measure.has_sketch()) {
      if (!Sketch::load(kind_of_sketch(measure), part, state)) return false;
      continue;
    }
    Stats stats;
    TimeExtremes times;
    const bool has_times = measure.takes_times && part.starts_with('@');
    if (has_times ? !times.load(part) : !stats.load(part)) return false;
    if (has_times || !stats.empty()) types_[i] = has_times ? Type::kTimes : Type::kNumbers;
    append_part(stats, state);
    if (measure.takes_times) append_part(times, state);
  }
  return text.empty();
}

}  // namespace spool
