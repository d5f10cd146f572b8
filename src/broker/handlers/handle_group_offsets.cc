// What groups have read: OffsetCommit, OffsetFetch, OffsetDelete.

#include <algorithm>
#include <atomic>
#include <memory>
#include <set>

#include "broker/group/group_service.h"
#include "broker/handlers/handlers.h"
#include "broker/security/access.h"
#include "group/commit_witness.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

struct CommitRow {
  std::int32_t index = 0;
  OffsetChange change;
  std::shared_ptr<Partition> partition;
  ErrorCode error = ErrorCode::kNone;
};
struct CommitTopic {
  Uuid id;
  std::string name;  ///< as the request has it
  std::optional<Uuid> found_id;
  std::vector<CommitRow> rows;
};
struct Commit {
  std::string group;
  bool by_stranger = false;  ///< over the network, by no member
  std::vector<CommitTopic> topics;
  std::atomic<std::size_t> syncing{0};

  void fail_all(ErrorCode error) {
    for (CommitTopic& t : topics)
      for (CommitRow& r : t.rows)
        if (r.error == ErrorCode::kNone) r.error = error;
  }
};

void answer(const Context& context, const Commit& commit) {
  kafka::OffsetCommitResponse out;
  for (const CommitTopic& t : commit.topics) {
    kafka::OffsetCommitResponse::Topic topic;
    topic.topic_id = t.id;
    topic.name = t.name;
    for (const CommitRow& r : t.rows)
      topic.partitions.push_back({r.index, r.error});
    out.topics.push_back(std::move(topic));
  }
  context.reply(out);
}

void write(const Context& context, const std::shared_ptr<Commit>& commit) {
  context.broker.groups().write([context, commit] {
    // A forced reset may have overtaken the commit while it waited for the disk.
    if (context.broker.groups().removed_members().is_fenced(context, commit->group))
      commit->fail_all(ErrorCode::kUnknownMemberId);
    std::vector<OffsetChange> changes;
    for (CommitTopic& t : commit->topics) {
      // So may a deletion, and the offset would apply to the next topic of that name.
      const bool deleted = t.found_id && !context.broker.topics().find(*t.found_id);
      for (CommitRow& r : t.rows) {
        if (deleted && r.error == ErrorCode::kNone) r.error = ErrorCode::kUnknownTopicOrPartition;
        if (r.error == ErrorCode::kNone)
          changes.push_back(context.broker.groups().witnessed(r.change, *r.partition));
      }
    }
    const bool raise = !changes.empty() && commit->by_stranger &&
                       context.broker.groups().must_raise(commit->group);
    if (changes.empty()) return answer(context, *commit);
    if (const auto done = context.broker.offsets().change(commit->group, changes, raise); !done) {
      context.broker.log(done.error().message());
      // A client tries again then.
      commit->fail_all(ErrorCode::kCoordinatorNotAvailable);
      return answer(context, *commit);
    }
    // It may be the first of its group, or the group was removed while this waited for a disk.
    context.broker.groups().run(
        [context, commit](Groups& groups, GroupTime now, GroupActions& out) {
          groups.load(commit->group, nullptr, now, out);
          answer(context, *commit);
        });
  });
}

/// A committed offset must not be ahead of what a power cut leaves of the records before it.
void sync_then_write(const Context& context, const std::shared_ptr<Commit>& commit) {
  std::vector<CommitRow*> rows;
  for (CommitTopic& t : commit->topics)
    for (CommitRow& r : t.rows)
      if (r.error == ErrorCode::kNone) rows.push_back(&r);
  if (rows.empty()) return answer(context, *commit);
  if (context.broker.reads_are_durable()) return write(context, commit);
  commit->syncing = rows.size();
  for (CommitRow* row : rows) {
    const auto synced = [context, commit, row](bool ok) {
      if (!ok) row->error = ErrorCode::kKafkaStorageError;
      if (--commit->syncing == 0) write(context, commit);
    };
    if (!row->partition->is_open()) {
      synced(false);
      continue;
    }
    row->partition->when_on_disk(std::min(*row->change.offset, row->partition->bounds().end),
                                 synced);
  }
}

using FetchPartition = kafka::OffsetFetchResponse::Partition;

