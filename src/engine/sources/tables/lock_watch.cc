#include "engine/sources/tables/lock_watch.h"

#include <chrono>

#include "base/signals_blocked.h"

namespace spool {
namespace {

constexpr std::chrono::milliseconds kLockLookEvery{200};

/// CREATE INDEX CONCURRENTLY waits for the transaction and not for a table, and holds up nobody.
constexpr const char* kLockWaitersQuery = R"sql(
  select from pg_locks waiter, pg_stat_activity scan
  where not granted and locktype = 'relation' and application_name = $1
    and scan.pid = any(pg_blocking_pids(waiter.pid)))sql";

}  // namespace

LockWatch::LockWatch(std::string url, std::string application_name)
    : url_(std::move(url)), application_name_(std::move(application_name)) {
  const SignalsBlocked blocked;
  thread_ = std::thread(&LockWatch::watch, this);
}

LockWatch::~LockWatch() {
  stop();
  thread_.join();
}

bool LockWatch::stop() {
  const std::lock_guard guard(mutex_);
  if (state_ == State::kWatching) state_ = State::kStopped;
  stopped_.notify_one();
  return state_ == State::kStopped;
}

void LockWatch::watch() {
  std::unique_ptr<Database> db;
  const auto is_over = [this] { return state_ != State::kWatching; };
  for (std::unique_lock guard(mutex_); !stopped_.wait_for(guard, kLockLookEvery, is_over);) {
    guard.unlock();
    if (!db) db = open_database(url_).value_or(nullptr);
    // A server without a free connection may have one at the next look.
    if (db && !look(*db)) db.reset();
    guard.lock();
  }
  if (db) db->rollback();
}

Result<void> LockWatch::look(Database& db) {
  // A transaction keeps its connection, in a pool that the waiting application is about to fill.
  if (!db.in_transaction()) TRY(db.query("begin isolation level read committed"));
  TRY(db.send("select pg_stat_clear_snapshot()"));
  TRY_ASSIGN(const auto rows, db.query(kLockWaitersQuery, {{application_name_}}));
  if (rows.size() == 1) return {};  // This is the row of the first statement.
  {
    const std::lock_guard guard(mutex_);
    if (state_ != State::kWatching) return {};
    state_ = State::kGaveWay;
  }
  TRY(db.query("select pg_terminate_backend(pid) from pg_stat_activity where application_name = $1",
               {{application_name_}}));
  return {};
}

}  // namespace spool
