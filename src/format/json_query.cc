#include "format/json_query.h"

#include <array>
#include <atomic>
#include <compare>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/nearest.h"
#include "format/json_check.h"
#include "format/json_functions.h"
#include "format/json_syntax.h"
#include "format/json_type.h"

namespace spool {

struct JsonQuery::Program {
  static inline thread_local std::int64_t thread_failures = 0;
  static inline thread_local std::int64_t thread_mixed_comparisons = 0;
  /// The last failure: what was applied, such as "contains", and to what.
  static inline thread_local std::pair<std::string_view, std::string_view> thread_problem;
  using Kind = JsonExpression::Kind;
  enum class Outcome : std::uint8_t { kResult, kNotJson, kWrongType };

  std::string text;
  std::string option;
  bool on_value = true;
  JsonExpression root;
  JsonDocument literal_document;
  std::vector<std::string> literal_texts;
  std::vector<JsonElement> literals;  ///< those of the syntax, then true, false and null
  std::vector<std::string> paths;
  enum class Met : std::uint8_t { kNothing, kOnlyNull, kValue };
  mutable std::deque<std::atomic<Met>> paths_met;
  std::atomic<std::int64_t> not_json = 0;
  std::atomic<std::int64_t> wrong_type = 0;
  mutable std::atomic<bool> compared_numbers = false;
  mutable std::atomic<bool> compared_digits = false;  ///< a number with a string of digits

  /// For a record's value, for its key, and for either with its numbers quoted.
  static std::array<JsonDocument, 3>& documents() {
    thread_local std::array<JsonDocument, 3> all;
    return all;
  }
  /// The values that functions have computed, as a stack.
  struct Computed {
    std::deque<JsonDocument> documents;
    std::size_t used = 0;
    std::string text;
  };
  static Computed& computed() {
    thread_local Computed values;
    return values;
  }
  static bool wrong_type_for(std::string_view what, JsonElement value) {
    thread_problem = {what, json_kind_name(value)};
    return false;
  }

  [[nodiscard]] JsonElement null() const { return literals.back(); }
  [[nodiscard]] JsonElement boolean(bool b) const { return literals.end()[b ? -3 : -2]; }
  static bool truthy(JsonElement value) {
    return value.is_bool() ? value.get_bool().value_unsafe() : !value.is_null();
  }

  /// A schema has few distinct defaults: one for each scalar type and enum.
  [[gnu::noinline]] JsonElement default_value(std::string_view json) const {
    thread_local std::map<std::string, JsonDocument, std::less<>> documents;
    auto known = documents.find(json);
    if (known == documents.end()) known = documents.try_emplace(std::string(json)).first;
    const JsonElement* const value = known->second.parse(json);
    return value != nullptr ? *value : null();
  }

  /// Replaces `typed` with its field or element. False if its type has none.
  [[gnu::flatten]] bool descend(JsonElement step, TypedJson& typed) const {
    JsonElement& value = typed.json;
    if (step.is_string() && value.is_object()) {
      JsonType::Child child{step.get_string().value_unsafe()};
      if (typed.type != nullptr) child = typed.type->child(child.key, value);
      const simdjson::dom::object object = value.get_object().value_unsafe();
      typed = {child.if_omitted.empty() ? null() : default_value(child.if_omitted), child.type};
      // The last of duplicate names wins.
      for (auto it = object.begin(), end = object.end(); it != end; ++it)
        if (it.key_equals(child.key)) value = it.value();
      return true;
    }
    if (step.is_string() || !value.is_array())
      return value.is_null() ||
             wrong_type_for(step.is_string() ? "a field name" : "an index", value);
    const simdjson::dom::array array = value.get_array().value_unsafe();
    typed = {value, typed.type != nullptr ? typed.type->element() : nullptr};
    std::int64_t index = step.is_int64() ? step.get_int64().value_unsafe() : INT64_MAX;
    if (index < 0)  // array.size() saturates at 24 bits
      for (auto it = array.begin(); it != array.end(); ++it)
        ++index;
    if (index < 0 || array.at(static_cast<std::size_t>(index)).get(value) != simdjson::SUCCESS)
      value = null();
    return true;
  }

