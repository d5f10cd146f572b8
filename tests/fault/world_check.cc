// What must be true of a directory, whatever happened to it.

#include <algorithm>

#include <fmt/format.h>

#include "fault/world.h"
#include "fault/world_process.h"
#include "group/undo_file.h"
#include "log/check/verify.h"
#include "log/lookup.h"
#include "log/record_stream.h"
#include "store/verify_dir.h"

namespace spool::test {

namespace {

using There = TopicModel::There;

std::string text(const Record& r) {
  return fmt::format("{}={}", r.key.value_or("null"),
                     r.value ? r.value->substr(0, r.value->find('x')) : "null");
}

template <class T>
std::string text(const OneOf<T>& one_of) {
  std::string out;
  for (const T& v : one_of.values)
    out += fmt::format("{}{}", out.empty() ? "" : " or ", v);
  return out;
}

}  // namespace

World::Found World::read(Process& p, const PartitionPlace& place) {
  Found out;
  const auto view = view_partition(p.store->env(), place);
  if (!view) {
    out.error = view.error().message();
    return out;
  }
  out.start = view->log_start.value();
  out.end = view->log_end.value();
  RecordStream stream(p.store->env(), place, view->log_start, {.read_committed = false});
  for (;;) {
    const auto step = stream.next();
    if (!step) {
      out.error = step.error().message();
      break;
    }
    if (*step != RecordStream::Step::kRecord) break;
    const RecordView& r = stream.record();
    Kept kept;
    if (r.key) kept.record.key = *r.key;
    if (r.value) kept.record.value = *r.value;
    kept.time = r.timestamp.value();
    if (!out.records.empty() && out.records.rbegin()->first >= r.offset.value())
      out.error =
          fmt::format("offset {} comes behind {}", r.offset.value(), out.records.rbegin()->first);
    out.records[r.offset.value()] = std::move(kept);
  }
  return out;
}

/// A record that is not there though it was promised: only where compaction took it.
void World::check_missing(const std::string& name, const Found& found, std::int64_t offset) {
  const TopicModel& model = topics_[name];
  const Record& record = model.kept.at(offset).record;
  const auto complain = [&](const char* why) {
    bad(fmt::format("{}: offset {} ({}) is gone{}", name, offset, text(record), why));
  };
  if (!model.compacts) return complain("");
  const auto newer = [&](const auto& records) {
    return std::any_of(records.upper_bound(offset), records.end(),
                       [&](const auto& r) { return r.second.record.key == record.key; });
  };
  // What is newer in the model is promised as well, and looked at by itself.
  if (newer(found.records) || newer(model.kept)) return;
  if (record.value) return complain(", and nothing has replaced it");
  for (const auto& [at, older] : found.records)
    if (at < offset && older.record.key == record.key)
      return complain(", and what it removed is back");
}

void World::compare(const std::string& name, const Found& found, bool power_was_lost) {
  const TopicModel& model = topics_[name];
  if (found.error) bad(fmt::format("{}: does not read: {}", name, *found.error));
  if (found.start < model.start_min || found.start > model.start_max)
    bad(fmt::format("{}: starts at {}, not at {} to {}", name, found.start, model.start_min,
                    model.start_max));
  const std::int64_t promised_to = power_was_lost ? model.synced_to : model.end;
  if (found.end < promised_to)
    bad(fmt::format("{}: ends at {}, before {}", name, found.end, promised_to));
  for (const auto& [offset, kept] : model.kept)
    if (offset >= found.start && offset < promised_to && !found.records.contains(offset))
      check_missing(name, found, offset);
  std::set<std::string> seen;
  std::int64_t due = found.start;
  for (const auto& [offset, got] : found.records) {
    if (!model.compacts && offset != due)
      bad(fmt::format("{}: offset {} comes where {} is due", name, offset, due));
    due = offset + 1;
    const auto kept = model.kept.find(offset);
    if (kept != model.kept.end() && kept->second.record == got.record) continue;
    if (kept != model.kept.end() && offset < promised_to) {
      bad(fmt::format("{}: offset {} is {}, and was {}", name, offset, text(got.record),
                      text(kept->second.record)));
      continue;
    }
    const auto once = model.once.find(offset);
    if (once != model.once.end() && once->second == got.record) continue;
    const std::string mark = got.record.value.value_or(got.record.key.value_or(""));
    const auto tried = model.attempted.find(mark);
    if (tried == model.attempted.end() || !(tried->second == got.record) ||
        !seen.insert(mark).second)
      bad(fmt::format("{}: offset {} is {}, which nobody has put there", name, offset,
                      text(got.record)));
  }
  if (!model.compacts && !found.records.empty() && due != found.end)
    bad(fmt::format("{}: ends at {}, its last record is {}", name, found.end, due - 1));
}

void World::verify(Process& p, const std::string& topic, const char* when, bool mended) {
  DirectoryCheck directory(*p.store);
  if (const auto ran = directory.run(); !ran) return bad("verify: " + ran.error().message());
  std::vector<Finding> findings = directory.findings();
  for (const TopicInfo& info : directory.topics()) {
    if (!topic.empty() && info.name != topic) continue;
    PartitionCheck check(p.store->env(), p.store->place(info, PartitionId(0)),
                         directory.facts(info, PartitionId(0)), [](int) {});
    VerifyProgress progress;
    Result<void> done = check.begin();
    for (std::size_t i = 0; done && i < check.segments(); ++i)
      done = check.check_segment(i, progress);
    if (done) done = check.finish();
    if (!done) return bad("verify: " + done.error().message());
    findings.insert(findings.end(), check.findings().begin(), check.findings().end());
  }
  // Half an index entry is what a write that failed has left; the next appender takes it away.
  for (const Finding& f : findings)
    if (f.damage() && (mended || f.file.find("index") == std::string::npos))
      bad(fmt::format("verify {}: '{}' byte {}: {}", when, f.file, f.position, f.what));
}

void World::check_topic(Process& p, const std::string& name, bool power_was_lost) {
  TopicModel& model = topics_[name];
  const auto info = p.store->find_topic(name);
  if (!info) {
    if (info.error().code != Errc::kNotFound || model.there == There::kYes)
      bad(fmt::format("{} is not there: {}", name, info.error().message()));
    model = TopicModel();
    model.there = There::kNo;
    return;
  }
  if (model.there == There::kNo) return bad(fmt::format("{} is there again", name));
  if (!info->ours) return bad(fmt::format("{} is nobody's", name));
  const auto segment_ms = std::string(info->config.text("segment.ms").value_or(""));
  if (!model.config.values.contains(segment_ms))
    bad(fmt::format("{}: segment.ms is {}, not {}", name, segment_ms, text(model.config)));
  model.config.promised(segment_ms);
  if (!power_was_lost) verify(p, name, "before anybody appends", false);

  // A kill leaves what it has removed to come back with a power cut, for nobody was told that it is
  // gone; a compaction's removals too.
  std::map<std::int64_t, Record> removed;
  const std::int64_t promised_start = model.start_min;

  // A reader, before anybody has mended anything, sees what is there afterwards.
  const PartitionPlace at = *place(p, name);
  const Found before = read(p, at);
  compare(name, before, power_was_lost);
  const std::size_t problems = problems_.size();
  if (!power_was_lost)
    for (const auto& [offset, kept] : model.kept)
      if (offset < before.start || (model.compacts && !before.records.contains(offset)))
        removed[offset] = kept.record;
  model.end = std::max(power_was_lost ? model.synced_to : model.end, before.end);
  model.kept.erase(model.kept.lower_bound(model.end), model.kept.end());
  if (!append(kChecker, name, 1)) return bad(name + " takes nothing any more: " + story.back());
  if (!sync(kChecker, name)) return bad(name + " does not sync any more: " + story.back());
  const auto place_now = place(p, name);
  const Found after = read(p, *place_now);
  // What was there, and the new record.
  model.attempted.clear();
  model.once.clear();
  const auto last = model.kept.rbegin()->first;
  const Kept added = model.kept.rbegin()->second;
  model.kept = before.records;
  model.kept[last] = added;
  model.start_min = model.start_max =
      before.records.empty() ? std::min(after.start, last) : before.start;
  if (name.starts_with('r')) model.start_max = last;  // the append may have ended a segment
  const std::size_t again = problems_.size();
  compare(name, after, false);
  if (problems_.size() > again && again == problems)
    bad(name + ": a reader saw something else before");
  verify(p, name, "afterwards", true);
  model.kept = after.records;
  model.end = model.synced_to = after.end;
  model.start_min = model.start_max = after.start;
  if (removed.empty()) return;
  model.start_min = promised_start;
  model.once = std::move(removed);
}

/// The list of topics still changes, and with the next change all that is to go is gone.
void World::check_names(Process& p) {
  TopicConfig config;
  config.keep("retention.ms", "-1");
  const auto made = p.store->create_topic("zz-probe", 1, config);
  if (!made) return bad("no topic can be made any more: " + made.error().message());
  const auto gone = p.store->delete_topic(*made);
  if (!gone) bad("no topic can be deleted any more: " + gone.error().message());
  for (auto& [name, model] : topics_) {
    if (model.there != There::kNo) continue;
    const auto found = p.store->find_topic(name);
    if (found) bad(name + " was deleted, and is there again");
    for (auto& [at, value] : commits_)
      if (at.second == name) value.promised(-1);
  }
}

void World::check_groups(Process& p) {
  for (auto& [at, model] : commits_) {
    const auto group = p.offsets->group(at.first);
    if (!group) return bad("the offsets do not read: " + group.error().message());
    std::int64_t now = -1;
    if (*group) {
      const auto found = (*group)->offsets.find({at.second, PartitionId(0)});
      if (found != (*group)->offsets.end()) now = found->second.offset.value();
    }
    if (!model.values.contains(now))
      bad(fmt::format("{} has {} of {} committed, not {}", at.first, now, at.second, text(model)));
    const auto topic = topics_.find(at.second);
    if (topic != topics_.end() && topic->second.there == There::kYes && now > topic->second.end)
      bad(fmt::format("{} has {} of {} committed, which ends at {}", at.first, now, at.second,
                      topic->second.end));
    model.promised(now);
  }
  for (auto& [group, model] : generations_) {
    const auto now = p.offsets->generation(group);
    if (!now) return bad("the offsets do not read: " + now.error().message());
    if (!model.values.contains(*now))
      bad(fmt::format("{} has generation {}, not {}", group, *now, text(model)));
    model.promised(*now);
  }
  for (auto& [group, model] : undo_) {
    const auto read = UndoFile(p.store->env(), group).read();
    std::int64_t now = -1;
    if (!read && read.error().code != Errc::kNotFound)
      bad("the undo journal does not read: " + read.error().message());
    if (read && read->contains({"t", PartitionId(0)}))
      now = read->at({"t", PartitionId(0)}).offset.value_or(Offset(-1)).value();
    if (!model.values.contains(now))
      bad(fmt::format("the undo journal of {} has {}, not {}", group, now, text(model)));
    model.promised(now);
  }
  // Makes durable what was found.
  if (const auto done = p.offsets->change("probe", {{{"t", PartitionId(0)}, Offset(0), ""}}, true);
      !done)
    bad("nothing is committed any more: " + done.error().message());
}

/// What lies in the directory belongs to somebody.
void World::check_leftovers() {
  for (const std::string& path : disk_.tree(kWorldRoot)) {
    if (path.ends_with("-delete")) bad("left behind: " + path);
    const std::string name = path.substr(path.rfind('/') + 1);
    const auto st = disk_.stat(path);
    if (!st || !st->is_dir) continue;
    const std::string topic = name.substr(0, name.rfind('-'));
    const auto known = topics_.find(topic);
    if (topic != kOffsetsTopic && (known == topics_.end() || known->second.there == There::kNo))
      bad("nobody's: " + path);
  }
  const auto list = disk_.content(std::string(kWorldRoot) + "/spool.topics").value_or("");
  if (list.find("\ndeleted ") != std::string::npos) bad("the list of topics: " + list);
  for (const char* checkpoint : {"log-start-offset-checkpoint", "cleaner-offset-checkpoint"}) {
    const auto entries = disk_.content(fmt::format("{}/{}", kWorldRoot, checkpoint)).value_or("");
    for (const auto& [name, model] : topics_)
      if (model.there == There::kNo && entries.find("\n" + name + " ") != std::string::npos)
        bad(fmt::format("{} speaks of {}, which is gone", checkpoint, name));
  }
}

void World::check(bool power_was_lost) {
  Process* const p = process(kChecker);
  if (p == nullptr) return bad("the directory does not open any more");
  std::vector<std::string> names;
  for (const auto& [name, model] : topics_)
    names.push_back(name);
  for (const std::string& name : names)
    check_topic(*p, name, power_was_lost);
  check_names(*p);
  check_groups(*p);
  check_leftovers();
  for (auto& [name, model] : topics_)
    if (model.there == There::kMaybe) model.there = There::kYes;
  verify(*p, "", "at last", true);
  kill();
}

}  // namespace spool::test
