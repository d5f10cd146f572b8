#include "backend/kafka/offset_retainer.h"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>

#include "backend/kafka/kafka_backend.h"
#include "backend/signals.h"
#include "client/cluster/consumer_groups.h"
#include "client/cluster/session.h"

namespace spool {
namespace {

constexpr std::int64_t kRetainMs = 5000;
constexpr std::int64_t kRetainAfterSignalMs = 2000;
/// A coordinator stores one commit after the other, and this many have to fit into the time limit.
constexpr std::size_t kCommitsAtOnceMax = 50;

std::string expiry_risk(const std::string& group) {
  return fmt::format("the offsets of group '{}' may expire while it is idle", group);
}

}  // namespace

void OffsetRetainer::report(const std::string& group, const Error& error) const {
  backend_.options().reporter.detail(fmt::format("{}: {}", expiry_risk(group), error.summary()));
}

Result<void> OffsetRetainer::send(std::span<const client::RepeatedCommit> commits) {
  *began_ms_ = steady_ms();
  if (!session_) {
    auto options = backend_.best_effort_options(kRetainMs);
    options.give_up = [began_ms = began_ms_] {
      return steady_ms() - *began_ms > (pending_signal() != 0 ? kRetainAfterSignalMs : kRetainMs);
    };
    TRY_ASSIGN(session_, remote::Session::create(options, kRetainMs, 0));
  }
  session_->expire();
  std::set<std::string> groups;
  for (const client::RepeatedCommit& commit : commits)
    groups.insert(commit.who.group);
  TRY_ASSIGN(const auto nodes, remote::group_coordinators(*session_, groups));
  std::map<client::Connection*, std::vector<client::RepeatedCommit>> by_coordinator;
  for (const client::RepeatedCommit& commit : commits) {
    const std::string& group = commit.who.group;
    TRY_ASSIGN(client::Connection* const coordinator, nodes.contains(group)
                                                          ? session_->broker(nodes.at(group))
                                                          : session_->group_coordinator(group));
    by_coordinator[coordinator].push_back(commit);
  }
  for (const auto& [coordinator, some] : by_coordinator) {
    TRY_ASSIGN(const auto codes, client::retain_offsets(*coordinator, some));
    for (std::size_t i = 0; i < codes.size(); ++i)
      if (codes[i] != kafka::ErrorCode::kNone)
        report(some[i].who.group, kafka::error_of(codes[i], "the commit"));
  }
  return {};
}

void OffsetRetainer::retain(std::vector<client::RepeatedCommit> commits) {
  std::erase_if(commits, [](const auto& commit) { return commit.offsets.empty(); });
  if (commits.empty() ||
      !backend_.native_or_warn(expiry_risk(commits.front().who.group), Level::kDetail))
    return;
  for (std::span rest(commits); !rest.empty();) {
    const auto some = rest.first(std::min(rest.size(), kCommitsAtOnceMax));
    if (const auto sent = send(some); !sent) {
      session_.reset();
      for (const client::RepeatedCommit& commit : rest)
        report(commit.who.group, sent.error());
      return;
    }
    rest = rest.subspan(some.size());
  }
}

}  // namespace spool