  /// False where jq would raise an error.
  bool evaluate(const JsonExpression& e, const TypedJson& input, TypedJson& out) const {
    if (e.kind == Kind::kInput)
      out = input;
    else if (e.kind == Kind::kLiteral)
      out = {literals[e.literal], nullptr, literal_texts[e.literal]};
    else if (!apply_operator(e, input, out))
      return false;
    for (const std::size_t step : e.path)
      if (!descend(literals[step], out)) return false;
    if (e.watched) {
      const Met met = out.json.is_null() ? Met::kOnlyNull : Met::kValue;
      auto& known = paths_met[*e.watched];
      for (Met was = known.load(std::memory_order_relaxed); was < met;)
        if (known.compare_exchange_weak(was, met)) break;
    }
    return true;
  }

  /// Numbers in strings, as CSV gives them, are a mistake unless the field also has real numbers.
  void note_comparison(const TypedJson& a, const TypedJson& b) const {
    if (!a.json.is_number() && !b.json.is_number()) return;
    const TypedJson& other = a.json.is_number() ? b : a;
    if (other.json.is_string() && other.type == nullptr) ++thread_mixed_comparisons;
    if (compared_numbers.load(std::memory_order_relaxed)) return;
    if (other.json.is_number() || other.type != nullptr) {
      compared_numbers = true;
    } else if (other.json.is_string()) {
      const std::string_view digits = other.json.get_string().value_unsafe();
      if (!digits.empty() && digits.find_first_not_of("-.0123456789") == std::string_view::npos)
        compared_digits.store(true, std::memory_order_relaxed);
    }
  }

  bool apply_any(const JsonExpression& e, const TypedJson& input, TypedJson& out) const {
    const std::size_t used = computed().used;
    bool good = true;
    const auto decides = [&](const TypedJson& item) {
      computed().used = used;
      good = evaluate(e.operands[0], item, out);
      return !good || truthy(out.json);
    };
    bool found = false;
    if (input.json.is_array()) {
      const simdjson::dom::array array = input.json.get_array().value_unsafe();
      for (auto it = array.begin(); it != array.end() && !found; ++it)
        found = decides({*it, input.type != nullptr ? input.type->element() : nullptr});
    } else if (input.json.is_object()) {
      const simdjson::dom::object object = input.json.get_object().value_unsafe();
      auto members = sorted_json_members(input.json);
      for (auto it = object.begin(); it != object.end() && !found; ++it)
        if (const auto member = members.extract(it.key()))
          found = decides({member.mapped(), input.type != nullptr
                                                ? input.type->child(it.key(), input.json).type
                                                : nullptr});
    } else if (!e.optional) {
      return wrong_type_for("[]", input.json);
    }
    out = {boolean(found)};
    return good;
  }

  bool apply_function(const JsonExpression& e, const TypedJson& input, TypedJson& out) const {
    if (e.kind <= Kind::kTest) {
      TypedJson argument{null()};
      if (!e.operands.empty() && !evaluate(e.operands[0], input, argument)) return false;
      const auto result = json_predicate(e, input, argument.json);
      out = {boolean(result == true)};
      return result || wrong_type_for(function_name(e.kind), input.json);
    }
    if (e.kind == Kind::kNot) {
      out = {boolean(!truthy(input.json))};
      return true;
    }
    Computed& values = computed();
    values.text.clear();
    if (values.used == values.documents.size()) values.documents.emplace_back();
    const JsonElement* const result = append_json_result(e.kind, input.json, values.text)
                                          ? values.documents[values.used++].parse(values.text)
                                          : nullptr;
    if (result != nullptr) out = {*result};
    return result != nullptr || wrong_type_for(function_name(e.kind), input.json);
  }

  bool apply_operator(const JsonExpression& e, const TypedJson& input, TypedJson& out) const {
    if (e.kind == Kind::kPipe) {
      out = input;
      return std::ranges::all_of(
          e.operands, [&](const auto& stage) { return evaluate(stage, TypedJson(out), out); });
    }
    if (e.kind == Kind::kAny) return apply_any(e, input, out);
    if (e.kind > Kind::kAny) return apply_function(e, input, out);
    if (e.kind == Kind::kCompare) {
      TypedJson right;
      if (!evaluate(e.operands[0], input, out) || !evaluate(e.operands[1], input, right))
        return false;
      note_comparison(out, right);
      const auto order = compare_typed(out, right);
      // Only != holds for unordered values.
      out = {boolean(std::is_eq(order)   ? e.if_equal
                     : std::is_lt(order) ? e.if_less
                     : std::is_gt(order) ? e.if_greater
                                         : e.if_less && e.if_greater)};
      return true;
    }
    for (const JsonExpression& operand : e.operands) {
      if (!evaluate(operand, input, out)) return false;
      if (truthy(out.json) == (e.kind == Kind::kOr)) break;
    }
    out = {boolean(truthy(out.json))};
    return true;
  }

