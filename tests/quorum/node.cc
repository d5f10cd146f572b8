// A node of a quorum as a process of its own, for soak.py, which kills and stops it.
//
//   node ID DIR ID@HOST:PORT,.. [ELECTION_MS]
//
// Its state is the list of the commands. A line on stdin is answered on stdout:
//
//   put COMMAND   put COMMAND INDEX | refused COMMAND | unknown COMMAND
//   state         state LEADER READY COUNT VOTERS
//   list          list COMMAND..   (of all, in order)
//   remove ID     removed | failed REASON

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <mutex>
#include <string>

#include <fmt/format.h>

#include "replication/quorum/quorum.h"

namespace {

using spool::Errc;
using spool::Result;
using spool::peer::TcpChannel;

class List final : public spool::quorum::StateMachine {
 public:
  void apply(std::uint64_t /*index*/, std::string_view command) override {
    const std::lock_guard guard(mutex_);
    text_ += ' ';
    text_ += command;
    ++count_;
  }
  [[nodiscard]] std::string snapshot() const override {
    const std::lock_guard guard(mutex_);
    return text_;
  }
  [[nodiscard]] Result<void> restore(std::string_view snapshot) override {
    const std::lock_guard guard(mutex_);
    text_ = snapshot;
    count_ = std::count(text_.begin(), text_.end(), ' ');
    return {};
  }
  [[nodiscard]] std::ptrdiff_t count() const {
    const std::lock_guard guard(mutex_);
    return count_;
  }

 private:
  mutable std::mutex mutex_;  ///< guards all below
  std::string text_;
  std::ptrdiff_t count_ = 0;
};

void say(const std::string& line) {
  static std::mutex mutex;
  const std::lock_guard guard(mutex);
  fmt::print("{}\n", line);
  (void)std::fflush(stdout);
}

int fail_with(const spool::Error& error) {
  fmt::print(stderr, "{}\n", error.message());
  return EXIT_FAILURE;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 4) return EXIT_FAILURE;
  spool::peer::Options peers{.self = std::atoi(argv[1])};
  spool::quorum::Options options{.dir = argv[2], .snapshot_after = 200, .keep_behind = 100};
  if (argc > 4) {
    options.election_ms = std::atoi(argv[4]);
    options.heartbeat_ms = options.election_ms / 5;
  }
  std::string list = argv[3];
  while (!list.empty()) {
    const std::string one = list.substr(0, list.find(','));
    list.erase(0, one.size() + 1);
    const auto address = spool::net::parse_address(one.substr(one.find('@') + 1));
    if (!address) return fail_with(address.error());
    const int id = std::atoi(one.c_str());
    peers.peers[id] = *address;
    options.peers.push_back({id, *address, {}});
  }
  peers.listen = peers.peers[peers.self];
  const auto notice = [](const std::string& text) { fmt::print(stderr, "{}\n", text); };
  peers.notice = notice;
  const auto channel = TcpChannel::open(peers);
  if (!channel) return fail_with(channel.error());
  List machine;
  const auto quorum = spool::quorum::open(
      options, **channel, machine,
      {.notice = notice, .refused = [](const spool::Error& why) { std::_Exit(fail_with(why)); }});
  if (!quorum) return fail_with(quorum.error());

  for (std::string line; std::getline(std::cin, line);) {
    const std::string word = line.substr(0, line.find(' '));
    const std::string rest = line.size() > word.size() ? line.substr(word.size() + 1) : "";
    if (word == "put")
      (*quorum)->propose(rest, [rest](const Result<std::uint64_t>& index) {
        if (index) return say(fmt::format("put {} {}", rest, *index));
        say((index.error().code == Errc::kConflict ? "refused " : "unknown ") + rest);
      });
    if (word == "state") {
      const auto leads = (*quorum)->leadership();
      const auto members = (*quorum)->members();
      const auto voters = std::count_if(members.begin(), members.end(), [](const auto& m) {
        return m.role == spool::quorum::Role::kVoter;
      });
      say(fmt::format("state {} {} {} {}", leads.leader, leads.ready ? 1 : 0, machine.count(),
                      voters));
    }
    if (word == "list") say("list" + machine.snapshot());
    if (word == "remove")
      (*quorum)->remove(std::atoi(rest.c_str()), [](const Result<std::uint64_t>& done) {
        say(done ? "removed" : "failed " + done.error().message());
      });
  }
  return EXIT_SUCCESS;
}
