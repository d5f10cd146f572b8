#include "backend/directory/partition_writer.h"

#include <array>
#include <cstring>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <thread>
#include <unistd.h>

#include <gtest/gtest.h>

#include "log/producers.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/produce.h"
#include "protocol/messages/producers.h"
#include "support/log_fixture.h"

namespace spool::test {
namespace {

using kafka::ApiKey;

/// Has the directory, answers some batches, appends some more that it does not answer, and goes.
class ShortServer {
 public:
  ShortServer(std::unique_ptr<Process> process, int answered, int silent)
      : process_(std::move(process)), answered_(answered), silent_(silent) {
    must(process_->store->env().locks.take_over(std::chrono::seconds(10)));
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    const std::string path = process_->store->root() + "/spool.sock";
    std::strncpy(address.sun_path, path.c_str(), sizeof address.sun_path - 1);
    ::unlink(path.c_str());
    listener_ = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const auto* raw = reinterpret_cast<const sockaddr*>(&address);
    EXPECT_EQ(::bind(listener_, raw, sizeof address), 0) << path;
    EXPECT_EQ(::listen(listener_, 5), 0);
    process_->store->env().locks.announced();
    thread_ = std::thread([this] { serve(); });
  }
  ~ShortServer() { thread_.join(); }
  ShortServer(const ShortServer&) = delete;
  ShortServer& operator=(const ShortServer&) = delete;

 private:
  void serve() {
    const int fd = ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC);
    Buffer frame;
    while (read_frame(fd, frame) && handle(fd, frame.mutable_bytes())) {
    }
    ::close(listener_);
    ::close(fd);
    appender_.reset();
    process_.reset();
  }
  /// False when nothing comes for a while.
  static bool read_frame(int fd, Buffer& frame) {
    pollfd p{fd, POLLIN, 0};
    std::array<std::byte, 4> length{};
    if (::poll(&p, 1, 300) <= 0 || ::recv(fd, length.data(), 4, MSG_WAITALL) != 4) return false;
    frame.resize(load_be<std::uint32_t>(length.data()));
    return ::recv(fd, frame.data(), frame.size(), MSG_WAITALL) ==
           static_cast<ssize_t>(frame.size());
  }
  template <class M>
  static bool reply(int fd, const kafka::RequestHeader& header, const M& message) {
    wire::Output out;
    must(kafka::write_response(header, message, out));
    return ::send(fd, out.bytes.data(), out.bytes.size(), MSG_NOSIGNAL) > 0;
  }
  bool handle(int fd, MutableBytes frame) {
    const auto request = must(kafka::read_request(frame));
    const kafka::RequestHeader& header = request.header;
    if (header.api_key == ApiKey::kApiVersions) {
      kafka::ApiVersionsResponse out;
      for (const ApiKey key : {ApiKey::kProduce, ApiKey::kApiVersions, ApiKey::kInitProducerId})
        out.api_keys.push_back({static_cast<std::int16_t>(key), 0, 13});
      return reply(fd, header, out);
    }
    if (header.api_key == ApiKey::kInitProducerId) {
      kafka::InitProducerIdResponse out;
      out.producer_id = 7;
      return reply(fd, header, out);
    }
    const auto produce = must(wire::read<kafka::ProduceRequest>(request.body, header.api_version));
    const auto& topic = produce.topic_data.at(0);
    const Bytes records = std::get<Bytes>(topic.partition_data.at(0).records);
    if (answered_ == 0 && silent_ == 0) return false;
    if (!appender_) appender_ = process_->appender("t");
    const auto appended =
        must(appender_->append({const_cast<std::byte*>(records.data()), records.size()}));
    if (answered_ == 0) return --silent_ > 0;
    --answered_;
    kafka::ProduceResponse out;
    out.responses.push_back({topic.topic_id, topic.name, {}});
    kafka::ProduceResponse::Partition row;
    row.base_offset = appended.base.value();
    row.current_leader = {1, 0};
    out.responses.back().partition_responses.push_back(row);
    return reply(fd, header, out) && (answered_ > 0 || silent_ > 0);
  }

