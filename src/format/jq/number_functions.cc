/// Mathematics and dates.

#include <array>
#include <cmath>
#include <ctime>

#include <fmt/format.h>

#include "format/avro_logical.h"
#include "format/escapes.h"
#include "format/jq/eval.h"
#include "format/jq/operators.h"
#include "format/jq/typed_numbers.h"

namespace spool::jq {
namespace {

/// With `long double`, 64-bit integers stay exact.
template <class Real, Real (*F)(Real)>
Value math(Run& run, const Value& in, Arguments) {
  return Value::number(static_cast<long double>(F(static_cast<Real>(run.number_of(in)))));
}
template <long double (*F)(long double)>
constexpr Builtin::Function kExact = [](Run& run, const Value& in, Arguments none) {
  return with_unit(math<long double, F>(run, in, none), unit_of(in));
};
template <long double (*F)(long double), Rounding How>
Value rounded(Run& run, const Value& in, Arguments none) {
  const auto exact = is_decimal(in) ? rounded_decimal(in, How, run.arena) : std::nullopt;
  return exact ? *exact : kExact<F>(run, in, none);
}
Value magnitude(Run& run, const Value& in, Arguments none) {
  if (!is_decimal(in)) return kExact<::fabsl>(run, in, none);
  return arithmetic(run, in.text().starts_with('-') ? '-' : '+', Value::number(0), in);
}
template <double (*F)(double)>
constexpr Builtin::Function kReal = math<double, F>;

template <double (*F)(double, double)>
Value of_two(Run& run, const Value& /*in*/, Arguments both) {
  return Value::number(static_cast<long double>(
      F(static_cast<double>(run.number_of(both[0])), static_cast<double>(run.number_of(both[1])))));
}

template <int Class>
Value is_of_class(Run& run, const Value& in, Arguments) {
  const auto n = quantity(run, in);
  return Value::boolean(n && std::fpclassify(static_cast<double>(*n)) == Class);
}

Value from_date(Run& run, const Value& in, Arguments) {
  const std::string_view text = run.text_of(in);
  const auto seconds = schema::avro::seconds_from_text(text, true);
  if (!seconds)
    return run.raise_quoting(run.string(fmt::format("{} is not an ISO 8601 date", in_quotes(text))),
                             "a string is not an ISO 8601 date");
  std::string digits;
  seconds->append_to(digits);
  return with_unit(Value::number(Value::of(Kind::kNumber, digits, Form::kWritten).to_number()),
                   TimeUnit::kSeconds);
}

/// A schema's date or timestamp is taken as that time, whatever its unit.
long double seconds_of(Run& run, const Value& in) {
  const auto kind = in.meaning().kind;
  const bool is_time = kind == JsonType::Meaning::kDate || kind == JsonType::Meaning::kTimestamp;
  if (!is_time) check_units(unit_of(in), TimeUnit::kSeconds);
  return run.number_of(is_time ? from_date(run, in, nullptr) : in);
}

std::tm calendar_time(Run& run, long double seconds, bool local) {
  std::tm out{};
  const auto whole =
      std::abs(seconds) < 0x1p62L ? static_cast<std::time_t>(std::floor(seconds)) : INT64_MAX;
  if ((local ? ::localtime_r(&whole, &out) : ::gmtime_r(&whole, &out)) != nullptr) return out;
  run.raise("the time is out of range; it must be in seconds");
  return {};
}

/// jq's "broken down time".
Value time_array(Run& run, const std::tm& t, long double fraction) {
  List<Value> out(run.arena, 8);
  out.add(Value::number(t.tm_year + 1900.0L));
  for (const int field : {t.tm_mon, t.tm_mday, t.tm_hour, t.tm_min, t.tm_sec, t.tm_wday, t.tm_yday})
    out.add(Value::number(field));
  out.all()[5] = Value::number(t.tm_sec + fraction);
  return Value::array(out.all());
}

std::time_t seconds_of_array(Run& run, const Value& in, bool local) {
  std::tm t{};
  const std::array fields{&t.tm_year, &t.tm_mon, &t.tm_mday, &t.tm_hour, &t.tm_min, &t.tm_sec};
  const auto given = run.array_of(in);
  for (std::size_t i = 0; i < std::min(fields.size(), given.size()); ++i) {
    const long double n = run.number_of(given[i]);
    if (std::abs(n) < 2e9L)
      *fields[i] = static_cast<int>(n) - (i == 0 ? 1900 : 0);
    else
      run.raise("a part of the time is out of range");
  }
  t.tm_isdst = -1;
  return local ? std::mktime(&t) : ::timegm(&t);
}

template <bool Local>
Value break_down(Run& run, const Value& in, Arguments) {
  const long double seconds = seconds_of(run, in);
  return time_array(run, calendar_time(run, seconds, Local), seconds - std::floor(seconds));
}

template <bool Local>
Value format_time(Run& run, const Value& in, Arguments format) {
  const long double seconds =
      in.is(Kind::kArray) ? seconds_of_array(run, in, Local) : seconds_of(run, in);
  std::tm t = calendar_time(run, seconds, Local);
  if (!Local) t.tm_zone = "UTC";
  std::string pattern;
  for (bool converts = false; const char c : run.text_of(*format)) {
    // The C library would take the time as a local one.
    if (converts && c == 's')
      pattern.replace(pattern.size() - 1, 1, fmt::format("{:.0Lf}", std::floor(seconds)));
    else
      pattern += c;
    converts = c == '%' && !converts;
  }
  const std::size_t room = 16 * pattern.size() + 64;
  char* const out = run.arena.allocate<char>(room);
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
  return Value::string({out, std::strftime(out, room, pattern.c_str(), &t)});
#pragma GCC diagnostic pop
}

/// Unlike jq, which drops it, this applies the offset of %z.
Value scan_time(Run& run, const Value& in, Arguments format) {
  const std::string text(run.text_of(in));
  const std::string pattern(run.text_of(*format));
  std::tm t{};
  t.tm_mday = 1;
  const char* const end = ::strptime(text.c_str(), pattern.c_str(), &t);
  if (end == nullptr || (*end != '\0' && std::isspace(static_cast<unsigned char>(*end)) == 0))
    return run.raise_quoting(run.string(fmt::format("{} does not have the format {}",
                                                    in_quotes(text), in_quotes(pattern))),
                             "a string does not have the format of strptime");
  const std::time_t east = t.tm_gmtoff;
  return time_array(run, calendar_time(run, ::timegm(&t) - east, false), 0);
}

// clang-format off
constexpr auto kNumberFunctions = std::to_array<Builtin>({
    {"-", 0, [](Run& run, const Value& in, Arguments) {
       if (is_decimal(in)) return arithmetic(run, '-', Value::number(0), in);
       return Value::number(0 - run.number_of(in));
     }},
    {"floor", 0, rounded<::floorl, Rounding::kFloor>},
    {"ceil", 0, rounded<::ceill, Rounding::kCeiling>},
    {"round", 0, rounded<::roundl, Rounding::kNearest>},
    {"trunc", 0, rounded<::truncl, Rounding::kTowardsZero>},
    {"rint", 0, kExact<::rintl>}, {"fabs", 0, magnitude},
    {"abs", 0, "select(. < 0) |= -."},
    {"sqrt", 0, kReal<::sqrt>}, {"cbrt", 0, kReal<::cbrt>},
    {"exp", 0, kReal<::exp>}, {"exp2", 0, kReal<::exp2>}, {"exp10", 0, "pow(10; .)"},
    {"log", 0, kReal<::log>}, {"log2", 0, kReal<::log2>}, {"log10", 0, kReal<::log10>},
    {"sin", 0, kReal<::sin>}, {"cos", 0, kReal<::cos>}, {"tan", 0, kReal<::tan>},
    {"asin", 0, kReal<::asin>}, {"acos", 0, kReal<::acos>}, {"atan", 0, kReal<::atan>},
    {"sinh", 0, kReal<::sinh>}, {"cosh", 0, kReal<::cosh>}, {"tanh", 0, kReal<::tanh>},
    {"pow", 2, of_two<::pow>}, {"atan2", 2, of_two<::atan2>}, {"hypot", 2, of_two<::hypot>},
    {"fmin", 2, of_two<::fmin>}, {"fmax", 2, of_two<::fmax>}, {"fmod", 2, of_two<::fmod>},
    {"infinite", 0, "1e308 * 10"}, {"nan", 0, "infinite * 0"},
    {"isinfinite", 0, is_of_class<FP_INFINITE>}, {"isnan", 0, is_of_class<FP_NAN>},
    {"isnormal", 0, is_of_class<FP_NORMAL>}, {"isfinite", 0, "any(numbers; isinfinite | not)"},
    {"finites", 0, "select(isfinite)"}, {"normals", 0, "select(isnormal)"},
    {"gmtime", 0, break_down<false>}, {"localtime", 0, break_down<true>},
    {"mktime", 0, [](Run& run, const Value& in, Arguments) {
       return with_unit(Value::number(seconds_of_array(run, in, false)), TimeUnit::kSeconds);
     }},
    {"strftime", 1, format_time<false>}, {"strflocaltime", 1, format_time<true>},
    {"strptime", 1, scan_time},
    {"todate", 0, R"(strftime("%FT%TZ"))"}, {"todateiso8601", 0, "todate"},
    {"fromdate", 0, from_date}, {"fromdateiso8601", 0, from_date},
});
// clang-format on

}  // namespace

std::span<const Builtin> number_functions() {
  return kNumberFunctions;
}

}  // namespace spool::jq
