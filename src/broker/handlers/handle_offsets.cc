// Where offsets are: ListOffsets, OffsetForLeaderEpoch.

#include <algorithm>

#include "broker/handlers/handlers.h"
#include "broker/security/access.h"
#include "broker/tier/tier_service.h"
#include "log/epochs.h"
#include "log/lookup.h"
#include "protocol/extensions.h"
#include "replication/controller/lineage.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

struct Question {
  std::int32_t index = 0;
  std::int64_t timestamp = 0;
  std::int32_t current_epoch = -1;
  std::int32_t epoch = -1;
  std::shared_ptr<Partition> partition;
  ErrorCode missing = ErrorCode::kNone;  ///< the error if `partition` is null
};
struct TopicQuestions {
  std::string name;
  std::vector<Question> questions;
};

ErrorCode check_epoch(std::int32_t asked, const Bounds& bounds) {
  if (asked < 0 || asked == bounds.epoch.value()) return ErrorCode::kNone;
  return asked < bounds.epoch.value() ? ErrorCode::kFencedLeaderEpoch
                                      : ErrorCode::kUnknownLeaderEpoch;
}

Result<std::vector<EpochStart>> epochs_of(const LogEnv& env, Partition& partition) {
  TRY_ASSIGN(auto epochs, read_epochs(env.fs, partition.place().dir));
  // One that was never written to has no file that says it.
  const Bounds bounds = partition.bounds();
  if (epochs.empty()) epochs.push_back({bounds.epoch, bounds.local_start});
  const RemoteLogPtr remote = partition.remote();
  return remote ? remote->with_epochs(epochs, bounds.local_start) : epochs;
}

/// The epoch of the record at `offset`, or that comes there.
Result<std::int32_t> epoch_at(const LogEnv& env, Partition& partition, Offset offset) {
  TRY_ASSIGN(const auto epochs, epochs_of(env, partition));
  std::int32_t out = -1;
  for (const EpochStart& e : epochs)
    if (e.start <= offset) out = e.epoch.value();
  return out;
}

/// The cleaner takes nothing from the active segment. An earlier leader had other segments.
Offset first_uncleanable(const LogEnv& env, Partition& partition, const Bounds& bounds) {
  const auto epochs = epochs_of(env, partition);
  if (!epochs || epochs->back().epoch != bounds.epoch) return bounds.end;
  return std::max(bounds.segment, epochs->back().start);
}

/// The newest record's time and the first offset that has it; -1 of an empty partition.
Result<RecordTime> newest_record(const LogEnv& env, const PartitionPlace& place,
                                 const PartitionView& view) {
  NewestRecords newest(1);
  TRY(find_newest(env, place, view, view.log_end, false, newest));
  const auto found = newest.take();
  if (found.empty()) return RecordTime{TimestampMs(-1), place.partition, Offset(-1)};
  RecordTime out = found.front();
  TRY_ASSIGN(out.offset, offset_for_time(env, place, view, out.timestamp));
  return out;
}

Result<void> find_time(const Context& context, const Question& q, Offset end,
                       kafka::ListOffsetsResponse::Partition& out) {
  const RemoteLogPtr remote = q.partition->remote();
  const LogEnv& env = remote ? context.broker.tier().env() : context.broker.store().env();
  const PartitionPlace& place = q.partition->place();
  TRY_ASSIGN(const PartitionView view, view_partition(env, place, remote));
  if (q.timestamp == kafka::kMaxTimestamp) {
    TRY_ASSIGN(const RecordTime newest, newest_record(env, place, view));
    if (newest.offset >= end) return {};  // clients do not see it yet
    out.timestamp = newest.timestamp.value();
    out.offset = newest.offset.value();
  } else {
    TRY_ASSIGN(const Offset found, offset_for_time(env, place, view, TimestampMs(q.timestamp)));
    if (found >= end) return {};  // nothing is that late: -1
    out.offset = found.value();
    // The client is told of the record's own time.
    out.timestamp = q.timestamp;
    Cursor cursor(env, place, found);
    TRY_ASSIGN(const Cursor::Step step, cursor.next());
    if (step == Cursor::Step::kBatch) {
      Decompressor decompressor;
      Buffer scratch;
      TRY_ASSIGN(auto records,
                 open_records(cursor.batch(), decompressor, kDecompressedBytesMax, scratch));
      const bool append_time = cursor.batch().header.append_time();
      while (const RecordView* r = records.next()) {
        if (r->offset < found) continue;
        out.timestamp =
            append_time ? cursor.batch().header.max_timestamp.value() : r->timestamp.value();
        break;
      }
    }
  }
  if (out.offset >= 0) {
    TRY_ASSIGN(out.leader_epoch, epoch_at(env, *q.partition, Offset(out.offset)));
  }
  return {};
}

