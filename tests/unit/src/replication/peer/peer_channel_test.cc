#include <arpa/inet.h>
#include <condition_variable>
#include <future>
#include <mutex>
#include <netinet/in.h>
#include <set>
#include <sys/socket.h>

#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include "replication/peer/channel.h"
#include "replication/peer/frames.h"
#include "replication/peer/tls.h"
#include "support/certificates.h"
#include "support/free_addresses.h"

namespace spool::peer {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;
using test::free_addresses;

constexpr auto kPatience = std::chrono::seconds(20);

/// What the channels' threads tell the test's.
class Log {
 public:
  void add(std::string line) {
    const std::lock_guard guard(mutex_);
    lines_.push_back(std::move(line));
    changed_.notify_all();
  }
  [[nodiscard]] bool has(const std::string& line, steady_clock::duration patience = kPatience) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, patience, [&] {
      return std::find(lines_.begin(), lines_.end(), line) != lines_.end();
    });
  }
  [[nodiscard]] bool has_lines(std::size_t count) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, kPatience, [&] { return lines_.size() >= count; });
  }
  [[nodiscard]] bool mentions(const std::string& text) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, kPatience, [&] {
      return std::any_of(lines_.begin(), lines_.end(), [&](const std::string& line) {
        return line.find(text) != std::string::npos;
      });
    });
  }
  [[nodiscard]] std::vector<std::string> lines() {
    const std::lock_guard guard(mutex_);
    return lines_;
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<std::string> lines_;
};

class PeerThreads : public ::testing::Test {
 protected:
  std::unique_ptr<TcpChannel> open(NodeId self, Options more = {}) {
    more.self = self;
    more.listen = addresses[self];
    more.peers = addresses;
    more.notice = [this](const std::string& text) { log.add(text); };
    auto channel = TcpChannel::open(more);
    EXPECT_TRUE(channel) << channel.error().message();
    return channel ? std::move(*channel) : nullptr;
  }
  /// What a call gives: the answer, or the code of the error.
  static std::string ask(Channel& channel, NodeId to, std::string request,
                         Kind kind = Kind::kController, std::int64_t timeout_ms = 20000) {
    std::promise<std::string> answer;
    channel.call(to, kind, std::move(request), timeout_ms, [&answer](Result<std::string> got) {
      answer.set_value(got ? *got : fmt::format("error {}", static_cast<int>(got.error().code)));
    });
    return answer.get_future().get();
  }
  static std::string error(Errc code) { return fmt::format("error {}", static_cast<int>(code)); }
  /// Until the other one answers.
  static bool reaches(Channel& channel, NodeId to) {
    const auto end = steady_clock::now() + kPatience;
    while (steady_clock::now() < end) {
      if (ask(channel, to, "there?", Kind::kController, 1000) == "there? yes") return true;
      std::this_thread::sleep_for(milliseconds(5));
    }
    return false;
  }
  static void answer_yes(Channel& channel) {
    channel.serve(Kind::kController, [](NodeId, const std::string& request,
                                        const Channel::Reply& reply) { reply(request + " yes"); });
  }

  Log log;
  std::map<NodeId, net::Address> addresses = free_addresses({1, 2, 3});
};

TEST_F(PeerThreads, CallsAreAnsweredRefusedOrTimeOut) {
  const auto one = open(1);
  const auto two = open(2);
  answer_yes(*two);
  two->serve(Kind::kForward, [](NodeId, const std::string&, const Channel::Reply&) {});
  ASSERT_TRUE(reaches(*one, 2));
  EXPECT_EQ(ask(*one, 2, "is it you?"), "is it you? yes");
  EXPECT_EQ(ask(*one, 2, "x", Kind::kReplicaFetch), error(Errc::kUnsupported));
  EXPECT_EQ(ask(*one, 2, "x", Kind::kForward, 50), error(Errc::kTimeout));
  EXPECT_EQ(ask(*one, 3, "x"), error(Errc::kUnreachable));
  EXPECT_EQ(ask(*one, 9, "x"), error(Errc::kUnreachable));
}

