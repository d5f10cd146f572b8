#pragma once
/// Finds probable mistakes in a query, such as a misspelled field, from the records that it has
/// seen. The query's results do not change.

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "format/jq/json_query.h"

namespace spool {

/// What the watched queries of one command have in common.
struct WatchedJob {
  /// The first offset that was read, by topic and partition.
  using Starts = std::map<std::pair<std::string, std::int32_t>, Offset>;
  /// Says how to process the records from those offsets again. Without offsets, none is read yet.
  using RedoHint = std::function<std::string(const Starts&)>;
  /// Who gets the notice about absent fields. A script gets it only if no result has data.
  enum class Audience : std::uint8_t { kUser, kScript, kNobody };

  bool follows = false;
  RedoHint redo_hint;
  std::atomic<Audience> audience = Audience::kUser;
  std::atomic<bool> has_read = false;  ///< The queries set it.
};

/// Makes the query note the fields that it names and no record has. Call it before the first
/// record.
void watch_fields(const JsonQuery& query, const std::shared_ptr<WatchedJob>& job);
/// Gives the notice about those fields, at most once.
void report_absent_fields(const JsonQuery& query);
/// Reports the absent fields of a watched query. For another, it warns if a pattern that never
/// matches has left it without results.
void report_query_mistakes(const JsonQuery& query, const Reporter& reporter);
/// Returns a path of the query that has led to null in every value so far, or an empty string. If
/// the JSON text `sample` has a field with a similar name, a suggestion follows the path.
[[nodiscard]] std::string absent_path(const JsonQuery& query, std::string_view sample);
/// Returns the name of a field in `json` that is similar to one which a plain path of the query
/// misses there, or an empty string.
[[nodiscard]] std::string similar_field(const JsonQuery& query, std::string_view json);

}  // namespace spool