/// Whether this node may say where the partition ends.
ErrorCode check_leader(const Question& q, const Bounds& bounds) {
  const Partition::Standing standing = q.partition->standing();
  if (standing == Partition::Standing::kElsewhere) return ErrorCode::kNotLeaderOrFollower;
  const ErrorCode error = check_epoch(q.current_epoch, bounds);
  // Else the end could be before one that a client was told by the leader before.
  return error == ErrorCode::kNone && standing == Partition::Standing::kSettling
             ? ErrorCode::kOffsetNotAvailable
             : error;
}

kafka::ListOffsetsResponse::Partition list_one(const Context& context, const Question& q,
                                               bool committed) {
  kafka::ListOffsetsResponse::Partition out;
  out.partition_index = q.index;
  if (!q.partition || !q.partition->is_open()) {
    out.error_code = q.partition ? ErrorCode::kKafkaStorageError : q.missing;
    return out;
  }
  const Bounds bounds = q.partition->bounds();
  out.error_code = check_leader(q, bounds);
  // What is below the end that a new leader knows is there whatever the end is.
  const bool settles = out.error_code == ErrorCode::kOffsetNotAvailable;
  if (settles && q.timestamp != kafka::kLatestTimestamp) out.error_code = ErrorCode::kNone;
  if (out.error_code != ErrorCode::kNone) return out;
  const auto at = [&](Offset offset) {
    out.offset = offset.value();
    out.leader_epoch = epoch_at(context.broker.store().env(), *q.partition, offset).value_or(-1);
    return out;
  };
  const RemoteLogPtr remote = q.partition->remote();
  const bool offloaded = remote && !remote->segments.empty();
  switch (q.timestamp) {
    case kafka::kLatestTimestamp:
      out.offset = (committed ? bounds.stable : bounds.end).value();
      out.leader_epoch = bounds.epoch.value();
      return out;
    case kafka::kEarliestTimestamp:
      return at(bounds.start);
    case kafka::kEarliestLocalTimestamp:
      return at(std::max(bounds.start, bounds.local_start));
    case kafka::kLatestTieredTimestamp:
      return offloaded ? at(remote->end() - 1) : out;
    case kafka::kEarliestPendingUpload:
      if (!q.partition->place().config.tier.enabled) return out;
      return at(offloaded ? std::max(remote->end(), bounds.start) : bounds.start);
    case kafka::kUncleanableTimestamp:
      out.timestamp = kafka::kUncleanableReply;
      return at(first_uncleanable(context.broker.store().env(), *q.partition, bounds));
    default:
      break;
  }
  if (q.timestamp < kafka::kMaxTimestamp) {
    out.error_code = ErrorCode::kUnsupportedVersion;
    return out;
  }
  if (const auto found = find_time(context, q, committed ? bounds.stable : bounds.end, out);
      !found) {
    const bool store_failed = remote && found.error().code != Errc::kCorrupt;
    out.error_code =
        store_failed ? ErrorCode::kKafkaStorageError : kafka::error_code_of(found.error());
    context.broker.log(found.error().message());
  } else if (settles && out.offset < 0) {
    out.error_code = ErrorCode::kOffsetNotAvailable;
  }
  return out;
}

kafka::OffsetForLeaderEpochResponse::Partition end_of_epoch(const Context& context,
                                                            const Question& q) {
  kafka::OffsetForLeaderEpochResponse::Partition out;
  out.partition = q.index;
  if (!q.partition || !q.partition->is_open()) {
    out.error_code = q.partition ? ErrorCode::kKafkaStorageError : q.missing;
    return out;
  }
  const Bounds bounds = q.partition->bounds();
  out.error_code = check_leader(q, bounds);
  // All of its log is known to a leader that has just begun, if not what clients have seen of it.
  if (out.error_code == ErrorCode::kOffsetNotAvailable) out.error_code = ErrorCode::kNone;
  if (out.error_code != ErrorCode::kNone || q.epoch > bounds.epoch.value()) return out;
  const auto epochs = epochs_of(context.broker.store().env(), *q.partition);
  if (!epochs) {
    out.error_code = ErrorCode::kKafkaStorageError;
    return out;
  }
  // A leader that has just begun does not know yet up to where clients have seen, and its own epoch
  // has no record: whoever was told of an end before his own position would begin anew.
  if (const auto found = cluster::end_of_epoch(*epochs, q.partition->log_end(), Epoch(q.epoch))) {
    out.leader_epoch = found->epoch.value();
    out.end_offset = found->end.value();
  } else if (q.epoch >= 0) {
    // As in Kafka, an epoch before all known ones ends where the first of them starts.
    out.leader_epoch = q.epoch;
    out.end_offset = epochs->front().start.value();
  }
  return out;
}

