#include "broker/metadata/topics.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "store/upkeep.h"

namespace spool::broker {

std::shared_ptr<const Topics::Snapshot> Topics::now() const {
  const std::lock_guard guard(mutex_);
  return snapshot_;
}

TopicPtr Topics::find(std::string_view name) const {
  const auto snapshot = now();
  const auto at = snapshot->by_name.find(name);
  return at == snapshot->by_name.end() ? nullptr : at->second;
}

TopicPtr Topics::find(const Uuid& id) const {
  const auto snapshot = now();
  const auto at = snapshot->by_id.find(id);
  return at == snapshot->by_id.end() ? nullptr : at->second;
}

std::vector<TopicPtr> Topics::all() const {
  const auto snapshot = now();
  std::vector<TopicPtr> out;
  out.reserve(snapshot->by_name.size());
  for (const auto& [name, topic] : snapshot->by_name)
    out.push_back(topic);
  return out;
}

/// A topic that was there before keeps its partitions.
TopicPtr Topics::make(const TopicInfo& info, const Snapshot& before, const Prepare& prepare) {
  const auto old = before.by_name.find(info.name);
  const bool same = old != before.by_name.end() && old->second->info.id == info.id;
  auto topic = std::make_shared<Topic>();
  topic->info = info;
  const TopicInfo kept = effective(info);
  for (const PartitionId p : info.partitions) {
    const auto at = static_cast<std::size_t>(p.value());
    if (topic->partitions.size() <= at) topic->partitions.resize(at + 1);
    if (same) topic->partitions[at] = old->second->partition(p.value());
    if (topic->partitions[at]) continue;
    topic->partitions[at] = std::make_shared<Partition>(store_.env(), append_place(kept, p),
                                                        kept.config, workers_, descriptors_);
    topic->partitions[at]->set_transactional_expiry(transactional_expiry_ms_);
    if (prepare) prepare(*topic->partitions[at]);
  }
  return topic;
}

Result<void> Topics::load() {
  const std::lock_guard one(change_mutex_);
  TRY_ASSIGN(const auto infos, store_.list_topics());
  const auto before = now();
  auto next = std::make_shared<Snapshot>();
  for (const TopicInfo& info : infos) {
    TopicPtr topic = make(info, *before);
    if (info.id) next->by_id.emplace(*info.id, topic);
    next->by_name.emplace(info.name, std::move(topic));
  }
  const std::lock_guard guard(mutex_);
  snapshot_ = std::move(next);
  return {};
}

Result<TopicPtr> Topics::create(const std::string& name, std::int32_t partitions,
                                const TopicConfig& config) {
  const std::lock_guard one(change_mutex_);
  auto info = store_.create_topic(name, partitions, config);
  if (info) return add(*info, {});
  // A missing directory must not reach the client as a missing topic.
  if (info.error().code == Errc::kNotFound) info.error().code = Errc::kIo;
  return fail(info.error());
}

Result<TopicPtr> Topics::adopt(const std::string& name, const Uuid& id, std::int32_t partitions,
                               const TopicConfig& config, const Prepare& prepare) {
  const std::lock_guard one(change_mutex_);
  TRY_ASSIGN(const TopicInfo info, store_.adopt_topic(name, id, partitions, config));
  return add(info, prepare);
}

/// Needs change_mutex_.
TopicPtr Topics::add(const TopicInfo& info, const Prepare& prepare) {
  auto next = std::make_shared<Snapshot>(*now());
  TopicPtr topic = make(info, *next, prepare);
  next->by_id[*info.id] = topic;
  next->by_name[info.name] = topic;
  const std::lock_guard guard(mutex_);
  snapshot_ = std::move(next);
  return topic;
}

Result<void> Topics::remove(const Topic& topic) {
  const std::lock_guard one(change_mutex_);
  auto deleted = store_.delete_topic(topic.info);
  if (!deleted && deleted.error().code == Errc::kNoSpace) {
    // Its records are gone, and take up their space as long as they are open here.
    for (const auto& p : topic.partitions) {
      if (!p) continue;
      (void)p->close();
      p->look_again();
    }
    deleted = store_.delete_topic(topic.info);
  }
  // One that is tried again was deleted before, and something of it was left.
  if (!deleted && deleted.error().code != Errc::kDeleted) return deleted;
  auto next = std::make_shared<Snapshot>(*now());
  const auto at = next->by_name.find(topic.info.name);
  if (at != next->by_name.end() && at->second->info.id == topic.info.id) next->by_name.erase(at);
  if (topic.info.id) next->by_id.erase(*topic.info.id);
  {
    const std::lock_guard guard(mutex_);
    snapshot_ = std::move(next);
  }
  // Who waits for records hears of it, and does not find the topic any more.
  for (const auto& p : topic.partitions)
    if (p) (void)p->close();  // what could not be synced is gone anyway
  return {};
}

TopicInfo Topics::effective(TopicInfo info) const {
  const std::lock_guard guard(mutex_);
  for (const auto& [name, value] : defaults_.values())
    if (!info.config.is_set(name)) info.config.keep(name, value);
  info.served = true;
  return info;
}

PartitionPlace Topics::upkeep_place(const TopicInfo& topic, PartitionId partition) const {
  struct Derived {
    std::mutex mutex;
    std::weak_ptr<const Snapshot> from;
    LogConfig config;
  };
  PartitionPlace place = spool::upkeep_place(store_, topic, partition);
  place.config_now = [this, name = topic.name, id = topic.id, partition,
                      last = std::make_shared<Derived>()]() -> Result<LogConfig> {
    const std::lock_guard guard(last->mutex);
    const auto snapshot = now();
    if (last->from.lock() == snapshot) return last->config;
    const auto at = snapshot->by_name.find(name);
    if (at == snapshot->by_name.end() || at->second->info.id != id)
      return fail(Errc::kDeleted, "topic '" + name + "' was deleted");
    last->config = spool::upkeep_place(store_, effective(at->second->info), partition).config;
    last->from = snapshot;
    return last->config;
  };
  return place;
}

/// An append applies no retention to a topic that Kafka created.
PartitionPlace Topics::append_place(const TopicInfo& topic, PartitionId partition) const {
  return topic.ours ? upkeep_place(topic, partition) : store_.place(topic, partition);
}

bool Topics::configure_if_current(const TopicInfo& topic, PartitionId partition) {
  const std::lock_guard one(change_mutex_);
  const TopicPtr current = find(topic.name);
  const auto open = current ? current->partition(partition.value()) : nullptr;
  if (!open || current->info.id != topic.id || effective(current->info).config != topic.config)
    return false;
  open->configure(append_place(topic, partition), topic.config);
  return true;
}

/// Tells the partitions what holds for them now.
void Topics::configure(const Topic& topic) {
  const TopicInfo now = effective(topic.info);
  for (const PartitionId p : now.partitions)
    if (const auto partition = topic.partition(p.value()))
      partition->configure(append_place(now, p), now.config);
}

Result<TopicPtr> Topics::alter(const std::string& name, const TopicChange& change) {
  return alter(name, change, {});
}

Result<TopicPtr> Topics::alter(const std::string& name, const TopicChange& change,
                               const Prepare& prepare) {
  const std::lock_guard one(change_mutex_);
  TRY_ASSIGN(const TopicInfo info, store_.alter_topic(name, change, false));
  const auto before = now();
  auto next = std::make_shared<Snapshot>(*before);
  TopicPtr topic = make(info, *before, prepare);
  next->by_id[*info.id] = topic;
  next->by_name[name] = topic;
  {
    const std::lock_guard guard(mutex_);
    snapshot_ = std::move(next);
  }
  const auto old = before->by_name.find(name);
  if (old == before->by_name.end() || !(old->second->info.config == info.config)) configure(*topic);
  return topic;
}

void Topics::set_defaults(const TopicConfig& defaults) {
  const std::lock_guard one(change_mutex_);
  {
    const std::lock_guard guard(mutex_);
    if (defaults_ == defaults) return;
    defaults_ = defaults;
    snapshot_ = std::make_shared<Snapshot>(*snapshot_);  // outdates the configs derived from it
  }
  for (const TopicPtr& topic : all())
    configure(*topic);
}

/// Of a quarter of the partitions, those that were used longest ago; the others may be in use.
void Topics::close_files(bool all) {
  std::vector<std::pair<std::int64_t, std::shared_ptr<Partition>>> open;
  for (const TopicPtr& topic : this->all())
    for (const auto& partition : topic->partitions)
      if (const auto used_ms = partition ? partition->files_used_ms() : std::nullopt)
        open.emplace_back(*used_ms, partition);
  std::ranges::sort(open, {}, [](const auto& o) { return o.first; });
  if (!all) open.resize((open.size() + 3) / 4);
  for (const auto& [used_ms, partition] : open)
    partition->park(steady_ms() - used_ms);  // unless it was used since
}

bool Topics::few_descriptors() {
  if (!descriptors_.few()) return false;
  workers_.run([this] { descriptors_.make_room(); });
  return true;
}

Result<void> Topics::close() {
  Result<void> first;
  for (const TopicPtr& topic : all())
    for (const auto& partition : topic->partitions) {
      if (!partition) continue;
      const auto closed = partition->shut_down();
      if (!closed && first) first = closed;
    }
  return first;
}

}  // namespace spool::broker
