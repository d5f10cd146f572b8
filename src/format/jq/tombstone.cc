#include "format/jq/tombstone.h"

#include <deque>
#include <map>
#include <set>

#include "format/jq/eval.h"
#include "format/jq/operators.h"

namespace spool::jq {
namespace {

/// Beyond these, the results count as unknown.
constexpr int kFollowedDepthMax = 64;
constexpr std::size_t kFollowedResultsMax = 256;

Value unknown_value() {
  return Value::of(Kind::kUnparsed);
}

/// A value, as far as it is known. Any use of unknown_value() sets Run::used_value.
struct Partial {
  Value value = unknown_value();
  /// Of an unknown value that is an object whose names are known.
  std::optional<std::map<std::string_view, Value>> members = {};
  /// Numbers the last of the conditions on the value that must hold for this result to exist, or is
  /// 0. A later condition has a higher number.
  int conditions = 0;
  /// It, or its member `value`, comes from a branch that `$value == null` has chosen.
  bool is_chosen = false;

  [[nodiscard]] bool is_known() const { return !value.is(Kind::kUnparsed); }
  /// Null if it has no such member.
  [[nodiscard]] Value* member(std::string_view name) {
    return members && members->contains(name) ? &members->at(name) : nullptr;
  }
};
using Partials = std::vector<Partial>;

Partial known_partial(const Value& value, int conditions) {
  Partial out{value, {}, conditions};
  if (!value.is(Kind::kObject)) return out;
  out.members.emplace();
  for (const Member& member : value.members())
    (*out.members)[member.name.text()] = member.value;
  return out;
}

/// Adds the fields of its input below which a path expression leads. False if they are not known.
bool add_first_fields(const Node& path, std::vector<std::string_view>& names) {
  if (path.operands.empty()) return false;
  const Node& first = *path.operands[0];
  switch (path.op) {
    case Op::kFields:
      if (first.literal.is(Kind::kString)) names.push_back(first.literal.text());
      return first.literal.is(Kind::kString);
    case Op::kComma:
      return add_first_fields(first, names) && add_first_fields(*path.operands[1], names);
    case Op::kIndex:
    case Op::kIterate:
    case Op::kPipe:
    case Op::kTry:
      return add_first_fields(first, names);
    default:
      return false;
  }
}

bool is_one_field(const Node& path) {
  return path.op == Op::kFields && path.operands.size() == 1;
}

bool is_value_field(std::string_view name) {
  return name == "value" || name == "payload";
}

bool has_call_of(const Node& function, const Node& node) {
  return node.declaration == &function || std::ranges::any_of(node.operands, [&](const Node* part) {
           return has_call_of(function, *part);
         });
}

bool reads_key(const Node& node) {
  return (node.builtin != nullptr && node.name == "$key") ||
         std::ranges::any_of(node.operands, [](const Node* part) { return reads_key(*part); });
}

class TombstoneFollower {
 public:
  /// With `falls_back_to_key`, `A // B` and `try A catch B` are B if A needs the value and B is
  /// made from $key.
  explicit TombstoneFollower(Run& run, bool falls_back_to_key = false)
      : run_(run), falls_back_to_key_(falls_back_to_key) {}

  Partials follow(const Node& node, const Partial& in, const Scope* scope) {
    if (run_.error) return {};
    const std::int64_t tests = run_.null_tests;
    std::optional<Partials> known = evaluated(node, in, scope);
    const std::optional<Value> error = run_.error;
    // Only the structure tells which of the known results a null test has chosen.
    Partials followed;
    if (!known || run_.null_tests > tests) {
      followed = ++depth_ < kFollowedDepthMax ? by_structure(node, in, scope) : unknown(in);
      --depth_;
      if (followed.size() > kFollowedResultsMax) followed = unknown(in);
    }
    if (known) run_.error = error;
    Partials out = known.value_or(followed);
    for (std::size_t i = 0; i < out.size(); ++i)
      out[i].is_chosen = in.is_chosen || (i < followed.size() && followed[i].is_chosen);
    return out;
  }

