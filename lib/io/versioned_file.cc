#include "io/versioned_file.h"

#include <fmt/format.h>

#include "base/text_file.h"
#include "io/atomic_file.h"

namespace spool {

Result<std::string_view> versioned_body(std::string_view text, std::string_view kind, int newest,
                                        const std::string& path) {
  TRY_ASSIGN(std::string_view body, without_checksum(text, path));
  std::string_view head = next_line(body);
  int version = 0;
  if (take_field(head) != "spool" || take_field(head) != kind || !number(head, version))
    return fail(Errc::kCorrupt, fmt::format("'{}' is malformed in line 1", path));
  if (version >= 1 && version <= newest) return body;
  return fail(Errc::kUnsupported,
              fmt::format("'{}' has version {}, but the newest supported version is {}", path,
                          version, newest),
              {"upgrade spool"});
}

}  // namespace spool
