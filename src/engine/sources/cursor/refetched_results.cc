#include "engine/sources/cursor/refetched_results.h"

#include <algorithm>
#include <utility>

namespace spool {
namespace {

constexpr std::size_t kRefetchedResultsMax = 100'000;

}  // namespace

void RefetchedResults::begin(const SavedResults& saved) {
  *this = {};
  if (!saved) return;
  kept_.emplace();
  for (const RecordResults& record : *saved) {
    if (record.text != 0) unrepeated_.emplace(record.text, record.results);
    for (const std::uint64_t result : record.results)
      ++unmatched_[result];
  }
}

bool RefetchedResults::take(std::uint64_t result) {
  const auto left = unmatched_.find(result);
  if (left == unmatched_.end()) return false;
  if (--left->second == 0) unmatched_.erase(left);
  return true;
}

void RefetchedResults::keep(RecordResults record) {
  kept_hashes_ += std::max<std::size_t>(record.results.size(), 1);
  if (kept_hashes_ > kRefetchedResultsMax) kept_.reset();
  if (kept_) kept_->push_back(std::move(record));
}

void RefetchedResults::on_repeat(std::uint64_t text) {
  auto saved = unrepeated_.extract(text);
  if (!saved) return;
  for (const std::uint64_t result : saved.mapped())
    take(result);
  keep({text, std::move(saved.mapped())});
}

void RefetchedResults::announce(Offset offset, const Input& input) {
  // The previous record was skipped after all.
  if (!queued_.empty() && queued_.back().first == offset) queued_.pop_back();
  queued_.emplace_back(offset, input);
}

bool RefetchedResults::select(Offset offset) {
  while (!queued_.empty() && queued_.front().first < offset)
    queued_.pop_front();
  if (queued_.empty() || queued_.front().first != offset) return false;
  const Input& input = queued_.front().second;
  return !input.has_value || (!input.follows_move && !unmatched_.empty());
}

void RefetchedResults::drop_stored(std::span<const std::uint64_t> results,
                                   std::vector<std::size_t>& indexes) const {
  if (queued_.front().second.follows_move) return;
  std::unordered_map<std::uint64_t, std::size_t> matched;
  std::vector<std::size_t> unknown;
  for (const std::size_t index : indexes) {
    const auto left = unmatched_.find(results[index]);
    if (left == unmatched_.end() || ++matched[results[index]] > left->second)
      unknown.push_back(index);
  }
  indexes = std::move(unknown);
}

void RefetchedResults::remember(std::span<const std::uint64_t> results) {
  const Input& input = queued_.front().second;
  if (!input.follows_move)
    for (const std::uint64_t result : results)
      take(result);
  if (input.has_value) return;
  if (std::exchange(kept_moves_, input.moves) != input.moves) {
    kept_.emplace();
    kept_hashes_ = 0;
  }
  keep({input.text, {results.begin(), results.end()}});
}

SavedResults RefetchedResults::state(std::int64_t moves) const {
  if (moves != kept_moves_) return std::vector<RecordResults>();
  if (!kept_ || moves > 0 || unmatched_.empty()) return kept_;
  RecordResults absent;
  for (const auto& [result, count] : unmatched_)
    absent.results.insert(absent.results.end(), count, result);
  if (kept_hashes_ + absent.results.size() > kRefetchedResultsMax) return std::nullopt;
  std::ranges::sort(absent.results);
  SavedResults out = kept_;
  out->push_back(std::move(absent));
  return out;
}

void RefetchedResults::forget_replaced(std::vector<std::uint64_t>& ties) const {
  std::erase_if(ties, [&](std::uint64_t text) { return unrepeated_.contains(text); });
}

}  // namespace spool
