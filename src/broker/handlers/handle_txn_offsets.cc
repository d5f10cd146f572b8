// TxnOffsetCommit: what a group has read, as part of a transaction.

#include <algorithm>
#include <atomic>
#include <memory>

#include "broker/group/group_service.h"
#include "broker/handlers/handlers.h"
#include "broker/security/access.h"
#include "broker/txn/txn_service.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

struct TxnOffsetRow {
  std::int32_t index = 0;
  OffsetChange change;
  std::optional<Uuid> topic_id;
  std::shared_ptr<Partition> partition;
  ErrorCode error = ErrorCode::kNone;
};
struct TxnOffsets {
  GroupCaller caller;
  TxnAdd transaction;
  std::vector<std::pair<std::string, std::vector<TxnOffsetRow>>> topics;
  std::atomic<std::size_t> syncing{0};

  template <class F>
  void each(F call) {
    for (auto& [name, rows] : topics)
      for (TxnOffsetRow& row : rows)
        if (row.error == ErrorCode::kNone) call(row);
  }
};
using TxnOffsetsPtr = std::shared_ptr<TxnOffsets>;

void answer(const Context& context, const TxnOffsetsPtr& commit, ErrorCode error) {
  commit->each([&](TxnOffsetRow& row) { row.error = error; });
  kafka::TxnOffsetCommitResponse out;
  for (const auto& [name, rows] : commit->topics) {
    kafka::TxnOffsetCommitResponse::Topic topic;
    topic.name = name;
    for (const TxnOffsetRow& row : rows)
      topic.partitions.push_back({row.index, row.error});
    out.topics.push_back(std::move(topic));
  }
  context.reply(out);
}

/// As clients of this request know them.
ErrorCode told(const Context& context, const TxnReply& reply) {
  if (reply.error == ErrorCode::kProducerFenced) return ErrorCode::kInvalidProducerEpoch;
  if (reply.error == ErrorCode::kConcurrentTransactions)
    return ErrorCode::kCoordinatorLoadInProgress;
  if (reply.error != ErrorCode::kNone || reply.missing.empty()) return reply.error;
  return context.header.api_version >= 4 ? ErrorCode::kTransactionAbortable
                                         : ErrorCode::kInvalidTxnState;
}

void write_in_transaction(const Context& context, const TxnOffsetsPtr& commit) {
  context.broker.groups().write([context, commit] {
    if (context.broker.groups().removed_members().is_fenced(context, commit->caller.group_id))
      return answer(context, commit, ErrorCode::kUnknownMemberId);
    commit->each([&](TxnOffsetRow& row) {
      if (row.topic_id && !context.broker.topics().find(*row.topic_id))
        row.error = ErrorCode::kUnknownTopicOrPartition;
    });
    std::vector<OffsetChange> changes;
    commit->each([&](const TxnOffsetRow& row) {
      changes.push_back(context.broker.groups().witnessed(row.change, *row.partition));
    });
    const auto done = context.broker.offsets().commit_in_transaction(
        commit->caller.group_id, commit->transaction.producer.id,
        commit->transaction.producer.epoch, changes);
    if (done)
      return context.broker.groups().run(
          [context, commit](Groups& groups, GroupTime now, GroupActions& out) {
            groups.load(commit->caller.group_id, nullptr, now, out);
            answer(context, commit, ErrorCode::kNone);
          });
    // Another node has the group now, and knows the transaction.
    if (const ErrorCode no = context.broker.groups().here(); no != ErrorCode::kNone)
      return answer(context, commit, no);
    // It was ended between the look at it and now.
    if (done.error().code == Errc::kConflict)
      return answer(context, commit, ErrorCode::kInvalidProducerEpoch);
    context.broker.log(done.error().message());
    answer(context, commit, ErrorCode::kCoordinatorNotAvailable);
  });
}

