#pragma once
/// Lets a LoadAttempt call back into `spool produce` in cmd. Hints and the progress display need
/// the command line, which the engine does not have. The base class does nothing.

#include <string>
#include <string_view>

#include "engine/sources/files/text_sink.h"
#include "runtime/progress_meter.h"
#include "store/store.h"

namespace spool {

/// All calls come from the thread that loads.
class LoadObserver {
 public:
  virtual ~LoadObserver() = default;

  /// Reports that an attempt has first opened a target topic. The dead-letter topic is not
  /// reported.
  virtual void on_topic(const TopicInfo& /*topic*/) {}
  /// Reports each column name in a CSV header.
  virtual void on_column(const std::string& /*name*/) {}
  /// Receives in `start` the first bytes of the input `path`, to give hints about mistakes such as
  /// binary data.
  virtual void inspect(const std::string& /*path*/, std::string_view /*start*/) {}
  /// Returns the end of a hint, "run: COMMAND". COMMAND is the user's command line, with the
  /// options in `changes` set or removed, and with `file` as its only input.
  [[nodiscard]] virtual std::string rerun_hint(const TrackedFile& /*file*/,
                                               const TextSink::OptionChanges& /*changes*/) {
    return {};
  }
  /// Returns the errno with which --report has failed to write to stdout, or 0. A failure stops the
  /// reading.
  [[nodiscard]] virtual int report_problem() const { return 0; }
  [[nodiscard]] virtual ProgressMeter& progress() { return no_progress_; }

 private:
  ProgressMeter no_progress_;
};

}  // namespace spool
