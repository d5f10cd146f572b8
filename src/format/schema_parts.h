#pragma once
/// Which parts of a record have a schema, and so are JSON rather than bytes to the formatters.

namespace spool {

struct SchemaParts {
  bool key = false;
  bool value = false;

  [[nodiscard]] bool any() const { return key || value; }
};

}  // namespace spool
