#pragma once
/// The consensus with its files, its clock and its messages. All in the loop's thread.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "io/fs.h"
#include "net/loop.h"
#include "replication/peer/channel.h"
#include "replication/quorum/consensus.h"
#include "replication/quorum/disk.h"
#include "replication/quorum/message.h"
#include "replication/quorum/patient_clock.h"
#include "replication/quorum/quorum.h"
#include "replication/quorum/restored_voter.h"
#include "replication/quorum/vote_file.h"

namespace spool::quorum {

/// Says why on stderr and ends the process: after a failed write a voter must not go on, and
/// nothing that it would still do could help.
[[noreturn]] void end_process(const Error& why);

class Engine {
 public:
  struct Handlers {
    /// In the middle of a step.
    std::function<void(std::uint64_t index, std::string_view command)> apply;
    /// After each step; may take further ones.
    std::function<void()> stepped;
    std::function<void(const std::string&)> notice;
    std::function<void()> caught_up;
  };
  /// Answers that come when the engine is gone still find the loop.
  Engine(std::shared_ptr<net::Loop> loop, Fs& fs, const Options& options, peer::Channel& channel,
         StateMachine& machine, Handlers handlers);
  ~Engine();
  Engine(const Engine&) = delete;
  Engine& operator=(const Engine&) = delete;

  /// Reads the files behind `vote`, which exist.
  [[nodiscard]] Result<void> start(std::unique_ptr<VoteFile> vote, const std::string& address);
  [[nodiscard]] bool started() const { return consensus_ != nullptr; }
  /// Takes no more steps but those that the disk still owes; then calls `done`.
  void stop(std::function<void()> done);

  /// Anything that asks the consensus to do something.
  void step(const std::function<void(consensus*)>& call);
  [[nodiscard]] consensus_status status() const;
  /// All members, as this node acts on them.
  [[nodiscard]] std::vector<consensus_member> members() const;
  [[nodiscard]] const Promise& promise() const { return promise_; }
  [[nodiscard]] MemberId self() const { return member_id(promise_.node, promise_.life); }
  /// This node has seen itself among the members. The disk hears of it later.
  void settle();

  /// Another member stands in that term: this one does not for a while, once a term.
  void yield(const Candidacy& other);
  /// The highest term in which another one stood.
  [[nodiscard]] std::uint64_t yielded() const { return yielded_; }

  /// A message of the consensus that came from `from`.
  void receive(NodeId from, std::string text);

  /// A follower's last acknowledgement. Times are those of the loop.
  struct Progress {
    std::uint64_t term = 0;
    std::uint64_t stored = 0;
    std::int64_t contact_ms = 0;
    std::optional<std::int64_t> caught_up_ms;
  };
  [[nodiscard]] const std::map<MemberId, Progress>& progress() const { return progress_; }

 private:
  [[nodiscard]] consensus_host host();
  void store_promise(std::uint64_t term, std::uint64_t vote);
  void send(MemberId to, const consensus_message& message);
  void append(const consensus_entry* entries, unsigned count, void* request);
  void store_snapshot(const consensus_snapshot& from, bool installed, unsigned keep, void* request);
  void read_snapshot(void* request);
  /// Runs in this thread when the disk is done.
  void when_done(Disk::Job job, std::function<void(consensus*)> call);
  [[nodiscard]] bool silent() const { return options_.silent && options_.silent(); }
  void end_doubt();
  void arm();
  void finish_stop();

  const std::shared_ptr<net::Loop> loop_;
  Fs& fs_;
  const Options& options_;
  peer::Channel& channel_;
  StateMachine& machine_;
  const Handlers handlers_;

  std::unique_ptr<VoteFile> vote_;
  Promise promise_;
  std::unique_ptr<Disk> disk_;
  consensus* consensus_ = nullptr;
  std::map<MemberId, Progress> progress_;
  std::optional<RestoredVoter> restored_;
  PatientClock clock_;
  std::uint64_t yielded_ = 0;
  std::optional<net::Loop::TimerId> timer_;
  std::string state_;     ///< that the consensus looks at
  std::size_t owed_ = 0;  ///< jobs of the disk that are not done
  std::function<void()> stopped_;
  bool stepping_ = false;
  bool again_ = false;
  std::set<MemberId> installing_;  ///< who is being sent a snapshot
  /// A snapshot that came while one of ours was being stored.
  std::optional<std::pair<NodeId, std::string>> held_;
};

}  // namespace spool::quorum
