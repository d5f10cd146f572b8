#include "backend/resume/checkpoint_choice.h"

#include <algorithm>

namespace spool {
namespace {

bool was_taken_over(const CheckpointSearch& search, const CheckpointCopy& record) {
  const SavedFact ran_here{SavedFact::Kind::kRanOnNode,
                           static_cast<std::uint64_t>(search.cluster->self)};
  return record.facts.contains(ran_here) || std::ranges::any_of(search.copies, [&](const auto& c) {
           return search.is_own(c) && record.continues(c);
         });
}

/// Returns whether the duplicate job can be continued, or may have to be, so that a new job would
/// store its records twice.
bool is_live_duplicate_job(const CheckpointSearch& search, const CheckpointCopy& duplicate) {
  // Nothing ties a cursor to its source: the same command may read another one in this folder.
  if (!duplicate.has_same_program || duplicate.has_cursor) return false;
  if (duplicate.is_restored()) return true;
  if (search.is_own(duplicate)) return !duplicate.was_file_deleted;
  return !search.has_quorum || search.is_lost(duplicate);
}

/// Makes the choice for a job whose own path has no checkpoint.
void choose_among_duplicate_jobs(const CheckpointSearch& search,
                                 const std::vector<const CheckpointCopy*>& duplicates,
                                 CheckpointChoice& out) {
  std::ranges::copy_if(
      duplicates, std::back_inserter(out.copies),
      [&](const CheckpointCopy* duplicate) { return is_live_duplicate_job(search, *duplicate); });
  if (duplicates.empty()) return;
  using enum CheckpointChoice::Action;
  out.action = out.copies.empty() ? kStartBesideDuplicateJob : kDuplicateJob;
  if (out.copies.empty()) out.copies = duplicates;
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
  if (with_same_path.empty()) {
    choose_among_duplicate_jobs(search, duplicates, out);
    return out;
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
      rule(kStartAgain,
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
      rule(kStartBeside, [](const CheckpointCopy&) { return true; })) {
    if (out.action == kTakeOver && out.copies.size() > 1) out.action = kSeveralLost;
  }
  return out;
}

}  // namespace spool