FetchPartition committed(const std::optional<GroupRecord>& record, const std::string& topic,
                         std::int32_t index) {
  FetchPartition out;
  out.partition_index = index;
  out.committed_offset = -1;
  if (!record) return out;
  const auto at = record->offsets.find({topic, PartitionId(index)});
  if (at == record->offsets.end()) return out;
  out.committed_offset = at->second.offset.value();
  out.committed_leader_epoch = at->second.leader_epoch.value();
  // Kafka Streams would fail to decode the witness.
  const std::string_view metadata = at->second.metadata;
  out.metadata = metadata.substr(0, without_witness(at->second.metadata).size());
  return out;
}

struct WantedTopic {
  Uuid id;
  std::string name;
  std::vector<std::int32_t> partitions;
  bool denied = false;
};
struct WantedGroup {
  std::string name;
  std::optional<std::vector<WantedTopic>> topics;  ///< none: all
  bool denied = false;
  std::optional<GroupCaller> member = {};  ///< of the consumer protocol
  ErrorCode member_error = ErrorCode::kNone;
};

/// All that a group has committed, as if it had been asked for.
std::vector<WantedTopic> all_topics(const Context& context,
                                    const std::optional<GroupRecord>& record) {
  std::vector<WantedTopic> out;
  if (!record) return out;
  for (const auto& [at, value] : record->offsets) {
    if (out.empty() || out.back().name != at.topic) {
      if (!has_right(context, right::kDescribeTopic, at.topic)) continue;
      const TopicPtr topic = context.broker.topics().find(at.topic);
      out.push_back({topic ? topic->info.id.value_or(Uuid()) : Uuid(), at.topic, {}});
    }
    out.back().partitions.push_back(at.partition.value());
  }
  return out;
}

void authorize_offset_fetch(const Context& context, WantedGroup& group) {
  group.denied = !authorized(context, right::kDescribeGroup, group.name);
  // Version 1 can report the group's error only in its partitions.
  if (group.denied && context.header.api_version >= 2) group.topics.emplace();
  if (group.denied || !group.topics) return;
  for (WantedTopic& t : *group.topics)
    t.denied = !t.name.empty() && !authorized(context, right::kDescribeTopic, t.name);
}

/// With what transactions commit that have no end yet.
Result<std::pair<std::optional<GroupRecord>, std::set<TopicPartition>>> read_group(
    const Context& context, const WantedGroup& group, bool stable) {
  if (group.denied) return {};
  const std::string& name = group.name;
  TRY_ASSIGN(auto record, context.broker.offsets().group(name));
  std::set<TopicPartition> undecided;
  if (stable) {
    TRY_ASSIGN(undecided, context.broker.offsets().undecided(name));
  }
  return std::pair(std::move(record), std::move(undecided));
}

/// `stable`: what a transaction commits that has no end yet is an error, not the offset before.
void answer(const Context& context, std::vector<WantedGroup> groups, bool stable) {
  kafka::OffsetFetchResponse out;
  std::vector<std::optional<GroupRecord>> keep;  // the response borrows from them
  keep.reserve(groups.size());
  const bool many = context.header.api_version >= 8;
  const bool by_id = context.header.api_version >= 10;
  for (WantedGroup& g : groups) {
    authorize_offset_fetch(context, g);
    const auto found = read_group(context, g, stable);
    // Looked at last: what was read of a log that has another leader now may have been nothing.
    ErrorCode error =
        g.denied ? ErrorCode::kGroupAuthorizationFailed : context.broker.groups().here();
    if (error == ErrorCode::kNone) error = g.member_error;
    if (error == ErrorCode::kNone && !found) {
      context.broker.log(found.error().message());
      error = found.error().code == Errc::kUsage ? ErrorCode::kInvalidGroupId
                                                 : ErrorCode::kCoordinatorNotAvailable;
    }
    const bool known = error == ErrorCode::kNone;
    keep.push_back(known ? found->first : std::nullopt);
    const std::set<TopicPartition> undecided = known ? found->second : std::set<TopicPartition>();
    if (!g.topics) g.topics = all_topics(context, keep.back());
    kafka::OffsetFetchResponse::Group group;
    group.group_id = g.name;
    group.error_code = error;
    for (const WantedTopic& t : *g.topics) {
      std::vector<FetchPartition> rows;
      for (const std::int32_t p : t.partitions) {
        rows.push_back(committed(keep.back(), t.name, p));
        if (by_id && t.name.empty()) rows.back().error_code = ErrorCode::kUnknownTopicId;
        if (t.denied || undecided.contains({t.name, PartitionId(p)})) {
          rows.back() = committed(std::nullopt, t.name, p);
          rows.back().error_code =
              t.denied ? ErrorCode::kTopicAuthorizationFailed : ErrorCode::kUnstableOffsetCommit;
        }
        if (!many && error != ErrorCode::kNone) rows.back().error_code = error;
      }
      if (many) {
        group.topics.push_back({t.id, t.name, std::move(rows)});
      } else {
        out.topics.push_back({t.name, std::move(rows)});
      }
    }
    if (many) {
      out.groups.push_back(std::move(group));
    } else {
      out.error_code = error;
    }
  }
  context.reply(out);
}

