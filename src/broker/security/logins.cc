#include "broker/security/logins.h"

#include <algorithm>
#include <utility>

namespace spool::broker {

Logins::Task Logins::take(Queues& queues, const std::string& name, Ticket ticket) {
  const auto queue = queues.find(name);
  if (queue == queues.end()) return {};
  auto entry = queue->second.extract(ticket);
  if (queue->second.empty()) queues.erase(queue);
  return entry ? std::move(entry.mapped()) : Task();
}

Logins::Ticket Logins::add(const std::string& host, Task evict) {
  std::unique_lock guard(mutex_);
  const Ticket ticket = ++last_ticket_;
  pending_[host].emplace(ticket, std::move(evict));
  const bool full = ++pending_count_ > kPendingMax;
  guard.unlock();
  if (full) evict_one();
  return ticket;
}

void Logins::remove(const std::string& host, Ticket ticket) {
  const std::lock_guard guard(mutex_);
  if (take(pending_, host, ticket)) --pending_count_;
}

bool Logins::evict_one() {
  std::unique_lock guard(mutex_);
  if (pending_.empty()) return false;
  const auto host = std::max_element(pending_.begin(), pending_.end(), [](auto& a, auto& b) {
    if (a.second.size() != b.second.size()) return a.second.size() < b.second.size();
    return a.second.begin()->first > b.second.begin()->first;
  });
  const Task evict = take(pending_, host->first, host->second.begin()->first);
  --pending_count_;
  guard.unlock();
  evict();
  return true;
}

bool Logins::may_log(std::int64_t now_ms) {
  constexpr std::int64_t kLoginLogWindowMs = 60'000;
  constexpr std::size_t kLoginLogLines = 100;
  const std::lock_guard guard(mutex_);
  if (now_ms >= log_window_end_ms_) {
    log_window_end_ms_ = now_ms + kLoginLogWindowMs;
    failures_in_window_ = 0;
  }
  return ++failures_in_window_ <= kLoginLogLines;
}

void Logins::hash(const std::string& queue, Ticket ticket, Task task) {
  const std::lock_guard guard(mutex_);
  if (stopped_) return;
  hashes_[queue].emplace(ticket, std::move(task));
  if (!thread_.joinable()) thread_ = std::thread([this] { work(); });
  changed_.notify_one();
}

void Logins::cancel(const std::string& queue, Ticket ticket) {
  const std::lock_guard guard(mutex_);
  take(hashes_, queue, ticket);
}

void Logins::stop() {
  {
    const std::lock_guard guard(mutex_);
    stopped_ = true;
    hashes_.clear();
    changed_.notify_one();
  }
  if (thread_.joinable()) thread_.join();
}

void Logins::work() {
  std::string turn;
  for (;;) {
    std::unique_lock guard(mutex_);
    changed_.wait(guard, [this] { return stopped_ || !hashes_.empty(); });
    if (stopped_) return;
    auto queue = hashes_.upper_bound(turn);
    if (queue == hashes_.end()) queue = hashes_.begin();
    turn = queue->first;
    const Task task = take(hashes_, turn, queue->second.begin()->first);
    guard.unlock();
    task();
  }
}

}  // namespace spool::broker
