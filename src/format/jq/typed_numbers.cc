#include "format/jq/typed_numbers.h"

#include <array>

#include <fmt/format.h>

#include "format/avro_logical.h"

namespace spool::jq {
namespace {

using schema::avro::Decimal;

/// Only its address matters.
class NumberType final : public JsonType {
 public:
  [[nodiscard]] Meaning meaning() const override { return {}; }
  [[nodiscard]] const JsonType* element() const override { return nullptr; }
  [[nodiscard]] Child child(std::string_view name, std::string_view /*type_url*/) const override {
    return {name};
  }
};

constexpr std::array kUnitNames{"days", "seconds", "milliseconds", "microseconds", "nanoseconds"};
const NumberType decimal_type{};
const NumberType record_time_type{};
const std::array<NumberType, kUnitNames.size()> time_types{};

/// Of a decimal, an integer, or a literal. Beyond the limit for decimals, a number is a double.
std::optional<Decimal> exact_value(const Value& value) {
  if (value.form == Form::kNatural || value.form == Form::kNegative)
    return Decimal::parse(
        fmt::format("{}{}", value.form == Form::kNegative ? "-" : "", value.magnitude));
  const bool is_written = value.is(Kind::kNumber) && value.form == Form::kWritten;
  if (!is_written && !is_decimal(value)) return std::nullopt;
  const auto out = Decimal::parse(value.text());
  if (!out ||
      std::max(std::ssize(out->digits), std::abs(out->scale)) > schema::avro::kDecimalDigitsMax)
    return std::nullopt;
  const bool is_schemas_double = value.type != nullptr && !is_decimal(value) && out->scale != 0;
  return is_schemas_double ? std::nullopt : out;
}

/// The factors of 10^-scale, 10^(1-scale) and so on, before any carry.
using Columns = std::vector<std::int64_t>;

void add_digits(const Decimal& n, std::int64_t factor, std::int64_t shift, Columns& out) {
  auto at = static_cast<std::size_t>(shift) + n.digits.size();
  out.resize(std::max(out.size(), at));
  for (const char digit : n.digits)
    out[--at] += factor * (digit - '0');
}

/// Without trailing zeros in the fraction. The columns must not add up to less than zero.
Decimal decimal_of_columns(const Columns& columns, std::int64_t scale, bool negative) {
  Decimal out{negative, {}, scale};
  std::int64_t carry = 0;
  for (std::size_t i = 0; i < columns.size() || carry > 0; ++i) {
    if (i < columns.size()) carry += columns[i];
    const std::int64_t digit = (carry % 10 + 10) % 10;
    carry = (carry - digit) / 10;
    if (digit == 0 && out.digits.empty() && out.scale > 0) {
      --out.scale;
    } else {
      out.digits += static_cast<char>('0' + digit);
    }
  }
  out.digits.erase(out.digits.find_last_not_of('0') + 1);
  std::ranges::reverse(out.digits);
  return out.digits.empty() ? Decimal() : out;
}

Decimal decimal_sum(Decimal a, Decimal b) {
  if (std::is_lt(Decimal{false, a.digits, a.scale}.compare({false, b.digits, b.scale})))
    std::swap(a, b);
  const std::int64_t scale = std::max({a.scale, b.scale, std::int64_t{0}});
  Columns columns;
  add_digits(a, 1, scale - a.scale, columns);
  add_digits(b, a.negative == b.negative ? 1 : -1, scale - b.scale, columns);
  return decimal_of_columns(columns, scale, a.negative);
}

Decimal decimal_product(const Decimal& a, const Decimal& b) {
  const std::int64_t scale = std::max<std::int64_t>(a.scale + b.scale, 0);
  Columns columns;
  std::int64_t shift = scale - a.scale - b.scale + std::ssize(b.digits);
  for (const char digit : b.digits)
    add_digits(a, digit - '0', --shift, columns);
  return decimal_of_columns(columns, scale, a.negative != b.negative);
}

Value value_of_decimal(const Decimal& decimal, Arena& arena) {
  std::string text;
  decimal.append_to(text);
  Value out = Value::of(Kind::kNumber, arena.copy(text), Form::kWritten);
  out.type = &decimal_type;
  return out;
}

}  // namespace

bool is_decimal(const Value& value) {
  return value.type == &decimal_type || value.meaning().is_decimal;
}

std::optional<Value> exact_result(char op, const Value& a, const Value& b, Arena& arena) {
  auto x = exact_value(a);
  auto y = exact_value(b);
  if (!x || !y || (op != '+' && op != '-' && op != '*')) return std::nullopt;
  if (op == '-') y->negative = !y->negative;
  // A product takes quadratic time, so this also bounds the work for one record.
  if (op == '*') arena.charge(x->digits.size() * y->digits.size() / 16);
  return value_of_decimal(op == '*' ? decimal_product(*x, *y) : decimal_sum(*x, *y), arena);
}

std::optional<Value> rounded_decimal(const Value& decimal, Rounding how, Arena& arena) {
  auto whole = exact_value(decimal);
  if (!whole) return std::nullopt;
  const auto places = static_cast<std::size_t>(std::max<std::int64_t>(whole->scale, 0));
  const std::size_t kept = whole->digits.size() - std::min(places, whole->digits.size());
  const std::string fraction = whole->digits.substr(kept);
  const bool has_fraction = fraction.find_first_not_of('0') != std::string::npos;
  const bool has_half = has_fraction && fraction.size() == places && fraction.front() >= '5';
  const bool grows =
      how == Rounding::kNearest
          ? has_half
          : has_fraction && how == (whole->negative ? Rounding::kFloor : Rounding::kCeiling);
  whole->digits.resize(kept);
  whole->scale = std::min<std::int64_t>(whole->scale, 0);
  return value_of_decimal(decimal_sum(*whole, {whole->negative, grows ? "1" : "", 0}), arena);
}

std::optional<std::strong_ordering> exact_order(const Value& a, const Value& b) {
  const auto x = exact_value(a);
  const auto y = exact_value(b);
  return x && y ? std::optional(x->compare(*y)) : std::nullopt;
}

std::optional<TimeUnit> unit_of(const Value& value) {
  if (value.type == nullptr) return std::nullopt;
  if (value.type == &record_time_type) return TimeUnit::kMilliseconds;
  for (std::size_t i = 0; i < time_types.size(); ++i)
    if (value.type == &time_types[i]) return static_cast<TimeUnit>(i);
  const JsonType::Meaning meaning = value.meaning();
  if (meaning.kind == JsonType::Meaning::kDate) return TimeUnit::kDays;
  if (meaning.kind != JsonType::Meaning::kTimestamp) return std::nullopt;
  return static_cast<TimeUnit>(static_cast<int>(TimeUnit::kSeconds) + meaning.places / 3);
}

Value with_unit(Value number, std::optional<TimeUnit> unit) {
  if (unit) number.type = &time_types.at(static_cast<std::size_t>(*unit));
  return number;
}

Value record_time(TimestampMs time) {
  Value out = Value::number(time.value());
  out.type = &record_time_type;
  return out;
}

bool is_record_time(const Value& value) {
  return value.type == &record_time_type;
}

std::string MixedTimeUnits::what() const {
  return fmt::format("cannot mix a time in {} with one in {}",
                     kUnitNames.at(static_cast<std::size_t>(first)),
                     kUnitNames.at(static_cast<std::size_t>(second)));
}

void check_units(std::optional<TimeUnit> a, std::optional<TimeUnit> b) {
  if (a && b && a != b) throw MixedTimeUnits{*a, *b};
}

}  // namespace spool::jq
