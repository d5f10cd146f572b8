#include "client/cluster/raw_topic.h"

#include "broker/broker.h"
#include "support/log_fixture.h"

namespace spool::test {
namespace {

class RawTopicThreads : public LogTest {};

TEST_F(RawTopicThreads, AnOutageIsNoTimeOutThatSomebodySet) {
  const auto process = new_process();
  (void)process->create("t");
  broker::BrokerOptions served;
  served.listeners.push_back({.address = {"127.0.0.1", 0}});
  broker::Broker broker(*process->store, std::move(served));
  must(broker.start());
  remote::ClientOptions options;
  options.settings.servers = fmt::format("127.0.0.1:{}", broker.addresses().front().port);
  const auto session = must(remote::Session::open(options, 0));
  const Error gone{Errc::kUnreachable, 0, "nobody answers"};
  must(session->recover(gone));
  const auto late = session->recover(gone);
  ASSERT_FALSE(late);
  EXPECT_EQ(late.error().code, Errc::kUnreachable);
  EXPECT_EQ(late.error().message(), "nobody answers");
  must(broker.stop(0));
}

}  // namespace
}  // namespace spool::test
