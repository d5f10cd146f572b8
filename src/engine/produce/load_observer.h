#pragma once
/// What a load tells its command, whose hints need the command line. This base class says nothing.

#include <string>
#include <string_view>

#include "engine/files/text_sink.h"
#include "runtime/progress_meter.h"
#include "store/store.h"

namespace spool {

class LoadObserver {
 public:
  virtual ~LoadObserver() = default;

  /// Once in each attempt for each target.
  virtual void on_topic(const TopicInfo& /*topic*/) {}
  /// For each name in the header of a table.
  virtual void on_column(const std::string& /*name*/) {}
  // As those of TextSink.
  virtual void inspect(const std::string& /*path*/, std::string_view /*start*/) {}
  [[nodiscard]] virtual std::string rerun_hint(const TrackedFile& /*file*/,
                                               const TextSink::OptionChanges& /*changes*/) {
    return {};
  }
  /// The errno with which --report has failed to write, or 0.
  [[nodiscard]] virtual int report_problem() const { return 0; }
  [[nodiscard]] virtual ProgressMeter& progress() { return no_progress_; }

 private:
  ProgressMeter no_progress_;
};

}  // namespace spool
