#pragma once
/// Compares the scan of JSON records with the parser, for the seeded test and the fuzz target.

#include <algorithm>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "format/jq/json_text.h"
#include "format/shapes/json_tokens.h"

namespace spool::test {

/// Has what the jq parser gives a Document for a path such as `.a.b`. It borrows the names.
class FieldPath {
 public:
  explicit FieldPath(const std::vector<std::string_view>& names) {
    for (const std::string_view name : names)
      node_.operands.push_back(&keys_.emplace_back(jq::Node{.literal = jq::Value::string(name)}));
    node_.watched = &watched_;
  }
  [[nodiscard]] const jq::Node& node() const { return node_; }

  /// Follows the path in a parsed value. Returns nullopt where jq raises an error.
  [[nodiscard]] std::optional<jq::Value> value_in(jq::Value value) const {
    for (const jq::Node& key : keys_) {
      if (value.is(jq::Kind::kNull)) return value;
      if (!value.is(jq::Kind::kObject)) return std::nullopt;
      const auto members = value.members();
      const auto found = std::ranges::find(members, key.literal.text(),
                                           [](const jq::Member& m) { return m.name.text(); });
      value = found == members.end() ? jq::Value::absent() : found->value;
    }
    return value;
  }

 private:
  std::deque<jq::Node> keys_;
  jq::WatchedPath watched_;
  jq::Node node_;
};

/// Gets a series of records, so that each one meets the shapes of those before it.
class ScanComparison {
 public:
  /// Returns how the scan differs from the parser for this record, or else an empty text.
  [[nodiscard]] std::string_view difference(std::string_view record) {
    // The allocation is exact, so that ASan sees an overread. As in a batch, only the first byte of
    // the padding is zero, and the others could continue a record.
    std::vector<char> buffer(record.size() + kJsonPadding);
    record.copy(buffer.data(), record.size());
    for (std::size_t i = 1; i < kJsonPadding; ++i)
      buffer[record.size() + i] = "\"}1\\"[i % 4];
    const std::string_view padded(buffer.data(), record.size());

    arena_.reset();
    const auto parsed =
        jq::parse_json(record.substr(record.starts_with("\xef\xbb\xbf") ? 3 : 0), arena_);
    std::string_view problem = compare_shapes(padded, parsed);
    const bool is_lent = ++records_ % 3 != 0;
    if (is_lent) document_.borrow(padded);
    if (problem.empty()) problem = compare_document(padded, parsed);
    if (is_lent) document_.borrow({});
    return problem;
  }

  // These let a test check that its records reach the scan.
  int replayed = 0;  ///< records that were accepted without learning from them
  int found = 0;     ///< values that a scan has found, other than null

 private:
  using Parsed = std::optional<jq::Value>;

  /// Unlike a Document, these shapes never pause, and no wanted field splits their gaps.
  std::string_view compare_shapes(std::string_view padded, const Parsed& parsed) {
    const bool is_known = shapes_.replay(padded);
    if (!is_known && shapes_.learn(padded) && !shapes_.replay(padded))
      return "the scan declines a text that it has learned";
    const bool is_object = parsed && parsed->is(jq::Kind::kObject);
    if (!is_object) return shapes_.replay(padded) ? "the scan accepts an invalid object" : "";
    replayed += is_known ? 1 : 0;
    for (const jq::Member& member : parsed->members())
      if (names_.emplace(member.name.text()).second && is_known)
        return "the replay accepts a name that it has not learned";
    return "";
  }

  std::string_view compare_document(std::string_view text, const Parsed& parsed) {
    const bool is_scanned = document_.scan(text);
    if (is_scanned && !(parsed && parsed->is(jq::Kind::kObject)))
      return "the document accepts an invalid object";
    // The last path is first wanted when there are shapes already.
    const std::size_t paths = paths_.size() - (records_ < 4 ? 1 : 0);
    for (std::size_t i = 0; is_scanned && i < paths; ++i) {
      jq::Value value;
      if (!document_.find(paths_[i].node(), value)) continue;
      const Parsed expected = paths_[i].value_in(*parsed);
      if (!expected || !is_same(value, *expected)) return "a path gives another value";
      found += value.is(jq::Kind::kNull) ? 0 : 1;
    }
    // Parsing each scanned text would make the document pause its scans.
    if (is_scanned && records_ % 8 != 0) return "";
    const jq::Value* const root = document_.parse(text, nullptr);
    const bool agrees = root == nullptr ? !parsed : parsed && is_same(*root, *parsed);
    return agrees ? "" : "the document parses another value";
  }

  static bool is_same(const jq::Value& a, const jq::Value& b) {
    if (a.kind != b.kind || a.form != b.form) return false;
    if (a.is(jq::Kind::kArray)) return std::ranges::equal(a.items(), b.items(), is_same);
    if (!a.is(jq::Kind::kObject)) return a.text() == b.text();
    return std::ranges::equal(a.members(), b.members(), [](const auto& x, const auto& y) {
      return is_same(x.name, y.name) && is_same(x.value, y.value);
    });
  }

  static std::deque<FieldPath> compared_paths() {
    const std::vector<std::vector<std::string_view>> all{
        {"a"}, {"a", "b"}, {"a", "b", "c"}, {"a", "a"}, {"c", "a"}, {""}, {"\u00e9\""}, {"b"}};
    return {all.begin(), all.end()};
  }

  const std::deque<FieldPath> paths_ = compared_paths();
  jq::Arena arena_;
  jq::Document document_;
  JsonShapes shapes_;
  std::set<std::string, std::less<>> names_;  ///< of the top-level fields so far
  int records_ = 0;
};

}  // namespace spool::test
