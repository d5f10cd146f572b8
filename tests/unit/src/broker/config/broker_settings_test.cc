#include <gtest/gtest.h>

#include "broker/config/group_configs.h"
#include "broker/config/settings.h"
#include "broker/replication/replication_throttle.h"
#include "io/atomic_file.h"
#include "support/log_fixture.h"

namespace spool::test {
namespace {

using broker::ConfigSource;
using broker::ConfigValues;
using broker::Settings;

TEST(BrokerConfig, EachHasAValidDefaultAndAText) {
  std::string_view before;
  for (const broker::BrokerConfigDef& def : broker::broker_config_defs()) {
    EXPECT_LT(before, def.name);
    before = def.name;
    EXPECT_EQ(broker::find_broker_config(def.name), &def);
    EXPECT_FALSE(broker::config_text(def.name).empty()) << def.name;
    EXPECT_FALSE(def.dynamic && broker::is_idle_broker_config(def.name)) << def.name;
    if (def.preset.data() == nullptr) continue;
    EXPECT_TRUE(broker::validate_broker_config(def, def.preset)) << def.name;
  }
  for (const TopicConfigDef& def : topic_config_defs()) {
    EXPECT_FALSE(broker::config_text(def.name).empty()) << def.name;
    EXPECT_EQ(broker::no_effect_reason(def.name).empty(), def.use != ConfigUse::kNone) << def.name;
  }
}

TEST(BrokerConfig, RefusesWhatCannotBe) {
  const auto refusal = [](std::string_view name, std::string_view value) {
    const auto valid = broker::validate_broker_config(*broker::find_broker_config(name), value);
    return valid ? "valid" : valid.error().message();
  };
  EXPECT_EQ(refusal("num.partitions", "0"),
            "broker config 'num.partitions': '0' is not between 1 and 100000");
  EXPECT_EQ(refusal("num.partitions", "1k"),
            "broker config 'num.partitions': '1k' is not an integer");
  EXPECT_EQ(refusal("log.cleaner.enable", "yes"),
            "broker config 'log.cleaner.enable': 'yes' is neither true nor false");
  EXPECT_EQ(refusal("default.replication.factor", "3"),
            "broker config 'default.replication.factor': '3' is not supported; "
            "the value is fixed at 1");
  EXPECT_EQ(refusal("log.segment.bytes", "1"),
            "broker config 'log.segment.bytes': topic config 'segment.bytes': '1' is less than "
            "1048576");
}

TEST(BrokerSettings, TheShortestUnitWins) {
  const auto retention = [](ConfigValues at_start) {
    return Settings(std::move(at_start), 1).topic_defaults().retention_ms();
  };
  const auto all = Settings({{"log.retention.hours", "2"}}, 1).topic_defaults();
  EXPECT_EQ(all.text("retention.ms"), "7200000");
  EXPECT_FALSE(all.is_set("segment.ms"));
  EXPECT_EQ(retention({{"log.retention.hours", "2"}, {"log.retention.minutes", "5"}}), 300'000);
  EXPECT_EQ(retention({{"log.retention.minutes", "5"}, {"log.retention.ms", "7"}}), 7);
  EXPECT_EQ(retention({{"log.retention.hours", "-1"}}), -1);
}

class BrokerSettingsKept : public LogTest {
 protected:
  const LogEnv& env() { return p->store->env(); }
  std::unique_ptr<Process> p = new_process();
};

TEST_F(BrokerSettingsKept, WhatClientsChangeWinsAndStays) {
  Settings first({{"message.max.bytes", "10"}}, 7);
  must(first.load(env()));
  EXPECT_EQ(first.synonyms("message.max.bytes").front().source, ConfigSource::kStart);
  must(first.change(env(), true, {{"message.max.bytes", "20"}}, false));
  must(first.change(env(), false, {{"message.max.bytes", "30"}}, false));
  EXPECT_FALSE(first.change(env(), true, {{"num.partitions", "2"}}, false));
  EXPECT_FALSE(first.change(env(), true, {{"log.cleanup.policy", "delete\n7 x y"}}, false));
  must(first.change(env(), true, {}, true));  // only to see whether it could

  Settings same({{"message.max.bytes", "10"}}, 7);
  must(same.load(env()));
  const auto said = same.synonyms("message.max.bytes");
  ASSERT_EQ(said.size(), 4);
  EXPECT_EQ(said[0].value, "30");
  EXPECT_EQ(said[1].value, "20");
  EXPECT_EQ(said[2].value, "10");
  EXPECT_EQ(said[3].source, ConfigSource::kDefault);
  EXPECT_EQ(same.topic_defaults().text("max.message.bytes"), "30");

  // Another broker keeps what is for this one.
  Settings other({}, 8);
  must(other.load(env()));
  EXPECT_EQ(other.synonyms("message.max.bytes").front().value, "20");
  must(other.change(env(), true, {}, false));
  Settings again({}, 7);
  must(again.load(env()));
  EXPECT_EQ(again.synonyms("message.max.bytes").front().value, "30");
  EXPECT_TRUE(again.changed(true).empty());
}

/// These bytes are on users' disks: add a fixture for a new format instead of editing this one.
TEST_F(BrokerSettingsKept, GroupConfigFixture) {
  Settings first({}, 1);
  const auto updates =
      must(broker::group_config_updates(first, "g 1", {{"consumer.session.timeout.ms", "50000"}}));
  must(first.change_groups(env(), updates));
  must(first.change(env(), true, {{"max.connections", "9"}}, false));
  EXPECT_EQ(must(read_file(env().fs, join_path(env().root, "spool.configs"), 1000)),
            with_checksum("spool configs 1\nall max.connections 9\n"
                          "group consumer.session.timeout.ms/672031 50000\n"));
  const auto record = cluster::broker_config_records(cluster::kGroupConfigs, updates).at(0);
  EXPECT_EQ(record.node, -3);
  EXPECT_EQ(record.name, "consumer.session.timeout.ms/672031");
  EXPECT_EQ(record.value, "=50000");

  Settings again({}, 1);
  must(again.load(env()));
  EXPECT_EQ(broker::consumer_timeouts(again, "g 1").session_ms, 50'000);
  EXPECT_EQ(broker::consumer_timeouts(again, "g").session_ms, 45'000);
}

TEST_F(BrokerSettingsKept, ReplicationThrottleRepaysExcessAndSavesOneSecond) {
  const Settings settings({{"leader.replication.throttled.rate", "1000"}}, 1);
  net::Workers workers(1);
  const broker::Topics topics(*p->store, workers);
  broker::ReplicationThrottle throttle(broker::ReplicationThrottle::kLeader, settings, topics, 1);
  EXPECT_EQ(throttle.available(10'000), 1000);
  throttle.record(3000);
  EXPECT_EQ(throttle.available(12'000), 0);
  EXPECT_EQ(throttle.available(12'500), 500);
  EXPECT_EQ(throttle.available(12'400), 500);  // another thread read the clock earlier
  EXPECT_EQ(throttle.available(99'000), 1000);
}

TEST(BrokerConfig, ThrottledReplicaLists) {
  EXPECT_TRUE(broker::lists_replica(" * ", 1, 2));
  EXPECT_TRUE(broker::lists_replica("99999999999:2,, 1:2", 1, 2));
  for (const char* const list : {"", ",", "2:1", "11:2,1:22", "0:1,2:0"})
    EXPECT_FALSE(broker::lists_replica(list, 1, 2)) << list;
}

}  // namespace
}  // namespace spool::test
