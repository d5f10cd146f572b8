#include "endpoint/complete_names.h"

#include <csignal>
#include <sys/time.h>
#include <unistd.h>

#include "backend/admin.h"
#include "cli/console.h"
#include "endpoint/endpoint.h"

namespace spool {
namespace {

constexpr int kCompletionMs = 300;

void set_alarm(int ms) {
  const itimerval when{{0, 0}, {ms / 1000, ms % 1000 * 1000}};
  (void)::setitimer(ITIMER_REAL, &when, nullptr);
}

}  // namespace

template <class Query>
auto StoredNames::look_up(const NamePlace& place, const Query& query) {
  const auto run = [&]() -> std::invoke_result_t<Query, Admin&> {
    std::vector<std::string> words = place.cluster;
    words.push_back("--quiet");
    if (place.dir) words.push_back("--dir=" + *place.dir);
    TRY_ASSIGN(const Args args, parse_options(CommandDef{}, words));
    configure_console("", args);
    TRY_ASSIGN(Endpoint endpoint, read_endpoint("", args));
    endpoint.engine.reporter = {};
    if (endpoint.cluster) {
      used_network_ = true;
      (void)std::signal(SIGALRM, [](int) { ::_exit(0); });
      set_alarm(kCompletionMs);
    }
    TRY_ASSIGN(auto backend, endpoint.open(Intent::kRead));
    TRY_ASSIGN(const auto admin, backends_.emplace_back(std::move(backend))->admin());
    return query(*admin);
  };
  auto found = run();
  if (used_network_) set_alarm(0);
  return found ? std::move(*found) : typename decltype(found)::value_type();
}

std::vector<std::string> StoredNames::topics(const NamePlace& place) {
  std::vector<std::string> out;
  for (const TopicInfo& topic : look_up(place, [](Admin& admin) { return admin.list_topics(); }))
    out.push_back(topic.name);
  return out;
}

std::vector<std::int32_t> StoredNames::partitions(const NamePlace& place,
                                                  const std::string& topic) {
  const TopicInfo info = look_up(place, [&](Admin& admin) { return admin.find_topic(topic); });
  std::vector<std::int32_t> out;
  for (const PartitionId p : info.partitions)
    out.push_back(p.value());
  return out;
}

std::vector<std::string> StoredNames::groups(const NamePlace& place) {
  return look_up(place, [](Admin& admin) { return admin.list_groups(true); });
}

std::vector<std::string> StoredNames::profiles(const std::optional<std::string>& file) {
  return profiles_in(file);
}

void StoredNames::exit_if_connected() const {
  if (used_network_) ::_exit(0);
}

}  // namespace spool
