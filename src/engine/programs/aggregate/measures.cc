#include "engine/programs/aggregate/measures.h"

#include <fmt/format.h>

#include "base/text_file.h"
#include "engine/programs/aggregate/sketch.h"
#include "engine/programs/aggregate/stats.h"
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

Sketch::Kind kind_of_sketch(const Measure& measure) {
  return measure.kind == Measure::Kind::kValues ? Sketch::Kind::kValues : Sketch::Kind::kNumbers;
}

}  // namespace

template <class Byte, class Each>
void Measures::for_each_part(Byte* state, Each each) const {
  state += count_bytes_;
  for (std::size_t i = 0; i < size_; ++i) {
    each(i, state);
    state += options_.measures[i].has_sketch() ? part_at<Sketch>(state).bytes() : sizeof(Stats);
  }
}

bool Measures::parse(std::size_t i, std::string_view text, Value& out) const {
  const Measure::Kind kind = options_.measures[i].kind;
  if (kind != Measure::Kind::kValues) {
    while (text.starts_with(' '))
      text.remove_prefix(1);
    while (text.ends_with(' '))
      text.remove_suffix(1);
  }
  out.text = text;
  if (kind == Measure::Kind::kValues || text.empty()) return true;
  if (!out.exact.parse(text)) return false;
  if (kind == Measure::Kind::kRanks && !number(text, out.rounded))
    out.rounded = static_cast<double>(out.exact.value());
  return true;
}

Result<void> Measures::read(const JsonResults& terms, std::span<Value> out) const {
  for (std::size_t i = 0; i < size_; ++i) {
    const Measure& measure = options_.measures[i];
    if (!parse(i, terms.text_of(terms.entries[i]), out[i]))
      return fail(Errc::kInvalid, fmt::format("{} {}: the value is not a number, or is too large",
                                              measure.option, measure.query.text()));
  }
  return {};
}

bool Measures::enlarge(std::string_view state, std::string& larger) const {
  const auto append = [&](std::size_t i, const char* old) {
    const Measure& measure = options_.measures[i];
    if (measure.has_sketch())
      return Sketch::append_with_room(kind_of_sketch(measure), reinterpret_cast<const Sketch*>(old),
                                      larger);
    larger += (old != nullptr ? part_at<Stats>(old) : Stats()).bytes();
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

void Measures::add(std::span<const Value> values, char* state) const {
  if (count_bytes_ > 0) ++part_at<RecordCount>(state).value;
  for_each_part(state, [&](std::size_t i, char* part) {
    const Value& value = values[i];
    if (value.text.empty()) return;
    switch (options_.measures[i].kind) {
      case Measure::Kind::kStats:
        return part_at<Stats>(part).add(value.exact);
      case Measure::Kind::kRanks:
        return part_at<Sketch>(part).add_number(value.rounded);
      case Measure::Kind::kValues:
        return part_at<Sketch>(part).add_value(value.text);
    }
  });
}

void Measures::append_columns(std::string_view state, std::string& out) const {
  if (count_bytes_ > 0)
    out.append(R"("count":)")
        .append(fmt::format_int(+part_at<RecordCount>(state.data()).value).c_str());
  for (const MeasureColumn& column : options_.columns) {
    if (out.back() != '{') out += ',';
    append_json_bytes(column.name, out);
    out += ':';
    for_each_part(state.data(), [&](std::size_t i, const char* part) {
      if (i != column.measure) return;
      switch (options_.measures[i].kind) {
        case Measure::Kind::kStats:
          return part_at<Stats>(part).append(column.function, out);
        case Measure::Kind::kRanks:
          return part_at<Sketch>(part).append_percentile(column.share, out);
        case Measure::Kind::kValues:
          out += fmt::to_string(part_at<Sketch>(part).distinct_values());
      }
    });
  }
}

void Measures::save(std::string_view state, std::string& out) const {
  if (count_bytes_ > 0) out += fmt::format_int(+part_at<RecordCount>(state.data()).value).c_str();
  for_each_part(state.data(), [&](std::size_t i, const char* part) {
    if (part != state.data()) out += ';';
    options_.measures[i].has_sketch() ? part_at<Sketch>(part).save(out)
                                      : part_at<Stats>(part).save(out);
  });
}

bool Measures::load(std::string_view text, std::string& state) const {
  std::int64_t count = 0;
  if (count_bytes_ > 0 && !number(take_field(text, ';'), count)) return false;
  state.assign(reinterpret_cast<const char*>(&count), count_bytes_);
  for (const Measure& measure : options_.measures) {
    const std::string_view part = take_field(text, ';');
    Stats stats;
    if (measure.has_sketch() ? !Sketch::load(kind_of_sketch(measure), part, state)
                             : !stats.load(part))
      return false;
    if (!measure.has_sketch()) state += stats.bytes();
  }
  return text.empty();
}

}  // namespace spool
