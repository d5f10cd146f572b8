#include "jq/typo_watch.h"

#include <set>

#include <fmt/format.h>

#include "base/nearest.h"
#include "base/printable.h"
#include "jq/analysis.h"
#include "jq/operators.h"
#include "jq/variables.h"

namespace spool::jq {
namespace {

/// A filter may well reject fewer records than this for a field that is only rare.
constexpr std::int64_t kJudgedRecords = 1000;

bool has_path(Run& run, Value value, const Node& path) {
  if (path.op != Op::kFields) return false;
  for (const Node* const key : path.operands) {
    if (!value.is(Kind::kObject) || !key->literal.is(Kind::kString)) return false;
    value = index(run, value, key->literal);
  }
  return !value.is_absent();
}

}  // namespace

std::string with_suggestion(const std::string& path, std::span<const std::string_view> names) {
  const std::string first = path.substr(1, path.find_first_of(".[", 1) - 1);
  Nearest nearest(first);
  for (const std::string_view name : names)
    if (name.size() < 2 * first.size()) nearest.offer(name);
  const bool helps = !nearest.name().empty() && nearest.name() != first;
  return path + (helps ? " (did you mean ." + printable(nearest.name()) + "?)" : "");
}

TypoWatch::TypoWatch(const Program& program, JsonQuery::Job job)
    : program_(program), job_(std::move(job)) {
  std::set<std::string_view> unset;
  for (const Node* const path : needed_paths(program)) {
    const auto name = environment_name(*path);
    if (!name) needed_.push_back(path);
    if (name && std::ranges::none_of(environment_variables().members(),
                                     [&](const Member& m) { return m.name.text() == name; }))
      unset.insert(*name);
  }
  lacks_variable_ = !unset.empty();
  for (const std::string_view name : unset)
    command_settings().reporter.warning(
        fmt::format("{} uses the environment variable {}, which is not set, and so is null",
                    program.option, printable(name)),
        {"export it, pass it with --arg, or give it a default with //", job_.redo_hint({})});
}

bool TypoWatch::is_blank(const Value& result, int depth) {
  constexpr int kDepthMax = 3;
  if (!result.is(Kind::kObject) || result.size == 0 || depth == kDepthMax)
    return result.is(Kind::kNull);
  return std::ranges::all_of(result.members(),
                             [&](const Member& m) { return is_blank(m.value, depth + 1); });
}

void TypoWatch::note_record(Run& run) {
  if (!is_open()) return;
  const Value* const root = needed_.empty() ? nullptr : run.root();
  // The program may have decided on this record before it came to the field.
  for (const Node* const path : needed_)
    if (root != nullptr && !path->watched->found && has_path(run, *root, *path))
      path->watched->found = true;
  const std::lock_guard guard(mutex_);
  if (++records_ == 1 && root != nullptr && root->is(Kind::kObject))
    for (const Member& member : root->members())
      first_names_.emplace_back(member.name.text());
  if (const JsonInput& input = *run.input; input.record != nullptr) {
    const std::pair at(std::string(input.topic), input.partition);
    Offset& start = starts_.try_emplace(at, input.record->offset).first->second;
    start = std::min(start, input.record->offset);
  }
  if (job_.follows && records_ >= kJudgedRecords) warn();
}

const WatchedPath* TypoWatch::missing_path() const {
  if (!is_open() || (!gave_nulls_ && records_ < kJudgedRecords)) return nullptr;
  for (const Node* const path : needed_)
    if (path->watched->missed && !path->watched->found) return path->watched;
  return nullptr;
}

bool TypoWatch::misses_pattern() const {
  return is_open() && records_ > 0 && program_.missed_capture && !program_.matched_capture;
}

bool TypoWatch::suspects() {
  const std::lock_guard guard(mutex_);
  return lacks_variable_ || missing_path() != nullptr || misses_pattern();
}

bool TypoWatch::report() {
  const std::lock_guard guard(mutex_);
  warn();
  return warned_;
}

void TypoWatch::warn() {
  const WatchedPath* const path = missing_path();
  if ((path == nullptr && !misses_pattern()) || std::exchange(warned_, true)) return;
  const std::string_view outcome = program_.role == JsonQuery::Role::kFilter ? "matched nothing"
                                   : gave_nulls_                             ? "gave only nulls"
                                                                             : "gave no results";
  const std::vector<std::string_view> names(first_names_.begin(), first_names_.end());
  Diagnostic told = missed_pattern(program_, outcome);
  if (path != nullptr)
    told = {Level::kWarning,
            fmt::format("{} {}, and no record has {}", program_.option, outcome,
                        with_suggestion(path->text, names)),
            {fmt::format("if the field is optional, write {}?", path->text)}};
  told.hints.push_back(job_.redo_hint(starts_));
  command_settings().reporter.report(told);
}

Diagnostic missed_pattern(const Program& program, std::string_view outcome) {
  return {
      Level::kWarning,
      fmt::format("{} {}, and met text that its pattern does not match", program.option, outcome),
      {R"(to treat such a record as an error, write capture("...") // error("no match"))"}};
}

}  // namespace spool::jq
