#include "broker/partition/epoch_check.h"

#include <algorithm>
#include <ranges>

#include "replication/controller/lineage.h"

namespace spool::broker {

namespace {

constexpr std::ptrdiff_t kEpochChangesChecked = 4;

}  // namespace

bool epochs_fit(const std::vector<EpochStart>& epochs, const EpochSource& log) {
  const auto fits = [&](Offset offset) {
    const auto batch =
        offset >= log.start && offset < log.end ? log.batch_at(offset) : std::nullopt;
    // A batch without records may stand for lost ones.
    return !batch || batch->count == 0 ||
           cluster::epoch_before(epochs, std::max(offset, batch->base_offset) + 1) ==
               batch->leader_epoch;
  };
  return fits(log.start) && fits(log.end - 1) &&
         std::ranges::all_of(
             epochs | std::views::reverse | std::views::take(kEpochChangesChecked),
             [&](const EpochStart& e) { return fits(e.start - 1) && fits(e.start); });
}

std::optional<std::vector<EpochStart>> epochs_of_batches(const EpochSource& log, Epoch newest) {
  std::vector<EpochStart> out;
  for (auto first = log.batch_at(log.start); first;) {
    const Epoch epoch = first->leader_epoch;
    if (epoch > newest || (!out.empty() && epoch < out.back().epoch)) return std::nullopt;
    out.push_back({epoch, out.empty() ? log.start : first->base_offset});
    Offset low = first->next_offset();
    first.reset();
    for (Offset high = log.end; low < high;) {
      const Offset middle = low + (high - low) / 2;
      const auto batch = log.batch_at(middle);
      if (!batch) return std::nullopt;
      if (batch->leader_epoch == epoch) {
        low = std::max(batch->next_offset(), middle + 1);
      } else {
        first = batch;
        high = std::min(middle, batch->base_offset);
      }
    }
  }
  if (out.empty() && log.start < log.end) return std::nullopt;
  return out;
}

}  // namespace spool::broker
