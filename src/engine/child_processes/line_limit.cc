#include "engine/child_processes/line_limit.h"

#include <algorithm>

#include <fmt/format.h>

namespace spool {

std::optional<Process::LineLimit> line_limit_of(const FramingOptions& framing) {
  using Mode = FramingOptions::Mode;
  // An escape takes up to six bytes, and a line may have an array of small records.
  const std::size_t json_bytes =
      std::max(6 * framing.record_bytes_max, FramingOptions().record_bytes_max);
  if (framing.on_bad == FramingOptions::OnBad::kSkip) return std::nullopt;
  if (framing.mode == Mode::kJson) return {{json_bytes, '\n'}};
  if (framing.mode == Mode::kWhole) return {{framing.record_bytes_max, std::nullopt}};
  if (framing.mode == Mode::kDelimiter)
    return {{framing.record_bytes_max, framing.delimiter.back()}};
  return std::nullopt;
}

Error line_limit_error(std::string_view flag, const FramingOptions& framing) {
  return {Errc::kTooLarge, 0,
          fmt::format("{}: the command's output has a record of more than {} bytes, which is {}",
                      flag, framing.record_bytes_max, framing.limit_name)};
}

}  // namespace spool