 private:
  using Members = std::map<std::string_view, Value>;

  static Partials unknown(const Partial& in) { return {{.conditions = in.conditions}}; }

  int new_condition() { return ++conditions_; }

  /// nullopt if the node uses the value.
  std::optional<Partials> evaluated(const Node& node, const Partial& in, const Scope* scope) {
    Partials out;
    run_.used_value = false;
    (void)evaluate(run_, node, {in.value}, scope, [&](const Item& item) {
      // What is only passed on may be the input or a variable, which the structure tells.
      if (item.value.is(Kind::kUnparsed)) run_.used_value = true;
      out.push_back(known_partial(item.value, in.conditions));
      return !run_.used_value;
    });
    // A record that came here would have failed, so there is nothing to delete.
    if (run_.used_value || in.conditions > 0) run_.error.reset();
    return run_.used_value ? std::nullopt : std::optional(std::move(out));
  }

  /// The only result of a node, or unknown.
  Partial only_result(const Node& node, const Partial& in, const Scope* scope) {
    const Partials all = follow(node, in, scope);
    return all.size() == 1 && all[0].conditions == in.conditions ? all[0] : Partial();
  }

  /// nullopt if that depends on the value.
  std::optional<bool> truth(const Node& node, const Partial& in, const Scope* scope) {
    const Value value = only_result(node, in, scope).value;
    return value.is(Kind::kUnparsed) ? std::nullopt : std::optional(value.truthy());
  }

  /// As truth(), for the condition of a branch. Notes in `in` whether a null test has decided it.
  std::optional<bool> choose(const Node& condition, Partial& in, const Scope* scope) {
    const std::int64_t tests = run_.null_tests;
    const auto holds = truth(condition, in, scope);
    if (holds && run_.null_tests > tests) in.is_chosen = true;
    return holds;
  }

  Partials by_structure(const Node& node, const Partial& in, const Scope* scope) {
    const auto& parts = node.operands;
    switch (node.op) {
      case Op::kFields:
        return parts.empty() ? Partials{in} : field(node, in);
      case Op::kPipe: {
        Partials out;
        for (const Partial& left : follow(*parts[0], in, scope))
          std::ranges::copy(follow(*parts[1], left, scope), std::back_inserter(out));
        return out;
      }
      case Op::kComma: {
        Partials out = follow(*parts[0], in, scope);
        std::ranges::copy(follow(*parts[1], in, scope), std::back_inserter(out));
        return out;
      }
      case Op::kAnd:
      case Op::kOr:
        return logic(node, in, scope);
      case Op::kIf:
        return branches(node, in, scope);
      case Op::kOtherwise:
      case Op::kTry:
        if (falls_back_to_key_ && parts.size() == 2 && reads_key(*parts[1]) &&
            !truth(*parts[0], in, scope))
          if (Partial key =
                  only_result(*parts[1], node.op == Op::kTry ? unknown(in).front() : in, scope);
              key.is_known())
            return {key};
        return with_fallback(node, in, scope);
      case Op::kObject:
        return object(node, in, scope);
      case Op::kCompare:
      case Op::kText:
      case Op::kArithmetic:
        if (auto known = of_known_operands(node, in, scope)) return *known;
        return node.name == "+" ? merged_objects(node, in, scope) : unknown(in);
      case Op::kAssign:
        return changed_object(node, in, scope);
      case Op::kAs:
        return with_variables(node, in, scope, 0);
      case Op::kVariable:
        return {{.conditions = in.conditions, .is_chosen = chosen_.contains(node.declaration)}};
      case Op::kDefine: {
        const Scope inner{scope, &node};
        return follow(*parts.back(), in, &inner);
      }
      case Op::kCall:
        return call(node, in, scope);
      case Op::kBuiltin:
        if (node.name == "del") return changed_object(node, in, scope);
        return node.name == "select" ? selected(*parts[0], in, scope) : unknown(in);
      default:
        return unknown(in);
    }
  }

