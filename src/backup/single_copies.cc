#include "backup/single_copies.h"

#include <fmt/format.h>

#include "backend/directory/node_view.h"
#include "backup/topic_list.h"
#include "base/shell_words.h"
#include "store/brokers_file.h"
#include "store/job_records.h"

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
  for (const JobFileName& name : list_job_files(env).value_or(std::vector<JobFileName>()))
    if (const auto job = JobFile::read(env.fs, name.path(env));
        job && (name.is_offer || env.fs.stat(job->resume_path)))
      reporter.warning(
          fmt::format("the checkpoint of '{}' is only on this machine", job->resume_path),
          {"when its topics have replicas, run it once, or restart it if it follows its input",
           fmt::format("on a secured cluster, the job needs rights on the topic '{}'",
                       kJobsTopic)});
}

}  // namespace spool::backup
