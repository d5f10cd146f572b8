#include "engine/backup/existing_topic.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/shell_words.h"
#include "engine/backup/history.h"
#include "engine/backup/lost_keys.h"
#include "log/lookup.h"
#include "log/producer_replay.h"

namespace spool::backup {
namespace {

/// Each takes a command. The last one extends to the end of the backup.
constexpr std::size_t kMissingRangesMax = 16;
constexpr const char* kNewerSuffix = ".newer";

/// TOPIC.SUFFIX, TOPIC.SUFFIX2 and so on: the last name that is taken, and the first free one.
std::pair<std::string, std::string> side_topic_names(Store& target, const std::string& topic,
                                                     const char* suffix) {
  constexpr std::size_t kStemMax = 230;
  std::string taken;
  for (int n = 1;; ++n) {
    std::string name = topic.substr(0, kStemMax) + suffix + (n == 1 ? "" : std::to_string(n));
    if (!target.find_topic(name)) return {taken, name};
    taken = std::move(name);
  }
}

/// A partition in the backup and in the target.
class PartitionPair {
 public:
  using Ranges = std::vector<std::pair<Offset, Offset>>;

  PartitionPair(const OpenedBackup& backup, const TopicInfo& saved, Store& target,
                const TopicInfo& live, PartitionId partition)
      : backup_(backup.store->env()),
        target_(target.env()),
        saved_(backup.store->place(saved, partition)),
        live_(target.place(live, partition)),
        end_(backup.source_end(saved_)),
        kept_(backup.manifest.kept.contains(saved.name)) {}

  Result<void> open() {
    TRY_ASSIGN(saved_view_, view_partition(backup_, saved_));
    TRY_ASSIGN(live_view_, view_partition(target_, live_));
    start_ = std::max(saved_view_.log_start, saved_view_.local_start);
    return {};
  }

  [[nodiscard]] Offset end() const { return end_; }
  [[nodiscard]] Offset live_start() const { return live_view_.log_start; }
  [[nodiscard]] bool needs_store() const { return saved_view_.log_start < start_; }
  [[nodiscard]] Result<Ranges> missing(Comparison comparison) const;
  [[nodiscard]] Result<Offset> first_unsaved() const;
  [[nodiscard]] bool continues() const;
  [[nodiscard]] bool is_damaged_from(Offset offset) const;

 private:
  template <class Test>
  Result<Offset> first_live_batch(Offset from, Test test) const;

