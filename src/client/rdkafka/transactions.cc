#include "client/rdkafka/transactions.h"

#include <algorithm>
#include <memory>
#include <string>

#include <fmt/format.h>

#include "base/clock.h"
#include "client/cluster/native_transactions.h"
#include "client/cluster/retry.h"
#include "client/rdkafka/partition_list.h"

namespace spool::remote {

namespace {

/// A call that is not done in that time is to be called again, and goes on.
constexpr int kTransactionTickMs = 200;
constexpr int kOffsetsFirstTryMs = 4000;
constexpr int kOffsetsLongestTryMs = 16'000;
constexpr std::int64_t kShownMs = 5000;

}  // namespace

Result<void> Transactions::until_done(const char* what, const Call& call, Permissions needs) {
  Client& client = producer_.client();
  const Rdkafka& rd = client.rd();
  const std::int64_t limit_ms =
      std::max(producer_.options().timeout_ms.value_or(INT64_MAX), kSilenceMinMs);
  for (std::int64_t since = steady_ms();;) {
    rd_kafka_error_t* const error = call(kTransactionTickMs);
    if (error == nullptr) return {};
    const auto code = rd.error_code(error);
    const std::string why = rd.error_string(error);
    const bool again = rd.error_is_retriable(error) != 0;
    for (Permission& need : producer_.permissions())
      if (std::ranges::count(needs, need.denial, &Permission::denial) == 0)
        needs.push_back(std::move(need));
    Error failure = transaction_error(rd, *error, what, needs);
    rd.error_destroy(error);
    client.take_events();
    if (client.gives_up()) return fail(Errc::kCancelled, "cancelled");
    if (auto refusal = client.refusal()) return fail(std::move(*refusal));
    if (code == RD_KAFKA_RESP_ERR_INVALID_TRANSACTION_TIMEOUT) return fail(refused_timeout(what));
    if (failure.code == Errc::kDenied) return fail(std::move(failure));
    if (producer_.throttled()) since = steady_ms();
    if (again && steady_ms() - since > limit_ms)
      return fail(Errc::kUnreachable, fmt::format("{}: no response for {} ms", what, limit_ms));
    if (again) continue;
    if (failure.code != Errc::kFenced && has_moved(code))
      return fail(Errc::kConflict, what + (": " + why));
    return fail(std::move(failure));
  }
}

Result<void> Transactions::init() {
  TRY(producer_.client().reach());  // from here on a lost connection is retried
  return until_done("cannot initialize transactions", [&](int timeout_ms) {
    return producer_.client().rd().init_transactions(producer_.client().handle(), timeout_ms);
  });
}

bool Transactions::needs_new_epoch() const {
  const Producer::Sent& sent = producer_.sent();
  return sent.end_txn > 1 || sent.txn_offset_commit > 1;
}

Result<void> Transactions::begin() {
  if (!needs_new_epoch()) {
    producer_.sent().end_txn = 0;
    producer_.sent().txn_offset_commit = 0;
  }
  return until_done("cannot begin a transaction", [&](int /*timeout_ms*/) {
    return producer_.client().rd().begin_transaction(producer_.client().handle());
  });
}

Result<void> Transactions::add_offsets(const GroupCommit& commit) {
  const Rdkafka& rd = producer_.client().rd();
  const auto* const who =
      static_cast<const rd_kafka_consumer_group_metadata_t*>(commit.member.opaque.get());
  const Partitions list = make_list(rd, commit.offsets, commit.metadata);
  // Unlike the other calls, this one starts over, so a distant cluster needs a longer try.
  int timeout_ms = kOffsetsFirstTryMs / 2;
  const auto send = [&](int /*tick_ms*/) {
    timeout_ms = std::min(2 * timeout_ms, kOffsetsLongestTryMs);
    return rd.send_offsets_to_transaction(producer_.client().handle(), list.get(), who, timeout_ms);
  };
  return until_done("cannot commit the group's offsets", send,
                    {on_group("READ", commit.member.group), on_topics("READ", topics_of(*list))});
}

Result<void> Transactions::commit() {
  auto done = until_done("cannot commit the transaction", [&](int timeout_ms) {
    return producer_.client().rd().commit_transaction(producer_.client().handle(), timeout_ms);
  });
  if (done || done.error().code != Errc::kCancelled) return done;
  return fail(Errc::kCancelled, std::string(kUnconfirmedCommit));
}

Result<void> Transactions::abort() {
  return until_done("cannot abort the transaction", [&](int timeout_ms) {
    return producer_.client().rd().abort_transaction(producer_.client().handle(), timeout_ms);
  });
}

void wait_until_shown(const Client::Options& options, const std::string& id, bool id_is_random) {
  const std::int64_t end = steady_ms() + kShownMs;
  Client::Options asking = options;
  asking.give_up = [&] { return steady_ms() > end || (options.give_up && options.give_up()); };
  const auto session = Session::open(asking, 0);
  if (!session) return;
  NativeTransactions transactions(**session, id);
  transactions.wait_until_visible([&] {
    if (id_is_random) (void)transactions.fence();  // it fences nobody
  });
}

}  // namespace spool::remote
