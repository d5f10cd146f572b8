#include "backend/resume/choice_actions.h"

#include <algorithm>

#include <fmt/format.h>

#include "backend/resume/other_job.h"
#include "base/check.h"
#include "base/text_file.h"

namespace spool {
namespace {

Result<bool> adopt_record(const CheckpointCopy& record, ResumeFile& file) {
  TRY_ASSIGN(ResumeState state,
             parse_resume_state(record.file.checkpoint, kJobsTopic, file.options.kind));
  const std::string text =
      fmt::format("'{}' continues from the checkpoint of node {}, which is down or was replaced",
                  file.options.path, record.node);
  const auto& notes = state.done.input.notes;
  // Files are checked against what was stored of them, but nothing ties a cursor to its source.
  std::string_view note = notes.empty() ? std::string_view() : notes.front();
  if (take_field(note) == kCursorNote) {
    (void)take_field(note);  // the path
    file.reporter().warning(
        fmt::format("{}, at the cursor {}'", text, unescaped_note(take_field(note))),
        {"if this machine reads another source, run once with --set-cursor ''"});
  } else {
    file.reporter().event(text);
  }
  TRY(file.adopt(std::move(state)));
  return true;
}

/// Fails with `remedy` as the first hint, unless --resend-doubtful lets a new job start.
Result<bool> refuse_unless_resending(
    ResumeFile& file, const std::string& problem, const std::string& remedy,
    const std::string& way_to_start =
        "run once with --resend-doubtful to start a new job, which stores all its input") {
  auto answer = file.decide("the file is missing, and " + problem,
                            "start a new job, which stores all its input", "");
  if (answer) return false;
  answer.error().hints = {remedy, way_to_start};
  return fail(answer.error());
}

/// Names a duplicate job, and says what it has done.
std::string duplicate_job_text(const CheckpointCopy& duplicate) {
  const std::string place = duplicate.is_restored() ? " in a backup"
                            : duplicate.place == CheckpointCopy::Place::kRecord
                                ? fmt::format(" on node {}", duplicate.node)
                                : "";
  return fmt::format("the job with '{}'{} has stored {} in this target", duplicate.file.resume_path,
                     place,
                     duplicate.has_cursor ? "the output of the same command" : "the same input");
}

Result<bool> refuse_duplicate_job(const CheckpointCopy& duplicate, ResumeFile& file) {
  return refuse_unless_resending(file, duplicate_job_text(duplicate),
                                 other_job_hint(file.options, duplicate.file.resume_path),
                                 "if it reads other data, run once with --resend-doubtful");
}

Result<bool> continue_or_start_over(const std::vector<const CheckpointCopy*>& own,
                                    ResumeFile& file) {
  if (own.front()->place == CheckpointCopy::Place::kNote)
    return refuse_unless_resending(
        file, "its job has already stored this input", "if you have moved the file, put it back",
        "run once with --resend-doubtful to start over, and store that input a second time");
  TRY_ASSIGN(const ResumeFile::Answer answer,
             file.decide("the file is missing, and its job has already stored this input",
                         "start over, and store that input a second time",
                         own.size() == 1 ? "continue from the directory's copy of the file" : ""));
  if (answer == ResumeFile::Answer::kResend) return false;
  TRY_ASSIGN(ResumeState state, parse_resume_state(own.front()->file.checkpoint, file.options.path,
                                                   file.options.kind));
  TRY(file.adopt(std::move(state)));
  return true;
}

Result<bool> carry_out_choice(const CheckpointChoice& choice, ResumeFile& file) {
  using enum CheckpointChoice::Action;
  CHECK(choice.action != kUseOffer);
  const std::int32_t node = choice.copies.empty() ? -1 : choice.copies.front()->node;
  switch (choice.action) {
    case kUseOffer:
    case kStart:
      break;
    case kOwnCheckpoint:
      return continue_or_start_over(choice.copies, file);
    case kDuplicateJob:
      return refuse_duplicate_job(*choice.copies.front(), file);
    case kTakeOver:
      return adopt_record(*choice.copies.front(), file);
    case kStartBeside:
      file.reporter().warning(
          fmt::format("node {} also has a job with '{}' and this target; starting a separate one",
                      node, choice.copies.front()->file.resume_path),
          {"a job that moves between running nodes needs its resume file"});
      break;
    case kNoQuorum:
      return refuse_unless_resending(
          file, fmt::format("this node cannot tell whether node {} still has that job", node),
          "start this node, and run the command again");
    case kOfferElsewhere:
      return refuse_unless_resending(
          file, fmt::format("node {} has the job's checkpoint from a backup", node),
          fmt::format("run the job once on node {}, and then move its resume file here", node));
    case kSeveralLost:
      return refuse_unless_resending(
          file,
          fmt::format("{} lost nodes had a job with that path and target", choice.copies.size()),
          "start the nodes that are only stopped, or bring the job's resume file");
    case kTakenOver:
      return refuse_unless_resending(
          file, fmt::format("node {} has taken the job over from this one", node),
          "stop the job there, and copy its resume file back");
    case kSilentNode:
      return refuse_unless_resending(
          file, fmt::format("node {} has a job with that path, but does not answer", node),
          "run the command again when the cluster shows that node as down");
  }
  return false;
}

}  // namespace

Result<bool> act_on_choice(const CheckpointChoice& choice, ResumeFile& file) {
  auto adopted = carry_out_choice(choice, file);
  if (!adopted && adopted.error().code == Errc::kConflict)
    adopted.error().subject = kOtherJobSubject;
  return adopted;
}

void warn_of_unused_offers(const CheckpointChoice& choice, const ResumeFile& file) {
  for (const CheckpointCopy* offer : choice.unused)
    file.reporter().warning(
        fmt::format("'{}' starts from the beginning, but its target has an unused checkpoint from "
                    "a backup, for '{}'",
                    file.options.path, offer->file.resume_path),
        {"if that is the same job, this run repeats its records; under its own path, it would "
         "have continued"});
}

std::string way_to_current_checkpoint(const CheckpointSearch& search, const ResumeFile& file) {
  const CheckpointCopy own = CheckpointCopy::of_state(file.state());
  const CheckpointChoice choice = choose_checkpoint(search);
  if (choice.action == CheckpointChoice::Action::kTakeOver && choice.copies.front()->continues(own))
    return fmt::format("delete '{}' to continue from the later checkpoint of node {}",
                       file.options.path, choice.copies.front()->node);
  const auto is_its_offer = [&](const CheckpointCopy* c) {
    return c->job == own.job || c->job == own.moved_from;
  };
  if (choice.action == CheckpointChoice::Action::kOfferElsewhere &&
      std::ranges::any_of(choice.copies, is_its_offer))
    return fmt::format(
        "node {} has the job's checkpoint from a backup; move this file there, and run the job "
        "there once",
        choice.copies.front()->node);
  const auto later = std::ranges::find_if(
      search.copies, [&](const CheckpointCopy& c) { return c.continues(own); });
  if (later == search.copies.end()) return {};
  if (search.is_own(*later))
    return fmt::format("the current file was last saved on this node, as '{}'; put it back",
                       later->file.resume_path);
  return fmt::format("node {} has the current file, '{}'; stop the job there, and copy it here",
                     later->node, later->file.resume_path);
}

}  // namespace spool
