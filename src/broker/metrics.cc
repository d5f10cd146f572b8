#include "broker/metrics.h"

#include <algorithm>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <fmt/format.h>

#include "broker/broker.h"
#include "broker/group/group_lag.h"
#include "broker/listeners.h"
#include "broker/replication/cluster_node.h"
#include "broker/replication/replica_status.h"
#include "broker/security/security_service.h"
#include "broker/tier/tier_service.h"
#include "log/deletion/tiered_retention.h"
#include "log/lookup.h"

namespace spool::broker {

namespace {

/// Spares a look at the end of the log.
Result<PartitionView> view_open(const LogEnv& env, const PartitionPlace& place,
                                Partition& partition) {
  PartitionView out;
  TRY_ASSIGN(out.files, list_partition(env.fs, place.dir));
  out.log_start = partition.bounds().start;
  out.log_end = partition.log_end();
  return out;
}

/// Of a server that is alone each partition has all the replicas that it can have.
struct Replicas {
  std::int64_t lacking = 0;
  std::int64_t offline = 0;
  std::int64_t single = 0;
  bool controller = true;
};
Replicas look_at_replicas(const Broker& broker) {
  Replicas out;
  const ClusterNode* const node = broker.cluster();
  if (node == nullptr) return out;
  // Without a quorum the metadata is outdated, and this node can serve no partition.
  const bool serving = node->serving();
  out.controller = serving && node->controller() == node->me();
  const auto image = node->image();
  for (const auto& [name, topic] : image->topics())
    for (const cluster::PartitionState& p : topic->partitions) {
      if (p.leader == cluster::kNobody || !serving) ++out.offline;
      if (p.leader == node->me() && (p.isr.size() < p.replicas.size() || !serving)) ++out.lacking;
    }
  out.single = count_single_replicas(*image);
  if (!serving) out.offline = std::max<std::int64_t>(out.offline, 1);
  return out;
}

}  // namespace

void RequestTimes::note(kafka::ApiKey key, std::int64_t us) {
  const auto at = static_cast<std::size_t>(key);
  if (at >= apis_.size()) return;
  const auto bucket = std::ranges::lower_bound(kBounds, us) - kBounds.begin();
  apis_[at].buckets[static_cast<std::size_t>(bucket)].fetch_add(1, std::memory_order_relaxed);
  apis_[at].sum_us.fetch_add(us, std::memory_order_relaxed);
}

const RequestTimes::Api* RequestTimes::find(kafka::ApiKey key) const {
  const auto at = static_cast<std::size_t>(key);
  return at < apis_.size() ? &apis_[at] : nullptr;
}

std::string MetricsReader::read() {
  read_partitions();
  MetricsText out;
  write_server(out);
  write_readiness(out);
  write_health(out);
  write_requests(out);
  write_topics(out);
  write_partitions(out);
  write_groups(out);
  return out.take();
}

std::string MetricsReader::read_without_disk() const {
  MetricsText out;
  write_readiness(out);
  write_requests(out);
  return out.take();
}

/// The log of a partition that has not looked at it does not change, so that its folder is read
/// once.
void MetricsReader::read_partitions() {
  const LogEnv& env = broker_.store().env();
  std::map<Where, Ends> now;
  for (const TopicPtr& topic : broker_.topics().all())
    for (const PartitionId p : topic->info.partitions) {
      const auto partition = topic->partition(p.value());
      const Where where{topic->info.name, p.value()};
      const auto before = partitions_.find(where);
      const bool open = partition->knows_log();
      if (!open && before != partitions_.end() && before->second.topic == topic->info.id) {
        now.insert(*before);
        continue;
      }
      const PartitionPlace place = partition->place();
      const auto view = open ? view_open(env, place, *partition) : view_partition(env, place);
      if (!view) continue;
      now.emplace(where, Ends{topic->info.id, view->log_start, view->log_end,
                              partition_bytes(env, place, *view)});
    }
  partitions_ = std::move(now);
}

void MetricsReader::write_topics(MetricsText& out) const {
  const auto topics = broker_.topics().all();
  const auto write = [&](std::string_view name, std::string_view help,
                         std::atomic<std::int64_t> Traffic::* counter) {
    out.family(name, "counter", help);
    for (const TopicPtr& t : topics) {
      std::int64_t sum = 0;
      for (const auto& p : t->partitions)
        if (p) sum += p->traffic().*counter;
      out.value({{"topic", t->info.name}}, sum);
    }
  };
  write("kafka_server_brokertopicmetrics_messagesin_total", "Records that were produced.",
        &Traffic::records_in);
  write("kafka_server_brokertopicmetrics_bytesin_total", "Bytes that were produced.",
        &Traffic::bytes_in);
  write("kafka_server_brokertopicmetrics_bytesout_total", "Bytes that were fetched.",
        &Traffic::bytes_out);
}

void MetricsReader::write_partitions(MetricsText& out) const {
  const auto write = [&](std::string_view name, std::string_view help, auto value) {
    out.family(name, "gauge", help);
    for (const auto& [where, ends] : partitions_)
      out.value({{"topic", where.first}, {"partition", std::to_string(where.second)}}, value(ends));
  };
  write("kafka_log_log_size", "Bytes of the partition on disk, without its indexes.",
        [](const Ends& e) { return e.bytes; });
  write("kafka_log_log_logstartoffset", "First offset of the partition.",
        [](const Ends& e) { return e.start.value(); });
  write("kafka_log_log_logendoffset", "Offset that the next record gets.",
        [](const Ends& e) { return e.end.value(); });
}

void MetricsReader::write_groups(MetricsText& out) const {
  const auto rows =
      read_group_lags(broker_, [this](const TopicPartition& at) -> std::optional<ReadableOffsets> {
        const auto ends = partitions_.find({at.topic, at.partition.value()});
        if (ends == partitions_.end()) return std::nullopt;
        return ReadableOffsets{ends->second.start, ends->second.end};
      });
  if (!rows && rows.error().code == Errc::kUnreachable) return;  // being repaired
  if (!rows) return broker_.log(rows.error().message());
  const auto write = [&](const GroupLag& row, std::int64_t value) {
    out.value({{"consumergroup", row.group},
               {"topic", row.at.topic},
               {"partition", std::to_string(row.at.partition.value())}},
              value);
  };
  out.family("kafka_consumergroup_current_offset", "gauge", "Offset that the group has committed.");
  for (const GroupLag& row : *rows)
    if (row.committed) write(row, row.committed->value());
  out.family("kafka_consumergroup_lag", "gauge", "Records that the group has not read yet.");
  for (const GroupLag& row : *rows)
    if (row.lag) write(row, *row.lag);
  out.family("spool_consumergroup_lost_offsets", "gauge",
             "Offsets that were deleted before the group read them.");
  for (const GroupLag& row : *rows)
    if (row.lag) write(row, row.lost);
}

void MetricsReader::write_requests(MetricsText& out) const {
  out.family("kafka_network_requestmetrics_totaltime_seconds", "histogram",
             "Time from a request to its reply, waiting for records or members included.");
  for (const wire::Api& api : kafka::kApis) {
    const auto* times = broker_.request_times().find(static_cast<kafka::ApiKey>(api.key));
    if (times == nullptr) continue;
    std::int64_t sum = 0;
    for (const auto& b : times->buckets)
      sum += b;
    if (sum == 0) continue;
    std::int64_t upto = 0;
    for (std::size_t i = 0; i < RequestTimes::kBounds.size(); ++i) {
      upto += times->buckets[i];
      const double bound = static_cast<double>(RequestTimes::kBounds[i]) / 1e6;
      out.value({{"request", api.name}, {"le", fmt::format("{}", bound)}}, upto, "_bucket");
    }
    upto += times->buckets.back();
    out.value({{"request", api.name}, {"le", "+Inf"}}, upto, "_bucket");
    out.value({{"request", api.name}}, static_cast<double>(times->sum_us) / 1e6, "_sum");
    out.value({{"request", api.name}}, upto, "_count");
  }
}

void MetricsReader::write_readiness(MetricsText& out) const {
  out.family("spool_ready", "gauge", "Whether this broker serves clients.");
  out.value({}, std::int64_t{broker_.ready()});
  out.family("spool_disk_stalled", "gauge", "Whether the disk has stopped answering.");
  out.value({}, std::int64_t{broker_.monitor().disk_stalled()});
  out.family("spool_disk_wait_seconds", "gauge", "Age of the oldest unfinished call to the disk.");
  out.value({}, static_cast<double>(broker_.monitor().disk_wait_ms()) / 1000);
}

void MetricsReader::write_health(MetricsText& out) const {
  const auto write = [&](std::string_view name, std::string_view help, std::int64_t number) {
    out.family(name, name.ends_with("_total") ? "counter" : "gauge", help);
    out.value({}, number);
  };
  const LogEnv& env = broker_.store().env();
  write("spool_rebuilt_files_total", "Damaged indexes, snapshots and checkpoints that were found.",
        *env.side_files_damaged);
  if (struct statvfs disk{}; ::statvfs(env.root.c_str(), &disk) == 0) {
    write("spool_disk_free_bytes", "Free space of the log directory's file system.",
          static_cast<std::int64_t>(disk.f_bavail * disk.f_frsize));
    write("spool_disk_size_bytes", "Size of the log directory's file system.",
          static_cast<std::int64_t>(disk.f_blocks * disk.f_frsize));
  }
  if (ClusterNode* const node = broker_.cluster()) {
    const Scrubber::Counts counts = node->scrubber().counts();
    write("spool_damaged_partitions", "Replicas with damage that is not repaired yet.",
          counts.damaged);
    write("spool_unrepairable_partitions", "Replicas with damage that no replica can repair.",
          counts.unrepairable);
    write("spool_repairs_total", "Segments that were repaired.", counts.repairs);
    write("spool_scrubbed_bytes_total", "Bytes that the scrub has verified.",
          counts.scrubbed_bytes);
  }
  std::int64_t backlog = 0;
  for (const TopicPtr& topic : broker_.topics().all())
    for (const auto& partition : topic->partitions)
      if (partition && partition->standing() != Partition::Standing::kElsewhere)
        backlog += offload_backlog(env, partition->place(), partition->remote()).value_or(0);
  write("spool_offload_backlog_bytes", "Bytes of closed segments that wait to be offloaded.",
        backlog);
  write("spool_offload_errors_total", "Failed attempts to upload or delete objects.",
        broker_.tier().errors());
  out.family("spool_certificate_expiry_timestamp_seconds", "gauge",
             "When the certificate expires.");
  for (const auto& [listener, expiry] : broker_.listeners().certificate_expiries())
    out.value({{"listener", listener}}, expiry);
}

void MetricsReader::write_server(MetricsText& out) const {
  const auto gauge = [&](std::string_view name, std::string_view help, std::int64_t number) {
    out.family(name, "gauge", help);
    out.value({}, number);
  };
  gauge("kafka_server_replicamanager_partitioncount", "Partitions of this broker.",
        static_cast<std::int64_t>(partitions_.size()));
  const Replicas replicas = look_at_replicas(broker_);
  gauge("kafka_server_replicamanager_underreplicatedpartitions",
        "Partitions that this broker leads and that lack a replica in sync.", replicas.lacking);
  gauge("spool_single_replica_partitions",
        "Partitions with one replica, in a cluster of several nodes.", replicas.single);
  gauge("kafka_controller_kafkacontroller_offlinepartitionscount", "Partitions without a leader.",
        replicas.offline);
  gauge("kafka_controller_kafkacontroller_activecontrollercount", "Whether this is the controller.",
        replicas.controller ? 1 : 0);
  gauge("kafka_server_socket_server_metrics_connection_count", "Connections that are open.",
        static_cast<std::int64_t>(broker_.connections()));
  out.family("kafka_server_socket_server_metrics_failed_authentication_total", "counter",
             "Failed logins.");
  out.value({}, static_cast<std::int64_t>(broker_.security().failed_logins()));
  out.family("spool_authorization_denied_total", "counter",
             "Operations that the authorizer denied.");
  out.value({}, static_cast<std::int64_t>(broker_.security().denials()));
  rusage used{};
  if (::getrusage(RUSAGE_SELF, &used) != 0) return;
  out.family("process_cpu_seconds_total", "counter", "Processor time, of user and system.");
  out.value({}, static_cast<double>(used.ru_utime.tv_sec + used.ru_stime.tv_sec) +
                    static_cast<double>(used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1e6);
  const auto statm = read_file(broker_.store().env().fs, "/proc/self/statm", 4096);
  if (!statm) return;
  const std::size_t blank = std::min(statm->find(' '), statm->size() - 1);
  gauge("process_resident_memory_bytes", "Memory that is in use.",
        std::strtoll(statm->c_str() + blank, nullptr, 10) * ::sysconf(_SC_PAGESIZE));
}

}  // namespace spool::broker
