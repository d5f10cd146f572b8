// spool topics repair: says what it would do; -y does it.

#include <algorithm>
#include <chrono>
#include <thread>

#include <fmt/format.h>

#include "base/shell_words.h"
#include "cli/console.h"
#include "log/check/refetch.h"
#include "log/check/repair.h"
#include "log/check/salvage.h"
#include "log/cluster_member.h"
#include "log/deletion/remove_segments.h"
#include "log/inventory.h"
#include "store/rebuild.h"
#include "tier/restore.h"
#include "topics/topics_damage.h"

namespace spool {

namespace {

struct Row {
  std::string topic;
  std::int64_t partition = -1;
  RepairStep step;
};

int print_steps(const std::vector<Row>& rows, TableFormat format) {
  if (format == TableFormat::kText) {
    Table text{{"FILE", "BYTE", "OFFSETS", "ACTION"}, {}};
    for (const Row& r : rows)
      text.rows.push_back(
          {r.step.file, r.step.position, offsets_text(r.step.first, r.step.last), r.step.what});
    return rows.empty() ? status::kOk : print_out(format_table(text, format));
  }
  Table all{{"topic", "partition", "file", "position", "first_offset", "last_offset", "action",
             "possible"},
            {}};
  for (const Row& r : rows)
    all.rows.push_back({r.topic, r.partition, r.step.file, r.step.position, r.step.first.value(),
                        r.step.last.value(), r.step.what,
                        std::string(r.step.possible ? "yes" : "no")});
  return print_out(format_table(all, format));
}

/// Where the list of topics does not read: what is made of it, and with `apply` makes it. Whether
/// there is more to be done.
Result<bool> repair_list(Store& store, bool apply, std::vector<Row>& rows) {
  const std::string file = join_path(store.root(), "spool.topics");
  TRY_ASSIGN(const auto planned, plan_catalogue(store));
  if (!planned) return true;
  rows.push_back({"", -1, {file, 0, Offset(-1), Offset(-1), "is saved, and rebuilt", true}});
  for (const CatalogueEntry& t : planned->topics)
    rows.push_back({t.name,
                    -1,
                    {file, 0, Offset(-1), Offset(-1),
                     fmt::format("topic {} with {} partition{}, id {}; its configs are not known",
                                 t.name, t.partitions, t.partitions == 1 ? "" : "s", t.id.text()),
                     true}});
  if (!apply) return false;
  TRY_ASSIGN(const auto kept, rebuild_catalogue(store));
  if (kept && !is_cluster_node(store.env()))  // a node gets them from the others
    console().warning("the topic configs were lost, so all records are retained",
                      {"set them again with 'spool topics alter'",
                       fmt::format("the old values may still be readable in '{}'", *kept)});
  return true;
}

constexpr std::string_view kLeftToTheNode =
    "stays: the running node repairs it from another replica, or logs that it cannot";

void sleep_ms(int ms) {
  std::this_thread::sleep_for(std::chrono::milliseconds(ms));
}

/// Repairs the log, then salvages what was truncated from it before this run.
Result<void> repair_partition(const LogEnv& env, const PartitionPlace& place,
                              const PartitionFacts& facts, bool apply,
                              std::vector<RepairStep>& steps) {
  // On a cluster node, dropping records that another replica has would make the replicas differ.
  const std::string lost = join_path(place.dir, kLostFile);
  if (is_cluster_node(env) && !env.fs.stat(lost)) {
    PartitionRepair plan(env, place, facts, sleep_ms);
    TRY(plan.run(false));
    for (RepairStep step : plan.steps()) {
      if (!step.file.ends_with(kLogSuffix)) continue;
      step.what = kLeftToTheNode;
      step.possible = false;
      steps.push_back(std::move(step));
    }
    const auto segments = list_partition(env.fs, place.dir).value_or(PartitionFiles()).segments;
    if (!segments.empty() && !check_inventory(env, place, segments.front(), segments.back())) {
      RepairStep& step = steps.emplace_back();
      step.file = join_path(place.dir, kInventoryFile);
      step.what = fmt::format("lists a lost segment, which {}", kLeftToTheNode);
      step.possible = false;
    }
    if (!steps.empty()) return {};
  }
  if (env.fs.stat(lost))
    console().warning(
        place.name() + ": dropping a damaged commit marker would leave a hanging transaction",
        {"if read_committed consumers then stall, run: " +
         spool_command("topics describe " + shell_word(place.topic))});
  TRY(tier::repair_manifest(env, place, apply, steps));
  if (!steps.empty() && !(apply && steps.back().possible)) return {};  // the rest needs it
  TRY_ASSIGN(const auto cuts, list_cut_files(env, place));
  PartitionRepair repair(env, place, facts, sleep_ms);
  const auto repaired = repair.run(apply);
  steps.insert(steps.end(), repair.steps().begin(), repair.steps().end());
  TRY(repaired);
  if (apply) TRY(unlink_if_there(env.fs, lost));
  return salvage_cut_files(env, place, cuts, apply, steps);
}

}  // namespace

int topics_repair(const TopicsCall& call) {
  if (call.args.has("yes") && call.args.has("dry-run"))
    return report_topics_error(
        Error{Errc::kUsage, 0, "--yes and --dry-run cannot be used together"});
  const bool apply = call.args.has("yes");
  const Store::Options options = store_options(call.engine);
  const auto store = apply ? Store::open_for_writing(options, call.engine.dir, false)
                           : Store::open(options, call.engine.dir);
  if (!store) return report_open_error(store.error(), call.engine.dir);
  if (apply && is_cluster_node((*store)->env()) && !(*store)->env().locks.take_over({}))
    return report_error(
        Error{Errc::kConflict, 0, fmt::format("'{}' is in use", call.engine.dir)}.with_hint(
            "stop the node first"));
  std::vector<Row> rows;
  const auto more = repair_list(**store, apply, rows);
  if (!more) return report_error(more.error());
  if (!*more) {
    const int printed = print_steps(rows, call.format);
    if (printed == status::kOk)
      console().event("nothing was changed",
                      {"add --yes to apply this repair and then check the partitions"});
    return printed;
  }
  DirectoryCheck directory(**store);
  if (const auto read = directory.run(); !read) return report_error(read.error());
  int result = status::kOk;
  const auto topics = choose_damaged(**store, directory, call, result);
  if (!topics) return report_topics_error(topics.error());
  if (topics->empty() && result != status::kOk) return result;

  for (const Finding& f : directory.findings()) {
    if (!f.damage()) continue;
    const bool checkpoint = is_checkpoint(**store, f.file);
    if (!checkpoint && !can_be_missing(**store, f.file)) {
      rows.push_back({"", -1, {f.file, f.position, f.first, f.last, "stays: " + f.what, false}});
      continue;
    }
    rows.push_back({"",
                    -1,
                    {f.file, 0, Offset(-1), Offset(-1),
                     checkpoint ? "is saved, and rebuilt from its readable lines"
                                : "is moved aside, and rebuilt when it is needed",
                     true}});
    if (!apply) continue;
    const auto mended = checkpoint ? mend_checkpoint(**store, f.file) : put_aside(**store, f.file);
    if (mended) continue;
    result = std::max(result, report_error(mended.error()));
    if (mended.error().code == Errc::kServed) return result;
  }
  for (const TopicInfo& t : *topics)
    for (const PartitionId p : t.partitions) {
      std::vector<RepairStep> steps;
      const auto done = repair_partition((*store)->env(), (*store)->place(t, p),
                                         directory.facts(t, p), apply, steps);
      for (const RepairStep& s : steps)
        rows.push_back({t.name, p.value(), s});
      if (done) continue;
      result = std::max(result, report_error(done.error()));
      const Errc code = done.error().code;
      if (code == Errc::kConflict || code == Errc::kServed) return result;
    }
  const int printed = print_steps(rows, call.format);
  if (printed != status::kOk) return printed;
  const bool stays =
      std::any_of(rows.begin(), rows.end(), [](const Row& r) { return !r.step.possible; });
  const bool would =
      !apply && std::any_of(rows.begin(), rows.end(), [](const Row& r) { return r.step.possible; });
  if (would) console().event("nothing was changed", {"add --yes to apply the repair"});
  return stays ? std::max(result, status::kDamaged) : result;
}

}  // namespace spool
