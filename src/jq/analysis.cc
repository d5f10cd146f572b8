#include "jq/analysis.h"

#include <array>
#include <set>

namespace spool::jq {
namespace {

bool calls_any(const Node& node, std::initializer_list<std::string_view> names) {
  return (node.op == Op::kBuiltin || node.op == Op::kCall) &&
         std::ranges::count(names, node.name) > 0;
}

/// Whether the node expects that this operand may give null. `outer`: that holds for the node.
bool expects_null(const Node& node, std::size_t operand, bool outer) {
  switch (node.op) {
    case Op::kAnd:
    case Op::kOr:
    case Op::kTry:
      return true;
    case Op::kOtherwise:
    case Op::kIf:
      return operand == 0 || outer;
    case Op::kAssign:
      return operand == 0;
    case Op::kIndex:
    case Op::kIterate:
      return operand == 0 && (outer || node.optional);
    case Op::kComma:
    case Op::kAs:
    case Op::kDefine:
    case Op::kBinding:
      return outer;
    case Op::kCompare: {
      const Node& other = *node.operands[1 - operand];
      return other.op == Op::kLiteral && other.literal.kind <= Kind::kTrue;
    }
    default:
      return calls_any(node, {"select", "del", "any", "all"});
  }
}

/// Collects what a program expects to be null at times.
struct NullTests {
  std::set<std::string_view> paths;
  std::set<const Node*> declarations;  ///< of variables and functions

  /// `expected`: a null result is. Returns the same for the node's input.
  bool visit(const Node& node, bool expected, int depth) {
    constexpr int kDepthMax = 1000;
    if (depth > kDepthMax) return true;
    if (node.op == Op::kBinding) expected = declarations.contains(&node);
    if (expected && node.watched != nullptr) paths.insert(node.watched->text);
    if (expected && node.declaration != nullptr) declarations.insert(node.declaration);
    if (node.op == Op::kFields) return expected;
    if (node.op == Op::kPipe)
      return visit(*node.operands[0], visit(*node.operands[1], expected, depth + 1), depth + 1);
    bool of_input = node.op == Op::kTry || calls_any(node, {"not", "values", "nulls", "type"});
    // Backwards, so that the uses of a name come before its declaration.
    for (std::size_t i = node.operands.size(); i-- > 0;)
      of_input |= visit(*node.operands[i],
                        expects_null(node, i, expected || declarations.contains(&node)), depth + 1);
    return of_input;
  }
};

}  // namespace

std::vector<const Node*> needed_paths(const Program& program) {
  NullTests tests;
  tests.visit(*program.root, program.role == JsonQuery::Role::kFilter, 0);
  std::vector<const Node*> out;
  for (const Node& node : program.nodes)
    if (node.watched != nullptr && !tests.paths.contains(node.watched->text)) out.push_back(&node);
  return out;
}

std::optional<std::string_view> environment_name(const Node& path) {
  if (path.op != Op::kIndex || !calls_any(*path.operands[0], {"env", "$ENV"})) return std::nullopt;
  return path.operands[1]->literal.text();
}

bool passes_input_on(const Node& node, bool in_record) {
  const auto& parts = node.operands;
  const auto passes = [&](const Node* part) { return passes_input_on(*part, in_record); };
  if (node.op == Op::kPipe) return passes_input_on(*parts[0], false) && passes(parts[1]);
  if (node.op == Op::kIf) return passes(parts[1]) && passes(parts[2]);
  if (node.op == Op::kAs || node.op == Op::kDefine) return passes(parts.back());
  if (calls_any(node, {"empty"})) return true;
  if (!in_record) return calls_any(node, {"select"}) || (node.op == Op::kFields && parts.empty());
  for (std::size_t i = 0; node.op == Op::kObject && i < parts.size(); i += 2)
    if (parts[i]->literal.is(Kind::kString) && parts[i]->literal.text() == "value")
      return passes_input_on(*parts[i + 1], false);
  return false;
}

}  // namespace spool::jq