  /// Of an object that the program has built.
  Partials field(const Node& path, Partial in) {
    const Value& name = path.operands[0]->literal;
    if (!in.members || !name.is(Kind::kString)) return unknown(in);
    const Value* const member = in.member(name.text());
    Value value = member != nullptr ? *member : Value();
    if (value.is(Kind::kUnparsed)) return unknown(in);
    for (std::size_t i = 1; i < path.operands.size(); ++i) {
      if (!value.is(Kind::kObject) || !path.operands[i]->literal.is(Kind::kString))
        return unknown(in);
      value = index(run_, value, path.operands[i]->literal);
    }
    return {known_partial(value, in.conditions)};
  }

  /// For an operator on the fields of an object that the program has built, or on such a fallback.
  std::optional<Partials> of_known_operands(Node node, const Partial& in, const Scope* scope) {
    if (!in.members && !falls_back_to_key_) return std::nullopt;
    std::deque<Node> literals;
    for (Node*& operand : node.operands) {
      const Value value = only_result(*operand, in, scope).value;
      if (value.is(Kind::kUnparsed)) return std::nullopt;
      operand = &literals.emplace_back(Node{.op = Op::kLiteral, .literal = value});
    }
    return evaluated(node, in, scope);
  }

  /// One side may decide alone.
  Partials logic(const Node& node, const Partial& in, const Scope* scope) {
    const bool decisive = node.op == Op::kOr;
    const Partial maybe{in.value, in.members, new_condition()};
    bool knows_both = true;
    for (const Node* const side : node.operands) {
      const auto holds = truth(*side, maybe, scope);
      if (holds == decisive) return {known_partial(Value::boolean(decisive), in.conditions)};
      knows_both = knows_both && holds.has_value();
    }
    return knows_both ? Partials{known_partial(Value::boolean(!decisive), in.conditions)}
                      : unknown(in);
  }

  Partials selected(const Node& condition, Partial in, const Scope* scope) {
    const auto holds = choose(condition, in, scope);
    if (holds == false) return {};
    if (!holds) in.conditions = new_condition();
    return {in};
  }

  Partials branches(const Node& node, Partial in, const Scope* scope) {
    if (const auto holds = choose(*node.operands[0], in, scope))
      return follow(*node.operands[*holds ? 1 : 2], in, scope);
    in.conditions = new_condition();
    Partials out = follow(*node.operands[1], in, scope);
    in.conditions = new_condition();
    return either(std::move(out), follow(*node.operands[2], in, scope), in);
  }

  /// `try A catch B`, `A?` and `A // B`.
  Partials with_fallback(const Node& node, Partial in, const Scope* scope) {
    in.conditions = new_condition();
    Partials out = follow(*node.operands[0], in, scope);
    const auto is_certain = [first = in.conditions](const Partial& p) {
      return p.members && p.conditions == first;
    };
    in.conditions = new_condition();
    Partials others;
    if (node.op == Op::kTry && node.operands.size() > 1) {
      others = follow(*node.operands[1], unknown(in).front(), scope);
    } else if (node.op == Op::kOtherwise && std::ranges::none_of(out, is_certain)) {
      others = follow(*node.operands[1], in, scope);
    }
    return either(std::move(out), std::move(others), in);
  }

  /// The results of two branches, between which the value chooses.
  Partials either(Partials out, Partials others, const Partial& in) {
    for (Partial& a : out)
      for (Partial& b : others)
        forget_differences(a, b);
    std::ranges::copy(others, std::back_inserter(out));
    // A value that the branches choose between depends on the value, but a record may be either.
    const auto is_record = [](const Partial& p) { return p.members || !p.is_known(); };
    return std::ranges::all_of(out, is_record) ? out : unknown(in);
  }

