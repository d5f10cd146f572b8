#include "cluster.h"

#include "protocol/frame.h"
#include "wire/support/dump.h"

namespace spool::sim {

using namespace kafka;

namespace {

template <class... Request>
struct Served {
  static void each(auto call) { (call(Request{}), ...); }
};
using Requests = Served<ApiVersionsRequest, MetadataRequest, DescribeConfigsRequest,
                        FindCoordinatorRequest, InitProducerIdRequest, AddPartitionsToTxnRequest,
                        EndTxnRequest, DescribeTransactionsRequest, ProduceRequest,
                        ListOffsetsRequest, OffsetForLeaderEpochRequest, FetchRequest,
                        DescribeProducersRequest, DescribeGroupsRequest, AddOffsetsToTxnRequest,
                        TxnOffsetCommitRequest, OffsetCommitRequest, OffsetFetchRequest>;

Bytes records_of(const FetchResponse::Partition& row) {
  return std::get<Bytes>(row.records);
}

std::vector<DescribeProducersResponse::Producer> producers_of(const ClusterTopic::Partition& p) {
  std::map<std::int64_t, std::int16_t> epochs;
  for (const std::string& batch : p.batches)
    if (const BatchHeader h = view_of(batch).header; h.producer_id >= 0)
      epochs[h.producer_id] = h.producer_epoch;
  std::vector<DescribeProducersResponse::Producer> out;
  for (const auto& [id, epoch] : epochs)
    out.push_back({.producer_id = id,
                   .producer_epoch = epoch,
                   .current_txn_start_offset = p.open.contains(id) ? p.open.at(id).value() : -1});
  return out;
}

}  // namespace

Cluster::Cluster(World& world, const Plan& plan)
    : brokers(world.pick(2, 3)),
      target(world, kTargetTopic, plan.target_partitions, brokers),
      coordinator(world, target, brokers),
      world_(world),
      plan_(plan),
      verifies_(world.chance(70) || plan.forbids_hanging()),
      newest_fetch_(plan.source_cluster ? world.pick<std::int16_t>(11, 13) : std::int16_t{12}) {
  if (plan.source_cluster) source.emplace(world, kSourceTopic, plan.streams, brokers);
  if (plan.is_cluster_stage()) coordinator.group = &group.emplace(world, *source, brokers);
}

std::vector<ClusterTopic*> Cluster::topics() {
  if (source) return {&target, &*source};
  return {&target};
}

bool Cluster::is_recovering() {
  for (int partition = 0; partition < target.size(); ++partition)
    if (target.at(partition).restarting) return true;
  return (group && group->log.at(0).restarting) || coordinator.needs_repair();
}

ClusterTopic& Cluster::find(std::string_view name, const Uuid& id) {
  for (ClusterTopic* const topic : topics())
    if (name.empty() ? topic->id == id : topic->name == name) return *topic;
  throw Broken{fmt::format("a request for the unknown topic '{}'", name)};
}

std::vector<int> Cluster::target_partitions_in(const std::string& request) {
  const Request parsed = must(read_request(as_bytes(request)));
  const std::int16_t version = parsed.header.api_version;
  std::vector<int> out;
  if (parsed.header.api_key == ApiKey::kProduce) {
    const auto produce = must(wire::read<ProduceRequest>(parsed.body, version));
    for (const auto& data : produce.topic_data.at(0).partition_data)
      out.push_back(data.index);
  } else if (parsed.header.api_key == ApiKey::kListOffsets) {
    const auto list = must(wire::read<ListOffsetsRequest>(parsed.body, version));
    for (const auto& topic : list.topics)
      for (const auto& wanted : topic.partitions)
        if (topic.name == kTargetTopic) out.push_back(wanted.partition_index);
  }
  return out;
}

Cluster::Reply Cluster::answer(int node, const std::string& request) {
  const Request parsed = must(read_request(as_bytes(request)));
  const std::int16_t version = parsed.header.api_version;
  node_ = node;
  delay_ms_ = 0;
  fetched_.clear();
  wire::Output out;
  Requests::each([&]<class M>(const M& /*type*/) {
    if (M::kApi.key != parsed.api->key) return;
    const M message = must(wire::read<M>(parsed.body, version));
    const auto response = handle(message);
    must(write_response(parsed.header, response, out));
    if (!world_.tracing() || std::is_same_v<M, ApiVersionsRequest>) return;
    world_.trace("broker {}: {} {} -> {}", node, M::kApi.name, wire::dump(message, version),
                 wire::dump(response, version));
  });
  if (out.bytes.empty()) throw Broken{fmt::format("{} is not simulated", parsed.api->name)};
  return {std::string(out.bytes.text()), delay_ms_};
}

ApiVersionsResponse Cluster::handle(const ApiVersionsRequest& /*request*/) {
  // The last versions before KIP-890's second part.
  const std::map<ApiKey, std::int16_t> limits{
      {ApiKey::kProduce, 11},         {ApiKey::kEndTxn, 3},      {ApiKey::kAddOffsetsToTxn, 3},
      {ApiKey::kTxnOffsetCommit, 3},  {ApiKey::kOffsetFetch, 7}, {ApiKey::kAddPartitionsToTxn, 3},
      {ApiKey::kFetch, newest_fetch_}};
  ApiVersionsResponse out;
  for (const wire::Api& api : kApis) {
    const auto limit = limits.find(static_cast<ApiKey>(api.key));
    out.api_keys.push_back(
        {api.key, api.versions.first, limit == limits.end() ? api.versions.last : limit->second});
  }
  return out;
}

MetadataResponse Cluster::handle(const MetadataRequest& request) {
  MetadataResponse out;
  out.cluster_id = "simulated";
  out.controller_id = 0;
  for (int node = 0; node < brokers; ++node)
    if (node != fenced) out.brokers.push_back({node, kBrokerHost, node + 1, std::nullopt});
  std::vector<ClusterTopic*> wanted;
  if (!request.topics) wanted = topics();
  if (request.topics)
    for (const auto& named : *request.topics)
      wanted.push_back(&find(named.name.value_or(""), named.topic_id));
  for (ClusterTopic* const topic : wanted) {
    auto& told = out.topics.emplace_back();
    told.name = topic->name;
    told.topic_id = topic->id;
    for (int i = 0; i < topic->size(); ++i) {
      const auto& p = topic->at(i);
      const ErrorCode error = p.leader < 0 ? ErrorCode::kLeaderNotAvailable : ErrorCode::kNone;
      told.partitions.push_back({error, i, p.leader, p.epoch, {0, 1}, {0, 1}, {}});
    }
  }
  return out;
}

DescribeConfigsResponse Cluster::handle(const DescribeConfigsRequest& request) {
  DescribeConfigsResponse out;
  for (const auto& resource : request.resources) {
    auto& result = out.results.emplace_back();
    result.resource_type = resource.resource_type;
    result.resource_name = resource.resource_name;
    const bool is_target = &find(resource.resource_name) == &target;
    if (is_target && plan_.faults.contains(Fault::kWriteOnly)) {
      result.error_code = ErrorCode::kTopicAuthorizationFailed;
      continue;
    }
    auto& config = result.configs.emplace_back();
    config.name = "cleanup.policy";
    const Fault compaction = is_target ? Fault::kCompactTarget : Fault::kCompactSource;
    config.value = plan_.faults.contains(compaction) ? "compact,delete" : "delete";
    config.config_source = 1;  // set for the topic
  }
  return out;
}

FindCoordinatorResponse Cluster::handle(const FindCoordinatorRequest& request) {
  FindCoordinatorResponse out;
  const bool of_group = request.key_type == kGroupKey;
  out.node_id = of_group ? group.value().node() : coordinator.node();
  if (out.node_id < 0) out.error_code = ErrorCode::kCoordinatorNotAvailable;
  out.host = kBrokerHost;
  out.port = out.node_id + 1;
  for (const std::string_view key : request.coordinator_keys) {
    if (!of_group) coordinator.look_up(key);
    out.coordinators.push_back({key, out.node_id, out.host, out.port, out.error_code});
  }
  return out;
}

InitProducerIdResponse Cluster::handle(const InitProducerIdRequest& request) {
  if (!request.transactional_id) throw Broken{"a producer without a transactional id"};
  ++inits;
  broker::TxnInit init{0, std::string(*request.transactional_id), request.transaction_timeout_ms,
                       std::nullopt};
  if (request.producer_id >= 0) init.known = {request.producer_id, request.producer_epoch};
  const auto reply = coordinator.take(node_, init);
  return {0, reply.error, reply.producer.id, reply.producer.epoch};
}

AddPartitionsToTxnResponse Cluster::handle(const AddPartitionsToTxnRequest& request) {
  broker::TxnAdd add{0,
                     std::string(request.v3_and_below_transactional_id),
                     {request.v3_and_below_producer_id, request.v3_and_below_producer_epoch},
                     {}};
  const auto& partitions = request.v3_and_below_topics.at(0).partitions;
  for (const std::int32_t partition : partitions)
    add.partitions.push_back({kTargetTopic, PartitionId(partition)});
  const ErrorCode error = coordinator.take(node_, add).error;
  AddPartitionsToTxnResponse out;
  auto& told = out.results_by_topic_v3_and_below.emplace_back();
  told.name = kTargetTopic;
  for (const std::int32_t partition : partitions)
    told.results_by_partition.push_back({partition, error});
  return out;
}

EndTxnResponse Cluster::handle(const EndTxnRequest& request) {
  const broker::TxnEnd end{0,
                           std::string(request.transactional_id),
                           {request.producer_id, request.producer_epoch},
                           request.committed};
  return {0, coordinator.take(node_, end).error};
}

DescribeTransactionsResponse Cluster::handle(const DescribeTransactionsRequest& request) {
  DescribeTransactionsResponse out;
  auto& told = out.transaction_states.emplace_back();
  told.transactional_id = request.transactional_ids.at(0);
  told.error_code = coordinator.availability(node_);
  if (told.error_code != ErrorCode::kNone) return out;
  const TxnRecord* const record = coordinator.find(told.transactional_id);
  if (record == nullptr) {
    told.error_code = ErrorCode::kTransactionalIdNotFound;
    return out;
  }
  told.transaction_state = txn_state_name(record->state);
  told.transaction_timeout_ms = record->timeout_ms;
  told.transaction_start_time_ms = record->started.value_or(TxnTime(-1)).count();
  told.producer_id = record->producer.id;
  told.producer_epoch = record->producer.epoch;
  return out;
}

ErrorCode Cluster::leadership(const ClusterTopic::Partition& p, std::int32_t known_epoch) const {
  if (known_epoch >= 0 && known_epoch < p.epoch) return ErrorCode::kFencedLeaderEpoch;
  return p.leader == node_ ? ErrorCode::kNone : ErrorCode::kNotLeaderOrFollower;
}

ErrorCode Cluster::store(std::string_view transactional_id, int partition, std::string batch,
                         std::int64_t& base_offset) {
  const auto& p = target.at(partition);
  if (const ErrorCode error = leadership(p); error != ErrorCode::kNone) return error;
  BatchHeader h;
  if (check_batch(as_bytes(batch), h) != BatchState::kWhole || h.size() != std::ssize(batch))
    throw Broken{"a Produce request does not hold one whole batch for a partition"};
  if (plan_.faults.contains(Fault::kRefuse)) {
    if (h.codec() == Codec::kGzip || h.codec() == Codec::kZstd)
      return ErrorCode::kUnsupportedCompressionType;
    if (h.count > 2 + 3 * partition) return ErrorCode::kMessageTooLarge;
  }
  if (bool too_long = false; plan_.refuses_results) {
    each_record(batch, [&](const RecordView& r) {
      too_long = too_long || r.value->find(kPadding) != std::string_view::npos;
    });
    if (too_long) return ErrorCode::kMessageTooLarge;
  }
  const auto judged = p.producers.judge(h);
  using enum Producers::Verdict;
  base_offset = (judged.verdict == kDuplicate ? judged.stored.base_offset : p.end).value();
  if (judged.verdict == kDuplicate) return ErrorCode::kNone;
  if (judged.verdict == kFenced) return ErrorCode::kInvalidProducerEpoch;
  if (verifies_ && !p.open.contains(h.producer_id)) {
    const ErrorCode error = coordinator.verify(transactional_id, {h.producer_id, h.producer_epoch},
                                               {kTargetTopic, PartitionId(partition)});
    if (error != ErrorCode::kNone) return error;
  }
  if (judged.verdict == kOutOfOrder) return ErrorCode::kOutOfOrderSequenceNumber;
  if (const auto lost = p.lost_epochs.find(h.producer_id);
      on_unfenced && !verifies_ && lost != p.lost_epochs.end() && h.producer_epoch < lost->second)
    on_unfenced(batch);
  target.append(partition, std::move(batch));
  return ErrorCode::kNone;
}

ProduceResponse Cluster::handle(const ProduceRequest& request) {
  ProduceResponse out;
  auto& told = out.responses.emplace_back();
  told.name = kTargetTopic;
  for (const auto& data : request.topic_data.at(0).partition_data) {
    auto& row = told.partition_responses.emplace_back();
    row.index = data.index;
    row.error_code = store(request.transactional_id.value_or(""), data.index,
                           std::string(as_text(std::get<Bytes>(data.records))), row.base_offset);
    row.log_start_offset = target.at(data.index).start.value();
    if (row.error_code != ErrorCode::kNone) row.base_offset = -1;
  }
  return out;
}

ListOffsetsResponse Cluster::handle(const ListOffsetsRequest& request) {
  ListOffsetsResponse out;
  for (const auto& topic : request.topics) {
    auto& told = out.topics.emplace_back();
    told.name = topic.name;
    for (const auto& wanted : topic.partitions) {
      const auto& p = find(topic.name).at(wanted.partition_index);
      auto& row = told.partitions.emplace_back();
      row.partition_index = wanted.partition_index;
      row.error_code = leadership(p, wanted.current_leader_epoch);
      if (row.error_code != ErrorCode::kNone) continue;
      const bool earliest = wanted.timestamp == kEarliestTimestamp;
      row.offset = (earliest ? p.start : request.isolation_level == 1 ? p.stable() : p.end).value();
      row.leader_epoch = earliest ? p.epoch_starts.begin()->first : p.epoch;
    }
  }
  return out;
}

OffsetForLeaderEpochResponse Cluster::handle(const OffsetForLeaderEpochRequest& request) {
  OffsetForLeaderEpochResponse out;
  for (const auto& topic : request.topics) {
    auto& told = out.topics.emplace_back();
    told.topic = topic.topic;
    for (const auto& wanted : topic.partitions) {
      const auto& p = find(topic.topic).at(wanted.partition);
      const auto [epoch, end] = p.end_of_epoch(wanted.leader_epoch);
      told.partitions.push_back(
          {leadership(p, wanted.current_leader_epoch), wanted.partition, epoch, end.value()});
    }
  }
  return out;
}

FetchResponse::Partition Cluster::read(ClusterTopic& topic, const FetchRequest::Partition& wanted,
                                       bool committed) {
  const auto& p = topic.at(wanted.partition);
  const Offset from(wanted.fetch_offset);
  FetchResponse::Partition out;
  out.partition_index = wanted.partition;
  out.records = Bytes();
  out.error_code = &topic == &target && plan_.faults.contains(Fault::kWriteOnly)
                       ? ErrorCode::kTopicAuthorizationFailed
                       : leadership(p, wanted.current_leader_epoch);
  if (out.error_code != ErrorCode::kNone) return out;
  bool in_range = from >= p.start;
  if (in_range && wanted.last_fetched_epoch >= 0) {
    const auto [epoch, end] = p.end_of_epoch(wanted.last_fetched_epoch);
    in_range = epoch >= 0;
    if (in_range && (epoch < wanted.last_fetched_epoch || end < from))
      out.diverging_epoch = {epoch, end.value()};
  }
  if (!in_range || (from > p.end && !out.diverging_epoch)) {
    out.error_code = ErrorCode::kOffsetOutOfRange;
    return out;
  }
  out.high_watermark = p.end.value();
  out.last_stable_offset = p.stable().value();
  out.log_start_offset = p.start.value();
  if (out.diverging_epoch) return out;
  std::string& records = fetched_.emplace_back();
  const auto bytes_max = static_cast<std::size_t>(world_.chance(70) ? 1 << 20 : 1);
  Offset upto = from;
  for (const std::string& batch : p.batches) {
    const BatchHeader h = view_of(batch).header;
    if (records.size() >= bytes_max || (committed && h.base_offset >= p.stable())) break;
    if (h.last_offset() < from) continue;
    records += p.visible(batch);
    upto = h.next_offset();
  }
  out.records = as_bytes(records);
  for (const auto& aborted : p.aborted)
    if (committed && aborted.marker >= from && aborted.first < upto &&
        !p.compacted.contains(aborted.marker))
      out.aborted_transactions->push_back({aborted.producer_id, aborted.first.value()});
  return out;
}

/// Takes the records out of a response, if an empty or a throttled reply is due.
void Cluster::withhold(FetchResponse& response) {
  if (throttled_replies > 0) {
    --throttled_replies;
    response.throttle_time_ms = world_.pick(1, world_.chance(80) ? 50 : 3000);
    world_.inject(Fault::kThrottle);
    // Kafka leaves out the partitions, which the protocol does not promise.
    if (world_.chance(50)) response.responses.clear();
  } else if (empty_replies > 0) {
    --empty_replies;
    ++withheld;
    world_.inject(Fault::kEmptyReply);
  } else {
    return;
  }
  for (auto& topic : response.responses)
    for (auto& row : topic.partitions) {
      row.records = Bytes();
      row.aborted_transactions->clear();
    }
}

FetchResponse Cluster::handle(const FetchRequest& request) {
  FetchResponse out;
  for (const auto& topic : request.topics) {
    ClusterTopic& found = find(topic.topic, topic.topic_id);
    auto& told = out.responses.emplace_back();
    told.topic = found.name;
    told.topic_id = found.id;
    for (const auto& wanted : topic.partitions)
      told.partitions.push_back(read(found, wanted, request.isolation_level == 1));
  }
  if (out.responses.size() != 1 || out.responses.front().topic != kSourceTopic) return out;
  if (std::ranges::any_of(out.responses.front().partitions,
                          [](const auto& row) { return !records_of(row).empty(); }))
    withhold(out);
  bool waits = out.throttle_time_ms == 0;
  for (const auto& topic : out.responses)
    for (const auto& row : topic.partitions) {
      if (row.error_code != ErrorCode::kNone || row.diverging_epoch) waits = false;
      Offset& served = source->at(row.partition_index).served;
      for (Bytes left = records_of(row); !left.empty(); waits = false) {
        const BatchHeader h = BatchHeader::decode(left.data());
        served = std::max(served, h.next_offset());
        left = left.subspan(static_cast<std::size_t>(h.size()));
      }
    }
  if (waits) delay_ms_ = request.max_wait_ms;
  return out;
}

DescribeProducersResponse Cluster::handle(const DescribeProducersRequest& request) {
  DescribeProducersResponse out;
  for (const auto& topic : request.topics) {
    auto& told = out.topics.emplace_back();
    told.name = topic.name;
    for (const std::int32_t partition : topic.partition_indexes) {
      const auto& p = find(topic.name).at(partition);
      auto& row = told.partitions.emplace_back();
      row.partition_index = partition;
      row.error_code = plan_.faults.contains(Fault::kWriteOnly)
                           ? ErrorCode::kTopicAuthorizationFailed
                           : leadership(p);
      if (row.error_code == ErrorCode::kNone) row.active_producers = producers_of(p);
    }
  }
  return out;
}

/// Names no members: a stage asks only to warn of another application.
DescribeGroupsResponse Cluster::handle(const DescribeGroupsRequest& request) {
  DescribeGroupsResponse out;
  auto& told = out.groups.emplace_back();
  told.group_id = request.groups.at(0);
  told.group_state = "Empty";
  return out;
}

AddOffsetsToTxnResponse Cluster::handle(const AddOffsetsToTxnRequest& request) {
  const broker::TxnAdd add{0,
                           std::string(request.transactional_id),
                           {request.producer_id, request.producer_epoch},
                           {{kGroupLogTopic, PartitionId(0)}}};
  return {0, coordinator.take(node_, add).error};
}

TxnOffsetCommitResponse Cluster::handle(const TxnOffsetCommitRequest& request) {
  Group::Commits offsets;
  for (const auto& p : request.topics.at(0).partitions)
    offsets[p.partition_index] = {Offset(p.committed_offset),
                                  std::string(p.committed_metadata.value_or(""))};
  ErrorCode error = ErrorCode::kNotCoordinator;
  if (group.value().node() == node_)
    error =
        coordinator.verify(request.transactional_id, {request.producer_id, request.producer_epoch},
                           {kGroupLogTopic, PartitionId(0)});
  if (error == ErrorCode::kNone)
    error = group->commit({request.generation_id, std::string(request.member_id)}, offsets,
                          request.producer_id);
  TxnOffsetCommitResponse out;
  auto& told = out.topics.emplace_back();
  told.name = kSourceTopic;
  for (const auto& [partition, offset] : offsets)
    told.partitions.push_back({partition, error});
  return out;
}

/// Only the repeat at the end of a run comes this way. Member has the other commits.
OffsetCommitResponse Cluster::handle(const OffsetCommitRequest& request) {
  Group::Commits offsets;
  for (const auto& p : request.topics.at(0).partitions)
    offsets[p.partition_index] = {Offset(p.committed_offset),
                                  std::string(p.committed_metadata.value_or(""))};
  ErrorCode error = ErrorCode::kNotCoordinator;
  if (group.value().node() == node_)
    error = group->commit({request.generation_id_or_member_epoch, std::string(request.member_id)},
                          offsets, std::nullopt);
  if (error == ErrorCode::kNone) world_.reach("offsets repeated for their retention");
  OffsetCommitResponse out;
  auto& told = out.topics.emplace_back();
  told.name = kSourceTopic;
  for (const auto& [partition, offset] : offsets)
    told.partitions.push_back({partition, error});
  return out;
}

OffsetFetchResponse Cluster::handle(const OffsetFetchRequest& request) {
  OffsetFetchResponse out;
  if (group.value().node() != node_) {
    out.error_code = ErrorCode::kNotCoordinator;
    return out;
  }
  OffsetFetchRequest::Topic all{kSourceTopic, {}};
  for (const auto& [partition, commit] : group->committed())
    all.partition_indexes.push_back(partition);
  for (const auto& topic : request.topics.value_or(std::vector{all})) {
    auto& told = out.topics.emplace_back();
    told.name = topic.name;
    for (const std::int32_t partition : topic.partition_indexes) {
      auto& row = told.partitions.emplace_back();
      row.partition_index = partition;
      row.committed_offset = -1;
      if (request.require_stable && !group->is_stable(partition)) {
        row.error_code = ErrorCode::kUnstableOffsetCommit;
      } else if (group->committed().contains(partition)) {
        row.committed_offset = group->committed().at(partition).offset.value();
        row.metadata = group->committed().at(partition).metadata;
      }
    }
  }
  return out;
}

}  // namespace spool::sim
