#include "backend/directory/partition_writer.h"

#include <fmt/format.h>

#include "client/produce_calls.h"
#include "client/shorter_log.h"
#include "log/cursor.h"
#include "log/lookup.h"
#include "log/lost_offsets.h"
#include "log/producers.h"
#include "record/batch.h"
#include "record/builder.h"

namespace spool::client {

namespace {

Epoch epoch_of(const kafka::ProduceResponse::Partition& row) {
  return Epoch(row.current_leader ? row.current_leader->leader_epoch : -1);
}

bool same_batch(const BatchHeader& a, const BatchHeader& b) {
  return a.producer_id == b.producer_id && a.producer_epoch == b.producer_epoch &&
         a.base_sequence == b.base_sequence && a.last_offset_delta == b.last_offset_delta;
}

}  // namespace

/// Whether a server has the directory, or is to come: in that of a cluster's node nobody else may
/// write, and who has met the node goes on when it is back.
bool PartitionWriter::is_servers(const Error& error, bool met) const {
  if (error.code == Errc::kServed) return true;
  return met && error.code == Errc::kConflict &&
         env_.fs.stat(join_path(server_.dir, "spool.quorum")).has_value();
}

void PartitionWriter::note_here() {
  const std::lock_guard guard(mutex_);
  here_ = true;
}

std::optional<PartitionWriter::Unsynced> PartitionWriter::unsynced() {
  const std::lock_guard guard(mutex_);
  return there_;
}

Result<void> PartitionWriter::open() {
  auto opened = appender_.open();
  if (opened) note_here();
  if (opened || !is_servers(opened.error(), server_.appends.number() > 0)) return opened;
  served_ = true;
  {
    const std::lock_guard guard(mutex_);
    if (!there_) there_ = Unsynced{Offset(-1), Epoch(-1)};  // Clang knows no default here
  }
  const auto server = server_.appends.get();
  if (!server && server.error().code != Errc::kUnreachable) return fail(server.error());
  return {};  // one that begins or ends is waited for when there is something to append
}

Result<void> PartitionWriter::open_alone() {
  auto opened = appender_.open();
  if (opened) note_here();
  return opened;
}

Result<Appender::Appended> PartitionWriter::append_as_it_stands(Bytes batch, Offset end) {
  auto appended = appender_.append_as_it_stands(batch, end);
  if (appended) note_here();
  return appended;
}

Result<void> PartitionWriter::begin_at(Offset start) {
  return appender_.begin_at(start);
}

Result<Appender::Appended> PartitionWriter::append(MutableBytes batch) {
  Appender::Appended out;
  TRY(append_all({&batch, 1}, [&](const Appender::Appended& a) { out = a; }));
  return out;
}

Result<void> PartitionWriter::append_all(
    std::span<const MutableBytes> batches,
    const std::function<void(const Appender::Appended&)>& done) {
  Result<void> kept;
  const auto note = [&](const Appender::Appended& appended) {
    if (const Offset end = std::exchange(appended_to_, appended.last + 1); appended.base < end) {
      env_.reporter.report(shorter_log(place().name(), appended.base, end));
      kept = note_lost_offsets(place(), appended.base, end);
    }
    done(appended);
  };
  TRY(append_anywhere({batches, std::cref(note)}));
  return kept;
}

Result<void> PartitionWriter::append_anywhere(Run run) {
  Turns turns(server_.dir, server_.give_up);
  for (;;) {
    if (!served_) {
      auto here = append_here(run);
      if (here || !is_servers(here.error(), server_.appends.number() > 0)) return here;
      served_ = true;
      TRY(release_files());
    }
    auto there = append_there(run);
    if (there) return there;
    // Replies that are still to come are of no use to the next one who asks.
    server_.appends.drop();
    if (there.error().code != Errc::kUnreachable) return there;
    served_ = false;
    TRY(turns.next(there.error()));
  }
}

/// The broker may delete the segment, and a busy writer is never parked as idle.
Result<void> PartitionWriter::release_files() {
  const std::lock_guard guard(server_.syncs_mutex);  // sync_there() may open and sync them
  TRY(appender_.sync());
  appender_.park();
  return {};
}

Result<void> PartitionWriter::append_here(Run& run) {
  const auto before = unsynced();
  if (run.unanswered > 0 || before) {
    // When this succeeds the server has gone: what it has not stored it never will.
    TRY(appender_.open());
    TRY(settle(run));
    if (const auto last = unsynced()) TRY(check_kept(*last));
    const std::lock_guard guard(mutex_);
    here_ = true;  // a sync of the file is one of what the server wrote, too
    there_.reset();
  }
  if (run.left().empty()) return {};
  return appender_.append_all(run.left(), [&](const Appender::Appended& appended) {
    note_here();
    from_ = appended.last + 1;
    ++run.stored;
    run.done(appended);
  });
}

Result<void> PartitionWriter::append_there(Run& run) {
  TRY_ASSIGN(Connection* const server, server_.appends.get());
  if (line_ != server_.appends.number()) TRY(begin_line(run));
  std::size_t sent = 0;  // of those that are left
  while (!run.left().empty()) {
    // Where the server knows no batch of ours it takes any sequence number: one that follows a
    // refused one would leave a hole.
    const std::size_t under_way = known_there_ ? Producers::kBatchesMax : 1;
    while (sent < run.left().size() && sent < under_way) {
      run.unanswered = std::max(run.unanswered, sent + 1);
      TRY(send(*server, run.left()[sent]));
      ++sent;
    }
    TRY(receive(*server, run));
    --sent;
  }
  return {};
}

/// The first use of a connection: it may lead to another server than the one before.
Result<void> PartitionWriter::begin_line(Run& run) {
  if (!from_) {
    TRY_ASSIGN(const PartitionView view, view_partition(env_, place()));
    from_ = view.log_end;
  }
  TRY(settle(run));
  if (const auto last = unsynced()) TRY(check_kept(*last));
  known_there_ = false;
  line_ = server_.appends.number();
  return {};
}

Result<void> PartitionWriter::send(Connection& server, MutableBytes batch) {
  const BatchHeader header = BatchHeader::decode(batch.data());
  if (header.producer_id < 0) {
    TRY_ASSIGN(const std::int64_t id, server_.producer_id());
    std::int32_t& next = server_.sequence(place());
    set_producer(batch, id, 0, next);
    next = Producers::sequence_after(next, header.count);
  }
  return send_produce(server, place(), Bytes(batch), 1);
}

Result<void> PartitionWriter::receive(Connection& server, Run& run) {
  TRY_ASSIGN(const auto row, receive_produced(server, place()));
  TRY(stored_there(run, Offset(row.base_offset), epoch_of(row),
                   TimestampMs(row.log_append_time_ms)));
  known_there_ = true;
  return {};
}

/// The first batch that is left is in the log; `append_time` where the log has set it.
Result<void> PartitionWriter::stored_there(Run& run, Offset base, Epoch epoch,
                                           TimestampMs append_time) {
  const MutableBytes batch = run.left().front();
  // Under another epoch the log may have lost its end in between.
  if (const auto before = unsynced(); before && before->epoch != epoch) TRY(check_kept(*before));
  place_batch(batch, base, epoch);
  if (append_time != kNoTimestamp) set_append_time(batch, append_time);
  const Appender::Appended appended{base, BatchHeader::decode(batch.data()).last_offset()};
  {
    const std::lock_guard guard(mutex_);
    there_ = Unsynced{appended.last, epoch};
  }
  from_ = appended.last + 1;
  ++run.stored;
  if (run.unanswered > 0) --run.unanswered;
  run.done(appended);
  return {};
}

/// Looks in the log for what was sent and not answered. What is not there was not stored, but by a
/// server that still runs, which takes no batch twice.
Result<void> PartitionWriter::settle(Run& run) {
  if (run.unanswered == 0) return {};
  Cursor cursor(env_, place(), from_.value_or(Offset(0)));
  while (run.unanswered > 0) {
    TRY_ASSIGN(const Cursor::Step step, next_whole(cursor));
    if (step == Cursor::Step::kEnd) break;
    const BatchHeader& found = cursor.batch().header;
    if (!same_batch(found, BatchHeader::decode(run.left().front().data()))) continue;
    TRY(stored_there(run, found.base_offset, found.leader_epoch,
                     found.append_time() ? found.max_timestamp : kNoTimestamp));
  }
  run.unanswered = 0;
  return {};
}

/// After a failed sync a server cuts away what the disk may have lost, and gives its offsets out
/// again under a newer epoch.
Result<void> PartitionWriter::check_kept(const Unsynced& what) {
  if (what.last < Offset(0)) return {};
  // An offloaded segment was synced, and a producer must not depend on the store.
  TRY_ASSIGN(const PartitionView view, view_partition(env_, place()));
  if (what.last < view.local_start) return {};
  Cursor cursor(env_, place(), what.last);
  TRY_ASSIGN(const Cursor::Step step, next_whole(cursor));
  const bool kept = step == Cursor::Step::kEnd
                        ? cursor.next_offset() > what.last
                        : cursor.batch().header.base_offset > what.last ||
                              cursor.batch().header.leader_epoch <= what.epoch;
  if (kept) return {};
  return fail(Errc::kIo, fmt::format("{}: failed to sync the records up to offset {} to disk",
                                     place().name(), what.last.value()));
}

Result<void> PartitionWriter::sync() {
  bool here = false;
  std::optional<Unsynced> there;
  {
    const std::lock_guard guard(mutex_);
    here = std::exchange(here_, false);
    there = there_;
  }
  // Whoever has the directory: the file is open here.
  if (here) TRY(appender_.sync());
  if (!there) return {};
  TRY(sync_there(*there));
  const std::lock_guard guard(mutex_);
  if (there_ && there_->last == there->last) there_.reset();
  return {};
}

/// What a server has written is synced by it, or by us when it has gone.
Result<void> PartitionWriter::sync_there(const Unsynced& what) {
  // Partitions are synced concurrently, but share one connection.
  const std::lock_guard guard(server_.syncs_mutex);
  const auto ask = [&]() -> Result<void> {
    TRY_ASSIGN(Connection* const server, server_.syncs.get());
    TRY(send_produce(*server, place(), wire::Records(), -1));
    TRY_ASSIGN(const auto row, receive_produced(*server, place()));
    return epoch_of(row) == what.epoch ? Result<void>() : check_kept(what);
  };
  Turns turns(server_.dir, server_.give_up);
  for (;;) {
    auto asked = ask();
    if (asked) return asked;
    server_.syncs.drop();
    if (asked.error().code != Errc::kUnreachable) return asked;
    const auto opened = appender_.open();
    if (opened) {
      TRY(check_kept(what));
      return appender_.sync();
    }
    if (!is_servers(opened.error(), true)) return fail(opened.error());
    TRY(turns.next(asked.error()));
  }
}

Result<void> PartitionWriter::close() {
  auto closed = appender_.close(Appender::kMuch, true);
  // How far the log is on disk is the server's to write down then.
  if (!closed && is_servers(closed.error(), true)) return {};
  return closed;
}

}  // namespace spool::client
