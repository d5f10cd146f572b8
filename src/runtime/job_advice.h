#pragma once
/// Prints a piece of advice once in a job's life, in whichever run it first comes up, such as at
/// the first rotation of a log. Reporter::advice() would not do: without a terminal or -v, that
/// prints only in a job's first run.

#include <string>
#include <string_view>
#include <utility>

#include "backend/resume/resume_file.h"
#include "base/reporter.h"

namespace spool {

struct JobAdvice {
  Reporter reporter;
  ResumeFile* file = nullptr;  ///< Remembers which advice was given. It is null without --resume.

  /// Gives the advice. With a resume file, it is printed (as Level::kEvent) only the first time
  /// that the job uses this `key`. Without a resume file, it goes to Reporter::advice(). `key` is
  /// one word for the kind of advice. The key is saved, so it must not change between releases.
  void give(std::string_view key, std::string text, Hints hints = {}) const {
    if (file != nullptr) {
      file->advise_once(key, std::move(text), std::move(hints));
    } else {
      reporter.advice(std::move(text), std::move(hints));
    }
  }
};

}  // namespace spool
