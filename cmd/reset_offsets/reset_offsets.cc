#include <algorithm>

#include <fmt/format.h>

#include "cli/context.h"
#include "commands.h"
#include "group/data_sync.h"
#include "group/undo_file.h"
#include "groups/group_change.h"
#include "reset_offsets/reset_plan.h"

namespace spool {

namespace {

using Offsets = std::map<TopicPartition, Offset>;

/// What somebody finds who remembers nothing.
Result<Offsets> read_back(Store& store, const std::string& group) {
  OffsetStore fresh(store);
  TRY_ASSIGN(const auto record, fresh.group(group));
  Offsets out;
  if (record)
    for (const auto& [at, value] : record->offsets)
      out[at] = value.offset;
  return out;
}
std::optional<Offset> offset_of(const Offsets& offsets, const TopicPartition& at) {
  const auto found = offsets.find(at);
  return found == offsets.end() ? std::nullopt : std::optional(found->second);
}

/// What the plan says, written, and read back.
Result<void> execute(GroupBook& book, DataSync& data, LogEnds& ends, const ResetOptions& options,
                     const GroupPlan& plan) {
  Store& store = book.store();
  TRY_ASSIGN(const bool served, book.served());
  std::vector<OffsetChange> changes;
  std::vector<TopicInfo> topics;
  OffsetsBefore before;
  for (const ResetRow& r : plan.rows) {
    if (r.skipped) continue;
    changes.push_back({r.at, r.after, ""});
    TRY_ASSIGN(const TopicInfo* const topic, ends.topic(r.at.topic));
    before[r.at] = {r.before, topic != nullptr ? topic->id : std::nullopt};
    if (topic == nullptr) continue;
    if (topics.empty() || topics.back().name != topic->name) topics.push_back(*topic);
    // A server syncs what it commits of.
    if (r.after && !served) TRY(data.sync(store.place(*topic, r.at.partition), *r.after));
  }
  if (changes.empty() && !options.force) return {};
  std::optional<DirLocks::Operation> operation;
  if (!served) {
    TRY_ASSIGN(operation, store.env().locks.begin());
  }
  TRY_ASSIGN(const auto last_undo, undo_text(store.env(), plan.group));
  TRY(write_undo(store.env(), plan.group, before));
  const auto still = topics_stay(store, topics);
  const auto done = options.force ? book.force(plan.group, changes, still)
                                  : book.change(plan.group, changes, still);
  const auto now = read_back(store, plan.group);
  if (!done) {
    const bool changed = !now || std::any_of(changes.begin(), changes.end(), [&](const auto& c) {
      return c.offset != before[c.at].offset && c.offset == offset_of(*now, c.at);
    });
    // Else there is nothing to undo but what the reset before this one did.
    if (!changed)
      if (const auto back = put_back_undo(store.env(), plan.group, last_undo); !back)
        say(back.error().message());
    return done;
  }
  TRY(now);
  for (const OffsetChange& c : changes) {
    const auto stored = offset_of(*now, c.at);
    if (stored != c.offset)
      return fail(Errc::kIo, fmt::format("{}-{}: group '{}' reads back as {} instead of {}",
                                         c.at.topic, c.at.partition.value(), plan.group,
                                         stored ? std::to_string(stored->value()) : "nothing",
                                         c.offset ? std::to_string(c.offset->value()) : "nothing"));
  }
  return {};
}

class Resetter {
 public:
  Resetter(Store& store, const ResetOptions& options, const Common& common)
      : store_(store),
        options_(options),
        common_(common),
        book_(store),
        data_(store.env()),
        ends_(store) {}

  int run(TableFormat format) {
    return run_resets(options_, common_, format, [this](const FileOffsets& file, GroupPlan& plan) {
      return options_.execute ? change(file, plan) : show(file, plan);
    });
  }

 private:
  void warn(const std::string& text) const {
    if (!common_.quiet) say(text);
  }
  Result<void> plan_for(const FileOffsets& file, GroupPlan& plan) {
    TRY_ASSIGN(plan.rows, plan_reset(store_, book_.offsets(), ends_, options_, plan.group, file));
    return {};
  }
  Result<void> show(const FileOffsets& file, GroupPlan& plan) {
    TRY(plan_for(file, plan));
    if (options_.export_csv) return {};
    TRY_ASSIGN(const auto group, book_.view(plan.group));
    if (group && !group->members.empty())
      warn(fmt::format("group '{}' has living members ({}): --execute will refuse, or need --force",
                       plan.group, member_names(group->members)));
    return {};
  }
  Result<void> change(const FileOffsets& file, GroupPlan& plan) {
    std::string living;
    const auto planned = [&]() -> Result<void> {
      TRY(plan_for(file, plan));
      if (options_.force) {
        TRY_ASSIGN(const auto group, book_.view(plan.group));
        if (group && !group->members.empty()) living = member_names(group->members);
      }
      return execute(book_, data_, ends_, options_, plan);
    };
    TRY(without_members(book_, plan.group, {}, options_.force, planned));
    if (living.empty()) return {};
    TRY_ASSIGN(const bool served, book_.served());
    warn(fmt::format("group '{}': {} {}", plan.group, living,
                     served ? "begin anew at the new offsets"
                            : "can commit nothing more; a stopped one keeps its partitions until "
                              "it goes on or dies"));
    return {};
  }

  Store& store_;
  const ResetOptions& options_;
  const Common& common_;
  GroupBook book_;
  DataSync data_;
  LogEnds ends_;
};

}  // namespace

int run_reset_offsets(const Args& args) {
  const auto common = read_common(args);
  if (!common) return usage_error("reset-offsets", common.error());
  const Store::Options store_opts = store_options(*common);
  const auto options = read_reset_options(args, store_opts.clock.now());
  if (!options) return usage_error("reset-offsets", options.error());
  const auto store = options->execute ? Store::open_for_writing(store_opts, common->dir, false)
                                      : Store::open(store_opts, common->dir);
  if (!store) return report_error(store.error());
  return Resetter(**store, *options, *common)
      .run(table_format(args.value("format").value_or("text")));
}

}  // namespace spool
