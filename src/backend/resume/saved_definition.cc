#include "backend/resume/saved_definition.h"

#include <algorithm>

#include <fmt/format.h>
#include <xxhash.h>

namespace spool {
namespace {

SavedFact crc32_fact(const std::string& target) {
  return {SavedFact::Kind::kCrc32Keys, XXH3_64bits(target.data(), target.size())};
}

}  // namespace

JobDefinition saved_definition(const std::set<SavedFact>& facts) {
  using enum SavedFact::Kind;
  JobDefinition job;
  TimeRange period;
  for (const SavedFact& fact : facts) {
    const TimestampMs time(static_cast<std::int64_t>(fact.value));
    if (fact.kind == kSelection) job.selection = fact.value;
    if (fact.kind == kProgram) job.program = fact.value;
    if (fact.kind == kDuringFrom) period.from = time;
    // A file may have two ends, of which the earlier one is the corrected one.
    if (fact.kind == kDuringBefore) period.before = std::min(period.before, time);
  }
  if (period.before != TimeRange().before) job.period = period;
  // Older releases saved --from and --until only as part of the selection, or not at all.
  job.adopts_period = !job.period;
  return job;
}

void save_definition(ResumeFile& file, const JobDefinition& job) {
  using enum SavedFact::Kind;
  if (job.selection) file.set_value(kSelection, job.selection);
  if (job.program) file.set_value(kProgram, job.program);
  if (!job.period) return;
  file.remember({kDuringFrom, static_cast<std::uint64_t>(job.period->from.value())});
  file.remember({kDuringBefore, static_cast<std::uint64_t>(job.period->before.value())});
}

std::optional<KeyPlacement> saved_placement(ResumeFile& file, const std::string& target) {
  const ResumeState& state = file.state();
  const TargetProgress& saved = (state.pending ? *state.pending : state.done).target;
  if (!saved.targets.contains(target) || (saved.count <= 0 && !saved.unfinished()))
    return std::nullopt;
  return KeyPlacement{.uses_crc32 = file.remembers(crc32_fact(target)),
                      .folds_keys = !file.remembers({SavedFact::Kind::kKeysDoNotWrap})};
}

void save_placement(ResumeFile& file, const std::string& target, KeyPlacement placement) {
  placement.uses_crc32 ? file.remember(crc32_fact(target)) : file.forget(crc32_fact(target));
  if (!placement.folds_keys && target != file.options.side_target)
    file.remember({SavedFact::Kind::kKeysDoNotWrap});
}

/// Releases before 0.10.0 left out some records that are stored today, which shifts the numbers of
/// the later ones. So the records that such a run stored beyond its checkpoint may not be
/// recognized. Before 0.8.0, a result stayed in the partition that it named if --key-from gave it
/// the same key.
Result<void> pin_load_rules(ResumeFile& file, const LoadRules& run) {
  using enum SavedFact::Kind;
  const std::pair<SavedFact::Kind, bool> rules[] = {
      {kNumbered, !run.has_program},
      {kObeysKeyAndTimeOptions, !run.has_program && run.has_timestamp_from},
      {kAcceptsExportedCsv, run.reads_csv}};
  const auto is_new = [&](const auto& rule) {
    return rule.second && !file.remembers({rule.first});
  };
  if (std::ranges::any_of(rules, is_new) && run.may_skip_within_tail())
    TRY(
        file.decide("a run of a release before 0.10.0 was interrupted, and may have left out other "
                    "records than this one would; if you can, finish it with that release",
                    "go on, which loses nothing but may repeat that run's last records", ""));
  if (run.has_program && run.overrides_partitions && !file.remembers({kObeysKeyAndTimeOptions}))
    TRY(
        file.decide("a release before 0.8.0 left keys in the partition that the input names, and "
                    "--key-from would now move them; to keep each key in one partition, load into "
                    "a new topic with a new --resume file",
                    "go on, and place later records by their key", ""));
  for (const auto& [kind, applies] : rules)
    file.remember({kind});
  return {};
}

Result<void> pin_key_hash(ResumeFile& file, const PartitionRule& rule) {
  constexpr SavedFact kObeysPartitioner{SavedFact::Kind::kObeysKeyAndTimeOptions};
  if (rule.hash != PartitionerKind::kMurmur2 && rule.partitions.size() > 1 &&
      !file.remembers(kObeysPartitioner))
    return fail(Errc::kConflict,
                fmt::format("cannot resume from '{}': a release before 0.8.0 has placed its keys "
                            "with murmur2, and {} would move them to other partitions",
                            file.options.path, partitioner_name(rule.hash)),
                {"to continue, set -X partitioner=murmur2_random",
                 "to move the keys, replay into a new topic with a new --resume file"});
  file.remember(kObeysPartitioner);
  return {};
}

}  // namespace spool
