#include "backend/directory/resumed_transactions.h"

#include <fmt/format.h>

#include "backend/directory/server_options.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/long_wait.h"
#include "base/text_file.h"
#include "io/atomic_file.h"
#include "log/cursor.h"
#include "log/lookup.h"

namespace spool {
namespace {

constexpr std::size_t kCommitCountBytesMax = 4096;
constexpr int kMarkerPollMs = 20;
/// A dead run's transaction is ended at once. If no marker has come by then, it was removed.
constexpr std::int64_t kMarkerWaitMs = 30'000;

std::string commit_count_path(Store& store, const ResumeFile& file) {
  return fmt::format("{}/spool.commits-{:016x}", store.root(),
                     file.state.next_producer_id & ~kSourceIdBits);
}

/// 0 if the file is missing or damaged: the count is only evidence, and may lag.
std::int64_t read_commit_count(Store& store, const ResumeFile& file) {
  const std::string path = commit_count_path(store, file);
  const std::string text = read_file(store.env().fs, path, kCommitCountBytesMax).value_or("");
  std::string_view body = version_1_body(text, "commits", path).value_or("");
  std::int64_t count = 0;
  return number(next_line(body), count) ? count : 0;
}

/// Step 4.
Result<void> save_as_done(Store& store, ResumeFile& file) {
  ResumeState& state = file.state;
  state.done = *std::exchange(state.pending, std::nullopt);
  state.commits = state.commits.value_or(0) + 1;
  TRY(file.save(state));
  const auto counted =
      replace_file(store.env().fs, commit_count_path(store, file),
                   with_checksum(fmt::format("spool commits 1\n{}\n", *state.commits)),
                   store.env().file_mode, Durability::kSynced);
  if (!counted)
    file.notice("warning: an outdated resume file may go unnoticed: " + counted.error().message());
  return {};
}

enum class TransactionEnd : std::uint8_t { kCommitted, kAborted, kOpen, kUnknown };

/// `last` is the transaction's last record in the partition.
Result<TransactionEnd> read_transaction_end(Store& store, const PartitionPlace& place, Offset last,
                                            const ResumeState& state) {
  TRY_ASSIGN(const PartitionView view, view_partition(store.env(), place));
  if (view.log_end <= last) return TransactionEnd::kUnknown;
  TransactionEnd without_marker = TransactionEnd::kUnknown;
  for (Cursor cursor(store.env(), place, std::max(last, view.log_start));;) {
    TRY(store.env().go_on());
    TRY_ASSIGN(const Cursor::Step step, cursor.next());
    if (step == Cursor::Step::kEnd) return without_marker;
    const BatchHeader& h = cursor.batch().header;
    if (h.producer_id != state.producer_id) continue;
    if (!h.control() && h.base_offset <= last) {
      without_marker = TransactionEnd::kOpen;
      continue;
    }
    // A marker has the next epoch, and so have the records of the producer's next transaction.
    if (!h.control() || h.count == 0 || h.producer_epoch > state.producer_epoch + 1)
      return TransactionEnd::kUnknown;
    TRY_ASSIGN(const std::int16_t type, control_type(cursor.batch()));
    return type == kControlCommit ? TransactionEnd::kCommitted : TransactionEnd::kAborted;
  }
}

/// The marker of any partition tells, so the answer is kUnknown only if all have lost theirs.
Result<TransactionEnd> read_pending_end(Store& store, ResumeFile& file) {
  const ResumeState& state = file.state;
  TransactionEnd out = TransactionEnd::kUnknown;
  for (const auto& [at, end] : state.pending->ends) {
    const auto before = state.done.ends.find(at);
    if (!end.last || (before != state.done.ends.end() && before->second.last == end.last)) continue;
    const auto topic = store.find_topic(at.topic);
    if (!topic && topic.error().code != Errc::kNotFound) return fail(topic.error());
    TRY(file.check_target(at.topic, topic ? &*topic : nullptr));
    if (!topic) continue;
    TRY_ASSIGN(
        const TransactionEnd found,
        read_transaction_end(store, store.place(*topic, at.partition), end.last->offset, state));
    if (found == TransactionEnd::kCommitted || found == TransactionEnd::kAborted) return found;
    if (found == TransactionEnd::kOpen) out = found;
  }
  return out;
}

Result<bool> was_committed(Store& store, ResumeFile& file) {
  const LongWait waiting("the transaction of an interrupted run to end");
  for (const std::int64_t until = steady_ms() + kMarkerWaitMs;;) {
    TRY(client::end_abandoned(store, server_options()));
    TRY_ASSIGN(const TransactionEnd end, read_pending_end(store, file));
    if (end == TransactionEnd::kCommitted || end == TransactionEnd::kAborted)
      return end == TransactionEnd::kCommitted;
    if (end == TransactionEnd::kUnknown || steady_ms() >= until) break;
    (void)wait_for({}, kMarkerPollMs);
  }
  TRY_ASSIGN(const ResumeFile::Answer answer,
             file.decide("a run was interrupted during a commit, and the target no longer shows "
                         "whether that took effect",
                         "store those files again", "take those files as stored"));
  return answer == ResumeFile::Answer::kSkip;
}

}  // namespace

Result<void> settle_transactions(Store& store, ResumeFile& file) {
  ResumeState& state = file.state;
  if (!file.loaded()) return {};
  const std::int64_t counted = read_commit_count(store, file);
  const std::int64_t known = state.commits.value_or(0) + (state.pending ? 1 : 0);
  if (counted > known) {
    TRY(file.accept_outdated(
        fmt::format("the load has made {} commits, and the file knows {}", counted, known)));
    state.commits = counted;
  }
  if (!state.pending) return {};
  TRY_ASSIGN(const bool committed, was_committed(store, file));
  if (committed) {
    TRY(save_as_done(store, file));
  } else {
    state.pending.reset();
    TRY(file.save(state));
  }
  file.next = state.done;
  return {};
}

ResumedTransactions::ResumedTransactions(Store& store, ResumeFile& file, UnsavedTail& tail)
    : store_(store), file_(file), tail_(tail), transaction_(store, server_options(), true) {
  transaction_.before_decision = std::bind_front(&ResumedTransactions::save_pending, this);
}

Result<void> ResumedTransactions::hold(const TopicInfo& topic, PartitionId partition, Bytes batch) {
  uncounted_[{topic.name, partition}] += BatchHeader::decode(batch.data()).count;
  return transaction_.hold(topic, partition, batch);
}

/// Step 2. If a broker starts or stops meanwhile, the transaction is aborted and written again, and
/// this is called once more.
Result<void> ResumedTransactions::save_pending(const kafka::TxnProducer& producer,
                                               const PartitionOffsets& last) {
  for (const auto& [at, offset] : last)
    tail_.note_transaction(at, {offset, static_cast<std::uint64_t>(producer.id)},
                           std::exchange(uncounted_[at], 0));
  ResumeState& state = file_.state;
  ResumePoint done = std::move(state.done);
  state.pending = tail_.snapshot().done;
  state.done = std::move(done);
  state.producer_id = producer.id;
  state.producer_epoch = producer.epoch;
  return file_.save(state);
}

Result<void> ResumedTransactions::commit() {
  CHECK(holds_records() && !file_.state.pending);
  TRY(transaction_.commit());
  return save_as_done(store_, file_);
}

}  // namespace spool
