#include "reading/compacted_meanwhile.h"

#include <map>

#include <fmt/format.h>

#include "backend/deletion/uncleanable.h"

namespace spool {
namespace {

Result<bool> may_miss_keys(Backend& backend, Consumer& consumer, const PartitionOffsets& ends,
                           std::int64_t began_ms) {
  TRY_ASSIGN(TopicInfo topic, consumer.find_topic(ends.begin()->first.topic));
  if (Store* const store = backend.store(); store != nullptr) {
    if (topic.dense || (topic.config_known && !topic.config.compacts())) return false;
    // The cleaner takes no update from the active segment.
    for (const auto& [at, end] : ends) {
      TRY_ASSIGN(const PartitionView view,
                 view_partition(store->env(), store->place(topic, at.partition)));
      if (!view.files.segments.empty() && view.files.segments.back() > end) return true;
    }
    return false;
  }
  std::vector<std::unique_ptr<Fetcher>> owned;
  std::vector<Fetcher*> logs;
  for (const auto& [at, end] : ends)
    logs.push_back(owned.emplace_back(consumer.fetcher(topic, at.partition)).get());
  TRY(consumer.load_offsets(logs, {}));
  if (std::ranges::none_of(logs, [&](const Fetcher* f) { return f->last_stable > ends.at(f->at); }))
    return false;
  TRY(consumer.load_config(topic));
  return topic.config.compacts() &&
         topic.config.min_compaction_lag_ms() <= steady_ms() - began_ms &&
         !are_uncleanable(backend, ends).value_or(false);
}

}  // namespace

std::vector<std::string> compacted_meanwhile(Backend& backend, Consumer& consumer,
                                             const PartitionOffsets& ends, std::int64_t began_ms) {
  std::map<std::string, PartitionOffsets> by_topic;
  for (const auto& [at, end] : ends)
    by_topic[at.topic][at] = end;
  std::vector<std::string> out;
  // Everything has been read, so a source that is gone by now is no failure.
  for (const auto& [topic, own] : by_topic)
    if (may_miss_keys(backend, consumer, own, began_ms).value_or(false)) out.push_back(topic);
  return out;
}

void MissedKeys::add(const PartitionReader& reader) {
  if (reader.end == kNoLimit || reader.start >= reader.limit()) return;
  offsets_ += reader.limit() - reader.start;
  if (reader.until >= reader.end) ends_[reader.at()] = reader.end;
}

void MissedKeys::warn(Backend& backend, Consumer& consumer, const Account& account) const {
  if (const Account::Totals totals = account.totals(); totals.read + totals.pending < offsets_)
    warn_of_missed_keys(consumer.options.reporter,
                        compacted_meanwhile(backend, consumer, ends_, began_ms_));
}

void warn_of_missed_keys(const Reporter& reporter, const std::vector<std::string>& topics) {
  for (const std::string& topic : topics)
    reporter.warning(
        fmt::format(
            "compacted topic '{}' changed while it was read, so updated keys may be missing",
            topic),
        {"run the command again; a min.compaction.lag.ms longer than it takes rules this out"});
}

}  // namespace spool
