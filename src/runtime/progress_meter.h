#pragma once
/// Where a long job says how far it is. This base class shows nothing.

#include <cstdint>
#include <optional>

namespace spool {

class ProgressMeter {
 public:
  virtual ~ProgressMeter() = default;

  /// What is done of how much there is to do, in any unit.
  struct Part {
    std::int64_t done = 0;
    std::int64_t total = 0;                    ///< 0: not known
    std::optional<std::int64_t> backlog = {};  ///< for work without an end
    std::optional<std::int64_t> matched = {};  ///< by filters, of the records
  };
  /// Cheap when nothing is shown.
  virtual void update(std::int64_t /*bytes*/, std::int64_t /*records*/, const Part& /*part*/) {}
  [[nodiscard]] virtual bool enabled() const { return false; }
  /// Takes the line away.
  virtual void clear() {}
};

}  // namespace spool