struct DeleteTopic {
  std::string name;
  std::vector<std::pair<std::int32_t, ErrorCode>> partitions;
};
struct Deletion {
  std::string group;
  std::vector<DeleteTopic> topics;
};

void refuse_deletion(const Context& context, ErrorCode error) {
  kafka::OffsetDeleteResponse out;
  out.error_code = error;
  context.reply(out);
}

/// Which offsets of the group may go. An error for all of them, or the rows say it.
ErrorCode judge(const Context& context, const Groups& groups, Deletion& deletion) {
  const auto group = groups.describe(deletion.group);
  if (!group) return ErrorCode::kGroupIdNotFound;
  const bool used = group->state != GroupState::kEmpty && group->state != GroupState::kDead;
  if (used && group->protocol_type != "consumer") return ErrorCode::kNonEmptyGroup;
  const auto subscribed = groups.subscribed_topics(deletion.group);
  for (DeleteTopic& t : deletion.topics) {
    const TopicAccess topic = access_topic(context, right::kReadTopic, t.name);
    const bool read = used && (!subscribed || subscribed->contains(t.name));
    for (auto& [partition, error] : t.partitions) {
      if (!topic.partition(partition)) {
        error = topic.missing;
      } else if (read) {
        error = ErrorCode::kGroupSubscribedToTopic;
      }
    }
  }
  return ErrorCode::kNone;
}

void remove(const Context& context, Deletion deletion) {
  std::vector<OffsetChange> changes;
  for (const DeleteTopic& t : deletion.topics)
    for (const auto& [partition, error] : t.partitions)
      if (error == ErrorCode::kNone)
        changes.push_back({{t.name, PartitionId(partition)}, std::nullopt, {}, Epoch(-1)});
  const bool raise = !changes.empty() && !context.broker.is_local(*context.connection) &&
                     context.broker.groups().must_raise(deletion.group);
  if (!changes.empty())
    if (const auto done = context.broker.offsets().change(deletion.group, changes, raise); !done) {
      context.broker.log(done.error().message());
      return refuse_deletion(context, ErrorCode::kCoordinatorNotAvailable);
    }
  kafka::OffsetDeleteResponse out;
  for (const DeleteTopic& t : deletion.topics) {
    kafka::OffsetDeleteResponse::Topic row;
    row.name = t.name;
    for (const auto& [partition, error] : t.partitions)
      row.partitions.push_back({partition, error});
    out.topics.push_back(std::move(row));
  }
  context.reply(out);
}

}  // namespace

void handle(const Context& context, const kafka::OffsetDeleteRequest& request) {
  Deletion deletion;
  deletion.group = request.group_id;
  for (const auto& t : request.topics) {
    DeleteTopic row{std::string(t.name), {}};
    for (const auto& p : t.partitions)
      row.partitions.emplace_back(p.partition_index, ErrorCode::kNone);
    deletion.topics.push_back(std::move(row));
  }
  context.broker.groups().run(
      [context, deletion = std::move(deletion)](Groups& groups, GroupTime, GroupActions&) mutable {
        if (deletion.group.empty()) return refuse_deletion(context, ErrorCode::kInvalidGroupId);
        const ErrorCode no = judge(context, groups, deletion);
        if (no != ErrorCode::kNone) return refuse_deletion(context, no);
        context.broker.groups().write(
            [context, deletion = std::move(deletion)] { remove(context, deletion); });
      });
}

