#include <gtest/gtest.h>

#include "broker/config/settings.h"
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
    EXPECT_FALSE(broker::is_idle_broker_config(def.name)) << def.name;
    if (def.preset.data() == nullptr) continue;
    EXPECT_TRUE(broker::validate_broker_config(def, def.preset)) << def.name;
  }
  for (const TopicConfigDef& def : topic_config_defs())
    EXPECT_FALSE(broker::config_text(def.name).empty()) << def.name;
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

}  // namespace
}  // namespace spool::test
