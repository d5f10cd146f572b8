#pragma once
/// Advice that may first come up in a later run of a job, such as at the first rotation.

#include <string>
#include <string_view>
#include <utility>

#include "backend/resume/resume_file.h"
#include "base/reporter.h"

namespace spool {

struct JobAdvice {
  Reporter reporter;
  ResumeFile* file = nullptr;  ///< remembers what was given; null without --resume

  /// `key` is one word for the kind of advice. It is saved.
  void give(std::string_view key, std::string text, Hints hints = {}) const {
    if (file != nullptr) {
      file->advise_once(key, std::move(text), std::move(hints));
    } else {
      reporter.advice(std::move(text), std::move(hints));
    }
  }
};

}  // namespace spool