TEST_F(PeerThreads, MessagesArriveInOrderAndPassALongRequest) {
  const auto one = open(1);
  const auto two = open(2);
  answer_yes(*two);
  ASSERT_TRUE(reaches(*one, 2));
  two->serve(Kind::kRaft, [this](NodeId from, const std::string& text, const Channel::Reply&) {
    log.add(fmt::format("{}: {}", from, text));
  });
  two->serve(Kind::kForward, [this](NodeId, const std::string& text, const Channel::Reply& reply) {
    log.add("long");
    reply(std::to_string(text.size()));
  });
  std::promise<std::string> answer;
#ifdef __SANITIZE_THREAD__
  // Growing a larger buffer can stall the receiver for longer than the sender's TCP timeout.
  const std::size_t bytes = kMessageBytesMax / 8;
#else
  const std::size_t bytes = kMessageBytesMax;
#endif
  one->call(2, Kind::kForward, std::string(bytes, 'x'), 60000,
            [&answer](const Result<std::string>& got) { answer.set_value(got.value_or("none")); });
  for (int i = 0; i < 3; ++i)
    one->send(2, Kind::kRaft, std::to_string(i));
  EXPECT_EQ(answer.get_future().get(), std::to_string(bytes));
  EXPECT_EQ(log.lines(), (std::vector<std::string>{"1: 0", "1: 1", "1: 2", "long"}));
}

TEST_F(PeerThreads, ADeadProcessIsToldOnceAndItsReturnIsNoticed) {
  const auto one = open(1);
  one->on_gone([this](NodeId node) { log.add(fmt::format("gone {}", node)); });
  auto two = open(2);
  answer_yes(*two);
  ASSERT_TRUE(reaches(*one, 2));
  EXPECT_TRUE(log.lines().empty());
  for (std::size_t life = 1; life <= 2; ++life) {
    two.reset();
    ASSERT_TRUE(log.has_lines(life));
    EXPECT_EQ(ask(*one, 2, "x"), error(Errc::kUnreachable));
    two = open(2);
    answer_yes(*two);
    ASSERT_TRUE(reaches(*one, 2));
    EXPECT_EQ(log.lines(), std::vector<std::string>(life, "gone 2"));
  }
}

TEST_F(PeerThreads, WhatWasSentWhileConnectingArrives) {
  const auto two = open(2);
  two->serve(Kind::kRaft,
             [this](NodeId, const std::string& text, const Channel::Reply&) { log.add(text); });
  const auto one = open(1);
  one->send(2, Kind::kRaft, "first");
  EXPECT_TRUE(log.has("first"));
}

TEST_F(PeerThreads, NodesOfAnotherClusterAreRefused) {
  const auto one = open(1, {.cluster_id = "red"});
  const auto two = open(2, {.cluster_id = "blue"});
  const auto fresh = open(3);
  answer_yes(*one);
  answer_yes(*two);
  EXPECT_TRUE(log.mentions("node 1 is a member of cluster red, node 2 of cluster blue"));
  EXPECT_TRUE(reaches(*fresh, 1));
  EXPECT_TRUE(reaches(*fresh, 2));
  EXPECT_EQ(ask(*one, 2, "x"), error(Errc::kUnreachable));
  fresh->set_cluster_id("red");
  answer_yes(*fresh);
  EXPECT_TRUE(reaches(*one, 3));
}

TEST_F(PeerThreads, AnotherNodeAtTheAddressIsRefused) {
  std::swap(addresses[2], addresses[3]);
  const auto three = open(3);
  std::swap(addresses[2], addresses[3]);
  const auto one = open(1);
  EXPECT_TRUE(log.mentions("this is node 3, not node 2"));
  EXPECT_EQ(ask(*one, 2, "x"), error(Errc::kUnreachable));
}

TEST_F(PeerThreads, ANodeIsMetByItsAddress) {
  const auto two = open(2);
  answer_yes(*two);
  const net::Address there = addresses[2];
  addresses = {{3, addresses[3]}};
  const auto three = open(3);
  const auto met = three->meet(there, 20000);
  ASSERT_TRUE(met) << met.error().message();
  EXPECT_EQ(*met, 2);
  EXPECT_TRUE(reaches(*three, 2));
  const auto nobody = three->meet(free_addresses({9})[9], 100);
  ASSERT_FALSE(nobody);
  EXPECT_EQ(nobody.error().code, Errc::kUnreachable);
  three->set_cluster_id("red");
  two->set_cluster_id("blue");
  const auto refused = three->meet(there, 20000);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Errc::kDenied);
}

