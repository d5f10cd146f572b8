#include "engine/stages/results/result_routes.h"

#include <fmt/format.h>

#include "format/escapes.h"

namespace spool {

Result<ResultRoute> ResultRoutes::look_up(const ParsedRecord& parsed, int id,
                                          const ResultRoute& usual) {
  const JobOptions& options = context_.rules.options;
  if (!parsed.topic)
    return fail(Errc::kInvalid, "a result names no topic, which a pattern in --to requires");
  TRY_ASSIGN(const auto named, context_.output.route_to(*parsed.topic, id));
  if (named) return *named;
  if (!options.to_patterns.empty())
    return fail(Errc::kInvalid, fmt::format("a result names the topic {}, which matches no --to",
                                            in_quotes(*parsed.topic)));
  const std::string name(*parsed.topic);
  // The program may just have copied the field from its input.
  const auto input = options.pipes_all() ? std::nullopt : std::optional(id);
  if (name != usual.topic->name() && !context_.input.has_topic(name, input))
    return fail(
        Errc::kInvalid,
        fmt::format("a result names the topic {}, which is no target", in_quotes(name)),
        {fmt::format("to store it in '{}', leave out the field \"topic\"", usual.topic->name()),
         "consume -g writes to several topics if it has --to for each, or --state for a "
         "state topic"});
  checked_topic_ = {id, name};
  return usual;
}

}  // namespace spool
