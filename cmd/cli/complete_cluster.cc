#include "cli/complete_cluster.h"

#include <algorithm>
#include <csignal>
#include <memory>
#include <sys/time.h>
#include <unistd.h>

#include "cli/cluster.h"
#include "remote/admin.h"

namespace spool {

namespace {

constexpr int kPatienceMs = 300;

/// Never given back: see leave_cluster().
remote::Client* live_client = nullptr;

void set_alarm(int ms) {
  const itimerval when{{0, 0}, {ms / 1000, ms % 1000 * 1000}};
  (void)::setitimer(ITIMER_REAL, &when, nullptr);
}

/// What `ask` finds out, within the time there is for all of it.
template <class Names>
Names in_time(const Args& args, Names (*ask)(remote::Client& client, const std::string& topic),
              const std::string& topic = {}) {
  (void)std::signal(SIGALRM, [](int) { ::_exit(0); });
  set_alarm(kPatienceMs);
  if (live_client == nullptr)
    if (const auto cluster = read_cluster_common(args)) {
      remote::Client::Options options;
      options.settings = cluster->settings;
      options.reach_ms = kPatienceMs;
      if (auto opened = remote::Client::open(remote::Client::Role::kConsumer, std::move(options)))
        live_client = opened->release();
    }
  Names names = live_client == nullptr ? Names() : ask(*live_client, topic);
  set_alarm(0);
  return names;
}

std::vector<std::string> ask_topics(remote::Client& from, const std::string& /*topic*/) {
  std::vector<std::string> out;
  if (const auto told = from.metadata(std::nullopt))
    for (const remote::TopicMeta& topic : told->topics)
      out.push_back(topic.name);
  return out;
}

std::vector<std::int32_t> ask_partitions(remote::Client& from, const std::string& topic) {
  std::vector<std::int32_t> out;
  if (const auto told = from.metadata(topic))
    for (const remote::PartitionMeta& p : told->topics.front().partitions)
      out.push_back(p.id.value());
  return out;
}

std::vector<std::string> ask_groups(remote::Client& from, const std::string& /*topic*/) {
  auto told = remote::Admin(from).list_groups();
  if (!told) return {};
  std::sort(told->begin(), told->end());
  return std::move(*told);
}

}  // namespace

std::vector<std::string> cluster_topics(const Args& args) {
  return in_time(args, ask_topics);
}
std::vector<std::int32_t> cluster_partitions(const Args& args, const std::string& topic) {
  return in_time(args, ask_partitions, topic);
}
std::vector<std::string> cluster_groups(const Args& args) {
  return in_time(args, ask_groups);
}

void leave_cluster() {
  if (live_client != nullptr) ::_exit(0);
}

}  // namespace spool
