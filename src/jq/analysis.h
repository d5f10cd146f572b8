#pragma once
/// What a program's syntax tells about its purpose, for warnings.

#include <optional>
#include <vector>

#include "jq/syntax.h"

namespace spool::jq {

/// The watched paths that the program expects to exist. It does not expect one that it anywhere
/// tests for truth or null, follows by `//` or `?`, assigns to, or deletes.
[[nodiscard]] std::vector<const Node*> needed_paths(const Program& program);
/// For `env.NAME` and `$ENV.NAME`.
[[nodiscard]] std::optional<std::string_view> environment_name(const Node& path);
/// Whether each result is the input; with `in_record`, as the field `value` of an object.
[[nodiscard]] bool passes_input_on(const Node& node, bool in_record);

}  // namespace spool::jq
