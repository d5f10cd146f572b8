#include "format/jq/field_watch.h"

#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/nearest.h"
#include "base/printable.h"
#include "format/jq/analysis.h"
#include "format/jq/operators.h"
#include "format/jq/variables.h"

namespace spool::jq {
namespace {

/// A follower that does not catch up gives its notice after so many records.
constexpr std::int64_t kNoticeRecords = 1000;
/// In any run, a total warns if at least so many records all lack its field.
constexpr std::int64_t kFrozenRecords = 100;
/// A similar name is looked for in so many objects that lack a field.
constexpr int kSearchedObjectsMax = 100;

bool has_path(Run& run, Value value, const Node& path) {
  if (path.op != Op::kFields) return false;
  for (const Node* const key : path.operands) {
    if (!value.is(Kind::kObject) || !key->literal.is(Kind::kString)) return false;
    value = index(run, value, key->literal);
  }
  return !value.is_absent();
}

/// A null, or an object or array with nothing but nulls.
bool is_blank(const Value& result, int depth = 0) {
  constexpr int kDepthMax = 3;
  if (depth < kDepthMax && result.is(Kind::kArray))
    return std::ranges::all_of(result.items(),
                               [&](const Value& item) { return is_blank(item, depth + 1); });
  if (depth < kDepthMax && result.is(Kind::kObject))
    return std::ranges::all_of(result.members(),
                               [&](const Member& m) { return is_blank(m.value, depth + 1); });
  return result.is(Kind::kNull);
}

/// Empty if none of them is similar.
std::string nearest_field(std::string_view name, std::span<const std::string_view> names) {
  Nearest nearest(name);
  for (const std::string_view other : names)
    if (other.size() < 2 * name.size()) nearest.offer(other);
  return nearest.name() != name ? printable(nearest.name()) : "";
}

std::string nearest_member(const Value& object, std::string_view name) {
  std::vector<std::string_view> names;
  for (const Member& member : object.members())
    names.push_back(member.name.text());
  return nearest_field(name, names);
}

std::string with_nearest(const std::string& path, const std::string& nearest) {
  return nearest.empty() ? path : fmt::format("{} (did you mean .{}?)", path, nearest);
}

/// A job without a target topic has no way to process its records again.
bool has_target(const WatchedJob& job) {
  return job.redo_hint != nullptr;
}

bool is_set(std::string_view variable) {
  return std::ranges::any_of(environment_variables().members(),
                             [&](const Member& m) { return m.name.text() == variable; });
}

}  // namespace

std::string with_suggestion(const std::string& path, std::span<const std::string_view> names) {
  return with_nearest(path, nearest_field(path.substr(1, path.find_first_of(".[", 1) - 1), names));
}

std::string nearest_on_path(const Value& root, const Node& path) {
  const Value* value = &root;
  for (const Node* const key : path.operands) {
    if (!value->is(Kind::kObject) || !key->literal.is(Kind::kString)) break;
    const auto members = value->members();
    const auto found = std::ranges::find(members, key->literal.text(),
                                         [](const Member& m) { return m.name.text(); });
    if (found == members.end()) return nearest_member(*value, key->literal.text());
    value = &found->value;
  }
  return {};
}

FieldWatch::FieldWatch(Program& program, WatchedJob& job) : program_(program), job_(job) {
  std::set<std::string_view> unset;
  std::uint64_t bit = 1;
  for (const auto& [node, is_optional] : named_paths(program)) {
    if (const auto name = environment_name(*node)) {
      if (!is_optional && !is_set(*name)) unset.insert(*name);
      continue;
    }
    node->watched->is_optional = is_optional;
    if (!program.passes_absent) continue;  // it fails without its field
    named_.push_back(node);
    if (is_optional) continue;
    node->watched->bit = bit;
    bit = std::max(bit, bit << 1);  // Paths beyond the last bit share it.
  }
  for (const std::string_view name : unset)
    query_settings().reporter.warning(
        fmt::format("{} uses the environment variable {}, which is not set, and so is null",
                    program.option, printable(name)),
        {"export it, pass it with --arg, or give it a default with //",
         has_target(job_) ? job_.redo_hint({}) : ""});
}

void FieldWatch::note_miss(WatchedPath& path, const Value& parent, std::string_view key) {
  if (!is_open() || path.found || !parent.is(Kind::kObject)) return;
  const std::lock_guard guard(mutex_);
  if (!path.nearest.empty() || path.searched_objects >= kSearchedObjectsMax) return;
  ++path.searched_objects;
  path.nearest = nearest_member(parent, key);
}

void FieldWatch::note_result(const Value& result) {
  if (is_open() && !gave_data_.load(std::memory_order_relaxed) && !is_blank(result))
    gave_data_ = true;
}

/// The program may have decided on this record before it came to a field.
void FieldWatch::find_unvisited(Run& run) const {
  for (const Node* const node : named_) {
    WatchedPath& path = *node->watched;
    // A path that was missed in this record applies to something else, such as a renamed copy.
    if (path.found || (run.missed_paths & path.bit) != 0) continue;
    if (const Value* const root = run.root(); root != nullptr && has_path(run, *root, *node))
      note_presence(run, path, true);
  }
}

void FieldWatch::note_record(Run& run) {
  using Audience = WatchedJob::Audience;
  if (!job_.has_read.load(std::memory_order_relaxed)) job_.has_read = true;
  if (is_open() && !is_total_ &&
      (job_.audience == Audience::kNobody || (job_.audience == Audience::kScript && gave_data_)))
    closed_ = true;
  if (!is_open()) return;
  find_unvisited(run);
  // So a correct expression costs nothing more after its first records.
  if (std::ranges::all_of(named_, [&](const Node* node) {
        return node->watched->found || (node->watched->is_optional && only_guards_total());
      })) {
    closed_ = true;
    return;
  }
  std::unique_lock guard(mutex_);
  if (const JsonInput& input = *run.input; input.record != nullptr) {
    const std::pair at(std::string(input.topic), input.partition);
    Offset& start = starts_.try_emplace(at, input.record->offset).first->second;
    start = std::min(start, input.record->offset);
  }
  if (++records_ < kNoticeRecords || !job_.follows) return;
  guard.unlock();
  report();
}

/// Needs the mutex.
bool FieldWatch::is_reported(const WatchedPath& path) const {
  if (!path.missed || path.found) return false;
  if (!path.is_optional) return true;
  if (!has_target(job_) || only_guards_total()) return false;
  if (program_.role < JsonQuery::Role::kParts || !path.nearest.empty()) return true;
  // A key or a measure becomes optional for the few records that lack it, or as `.old // .new`.
  return records_ >= kFrozenRecords &&
         std::ranges::none_of(named_, [](const Node* node) { return node->watched->found.load(); });
}

/// Without a text if there is nothing to say. Needs the mutex.
Diagnostic FieldWatch::notice() const {
  std::vector<std::string> fields;
  std::vector<std::string> patterns;
  const WatchedPath* needed = nullptr;
  for (const Node* const node : named_) {
    const WatchedPath& path = *node->watched;
    if (!is_reported(path)) continue;
    if (needed == nullptr && !path.is_optional) needed = &path;
    std::vector<std::string>& list = node->op == Op::kBuiltin ? patterns : fields;
    const std::string text = with_nearest(path.text, path.nearest);
    if (std::ranges::count(list, text) == 0) list.push_back(text);
  }
  const bool is_fruitless = needed != nullptr && !gave_data_;
  const bool is_frozen = needed != nullptr && is_total_ && records_ >= kFrozenRecords;
  if (job_.audience == WatchedJob::Audience::kScript && !is_fruitless && !is_frozen) return {};
  std::vector<std::string> facts;
  if (!fields.empty()) facts.push_back(fmt::format("no record has {}", fmt::join(fields, ", ")));
  for (const std::string& pattern : patterns)
    facts.push_back("no text matches " + pattern);
  if (facts.empty()) return {};
  Diagnostic out{is_fruitless || is_frozen ? Level::kWarning : Level::kEvent,
                 fmt::format("{}{}: {}", program_.option, is_fruitless ? " gave no data" : "",
                             fmt::join(facts, "; "))};
  if (!patterns.empty())
    out.hints.emplace_back(
        R"(to treat such a record as an error, write capture("...") // error("no match"))");
  if ((is_fruitless || is_frozen) && needed->text.starts_with('.'))
    out.hints.push_back(fmt::format("if the field is optional, write {}?", needed->text));
  if (needed != nullptr && has_target(job_)) out.hints.push_back(job_.redo_hint(starts_));
  return out;
}

void FieldWatch::report() {
  const std::lock_guard guard(mutex_);
  if (records_ < (only_guards_total() ? kFrozenRecords : 1) || closed_.exchange(true)) return;
  if (const Diagnostic told = notice(); !told.text.empty()) query_settings().reporter.report(told);
}

}  // namespace spool::jq
