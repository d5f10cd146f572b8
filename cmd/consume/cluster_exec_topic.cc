#include "consume/cluster_exec_topic.h"

#include <poll.h>
#include <random>

#include <fmt/format.h>

#include "backend/signals.h"
#include "consume/exec_output.h"
#include "produce/produce_topic.h"

namespace spool {

namespace {

/// After a signal what was done is still committed, if it takes no longer than that.
constexpr std::int64_t kExecStoredMs = 5000;
/// Others wait so long for the offsets of a process that died in its transaction.
constexpr std::string_view kExecTransactionMs = "15000";

bool exec_gives_up() {
  return ms_since_signal() >= kExecStoredMs;
}

}  // namespace

Result<std::unique_ptr<ClusterExecTopic>> ClusterExecTopic::open(const ClusterCommon& cluster,
                                                                 const ConsumeOptions& options) {
  const std::string& name = *options.group.to;
  TRY_ASSIGN(const auto asking,
             remote::Client::open(remote::Client::Role::kConsumer, cluster.client()));
  TRY_ASSIGN(const TopicLimits limits, find_or_create(*asking, name, ProduceOptions()));
  FramingOptions framing =
      framing_of_outputs(options, static_cast<std::int64_t>(limits.message_bytes_max));
  TRY(Framer::make(framing));
  std::unique_ptr<ClusterExecTopic> out(new ClusterExecTopic(name, limits, std::move(framing)));

  remote::Producer::Options o;
  o.client = cluster.client();
  o.client.give_up = exec_gives_up;
  o.client.presets.emplace_back("transaction.timeout.ms", kExecTransactionMs);
  o.message_bytes_max = limits.message_bytes_max;
  o.transactional_id = out->transaction_.id();
  TRY_ASSIGN(out->producer_, remote::Producer::open(std::move(o)));
  const auto wait = [](int ms) {
    pollfd signal{signal_fd(), POLLIN, 0};
    (void)::poll(&signal, 1, ms);
    return pending_signal() == 0;
  };
  TRY_ASSIGN(const std::int32_t partitions,
             partition_count(out->producer_->client(), name, limits.made, wait));
  TRY_ASSIGN(out->topic_, out->producer_->add_topic(name, partitions));
  out->partitioner_.emplace(PartitionerKind::kMurmur2, partitions, std::random_device()());
  return out;
}

Result<void> ClusterExecTopic::hold(int output) {
  return each_printed(output, framing_, [this](const ParsedRecord& record, Framer& framer) {
    return add(record, framer);
  });
}

Result<void> ClusterExecTopic::add(const ParsedRecord& record, Framer& framer) {
  if (!record.key && limits_.needs_key)
    return framer.bad(Errc::kInvalid,
                      fmt::format("no key in it, and topic '{}' is compacted", name_));
  PartitionId partition;
  if (record.partition) {
    partition = *record.partition;
    if (partition < PartitionId(0) || partition >= PartitionId(topic_->partitions))
      return framer.bad(Errc::kInvalid, lacks_partition(name_, partition, topic_->partitions));
  } else {
    partition = partitioner_->choose(record.key);
  }
  TRY(transaction_.hold(*topic_, partition, record.timestamp.value_or(kNoTimestamp), record.key,
                        record.value, record.headers));
  if (transaction_.take_batch_done()) partitioner_->batch_done();
  return {};
}

Result<void> ClusterExecTopic::commit(remote::GroupReader& reader,
                                      const std::map<TopicPartition, Offset>& offsets) {
  return transaction_.commit(*producer_, exec_gives_up, [&](remote::Transactions& transactions) {
    return transactions.add_offsets(reader, offsets);
  });
}

}  // namespace spool
