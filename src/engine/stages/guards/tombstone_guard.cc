#include "engine/stages/guards/tombstone_guard.h"

#include <fmt/format.h>

#include "backend/stage_mark.h"
#include "format/escapes.h"
#include "format/jq/program_facts.h"
#include "format/jq/tombstone_query.h"

namespace spool {
namespace {

/// Totals remember the keys that they have stored, and make their own tombstones.
bool stores_totals(const JobOptions& options) {
  return options.aggregate && options.aggregate->gives_totals();
}

}  // namespace

/// Only an input of topics has RunnerOptions::is_compacted.
TombstoneGuard::TombstoneGuard(const RunnerOptions& rules, ProgramOutput& output)
    : options_(rules.options),
      output_(output),
      is_on_(rules.is_compacted && options_.shape.key_from &&
             depends_on_value(*options_.shape.key_from) && !stores_totals(options_)) {}

Result<void> TombstoneGuard::check(const ProducerRecord& result, const JsonInput* fields,
                                   std::string_view new_key, const std::string& topic) {
  const KeyMismatch known = output_.key_mismatch(topic);
  const auto old_key = fields != nullptr ? fields->record->key : result.key;
  if (!result.value) {
    const bool may_miss = known == KeyMismatch::kTombstoneKey ||
                          (known == KeyMismatch::kOldKey && new_key == old_key);
    return may_miss ? refusal(new_key, topic) : Result<void>();
  }
  // No tombstone can delete a row without a key.
  if (!old_key || known == KeyMismatch::kTombstoneKey) return {};
  headers_.assign(result.headers.begin(), result.headers.end());
  RecordView record{result.origin.offset, result.timestamp, old_key, std::nullopt, &headers_};
  JsonInput tombstone{"", &record, topic};
  if (fields != nullptr) {
    tombstone.topic = fields->topic;
    tombstone.partition = fields->partition;
  }
  if (const KeyMismatch found = compare(tombstone, new_key); found > known)
    output_.raise_key_mismatch(topic, found);
  return {};
}

/// Compares a row's `new_key` with the key that its tombstone would get.
KeyMismatch TombstoneGuard::compare(const JsonInput& tombstone, std::string_view new_key) {
  const JsonQuery& query = *options_.shape.key_from;
  // Most expressions are a field, which a tombstone lacks.
  if (query.field() || !extract_new_key(query, tombstone, key_))
    return new_key == tombstone.record->key ? KeyMismatch::kNone : KeyMismatch::kOldKey;
  return new_key == key_ ? KeyMismatch::kNone : KeyMismatch::kTombstoneKey;
}

Unexpected TombstoneGuard::refusal(std::string_view new_key, const std::string& topic) const {
  return fail(
      Errc::kInvalid,
      fmt::format("--key-from: the tombstone with the new key {} may not delete its row in '{}', "
                  "because earlier rows got other keys than their tombstones would",
                  in_quotes(new_key), topic),
      {"to delete rows, make the key from $key alone, and fill the target anew",
       options_.name ? rebuild_hint(*options_.name) : "",
       "to leave tombstones out, add --where '$value != null'"});
}

bool where_may_keep_deleted_rows(const ConsumeOptions& options) {
  const JobOptions& job = options.group;
  const bool sets_keys =
      job.shape.key_from || (job.jq && job.jq->makes_records() && may_name_field(*job.jq, "key"));
  // --by has a key of its own, which no tombstone needs to have.
  const bool has_own_keys = stores_totals(job) || (job.aggregate && job.aggregate->by);
  return !options.where.empty() && sets_keys && !has_own_keys;
}

}  // namespace spool
