#pragma once
/// A line on stderr that says how far a long command is: only on a terminal (or when asked for),
/// only after a second, cleared at the end.

#include <cstdint>
#include <optional>
#include <string>

#include "base/human_time.h"
#include "cli/options.h"
#include "format/human_numbers.h"
#include "runtime/progress_meter.h"

namespace spool {

/// Not thread-safe.
class Progress final : public ProgressMeter {
 public:
  /// `fits`: there is something to show by itself (a file is read or written); --progress always
  /// shows it anyway. With `in_lines`, other programs write to the terminal, so that no line can be
  /// replaced; a few are printed instead.
  Progress(const Args& args, bool fits, bool in_lines = false);
  ~Progress() override;
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

  void update(std::int64_t bytes, std::int64_t records, const Part& part) override;
  bool enabled() const override { return enabled_; }
  void clear() override;
  void make_way(bool for_good) override;

 private:
  bool enabled_ = false;
  bool forced_ = false;
  const bool in_lines_;
  std::int64_t begin_ms_ = 0;
  std::int64_t next_ms_ = 0;
};

/// The line after `elapsed_ms`. Without bytes, its rate is in records.
[[nodiscard]] std::string progress_line(std::int64_t bytes, std::int64_t records,
                                        const Progress::Part& part, std::int64_t elapsed_ms);

}  // namespace spool
