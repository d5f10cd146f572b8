#include "broker/txn/remote_txns.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <utility>

#include "broker/replication/cluster_node.h"
#include "broker/txn/txn_service.h"
#include "replication/controller/pack.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

constexpr std::int64_t kAskMs = 5000;
/// Markers wait for the disks of all in sync.
constexpr std::int64_t kMarkMs = 30'000;

struct Place {
  std::string topic;
  std::int32_t partition = 0;
  static void fields(auto& io, auto& m) { io(m.topic, m.partition); }
};

std::vector<Place> places(const std::vector<TopicPartition>& all) {
  std::vector<Place> out;
  for (const TopicPartition& p : all)
    out.push_back({p.topic, p.partition.value()});
  return out;
}
std::vector<TopicPartition> partitions(const std::vector<Place>& all) {
  std::vector<TopicPartition> out;
  for (const Place& p : all)
    out.push_back({p.topic, PartitionId(p.partition)});
  return out;
}

struct AddAsk {
  std::string id;
  std::int64_t producer_id = -1;
  std::int16_t producer_epoch = -1;
  std::vector<Place> at;
  bool only_verify = false;
  static void fields(auto& io, auto& m) {
    io(m.id, m.producer_id, m.producer_epoch, m.at, m.only_verify);
  }
};
struct AddTold {
  ErrorCode error = ErrorCode::kNone;
  std::vector<Place> missing;
  static void fields(auto& io, auto& m) { io(m.error, m.missing); }
};

struct MarkAsk {
  std::int64_t producer_id = -1;
  std::int16_t producer_epoch = -1;
  std::int32_t coordinator_epoch = 0;
  bool commit = false;
  std::vector<Place> at;
  static void fields(auto& io, auto& m) {
    io(m.producer_id, m.producer_epoch, m.coordinator_epoch, m.commit, m.at);
  }
};
struct MarkTold {
  bool ok = false;
  std::vector<ErrorCode> errors;
  static void fields(auto& io, auto& m) { io(m.ok, m.errors); }
};

struct Remote {
  std::optional<AddAsk> add;
  std::optional<MarkAsk> mark;
  static void fields(auto& io, auto& m) { io(m.add, m.mark); }
};

/// Who leads a partition; nullopt where there is none any more.
std::optional<NodeId> leader_of(const cluster::Image& image, const TopicPartition& at) {
  const auto topic = image.topic(at.topic);
  const auto* state = topic ? image.partition(topic->id, at.partition.value()) : nullptr;
  if (state == nullptr) return std::nullopt;
  return state->leader;
}

struct Marking {
  std::shared_ptr<MarkerRun> run;
  std::function<void()> written;
  std::function<void(bool ok)> on_disk;
  std::atomic<std::size_t> left{0};
  std::atomic<bool> failed{false};

  void done(bool ok) {
    if (!ok) failed = true;
    if (--left > 0) return;
    if (!failed) written();
    on_disk(!failed);
  }
};

}  // namespace

void ask_coordinator(Broker& broker, const TxnAdd& event,
                     std::function<void(const TxnReply& reply)> answer) {
  const auto leader =
      leader_of(*broker.cluster()->image(), {std::string(kTransactionTopic), PartitionId(0)});
  TxnReply none;
  none.error = ErrorCode::kCoordinatorNotAvailable;
  if (!leader || *leader == cluster::kNobody || *leader == broker.cluster()->me())
    return answer(none);
  Remote ask;
  ask.add = AddAsk{event.id, event.producer.id, event.producer.epoch, places(event.partitions),
                   event.only_verify};
  broker.cluster()->forward(
      *leader, cluster::pack(ask), kAskMs,
      [&broker, answer = std::move(answer), none](const Result<std::string>& got) {
        const auto told = got ? cluster::unpack<AddTold>(*got) : std::nullopt;
        TxnReply reply = none;
        if (told) {
          reply.error = told->error;
          reply.missing = partitions(told->missing);
        }
        broker.workers().run([answer, reply] { answer(reply); });
      });
}

void write_markers_everywhere(Broker& broker, const std::shared_ptr<MarkerRun>& run,
                              std::function<void()> written, std::function<void(bool ok)> on_disk) {
  run->errors.assign(run->at.size(), ErrorCode::kNone);
  const auto image = broker.cluster()->image();
  std::map<NodeId, std::vector<std::size_t>> by_leader;
  for (std::size_t i = 0; i < run->at.size(); ++i)
    if (const auto leader = leader_of(*image, run->at[i])) {
      by_leader[*leader].push_back(i);
    } else {
      run->errors[i] = ErrorCode::kUnknownTopicOrPartition;
    }
  const auto marking = std::make_shared<Marking>();
  marking->run = run;
  marking->written = std::move(written);
  marking->on_disk = std::move(on_disk);
  marking->left = by_leader.size() + 1;
  for (const auto& [leader, which] : by_leader) {
    const auto part = std::make_shared<MarkerRun>();
    part->marker = run->marker;
    for (const std::size_t i : which)
      part->at.push_back(run->at[i]);
    const auto finish = [marking, mine = which](const std::vector<ErrorCode>& errors, bool ok) {
      for (std::size_t i = 0; i < mine.size(); ++i)
        marking->run->errors[mine[i]] =
            i < errors.size() ? errors[i] : ErrorCode::kLeaderNotAvailable;
      marking->done(ok);
    };
    if (leader == cluster::kNobody) {
      finish({}, false);
    } else if (leader == broker.cluster()->me()) {
      write_markers_here(
          broker, part, [] {}, [part, finish](bool ok) { finish(part->errors, ok); });
    } else {
      Remote ask;
      ask.mark = MarkAsk{run->marker.producer_id, run->marker.producer_epoch,
                         run->marker.coordinator_epoch, run->marker.commit, places(part->at)};
      broker.cluster()->forward(
          leader, cluster::pack(ask), kMarkMs, [finish, &broker](const Result<std::string>& got) {
            const auto told = got ? cluster::unpack<MarkTold>(*got) : std::nullopt;
            broker.workers().run(
                [finish, t = told.value_or(MarkTold{})] { finish(t.errors, t.ok); });
          });
    }
  }
  marking->done(true);
}

void answer_remote(Broker& broker, const std::string& request, peer::Channel::Reply reply) {
  const auto ask = cluster::unpack<Remote>(request);
  if (!ask) return;
  if (ask->add) {
    TxnAdd event;
    event.id = ask->add->id;
    event.producer = {ask->add->producer_id, ask->add->producer_epoch};
    event.partitions = partitions(ask->add->at);
    event.only_verify = ask->add->only_verify;
    const ErrorCode here = broker.transactions().here();
    if (here != ErrorCode::kNone)
      return reply(cluster::pack(AddTold{ErrorCode::kCoordinatorNotAvailable, {}}));
    return broker.transactions().take(std::move(event), [reply](const TxnReply& r) {
      reply(cluster::pack(AddTold{r.error, places(r.missing)}));
    });
  }
  if (!ask->mark) return;
  const auto run = std::make_shared<MarkerRun>();
  run->marker.producer_id = ask->mark->producer_id;
  run->marker.producer_epoch = ask->mark->producer_epoch;
  run->marker.coordinator_epoch = ask->mark->coordinator_epoch;
  run->marker.commit = ask->mark->commit;
  run->at = partitions(ask->mark->at);
  write_markers_here(
      broker, run, [] {},
      [run, reply](bool ok) { reply(cluster::pack(MarkTold{ok, run->errors})); });
}

}  // namespace spool::broker
