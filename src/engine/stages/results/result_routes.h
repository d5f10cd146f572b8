#pragma once
/// Chooses the target topic for each result of the user's program. A route (ResultRoute) is that
/// topic for the results of one input partition, with the rules for choosing a partition there.

#include <string>
#include <utility>

#include "engine/stages/core/runner.h"

namespace spool {

/// Caches the last route of the ProgramOutput. An `id` identifies an input partition. One thread
/// uses the class.
class ResultRoutes {
 public:
  explicit ResultRoutes(RunnerContext& context) : context_(context) {}

  /// Returns the route for results that name no topic. It is valid until the next call.
  [[nodiscard]] const ResultRoute& of_input(int id) {
    if (route_.first != id) route_ = {id, context_.output.route(id)};
    return route_.second;
  }
  /// Returns the route to the topic that the result names, if that is one of several --to topics.
  /// Returns of_input(id) if it names that target, its input's topic or none. Any other topic makes
  /// it a bad result.
  [[nodiscard]] Result<ResultRoute> of_result(const ParsedRecord& parsed, int id) {
    const ResultRoute& usual = of_input(id);
    if (parsed.topic ? id == checked_topic_.first && *parsed.topic == checked_topic_.second
                     : context_.rules.options.to_patterns.empty())
      return usual;
    return look_up(parsed, id, usual);
  }
  /// Drops the cached route. Call it after each commit, because a topic may gain partitions, or get
  /// other configs.
  void forget() { route_.first = -1; }

 private:
  [[nodiscard]] Result<ResultRoute> look_up(const ParsedRecord& parsed, int id,
                                            const ResultRoute& usual);

  RunnerContext& context_;
  std::pair<int, ResultRoute> route_{-1, {}};  ///< The last route, with its partition id.
  /// The last partition id and topic name for which look_up() returned the usual route.
  /// Remembering them saves checking the name again.
  std::pair<int, std::string> checked_topic_{-1, {}};
};

}  // namespace spool
