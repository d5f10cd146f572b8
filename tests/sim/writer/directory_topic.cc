#include "directory_topic.h"

#include "backend/directory/txn_files.h"
#include "backend/store_rules.h"
#include "log/appender.h"
#include "log/cursor.h"
#include "log/deletion/trim.h"
#include "log/lookup.h"
#include "log/transactions.h"
#include "plan.h"
#include "record/marker.h"
#include "store/gaps.h"
#include "store/upkeep.h"

namespace spool::sim {
namespace {

std::vector<std::string> read_batches(const LogEnv& env, const PartitionPlace& place, Offset from) {
  std::vector<std::string> out;
  for (Cursor cursor(env, place, from); must(cursor.next()) != Cursor::Step::kEnd;)
    out.emplace_back(as_text(cursor.batch().bytes));
  return out;
}

/// As a coordinator would. A resumed job looks there for who else has committed to its target.
void log_commit(Store& store, const BatchHeader& marker) {
  kafka::TxnRecord record;
  record.producer = {marker.producer_id, marker.producer_epoch};
  record.state = kafka::TxnState::kCompleteCommit;
  must(client::TxnLog(store).put(fmt::format("other-{}", marker.producer_id), record, Offset(-1),
                                 /*synced=*/true));
}

}  // namespace

DirectoryTopic::DirectoryTopic(World& world, std::string dir, std::string name, int partitions,
                               bool compacted)
    : world_(world), dir_(std::move(dir)), name_(std::move(name)), partitions_(partitions) {
  TopicConfig config;
  must(config.set("retention.ms", "-1"));
  if (compacted) must(config.set("cleanup.policy", "compact"));
  must(open_store()->create_topic(name_, partitions, config));
}

std::unique_ptr<Store> DirectoryTopic::open_store() {
  Store::Options options = base_store_options(world_.disk, world_);
  return must(Store::open_for_writing(options, dir_, true));
}

DirectoryTopic::Opened DirectoryTopic::open(int partition) {
  auto store = open_store();
  TopicInfo topic = must(store->find_topic(name_));
  PartitionPlace place = store->place(topic, PartitionId(partition));
  return {std::move(store), std::move(topic), std::move(place)};
}

void DirectoryTopic::add_partition() {
  TopicChange change;
  change.partitions = ++partitions_;
  must(open_store()->alter_topic(name_, change, /*dry_run=*/false));
}

void DirectoryTopic::limit_batches(int bytes) {
  TopicChange change;
  change.set.emplace_back("max.message.bytes", std::to_string(bytes));
  must(open_store()->alter_topic(name_, change, /*dry_run=*/false));
}

void DirectoryTopic::append(int partition, std::string batch) {
  const Opened log = open(partition);
  Appender appender(log.store->env(), log.place);
  const Offset offset = must(appender.append(bytes_of(batch))).base;
  must(appender.sync());
  world_.trace("{}-{} has another writer's batch at {}", name_, partition, offset.value());
  if (const BatchView view = view_of(batch);
      view.header.control() && control_type(view) == kControlCommit && name_ == kTargetTopic)
    log_commit(*log.store, view.header);
}

void DirectoryTopic::remove_records(int partition, const std::function<void(Opened&)>& remove) {
  Opened log = open(partition);
  {
    // After a power cut, only a writer decides where the log ends.
    Appender appender(log.store->env(), log.place);
    must(appender.open());
    must(appender.sync());
  }
  const std::vector<Record> before = readable(partition);
  remove(log);
  std::ranges::set_difference(before, readable(partition), std::back_inserter(removed_[partition]),
                              {}, &Record::offset, &Record::offset);
}

void DirectoryTopic::trim(int partition) {
  remove_records(partition, [&](Opened& log) {
    const LogEnv& env = log.store->env();
    const PartitionView view = must(view_partition(env, log.place));
    const Offset stable = must(last_stable_offset(env, log.place, view.log_start, view.log_end));
    const Offset start = std::min(view.log_start + world_.pick(0, 40), stable);
    world_.trace("{}-{} starts at {}", name_, partition, start.value());
    must(trim_partition(env, log.place, start, TrimBelowStart::kNothing));
  });
}

void DirectoryTopic::compact(int partition) {
  remove_records(partition, [&](Opened& log) {
    const TopicInfo topic = must(allow_gaps(*log.store, log.topic));
    CompactRules rules = compact_rules(topic);
    rules.map_bytes = 1 << 14;
    must(spool::compact(log.store->env(), upkeep_place(*log.store, topic, PartitionId(partition)),
                        rules, {.end_segment = true}));
  });
}

bool DirectoryTopic::truncate(int partition) {
  const Opened log = open(partition);
  Appender appender(log.store->env(), log.place);
  must(appender.open());
  const Offset start = must(view_partition(log.store->env(), log.place)).log_start;
  const auto batches = read_batches(log.store->env(), log.place, start);
  if (batches.empty()) return false;
  const Offset end = view_of(batches[pick_cut(world_, batches)]).header.base_offset;
  if (end < start) return false;
  must(appender.cut_back(end));
  world_.trace("{}-{} ends at {}", name_, partition, end.value());
  std::erase_if(removed_[partition], [&](const Record& r) { return r.offset >= end; });
  return true;
}

std::vector<Record> DirectoryTopic::readable(int partition) {
  const Opened log = open(partition);
  const Offset start = must(view_partition(log.store->env(), log.place)).log_start;
  auto out = committed_records(read_batches(log.store->env(), log.place, start));
  std::erase_if(out, [&](const Record& r) { return r.offset < start; });
  return out;
}

std::vector<Record> DirectoryTopic::history(int partition) {
  must(client::end_abandoned(*open_store(), {}));  // as every consumer does
  std::vector<Record> out = readable(partition);
  out.insert(out.end(), removed_[partition].begin(), removed_[partition].end());
  std::ranges::sort(out, {}, &Record::offset);
  return out;
}

}  // namespace spool::sim