  /// If two branches give one target different keys, deleting both could delete another record.
  void forget_differences(Partial& a, Partial& b) {
    if (!a.members || !b.members) return;
    const auto& key = run_.input->record->key;
    const Value inherited_key = key ? Value::string(*key) : Value();
    const auto member_of = [&](Partial& p, std::string_view name) -> const Value* {
      return p.member(name) == nullptr && name == "key" ? &inherited_key : p.member(name);
    };
    const auto differ = [&](std::string_view name) {
      const Value* const x = member_of(a, name);
      const Value* const y = member_of(b, name);
      if (x == nullptr || y == nullptr) return x != y;
      return x->is(Kind::kUnparsed) || y->is(Kind::kUnparsed) || std::is_neq(compare(run_, *x, *y));
    };
    const auto has_known_topic = [](Partial& p) {
      return p.member("topic") == nullptr || !p.member("topic")->is(Kind::kUnparsed);
    };
    if (differ("topic") && has_known_topic(a) && has_known_topic(b)) return;
    for (const std::string_view name : {"key", "partition", "headers"})
      if (differ(name))
        for (Partial* const p : {&a, &b}) {
          p->value = unknown_value();
          if (Value* const member = p->member(name)) *member = unknown_value();
        }
  }

  Partials object(const Node& node, const Partial& in, const Scope* scope) {
    std::vector<Members> all(1);
    bool is_chosen = false;
    for (std::size_t i = 0; i < node.operands.size(); i += 2) {
      const Value name = only_result(*node.operands[i], in, scope).value;
      if (!name.is(Kind::kString) || all.size() > kFollowedResultsMax) return unknown(in);
      Partials values = follow(*node.operands[i + 1], in, scope);
      const auto depends = [&](const Partial& p) { return p.conditions > in.conditions; };
      if (std::ranges::any_of(values, depends)) values = {Partial()};
      if (is_value_field(name.text())) is_chosen = std::ranges::all_of(values, &Partial::is_chosen);
      std::vector<Members> longer;
      for (const Members& members : all)
        for (const Partial& value : values)
          longer.emplace_back(members)[name.text()] = value.value;
      all = std::move(longer);
    }
    Partials out;
    for (Members& members : all)
      out.push_back({unknown_value(), std::move(members), in.conditions, is_chosen});
    return out;
  }

  /// An assignment or del(), which leaves the other members as they are.
  Partials changed_object(const Node& node, const Partial& in, const Scope* scope) {
    const Node& path = *node.operands[0];
    std::vector<std::string_view> names;
    if (!in.members || !add_first_fields(path, names)) return unknown(in);
    Members members = *in.members;
    bool is_chosen = false;
    for (const std::string_view name : names)
      members[name] = unknown_value();
    if (is_one_field(path) && node.op == Op::kBuiltin) {
      members.erase(names[0]);
    } else if (is_one_field(path) && (node.name == "=" || node.name == "|=")) {
      const Partial assigned =
          only_result(*node.operands[1], node.name == "=" ? in : field(path, in).front(), scope);
      members[names[0]] = assigned.value;
      is_chosen = assigned.is_chosen && is_value_field(names[0]);
    }
    return {{unknown_value(), std::move(members), in.conditions, is_chosen}};
  }

  /// `OBJECT + OBJECT`
  Partials merged_objects(const Node& node, const Partial& in, const Scope* scope) {
    Partials out;
    const Partials seconds = follow(*node.operands[1], in, scope);
    for (const Partial& first : follow(*node.operands[0], in, scope))
      for (const Partial& second : seconds) {
        if (!first.members || !second.members) return unknown(in);
        const Partial& with_value = second.members->contains("value") ? second : first;
        out.push_back({unknown_value(), second.members,
                       std::max(first.conditions, second.conditions), with_value.is_chosen});
        out.back().members->insert(first.members->begin(), first.members->end());
      }
    return out;
  }

  Partials with_variables(const Node& node, const Partial& in, const Scope* scope, std::size_t i) {
    const Node& binding = *node.operands[i];
    if (binding.op != Op::kBinding) return follow(binding, in, scope);
    Partials out;
    const std::int64_t tests = run_.null_tests;
    const Partials values = follow(*binding.operands[0], in, scope);
    Scope inner{.outer = scope, .declaration = &binding, .has_null_test = run_.null_tests > tests};
    for (const Partial& value : values) {
      inner.value = value.value;
      if (value.is_chosen) chosen_.insert(&binding);
      std::ranges::copy(
          with_variables(node, {in.value, in.members, value.conditions}, &inner, i + 1),
          std::back_inserter(out));
      chosen_.erase(&binding);
    }
    return out;
  }

