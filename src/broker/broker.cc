#include "broker/broker.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <future>
#include <set>
#include <sys/resource.h>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>

#include "base/clock.h"
#include "broker/context.h"
#include "broker/group/group_service.h"
#include "broker/handlers/fetch_session.h"
#include "broker/listeners.h"
#include "broker/metadata/cluster_id.h"
#include "broker/replication/cluster_node.h"
#include "broker/security/logins.h"
#include "broker/security/security_service.h"
#include "broker/security/session.h"
#include "broker/tier/tier_service.h"
#include "broker/txn/remote_txns.h"
#include "broker/txn/txn_service.h"
#include "group/membership.h"
#include "io/atomic_file.h"
#include "io/disk_watch.h"
#include "io/served_error.h"
#include "store/internal_topics.h"
#include "store/startup_defaults.h"

namespace spool::broker {

namespace {

/// Each partition needs its own sync, and concurrent syncs share journal commits and cache flushes.
constexpr std::size_t kWorkers = 16;
constexpr std::size_t kLoopsMax = 8;
constexpr std::chrono::seconds kTakeOver{10};
constexpr std::int64_t kSweepMs = 5000;
constexpr std::int64_t kClosedAgainMs = 600'000;
constexpr std::size_t kClosedMax = 1000;
/// Of a request by spool.sock: records may be longer there than any client's.
constexpr std::int64_t kLocalFrameBytesMax = std::int64_t{1} << 30;

std::size_t loop_count(std::size_t asked) {
  if (asked > 0) return asked;
  return std::clamp<std::size_t>(std::thread::hardware_concurrency(), 1, kLoopsMax);
}

net::ConnectionLimits limits_of(const Settings& settings) {
  net::ConnectionLimits out;
  out.frame_bytes_max = settings.number("socket.request.max.bytes");
  out.idle_ms = settings.number("connections.max.idle.ms");
  return out;
}

GroupConfig group_config(const Settings& settings) {
  GroupConfig out;
  out.min_session_timeout = GroupTime(settings.number("group.min.session.timeout.ms"));
  out.max_session_timeout = GroupTime(settings.number("group.max.session.timeout.ms"));
  out.initial_rebalance_delay = GroupTime(settings.number("group.initial.rebalance.delay.ms"));
  out.max_size = static_cast<std::size_t>(settings.number("group.max.size"));
  return out;
}

TxnConfig txn_config(const Settings& settings) {
  TxnConfig out;
  out.max_timeout = TxnTime(settings.number("transaction.max.timeout.ms"));
  out.id_expiration = TxnTime(settings.number("transactional.id.expiration.ms"));
  return out;
}

}  // namespace

Broker::Broker(Store& store, BrokerOptions options)
    : store_(store),
      options_(std::move(options)),
      settings_(options_.configs, options_.node_id),
      limits_(limits_of(settings_)),
      fetch_bytes_max_(settings_.number("fetch.max.bytes")),
      workers_(kWorkers),
      topics_(store, workers_),
      offsets_(store),
      metadata_(standalone_metadata(*this)),
      security_(std::make_unique<SecurityService>(*this)),
      logins_(std::make_unique<Logins>()),
      groups_(std::make_unique<GroupService>(*this, group_config(settings_))),
      transactions_(std::make_unique<TxnService>(*this, txn_config(settings_))),
      fetch_sessions_(std::make_unique<FetchSessions>()),
      tier_(std::make_unique<TierService>(*this)),
      monitor_(*this),
      upkeep_(*this),
      listeners_(std::make_unique<Listeners>(*this)) {}

Broker::~Broker() {
  (void)stop(0);
}

Result<void> Broker::start() {
  DiskWatch::instance().watch(store_.root());
  TRY(store_.env().locks.take_over(kTakeOver));
  // Members of groups here come over to us when they see it.
  TRY(MembersFile(store_.env().fs, store_.root()).count_server());
  TRY(settings_.load(store_.env()));
  TRY(security_->load());
  topics_.set_defaults(settings_.topic_defaults());
  topics_.set_transactional_id_expiration(settings_.number("transactional.id.expiration.ms"));
  if (cluster_) TRY(cluster_->publish_jobs());
  TRY(topics_.load());
  if (cluster_) {
    cluster_->prepare();
  } else {
    TRY_ASSIGN(cluster_id_, standalone_cluster_id(store_.env()));
  }
  const std::size_t loops = loop_count(options_.loops);
  for (std::size_t i = 0; i < loops; ++i)
    reactors_.push_back(std::make_unique<Reactor>());
  TRY(begin_coordinators());
  TRY(listeners_->open(reactors_.front()->loop, std::bind_front(&Broker::accept, this)));
  TRY(security_->record_protection());
  if (cluster_) TRY(begin_cluster());
  TRY(monitor_.start());
  const TopicConfig defaults = Settings(options_.configs, options_.node_id).topic_defaults();
  if (const auto saved = write_startup_defaults(store_.env(), defaults); !saved)
    log(saved.error().message());
  TRY(announce());
  for (auto& r : reactors_) {
    Reactor& reactor = *r;
    reactor.loop.after(kSweepMs, [this, &reactor] { sweep(reactor); });
    reactor.thread = std::thread([&reactor] { reactor.loop.run(); });
  }
  started_ = true;
  store_.env().locks.announced();
  upkeep_.begin();
  tier_->start_if_configured();
  ready_ = true;
  return {};
}

Result<void> Broker::begin_coordinators() {
  net::Loop& loop = reactors_.front()->loop;
  if (cluster_) {
    groups_->begin_elsewhere(loop);
    transactions_->begin_elsewhere(loop);
    return {};
  }
  offsets_.tell_appended([this](PartitionId partition) { offsets_grew(partition); });
  TRY_ASSIGN(const auto members, live_members(store_.env(), std::nullopt, {}));
  std::set<std::string> read_here;
  for (const LiveMember& m : members)
    read_here.insert(m.record.group);
  TRY(groups_->begin(loop, std::move(read_here)));
  return transactions_->begin(loop);
}

/// What groups commit is written past the topics, and some clients read it, to watch the groups.
void Broker::offsets_grew(PartitionId partition) {
  {
    const std::lock_guard guard(grew_mutex_);
    if (!grew_.insert(partition).second) return;
  }
  workers_.run([this, partition] {
    {
      const std::lock_guard guard(grew_mutex_);
      grew_.erase(partition);
    }
    // The topic is made by who writes the first one.
    if (!topics_.find(kOffsetsTopic)) (void)topics_.load();
    const TopicPtr topic = topics_.find(kOffsetsTopic);
    if (const auto p = topic ? topic->partition(partition.value()) : nullptr) p->follow_end();
  });
}

/// Coordinators are where their topics are led.
Result<void> Broker::begin_cluster() {
  offsets_.append_by([this](PartitionId partition, MutableBytes batch) -> Result<void> {
    const TopicPtr topic = topics_.find(kOffsetsTopic);
    const auto to = topic ? topic->partition(partition.value()) : nullptr;
    if (!to)
      return fail(Errc::kNotFound, fmt::format("topic '{}' does not exist yet", kOffsetsTopic));
    if (!to->takes_appends()) TRY(to->open());
    if (!to->enough_in_sync())
      return fail(Errc::kUnreachable,
                  to->place().name() + " has fewer in-sync replicas than min.insync.replicas");
    const Appended appended = to->append_own(batch);
    // Not a conflict, which would be the client's.
    if (appended.error == kafka::ErrorCode::kNotLeaderOrFollower)
      return fail(Errc::kUnreachable, to->place().name() + " is no longer led by this broker");
    if (appended.error != kafka::ErrorCode::kNone)
      return fail(kafka::local_error_of(appended.error, to->place().name(), appended.message));
    std::promise<bool> safe;
    to->when_on_disk(appended.upto, [&safe](bool ok) { safe.set_value(ok); });
    if (safe.get_future().get()) return {};
    return fail(Errc::kUnreachable, to->place().name() + " is no longer led by this broker");
  });
  offsets_.identify_topics_by([this](const std::string& name) {
    const auto topic = cluster_->image()->topic(name);
    return topic ? std::optional(topic->id) : std::nullopt;
  });
  offsets_.on_damage([this](Offset offset, const Error& error) {
    const TopicPtr topic = topics_.find(kOffsetsTopic);
    return topic && cluster_->scrubber().report({*topic->info.id, 0}, offset, error.message()) ==
                        DamageState::kLost;
  });
  cluster_->watch(std::string(kOffsetsTopic), [this](bool here) {
    if (!groups_->serve(here)) return false;
    // A topic may have been deleted while there was no coordinator. Those offsets are hidden from
    // clients already, so a failure costs nothing.
    if (here) groups_->write([this] { (void)offsets_.remove_deleted_topics(); });
    return true;
  });
  cluster_->watch(std::string(kTransactionTopic),
                  [this](bool here) { return transactions_->serve(here); });
  cluster_->answer_by([this](NodeId, std::string request, peer::Channel::Reply reply) {
    workers_.run([this, request = std::move(request), reply = std::move(reply)] {
      answer_remote(*this, request, reply);
    });
  });
  TRY_ASSIGN(const net::Address address, listeners_->registered_address());
  return cluster_->start(address);
}

void Broker::join_cluster(ClusterOptions options) {
  cluster_ = std::make_unique<ClusterNode>(*this, std::move(options));
  metadata_ = replicated_metadata(*this, *cluster_);
}

bool Broker::ready() const {
  return ready_ && !monitor_.disk_stalled() && !monitor_.directory_lost() &&
         (!cluster_ || cluster_->serving());
}

std::string Broker::why_not_ready() const {
  if (monitor_.disk_stalled())
    return fmt::format("the disk of '{}' has not answered for {} s{}", store_.root(),
                       monitor_.disk_wait_ms() / 1000,
                       cluster_ ? "; the other nodes take over until it does" : "");
  if (ready_ && monitor_.directory_lost())
    return fmt::format("the directory '{}', or its lock file or socket, was removed or replaced",
                       store_.root());
  return ready_ && cluster_ ? cluster_->why_not_serving() : "starting or stopping";
}

bool Broker::leads(std::string_view topic) const {
  if (!cluster_) return true;
  const TopicPtr found = topics_.find(topic);
  const auto partition = found ? found->partition(0) : nullptr;
  return partition && partition->standing() != Partition::Standing::kElsewhere;
}

cluster::ReplicationWindows* Broker::replication_windows() const {
  return cluster_ ? &cluster_->replication_windows() : nullptr;
}

/// `spool.server` says where the server is, to those who find the directory taken.
Result<void> Broker::announce() {
  std::string text = fmt::format("spool server 1\npid {}\nboot {}\n", ::getpid(),
                                 store_.env().fs.boot_id().value_or("unknown"));
  for (const net::Address& a : addresses())
    text += fmt::format("listen {}\n", net::format_address(a));
  auto written =
      replace_file(store_.env().fs, join_path(store_.root(), kServerFile),
                   with_checksum(std::move(text)), store_.env().file_mode, Durability::kNone);
  if (written || written.error().code != Errc::kNoSpace) return written;
  // Clients may delete what fills the disk; commands here do not find the server.
  log(written.error().message());
  return {};
}

std::vector<net::Address> Broker::addresses() const {
  return listeners_->addresses();
}

bool Broker::is_local(const net::Connection& connection) const {
  return listeners_->is_local(connection.listener());
}

void Broker::accept(int fd, const std::string& peer, std::size_t listener) {
  const auto before = static_cast<std::int64_t>(connections_.fetch_add(1));
  (void)topics_.few_descriptors();
  // Local commands are not kept out by too many clients, nor clients by those that never log in.
  // A descriptor that is reserved for files is never kept: the client's retry gets the freed one.
  const bool reserved = fd >= topics_.descriptors().end_of_clients();
  if ((reserved || before >= settings_.number("max.connections")) &&
      !listeners_->is_local(listener) && (!logins_->evict_one() || reserved)) {
    --connections_;
    ::close(fd);
    log("refused " + peer + ": too many connections; raise max.connections or the open file limit");
    return;
  }
  Reactor& reactor = *reactors_[next_reactor_++ % reactors_.size()];
  if (reactor.loop.here()) return adopt(reactor, fd, peer, listener);
  reactor.loop.post([this, &reactor, fd, peer, listener] { adopt(reactor, fd, peer, listener); });
}

void Broker::adopt(Reactor& reactor, int fd, const std::string& peer, std::size_t listener) {
  if (!address_limits_.acquire(settings_, peer)) {
    --connections_;
    ::close(fd);
    log("refused " + peer + ": too many connections from its address (max.connections.per.ip)");
    return;
  }
  const bool local = listeners_->is_local(listener);
  const auto session = std::make_shared<Session>(*this, listeners_->config(listener), local);
  net::Connection::Handlers handlers;
  handlers.on_frame = [this, session](const std::shared_ptr<net::Connection>& c, MutableBytes frame,
                                      std::uint64_t slot) {
    dispatch(*this, *session, c, frame, slot);
  };
  handlers.is_pipelined = is_pipelined;
  handlers.needs_client = needs_client;
  handlers.on_close = [this, &reactor, session](const std::shared_ptr<net::Connection>& c) {
    session->end();
    if (!c->nonsense().empty()) log_closed(*c, c->nonsense());
    if (reactor.connections.erase(c) > 0) {
      address_limits_.release(c->peer());
      --connections_;
    }
    groups_->forget(c.get());
    fetch_sessions_->end(c.get());
  };
  net::ConnectionLimits limits = limits_;
  if (local) limits.frame_bytes_max = std::max(limits.frame_bytes_max, kLocalFrameBytesMax);
  auto connection = net::Connection::begin(reactor.loop, fd, std::move(handlers), limits, peer,
                                           listener, listeners_->tls(listener));
  if (!connection) {
    address_limits_.release(peer);
    ::close(fd);
    --connections_;
    return;
  }
  reactor.connections.insert(connection);
  session->begin(connection, limits.frame_bytes_max);
}

void Broker::log_closed(const net::Connection& connection, const std::string& why) {
  const std::string& peer = connection.peer();
  const std::int64_t now = steady_ms();
  {
    const std::lock_guard guard(closed_mutex_);
    if (closed_.size() >= kClosedMax) closed_.clear();
    const auto [said, first] = closed_.emplace(peer.substr(0, peer.rfind(':')) + why, now);
    if (!first && now - said->second < kClosedAgainMs) return;
    said->second = now;
  }
  log("closed " + peer + ": " + why);
}

/// Ends connections on which nothing happens, closes the files of idle partitions, and picks up
/// renewed certificates.
void Broker::sweep(Reactor& reactor) {
  const std::int64_t now = reactor.loop.now_ms();
  std::vector<std::shared_ptr<net::Connection>> idle;
  for (const auto& c : reactor.connections)
    if ((!c->waits() || c->ended()) && now - c->last_used_ms() > limits_.idle_ms) idle.push_back(c);
  for (const auto& c : idle)
    c->close_for_good();
  if (&reactor == reactors_.front().get())
    workers_.run([this] {
      for (const TopicPtr& topic : topics_.all())
        for (const auto& partition : topic->partitions)
          if (partition) partition->park();
      (void)listeners_->reload_certificates();
    });
  reactor.loop.after(kSweepMs, [this, &reactor] { sweep(reactor); });
}

Result<void> Broker::stop(std::int64_t drain_ms) {
  ready_ = false;
  tier_->cancel();
  upkeep_.stop();
  if (!std::exchange(started_, false)) {
    monitor_.stop();
    listeners_->close();
    return {};
  }
  // Others lead on before clients notice.
  if (cluster_) cluster_->leave(drain_ms);
  groups_->end();
  std::mutex mutex;
  std::condition_variable changed;
  // The listeners are of the first loop, and are closed there.
  bool closed = false;
  reactors_.front()->loop.post([&] {
    listeners_->close();
    const std::lock_guard guard(mutex);
    closed = true;
    changed.notify_all();
  });
  {
    std::unique_lock guard(mutex);
    changed.wait(guard, [&] { return closed; });
  }
  for (auto& r : reactors_)
    r->loop.post([&reactor = *r] {
      const auto all = reactor.connections;
      for (const auto& c : all)
        c->finish();
    });
  // Consumers wait for records as long as they like.
  ends_ = true;
  for (const TopicPtr& topic : topics_.all())
    for (const auto& partition : topic->partitions)
      if (partition) partition->wake_clients();
  const auto end = std::chrono::steady_clock::now() + std::chrono::milliseconds(drain_ms);
  while (connections_ > 0 && std::chrono::steady_clock::now() < end)
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  for (auto& r : reactors_) {
    r->loop.post([&reactor = *r] {
      const auto all = reactor.connections;
      for (const auto& c : all)
        c->close_for_good();
    });
    r->loop.stop();
    r->thread.join();
  }
  monitor_.stop();  // who asks how it goes is answered until here
  if (cluster_) cluster_->stop();
  tier_->stop();
  groups_->stop();
  logins_->stop();
  judges_.stop();
  workers_.stop();
  reactors_.clear();
  offsets_.close();
  auto result = topics_.close();
  (void)store_.env().fs.unlink(join_path(store_.root(), kServerFile));
  return result;
}

}  // namespace spool::broker
