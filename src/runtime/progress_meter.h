#pragma once
/// The interface through which a long produce, consume or replay reports how far it is. The code in
/// cmd implements it as a progress line on the terminal. This base class shows nothing.

#include <cstdint>
#include <optional>

namespace spool {

class ProgressMeter {
 public:
  virtual ~ProgressMeter() = default;

  /// Says how much of the work is done. `done` and `total` may have any unit, but the same one.
  struct Part {
    std::int64_t done = 0;
    std::int64_t total = 0;  ///< It is 0 if the total is not known.
    /// The work still waiting, for input that has no end.
    std::optional<std::int64_t> backlog = {};
    std::optional<std::int64_t> matched = {};  ///< The number of records that filters have matched.
  };
  /// Reports the bytes and records so far. The call is cheap when nothing is shown.
  virtual void update(std::int64_t /*bytes*/, std::int64_t /*records*/, const Part& /*part*/) {}
  /// Returns whether updates are shown, so that a caller can avoid computing them.
  [[nodiscard]] virtual bool enabled() const { return false; }
  /// Erases the progress line.
  virtual void clear() {}
  /// Clears the line before output that would share it: for a second, or for good if it is not
  /// known when that output reaches the terminal.
  virtual void make_way(bool /*for_good*/) {}
};

}  // namespace spool
