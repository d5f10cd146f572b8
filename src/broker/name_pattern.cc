#include "broker/name_pattern.h"

#include <memory>
#include <re2/re2.h>
#include <string>

namespace spool::broker {

Result<NamePattern> compile_name_pattern(std::string_view expression) {
  RE2::Options options;
  options.set_log_errors(false);
  options.set_never_capture(true);
  options.set_max_mem(1 << 20);
  const auto compiled = std::make_shared<const RE2>(std::string(expression), options);
  if (!compiled->ok()) {
    // RE2 appends the offending text, which may not fit into a response.
    const std::string& error = compiled->error();
    return fail(Errc::kInvalid, "invalid regular expression: " + error.substr(0, error.find(':')));
  }
  return NamePattern([compiled](std::string_view name) {
    return RE2::FullMatch({name.data(), name.size()}, *compiled);
  });
}

}  // namespace spool::broker