/// Over a slow link it would else be thrown away and asked for again, for ever.
TEST_F(PeerThreads, ALongAnswerMayTakeLongerThanTheTimeout) {
  const int listener = ::socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in in{};
  in.sin_family = AF_INET;
  in.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  in.sin_port = htons(addresses[2].port);
  ASSERT_EQ(::bind(listener, reinterpret_cast<const sockaddr*>(&in), sizeof in), 0);
  ASSERT_EQ(::listen(listener, 1), 0);
  const std::string answer(12 * kChunkBytesMax, 'x');
  int fd = -1;
  std::thread two([&] {
    fd = ::accept(listener, nullptr, nullptr);
    const auto receive = [fd] {
      std::array<std::byte, kHeadBytes> head{};
      EXPECT_EQ(::recv(fd, head.data(), head.size(), MSG_WAITALL), kHeadBytes);
      std::string body(load_be<std::uint32_t>(head.data()), '\0');
      EXPECT_EQ(::recv(fd, body.data(), body.size(), MSG_WAITALL), body.size());
      return load_be<std::uint64_t>(head.data() + 8);
    };
    const auto send = [fd](Frame frame) {
      Outbox outbox;
      outbox.push(std::move(frame));
      while (!outbox.empty()) {
        Buffer out;
        outbox.fill(out, 1);
        (void)::send(fd, out.data(), out.size(), MSG_NOSIGNAL);
        std::this_thread::sleep_for(milliseconds(150));
      }
    };
    (void)receive();
    send({Type::kHello, Kind::kRaft, 0, encode(Hello{.from = 2, .to = 1})});
    send({Type::kAnswer, Kind::kReplicaFetch, receive(), answer});
    (void)receive();  // and says nothing
  });
  const auto one = open(1);
  EXPECT_EQ(ask(*one, 2, "x", Kind::kReplicaFetch, 1000), answer);
  EXPECT_EQ(ask(*one, 2, "x", Kind::kReplicaFetch, 100), error(Errc::kTimeout));
  two.join();
  ::close(fd);
  ::close(listener);
}

/// It may have lost its directory, and with that who else is there.
TEST_F(PeerThreads, ANewNodeHearsWhichMemberCallsIt) {
  const auto two = open(2, {.cluster_id = "c"});
  const auto three = open(3);
  answer_yes(*two);
  auto alone = TcpChannel::open({.self = 1, .listen = addresses[1]});
  ASSERT_TRUE(alone);
  const auto& one = *alone;
  const auto caller = one->caller(20'000);
  ASSERT_TRUE(caller);
  EXPECT_EQ(caller->first, 2);
  EXPECT_EQ(caller->second.port, addresses[2].port);
  EXPECT_TRUE(reaches(*one, 2));
  EXPECT_FALSE(two->caller(10)) << "node 1 is of no cluster";
}

TEST_F(PeerThreads, GarbageClosesItsConnectionAndNothingElse) {
  const auto one = open(1);
  const auto two = open(2);
  answer_yes(*one);
  ASSERT_TRUE(reaches(*two, 1));
  const auto says = [this](const std::string& bytes) {
    const int fd = ::socket(AF_INET, SOCK_STREAM, 0);
    sockaddr_in in{};
    in.sin_family = AF_INET;
    in.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    in.sin_port = htons(addresses[1].port);
    EXPECT_EQ(::connect(fd, reinterpret_cast<const sockaddr*>(&in), sizeof in), 0);
    EXPECT_EQ(::send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL),
              static_cast<ssize_t>(bytes.size()));
    std::string answer(4096, '\0');
    std::size_t size = 0;
    for (ssize_t n = 1; n > 0;) {
      n = ::recv(fd, answer.data() + size, answer.size() - size, 0);
      if (n > 0) size += static_cast<std::size_t>(n);
    }
    ::close(fd);
    answer.resize(size);
    return answer;
  };
  const auto wire = [](Frame frame) {
    Outbox outbox;
    outbox.push(std::move(frame));
    Buffer out;
    outbox.fill(out, std::size_t{1} << 20);
    return std::string(out.text());
  };
  EXPECT_EQ(says("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"), "");
  EXPECT_EQ(says(std::string(100, '\xff')), "");
  EXPECT_EQ(says(wire({Type::kRequest, Kind::kController, 1, "no hello"})), "");
  EXPECT_EQ(says(wire({Type::kHello, Kind::kRaft, 1, std::string(2000, 'x')})), "");
  EXPECT_NE(
      says(wire({Type::kHello, Kind::kRaft, 0, encode(Hello{.version = 9, .from = 2, .to = 1})}))
          .find("node 2 uses peer protocol version 9, but node 1 uses version 1"),
      std::string::npos);
  EXPECT_EQ(ask(*two, 1, "still there?"), "still there? yes");
}