void handle(const Context& context, const kafka::OffsetCommitRequest& request) {
  const auto commit = std::make_shared<Commit>();
  commit->group = request.group_id;
  commit->by_stranger =
      request.generation_id_or_member_epoch < 0 && !context.broker.is_local(*context.connection);
  const bool by_id = context.header.api_version >= 10;
  const auto metadata_max =
      static_cast<std::size_t>(context.broker.settings().number("offset.metadata.max.bytes"));
  const TimestampMs received = context.broker.store().env().clock.now();
  const TimestampMs expire_time =
      request.retention_time_ms < 0
          ? kNoTimestamp
          : received + std::min(request.retention_time_ms, INT64_MAX - received.value());
  std::vector<std::shared_ptr<Partition>> partitions;
  for (const auto& t : request.topics) {
    CommitTopic rows;
    rows.id = t.topic_id;
    rows.name = t.name;
    const auto [topic, missing] = by_id ? access_topic(context, right::kReadTopic, t.topic_id)
                                        : access_topic(context, right::kReadTopic, t.name);
    if (topic) rows.found_id = topic->info.id;
    for (const auto& p : t.partitions) {
      CommitRow row;
      row.index = p.partition_index;
      row.partition = topic ? topic->partition(p.partition_index) : nullptr;
      row.change.at = {topic ? topic->info.name : std::string(t.name),
                       PartitionId(p.partition_index)};
      row.change.offset = Offset(p.committed_offset);
      row.change.metadata = p.committed_metadata.value_or("");
      row.change.leader_epoch = Epoch(p.committed_leader_epoch);
      row.change.expire_time = expire_time;
      if (!row.partition) {
        row.error = missing;
      } else if (row.change.metadata.size() > metadata_max &&
                 !context.broker.is_local(*context.connection)) {
        row.error = ErrorCode::kOffsetMetadataTooLarge;
      } else {
        partitions.push_back(row.partition);
      }
      rows.rows.push_back(std::move(row));
    }
    commit->topics.push_back(std::move(rows));
  }
  GroupCaller caller{std::string(request.group_id), std::string(request.member_id),
                     request.group_instance_id
                         ? std::optional<std::string>(*request.group_instance_id)
                         : std::nullopt,
                     request.generation_id_or_member_epoch};
  when_open(
      context, Use::kRead, std::move(partitions), [context, commit, caller = std::move(caller)] {
        context.broker.groups().run(
            [context, commit, caller](Groups& groups, GroupTime now, GroupActions&) {
              const ErrorCode no = context.broker.groups().removed_members().check(
                  context, caller, groups.admit_commit(caller, context.header.api_version, now));
              if (no == ErrorCode::kNone) return sync_then_write(context, commit);
              commit->fail_all(no);
              answer(context, *commit);
            });
      });
}

void handle(const Context& context, const kafka::OffsetFetchRequest& request) {
  std::vector<WantedGroup> groups;
  const auto topic_name = [&](const Uuid& id, std::string_view name) {
    if (context.header.api_version < 10) return std::string(name);
    const TopicPtr topic = context.broker.topics().find(id);
    return topic ? topic->info.name : std::string();
  };
  if (context.header.api_version < 8) {
    WantedGroup g{std::string(request.group_id), std::nullopt};
    if (request.topics) {
      g.topics.emplace();
      for (const auto& t : *request.topics)
        g.topics->push_back({Uuid(), std::string(t.name), t.partition_indexes});
    }
    groups.push_back(std::move(g));
  }
  for (const auto& asked : request.groups) {
    WantedGroup g{std::string(asked.group_id), std::nullopt};
    if (asked.member_id || asked.member_epoch >= 0)
      g.member = {g.name, std::string(asked.member_id.value_or("")), {}, asked.member_epoch};
    if (asked.topics) {
      g.topics.emplace();
      for (const auto& t : *asked.topics)
        g.topics->push_back({t.topic_id, topic_name(t.topic_id, t.name), t.partition_indexes});
    }
    groups.push_back(std::move(g));
  }
  context.broker.groups().run(
      [context, groups = std::move(groups), stable = request.require_stable](
          Groups& all, GroupTime, GroupActions&) mutable {
        for (WantedGroup& g : groups) {
          if (g.member) g.member_error = all.admit_fetch(*g.member);
          if (g.member_error != ErrorCode::kNone) g.topics.emplace();
        }
        context.broker.groups().write([context, wanted = std::move(groups), stable]() mutable {
          answer(context, std::move(wanted), stable);
        });
      });
}

}  // namespace spool::broker
