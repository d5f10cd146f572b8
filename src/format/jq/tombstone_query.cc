#include "format/jq/tombstone_query.h"

#include <algorithm>
#include <map>
#include <set>

#include "format/jq/record_result.h"
#include "format/jq/run_program.h"
#include "format/jq/tombstone.h"

namespace spool {
namespace {

/// Returns whether the results go to other topics under one condition on the value than under
/// another. A result that names no topic goes to `usual`.
bool branches_choose_topic(const std::vector<jq::TombstoneResult>& results,
                           std::string_view usual) {
  std::map<int, std::set<std::string_view>> topics;
  for (const jq::TombstoneResult& result : results) {
    const auto named = std::ranges::find_if(result.fields, [](const jq::Member& field) {
      return field.name.text() == "topic" && field.value.is(jq::Kind::kString);
    });
    topics[result.condition].insert(named != result.fields.end() ? named->value.text() : usual);
  }
  return std::ranges::any_of(
      topics, [&](const auto& branch) { return branch.second != topics.begin()->second; });
}

}  // namespace

JsonQuery::Match transform_tombstone(const JsonQuery& query, const JsonInput& input,
                                     std::span<const std::string> targets, JsonResults& out,
                                     UnknownFields& unknown) {
  using jq::Value;
  out = {};
  std::vector<std::string> tombstones;
  const auto add = [&](jq::Run& run, jq::TombstoneResult result, const std::string* topic) {
    std::vector<jq::Member>& fields = result.fields;
    if (topic != nullptr) fields.push_back({Value::string("topic"), Value::string(*topic)});
    if (!result.has_value) fields.push_back({Value::string("value"), Value()});
    std::string line;
    const auto value = jq::split_record(run, Value::object(fields), line);
    if (!result.has_value) {
      if (std::ranges::count(tombstones, line) > 0) return;
      tombstones.push_back(line);
    }
    out.text += line;
    jq::append_result(run, value.value_or(Value::string("")), out.text.size() - line.size(), out);
  };
  const auto follow = [&](jq::Run& run, const auto& /*results*/) {
    const auto followed = jq::follow_tombstone(run, query.program());
    unknown.branch = branches_choose_topic(
        followed, targets.empty() ? std::string_view() : std::string_view(targets.back()));
    for (const jq::TombstoneResult& result : followed) {
      unknown.lacks_row = run.tombstone_lacks_row;
      unknown.topic = unknown.topic || result.has_unknown_topic;
      unknown.key = unknown.key || result.has_unknown_key;
      unknown.partition = unknown.partition || result.has_unknown_partition;
      if (!result.has_unknown_topic || targets.empty()) add(run, result, nullptr);
      for (const std::string& topic : result.has_unknown_topic ? targets : targets.first(0))
        add(run, result, &topic);
    }
    return !out.entries.empty();
  };
  const JsonQuery::Match outcome = jq::run_program(query.program(), input, follow, false);
  if (!outcome) out = {};
  return outcome;
}

bool may_match_deleted(const JsonQuery& query, const JsonInput& input) {
  const auto follow = [&](jq::Run& run, const auto& /*results*/) {
    return jq::may_be_true(run, query.program());
  };
  return jq::run_program(query.program(), input, follow, false) == true;
}

bool key_needs_value(const JsonQuery& query, const JsonInput& input) {
  using Role = JsonQuery::Role;
  const Role role = query.program().role;
  if (std::string key; role >= Role::kPath) {
    const bool has_key = role == Role::kParts ? query.extract(input, key).has_value()
                                              : extract_new_key(query, input, key).has_value();
    return !has_key && !jq::thread_state().run.tombstone_lacks_row;
  }
  JsonResults results;
  UnknownFields unknown;
  return query.makes_records() &&
         transform_tombstone(query, input, {}, results, unknown).has_value() && unknown.key &&
         !unknown.lacks_row;
}

Result<void> extract_new_key(const JsonQuery& query, const JsonInput& input, std::string& out,
                             bool as_json) {
  if (input.record == nullptr || input.record->value) {
    TRY(query.extract(input, out, as_json));
    return {};
  }
  out.clear();
  const auto follow = [&](jq::Run& run, const auto& /*results*/) {
    const jq::Value key = jq::follow_key(run, query.program()).value_or(jq::Value());
    if (key.is(jq::Kind::kNull)) return false;
    jq::append_extracted(run, key, as_json, out);
    return true;
  };
  const JsonQuery::Match found = jq::run_program(query.program(), input, follow, false);
  if (!found) return fail(found.error().error());
  if (!*found)
    return fail(Errc::kInvalid, query.program().option + ": the key needs the deleted value");
  return {};
}

}  // namespace spool
