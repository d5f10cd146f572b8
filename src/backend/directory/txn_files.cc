#include "backend/directory/txn_files.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include <fmt/format.h>

#include "backend/directory/local_server.h"
#include "client/txn_calls.h"
#include "record/marker.h"

namespace spool::client {

using kafka::TxnRecord;
using kafka::TxnState;

namespace {

constexpr std::string_view kOwnIds = "spool-local-";

}  // namespace

std::int64_t txn_slot_base() {
  return RangeLocks::base_of("transactions", kTxnSlotBits);
}

std::string txn_slot_id(std::int32_t slot) {
  return fmt::format("{}{}", kOwnIds, slot);
}

std::optional<std::int32_t> txn_slot_of(std::string_view id) {
  if (!id.starts_with(kOwnIds)) return std::nullopt;
  id.remove_prefix(kOwnIds.size());
  std::int32_t slot = 0;
  const auto [end, problem] = std::from_chars(id.data(), id.data() + id.size(), slot);
  if (problem != std::errc() || end != id.data() + id.size() || slot < 0 ||
      slot >= (1 << kTxnSlotBits))
    return std::nullopt;
  return slot;
}

TxnFiles::TxnFiles(Store& store, bool synced)
    : store_(store), synced_(synced), log_(store), appenders_(store) {}

/// Returns null if the partition does not exist.
Result<const TopicInfo*> TxnFiles::topic_of(const TopicPartition& at) {
  const auto has_partition = [&](const TopicInfo& topic) {
    return std::ranges::binary_search(topic.partitions, at.partition);
  };
  TopicInfo& topic = topics_[at.topic];
  if (!has_partition(topic)) {
    auto found = store_.find_topic(at.topic);
    if (!found && found.error().code == Errc::kNotFound) return nullptr;
    TRY_ASSIGN(topic, std::move(found));
    if (!has_partition(topic)) return nullptr;
  }
  return &topic;
}

Result<Appender*> TxnFiles::appender(const TopicPartition& at) {
  TRY_ASSIGN(const TopicInfo* const topic, topic_of(at));
  if (topic == nullptr) return nullptr;
  for (;;) {
    TRY_ASSIGN(const auto writer, appenders_.get(*topic, at.partition));
    if (writer) return &(*unsynced_.insert(writer).first)->appender();
    TRY(sync());
  }
}

Result<void> TxnFiles::create_missing(const std::set<TopicPartition>& partitions) {
  for (auto at = partitions.begin(); at != partitions.end();) {
    std::vector<AppenderCache::Writer> writers;
    for (; at != partitions.end() && writers.size() < AppenderCache::kStepMax; ++at) {
      if (!created_.insert(*at).second) continue;
      TRY_ASSIGN(const TopicInfo* const topic, topic_of(*at));
      if (topic == nullptr) continue;
      TRY_ASSIGN(auto writer, appenders_.get(*topic, at->partition));
      if (writer) writers.push_back(std::move(writer));
    }
    // A single partition is created by its append.
    if (writers.size() > 1)
      for (const auto& made : appenders_.create_missing(writers))
        TRY(made);
  }
  return {};
}

Result<void> TxnFiles::sync() {
  Result<void> result;
  std::vector<AppenderCache::Writer> all(unsynced_.begin(), unsynced_.end());
  unsynced_.clear();
  if (!synced_) return {};
  // Not by address, so that a simulated run repeats.
  std::ranges::sort(all, {}, [](const auto& w) { return std::string_view(w->place().dir); });
  const auto sync_one = [&](std::size_t i) { return all[i]->appender().sync(); };
  for (const auto& done : pool_.run(all.size(), sync_one))
    if (result) result = done;
  return result;
}

Result<void> TxnFiles::close() {
  unsynced_.clear();
  topics_.clear();
  return appenders_.close_all();
}

Result<void> TxnFiles::end(const std::string& id) {
  TRY_ASSIGN(const TxnLog::Known* const known, log_.find(id));
  if (known == nullptr || !known->record.open()) return {};
  if (known->record.state == TxnState::kOngoing) {
    // Nobody was told of the new epoch: what comes late of the old one is refused.
    TxnRecord next = known->record;
    next.state = TxnState::kPrepareAbort;
    next.client_version = 0;
    ++next.producer.epoch;
    next.updated = now();
    TRY(log_.put(id, next, known->at, synced_));
  }
  return finish(id);
}

Result<void> TxnFiles::finish(const std::string& id) {
  TRY_ASSIGN(const TxnLog::Known* const found, log_.find(id));
  if (found == nullptr || !found->record.prepared()) return {};
  const TxnLog::Known decided = *found;
  bool done = false;  // by somebody else
  const auto still = [&]() -> Result<void> {
    TRY_ASSIGN(const TxnLog::Known* const newest, log_.find(id));
    done = newest == nullptr || newest->at != decided.at;
    return done ? fail(Errc::kConflict, "the transaction has already ended") : Result<void>();
  };
  TRY_ASSIGN(const std::int32_t epoch, log_.epoch(id));
  const TxnRecord& r = decided.record;
  for (const TopicPartition& at : r.partitions) {
    TRY_ASSIGN(Appender* const to, appender(at));
    if (to == nullptr) continue;
    Buffer marker =
        marker_batch({r.producer.id, r.producer.epoch, epoch, r.state == TxnState::kPrepareCommit},
                     store_.env().clock.now());
    const auto written = to->append(marker.mutable_bytes(), still);
    if (done) return {};
    if (!written && written.error().code == Errc::kDeleted) continue;
    if (!written) return fail(written.error());
  }
  TRY(sync());
  TxnRecord next = r;
  next.complete(now());
  const auto stored = log_.put(id, next, decided.at, false);
  if (!stored && stored.error().code == Errc::kConflict) return {};
  return stored;
}

Result<int> end_abandoned(Store& store, const Connection::Options& server) {
  if (store.shared_host_fs()) return 0;
  TxnFiles files(store, true);
  TRY_ASSIGN(const TxnLog::All all, files.log().all());
  RangeLocks locks(store.env().fs, store.root(), store.env().file_mode);
  int ended = 0;
  for (const auto& [id, known] : all) {
    const auto slot = txn_slot_of(id);
    if (!slot || !known.record.open()) continue;
    const auto free = locks.try_lock(txn_slot_base() + *slot);
    if (!free && free.error().code == Errc::kDenied) return 0;
    if (!free) return fail(free.error());
    if (!*free) continue;
    auto done = files.end(id);
    if (!done && done.error().code == Errc::kServed) {
      TRY_ASSIGN(const auto connection,
                 connect_local(store.env().fs, store.root(), Connection::Options(server)));
      if (!connection) continue;  // it has just ended
      done = fence_transaction(*connection, id);
    }
    locks.unlock(txn_slot_base() + *slot);
    if (!done && done.error().code == Errc::kDenied) return 0;
    if (!done && done.error().code == Errc::kConflict) continue;  // somebody else was faster
    TRY(done);
    ++ended;
  }
  TRY(files.close());
  return ended;
}

}  // namespace spool::client
