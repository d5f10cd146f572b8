#pragma once
/// The settings that all queries of the process share: variables, tables, and how to report.
/// variables.cc keeps them, together with the parsed values of the variables.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/reporter.h"
#include "base/result.h"

namespace spool {

class LookupTable;

struct QuerySettings {
  struct Variable {
    std::string name;
    std::string text;
    bool is_json = false;
    std::optional<std::string> file = {};  ///< The source of `text`. JSON then becomes an array.
  };
  std::vector<Variable> variables;  ///< Their names must differ.
  bool discreet = false;            ///< Failures quote no value, because they are stored.
  Reporter reporter;
  bool decodes_keys = false;  ///< Keys are JSON, and $key is a string key without its quotes.
  std::map<std::string, std::shared_ptr<LookupTable>, std::less<>> tables = {};  ///< By name.
  bool offers_state = false;  ///< --jq and --reduce may use $state.
};

/// Sets the settings. Call it at most once, before the first JsonQuery::compile(). Fails with
/// Errc::kUsage if a variable is not the JSON that it should be.
[[nodiscard]] Result<void> configure_queries(QuerySettings settings);
[[nodiscard]] const QuerySettings& query_settings();
/// Returns the tables of the settings, each once. They may change only while no query is evaluated.
[[nodiscard]] std::vector<std::shared_ptr<LookupTable>> query_tables();

}  // namespace spool
