#include "backend/directory/txn_files.h"

#include <algorithm>
#include <charconv>
#include <sys/resource.h>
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
/// A partition has a log, two indexes and spool.synced open; the rest is for everything else.
constexpr std::size_t kFilesEach = 4;
constexpr std::size_t kOtherFiles = 64;
constexpr std::size_t kOpenMax = 256;

std::size_t partitions_open_max() {
  rlimit files{};
  if (::getrlimit(RLIMIT_NOFILE, &files) != 0) return 1;
  if (files.rlim_cur <= kOtherFiles + kFilesEach) return 1;
  return std::min<std::size_t>((files.rlim_cur - kOtherFiles) / kFilesEach, kOpenMax);
}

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
    : store_(store), synced_(synced), open_max_(partitions_open_max()), log_(store) {}

Result<Appender*> TxnFiles::appender(const TopicPartition& at) {
  auto found = open_.find(at);
  if (found == open_.end()) {
    const auto topic = store_.find_topic(at.topic);
    if (!topic && topic.error().code == Errc::kNotFound) return nullptr;
    if (!topic) return fail(topic.error());
    if (!std::binary_search(topic->partitions.begin(), topic->partitions.end(), at.partition))
      return nullptr;
    if (open_.size() >= open_max_) TRY(close_oldest());
    auto made = std::make_unique<Appender>(store_.env(), store_.place(*topic, at.partition));
    found = open_.emplace(at, Open{std::move(made)}).first;
  }
  found->second.touched = true;
  found->second.last_used = ++uses_;
  return found->second.appender.get();
}

Result<void> TxnFiles::close_oldest() {
  const auto oldest = std::min_element(
      open_.begin(), open_.end(),
      [](const auto& a, const auto& b) { return a.second.last_used < b.second.last_used; });
  const Open open = std::move(oldest->second);
  open_.erase(oldest);
  if (synced_ && open.touched) TRY(open.appender->sync());
  const auto closed = open.appender->close();
  return closed || closed.error().code == Errc::kServed ? Result<void>() : closed;
}

Result<void> TxnFiles::sync() {
  for (auto& [at, open] : open_)
    if (std::exchange(open.touched, false) && synced_) TRY(open.appender->sync());
  return {};
}

Result<void> TxnFiles::close() {
  Result<void> result;
  for (const auto& [at, open] : open_)
    if (auto closed = open.appender->close();
        !closed && result && closed.error().code != Errc::kServed)
      result = closed;
  open_.clear();
  return result;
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
