#include "backend/directory/tier_admin.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "backend/directory/server_options.h"
#include "base/backoff.h"
#include "log/appender.h"
#include "tier/offload.h"
#include "tier/owner.h"

namespace spool {

using tier::JobStatus;

TierAdmin::TierAdmin(Store& store) : store_(store), changes_(store, server_options()) {}

Result<JobStatus> TierAdmin::run(const tier::BrokerRequest& request,
                                 const std::function<Result<JobStatus>()>& here,
                                 const Progress& progress) {
  const auto locally = [&]() -> Result<std::string> {
    TRY(store_.env().locks.begin());
    TRY_ASSIGN(const JobStatus status, here());
    return tier::format_status(status);
  };
  for (Backoff pauses(2, 100);;) {
    TRY_ASSIGN(const std::string text, changes_.tier(locally, tier::format_request(request)));
    TRY_ASSIGN(const JobStatus status, tier::parse_status(text));
    if (progress) progress(status.done, status.total);
    if (status.state != JobStatus::State::kRunning) return status;
    TRY(store_.env().go_on());
    std::this_thread::sleep_for(std::chrono::milliseconds(pauses.next_ms()));
  }
}

Result<void> TierAdmin::set_store(const std::string& url) {
  const auto here = [&]() -> Result<JobStatus> {
    TRY(tier::set_store(store_, url, false));
    return JobStatus{};
  };
  TRY(run({.kind = Kind::kSetStore, .url = url}, here));
  return {};
}

Result<void> TierAdmin::purge() {
  const auto here = [&]() -> Result<JobStatus> {
    TRY(tier::purge_deleted(store_.env()));
    return JobStatus{};
  };
  TRY(run({.kind = Kind::kPurge}, here));
  return {};
}

Result<JobStatus> TierAdmin::offload(const PartitionPlace& place, Kind kind,
                                     const Progress& progress) {
  const LogEnv& env = store_.env();
  const auto here = [&]() -> Result<JobStatus> {
    if (kind == Kind::kOffload) TRY(end_if_expired(env, place));
    if (kind == Kind::kRollAndOffload && env.fs.stat(place.dir))
      TRY(Appender(env, place).end_segment());
    JobStatus status;
    const auto on_progress = [&](std::int64_t done, std::int64_t total) {
      status = {status.state, done, total};
      if (progress) progress(done, total);
    };
    TRY_ASSIGN(const bool blocked,
               tier::offload_partition(
                   env, place, {.upload = kind != Kind::kCleanUp, .progress = on_progress}));
    if (blocked) status.state = JobStatus::State::kBlocked;
    return status;
  };
  return run({.kind = kind, .topic = *place.topic_id, .partition = place.partition.value()}, here,
             progress);
}

}  // namespace spool
