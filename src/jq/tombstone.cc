#include "jq/tombstone.h"

#include <map>

#include "jq/eval.h"
#include "jq/operators.h"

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
  int conditions = 0;  ///< on the value, which must hold for this result to exist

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

class TombstoneFollower {
 public:
  explicit TombstoneFollower(Run& run) : run_(run) {}

  Partials follow(const Node& node, const Partial& in, const Scope* scope) {
    if (run_.error) return {};
    if (auto known = evaluated(node, in, scope)) return *known;
    Partials out = ++depth_ < kFollowedDepthMax ? by_structure(node, in, scope) : unknown(in);
    --depth_;
    return out.size() <= kFollowedResultsMax ? out : unknown(in);
  }

  /// Whether the program has a field `key` whose result was lost track of.
  bool lost_key = false;

 private:
  using Members = std::map<std::string_view, Value>;

  Partials unknown(const Partial& in) {
    if (in.members && in.members->contains("key")) lost_key = true;
    return {{.conditions = in.conditions}};
  }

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
  Value only_result(const Node& node, const Partial& in, const Scope* scope) {
    const Partials all = follow(node, in, scope);
    return all.size() == 1 && all[0].conditions == in.conditions ? all[0].value : unknown_value();
  }

  /// nullopt if that depends on the value.
  std::optional<bool> truth(const Node& node, const Partial& in, const Scope* scope) {
    const Value value = only_result(node, in, scope);
    return value.is(Kind::kUnparsed) ? std::nullopt : std::optional(value.truthy());
  }

  Partials by_structure(const Node& node, const Partial& in, const Scope* scope) {
    const auto& parts = node.operands;
    switch (node.op) {
      case Op::kFields:
        return parts.empty() ? Partials{in} : unknown(in);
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
      case Op::kObject:
        return object(node, in, scope);
      case Op::kArithmetic:
      case Op::kAssign:
        return changed_object(node, in, scope);
      case Op::kAs:
        return with_variables(node, in, scope, 0);
      case Op::kDefine: {
        const Scope inner{scope, &node};
        return follow(*parts.back(), in, &inner);
      }
      case Op::kCall:
        return call(node, in, scope);
      case Op::kBuiltin:
        return node.name == "select" ? selected(*parts[0], in, scope) : unknown(in);
      default:
        return unknown(in);
    }
  }

  /// One side may decide alone.
  Partials logic(const Node& node, const Partial& in, const Scope* scope) {
    const bool decisive = node.op == Op::kOr;
    const Partial maybe{in.value, in.members, in.conditions + 1};
    for (const Node* const side : node.operands)
      if (truth(*side, maybe, scope) == decisive)
        return {known_partial(Value::boolean(decisive), in.conditions)};
    return unknown(in);
  }

  Partials selected(const Node& condition, Partial in, const Scope* scope) {
    const auto holds = truth(condition, in, scope);
    if (holds == false) return {};
    if (!holds) ++in.conditions;
    return {in};
  }

  Partials branches(const Node& node, Partial in, const Scope* scope) {
    if (const auto holds = truth(*node.operands[0], in, scope))
      return follow(*node.operands[*holds ? 1 : 2], in, scope);
    ++in.conditions;
    Partials out = follow(*node.operands[1], in, scope);
    Partials others = follow(*node.operands[2], in, scope);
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
    const auto differ = [&](std::string_view name) {
      const Value* const x = a.member(name);
      const Value* const y = b.member(name);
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
    for (std::size_t i = 0; i < node.operands.size(); i += 2) {
      const Value name = only_result(*node.operands[i], in, scope);
      if (!name.is(Kind::kString) || all.size() > kFollowedResultsMax) return unknown(in);
      Partials values = follow(*node.operands[i + 1], in, scope);
      const auto depends = [&](const Partial& p) { return p.conditions > in.conditions; };
      if (std::ranges::any_of(values, depends)) values = {Partial()};
      std::vector<Members> longer;
      for (const Members& members : all)
        for (const Partial& value : values)
          longer.emplace_back(members)[name.text()] = value.value;
      all = std::move(longer);
    }
    Partials out;
    for (Members& members : all)
      out.push_back({unknown_value(), std::move(members), in.conditions});
    return out;
  }

  /// `OBJECT + OBJECT`, and `.name = VALUE`.
  Partials changed_object(const Node& node, const Partial& in, const Scope* scope) {
    const Node& left = *node.operands[0];
    if (node.name == "=" && in.members && left.op == Op::kFields && left.operands.size() == 1 &&
        left.operands[0]->literal.is(Kind::kString)) {
      Partial out{unknown_value(), in.members, in.conditions};
      (*out.members)[left.operands[0]->literal.text()] = only_result(*node.operands[1], in, scope);
      return {out};
    }
    if (node.name != "+") return unknown(in);
    Partials out;
    const Partials seconds = follow(*node.operands[1], in, scope);
    for (const Partial& first : follow(left, in, scope))
      for (const Partial& second : seconds) {
        if (!first.members || !second.members) return unknown(first.members ? first : second);
        out.push_back(
            {unknown_value(), second.members, std::max(first.conditions, second.conditions)});
        out.back().members->insert(first.members->begin(), first.members->end());
      }
    return out;
  }

  Partials with_variables(const Node& node, const Partial& in, const Scope* scope, std::size_t i) {
    const Node& binding = *node.operands[i];
    if (binding.op != Op::kBinding) return follow(binding, in, scope);
    Partials out;
    for (const Partial& value : follow(*binding.operands[0], in, scope)) {
      const Scope inner{scope, &binding, value.value};
      std::ranges::copy(
          with_variables(node, {in.value, in.members, value.conditions}, &inner, i + 1),
          std::back_inserter(out));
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
    std::vector<Scope> parameters(node.operands.size());
    for (std::size_t i = 0; i < parameters.size(); ++i) {
      parameters[i] = {
          .outer = home, .declaration = declared[i], .argument = node.operands[i], .caller = scope};
      home = &parameters[i];
    }
    return follow(*declared[parameters.size()], in, home);
  }

  Run& run_;
  int depth_ = 0;
};

}  // namespace

std::vector<TombstoneResult> follow_tombstone(Run& run, const Program& program) {
  TombstoneFollower follower(run);
  std::vector<TombstoneResult> out;
  for (const Partial& result : follower.follow(*program.root, {}, nullptr)) {
    TombstoneResult& one = out.emplace_back();
    if (!result.members) {
      one.has_unknown_topic = true;
      one.has_unknown_key = follower.lost_key;
      continue;
    }
    for (const auto& [name, value] : *result.members) {
      if (name != "topic" && name != "partition" && name != "key" && name != "headers") continue;
      const bool is_known = !value.is(Kind::kUnparsed);
      if (is_known) one.fields.push_back({Value::string(name), value});
      if (name == "topic") one.has_unknown_topic = !is_known;
      if (name == "key") one.has_unknown_key = !is_known;
    }
  }
  return out;
}

}  // namespace spool::jq
