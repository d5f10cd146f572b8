#include "engine/sinks/stores/store_starts.h"

#include <ctime>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "backend/admin.h"
#include "backend/source_restores.h"
#include "backend/stage_mark.h"
#include "backend/store_mark.h"
#include "base/clock.h"
#include "base/shell_words.h"
#include "base/text_file.h"
#include "base/time_text.h"
#include "engine/sources/topics/start_rules.h"
#include "record/record_checksum.h"

namespace spool {
namespace {

/// CommitNote::store has this before a table's name.
constexpr std::string_view kTableLabel = "table ";

Offset witnessed_offset(const StorePosition& position) {
  std::string_view text = position.witness;
  std::int64_t offset = 0;
  return number(take_field(text, ':'), offset) ? Offset(offset) : position.next - 1;
}

/// The checksum is "-" if the log has no record there. The reader must be closed.
Result<std::string> read_witness(ConsumedPartition& p, Offset offset) {
  const std::string none = fmt::format("{}:-", offset.value());
  if (offset < p.fetcher->log_start || offset >= p.fetcher->high_watermark) return none;
  TRY_ASSIGN(const auto checksum, p.checksum_at(offset));
  p.fetcher->ready = true;
  return checksum ? witness_text(offset, *checksum) : none;
}

bool are_other_topics(const std::string& id, const std::string& other) {
  return id != other && id != "-" && other != "-";
}

Result<bool> is_of_other_log(ConsumedPartition& p, const std::string& id,
                             const StorePosition& saved) {
  if (are_other_topics(id, saved.topic_id) || saved.next > p.fetcher->high_watermark) return true;
  if (saved.witness.ends_with('-')) return false;
  TRY_ASSIGN(const std::string now, read_witness(p, witnessed_offset(saved)));
  return !now.ends_with('-') && now != saved.witness;
}

}  // namespace

std::string witness_text(Offset offset, std::uint64_t checksum) {
  return fmt::format("{}:{:016x}", offset.value(), checksum);
}

StoreStarts::StoreStarts(SinkContext& sink, Backend& backend, RecordStore& store, StoreRetry& retry)
    : sink_(sink),
      group_(*sink.options.group.name),
      backend_(backend),
      store_(store),
      retry_(retry) {
  sink.subscription.observer = this;
  sink.subscription.check_without_offsets = [this](const std::vector<TopicPartition>& all) {
    without_offset_ = {all.begin(), all.end()};
    return Result<void>();
  };
  sink.subscription.external_offsets = [this] { return offsets_at_assignment(); };
}

Result<std::map<TopicPartition, StorePosition>> StoreStarts::read_own() {
  TRY_ASSIGN(const auto all, store_.positions());
  std::map<TopicPartition, StorePosition> out;
  other_jobs_.clear();
  for (const StorePosition& position : all) {
    if (position.job == group_) out[position.at] = position;
    if (position.job != group_) other_jobs_.insert(position.job);
  }
  return out;
}

/// Returns nullopt while the store is waited for.
Result<std::optional<PartitionOffsets>> StoreStarts::offsets_at_assignment() {
  if (steady_ms() < retry_.due_ms()) return std::nullopt;
  auto own = read_own();
  if (!own) {
    TRY(retry_.after(own.error()));
    return std::nullopt;
  }
  retry_.on_success();
  saved_ = std::move(*own);
  TRY(take_over_original());
  TRY(check_emptied());
  PartitionOffsets out;
  for (const auto& [at, position] : saved_)
    out[at] = position.next;
  return std::optional(out);
}

std::string StoreStarts::word() const {
  const std::lock_guard guard(mutex_);
  return word_;
}

void StoreStarts::committed(const PartitionOffsets& offsets) {
  const std::lock_guard guard(mutex_);
  for (const auto& [at, offset] : offsets)
    unmarked_.erase(at);
}

bool StoreStarts::awaits_mark() const {
  const std::lock_guard guard(mutex_);
  return !unmarked_.empty() &&
         std::ranges::any_of(sink_.subscription.partitions(), [&](const ConsumedPartition& p) {
           return p.owned() && unmarked_.contains(p.at());
         });
}

Result<bool> StoreStarts::has_marks() {
  if (awaits_mark()) return false;
  for (const ConsumedPartition& p : sink_.subscription.partitions()) {
    if (!p.owned() || !unverified_.contains(p.at())) continue;
    const auto metadata = sink_.subscription.committed_metadata(p);
    if (!metadata && sink_.subscription.outlasts(metadata.error())) return false;
    if (!metadata) return fail(metadata.error());
    if (metadata_value(*metadata, kStoreWord).empty())
      return fail(Errc::kUnsupported,
                  fmt::format("the broker does not keep the metadata of commits, which {} needs "
                              "to tell a reset from a kill",
                              sink_.options.group.positions_flag()));
    unverified_.erase(p.at());
  }
  return true;
}

Result<void> StoreStarts::assigned(const std::vector<ConsumedPartition*>& partitions) {
  if (mark_.empty()) {
    mark_ = fmt::format("{:016x}", record_checksum(std::nullopt, store_.name));
    const std::string label =
        fmt::format("{}{}", sink_.options.group.to_table ? kTableLabel : "file ", store_.name);
    // The keys of totals are not those of their records.
    const CommitNote note{
        .store = label,
        .has_keyed_store = sink_.has_keyed_target && !sink_.options.group.aggregate};
    const std::lock_guard guard(mutex_);
    word_ = fmt::format("{}{} {}", kStoreWord, mark_, note.text());
  }
  TRY_ASSIGN(const auto topics, sink_.subscription.topics_with_configs());
  std::vector<Plan> plans;
  for (ConsumedPartition* p : partitions) {
    const auto topic = std::ranges::find(topics, p->at().topic, &TopicInfo::name);
    TRY_ASSIGN(plans.emplace_back(), plan(*p, topic != topics.end() ? *topic : TopicInfo()));
  }
  TRY(check_repeats(plans, topics));
  const auto is_reset = [](const Plan& plan) { return plan.saved != nullptr && !plan.resumes(); };
  if (std::ranges::none_of(plans, is_reset) && std::ranges::any_of(plans, &Plan::resumes))
    TRY(retry_.patiently([&] { return store_.check_not_recreated(); }));

  std::vector<PositionMove> moves;
  for (const Plan& plan : plans) {
    TRY_ASSIGN(const auto move, move_of(plan));
    if (move) moves.push_back(*move);
    const ConsumedPartition& p = *plan.partition;
    started_[p.at()] = move ? move->to : *plan.saved;
    if (sink_.options.from_beginning && p.start > p.fetcher->log_start &&
        !std::exchange(has_reported_start_, true))
      report_ignored_start(sink_.options.group, sink_.reporter());
    if (plan.is_marked) continue;
    unverified_.insert(p.at());
    const std::lock_guard guard(mutex_);
    unmarked_.insert(p.at());
  }
  if (moves.empty()) return {};
  store_.is_reset = std::ranges::any_of(plans, is_reset);
  auto saved = retry_.patiently([&]() -> Result<void> {
    TRY(store_.stage({}, moves, 1));
    return store_.commit();
  });
  store_.is_reset = false;
  return saved;
}

/// Says how to make room for new results without deleting the old ones.
std::string StoreStarts::set_aside_hint() const {
  const std::string& name = store_.name;
  const std::string date = local_time_text("{:%Y%m%d_%H%M%S}", SystemClock().now());
  if (sink_.options.group.to_file) {
    const auto root = name.substr(0, name.rfind('/', std::min(name.find('%'), name.find("\\("))));
    return fmt::format("move the files away; if their folder has nothing else, run: mv {} {}",
                       shell_word(root), shell_word(root + "." + date));
  }
  // A rename would take the views, keys and grants along.
  std::string copy = name;
  copy.insert(copy.size() - (copy.ends_with('"') ? 1 : 0), "_" + date);
  return fmt::format(
      "copy and empty the table; in SQL, run: create table {0} as select * from {1}; delete from "
      "{1}",
      copy, name);
}

std::string StoreStarts::metadata_of(const ConsumedPartition& p) const {
  return without_offset_.contains(p.at()) ? "" : sink_.subscription.assigned_metadata(p);
}

/// A job is renamed by `groups copy` and `groups delete`. The commits of the copy name its
/// original, whose positions it takes over once that has no offsets.
Result<void> StoreStarts::take_over_original() {
  for (const ConsumedPartition& p : sink_.subscription.partitions()) {
    if (!saved_.empty() || other_jobs_.empty()) break;
    if (p.state != ConsumedPartition::State::kAssigned) continue;
    TRY_ASSIGN(const std::string metadata, sink_.subscription.committed_metadata(p));
    const auto found =
        std::ranges::find(other_jobs_, StageMark::parse(metadata).group, StageMark::hash_of);
    if (found == other_jobs_.end()) continue;
    const std::string original = *found;
    TRY_ASSIGN(const auto admin, backend_.admin());
    TRY_ASSIGN(const GroupRecord record, admin->offsets_or_none(original));
    if (record.offsets.empty()) {
      TRY(retry_.patiently([&] { return store_.take_over(original); }));
      TRY_ASSIGN(saved_, retry_.patiently([&] { return read_own(); }));
    } else if (!metadata_value(metadata, kStoreWord).empty()) {
      return fail(
          Errc::kConflict,
          fmt::format("group '{}' is a copy, but group '{}' still fills {}", group_, original,
                      store_.name),
          {"to rename the job, run: " + spool_command("groups delete " + shell_word(original)),
           accept_hint("if this group stores other records", group_)});
    }
  }
  return {};
}

/// After a rebuild, the first run that finds the target empty deletes all its positions. Other
/// workers and groups then know that what it holds is new.
Result<void> StoreStarts::check_emptied() {
  for (const ConsumedPartition& p : sink_.subscription.partitions()) {
    if (p.state != ConsumedPartition::State::kAssigned || !saved_.contains(p.at())) continue;
    TRY_ASSIGN(const std::string metadata, sink_.subscription.committed_metadata(p));
    if (!is_restart(metadata)) continue;
    TRY(retry_.patiently([&] { return store_.notice_if_empty(true); }));
    TRY_ASSIGN(saved_, retry_.patiently([&] { return read_own(); }));
    if (!saved_.empty())
      return fail(Errc::kConflict,
                  fmt::format("group '{}' is being rebuilt, but {} still holds old results", group_,
                              store_.name),
                  {"first " + set_aside_hint()});
  }
  return {};
}

std::string StoreStarts::reset_command(std::string_view topic, std::string_view how) const {
  return spool_command(
      fmt::format("reset-offsets -g {} -t {} {} --execute", shell_word(group_), topic, how));
}

std::string StoreStarts::reset_command(const TopicPartition& at, Offset to) const {
  return reset_command(fmt::format("{}:{}", at.topic, at.partition.value()),
                       fmt::format("--to-offset {}", to.value()));
}

/// Returns the commands that move the group to the target's positions in a topic.
std::string StoreStarts::reset_to_saved(std::string_view topic) const {
  std::vector<std::string> commands;
  for (const auto& [at, position] : saved_)
    if (at.topic == topic) commands.push_back(reset_command(at, position.next));
  return fmt::to_string(fmt::join(commands, " && "));
}

/// Refuses a group that belongs to another target, and a position that belongs to another log.
Result<StoreStarts::Plan> StoreStarts::plan(ConsumedPartition& p, const TopicInfo& topic) {
  Plan out{.partition = &p,
           .topic_id = topic.id ? topic.id->text() : "-",
           .saved = saved_.contains(p.at()) ? &saved_.at(p.at()) : nullptr,
           .of_group = std::exchange(p.overridden, Offset()),
           .has_offset = !without_offset_.contains(p.at())};
  const std::string metadata = metadata_of(p);
  const std::string_view mark = metadata_value(metadata, kStoreWord);
  out.is_marked = !mark.empty();
  const std::string from_start = reset_command(p.at().topic, "--to-earliest");
  const std::string all = "to load all records, run: " + from_start;
  const std::string rest = "to load only what the group has not read, run: " +
                           reset_command(p.at().topic, "--to-current");
  if (out.saved != nullptr) {
    TRY_ASSIGN(out.is_of_other_log, is_of_other_log(p, out.topic_id, *out.saved));
  }
  if (out.is_marked && mark != mark_) {
    const std::string other = CommitNote::parse(metadata).store;
    const std::string what = fmt::format("group '{}' fills {}, not {}", group_,
                                         other.empty() ? "another target" : other, store_.name);
    const std::string own_group = "give each target a group of its own";
    // A target that was moved or copied knows where its records end, which the group may not.
    if (out.saved != nullptr && !out.is_of_other_log)
      return fail(Errc::kConflict, what,
                  {own_group, "to move the group here, after the records that are there, run: " +
                                  reset_to_saved(p.at().topic)});
    const std::string renamed =
        other.starts_with(kTableLabel) ? store_.renamed_hint(other.substr(kTableLabel.size())) : "";
    return fail(Errc::kConflict, what,
                {renamed, renamed.empty() ? "" : accept_hint("after that", group_), own_group,
                 "to move the group here, with all records, run: " + from_start, rest});
  }
  if (out.is_marked && out.saved == nullptr)
    return fail(Errc::kConflict,
                fmt::format("{} has no position for {}, which group '{}' has read; it is new, or "
                            "has lost its positions",
                            store_.name, p.name(), group_),
                {all, rest});
  if (!out.resumes() || (!out.is_of_other_log && p.start >= out.saved->next)) return out;
  const std::string what = fmt::format(
      "{} has offset {} of another log than {}; the topic was recreated or restored, or is another "
      "one of that name",
      store_.name, out.saved->next.value(), p.name());
  if (out.saved->appended && !are_other_topics(out.topic_id, out.saved->topic_id))
    return fail(Errc::kConflict,
                what + "; records that are produced again after a restore would be stored twice",
                {"restore the target from a backup that is older than the log's, or else " +
                     set_aside_hint(),
                 out.has_offset ? "to keep the target even so, and " + rest : "",
                 "once the target is empty, " + all});
  Hints hints{rest};
  if (!out.has_offset) {
    // An emptied target would also lose the results for the job's other topics.
    const auto is_this_topic = [&](const auto& saved) { return saved.first.topic == p.at().topic; };
    hints = {std::ranges::all_of(saved_, is_this_topic)
                 ? "to replace the results that it still holds, " + set_aside_hint()
                 : rebuild_hint(group_),
             all};
  }
  return fail(Errc::kConflict, what, std::move(hints));
}

/// `job` has stored the records that would double. Emptying the target is right only if this run
/// would then store all of them again.
Hints StoreStarts::repeat_hints(const std::vector<Plan>& plans, const std::string& job,
                                const std::string& way_on) const {
  const auto starts_at_first = [&](const Plan& plan) {
    const ConsumedPartition& p = *plan.partition;
    return p.start <= StageMark::parse(metadata_of(p)).first.value_or(Offset(0));
  };
  const auto is_planned = [&](const auto& saved) {
    return std::ranges::contains(plans, saved.first, [](auto& p) { return p.partition->at(); });
  };
  const std::string go_on = fmt::format(
      "{}, run: {}", job == group_ ? "to continue instead" : "if this group stores other records",
      way_on);
  // Emptying the target would let both groups store each later record.
  if (job != group_)
    return {fmt::format("if the group's name is a mistake, go on with -g {}", shell_word(job)),
            rebuild_hint(job), go_on};
  if (std::ranges::all_of(plans, starts_at_first) && std::ranges::all_of(saved_, is_planned))
    return {sink_.options.group.to_file
                ? "to load them again, first remove the files, or move them away"
                : "to load them again, first empty the table",
            go_on};
  // A restore of the log is no move that could be undone.
  if (std::ranges::any_of(plans, &Plan::is_of_other_log)) return {rebuild_hint(job), go_on};
  return {"to take the reset back, run: " +
              spool_command(fmt::format("reset-offsets -g {} --undo --execute", shell_word(job))),
          rebuild_hint(job), "if there is nothing to undo, and " + go_on};
}

/// Refuses a backward reset, or a new group, that would append records which the target has.
Result<void> StoreStarts::check_repeats(const std::vector<Plan>& plans,
                                        const std::vector<TopicInfo>& topics) {
  RestoresByTopic restores;
  if (std::ranges::any_of(plans, &Plan::is_of_other_log)) {
    TRY_ASSIGN(restores, restores_of(backend_, topics));
  }
  // Returns the offset below which `position` is of the same records as the partition.
  const auto shared_end = [&](const Plan& plan, const StorePosition& position) {
    const TopicPartition& at = plan.partition->at();
    if (position.at != at || (plan.saved != nullptr && position.job != group_)) return Offset(0);
    if (!plan.is_of_other_log)
      return are_other_topics(plan.topic_id, position.topic_id) ? Offset(0) : position.next;
    Restores& known = restores[at.topic];
    return known.empty() ? Offset(0) : std::min(position.next, known.back().ends[at.partition]);
  };
  std::vector<const Plan*> suspects;
  bool goes_back = false;
  for (const Plan& plan : plans) {
    const bool is_backward = plan.saved != nullptr && !plan.resumes() &&
                             plan.partition->start < shared_end(plan, *plan.saved);
    goes_back = goes_back || is_backward;
    if (is_backward || (plan.saved == nullptr && !plan.has_offset)) suspects.push_back(&plan);
  }
  // Totals whose table was set aside must not go on from their old states, and a new job must not
  // find the state of a table that is gone.
  const bool follows_other_totals =
      sink_.options.group.aggregate && saved_.empty() && !other_jobs_.empty();
  if (follows_other_totals || std::ranges::any_of(plans, &Plan::is_of_other_log))
    TRY(retry_.patiently([&] { return store_.notice_if_empty(false); }));
  if (suspects.empty()) return {};

  std::vector<std::string> ranges;
  std::vector<std::string> ways_on;
  std::string job;
  const auto find_repeats = [&]() -> Result<void> {
    TRY_ASSIGN(const auto all, retry_.patiently([&] { return store_.positions(); }));
    ranges.clear();
    ways_on.clear();
    for (const Plan* plan : suspects) {
      const ConsumedPartition& p = *plan->partition;
      const auto found = std::ranges::find_if(all, [&](const StorePosition& position) {
        return position.appended && p.start < shared_end(*plan, position);
      });
      if (found == all.end()) continue;
      const std::int64_t end = shared_end(*plan, *found).value();
      job = found->job;
      ranges.push_back(fmt::format("{} offsets {} to {}", p.name(), p.start.value(), end - 1));
      const std::string way_on = plan->saved == nullptr
                                     ? reset_command(p.at().topic, "--to-earliest")
                                     : reset_command(p.at(), Offset(end));
      if (std::ranges::count(ways_on, way_on) == 0) ways_on.push_back(way_on);
    }
    return {};
  };
  if (!goes_back) TRY(find_repeats());
  if (!goes_back && ranges.empty()) return {};
  TRY(retry_.patiently([&] { return store_.notice_if_empty(false); }));
  TRY(find_repeats());
  if (ranges.empty()) return {};
  return fail(Errc::kConflict,
              fmt::format("this start would double records that group '{}' has stored in {}: {}",
                          job, store_.name, fmt::join(ranges, ", ")),
              repeat_hints(plans, job, fmt::to_string(fmt::join(ways_on, " && "))));
}

/// Returns the move that saves a partition's start, unless the store has it already.
Result<std::optional<PositionMove>> StoreStarts::move_of(const Plan& plan) {
  ConsumedPartition& p = *plan.partition;
  const StorePosition* const saved = plan.saved;
  if (!plan.resumes()) {
    TRY_ASSIGN(const std::string witness, read_witness(p, p.start - 1));
    return PositionMove{saved != nullptr ? std::optional(saved->next) : std::nullopt,
                        {group_, p.at(), p.start, plan.topic_id, witness}};
  }
  // No witness shows whether the filtered records after the last stored one are still the same.
  // So those that the group has not passed, as after a restore, are read again.
  StorePosition again = *saved;
  again.next = std::max({plan.of_group, witnessed_offset(*saved) + 1, p.fetcher->log_start});
  if (!plan.has_offset || again.next >= saved->next) return std::nullopt;
  p.start = again.next;
  return PositionMove{saved->next, again};
}

}  // namespace spool
