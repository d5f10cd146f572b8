#include "engine/backup/single_copies.h"

#include <fmt/format.h>

#include "backend/directory/node_view.h"
#include "backend/resume/checkpoint_copies.h"
#include "base/shell_words.h"
#include "engine/backup/topic_list.h"
#include "store/brokers_file.h"
#include "store/jobs_topic.h"

namespace spool::backup {

void report_single_copies(const Store::Options& options, const std::string& root,
                          const Reporter& reporter) {
  const auto cluster = BrokersFile::read(options.fs, root);
  if (!cluster || cluster->nodes.size() == 1) return;
  const auto node = view_node(options.fs, root, {});
  const auto store = Store::open(options, root);
  if (!node || !store) return;
  if (const auto& topics = node->single_copies; !topics.empty())
    reporter.warning("there is only one copy of " + topic_list({topics.begin(), topics.end()}),
                     {"to add replicas, run: " +
                      spool_command(fmt::format("topics reassign -r {} --execute",
                                                std::min<std::size_t>(cluster->nodes.size(), 3)))});
  const LogEnv& env = (*store)->env();
  std::vector<CheckpointCopy> copies;
  if (auto files = read_job_files(env))
    for (auto& [name, file] : *files)
      copies.push_back(CheckpointCopy::of_file(name, std::move(file)));
  for (auto& [job, record] : read_jobs_topic(**store).value_or(ReplicatedJobs()))
    copies.push_back(CheckpointCopy::of_record(job, std::move(record)));
  for (const CheckpointCopy* copy : latest_copies(copies, cluster->own_directory()))
    if (copy->place == CheckpointCopy::Place::kOffer ||
        (copy->place == CheckpointCopy::Place::kMirror && env.fs.stat(copy->file.resume_path)))
      reporter.warning(
          fmt::format("the checkpoint of '{}' is only on this machine", copy->file.resume_path),
          {"when its topics have replicas, run it once, or restart it if it follows its input",
           fmt::format("on a secured cluster, the job needs rights on the topic '{}'",
                       kJobsTopic)});
}

}  // namespace spool::backup
