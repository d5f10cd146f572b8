#pragma once
/// Gives advice that may first come up in a later run of a job, such as at the first rotation of a
/// log. Ordinary advice would be lost then, because an unattended job prints it only in its first
/// run (see ReportPolicy).

#include <string>
#include <string_view>
#include <utility>

#include "backend/resume/resume_file.h"
#include "base/reporter.h"

namespace spool {

struct JobAdvice {
  Reporter reporter;
  ResumeFile* file = nullptr;  ///< Remembers which advice was given. It is null without --resume.

  /// With a resume file, reports the text as an event the first time that the job gives advice with
  /// this `key`. Without one, reports it as ordinary advice. `key` is one word for the kind of
  /// advice. It is saved in the file, so it must not change between releases.
  void give(std::string_view key, std::string text, Hints hints = {}) const {
    if (file != nullptr) {
      file->advise_once(key, std::move(text), std::move(hints));
    } else {
      reporter.advice(std::move(text), std::move(hints));
    }
  }
};

}  // namespace spool
