#include "backend/directory/resumed_transactions.h"

#include <fmt/format.h>

#include "backend/directory/broker_commits.h"
#include "backend/directory/directory_batches.h"
#include "backend/directory/server_options.h"
#include "backend/transactional_id.h"
#include "base/check.h"
#include "group/commit_witness.h"
#include "store/commit_count.h"

namespace spool {
namespace {

void warn_unless_noted(const ResumeFile& file, const Result<void>& noted) {
  if (!noted)
    file.reporter().warning("an outdated resume file may go unnoticed: " + noted.error().message());
}

/// After step 4.
void write_commit_count(Store& store, const ResumeFile& file) {
  warn_unless_noted(
      file, set_commit_count(store.env(), directory_job(file.state()), *file.state().commits));
}

/// The topics of the pending checkpoint.
Result<std::vector<TopicInfo>> pending_targets(Store& store, ResumeFile& file) {
  std::vector<TopicInfo> out;
  const auto targets =
      file.state().pending->target.targets;  // check_target() may drop the checkpoint
  for (const auto& [name, target] : targets) {
    auto topic = store.find_topic(name);
    if (!topic && topic.error().code != Errc::kNotFound) return fail(topic.error());
    const auto was_written = [&](const auto& end) {
      return end.first.topic == name && end.second.last;
    };
    if (std::ranges::none_of(file.state().pending->target.ends, was_written)) continue;
    TRY(file.check_target(name, topic ? &*topic : nullptr));
    if (topic) out.push_back(std::move(*topic));
  }
  return out;
}

}  // namespace

Result<void> settle_transactions(Store& store, ResumeFile& file) {
  const ResumeState& state = file.state();
  if (!file.loaded()) return {};
  DirectoryBatches log(store);
  if (file.is_for_cluster()) {
    TRY_ASSIGN(const auto targets,
               file.check_moved([&](const std::string& name) { return store.find_topic(name); }));
    TRY(resolve_commit_by_markers(log, file, targets));
  }
  TRY(check_broker_commits(store, file));
  if (file.is_for_cluster()) {
    warn_unless_noted(file, retire_transactional_id(store, state.transactional_id));
    file.move_to_directory();
  }
  const std::int64_t counted = read_commit_count(store.env(), directory_job(state));
  const std::int64_t known = state.commits.value_or(0) + (state.pending ? 1 : 0);
  if (counted > known) {
    TRY(file.accept_outdated(
        fmt::format("the job has made {} commits, and the file knows {}", counted, known)));
    file.set_commits(counted);
  }
  if (!state.pending) return {};
  TRY_ASSIGN(const auto targets, pending_targets(store, file));
  TRY_ASSIGN(const bool committed, was_committed(log, file, targets));
  file.settle(committed);
  TRY(file.flush());
  if (committed) write_commit_count(store, file);
  return {};
}

ResumedTransactions::ResumedTransactions(Store& store, ResumeFile& file, UncheckpointedTail& tail,
                                         RestoreWatch& watch)
    : store_(store),
      file_(file),
      tail_(tail),
      watch_(watch),
      transaction_(store, server_options(), true) {}

Result<void> ResumedTransactions::hold(const TopicInfo& topic, PartitionId partition, Bytes batch) {
  uncounted_[{topic.name, partition}] += BatchHeader::decode(batch.data()).count;
  return transaction_.hold(topic, partition, batch);
}

/// Step 2. If a broker starts or stops meanwhile, the transaction is aborted and written again, and
/// this is called once more.
Result<void> ResumedTransactions::save_pending(const InputProgress& input,
                                               const kafka::TxnProducer& producer,
                                               const PartitionOffsets& last) {
  for (const auto& [at, offset] : last) {
    TRY(watch_.check_appended(at, offset + 1 - uncounted_[at]));
    // Commands share the producer ids of transactions, so the record is the better witness.
    TRY_ASSIGN(const TopicInfo topic, store_.find_topic(at.topic));
    const auto record = local_record(store_.env(), store_.place(topic, at.partition), offset);
    tail_.on_transaction(
        at, Witness{offset, record ? record->checksum : static_cast<std::uint64_t>(producer.id)},
        std::exchange(uncounted_[at], 0));
  }
  if (file_.state().pending) file_.abandon();
  tail_.update_target(input);
  return file_.prepare(input, producer.id, producer.epoch);
}

Result<void> ResumedTransactions::commit(const InputProgress& input) {
  CHECK(holds_records() && !file_.state().pending);
  transaction_.before_decision =
      std::bind_front(&ResumedTransactions::save_pending, this, std::cref(input));
  TRY(transaction_.commit());
  TRY(file_.confirm());
  write_commit_count(store_, file_);
  return {};
}

}  // namespace spool
