#pragma once
/// Says what makes results of the records: a command, --jq, totals, or options such as --key-from.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/options/shape_options.h"
#include "format/jq/json_query.h"
#include "runtime/bad_record_policy.h"

namespace spool {

/// One path of --by or --unique.
struct KeyPart {
  std::string name;  ///< of its column
  JsonQuery query;
  bool iterates = false;  ///< It has `[]`, so it may have no result.
};

/// What a total keeps about one expression. Several columns may share it.
struct Measure {
  enum class Kind : std::uint8_t { kStats, kRanks, kValues };
  Kind kind;
  std::string name;    ///< It identifies the measure in a saved state.
  std::string option;  ///< for messages
  JsonQuery query;
  bool is_optional = false;  ///< A record may lack its field.
  bool takes_times = false;  ///< Only --min and --max use it.

  [[nodiscard]] bool has_sketch() const { return kind != Kind::kStats; }
};

struct MeasureColumn {
  enum class Function : std::uint8_t { kCount, kSum, kMin, kMax, kMean, kPercentile, kMedian };
  std::string name;
  std::size_t measure = 0;
  Function function = Function::kCount;
  std::int64_t share = 0;  ///< of kPercentile, in millionths
};

/// What a job with $state computes.
struct AggregateOptions {
  std::optional<JsonQuery> by;  ///< It is all `keys`. Without it, all records share one state.
  std::vector<KeyPart> keys;
  std::vector<Measure> measures;  ///< They are sorted, so the order of the options is free.
  std::vector<MeasureColumn> columns;
  /// A total is a flat row, and not a pair of `key` and `value`.
  bool gives_rows = false;
  bool is_unique = false;
  std::optional<JsonQuery> reduce;
  std::optional<JsonQuery> jq;         ///< It runs on each record, with $state or after --unique.
  std::optional<JsonQuery> totals_jq;  ///< It runs on each total.
  std::string window_name = "window";
  std::int64_t window_ms = 0;  ///< With months, this is the most that a window can last.
  int window_months = 0;
  bool has_dates = false;  ///< A row's window is whole days, and is given as a local date.
  std::int64_t within_ms = 0;
  std::optional<std::int64_t> printed_max;  ///< -c, if totals are printed
  ShapeOptions times;  ///< With --window or --within, --timestamp-from reads the input.
  /// These are all options that shape the state, by name, with their values as typed.
  std::map<std::string_view, std::vector<std::string>> given;

  [[nodiscard]] bool gives_totals() const { return !jq && !is_unique; }
  [[nodiscard]] bool has_measures() const { return !reduce && (gives_rows || !measures.empty()); }
  /// Returns the names of the columns that identify a row.
  [[nodiscard]] std::vector<std::string> key_names() const {
    std::vector<std::string> out;
    for (const KeyPart& part : keys)
      out.push_back(part.name);
    if (window_ms > 0) out.push_back(window_name);
    return out;
  }
  [[nodiscard]] std::vector<std::string> column_names() const {
    std::vector<std::string> out = key_names();
    out.emplace_back(reduce ? "value" : "count");
    for (const MeasureColumn& column : columns)
      out.push_back(column.name);
    return out;
  }
  /// Returns the expressions that may pass over a missing field.
  [[nodiscard]] std::vector<JsonQuery> watched() const {
    std::vector<JsonQuery> out;
    for (const KeyPart& part : keys)
      out.push_back(part.query);
    for (const Measure& measure : measures)
      out.push_back(measure.query);
    for (const auto& query : {reduce, jq, totals_jq})
      if (query) out.push_back(*query);
    return out;
  }
};

struct ProgramOptions {
  /// Says how the user's command gets its records.
  enum class Kind : std::uint8_t {
    kNoCommand,
    kEach,         ///< --exec starts it for each record.
    kBatches,      ///< --exec --batch
    kStream,       ///< --exec --stream starts it once, and it answers each record.
    kTagged,       ///< --exec --stream --tagged
    kPipe,         ///< --pipe gives it all that is new.
    kPipeBatches,  ///< --pipe --batch
  };
  Kind kind = Kind::kNoCommand;
  std::string command;           ///< The shell's command line, unless `run` has words.
  std::vector<std::string> run;  ///< The words of --run.
  std::optional<JsonQuery> jq;   ///< --jq, if its results are stored
  std::shared_ptr<const AggregateOptions> aggregate;  ///< null without $state
  std::set<std::string> tables;                       ///< the topics of --lookup
  std::string_view counted_by;  ///< "-c" or "--last", if one of them limits the input
  /// Of consume and replay. produce needs no Runner for them, so it has its own.
  ShapeOptions shape;
  std::int64_t batch = 1;
  std::int64_t linger_ms = 0;  ///< with --batch or --pipe
  std::optional<std::int64_t> jobs;
  std::optional<double> rate;  ///< starts a second
  std::optional<std::string> joblog;
  /// For hints of produce and replay: the command without its program, and without replay's topics.
  std::string bare_command;
  std::optional<std::int64_t> grace_ms;
  std::int64_t retries = 0;  ///< attempts after the first
  std::int64_t retry_delay_ms = 1000;
  std::set<int> retry_on;
  std::set<int> reject_on;
  std::optional<std::int64_t> max_failures;
  std::optional<std::int64_t> exec_timeout_ms;
  BadRecordPolicy bad_records;

  [[nodiscard]] bool has_command() const { return kind != Kind::kNoCommand; }
  [[nodiscard]] bool pipes() const { return kind == Kind::kPipe || kind == Kind::kPipeBatches; }
  /// Whether one command gets all that is new.
  [[nodiscard]] bool pipes_all() const { return kind == Kind::kPipe; }
  [[nodiscard]] bool batches() const {
    return kind == Kind::kBatches || kind == Kind::kPipeBatches;
  }
  [[nodiscard]] bool streams() const { return kind == Kind::kStream || kind == Kind::kTagged; }
  [[nodiscard]] bool is_tagged() const { return kind == Kind::kTagged; }
  /// Whether a Runner makes results of the records, and does not just copy them.
  [[nodiscard]] bool has_program() const {
    return has_command() || jq || aggregate || shape.reads_value();
  }
  /// Whether --key-from or --jq may give a result another key or partition than its input has.
  [[nodiscard]] bool may_choose_keys() const {
    return shape.key_from || (jq && jq->makes_records());
  }
  /// The option that names the program, for messages.
  [[nodiscard]] std::string_view flag() const {
    if (aggregate && !jq)
      return aggregate->is_unique ? "--unique" : aggregate->reduce ? "--reduce" : "--by";
    if (has_program() && !has_command())
      return jq ? "--jq" : shape.key_from ? "--key-from" : "--timestamp-from";
    return pipes() ? "--pipe" : run.empty() ? "--exec" : "--run";
  }
  /// Whether each result of the command comes from one record, and inherits its key, timestamp and
  /// headers.
  [[nodiscard]] bool keeps_metadata() const { return kind == Kind::kEach || streams(); }
  [[nodiscard]] bool may_retry() const { return retries > 0 || !retry_on.empty(); }
};

}  // namespace spool