  const LogEnv& backup_;
  const LogEnv& target_;
  PartitionPlace saved_;
  PartitionPlace live_;
  Offset start_;
  Offset end_;
  bool kept_;  ///< a backup has found that the topic lost records
  PartitionView saved_view_;
  PartitionView live_view_;
};

bool shares_records(Kinship kinship) {
  return kinship == Kinship::kSame || kinship == Kinship::kCompacted;
}

/// The first batch of the target whose kinship with the backup passes `test`, or else end().
template <class Test>
Result<Offset> PartitionPair::first_live_batch(Offset from, Test test) const {
  from = std::max(from, live_view_.local_start);
  Cursor live(target_, live_, from);
  Cursor saved(backup_, saved_, from);
  for (std::optional<Cursor::Step> step; from < std::min(end_, live_view_.log_end);) {
    TRY(target_.go_on());
    TRY_ASSIGN(const Cursor::Step more, next_whole(live));
    if (more == Cursor::Step::kEnd || live.batch().header.base_offset >= end_) break;
    const BatchHeader& header = live.batch().header;
    if (header.count == 0) continue;
    while (!step || (step == Cursor::Step::kBatch && saved.next_offset() <= header.base_offset)) {
      TRY_ASSIGN(step, next_whole(saved));
    }
    Kinship kinship = Kinship::kGone;
    if (step == Cursor::Step::kBatch) {
      TRY_ASSIGN(kinship, compare_batches(live.batch(), saved.batch()));
    }
    if (test(kinship)) return std::max(from, header.base_offset);
  }
  return end_;
}

Result<PartitionPair::Ranges> PartitionPair::missing(Comparison comparison) const {
  Ranges out;
  const auto add = [&](Offset from, Offset to) {
    if (from >= to) return;
    if (out.empty() || out.back().second < from) out.emplace_back(from, to);
    out.back().second = std::max(out.back().second, to);
  };
  const bool same_id = saved_.topic_id == live_.topic_id;
  add(start_, same_id ? std::min(live_start(), end_) : end_);
  const Offset shared_end = std::min(end_, live_view_.log_end);
  const Offset shared_start = std::max({start_, live_start(), live_view_.local_start});
  const bool reads = same_id && comparison == Comparison::kRecords && shared_start < shared_end;
  for (Offset at = shared_start; reads && at < shared_end;) {
    TRY_ASSIGN(const auto lost, first_lost_offset(backup_, saved_, target_, live_, at, shared_end));
    if (!lost) break;
    TRY_ASSIGN(at, first_live_batch(std::max(*lost, at) + 1, shares_records));
    if (out.size() + 1 == kMissingRangesMax) at = end_;
    add(*lost, at);
  }
  add(std::max(start_, shared_end), end_);
  if (reads && out.empty() && !live_.dense) {  // compaction may have hidden where the damage was
    using Tombstones = KeyComparison::Tombstones;
    TRY_ASSIGN(const auto lost,
               find_lost_key({backup_, saved_, target_, live_, shared_start, shared_start, end_,
                              live_view_.log_end,
                              kept_ ? Tombstones::kNone : Tombstones::kAtUnusedOffsets}));
    if (lost) add(shared_start, end_);
  }
  return out;
}

/// Below this offset, the backup has every record of the target.
Result<Offset> PartitionPair::first_unsaved() const {
  if (saved_.topic_id != live_.topic_id || live_start() < start_) return live_start();
  TRY_ASSIGN(Offset out, first_live_batch(live_start(), std::not_fn(shares_records)));
  if (saved_view_.log_end > end_) {  // the backup has aborted what the source may have committed
    TRY_ASSIGN(const ProducerReplay replay,
               replay_producers(backup_, saved_, saved_view_.files, end_));
    for (const auto& [id, producer] : replay.producers())
      if (producer.first_offset >= Offset(0)) out = std::min(out, producer.first_offset);
  }
  return std::max(live_start(), std::min(out, live_view_.log_end));
}

/// Whether `replay --verbatim` can append the target's later batches to the backup's.
bool PartitionPair::continues() const {
  if (saved_view_.log_end != end_) return false;
  if (end_ == Offset(0)) return true;
  return start_ < end_ && live_start() < end_ &&
         first_live_batch(end_ - 1, shares_records).value_or(end_) < end_;
}

bool PartitionPair::is_damaged_from(Offset offset) const {
  Cursor cursor(target_, live_, std::max(offset, live_view_.local_start));
  while (cursor.next() == Cursor::Step::kBatch && target_.go_on()) {
  }
  return cursor.at_local_damage();
}

using PartitionPairs = std::map<PartitionId, PartitionPair>;
using MissingRanges = std::map<PartitionId, PartitionPair::Ranges>;

Result<PartitionPairs> pair_partitions(const OpenedBackup& backup, const TopicInfo& saved,
                                       Store& target, const TopicInfo& live) {
  PartitionPairs out;
  for (const auto* partitions : {&saved.partitions, &live.partitions})
    for (const PartitionId p : *partitions)
      if (const auto [pair, is_new] = out.try_emplace(p, backup, saved, target, live, p); is_new)
        TRY(pair->second.open());
  return out;
}

bool all_continue(const PartitionPairs& pairs) {
  return std::ranges::all_of(pairs, [](const auto& pair) { return pair.second.continues(); });
}

std::string copy_hint(const OpenedBackup& backup, const std::string& topic, Store& target,
                      const MissingRanges& missing) {
  const std::string copy = restored_topic_name(target, topic);
  std::vector<std::string> commands;
  for (std::size_t round = 0;; ++round) {  // a command takes one range of each partition
    std::vector<std::int32_t> partitions;
    std::string offsets;
    for (const auto& [p, ranges] : missing) {
      if (round >= ranges.size()) continue;
      partitions.push_back(p.value());
      offsets += fmt::format(" -o {}={}:{}", p.value(), ranges[round].first.value(),
                             ranges[round].second.value());
    }
    if (partitions.empty()) break;
    commands.push_back(copy_command(backup, topic, target.root(), copy,
                                    fmt::format("-p {}{}", fmt::join(partitions, ","), offsets)));
  }
  return fmt::format("to copy the missing records to '{}', run: {}", copy,
                     fmt::join(commands, " && "));
}

/// The topic is deleted only once the backup is verified and the other records are saved.
Result<std::string> replacement_hint(const OpenedBackup& backup, const TopicInfo& saved,
                                     Store& target, const TopicInfo& live,
                                     const PartitionPairs& pairs) {
  const std::string newer = side_topic_names(target, live.name, kNewerSuffix).second;
  bool verbatim = saved.id == live.id && saved.partitions == live.partitions && all_continue(pairs);
  std::map<PartitionId, Offset> starts;
  for (const PartitionId p : live.partitions) {
    TRY_ASSIGN(starts[p], pairs.at(p).first_unsaved());
    verbatim = verbatim && starts[p] >= pairs.at(p).end();
  }
  std::string options = verbatim ? "--verbatim" : "--speed max";
  bool damaged = false;
  for (auto [p, start] : starts) {
    const PartitionPair& pair = pairs.at(p);
    // The backup's last batch proves later that these records follow it.
    if (verbatim) start = std::max(start - 1, pair.live_start());
    if (start > pair.live_start()) options += fmt::format(" -o {}={}", p.value(), start.value());
    damaged = damaged || pair.is_damaged_from(pair.live_start());
  }
  const std::string& name = live.name;
  const std::string& dir = backup.store->root();
  std::vector<std::string> steps{spool_command_in(dir, "topics verify " + name)};
  const auto then = [&](const std::string& step) { steps.push_back(spool_command(step)); };
  if (damaged) then(fmt::format("topics repair {} -y", name));
  then(fmt::format("replay {} --to-topic {} {}", name, newer, options));
  then(fmt::format("topics delete {} -y", name));
  then(fmt::format("topics restore {} {}", shell_word(dir), name));
  return fmt::format(
      "to save its other records in '{}' and replace it, stop its jobs and any "
      "broker, and run: {}",
      newer, fmt::join(steps, " && "));
}

}  // namespace

std::string restored_topic_name(Store& target, const std::string& topic) {
  return side_topic_names(target, topic, ".restored").second;
}

std::string copy_command(const OpenedBackup& backup, const std::string& topic,
                         const std::string& target, const std::string& to_topic,
                         const std::string& options) {
  return spool_command_in(backup.store->root(),
                          fmt::format("replay {} {} --speed max --to-dir {} --to-topic {}", topic,
                                      options, shell_word(target), to_topic));
}

Result<std::optional<Error>> compare_with_backup(const OpenedBackup& backup, const TopicInfo& saved,
                                                 Store& target, const TopicInfo& live,
                                                 Comparison comparison) {
  TRY_ASSIGN(const PartitionPairs pairs, pair_partitions(backup, saved, target, live));
  MissingRanges missing;
  std::vector<std::string> texts;
  for (const auto& [p, pair] : pairs) {
    TRY_ASSIGN(missing[p], pair.missing(comparison));
    for (const auto& [from, to] : missing[p])
      texts.push_back(
          fmt::format("{} to {} of {}-{}", from.value(), to.value() - 1, saved.name, p.value()));
  }
  std::string difference;
  if (saved.id != live.id) {
    difference = "was recreated since the backup";
  } else if (!texts.empty()) {
    difference = "lacks records at offsets " + texts.front();
    if (texts.size() > 1) difference += fmt::format(", the first of {} ranges", texts.size());
  } else if (live.partitions.size() < saved.partitions.size()) {
    difference = "has fewer partitions than in the backup";
  } else if (saved.ours && !live.ours) {
    difference = "is missing from the catalogue";
  } else {
    return std::nullopt;
  }
  Error out{
      Errc::kExists, 0,
      fmt::format("topic '{}' exists and is not overwritten, but it {}", saved.name, difference)};
  if (!texts.empty()) out.hints.push_back(copy_hint(backup, saved.name, target, missing));
  // Deleting a topic deletes its objects, which the backup would need.
  const bool shares_store = saved.id == live.id && std::ranges::any_of(pairs, [](const auto& pair) {
                              return pair.second.needs_store();
                            });
  if (saved.ours && !live.ours) {
    out.hints.push_back("to see how the catalogue can be rebuilt, run: " +
                        spool_command("topics repair"));
  } else if (live.ours && !shares_store && backup.check_complete(saved)) {
    TRY_ASSIGN(out.hints.emplace_back(), replacement_hint(backup, saved, target, live, pairs));
  }
  return std::optional(std::move(out));
}

std::optional<std::string> saved_continuation(const OpenedBackup& backup, const TopicInfo& saved,
                                              Store& target) {
  const auto newer = target.find_topic(side_topic_names(target, saved.name, kNewerSuffix).first);
  if (!newer || newer->partitions != saved.partitions) return std::nullopt;
  const auto pairs = pair_partitions(backup, saved, target, *newer);
  const auto has_proof = [](const auto& pair) { return pair.second.end() > Offset(0); };
  if (!pairs || !all_continue(*pairs) || std::ranges::none_of(*pairs, has_proof))
    return std::nullopt;
  return newer->name;
}

std::vector<Diagnostic> describe_saved_records(const TopicInfo& saved, Store& target) {
  const auto newer = target.find_topic(side_topic_names(target, saved.name, kNewerSuffix).first);
  if (!newer) return {};
  std::vector<Diagnostic> out;
  if (newer->partitions.size() > saved.partitions.size())
    out.push_back({Level::kWarning,
                   fmt::format("topic '{}' has fewer partitions in the backup than '{}' has",
                               saved.name, newer->name),
                   {"to add them again, run: " +
                    spool_command(fmt::format("topics alter {} -p {} -y", saved.name,
                                              newer->partitions.size()))}});
  out.push_back(
      {Level::kWarning,
       fmt::format("any later records of '{}' are still in '{}'", saved.name, newer->name),
       {fmt::format("unless a job writes them again, '{}' appends them with new offsets",
                    spool_command(fmt::format("replay {} --to-topic {} --speed max", newer->name,
                                              saved.name)))}});
  return out;
}

}  // namespace spool::backup