  /// `out` is valid until the thread runs a query on another text.
  Outcome run(std::string_view json, TypedJson& out) {
    return run(json, find_json_type(json), out);
  }
  Outcome run(std::string_view json, const JsonType* type, TypedJson& out) {
    computed().used = 0;
    const JsonElement* const input = documents()[on_value ? 0 : 1].parse(json);
    if (input != nullptr && evaluate(root, {*input, type}, out)) return Outcome::kResult;
    ++thread_failures;
    ++(input == nullptr ? not_json : wrong_type);
    return input == nullptr ? Outcome::kNotJson : Outcome::kWrongType;
  }

  void print(std::string_view json, TypedJson result, std::string& out) {
    if (result.json.is_string()) {
      out += result.json.get_string().value_unsafe();
      return;
    }
    using Type = simdjson::dom::element_type;
    const Type type = result.json.type();
    const bool exact = type == Type::NULL_VALUE || type == Type::BOOL || type == Type::UINT64 ||
                       (type == Type::INT64 && result.json.get_int64().value_unsafe() != 0);
    std::optional<JsonElement> written;
    if (!exact && may_have_inexact_number(json)) {
      const JsonElement* const quoted = documents()[2].parse(quote_json_numbers(json));
      // The default of an omitted field is a number there too.
      if (TypedJson same; quoted != nullptr &&
                          evaluate(root, {*quoted, find_json_type(json)}, same) &&
                          !same.json.is_number())
        written = same.json;
    }
    append_compact_json(result.json, out, written);
  }
};

Result<JsonQuery> JsonQuery::compile(std::string_view text, std::string_view option, bool path_only,
                                     bool on_value) {
  TRY_ASSIGN(JsonSyntax syntax, parse_json_syntax(text, option, path_only));
  JsonQuery query;
  query.program_ = std::make_shared<Program>();
  Program& p = *query.program_;
  p.text = text;
  p.option = option;
  p.on_value = on_value;
  p.root = std::move(syntax.root);
  p.paths = std::move(syntax.paths);
  p.paths_met.resize(p.paths.size());
  syntax.literals.emplace_back("true,false,null");
  const JsonElement* const all =
      p.literal_document.parse(fmt::format("[{}]", fmt::join(syntax.literals, ",")));
  if (all == nullptr)
    return fail(Errc::kUsage, fmt::format("{}: a literal is nested too deeply", option));
  const simdjson::dom::array array = all->get_array().value_unsafe();
  for (const JsonElement literal : array)
    p.literals.push_back(literal);
  p.literal_texts = std::move(syntax.literals);
  return query;
}

Result<JsonQuery> JsonQuery::expression(std::string_view text, std::string_view option) {
  return compile(text, option, false, true);
}

Result<JsonQuery> JsonQuery::path(std::string_view text, std::string_view option, bool on_value) {
  return compile(text, option, true, on_value);
}

JsonQuery::Match JsonQuery::match(std::string_view json) const {
  TypedJson result;
  const Program::Outcome outcome = program_->run(json, result);
  if (outcome == Program::Outcome::kResult)
    return Program::truthy(result.json) ? Match::kYes : Match::kNo;
  return outcome == Program::Outcome::kNotJson ? Match::kNotJson : Match::kWrongType;
}

std::string JsonQuery::last_problem() {
  return fmt::format("cannot apply {} to {}", Program::thread_problem.first,
                     Program::thread_problem.second);
}

std::string JsonQuery::absent_path(std::string_view sample) const {
  const Program& p = *program_;
  const auto names = field_names(sample);
  for (std::size_t i = 0; names && i < p.paths.size(); ++i) {
    if (p.paths_met[i] != Program::Met::kOnlyNull) continue;
    const std::string first = p.paths[i].substr(1, p.paths[i].find_first_of(".[", 1) - 1);
    if (i > 0 && std::ranges::count(*names, first) > 0) continue;  // it saw only some records
    Nearest nearest(first);
    for (const std::string_view name : *names)
      if (name.size() < 2 * first.size()) nearest.offer(name);
    return p.paths[i] + (nearest.name().empty() ? "" : " (did you mean ." + nearest.name() + "?)");
  }
  return {};
}

bool JsonQuery::misses_field(std::string_view json) const {
  const auto names = field_names(json);
  return names && std::ranges::any_of(program_->paths, [&](const std::string& path) {
           const std::string first = path.substr(1, path.find_first_of(".[?\" \t\n", 1) - 1);
           return !first.empty() && std::ranges::count(*names, first) == 0;
         });
}

std::optional<std::vector<std::string_view>> JsonQuery::field_names(std::string_view json) {
  const JsonElement* const value = Program::documents()[0].parse(json);
  if (value == nullptr || !value->is_object()) return std::nullopt;
  std::vector<std::string_view> out;
  const simdjson::dom::object object = value->get_object().value_unsafe();
  for (const auto member : object)
    out.push_back(member.key);
  return out;
}

std::optional<std::string_view> JsonQuery::field() const {
  const Program& p = *program_;
  if (p.root.path.size() != 1 || !p.literals[p.root.path[0]].is_string()) return std::nullopt;
  return p.literals[p.root.path[0]].get_string().value_unsafe();
}

void JsonQuery::append(std::string_view json, std::string& out) const {
  TypedJson result;
  if (program_->run(json, result) == Program::Outcome::kResult) program_->print(json, result, out);
}

Result<bool> JsonQuery::extract(std::string_view json, std::string& out, bool as_json) const {
  using Outcome = Program::Outcome;
  Program& p = *program_;
  const auto invalid = [&](std::string_view why) {
    return fail(Errc::kInvalid, fmt::format("{} {}: {}", p.option, p.text, why));
  };
  TypedJson result;
  Outcome outcome = p.run(json, result);
  const bool number = outcome == Outcome::kResult && result.json.is_number();
  // An integer has only one spelling, but a double has lost its own.
  if (number && result.json.type() == simdjson::dom::element_type::DOUBLE)
    outcome = p.run(quote_json_numbers(json), find_json_type(json), result);
  if (outcome == Outcome::kWrongType)
    return invalid("the field is missing: the path indexes a value of the wrong type");
  if (outcome == Outcome::kNotJson) {
    if (json.empty()) return invalid("the value is empty or null, not JSON");
    const auto at = json_error_position(json);
    return invalid(at ? fmt::format("the value is not JSON (error at byte {})", *at + 1)
                      : "the JSON value is nested too deeply");
  }
  if (result.json.is_null()) return invalid("the field is missing or null");
  out.clear();
  if (as_json && !number && result.json.is_string()) {
    append_compact_json(result.json, out);
  } else {
    p.print(json, result, out);
  }
  return number;
}

std::int64_t JsonQuery::failures_in_thread() {
  return Program::thread_failures;
}

std::int64_t JsonQuery::mixed_comparisons_in_thread() {
  return Program::thread_mixed_comparisons;
}

void JsonQuery::report_failures(std::string_view outcome, const Reporter& reporter) const {
  const Program& p = *program_;
  if (const std::int64_t n = p.not_json; n > 0)
    reporter.event(fmt::format("{} {} {} {} not JSON", p.option, outcome, n,
                               n == 1 ? "value that is" : "values that are"));
  if (const std::int64_t n = p.wrong_type; n > 0)
    reporter.event(fmt::format("{} {} {} value{} in which a path indexes the wrong type", p.option,
                               outcome, n, n == 1 ? "" : "s"));
}

void JsonQuery::report_mistakes(const Reporter& reporter) const {
  const Program& p = *program_;
  if (p.compared_digits && !p.compared_numbers)
    reporter.warning(
        fmt::format("{} compared a number with strings of digits, which always count as greater",
                    p.option),
        {"use (.field | tonumber) if the field is the string, or else drop the quotes"});
}

}  // namespace spool
