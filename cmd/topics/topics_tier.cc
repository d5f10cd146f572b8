/// `spool topics tier`, `offload` and `restore URL`.

#include <algorithm>

#include <fmt/format.h>

#include "backend/directory/directory_admin.h"
#include "backend/directory/tier_admin.h"
#include "base/shell_words.h"
#include "cli/console.h"
#include "cli/progress.h"
#include "log/cluster_member.h"
#include "store/new_directory.h"
#include "tier/object_store.h"
#include "tier/owner.h"
#include "tier/restore.h"
#include "topics/topics_actions.h"
#include "topics/topics_partitions.h"

namespace spool {

namespace {

Result<int> print_store(TopicsCall& call) {
  TRY(call.open(Intent::kRead));
  TRY_ASSIGN(const auto file, read_tier_file(call.backend->store()->env()));
  if (!file)
    return fail(Errc::kNotFound, fmt::format("'{}' has no store", call.engine.dir),
                {"set one with 'spool topics tier URL'"});
  return call.print(file->url + '\n', {{"url", "owner"}, {{file->url, file->owner}}});
}

Result<void> offload_topic(TopicsCall& call, TierAdmin& admin, const TopicInfo& topic,
                           Progress& progress, std::int64_t& bytes) {
  if (!topic.ours || !topic.config.uses_store())
    return fail(Errc::kConflict, fmt::format("topic '{}' is not tiered", topic.name),
                {"to tier it, run: " + spool_command("topics alter " + shell_word(topic.name) +
                                                     " -c remote.storage.enable=true")});
  if (topic.config.remote_copy_disabled())
    console().report(
        {call.words.empty() || call.args.has("regex") ? Level::kRoutine : Level::kAdvice,
         fmt::format("topic '{}' uploads nothing: remote.log.copy.disable is true", topic.name)});
  TRY_ASSIGN(const auto partitions, chosen_partitions(call, topic));
  for (const PartitionId p : partitions) {
    const PartitionPlace place = call.backend->store()->place(topic, p);
    const auto status = admin.offload(
        place, call.args.has("roll") ? TierAdmin::Kind::kRollAndOffload : TierAdmin::Kind::kOffload,
        [&](std::int64_t done, std::int64_t total) {
          progress.update(bytes + done, 0, {done, total});
        });
    progress.clear();
    if (!status && status.error().code != Errc::kCorrupt) return fail(status.error());
    if (!status) {
      call.failed(status.error());
      continue;
    }
    bytes += status->done;
    console().detail(fmt::format("{}: uploaded {}", place.name(), human_bytes(status->done)));
    if (status->state == tier::JobStatus::State::kBlocked)
      console().event(place.name() +
                      ": some closed segments stay local until an open transaction ends or the "
                      "replicas catch up");
  }
  return {};
}

}  // namespace

Result<int> topics_tier(TopicsCall& call) {
  if (call.words.size() > 1) return fail(Errc::kUsage, "tier takes one URL");
  if (call.words.empty() && call.args.has("take-over"))
    return fail(Errc::kUsage, "--take-over needs the URL of the remote storage");
  if (call.words.empty()) return print_store(call);
  TRY_ASSIGN(const std::string url, tier::normalize_store_url(call.words.front()));
  TRY(call.open(Intent::kCreate));
  Store& store = *call.backend->store();
  if (call.args.has("take-over") && is_cluster_node(store.env())) {
    TRY_ASSIGN(const TierFile file, require_tier_file(store.env()));
    if (file.url != url)
      return fail(Errc::kConflict,
                  fmt::format("the remote storage of this cluster is '{}'", file.url));
    TRY(store.env().locks.take_over({}));  // fails while the node runs
  }
  TRY(call.args.has("take-over") ? tier::set_store(store, url, true)
                                 : TierAdmin(store).set_store(url));
  return status::kOk;
}

Result<int> topics_offload(TopicsCall& call) {
  TRY(check_partitions_option(call));
  TRY(call.open(Intent::kWrite));
  Store& store = *call.backend->store();
  TRY_ASSIGN(auto topics, choose_topics(*call.admin, call, call.result));
  if (topics.empty() && call.result != status::kOk) return call.result;
  TRY(require_tier_file(store.env()));
  if (call.words.empty() || call.args.has("regex"))
    std::erase_if(topics, [](const TopicInfo& t) { return !t.ours || !t.config.uses_store(); });
  TierAdmin admin(store);
  Progress progress(call.args, true);
  std::int64_t bytes = 0;
  for (const TopicInfo& topic : topics) {
    const auto done = offload_topic(call, admin, topic, progress, bytes);
    if (done) continue;
    // The other topics would fail in the same way.
    if (done.error().code == Errc::kUnreachable || done.error().code == Errc::kCancelled)
      return fail(done.error());
    call.failed(done.error());
  }
  TRY(admin.purge());
  return call.status_after(topics.size());
}

Result<int> topics_restore_store(TopicsCall& call) {
  const Store::Options engine = store_options(call.engine);
  tier::RestoreOptions options{.url = {},
                               .topics = {call.words.begin() + 1, call.words.end()},
                               .owner = call.args.value("owner").value_or(""),
                               .take_over = call.args.has("take-over"),
                               .reporter = engine.reporter,
                               .stop = engine.stop};
  TRY_ASSIGN(options.url, tier::normalize_store_url(call.words.front()));
  TRY_ASSIGN(tier::RestorePlan plan, tier::plan_restore(options));
  if (!call.args.has("dry-run")) {
    TRY(make_dirs_for_copy(engine.fs, call.engine.dir, engine.home,
                           tier::store_directory(options.url)));
    TRY(call.open(Intent::kCreate));
    TRY(tier::restore(*call.backend->store(), options, plan));
  }
  Table table{{"topic", "partition", "start_offset", "end_offset", "remote_bytes", "owner"}, {}};
  if (call.format == TableFormat::kText)
    table.columns = {"TOPIC", "PARTITION", "START-OFFSET", "END-OFFSET", "REMOTE-BYTES", "OWNER"};
  for (const auto& topic : plan.topics)
    for (const auto& [partition, log] : topic.partitions)
      table.rows.push_back({topic.entry.name, std::int64_t{partition.value()}, log->start.value(),
                            log->end().value(), log->bytes(), topic.owner});
  return print_out(format_table(table, call.format));
}

}  // namespace spool
