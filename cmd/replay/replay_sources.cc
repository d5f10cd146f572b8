#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "base/clock.h"
#include "consume/read_range.h"
#include "replay/replayer.h"
#include "store/internal_topics.h"
#include "store/shared_id.h"

namespace spool {

namespace {

/// With more partitions in the target than this, each is opened by its first record.
constexpr std::size_t kOpenAheadMax = 256;
/// How long added partitions may take to reach every broker.
constexpr std::int64_t kGrowthMs = 10'000;
constexpr int kGrowthPollMs = 20;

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
  TRY(resolve_ranges(*ends.consumer, options, all, {{.last_stable = true}}));
  return readers;
}

Result<void> Replayer::add_sources() {
  std::map<TopicPartition, std::optional<Uuid>> noted;
  std::set<std::string> noted_topics;
  if (book_)
    for (const ReplayProgress::Source& source : book_->progress().sources) {
      noted[{source.topic, source.partition}] = source.id;
      noted_topics.insert(source.topic);
    }
  has_run_ = !noted.empty();
  const ConsumeOptions& read = options_.read;
  std::vector<PartitionReader*> positioned;  // by -o or --from
  std::vector<PartitionReader*> others;
  std::vector<ReplaySource*> pinned;
  for (const TopicInfo& topic : ends_.topics) {
    TRY_ASSIGN(const auto partitions, choose_partitions(topic, read));
    // What has appeared since a forwarder first ran is forwarded whole.
    const bool later =
        run_.begun ||
        (read.follow && has_run_ &&
         (noted_topics.contains(topic.name) || std::ranges::count(read.topics, topic.name) == 0));
    for (const PartitionId partition : partitions) {
      ReplaySource& s = sources_.emplace_back(consumer_, topic, partition);
      s.info = &topic;
      const auto id = noted.find(s.at());
      const bool again = id != noted.end() && read.include && !is_noted(id->second, topic.id);
      if (again && partition == partitions.front())
        consumer_.options.notice(
            fmt::format("topic '{}' was created again; copying the new one", topic.name));
      s.resumed = id != noted.end() && !again;
      (s.resumed || later || read.follow ? others : positioned).push_back(&s);
      if (!s.resumed && !later && run_.first_ranges.contains(s.at())) pinned.push_back(&s);
    }
  }
  TRY(resolve_ranges(consumer_, read, positioned, {}));
  TRY(resolve_ranges(consumer_, read, others, {.from_log_start = true}));
  for (ReplaySource* s : pinned) {
    s->start = retained_from(consumer_, *s->fetcher, run_.first_ranges.at(s->at()).start);
    if (s->start > s->fetcher->high_watermark)
      return fail(Errc::kUsage,
                  fmt::format("cannot forward {} from offset {}: it ends at {}", s->name(),
                              s->start.value(), s->fetcher->high_watermark.value()));
  }
  for (ReplaySource& s : sources_) {
    if (const auto first = run_.first_ranges.find(s.at()); first != run_.first_ranges.end())
      s.until = std::min(s.until, first->second.end);
    if (const auto known =
            s.resumed ? book_->known(s.at().topic, s.at().partition) : std::nullopt) {
      if (*known > s.fetcher->high_watermark)
        return fail(Errc::kConflict,
                    fmt::format("{} was replayed up to offset {} according to '{}', but now ends "
                                "at {}: remove the file to start over",
                                s.name(), known->value(), *options_.resume,
                                s.fetcher->high_watermark.value()));
      s.start = retained_from(consumer_, *s.fetcher, *known);
    }
    s.done = s.synced = s.start;
    if (!book_) continue;
    TRY_ASSIGN(s.number, book_->add_source(*s.info, s.at().partition, s.start));
  }
  return {};
}

/// A target that has the partitions of its source gets those that the source has gained.
Result<TopicInfo> Replayer::grow(TopicInfo topic, std::int32_t partitions) {
  bool follows_source = options_.verbatim;
  if (book_)
    for (const ReplayProgress::Target& t : book_->progress().targets)
      if (t.topic == topic.name && t.keep)
        follows_source =
            follows_source || options_.read.follow || !options_.groups.empty() || t.partitions != 0;
  if (const auto& chosen = options_.read.partitions; chosen && !options_.verbatim)
    partitions = std::min(partitions, chosen->back().value() + 1);
  if (!follows_source || std::ssize(topic.partitions) >= partitions ||
      (ends_.store != nullptr && !topic.ours))
    return topic;
  TopicChange change;
  change.partitions = partitions;
  TRY(admin_->alter_topic(topic, change, false));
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
  // A copy of a whole directory has the groups' offsets, too, and a copy is what they are then.
  TRY(options_.verbatim ? check_creatable(name) : check_not_state(name));
  const TopicInfo* model = nullptr;
  std::int32_t partitions = 1;
  for (const TopicInfo& topic : ends_.topics) {
    if (target_name(topic.name) != name) continue;
    if (model == nullptr) model = &topic;
    partitions = std::max(partitions, topic.partitions.back().value() + 1);
  }
  auto found = target_->find_topic(name);
  if (found) return grow(std::move(*found), partitions);
  if (found.error().code != Errc::kNotFound) return found;
  if (book_ && has_run_) {  // refuses a file of other targets before one is created
    TopicInfo missing;
    missing.name = name;
    missing.id = Uuid::random();
    ReplayProgress progress = book_->progress();
    TRY(agree_on_rule(progress, true, *options_.resume, missing, {}));
  }
  TopicConfig config = model->config;
  if (!config.is_set("retention.ms")) TRY(config.set("retention.ms", "-1"));
  // Records that keep their times have none of the log.
  if (!options_.timestamps_now && !options_.verbatim) config.erase("message.timestamp.type");
  auto made = target_->create_topic(name, partitions, config);
  if (!made && made.error().code == Errc::kUsage && config.remote_storage()) {
    for (const TopicConfigDef& def : topic_config_defs())
      if (def.use == ConfigUse::kTiered) config.erase(def.name);
    made = target_->create_topic(name, partitions, config);
    if (made && !common_.quiet)
      say(fmt::format("the target has no tiered storage, so '{}' is not tiered there", name));
  }
  if (!made && made.error().code == Errc::kExists) return target_->find_topic(name);
  created_.insert(name);
  return made;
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
      return fail(Errc::kNotFound,
                  fmt::format("topic '{}' has no partition {} to receive {}; it has {}",
                              target.name, s.at().partition.value(), s.name(), all.size()));
  return rule;
}

Result<void> Replayer::add_targets() {
  if (book_ || options_.verbatim) {
    TRY_ASSIGN(admin_, ends_.to->admin());
  }
  for (const TopicInfo& topic : ends_.topics) {
    const std::string name = target_name(topic.name);
    if (rules_.contains(name)) continue;
    TRY_ASSIGN(TopicInfo made, find_or_create(name));
    if (ends_.clone && topic.id) {
      TRY_ASSIGN(made, share_topic_id(*ends_.store, made, *topic.id));
    }
    if (book_ && ends_.store == nullptr) {  // the book notices a target that was created again
      std::vector<TopicInfo> identified{made};
      admin_->load_ids_and_replicas(identified);
      made.id = identified.front().id;
    }
    const std::size_t number = target_->add_topic(std::move(made));
    TRY_ASSIGN(PartitionRule rule, rule_for(target_->topic(number)));
    if (book_) {
      TRY_ASSIGN(rule, book_->add_target(number, rule));
    }
    if (!rule.keep && !options_.groups.empty())
      return fail(Errc::kUsage,
                  fmt::format("--groups cannot translate offsets, because the records of '{}' are "
                              "repartitioned: it has {} partitions, and the target has {}; "
                              "--partitions keep needs at least as many",
                              topic.name, topic.partitions.size(), rule.partitions.size()));
    const PartitionRule& kept = rules_[name] = std::move(rule);
    const bool compacts = target_->topic(number).config.compacts();
    for (ReplaySource& s : sources_) {
      if (target_name(s.at().topic) != name) continue;
      s.target = number;
      // In a compacted source its end is near as well; but a cluster does not even take it.
      s.needs_key = compacts && (ends_.writer == nullptr || !s.info->config.compacts());
      s.rule = &kept;
    }
  }
  return {};
}

/// Making a partition, or repairing its end, takes syncs of the disk: before the pace begins.
Result<void> Replayer::open_targets() {
  std::set<std::pair<std::size_t, PartitionId>> wanted;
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
    TRY_ASSIGN(const auto appender, ends_.writer->appender(target, partition));
    TRY(appender->open());
  }
  return {};
}

}  // namespace spool