  std::unique_ptr<Process> process_;
  std::unique_ptr<Appender> appender_;
  int answered_;
  int silent_;
  int listener_ = -1;
  std::thread thread_;
};

class PartitionWriterThreads : public LogTest {
 protected:
  /// Appends `values` in one call, a batch each, and gives the offsets that were told.
  static std::vector<std::int64_t> append_each(client::PartitionWriter& writer,
                                               const std::vector<std::string>& values) {
    std::vector<std::unique_ptr<Batch>> batches;
    std::vector<MutableBytes> bytes;
    for (const std::string& v : values) {
      batches.push_back(std::make_unique<Batch>(kStart, std::vector{v}));
      bytes.push_back(batches.back()->bytes());
    }
    std::vector<std::int64_t> out;
    must(writer.append_all(bytes,
                           [&](const Appender::Appended& a) { out.push_back(a.base.value()); }));
    for (std::size_t i = 0; i < bytes.size(); ++i)
      EXPECT_EQ(BatchHeader::decode(bytes[i].data()).base_offset.value(), out[i]);
    return out;
  }
};

TEST_F(PartitionWriterThreads, WhatAServerDidNotAnswerIsStoredOnce) {
  auto mine = new_process();
  (void)mine->create("t");
  client::DirServer server(mine->store->root(), {});
  client::PartitionWriter writer(mine->store->env(), mine->place("t"), server);
  std::vector<std::string> all;
  std::vector<std::int64_t> offsets;
  const auto go_on = [&](int count) {
    const int from = static_cast<int>(all.size());
    const auto values = numbered("v", from, from + count);
    const auto told = append_each(writer, values);
    all.insert(all.end(), values.begin(), values.end());
    offsets.insert(offsets.end(), told.begin(), told.end());
  };
  go_on(2);
  for (const auto& [answered, silent] :
       {std::pair{0, 0}, {0, 1}, {1, 0}, {1, 4}, {3, 2}, {2, 1}, {10, 0}}) {
    const ShortServer short_server(new_process(), answered, silent);
    go_on(10);
    must(writer.sync());
    go_on(1);
  }
  EXPECT_EQ(mine->read("t").values(), all);
  for (std::size_t i = 0; i < offsets.size(); ++i)
    EXPECT_EQ(offsets[i], static_cast<std::int64_t>(i));
  must(writer.close());
  // The next server judges what comes by what is in the log.
  Producers producers;
  must(producers.load(mine->store->env(), mine->place("t"), Offset(std::ssize(all))));
  BatchHeader next;
  next.producer_id = 7;
  next.producer_epoch = 0;
  next.base_sequence = server.sequence(mine->place("t"));
  EXPECT_EQ(producers.judge(next).verdict, Producers::Verdict::kAppend);
  next.base_sequence += 1;
  EXPECT_EQ(producers.judge(next).verdict, Producers::Verdict::kOutOfOrder);
}

TEST_F(PartitionWriterThreads, WhatTheServerLostOnItsDiskIsToldByTheNextSync) {
  auto mine = new_process();
  (void)mine->create("t");
  client::DirServer server(mine->store->root(), {});
  client::PartitionWriter writer(mine->store->env(), mine->place("t"), server);
  {
    const ShortServer short_server(new_process(), 3, 0);
    (void)append_each(writer, {"a", "b", "c"});
  }
  // As after a failed sync: the end is cut, and its offsets are given out again.
  const auto starts = batch_starts(log_file());
  ASSERT_EQ(starts.size(), 4U);
  ASSERT_EQ(::truncate(log_file().c_str(), static_cast<off_t>(starts[2])), 0);
  const auto synced = writer.sync();
  ASSERT_FALSE(synced);
  EXPECT_EQ(synced.error().code, Errc::kIo);
  EXPECT_NE(synced.error().message().find("up to offset 2"), std::string::npos)
      << synced.error().message();
}

}  // namespace
}  // namespace spool::test
