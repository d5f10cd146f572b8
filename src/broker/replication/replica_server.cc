#include "broker/replication/replica_server.h"

#include <algorithm>
#include <atomic>

#include <fmt/format.h>

#include "base/clock.h"
#include "replication/controller/pack.h"

namespace spool::broker {

namespace {

/// Of one partition in an answer.
constexpr std::int64_t kPartBytesMax = std::int64_t{4} << 20;
/// For all but records.
constexpr std::int64_t kHeadsBytesMax = std::int64_t{8} << 20;
static_assert(kReplicaAnswerBytesMax + kReplicaBatchBytesMax + kHeadsBytesMax <=
              std::int64_t{peer::kMessageBytesMax});

}  // namespace

/// One question until it is answered. look() runs in a worker, one at a time.
class ReplicaServer::Waiting : public std::enable_shared_from_this<Waiting> {
 public:
  Waiting(ReplicaServer& server, NodeId from, ReplicaFetch fetch, peer::Channel::Reply reply)
      : server_(server),
        from_(from),
        fetch_(std::move(fetch)),
        reply_(std::move(reply)),
        until_ms_(steady_ms() + fetch_.wait_ms) {
    for (const ReplicaAsk& ask : fetch_.parts) {
      const TopicPtr topic = server_.topics_.find(ask.topic);
      partitions_.push_back(topic ? topic->partition(ask.number) : nullptr);
    }
  }

  void look() {
    if (answered_) return;
    ReplicaFetched out;
    std::int64_t left = std::min(fetch_.bytes_max, kReplicaAnswerBytesMax);
    const std::int64_t now = steady_ms();
    const bool late = now >= until_ms_;
    ReplicationThrottle& throttle = server_.throttle_;
    const bool throttling = throttle.enabled();
    paused_.assign(fetch_.parts.size(), false);
    for (std::size_t i = 0; i < fetch_.parts.size(); ++i) {
      const ReplicaAsk& ask = fetch_.parts[i];
      ReplicaNews news;
      news.topic = ask.topic;
      news.number = ask.number;
      news.asked = ask.offset;
      news.error = kafka::ErrorCode::kUnknownTopicOrPartition;
      if (partitions_[i]) {
        const bool throttled = throttling && throttle.applies(ask, from_);
        const std::int64_t allowed = throttled ? throttle.available(now) : left;
        paused_[i] = allowed == 0;
        news = partitions_[i]->tell(from_, fetch_.life, ask,
                                    std::min({left, allowed, kPartBytesMax}), now);
        if (throttled) throttle.record(std::ssize(news.records));
        if (news.error == kafka::ErrorCode::kNone) server_.fetched_(partitions_[i]);
      }
      refuse_too_long(i, news);
      left -= static_cast<std::int64_t>(news.records.size());
      const bool says = news.error != kafka::ErrorCode::kNone || news.diverging ||
                        !news.records.empty() || news.log_start > ask.start ||
                        (late && news.high > ask.high);
      if (says) out.parts.push_back(std::move(news));
      if (left <= 0) break;
    }
    if (out.parts.empty() && !late) return wait();
    answered_ = true;
    reply_(cluster::pack(out));
  }

 private:
  /// A directory that was used alone may have such a batch.
  void refuse_too_long(std::size_t part, ReplicaNews& news) const {
    const auto size = static_cast<std::int64_t>(news.records.size());
    if (size <= kReplicaBatchBytesMax) return;
    server_.log_(fmt::format(
        "{}: cannot replicate the batch at offset {}: it has {} bytes, and the limit is {}",
        partitions_[part]->place().name(), news.asked.value(), size, kReplicaBatchBytesMax));
    news.records.clear();
    news.error = kafka::ErrorCode::kMessageTooLarge;
  }

  void wait() {
    if (!timed_) {
      timed_ = true;
      server_.loop_.post([self = shared_from_this()] {
        self->server_.loop_.after(std::max<std::int64_t>(self->until_ms_ - steady_ms(), 0),
                                  [self] { self->look_later(); });
      });
    }
    const auto told = std::make_shared<std::atomic<bool>>(false);
    tell_ = std::make_shared<std::function<void()>>([weak = weak_from_this(), told] {
      if (told->exchange(true)) return;
      if (const auto self = weak.lock()) self->look_later();
    });
    // Who is told within the loop below must not take it away.
    const auto tell = tell_;
    for (std::size_t i = 0; i < fetch_.parts.size(); ++i)
      if (partitions_[i])
        partitions_[i]->when_longer(paused_[i] ? partitions_[i]->log_end() : fetch_.parts[i].offset,
                                    tell);
  }
  void look_later() {
    if (answered_) return;
    server_.workers_.run([self = shared_from_this()] {
      const std::lock_guard one(self->mutex_);
      self->look();
    });
  }

  friend class ReplicaServer;
  ReplicaServer& server_;
  const NodeId from_;
  const ReplicaFetch fetch_;
  const peer::Channel::Reply reply_;
  const std::int64_t until_ms_;
  std::vector<std::shared_ptr<Partition>> partitions_;
  std::vector<bool> paused_;  ///< by the throttle: their backlog must not end the wait
  std::mutex mutex_;          ///< one look() at a time
  std::shared_ptr<std::function<void()>> tell_;
  bool timed_ = false;
  std::atomic<bool> answered_ = false;
};

void ReplicaServer::serve(NodeId from, const std::string& request, peer::Channel::Reply reply) {
  auto fetch = cluster::unpack<ReplicaFetch>(request);
  if (!fetch) return;  // it times out there
  workers_.run([this, from, fetch = *std::move(fetch), reply = std::move(reply)] {
    const auto waiting = std::make_shared<Waiting>(*this, from, fetch, reply);
    const std::lock_guard one(waiting->mutex_);
    waiting->look();
  });
}

}  // namespace spool::broker
