#include "broker/txn/markers.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "broker/group/group_service.h"
#include "broker/metadata/topics.h"
#include "broker/txn/remote_txns.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

bool needs_none(ErrorCode error) {
  return error == ErrorCode::kUnknownTopicOrPartition || error == ErrorCode::kInvalidProducerEpoch;
}

struct Work {
  std::shared_ptr<MarkerRun> run;
  std::function<void()> written;
  std::function<void(bool ok)> on_disk;
  std::atomic<std::size_t> unwritten{0};
  std::atomic<std::size_t> unsynced{0};
  std::atomic<bool> failed{false};

  void wrote(std::size_t i, ErrorCode error) {
    run->errors[i] = error;
    if (error != ErrorCode::kNone && !needs_none(error)) failed = true;
    if (--unwritten == 0 && !failed) written();
  }
  void synced(bool ok) {
    if (!ok) failed = true;
    if (--unsynced == 0) on_disk(!failed);
  }
};

void write_now(Broker& broker, const std::shared_ptr<Work>& work,
               const std::vector<std::shared_ptr<Partition>>& partitions) {
  MarkerRun& run = *work->run;
  std::vector<std::pair<std::shared_ptr<Partition>, Offset>> stored;
  std::size_t done = 0;
  for (std::size_t i = 0; i < run.at.size(); ++i) {
    if (run.at[i].topic == kOffsetsTopic) {
      broker.groups().write([&broker, work, i] {
        const auto ended =
            broker.offsets().end_transaction(work->run->at[i].partition, work->run->marker);
        if (!ended) broker.log(ended.error().message());
        work->wrote(i, ended ? ErrorCode::kNone : kafka::error_code_of(ended.error()));
        work->synced(ended.has_value());
      });
      continue;
    }
    ErrorCode error = ErrorCode::kUnknownTopicOrPartition;
    if (partitions[i]) {
      const Appended appended = partitions[i]->end_transaction(run.marker);
      error = appended.error;
      if (error == ErrorCode::kNone) stored.emplace_back(partitions[i], appended.upto);
      if (error != ErrorCode::kNone && !needs_none(error))
        broker.log(partitions[i]->place().name() + ": " + appended.message);
    }
    if (error != ErrorCode::kNone) ++done;
    work->wrote(i, error);
  }
  for (const auto& [partition, upto] : stored)
    partition->when_on_disk(upto, [work](bool ok) { work->synced(ok); });
  for (; done > 0; --done)
    work->synced(true);
}

}  // namespace

void write_markers(Broker& broker, const std::shared_ptr<MarkerRun>& run,
                   std::function<void()> written, std::function<void(bool ok)> on_disk) {
  if (broker.cluster() != nullptr)
    return write_markers_everywhere(broker, run, std::move(written), std::move(on_disk));
  write_markers_here(broker, run, std::move(written), std::move(on_disk));
}

void write_markers_here(Broker& broker, const std::shared_ptr<MarkerRun>& run,
                        std::function<void()> written, std::function<void(bool ok)> on_disk) {
  run->errors.assign(run->at.size(), ErrorCode::kNone);
  if (run->at.empty()) {
    written();
    return on_disk(true);
  }
  const auto work = std::make_shared<Work>();
  work->run = run;
  work->written = std::move(written);
  work->on_disk = std::move(on_disk);
  work->unwritten = work->unsynced = run->at.size();
  std::vector<std::shared_ptr<Partition>> partitions;
  for (const TopicPartition& p : run->at) {
    const TopicPtr topic = p.topic == kOffsetsTopic ? nullptr : broker.topics().find(p.topic);
    partitions.push_back(topic ? topic->partition(p.partition.value()) : nullptr);
  }
  const bool all_open = std::ranges::all_of(
      partitions, [](const std::shared_ptr<Partition>& p) { return !p || p->takes_appends(); });
  if (all_open) return write_now(broker, work, partitions);
  broker.workers().run([&broker, work, partitions = std::move(partitions)] {
    for (const auto& p : partitions)
      if (p)
        if (const auto opened = p->open(); !opened)
          broker.log(p->place().name() + ": " + opened.error().message());
    write_now(broker, work, partitions);
  });
}

}  // namespace spool::broker