/// What is asked about by a time, or by its end.
std::vector<std::shared_ptr<Partition>> ends_of(const std::vector<TopicQuestions>& topics) {
  std::vector<std::shared_ptr<Partition>> out;
  for (const TopicQuestions& t : topics)
    for (const Question& q : t.questions)
      if (q.epoch < 0 && q.timestamp != kafka::kEarliestTimestamp) out.push_back(q.partition);
  return out;
}

bool may_read_store(const std::vector<TopicQuestions>& topics) {
  for (const TopicQuestions& t : topics)
    for (const Question& q : t.questions)
      if (q.partition && q.epoch < 0 && (q.timestamp >= 0 || q.timestamp == kafka::kMaxTimestamp) &&
          q.partition->remote())
        return true;
  return false;
}

/// Opens what is asked about, then answers from a worker: times are looked for on the disk.
template <class Answer>
void ask(const Context& context, std::vector<TopicQuestions> topics, Answer answer) {
  std::vector<std::shared_ptr<Partition>> partitions;
  for (const TopicQuestions& t : topics)
    for (const Question& q : t.questions)
      partitions.push_back(q.partition);
  when_open(context, Use::kRead, std::move(partitions),
            [context, topics = std::move(topics), answer] {
              when_shown(context, ends_of(topics), [context, topics, answer] {
                const auto job = [context, topics, answer] { answer(context, topics); };
                if (may_read_store(topics)) return context.broker.tier().fetches().run(job);
                context.broker.workers().run(job);
              });
            });
}

}  // namespace

void handle(const Context& context, const kafka::ListOffsetsRequest& request) {
  std::vector<TopicQuestions> topics;
  for (const auto& t : request.topics) {
    TopicQuestions rows{std::string(t.name), {}};
    const TopicAccess topic = access_topic(context, right::kDescribeTopic, t.name);
    for (const auto& p : t.partitions)
      rows.questions.push_back({p.partition_index, p.timestamp, p.current_leader_epoch, -1,
                                topic.partition(p.partition_index), topic.missing});
    topics.push_back(std::move(rows));
  }
  const bool committed = request.isolation_level == 1;
  ask(context, std::move(topics),
      [committed](const Context& c, const std::vector<TopicQuestions>& asked) {
        kafka::ListOffsetsResponse out;
        for (const TopicQuestions& t : asked) {
          kafka::ListOffsetsResponse::Topic topic;
          topic.name = t.name;
          for (const Question& q : t.questions)
            topic.partitions.push_back(list_one(c, q, committed));
          out.topics.push_back(std::move(topic));
        }
        c.reply(out);
      });
}

void handle(const Context& context, const kafka::OffsetForLeaderEpochRequest& request) {
  const bool all = has_right(context, right::kClusterAction);
  std::vector<TopicQuestions> topics;
  for (const auto& t : request.topics) {
    TopicQuestions rows{std::string(t.topic), {}};
    const TopicAccess topic = all ? TopicAccess{context.broker.topics().find(t.topic)}
                                  : access_topic(context, right::kDescribeTopic, t.topic);
    for (const auto& p : t.partitions)
      rows.questions.push_back({p.partition, 0, p.current_leader_epoch, p.leader_epoch,
                                topic.partition(p.partition), topic.missing});
    topics.push_back(std::move(rows));
  }
  ask(context, std::move(topics), [](const Context& c, const std::vector<TopicQuestions>& asked) {
    kafka::OffsetForLeaderEpochResponse out;
    for (const TopicQuestions& t : asked) {
      kafka::OffsetForLeaderEpochResponse::Topic topic;
      topic.topic = t.name;
      for (const Question& q : t.questions)
        topic.partitions.push_back(end_of_epoch(c, q));
      out.topics.push_back(std::move(topic));
    }
    c.reply(out);
  });
}

}  // namespace spool::broker
