#include "fault/world.h"

#include <algorithm>

#include <fmt/format.h>

#include "fault/world_process.h"
#include "group/undo_file.h"
#include "log/deletion/retention.h"
#include "log/deletion/trim.h"
#include "log/lookup.h"
#include "record/builder.h"
#include "store/upkeep.h"

namespace spool::test {

namespace {

constexpr TimestampMs kBegin{1'700'000'000'000};
constexpr std::int64_t kFirstOffset = 100;  ///< of copies
constexpr std::int64_t kSegmentBytes = 500;

using There = TopicModel::There;

}  // namespace

World::World(std::uint64_t seed) : disk_(seed), clock_(kBegin), random_(seed) {}

World::World(const World& other)
    : story(other.story),
      disk_(other.disk_),
      clock_(other.clock_),
      random_(other.random_),
      topics_(other.topics_),
      commits_(other.commits_),
      generations_(other.generations_),
      undo_(other.undo_),
      next_mark_(other.next_mark_),
      problems_(other.problems_) {}

World::~World() = default;

/// nullptr where a process cannot even open the directory.
World::Process* World::process(int i) {
  auto& slot = processes_[i];
  if (slot) return slot.get();
  auto p = std::make_unique<Process>();
  const Store::Options options{.fs = disk_,
                               .clock = clock_,
                               .reporter = Reporter::to([raw = p.get()](const Diagnostic& d) {
                                 raw->notices.push_back(d.line());
                               }),
                               .home = "",
                               .on_deleted = [](Store& store, const std::set<std::string>& topics) {
                                 return OffsetStore(store).remove_topics(topics);
                               }};
  auto store = Store::open_for_writing(options, kWorldRoot, true);
  if (!store) return nullptr;
  p->store = std::move(*store);
  p->offsets = std::make_unique<OffsetStore>(*p->store);
  p->data = std::make_unique<DataSync>(p->store->env());
  slot = std::move(p);
  return slot.get();
}

std::vector<std::string> World::topics() const {
  std::vector<std::string> out;
  for (const auto& [name, model] : topics_)
    if (model.there == There::kYes) out.push_back(name);
  return out;
}

bool World::told(const std::string& what, bool good, const std::string& why) {
  story.push_back(fmt::format("{}: {}", what, good ? "done" : why));
  clock_.set(clock_.now() + 1000);
  disk_.operation_ended();
  return good;
}

template <class T>
bool World::told(const std::string& what, const Result<T>& r) {
  return told(what, r.has_value(), r ? "" : r.error().message());
}

void World::bad(const std::string& what) {
  problems_.push_back(what);
  story.push_back("PROBLEM: " + what);
}

std::optional<PartitionPlace> World::place(Process& p, const std::string& topic) {
  const auto info = p.store->find_topic(topic);
  if (!info) return std::nullopt;
  PartitionPlace out = p.store->place(*info, PartitionId(0));
  out.config_now = {};
  out.config.segment_bytes = kSegmentBytes;
  out.config.index_interval_bytes = 100;
  if (topic.starts_with('r')) out.config.retention_bytes = 2 * kSegmentBytes;
  return out;
}

/// What this process appends with; nullptr where it finds no topic.
Appender* World::appender(Process& p, const std::string& topic) {
  auto& slot = p.appenders[topic];
  if (!slot) {
    auto at = place(p, topic);
    if (!at) return nullptr;
    slot = std::make_unique<Appender>(p.store->env(), std::move(*at));
  }
  return slot.get();
}

/// Who has appended with it is not told of a sync any more.
void World::drop_appender(int process, const std::string& topic) {
  for (auto& [offset, kept] : topics_[topic].kept)
    if (kept.process == process) kept.process = -1;
  if (const auto p = processes_.find(process); p != processes_.end() && p->second)
    p->second->appenders.erase(topic);
}

/// After a sync of this process that failed: what it had not synced may have been cut.
void World::doubt_unsynced(TopicModel& model, int process) {
  for (auto at = model.kept.lower_bound(model.synced_to); at != model.kept.end();) {
    if (at->second.process != process) {
      ++at;
      continue;
    }
    model.once[at->first] = at->second.record;
    at = model.kept.erase(at);
  }
  model.end = std::max(model.synced_to, model.kept.empty() ? 0 : model.kept.rbegin()->first + 1);
}

bool World::create(const std::string& topic) {
  const std::string what = "create " + topic;
  Process* const p = process(0);
  if (p == nullptr) return told(what, false, "no process");
  TopicConfig config;
  config.keep("retention.ms", "-1");
  config.keep("segment.ms", std::to_string(3'600'000 + random_() % 1000));
  if (topic.starts_with('c')) config.keep("cleanup.policy", "compact");
  TopicModel fresh;
  fresh.compacts = topic.starts_with('c');
  fresh.config.promised(std::string(*config.text("segment.ms")));
  auto known = topics_.find(topic);
  if (known == topics_.end()) known = topics_.emplace(topic, fresh).first;
  if (known->second.there == There::kNo) {
    known->second = fresh;
    known->second.there = There::kMaybe;
  } else if (known->second.there == There::kMaybe) {
    known->second.config.attempted(*fresh.config.values.begin());
  }
  const auto made = p->store->create_topic(topic, 1, config);
  if (made) {
    if (known->second.there == There::kYes) bad(what + ": it was there, and was made again");
    known->second = fresh;
    known->second.there = There::kYes;
  } else if (made.error().code != Errc::kExists && known->second.there == There::kMaybe) {
    // The old one, or a new one without anything.
    TopicModel& model = known->second;
    for (const auto& [offset, kept] : model.kept)
      model.once[offset] = kept.record;
    model.kept.clear();
    model.end = model.synced_to = model.start_min = 0;
  }
  return told(what, made);
}

bool World::remove(const std::string& topic) {
  const std::string what = "delete " + topic;
  TopicModel& model = topics_[topic];
  Process* const p = process(0);
  if (p == nullptr) return told(what, false, "no process");
  const auto info = p->store->find_topic(topic);
  if (!info) return told(what, info);
  model.there = There::kMaybe;
  // On a full disk the records go before the topic does.
  model.start_max = std::max(model.start_max, model.end);
  for (auto& [at, value] : commits_)
    if (at.second == topic) value.attempted(-1);
  const auto done = p->store->delete_topic(*info);
  if (done) {
    model = TopicModel();
    model.there = There::kNo;
    for (auto& [at, value] : commits_)
      if (at.second == topic) value.promised(-1);
  }
  return told(what, done);
}

bool World::alter(const std::string& topic) {
  const std::string what = "alter " + topic;
  TopicModel& model = topics_[topic];
  Process* const p = process(0);
  if (p == nullptr) return told(what, false, "no process");
  const std::string value = std::to_string(3'600'000 + random_() % 1000);
  model.config.attempted(value);
  const auto done = p->store->alter_topic(topic, {.set = {{"segment.ms", value}}}, false);
  if (done) model.config.promised(value);
  return told(what, done);
}

bool World::alter_to_compact(const std::string& topic) {
  topics_[topic].compacts = true;
  Process* const p = process(0);
  const std::string what = "compact from now on " + topic;
  if (p == nullptr) return told(what, false, "no process");
  return told(what, p->store->alter_topic(topic, {.set = {{"cleanup.policy", "compact"}}}, false));
}

bool World::append(int number, const std::string& topic, int count) {
  const std::string what = fmt::format("{} appends {} to {}", number, count, topic);
  TopicModel& model = topics_[topic];
  Process* const p = process(number);
  Appender* const to = p == nullptr ? nullptr : appender(*p, topic);
  if (to == nullptr) return told(what, false, "no topic");
  const bool copies = topic.starts_with('v');
  BatchBuilder builder;
  std::vector<Record> records;
  for (int i = 0; i < count; ++i) {
    Record r{fmt::format("key-{}", random_() % 5),
             fmt::format("{}-{}{}", topic, next_mark_++, std::string(random_() % 100, 'x'))};
    if (random_() % 8 == 0) r = {fmt::format("gone-{}", next_mark_), std::nullopt};
    builder.add(clock_.now(), r.key, r.value);
    model.attempted[r.value.value_or(*r.key)] = r;
    records.push_back(std::move(r));
  }
  const MutableBytes batch = *builder.seal(Codec::kNone, nullptr);
  if (topic.starts_with('r')) model.start_max = std::max(model.start_max, model.end);
  Result<Appender::Appended> done;
  if (copies) {
    const auto opened = to->open();
    const Offset end = to->next_offset();
    const bool first = end == Offset(0);
    if (first) model.start_max = std::max(model.start_max, kFirstOffset);
    place_batch(batch, first ? Offset(kFirstOffset) : end, Epoch(0));
    done = opened ? to->append_as_it_stands(batch, end) : fail(opened.error());
    if (done && first) model.start_min = kFirstOffset;
  } else {
    done = to->append(batch);
  }
  const auto forget = [&] {
    for (const Record& r : records)
      model.attempted.erase(r.value.value_or(*r.key));
  };
  if (!done) {
    if (done.error().code == Errc::kDeleted) forget();
    if (random_() % 2 == 0 || !to->open()) drop_appender(number, topic);
    return told(what, done);
  }
  forget();
  std::int64_t at = done->base.value();
  if (at < model.end)
    bad(fmt::format("{}: offset {} was given out again, the end was {}", what, at, model.end));
  for (const Record& r : records)
    model.kept[at++] = {r, clock_.now().value(), number};
  model.end = at;
  return told(fmt::format("{} at {}", what, done->base.value()), true);
}

bool World::sync(int number, const std::string& topic) {
  const std::string what = fmt::format("{} syncs {}", number, topic);
  TopicModel& model = topics_[topic];
  Process* const p = process(number);
  Appender* const to = p == nullptr ? nullptr : appender(*p, topic);
  if (to == nullptr) return told(what, false, "no topic");
  // What is promised: all that this process has appended, and so all before it.
  std::int64_t upto = model.synced_to;
  for (const auto& [offset, kept] : model.kept)
    if (kept.process == number) upto = std::max(upto, offset + 1);
  const auto done = to->sync();
  if (done) {
    model.synced_to = upto;
  } else {
    doubt_unsynced(model, number);
    if (to->sync()) bad(what + ": a sync that failed does not stay failed");
    drop_appender(number, topic);
  }
  return told(what, done);
}

bool World::roll(int number, const std::string& topic) {
  const std::string what = fmt::format("{} ends a segment of {}", number, topic);
  TopicModel& model = topics_[topic];
  Process* const p = process(number);
  Appender* const to = p == nullptr ? nullptr : appender(*p, topic);
  if (to == nullptr) return told(what, false, "no topic");
  if (topic.starts_with('r')) model.start_max = std::max(model.start_max, model.end);
  const auto done = to->end_segment();
  if (done) {
    model.synced_to = model.end;
  } else {
    drop_appender(number, topic);
  }
  return told(what, done);
}

bool World::close(int number, const std::string& topic) {
  const std::string what = fmt::format("{} closes {}", number, topic);
  Process* const p = process(number);
  if (p == nullptr || p->appenders[topic] == nullptr) return told(what, false, "not open");
  const auto done = p->appenders[topic]->close(random_() % 2 == 0 ? 0 : 1 << 20);
  drop_appender(number, topic);
  return told(what, done);
}

bool World::trim(int number, const std::string& topic, std::int64_t to) {
  const std::string what = fmt::format("{} trims {} to {}", number, topic, to);
  TopicModel& model = topics_[topic];
  Process* const p = process(number);
  const auto at = p == nullptr ? std::nullopt : place(*p, topic);
  if (!at) return told(what, false, "no topic");
  const std::int64_t before = model.start_max;
  model.start_max = std::max(model.start_max, to);
  const auto done = trim_partition(p->store->env(), *at, Offset(to), TrimBelowStart::kNothing);
  if (done) model.start_min = std::max(model.start_min, done->new_start.value());
  if (!done && (done.error().code == Errc::kOutOfRange || done.error().code == Errc::kDeleted))
    model.start_max = before;
  return told(what, done);
}

namespace {

/// The offset of the first record from `at` on that compaction cannot have taken: no later one has
/// its key. The end where there is none.
std::int64_t surely_there(const TopicModel& model,
                          std::map<std::int64_t, Kept>::const_iterator at) {
  const auto replaced = [&](const auto& record) {
    return std::any_of(
        std::next(model.kept.find(record.first)), model.kept.end(),
        [&](const auto& r) { return r.second.record.key == record.second.record.key; });
  };
  while (model.compacts && at != model.kept.end() && (!at->second.record.value || replaced(*at)))
    ++at;
  return at == model.kept.end() ? model.end : at->first;
}

}  // namespace

bool World::expire(int number, const std::string& topic, std::int64_t below) {
  const std::string what = fmt::format("{} expires {} below {}", number, topic, below);
  TopicModel& model = topics_[topic];
  Process* const p = process(number);
  auto at = p == nullptr ? std::nullopt : place(*p, topic);
  const auto first = model.kept.lower_bound(below);
  if (!at || first == model.kept.end()) return told(what, false, "no topic or no record");
  at->config.retention_ms = clock_.now().value() - first->second.time;
  model.start_max = std::max(model.start_max, surely_there(model, first));
  const auto done = spool::expire(p->store->env(), *at);
  if (done && done->segments > 0)
    if (const auto view = view_partition(p->store->env(), *at))
      model.start_min = std::max(model.start_min, view->log_start.value());
  return told(what, done);
}

bool World::compact(int number, const std::string& topic) {
  const std::string what = fmt::format("{} compacts {}", number, topic);
  TopicModel& model = topics_[topic];
  Process* const p = process(number);
  if (p == nullptr) return told(what, false, "no process");
  const auto info = p->store->find_topic(topic);
  const auto at = info ? place(*p, topic) : std::nullopt;
  if (!at || !info->config.compacts()) return told(what, false, "not to be compacted");
  CompactRules rules = compact_rules(*info);
  if (random_() % 2 == 0) rules.delete_retention_ms = 0;
  const bool ends = random_() % 2 == 0;
  const auto done = spool::compact(p->store->env(), *at, rules, {.end_segment = ends});
  if (done && ends) model.synced_to = model.end;
  return told(what, done);
}

bool World::commit(int number, const std::string& group, const std::string& topic,
                   std::int64_t offset) {
  const std::string what = fmt::format("{} commits {} of {} for {}", number, offset, topic, group);
  Process* const p = process(number);
  const auto at = p == nullptr ? std::nullopt : place(*p, topic);
  if (!at) return told(what, false, "no topic");
  auto& model = commits_[{group, topic}];
  if (model.values.empty()) model.promised(-1);
  const auto all = [&]() -> Result<void> {
    TRY_ASSIGN(const std::int32_t generation, p->offsets->generation(group));
    TRY(p->data->sync(*at, Offset(offset)));
    model.attempted(offset);
    TRY(p->offsets->commit(group, generation, {{{topic, PartitionId(0)}, Offset(offset), ""}},
                           at->confirm));
    return {};
  };
  const auto done = all();
  if (done) {
    model.promised(offset);
    // What is below is on disk, or a commit would be ahead of what a power cut leaves.
    topics_[topic].synced_to = std::max(topics_[topic].synced_to, offset);
  }
  return told(what, done);
}

bool World::many_commits(int number, const std::string& group, int partitions) {
  const std::string what =
      fmt::format("{} commits {} partitions for {}", number, partitions, group);
  Process* const p = process(number);
  if (p == nullptr) return told(what, false, "no process");
  const auto offset = static_cast<std::int64_t>(random_() % 1000);
  std::vector<OffsetChange> changes;
  for (int i = 0; i < partitions; ++i)
    changes.push_back({{"many", PartitionId(i)}, Offset(offset), ""});
  auto& model = commits_[{group, "many"}];
  if (model.values.empty()) model.promised(-1);
  const auto generation = p->offsets->generation(group);
  if (!generation) return told(what, generation);
  model.attempted(offset);
  const auto done = p->offsets->commit(group, *generation, changes);
  if (done) model.promised(offset);
  return told(what, done);
}

bool World::reset(int number, const std::string& group) {
  const std::string what = fmt::format("{} resets {}", number, group);
  Process* const p = process(number);
  if (p == nullptr) return told(what, false, "no process");
  auto& model = generations_[group];
  if (model.values.empty()) model.promised(-1);
  const auto now = p->offsets->generation(group);
  if (!now) return told(what, now);
  model.attempted(std::max(*now, 0) + 1);
  const auto done = p->offsets->change(group, {}, true);
  if (done) model.promised(*done);
  return told(what, done);
}

bool World::remember(int number, const std::string& group) {
  const std::string what = fmt::format("{} writes the undo journal of {}", number, group);
  Process* const p = process(number);
  if (p == nullptr) return told(what, false, "no process");
  auto& model = undo_[group];
  if (model.values.empty()) model.promised(-1);
  const auto offset = static_cast<std::int64_t>(random_() % 1000);
  model.attempted(offset);
  const auto done =
      UndoFile(p->store->env(), group).write({{{"t", PartitionId(0)}, {Offset(offset)}}});
  if (done) model.promised(offset);
  return told(what, done);
}

void World::kill() {
  processes_.clear();
  disk_.kill();
}

void World::lose_power() {
  processes_.clear();
  disk_.lose_power(random_);
}

}  // namespace spool::test
