#include "pipeline/runner.h"

namespace spool {

ProgramRules rules_for_topics(const ConsumeOptions& options) {
  ProgramRules out{.options = options.group, .follows = options.follow, .is_live = options.follow};
  out.json = options.json;
  out.decodes_keys = options.schemas.key;
  out.raw = options.raw;
  if (options.json) {
    out.framing.mode = FramingOptions::Mode::kJson;
    out.framing.schemas.value = options.group.encoder != nullptr;
  } else if (options.format) {
    out.is_blank = [](const InputRecord& record) { return record.text == "\n"; };
  } else {
    out.framing.delimiter = out.delimiter = options.delimiter;
    out.framing.key_delimiter = out.key_delimiter = options.key_delimiter;
    if (!options.null_marker.empty()) out.framing.null_marker = options.null_marker;
    if (out.delimiter.empty()) out.framing.mode = FramingOptions::Mode::kWhole;
    out.is_blank = [decodes = options.schemas.value,
                    marks_null = !options.null_marker.empty()](const InputRecord& record) {
      return record.stored.value ? record.stored.value->empty() && !decodes : !marks_null;
    };
  }
  out.framing.record_bytes_max = SIZE_MAX;  // the target decides
  return out;
}

std::unique_ptr<Runner> make_runner(RunnerContext& context) {
  const GroupOptions& options = context.rules.options;
  if (!options.exec) return make_copy_runner(context);
  if (options.stream) return make_stream_runner(context);
  return options.pipes_all() ? make_pipe_runner(context) : make_exec_runner(context);
}

}  // namespace spool
