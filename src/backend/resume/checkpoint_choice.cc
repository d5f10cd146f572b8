#include "backend/resume/checkpoint_choice.h"

#include <algorithm>

namespace spool {
namespace {

bool was_taken_over(const CheckpointSearch& search, const JobCopy& record) {
  const SavedFact ran_here{SavedFact::Kind::kRanOnNode,
                           static_cast<std::uint64_t>(search.cluster->self)};
  return record.facts.contains(ran_here) || std::ranges::any_of(search.copies, [&](const auto& c) {
           return search.is_own(c) && record.continues(c);
         });
}

}  // namespace

std::optional<Uuid> CheckpointSearch::own_directory() const {
  return cluster ? std::optional(cluster->own_directory()) : std::nullopt;
}

bool CheckpointSearch::is_own(const JobCopy& copy) const {
  return copy.place != JobCopy::Place::kRecord || copy.directory == own_directory();
}

bool CheckpointSearch::is_lost(const JobCopy& record) const {
  if (!cluster) return true;
  const auto node = cluster->nodes.find(record.node);
  return node == cluster->nodes.end() || node->second.fenced ||
         node->second.directory != record.directory;
}

CheckpointChoice choose_checkpoint(const CheckpointSearch& search) {
  using enum CheckpointChoice::Action;
  CheckpointChoice out;
  std::vector<const JobCopy*> namesakes;
  for (const JobCopy* copy : latest_copies(search.copies, search.own_directory())) {
    if (copy->file.resume_path == search.resume_path) {
      namesakes.push_back(copy);
    } else if (copy->is_restored() &&
               (copy->place != JobCopy::Place::kRecord || !search.is_own(*copy))) {
      // This directory's own record of an offer is among the latest only once that offer is gone.
      out.unused.push_back(copy);
    }
  }
  // True, and the choice is made, if `fits` accepts a copy.
  const auto rule = [&](CheckpointChoice::Action action, const auto& fits) {
    for (const JobCopy* copy : namesakes)
      if (fits(*copy)) out.copies.push_back(copy);
    if (!out.copies.empty()) out.action = action;
    return !out.copies.empty();
  };
  if (rule(kUseOffer, [](const JobCopy& c) { return c.place == JobCopy::Place::kOffer; }) ||
      rule(kStart, [&](const JobCopy& c) { return search.is_own(c); }) ||
      rule(kNoQuorum, [&](const JobCopy&) { return !search.has_quorum; }) ||
      rule(kOfferElsewhere,
           [&](const JobCopy& c) { return c.is_restored() && !search.is_lost(c); }) ||
      rule(kTakeOver, [&](const JobCopy& c) { return search.is_lost(c); }) ||
      rule(kTakenOver, [&](const JobCopy& c) { return was_taken_over(search, c); }) ||
      rule(kSilentNode, [&](const JobCopy& c) { return search.silent.contains(c.node); }) ||
      rule(kStartBeside, [](const JobCopy&) { return true; })) {
    if (out.action == kTakeOver && out.copies.size() > 1) out.action = kSeveralLost;
  }
  return out;
}

}  // namespace spool
