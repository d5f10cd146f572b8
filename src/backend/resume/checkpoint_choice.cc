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

/// Whether the twin's job can go on, or may have to, so that a new one would double its records.
bool is_live_twin(const CheckpointSearch& search, const CheckpointCopy& twin) {
  // Nothing ties a cursor to its source: the same command may read another one in this folder.
  if (!twin.has_same_program || twin.has_cursor) return false;
  if (twin.is_restored()) return true;
  if (search.is_own(twin)) return !twin.was_file_deleted;
  return !search.has_quorum || search.is_lost(twin);
}

/// For a job whose path has no checkpoint.
void choose_among_twins(const CheckpointSearch& search,
                        const std::vector<const CheckpointCopy*>& twins, CheckpointChoice& out) {
  std::ranges::copy_if(twins, std::back_inserter(out.copies),
                       [&](const CheckpointCopy* twin) { return is_live_twin(search, *twin); });
  if (twins.empty()) return;
  using enum CheckpointChoice::Action;
  out.action = out.copies.empty() ? kStartBesideTwin : kTwin;
  if (out.copies.empty()) out.copies = twins;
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
  std::vector<const CheckpointCopy*> namesakes;
  std::vector<const CheckpointCopy*> twins;
  for (const CheckpointCopy* copy : latest_copies(search.copies, search.own_directory())) {
    if (copy->file.resume_path == search.resume_path) {
      namesakes.push_back(copy);
      continue;
    }
    // This directory's own record of an offer is among the latest only once that offer is gone.
    if (copy->is_restored() && copy->place == CheckpointCopy::Place::kRecord &&
        search.is_own(*copy))
      continue;
    if (copy->is_restored()) out.unused.push_back(copy);
    if (copy->likeness == JobOverlap::kSameOptions) twins.push_back(copy);
  }
  if (namesakes.empty()) {
    choose_among_twins(search, twins, out);
    return out;
  }
  // True, and the choice is made, if `fits` accepts a copy.
  const auto rule = [&](CheckpointChoice::Action action, const auto& fits) {
    for (const CheckpointCopy* copy : namesakes)
      if (fits(*copy)) out.copies.push_back(copy);
    if (!out.copies.empty()) out.action = action;
    return !out.copies.empty();
  };
  if (rule(kUseOffer,
           [](const CheckpointCopy& c) { return c.place == CheckpointCopy::Place::kOffer; }) ||
      rule(kStartAgain,
           [&](const CheckpointCopy& c) {
             return search.is_own(c) && c.likeness != JobOverlap::kOtherInput;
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
