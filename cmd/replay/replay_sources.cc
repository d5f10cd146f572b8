#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "backend/deletion/broker_defaults.h"
#include "backend/source_restores.h"
#include "base/clock.h"
#include "base/human_time.h"
#include "mirror/replay_verbatim.h"
#include "reading/read_range.h"
#include "replay/replayer.h"
#include "store/shared_id.h"

namespace spool {

namespace {

/// With more partitions in the target than this, each is opened by its first record.
constexpr std::size_t kOpenAheadMax = 256;
/// How long added partitions may take to reach every broker.
constexpr std::int64_t kGrowthMs = 10'000;
constexpr int kGrowthPollMs = 20;
constexpr double kAnnouncedSeconds = 5;
/// The last record of a range is looked for among so many offsets, which may be markers.
constexpr std::int64_t kLastOffsets = 8;

}  // namespace

Result<std::list<PartitionReader>> selected_ranges(const ReplayEnds& ends,
                                                   const ConsumeOptions& options) {
  std::list<PartitionReader> readers;
  std::vector<PartitionReader*> all;
  for (const TopicInfo& topic : ends.topics) {
    TRY_ASSIGN(const auto partitions, choose_partitions(topic, options));
    for (const PartitionId partition : partitions)
      all.push_back(&readers.emplace_back(*ends.consumer, topic, partition));
  }
  TRY(resolve_ranges(*ends.consumer, options, all,
                     {.offsets = {.last_stable = true}, .keeps_deleted = true}));
  return readers;
}

/// A job passes the records outside its range for good, so another range would miss some.
Result<void> Replayer::pin_time_range() {
  using Kind = SavedFact::Kind;
  const TimeRange wanted = options_.read.during.value_or(TimeRange());
  TimeRange saved;
  for (const SavedFact& fact : file_->state().facts)
    if (fact.kind == Kind::kDuringFrom || fact.kind == Kind::kDuringBefore)
      (fact.kind == Kind::kDuringFrom ? saved.from : saved.before) =
          TimestampMs(static_cast<std::int64_t>(fact.value));
  if (!file_->input().sources.empty() && saved != wanted)
    return fail(Errc::kConflict,
                fmt::format("'{}' belongs to a replay {}", file_->options.path,
                            saved == TimeRange() ? "without --during"
                                                 : "with --during " + time_range_text(saved)),
                {"give each range a --resume file of its own"});
  if (!options_.read.during || ends_.topics.empty()) return {};
  file_->remember({Kind::kDuringFrom, static_cast<std::uint64_t>(wanted.from.value())});
  file_->remember({Kind::kDuringBefore, static_cast<std::uint64_t>(wanted.before.value())});
  return {};
}

Result<void> Replayer::add_sources() {
  std::map<TopicPartition, std::optional<Uuid>> noted;
  std::set<std::string> noted_topics;
  if (file_ != nullptr)
    for (const InputProgress::Source& source : file_->input().sources) {
      noted[source.at] = source.id;
      noted_topics.insert(source.at.topic);
    }
  const ConsumeOptions& read = options_.read;
  std::vector<PartitionReader*> positioned;  // by -o or --from
  std::vector<PartitionReader*> others;
  std::vector<ReplaySource*> pinned;
  for (const TopicInfo& topic : ends_.topics) {
    TRY_ASSIGN(const auto partitions, choose_partitions(topic, read));
    // What has appeared since a forwarder first ran is forwarded whole.
    const bool later =
        run_.begun ||
        (read.follow && !noted.empty() &&
         (noted_topics.contains(topic.name) || std::ranges::count(read.topics, topic.name) == 0));
    for (const PartitionId partition : partitions) {
      ReplaySource& s = sources_.emplace_back(consumer_, topic, partition);
      s.info = &topic;
      s.counted = &run_.counted[s.at()];
      const auto id = noted.find(s.at());
      const bool again = id != noted.end() && read.include && !is_noted(id->second, topic.id);
      // The old topic may have got records that no run has seen, unless this one was following it.
      if (again && partition == partitions.front())
        consumer_.options.reporter.report(
            {run_.begun ? Level::kEvent : Level::kWarning,
             fmt::format("topic '{}' was created again; copying the new one", topic.name)});
      s.resumed = id != noted.end() && !again;
      (s.resumed || later || read.follow ? others : positioned).push_back(&s);
      if (!s.resumed && !later && run_.first_ranges.contains(s.at())) pinned.push_back(&s);
    }
  }
  TRY(resolve_ranges(consumer_, read, positioned, {}));
  TRY(resolve_ranges(consumer_, read, others, {.from_log_start = true}));
  for (ReplaySource* s : pinned) {
    s->late.reset();  // that search has set the end of the range
    const LogRange& range = run_.first_ranges.at(s->at());
    TRY_ASSIGN(s->start, retained_from(consumer_, *s->fetcher, range.start, range.end));
    if (s->start > s->fetcher->high_watermark)
      return fail(Errc::kUsage,
                  fmt::format("cannot forward {} from offset {}: it ends at {}", s->name(),
                              s->start.value(), s->fetcher->high_watermark.value()));
  }
  if (file_ != nullptr) {
    TRY_ASSIGN(RestoresByTopic restores, restores_of(*ends_.from, ends_.topics));
    for (const TopicInfo& topic : ends_.topics)
      source_restores_[topic.name] = {*file_, std::move(restores[topic.name])};
  }
  for (std::int32_t number = 0; ReplaySource & s : sources_) {
    if (ends_.writer == nullptr) s.number = number++;
    if (const auto first = run_.first_ranges.find(s.at()); first != run_.first_ranges.end())
      s.until = std::min(s.until, first->second.end);
    if (file_ != nullptr) {
      TRY_ASSIGN(s.number, file_->add_source(s.at(), s.info->id, s.start));
    }
    if (s.resumed) TRY(resume_source(s));
    s.done = s.synced = s.start;
  }
  return {};
}

namespace {

/// Uses the source's own fetcher, which then notices a truncation before its next read.
Result<std::optional<Witness>> witness_at(ReplaySource& s, Offset offset) {
  const Offset end = std::exchange(s.end, offset + 1);
  const auto witness = [&]() -> Result<std::optional<Witness>> {
    TRY(s.open(offset, Access::kScan, 1));
    TRY_ASSIGN(const bool found, s.next());
    if (!found || s.record().offset != offset) return std::nullopt;
    return std::optional(Witness{offset, source_checksum(s.record())});
  }();
  s.close();
  s.end = end;
  s.rewind(s.start);
  return witness;
}

}  // namespace

/// The evidence that a source no longer has what was copied from it; empty if there is none.
Result<std::string> Replayer::change_in(ReplaySource& s, const InputProgress::Source& saved) {
  Fetcher& log = *s.fetcher;
  if (saved.next > log.high_watermark)
    return fmt::format("now ends at {}", log.high_watermark.value());
  if (!saved.last) return std::string();
  const Offset offset = saved.last->offset;
  std::string restored = source_restores_[s.at().topic].loss_of(s.at().partition, offset);
  if (offset < log.log_start) return restored;
  TRY_ASSIGN(const auto now, witness_at(s, offset));
  if (now == saved.last) return std::string();
  if (now) return fmt::format("offset {} now has another record", offset.value());
  if (!consumer_.options.read_committed || may_be_compacted(*ends_.from, *s.info)) return restored;
  const auto fresh = consumer_.fetcher(*s.info, s.at().partition);
  TRY(consumer_.load_offsets({fresh.get()}, {}));
  if (offset < fresh->log_start) return restored;
  return fmt::format("its record at offset {} is gone", offset.value());
}

/// Sets the start of a source that the file knows.
Result<void> Replayer::resume_source(ReplaySource& s) {
  InputProgress::Source& saved = file_->source(s.number);
  TRY_ASSIGN(const std::string change, change_in(s, saved));
  if (!change.empty()) {
    const Offset later = std::min(saved.next, s.fetcher->high_watermark);
    TRY_ASSIGN(const ResumeFile::Answer answer,
               file_->decide(
                   fmt::format("the source has lost records: {} was copied up to offset "
                               "{}, but {}",
                               s.name(), saved.next.value(), change),
                   "copy that partition again from its first offset",
                   fmt::format("continue at offset {}, although the copy may lack records below it",
                               later.value())));
    file_->restart_source(s.number,
                          answer == ResumeFile::Answer::kSkip ? later : s.fetcher->log_start);
    if (saved.next > s.fetcher->log_start) {
      TRY_ASSIGN(saved.last, witness_at(s, saved.next - 1));
    }
    s.resumed = false;
  }
  TRY_ASSIGN(s.start, retained_from(consumer_, *s.fetcher, saved.next));
  s.last = saved.last;
  return {};
}

/// Says how long a paced replay takes, by the first and last records of each range.
Result<void> Replayer::announce_pace() {
  const Level level = options_.speed_given ? Level::kRoutine : Level::kAdvice;
  if (!common_.reporter.shows(level)) return {};
  std::optional<TimestampMs> first;
  std::optional<TimestampMs> last;
  for (const bool at_start : {true, false}) {
    // Other readers than the sources, whose fetchers must stay at the positions that were checked.
    std::list<PartitionReader> readers;
    for (const ReplaySource& s : sources_) {
      if (s.start >= s.limit()) continue;
      PartitionReader& r = readers.emplace_back(consumer_, *s.info, s.at().partition);
      r.fetcher->copy_offsets(*s.fetcher);
      r.start = at_start ? s.start : std::max(s.start, s.limit() - kLastOffsets);
      r.end = std::min(s.limit(), r.start + kLastOffsets);
      r.expect(Access::kScan);
    }
    for (PartitionReader& r : readers) {
      // Whatever fails here is reported when it is replayed.
      for (bool good = r.open(r.start, Access::kScan, 1).has_value();
           good && r.next().value_or(false);)
        if (const TimestampMs time = r.record().timestamp; time >= TimestampMs(0)) {
          first = std::min(first.value_or(time), time);
          last = std::max(last.value_or(time), time);
        }
      r.close();
    }
  }
  const double seconds = first ? static_cast<double>(*last - *first) / 1000 / *options_.speed : 0;
  if (seconds >= kAnnouncedSeconds)
    run_.restarts.reporter().report(
        {level,
         fmt::format("replaying at the records' own pace{}, which takes {} {}",
                     *options_.speed == 1 ? "" : fmt::format(" times {}", *options_.speed),
                     left_ || filter_.filters() ? "up to" : "about",
                     human_seconds(static_cast<std::int64_t>(std::min(seconds, 1e15)))),
         {"--speed max does not wait"}});
  return {};
}

Result<Admin*> Replayer::target_admin() {
  if (!admin_) {
    TRY_ASSIGN(admin_, ends_.to->admin());
  }
  return admin_.get();
}

/// A target that has the partitions of its source gets those that the source has gained.
Result<TopicInfo> Replayer::grow(TopicInfo topic, std::int32_t partitions) {
  bool follows_source = options_.verbatim;
  if (file_ != nullptr && file_->target().targets.contains(topic.name))
    if (const TargetProgress::Target& t = file_->target().targets.at(topic.name); t.keep)
      follows_source =
          follows_source || options_.read.follow || !options_.groups.empty() || t.partitions != 0;
  if (const auto& chosen = options_.read.partitions; chosen && !options_.verbatim)
    partitions = std::min(partitions, chosen->back().value() + 1);
  if (!follows_source || std::ssize(topic.partitions) >= partitions ||
      (ends_.store != nullptr && !topic.ours))
    return topic;
  TopicChange change;
  change.partitions = partitions;
  TRY_ASSIGN(Admin* const admin, target_admin());
  TRY(admin->alter_topic(topic, change, false));
  for (const std::int64_t since = steady_ms();; (void)::poll(nullptr, 0, kGrowthPollMs)) {
    TRY_ASSIGN(topic, target_->find_topic(topic.name));
    if (std::ssize(topic.partitions) >= partitions) return topic;
    if (steady_ms() - since > kGrowthMs || pending_signal() != 0)
      return fail(Errc::kUnreachable,
                  fmt::format("topic '{}' does not show its new partitions yet", topic.name));
  }
}

/// The target's topic; where it is missing, made as those are that go there.
Result<TopicInfo> Replayer::find_or_create(const std::string& name) {
  std::vector<TopicInfo> sources;
  for (const TopicInfo& topic : ends_.topics)
    if (target_name(topic.name) == name) sources.push_back(topic);
  const GroupOptions& group = options_.read.group;
  TRY_ASSIGN(const TopicSpec spec,
             topic_like(sources, {.contents = true,
                                  .partitions = true,
                                  .timestamps = !options_.timestamps_now(),
                                  .batches = options_.verbatim,
                                  .shares_keys = group.jq || group.shape.key_from}));
  TRY_ASSIGN(TopicInfo topic, target_->find_or_create(name, spec));
  if (group.exec && spec.config.compacts() && target_->has_created(name))
    JobAdvice{common_.reporter, file_}.give(
        "compacted:" + name,
        fmt::format("the new topic '{}' is compacted like its source, so it keeps only the last "
                    "result for each key",
                    name),
        {"to keep all results, run: " +
         target_->options().command(fmt::format(
             "topics alter {} -c cleanup.policy=delete -c retention.ms=-1", shell_word(name)))});
  return grow(std::move(topic), spec.partitions);
}

/// Tells of new targets that keep their records for ever, although their sources do not.
void Replayer::advise_of_retention() {
  const ProducerOptions& writing = target_->options();
  if (!writing.reporter.shows(Level::kAdvice)) return;
  std::optional<TopicConfig> defaults;  // of the source's broker
  std::map<std::string, std::int64_t> unlimited;
  for (const TopicInfo& source : ends_.topics) {
    const std::string name = target_name(source.name);
    if (!target_->has_created(name) || !source.config.deletes() ||
        target_->topics().at(name)->config().retention_ms() >= 0)
      continue;
    const bool has_own = source.config.is_set("retention.ms");
    if (!has_own && !defaults)
      defaults = broker_topic_defaults(*ends_.from, source.name)
                     .value_or(std::nullopt)
                     .value_or(TopicConfig());
    const TopicConfig& config = has_own ? source.config : *defaults;
    if (config.is_set("retention.ms") && config.retention_ms() >= 0)
      unlimited.emplace(name, config.retention_ms());
  }
  if (unlimited.empty()) return;
  const auto& [name, ms] = *unlimited.begin();
  writing.reporter.advice(
      fmt::format(
          "the new topic '{}' has retention.ms=-1, although its source keeps records for {}{}",
          name, human_seconds(ms / 1000),
          unlimited.size() > 1 ? fmt::format("; likewise {} more", unlimited.size() - 1) : ""),
      {"to delete older records there too, run: " +
       writing.command(fmt::format("topics alter {} -c retention.ms={}", shell_word(name), ms))});
}

/// For all that goes to one target.
Result<PartitionRule> Replayer::rule_for(const TopicInfo& target) {
  using Partitions = ReplayOptions::Partitions;
  PartitionRule rule;
  rule.partitions = target.partitions;
  const auto& all = target.partitions;
  // A foreign directory may lack some of them.
  const bool fits = std::all_of(ends_.topics.begin(), ends_.topics.end(), [&](const TopicInfo& t) {
    return target_name(t.name) != target.name ||
           (t.partitions.back() == all.back() &&
            std::includes(all.begin(), all.end(), t.partitions.begin(), t.partitions.end()));
  });
  rule.keep = options_.verbatim || options_.partitions == Partitions::kKeep ||
              (options_.partitions == Partitions::kAuto && fits);
  if (!rule.keep || fits) return rule;
  for (const ReplaySource& s : sources_)
    if (target_name(s.at().topic) == target.name &&
        !std::binary_search(all.begin(), all.end(), s.at().partition))
      return fail(
          Errc::kNotFound,
          fmt::format("topic '{}' has no partition {} to receive {}; it has {}", target.name,
                      s.at().partition.value(), s.name(), all.size()),
          {"to add partitions, run: " +
           target_->options().command(fmt::format("topics alter {} -p {}", shell_word(target.name),
                                                  s.info->partitions.back().value() + 1))});
  return rule;
}

/// For a plain copy that is repartitioned. A rerun must choose the same partition for each record.
PartitionerKind Replayer::key_hash() {
  constexpr PartitionerKind kUsual = PartitionerKind::kMurmur2;
  const PartitionerKind wanted = target_->options().default_partitioner;
  const JobAdvice advice{common_.reporter, file_};
  if (ignores_keys(wanted)) {
    advice.give(
        "partitioner",
        fmt::format("the partitioner '{}' ignores keys, so replay hashes them with murmur2 instead",
                    partitioner_name(wanted)),
        {"to use that partitioner, copy with consume -g GROUP --to TOPIC"});
    return kUsual;
  }
  if (file_ == nullptr || !file_->keeps_old_rules(wanted != kUsual)) return wanted;
  advice.give(
      "old-hash",
      fmt::format(
          "an earlier release began this replay, so it still hashes keys with murmur2, not {}",
          partitioner_name(wanted)),
      {"to move the keys, replay into a new topic with a new --resume file"});
  return kUsual;
}

/// What --skip-doubtful has given up. A partition that has grown again since does not show how many
/// records it lost, so at least one is counted.
Result<void> Replayer::count_target_losses(
    const std::map<TopicPartition, TargetProgress::End>& saved) {
  for (const auto& [at, end] : saved) {
    if (!file_->shortened.contains(at) || !target_->topics().contains(at.topic)) continue;
    const Offset last = end.offset - 1;
    const auto& now = file_->target().ends;
    const std::string name = fmt::format("{}-{} of the target", at.topic, at.partition.value());
    const auto counted = account().lose(
        name, now.contains(at) ? std::min(now.at(at).offset, last) : last, end.offset, "");
    if (!counted)
      return fail(counted.error().code, name + " has lost records; stopping here (--strict)",
                  {"run once with --resend-doubtful to store them again, or without --strict to "
                   "accept the loss"});
  }
  return {};
}

Result<void> Replayer::add_targets() {
  std::map<TopicPartition, TargetProgress::End> saved;
  if (file_ != nullptr && file_->options.skip_doubtful) saved = file_->target().ends;
  for (const TopicInfo& topic : ends_.topics) {
    const std::string name = target_name(topic.name);
    if (rules_.contains(name)) continue;
    TRY_ASSIGN(TopicInfo made, find_or_create(name));
    if (options_.verbatim) {
      TRY_ASSIGN(made, lift_limits(topic, made));
    }
    if (options_.verbatim && topic.id) {
      TRY_ASSIGN(made, share_topic_id(*ends_.store, made, *topic.id));
    }
    TRY_ASSIGN(PartitionRule rule, rule_for(made));
    TRY_ASSIGN(TopicProducer* const target, target_->open_topic(made));
    if (file_ != nullptr) rule = file_->pin_rule(name, std::move(rule));
    if (!rule.keep && !options_.groups.empty())
      return fail(Errc::kUsage,
                  fmt::format("--groups cannot translate offsets, because the records of '{}' are "
                              "repartitioned: it has {} partitions, and the target has {}",
                              topic.name, topic.partitions.size(), rule.partitions.size()),
                  {"--partitions keep needs at least as many"});
    if (!rule.keep && program_ == nullptr) rule.hash = key_hash();
    const PartitionRule& kept = rules_[name] = std::move(rule);
    for (ReplaySource& s : sources_) {
      if (target_name(s.at().topic) != name) continue;
      s.target = target;
      // In a compacted source its end is near as well; but a cluster does not even take it.
      s.checks_key = program_ == nullptr && (ends_.writer == nullptr || !s.info->config.compacts());
      s.rule = &kept;
    }
  }
  advise_of_retention();
  return count_target_losses(saved);
}

/// Making a partition, or repairing its end, takes syncs of the disk: before the pace begins.
Result<void> Replayer::open_targets() {
  std::set<std::pair<const TopicProducer*, PartitionId>> wanted;
  for (const ReplaySource& s : sources_) {
    if (s.start >= s.limit()) continue;
    if (s.rule->keep) {
      wanted.emplace(s.target, s.at().partition);
    } else {
      for (const PartitionId partition : s.rule->partitions)
        wanted.emplace(s.target, partition);
    }
  }
  if (wanted.size() > kOpenAheadMax) return {};
  for (const auto& [target, partition] : wanted) {
    TRY_ASSIGN(const auto appender, ends_.writer->appender(target->info(), partition));
    TRY(appender->open());
  }
  return {};
}

}  // namespace spool
