#include "backend/directory/open_transactions.h"

#include <algorithm>

#include <fmt/format.h>

#include "backend/directory/local_server.h"
#include "backend/directory/txn_files.h"
#include "client/txn_calls.h"
#include "log/lookup.h"
#include "log/producer_replay.h"
#include "log/state_file.h"
#include "log/transactions.h"
#include "record/marker.h"

namespace spool::client {

Result<std::vector<OpenTransaction>> open_transactions(Store& store, const PartitionPlace& place,
                                                       std::optional<TxnLog::All>& known,
                                                       bool thorough) {
  std::vector<OpenTransaction> out;
  const LogEnv& env = store.env();
  TRY_ASSIGN(const auto state, read_state(env.fs, place.dir));
  if (state && state->plain) return out;
  TRY_ASSIGN(const PartitionView view, view_partition(env, place));
  TRY_ASSIGN(const Offset stable, last_stable_offset(env, place, view.log_start, view.log_end));
  if (!thorough && stable == view.log_end) return out;
  TRY_ASSIGN(const ProducerReplay replay,
             replay_producers(env, place, view.files, view.log_end, thorough ? Offset(0) : stable));
  if (!known) {
    TRY_ASSIGN(known, TxnLog(store).all());
  }
  for (const auto& [id, p] : replay.producers()) {
    if (p.first_offset < Offset(0)) continue;
    OpenTransaction& open = out.emplace_back();
    open.at = {place.topic, place.partition};
    open.producer = {id, p.epoch};
    open.coordinator_epoch = p.coordinator_epoch;
    open.first = p.first_offset;
    open.since = p.timestamp;
    for (const auto& [name, one] : *known) {
      if (one.record.producer.id != id || !one.record.open() ||
          !one.record.partitions.contains(open.at))
        continue;
      open.id = name;
      open.state = one.record.state;
      open.began = TimestampMs(one.record.started.value_or(one.record.updated).count());
    }
  }
  std::sort(out.begin(), out.end(), [](const auto& a, const auto& b) { return a.first < b.first; });
  return out;
}

namespace {

Result<void> abort_hanging_here(Store& store, const OpenTransaction& t) {
  TxnFiles files(store, true);
  TRY_ASSIGN(Appender* const to, files.appender(t.at));
  if (to == nullptr)
    return fail(Errc::kNotFound, fmt::format("topic '{}' was deleted", t.at.topic));
  Buffer marker = marker_batch(abort_marker(t), store.env().clock.now());
  TRY(to->append(marker.mutable_bytes()));
  TRY(to->sync());
  return files.close();
}

}  // namespace

Result<void> end_transaction(Store& store, const OpenTransaction& t,
                             const Connection::Options& server) {
  auto here = t.id.empty() ? abort_hanging_here(store, t) : TxnFiles(store, true).end(t.id);
  if (here || here.error().code != Errc::kServed) return here;
  TRY_ASSIGN(const auto connection,
             connect_local(store.env().fs, store.root(), Connection::Options(server)));
  if (!connection) return fail(Errc::kConflict, "the broker has just stopped", {"try again"});
  return t.id.empty() ? abort_hanging(*connection, t) : fence_transaction(*connection, t.id);
}

}  // namespace spool::client
