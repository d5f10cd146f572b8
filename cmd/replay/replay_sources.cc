#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "replay/replay_verbatim.h"
#include "replay/replayer.h"
#include "store/internal_topics.h"

namespace spool {

namespace {

/// With more partitions in the target than this, each is opened by its first record.
constexpr std::size_t kOpenAheadMax = 256;

}  // namespace

Result<void> Replayer::add_sources() {
  for (const TopicInfo& topic : topics_) {
    TRY_ASSIGN(const auto partitions, choose_partitions(topic, options_.read));
    for (const PartitionId partition : partitions) {
      ReplaySource& s = sources_.emplace_back(topic.name, partition);
      s.compacted = topic.config.compacts();
      const auto known = book_ ? book_->known(topic.name, partition) : std::nullopt;
      TRY(input_.add(s, known.has_value()));
      if (known) {
        if (*known > s.log_end)
          return fail(Errc::kConflict,
                      fmt::format("{} was replayed up to offset {}, says '{}', and now ends at {}: "
                                  "remove the file to begin anew",
                                  s.name(), known->value(), *options_.resume, s.log_end.value()));
        if (*known < s.start && !common_.quiet) say(gone_notice(s.name(), *known, s.start));
        s.start = std::max(s.start, *known);
      }
      s.next = s.start;
      if (!book_) continue;
      TRY_ASSIGN(s.number, book_->add_source(topic, partition, s.start));
    }
  }
  return {};
}

/// The target's topic; where it is missing, made as those are that go there.
Result<TopicInfo> Replayer::find_or_create(const std::string& name) {
  // A copy of a whole directory has the groups' offsets, too, and a copy is what they are then.
  TRY(options_.verbatim ? check_creatable(name) : check_not_state(name));
  const TopicInfo* model = nullptr;
  std::int32_t partitions = 1;
  for (const TopicInfo& topic : topics_) {
    if (target_name(topic.name) != name) continue;
    if (model == nullptr) model = &topic;
    partitions = std::max(partitions, topic.partitions.back().value() + 1);
  }
  auto found = target_->find_topic(name);
  if (found && options_.verbatim) return grow_copy(*ends_.store, std::move(*found), partitions);
  if (found || found.error().code != Errc::kNotFound) return found;
  TopicConfig config = model->config;
  if (!config.is_set("retention.ms")) TRY(config.set("retention.ms", "-1"));
  // Records that keep their times have none of the log.
  if (!options_.timestamps_now && !options_.verbatim) config.erase("message.timestamp.type");
  auto made = target_->create_topic(name, partitions, config);
  if (!made && made.error().code == Errc::kExists) return target_->find_topic(name);
  return made;
}

/// For all that goes to one target.
Result<PartitionRule> Replayer::rule_for(const TopicInfo& target) {
  using Partitions = ReplayOptions::Partitions;
  PartitionRule rule;
  rule.partitions = target.partitions;
  const auto& all = target.partitions;
  // A foreign directory may lack some of them.
  const bool fits = std::all_of(topics_.begin(), topics_.end(), [&](const TopicInfo& t) {
    return target_name(t.name) != target.name ||
           (t.partitions.back() == all.back() &&
            std::includes(all.begin(), all.end(), t.partitions.begin(), t.partitions.end()));
  });
  rule.keep = options_.verbatim || options_.partitions == Partitions::kKeep ||
              (options_.partitions == Partitions::kAuto && fits);
  if (!rule.keep || fits) return rule;
  for (const ReplaySource& s : sources_)
    if (target_name(s.topic) == target.name &&
        !std::binary_search(all.begin(), all.end(), s.partition))
      return fail(Errc::kNotFound,
                  fmt::format("topic '{}' has no partition {}, where {} would go to; it has {}",
                              target.name, s.partition.value(), s.name(), all.size()));
  return rule;
}

Result<void> Replayer::add_targets() {
  for (const TopicInfo& topic : topics_) {
    const std::string name = target_name(topic.name);
    if (rules_.contains(name)) continue;
    TRY_ASSIGN(TopicInfo made, find_or_create(name));
    const std::size_t number = target_->add_topic(std::move(made));
    TRY_ASSIGN(PartitionRule rule, rule_for(target_->topic(number)));
    if (book_) {
      TRY_ASSIGN(rule, book_->add_target(number, rule));
    }
    const PartitionRule& kept = rules_[name] = std::move(rule);
    const bool compacts = target_->topic(number).config.compacts();
    for (ReplaySource& s : sources_) {
      if (target_name(s.topic) != name) continue;
      s.target = number;
      // In a compacted source its end is near as well; but a cluster does not even take it.
      s.needs_key = compacts && (ends_.writer == nullptr || !s.compacted);
      s.rule = &kept;
    }
  }
  return {};
}

/// Making a partition, or repairing its end, takes syncs of the disk: before the pace begins.
Result<void> Replayer::open_targets() {
  std::set<std::pair<std::size_t, PartitionId>> wanted;
  for (const ReplaySource& s : sources_) {
    if (s.start >= s.limit) continue;
    if (s.rule->keep) {
      wanted.emplace(s.target, s.partition);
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
