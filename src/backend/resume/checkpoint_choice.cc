#include "backend/resume/checkpoint_choice.h"

#include <algorithm>
#include <filesystem>

#include "backend/resume/saved_definition.h"

namespace spool {
namespace {

bool has_file_name_of(const CheckpointCopy& copy, const std::filesystem::path& path) {
  return std::filesystem::path(copy.file.resume_path).filename() == path.filename();
}

bool was_taken_over(const CheckpointSearch& search, const CheckpointCopy& record) {
  const SavedFact ran_here{SavedFact::Kind::kRanOnNode,
                           static_cast<std::uint64_t>(search.cluster->self)};
  return record.facts.contains(ran_here) || std::ranges::any_of(search.copies, [&](const auto& c) {
           return search.is_own(c) && record.continues(c);
         });
}

/// Revises the choice to start if a duplicate job has stored the input.
void consider_duplicate_jobs(const CheckpointSearch& search,
                             const std::vector<const CheckpointCopy*>& duplicates,
                             CheckpointChoice& out) {
  auto found = std::ranges::find_if(duplicates, [&](const CheckpointCopy* c) {
    return c->is_restored() || search.is_own(*c) || !search.has_quorum || search.is_lost(*c);
  });
  const bool refuses = found != duplicates.end();
  // A job on another running node gets a warning only if this one looks like it after a move.
  if (!refuses)
    found = std::ranges::find_if(duplicates, [&](const CheckpointCopy* c) {
      return has_file_name_of(*c, search.resume_path);
    });
  if (found == duplicates.end()) return;
  using enum CheckpointChoice::Action;
  out.action = refuses ? kDuplicateJob : kStartBeside;
  out.copies = {*found};
  std::erase(out.unused, out.copies.front());
}

}  // namespace

std::optional<Uuid> CheckpointSearch::own_directory() const {
  return cluster ? std::optional(cluster->own_directory()) : std::nullopt;
}

bool CheckpointSearch::is_own(const CheckpointCopy& copy) const {
  return copy.place != CheckpointCopy::Place::kRecord || copy.directory == own_directory();
}

bool CheckpointSearch::is_lost(const CheckpointCopy& record) const {
  if (!cluster) return true;
  const auto node = cluster->nodes.find(record.node);
  return node == cluster->nodes.end() || node->second.fenced ||
         node->second.directory != record.directory;
}

JobOverlap overlap_with_job(const CheckpointCopy& copy, const ResumeState& state,
                            const ResumeOptions& options) {
  if (!options.likeness) return JobOverlap::kOtherInput;
  if (has_file_name_of(copy, options.path)) return options.likeness(state);
  return copy.has_cursor || !saved_definition(copy.facts).match(options.job).program
             ? JobOverlap::kOtherInput
             : options.likeness(state);
}

CheckpointChoice choose_checkpoint(const CheckpointSearch& search) {
  using enum CheckpointChoice::Action;
  CheckpointChoice out;
  std::vector<const CheckpointCopy*> with_same_path;
  std::vector<const CheckpointCopy*> duplicates;
  for (const CheckpointCopy* copy : latest_copies(search.copies, search.own_directory())) {
    if (copy->file.resume_path == search.resume_path) {
      with_same_path.push_back(copy);
      continue;
    }
    // This directory's own record of an offer is among the latest only once that offer is gone.
    if (copy->is_restored() && copy->place == CheckpointCopy::Place::kRecord &&
        search.is_own(*copy))
      continue;
    if (copy->is_restored()) out.unused.push_back(copy);
    if (copy->overlap == JobOverlap::kSameOptions) duplicates.push_back(copy);
  }
  // A rule makes the choice and returns true if `fits` accepts a copy.
  const auto rule = [&](CheckpointChoice::Action action, const auto& fits) {
    for (const CheckpointCopy* copy : with_same_path)
      if (fits(*copy)) out.copies.push_back(copy);
    if (!out.copies.empty()) out.action = action;
    return !out.copies.empty();
  };
  if (rule(kUseOffer,
           [](const CheckpointCopy& c) { return c.place == CheckpointCopy::Place::kOffer; }) ||
      rule(kOwnCheckpoint,
           [&](const CheckpointCopy& c) {
             return search.is_own(c) && c.overlap != JobOverlap::kOtherInput;
           }) ||
      rule(kStart, [&](const CheckpointCopy& c) { return search.is_own(c); }) ||
      rule(kNoQuorum, [&](const CheckpointCopy&) { return !search.has_quorum; }) ||
      rule(kOfferElsewhere,
           [&](const CheckpointCopy& c) { return c.is_restored() && !search.is_lost(c); }) ||
      rule(kTakeOver, [&](const CheckpointCopy& c) { return search.is_lost(c); }) ||
      rule(kTakenOver, [&](const CheckpointCopy& c) { return was_taken_over(search, c); }) ||
      rule(kSilentNode, [&](const CheckpointCopy& c) { return search.silent.contains(c.node); }) ||
      rule(kStartBeside,
           [](const CheckpointCopy& c) { return c.overlap != JobOverlap::kOtherInput; })) {
    if (out.action == kTakeOver && out.copies.size() > 1) out.action = kSeveralLost;
  }
  if (out.action == kStart || out.action == kStartBeside)
    consider_duplicate_jobs(search, duplicates, out);
  return out;
}

}  // namespace spool