/// A committed offset must not be ahead of what a power cut leaves of the records before it.
void sync_then_write_in_transaction(const Context& context, const TxnOffsetsPtr& commit) {
  std::vector<TxnOffsetRow*> rows;
  commit->each([&](TxnOffsetRow& row) { rows.push_back(&row); });
  if (rows.empty()) return answer(context, commit, ErrorCode::kNone);
  if (context.broker.reads_are_durable()) return write_in_transaction(context, commit);
  commit->syncing = rows.size();
  for (TxnOffsetRow* row : rows) {
    const auto synced = [context, commit, row](bool ok) {
      if (!ok) row->error = ErrorCode::kKafkaStorageError;
      if (--commit->syncing == 0) write_in_transaction(context, commit);
    };
    if (row->partition->is_open()) {
      row->partition->when_on_disk(std::min(*row->change.offset, row->partition->bounds().end),
                                   synced);
    } else {
      synced(false);
    }
  }
}

/// The group's partition has to be one of the transaction's: with version 5 this adds it.
void join_transaction(const Context& context, const TxnOffsetsPtr& commit) {
  context.broker.groups().write([context, commit] {
    const auto partition = context.broker.offsets().partition_of(commit->caller.group_id);
    if (!partition) {
      context.broker.log(partition.error().message());
      return answer(context, commit, ErrorCode::kCoordinatorNotAvailable);
    }
    TxnAdd event = commit->transaction;
    event.partitions = {{std::string(kOffsetsTopic), *partition}};
    event.only_verify = context.header.api_version < 5;
    const std::uint64_t question =
        context.broker.offsets().begin_admission(*partition, event.producer.id);
    context.broker.transactions().take(
        std::move(event), [context, commit, at = *partition, question](const TxnReply& reply) {
          const ErrorCode error = told(context, reply);
          context.broker.offsets().end_admission(at, question, commit->transaction.producer.epoch,
                                                 error == ErrorCode::kNone);
          if (error != ErrorCode::kNone) return answer(context, commit, error);
          sync_then_write_in_transaction(context, commit);
        });
  });
}

}  // namespace

void handle(const Context& context, const kafka::TxnOffsetCommitRequest& request) {
  const auto commit = std::make_shared<TxnOffsets>();
  commit->caller = {std::string(request.group_id), std::string(request.member_id),
                    request.group_instance_id
                        ? std::optional<std::string>(*request.group_instance_id)
                        : std::nullopt,
                    request.generation_id};
  commit->transaction.id = request.transactional_id;
  commit->transaction.producer = {request.producer_id, request.producer_epoch};
  const auto metadata_max =
      static_cast<std::size_t>(context.broker.settings().number("offset.metadata.max.bytes"));
  std::vector<std::shared_ptr<Partition>> partitions;
  for (const auto& t : request.topics) {
    auto& rows =
        commit->topics.emplace_back(std::string(t.name), std::vector<TxnOffsetRow>()).second;
    const TopicAccess topic = access_topic(context, right::kReadTopic, t.name);
    for (const auto& p : t.partitions) {
      TxnOffsetRow row;
      row.index = p.partition_index;
      if (topic.topic) row.topic_id = topic.topic->info.id;
      row.partition = topic.partition(p.partition_index);
      row.change = {{std::string(t.name), PartitionId(p.partition_index)},
                    Offset(p.committed_offset),
                    std::string(p.committed_metadata.value_or("")),
                    Epoch(p.committed_leader_epoch)};
      if (!row.partition) {
        row.error = topic.missing;
      } else if (row.change.metadata.size() > metadata_max &&
                 !context.broker.is_local(*context.connection)) {
        row.error = ErrorCode::kOffsetMetadataTooLarge;
      } else {
        partitions.push_back(row.partition);
      }
      rows.push_back(std::move(row));
    }
  }
  if (request.group_id.empty()) return answer(context, commit, ErrorCode::kInvalidGroupId);
  // With nothing left to commit, the group must not join the transaction.
  if (partitions.empty()) return answer(context, commit, ErrorCode::kNone);
  when_open(context, Use::kRead, std::move(partitions), [context, commit] {
    context.broker.groups().run([context, commit](Groups& groups, GroupTime now, GroupActions&) {
      const ErrorCode no = context.broker.groups().removed_members().check(
          context, commit->caller, groups.admit_txn_commit(commit->caller, now));
      if (no != ErrorCode::kNone) return answer(context, commit, no);
      join_transaction(context, commit);
    });
  });
}

}  // namespace spool::broker
