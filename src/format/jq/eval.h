#pragma once
/// Evaluates a Node by calling a continuation for each of its results. Every function returns false
/// to unwind: after an error, which is then in Run::error, or because no more results are wanted.

#include "format/jq/edit.h"
#include "format/jq/run.h"
#include "format/jq/syntax.h"

namespace spool::jq {

/// A reference to a callable, which must outlive it.
template <class Argument>
class Continuation {
 public:
  template <class F>
  Continuation(const F& f)
      : target_(&f), call_([](const void* target, Argument a) -> bool {
          return (*static_cast<const F*>(target))(a);
        }) {}
  bool operator()(Argument a) const { return call_(target_, a); }

 private:
  const void* target_;
  bool (*call_)(const void*, Argument);
};

/// A path, from its last key backwards. The link at the root has no key.
struct PathLink {
  const PathLink* parent = nullptr;
  Value key = {};
};

/// An input or a result. Within path() and on the left of an assignment, it has its path for as
/// long as it is a part of their input.
struct Item {
  Value value;
  const PathLink* path = nullptr;
};
using Emit = Continuation<const Item&>;

/// What one declaration stands for.
struct Scope {
  const Scope* outer = nullptr;
  const Node* declaration = nullptr;
  Value value = {};                ///< of a variable
  const Node* argument = nullptr;  ///< of a parameter, with the scope of its caller
  const Scope* caller = nullptr;
  mutable bool broken = false;  ///< of a label
  bool has_null_test = false;   ///< of a variable that `$value == null` has decided
};

[[nodiscard]] bool evaluate(Run& run, const Node& node, const Item& in, const Scope* scope,
                            Emit emit);

/// Evaluates a node with Node::is_single without continuations. It needs no scope, and gives no
/// path.
[[nodiscard]] bool evaluate_single(Run& run, const Node& node, const Value& in, Value& out);

/// The evaluation of one node on one input.
struct Call {
  Run& run;
  const Node& node;
  const Item& in;
  const Scope* scope;
  Emit emit;

  /// Evaluates an operand.
  [[nodiscard]] bool items(std::size_t operand, const Item& input, Emit each) const {
    return evaluate(run, *node.operands[operand], input, scope, each);
  }
  /// The same for results that are looked at, and not only passed on.
  template <class Each>
  [[nodiscard]] bool values(std::size_t operand, const Value& input, const Each& each) const {
    const Node& n = *node.operands[operand];
    if (n.op == Op::kLiteral) return each(n.literal);
    if (Value only; n.is_single) return evaluate_single(run, n, input, only) && each(only);
    return items(operand, {input}, [&](const Item& result) {
      const Value value = run.parsed(result.value);
      return !run.error && each(value);
    });
  }
  template <class Each>
  [[nodiscard]] bool values(std::size_t operand, const Each& each) const {
    return values(operand, in.value, each);
  }
  /// All its results as an array; null to unwind.
  [[nodiscard]] Value collect(std::size_t operand, const Value& input) const;
  /// The paths of its results in the input.
  [[nodiscard]] bool paths(std::size_t operand, Continuation<std::span<Value>> each) const;

  /// Emits a result, unless computing it has raised an error.
  [[nodiscard]] bool give(const Value& result) const { return !run.error && emit({result}); }
  [[nodiscard]] Value input() const { return run.parsed(in.value); }
  /// `parent[key]`, with its path.
  [[nodiscard]] Item descend(const Item& parent, const Value& key) const;
  /// `parent[]` of an array or object; nothing for any other value.
  [[nodiscard]] bool children(const Item& parent, Emit each) const;
};

using Arguments = const Value*;

/// A function of the library has one of three forms.
struct Builtin {
  /// Gives one result for each combination of the results of up to two arguments.
  using Function = Value (*)(Run& run, const Value& in, Arguments arguments);
  /// Evaluates its arguments by itself.
  using Generator = bool (*)(const Call& call);

  constexpr Builtin(std::string_view n, std::size_t count, Function f)
      : name(n), arity(count), function(f) {}
  constexpr Builtin(std::string_view n, std::size_t count, Generator g)
      : name(n), arity(count), generator(g) {}
  constexpr Builtin(std::string_view n, std::size_t count, const char* text)
      : name(n), arity(count), definition(text) {}

  std::string_view name;
  std::size_t arity = 0;
  Function function = nullptr;
  Generator generator = nullptr;
  std::string_view definition = {};  ///< in jq; its parameters are a, b and c
};

[[nodiscard]] std::span<const Builtin> generators();
[[nodiscard]] std::span<const Builtin> value_functions();
[[nodiscard]] std::span<const Builtin> text_functions();
[[nodiscard]] std::span<const Builtin> regex_functions();
[[nodiscard]] std::span<const Builtin> number_functions();
/// Must succeed before `sha256` is called.
[[nodiscard]] Result<void> load_sha256();
/// Errc::kUsage if a call of a regex function has a literal pattern or flags that are wrong.
[[nodiscard]] Result<void> check_regex(std::string_view function, std::span<Node* const> arguments);

}  // namespace spool::jq
