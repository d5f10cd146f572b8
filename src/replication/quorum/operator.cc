#include <algorithm>
#include <chrono>
#include <future>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "replication/quorum/message.h"
#include "replication/quorum/quorum.h"

namespace spool::quorum {

namespace {

using std::chrono::duration_cast, std::chrono::milliseconds, std::chrono::steady_clock;

constexpr milliseconds kAgain{50};

/// Each of them passes it on to the one that leads, if there is one.
Result<void> give(const peer::Options& nodes, const Order& order, std::int64_t timeout_ms) {
  const auto end = steady_clock::now() + milliseconds(timeout_ms);
  peer::Options options = nodes;
  options.self = peer::kAnybody;
  options.listen = {"127.0.0.1", 0, false};
  options.notice = {};
  TRY_ASSIGN(const auto channel, peer::TcpChannel::open(options));
  Error last{Errc::kUnreachable, 0, "cannot reach any node of the cluster"};
  bool perhaps_done = false;
  while (true) {
    for (const auto& entry : options.peers) {
      const std::int64_t left = duration_cast<milliseconds>(end - steady_clock::now()).count();
      if (left <= 0)
        return fail(Errc::kUnreachable, std::move(last.context), std::move(last.hints));
      std::promise<Result<std::uint64_t>> outcome;
      bool answered = false;
      channel->call(entry.first, peer::Kind::kRaft, encode(order), left,
                    [&outcome, &answered](const Result<std::string>& got) {
                      answered = got.has_value();
                      outcome.set_value(got ? decode_outcome(*got)
                                            : Result<std::uint64_t>(fail(got.error())));
                    });
      const auto got = outcome.get_future().get();
      if (got) return {};
      const Errc code = got.error().code;
      if (perhaps_done && order.wish != Wish::kTransfer && code == Errc::kNotFound) return {};
      // Who does not lead, or cannot be reached, has done nothing, unless it was to remove itself.
      perhaps_done = perhaps_done || code == Errc::kTimeout || code == Errc::kCancelled ||
                     (!answered && entry.first == order.node);
      // A time-out says less than what went wrong before.
      if (code != Errc::kTimeout) last = got.error();
      // Asked again it does no harm, and may find a leader.
      if (code != Errc::kUnreachable && code != Errc::kCancelled && code != Errc::kTimeout)
        return fail(std::move(last));
    }
    std::this_thread::sleep_for(kAgain);
  }
}

}  // namespace

Result<void> remove_node(const peer::Options& nodes, NodeId node, std::int64_t timeout_ms,
                         bool force) {
  return give(nodes, {force ? Wish::kForceRemove : Wish::kRemove, node}, timeout_ms);
}

Result<void> transfer_leader(const peer::Options& nodes, NodeId node, std::int64_t timeout_ms) {
  return give(nodes, {Wish::kTransfer, node}, timeout_ms);
}

}  // namespace spool::quorum