  /// As eval_call().
  Partials call(const Node& node, const Partial& in, const Scope* scope) {
    const Scope* home = scope;
    while (home != nullptr && home->declaration != node.declaration)
      home = home->outer;
    if (node.declaration->op != Op::kDefine)
      return home != nullptr ? follow(*home->argument, in, home->caller) : unknown(in);
    const auto& declared = node.declaration->operands;
    const Node& body = *declared[node.operands.size()];
    // Without the value, nothing may end a recursion.
    if (has_call_of(*node.declaration, body)) return unknown(in);
    std::vector<Scope> parameters(node.operands.size());
    for (std::size_t i = 0; i < parameters.size(); ++i) {
      parameters[i] = {
          .outer = home, .declaration = declared[i], .argument = node.operands[i], .caller = scope};
      home = &parameters[i];
    }
    return follow(body, in, home);
  }

  Run& run_;
  const bool falls_back_to_key_;
  int depth_ = 0;
  int conditions_ = 0;            ///< the highest number of a condition so far
  std::set<const Node*> chosen_;  ///< the bindings whose value has Partial::is_chosen
};

std::vector<TombstoneResult> tombstone_results(const Partials& results,
                                               std::optional<std::string_view> input_key) {
  std::vector<TombstoneResult> out;
  for (const Partial& result : results) {
    TombstoneResult& one = out.emplace_back();
    one.condition = result.conditions;
    if (!result.members) {
      one.has_unknown_topic = one.has_unknown_key = true;
      continue;
    }
    bool knows_value = false;
    for (const auto& [name, value] : *result.members) {
      const bool is_known = !value.is(Kind::kUnparsed);
      if (is_known) one.fields.push_back({Value::string(name), value});
      if (name == "topic") one.has_unknown_topic = !is_known;
      if (name == "key") one.has_unknown_key = !is_known;
      if (name == "partition") one.has_unknown_partition = !is_known;
      if (is_value_field(name)) knows_value = is_known && !value.is(Kind::kNull);
    }
    one.has_value =
        knows_value && result.is_chosen && result.conditions == 0 && !one.has_unknown_topic;
    if (one.has_value) continue;
    std::erase_if(one.fields, [&](const Member& field) {
      const std::string_view name = field.name.text();
      // An unchanged key is left out, so that equal tombstones look alike.
      if (name == "key") return field.value.is(Kind::kString) && field.value.text() == input_key;
      return name != "topic" && name != "partition" && name != "headers";
    });
  }
  return out;
}

}  // namespace

std::vector<TombstoneResult> follow_tombstone(Run& run, const Program& program) {
  const auto follow = [&](bool falls_back_to_key) {
    return tombstone_results(
        TombstoneFollower(run, falls_back_to_key).follow(*program.root, {}, nullptr),
        run.input->record->key);
  };
  auto out = follow(false);
  // The fallback must not decide a condition or a topic, unless the key needs it anyway.
  if (std::ranges::none_of(out, &TombstoneResult::has_unknown_key)) return out;
  // Nor may it stand in for a row that has been deleted since the record got its key.
  return run.tombstone_lacks_row ? out : follow(true);
}

std::optional<Value> follow_key(Run& run, const Program& program) {
  for (const bool falls_back_to_key : {false, true}) {
    const Partials keys =
        TombstoneFollower(run, falls_back_to_key).follow(*program.root, {}, nullptr);
    if (run.tombstone_lacks_row) break;
    if (keys.size() == 1 && keys[0].is_known() && keys[0].conditions == 0) return keys[0].value;
  }
  return std::nullopt;
}

bool may_be_true(Run& run, const Program& program) {
  return std::ranges::any_of(TombstoneFollower(run).follow(*program.root, {}, nullptr),
                             [](const Partial& p) { return !p.is_known() || p.value.truthy(); });
}

}  // namespace spool::jq
