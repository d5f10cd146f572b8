#pragma once
/// A member of a group that a server keeps by the classic consumer protocol: it joins, says that it
/// is alive, and as the leader shares the partitions out among all members, by `range` or
/// `roundrobin`. It knows nothing of records and offsets.
///
/// A thread of its own speaks with the server, so that the member stays one while its user waits
/// for something else. The user looks at what it is told, state by state:
///
///   kJoining   nothing is ours yet, or nothing any more. Next: kAssigned, kFailed
///   kAssigned  the partitions of look() are ours. Next: kRevoked, kLost, kFailed
///   kRevoked   the group shares anew: what was read of them is to be committed, which still works,
///              and gave_up() said. Then kJoining. Whoever takes longer than the rebalance timeout
///              finds kLost
///   kLost      the group went on without us, and others may read them: nothing can be committed.
///              After gave_up() kJoining
///   kFailed    `error` says why: Errc::kUnreachable when the server has gone, Errc::kConflict when
///              the group does not take us. Final

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "client/connection.h"
#include "client/range_assignor.h"
#include "protocol/errors.h"

namespace spool::client {

/// For one thread; functions of the options are called by another one.
class GroupMember {
 public:
  enum class State : std::uint8_t { kJoining, kAssigned, kRevoked, kLost, kFailed };
  struct Seen {
    State state = State::kJoining;
    std::int32_t generation = -1;
    std::string member_id;
    Share share;
    std::optional<Error> error;
  };
  struct Options {
    std::string group;
    std::string client_id;
    /// Connects to the server; nullptr when there is none any more.
    std::function<Result<std::unique_ptr<Connection>>(Connection::Options)> connect;
    /// How many partitions a topic has; 0 when it is not there.
    std::function<Result<std::int32_t>(const std::string& topic)> partitions;
    /// The defaults of Kafka's clients, but for the heartbeats, which cost little here.
    std::int32_t session_timeout_ms = 45'000;
    std::int32_t rebalance_timeout_ms = 300'000;
    int heartbeat_ms = 250;
  };

  GroupMember(Options options, std::vector<std::string> topics);
  /// Leaves the group.
  ~GroupMember();
  GroupMember(const GroupMember&) = delete;
  GroupMember& operator=(const GroupMember&) = delete;

  [[nodiscard]] Seen look() const;
  /// Under kRevoked and kLost: nothing of it is read any more, and what could be committed is.
  void gave_up();
  /// The topics that are read from now on; the group shares anew when they are others.
  void subscribe(std::vector<std::string> topics);
  /// Readable when there is something new; drain() makes it silent again.
  [[nodiscard]] int fd() const { return news_fd_; }
  void drain() const;

 private:
  struct Joined {
    std::string member_id;
    std::string protocol;
    std::int32_t generation = -1;
    bool leads = false;
    std::vector<Subscriber> members;  ///< for the leader
  };
  enum class Next : std::uint8_t { kStay, kAgain, kLater };

  void run();
  [[nodiscard]] Result<void> live();
  [[nodiscard]] Result<std::unique_ptr<Connection>> connect(std::int64_t timeout_ms);
  [[nodiscard]] Result<Next> join();
  [[nodiscard]] Result<Next> sync(const Joined& joined);
  [[nodiscard]] Result<Next> after(kafka::ErrorCode error);
  [[nodiscard]] Result<void> stay();
  [[nodiscard]] Result<void> heartbeat();
  [[nodiscard]] bool topics_grew() const;
  void say_goodbye();
  /// From one state to another; nothing in any other one.
  void move(State from, State to);
  void set(State to, std::optional<Error> error);
  /// Until something is to be done, the server has gone, or the time has passed.
  void wait(int ms) const;

  const Options options_;
  int news_fd_ = -1;     ///< for the user
  int control_fd_ = -1;  ///< for the thread
  std::atomic<bool> stop_{false};
  std::atomic<std::int64_t> patient_until_ms_;  ///< calls to the server end then

  mutable std::mutex mutex_;  ///< guards what follows
  Seen seen_;
  std::vector<std::string> topics_;
  bool gave_up_ = false;
  bool resubscribed_ = false;

  // Of the thread alone.
  std::unique_ptr<Connection> connection_;
  std::string member_id_;
  std::int64_t elsewhere_since_ms_ = 0;  ///< another node keeps the group, the server says
  std::int64_t heard_ms_ = 0;            ///< when the server last counted us as a member
  bool leads_ = false;
  std::map<std::string, std::int32_t> counts_;  ///< what the leader shared out
  std::int64_t counted_ms_ = 0;
  std::thread thread_;
};

}  // namespace spool::client