TEST_F(PeerThreads, OtherMachinesNeedCertificatesOrAWord) {
  Options options{.self = 1, .listen = {"0.0.0.0", 0, false}};
  auto channel = TcpChannel::open(options);
  ASSERT_FALSE(channel);
  EXPECT_EQ(channel.error().code, Errc::kUsage);
  EXPECT_EQ(channel.error().message(),
            "0.0.0.0:0 is reachable from other machines; configure TLS with --peer-cert, or use "
            "--peer-plaintext");
  options.plaintext = true;
  EXPECT_TRUE(TcpChannel::open(options));
}

class PeerTlsThreads : public PeerThreads {
 protected:
  test::TempDir dir;
  test::Authority authority{dir, "ours"};
  test::Authority stranger{dir, "theirs"};
};

TEST_F(PeerTlsThreads, NodesWithCertificatesTalk) {
  const auto one = open(1, {.certificates = authority.node(1)});
  auto two = open(2, {.certificates = authority.node(2)});
  answer_yes(*two);
  ASSERT_TRUE(reaches(*one, 2));
  const std::string huge(std::size_t{5} << 20, 'x');
  EXPECT_EQ(ask(*one, 2, huge), huge + " yes");
}

TEST_F(PeerTlsThreads, OthersAreRefused) {
  const auto one = open(1, {.certificates = authority.node(1)});
  answer_yes(*one);
  {
    const auto two = open(2, {.certificates = stranger.node(2)});
    EXPECT_TRUE(log.mentions("certificate verification failed"));
    EXPECT_EQ(ask(*two, 1, "x", Kind::kController, 300), error(Errc::kUnreachable));
  }
  {
    const auto two = open(2);  // in plain text
    EXPECT_TRUE(log.mentions("127.0.0.1 was refused: the peer uses plaintext"));
    EXPECT_TRUE(log.mentions("127.0.0.1 was refused: the peer uses TLS"));
    EXPECT_TRUE(log.mentions("it has no TLS certificates"));
    EXPECT_NE(ask(*two, 1, "x", Kind::kController, 1000), "x yes");
    // Both have tried several times by now.
    const auto lines = log.lines();
    EXPECT_EQ(std::ranges::count_if(lines,
                                    [](const std::string& l) {
                                      return l.find("the peer uses") != std::string::npos;
                                    }),
              2)
        << fmt::format("{}", fmt::join(lines, "\n"));
  }
}

TEST_F(PeerTlsThreads, ACertificateIsGoodForItsNodeOnly) {
  const auto one = open(1, {.certificates = authority.node(1)});
  answer_yes(*one);
  Options options{.self = 2, .listen = addresses[2], .certificates = authority.node(3)};
  const auto two = TcpChannel::open(options);
  ASSERT_FALSE(two);
  EXPECT_EQ(two.error().code, Errc::kUsage);
  EXPECT_NE(two.error().context.find("is not a certificate for node 2"), std::string::npos);
  // Somebody who does not check that himself: node 3 claims to be node 2.
  const auto three = open(3, {.certificates = authority.node(3)});
  EXPECT_TRUE(reaches(*three, 1));
  auto context = TlsContext::load(authority.node(3), 3);
  ASSERT_TRUE(context);
}

}  // namespace
}  // namespace spool::peer
