#include <string>

#include <gtest/gtest.h>

#include "io/atomic_file.h"
#include "log/place.h"
#include "replication/controller/controller.h"
#include "replication/controller/security_records.h"
#include "security/state_file.h"
#include "support/fault_fs.h"
#include "support/temp_dir.h"

namespace spool::security {
namespace {

class SecurityStateTest : public ::testing::Test {
 protected:
  /// These bytes are on users' disks: add a fixture for a new version instead of editing this one.
  static constexpr const char* kVersion1 =
      "spool security 1\n"
      "acl GROUP PREFIXED a%20b%0A User%3ACN%3Dx %2A READ DENY=\n"
      "quota  ! producer_byte_rate=1024.5\n"
      "quota ! %21 consumer_byte_rate=7\n"
      "scram alice SHA-512=4096 %FFsalt stored server\n"
      "secret=abc\n";

  void write(const std::string& text) {
    ASSERT_TRUE(replace_file(fs_, path_, text, 0600, Durability::kNone));
  }
  bool refused(const std::string& text) {
    write(text);
    const auto state = read_state(env_);
    return !state && state.error().code == Errc::kCorrupt;
  }
  Result<void> change(const Changes& changes) {
    return change_offline(env_, [&](const State&) { return changes; });
  }

  test::TempDir dir_;
  test::FaultFs fs_;
  ManualClock clock_{TimestampMs(0)};
  const std::string path_ = dir_ / kSecurityFile;
  DirLocks locks_{fs_, parent_path(path_), 0666};
  const LogEnv env_{fs_, clock_, locks_, parent_path(path_), "", 0666, 0777, {}};
  const Acl acl_{ResourceType::kGroup, "a b\n",          PatternType::kPrefixed, "User:CN=x", "*",
                 Operation::kRead,     Permission::kDeny};
};

TEST_F(SecurityStateTest, FixtureOfVersion1) {
  write(with_checksum(kVersion1));
  const State state = read_state(env_).value();
  EXPECT_TRUE(state.acls() == std::set{acl_});
  EXPECT_EQ(state.quotas().at({"", std::nullopt}).at("producer_byte_rate"), 1024.5);
  EXPECT_EQ(state.quotas().at({std::nullopt, "!"}).at("consumer_byte_rate"), 7);
  const ScramVerifier verifier{"\xffsalt", "stored", "server", 4096};
  EXPECT_TRUE(state.users().at("alice").at(ScramMechanism::kSha512) == verifier);
  ASSERT_TRUE(change({.delete_acls = {acl_}}));
  ASSERT_TRUE(change({.create_acls = {acl_}}));
  EXPECT_EQ(read_file(fs_, path_).value(), with_checksum(kVersion1));
  EXPECT_EQ(fs_.stat(path_).value().mode, 0600U);
}

TEST_F(SecurityStateTest, RefusesAnyDamage) {
  const std::string good = with_checksum(kVersion1);
  for (std::size_t at = 0; at < good.size(); ++at) {
    std::string changed = good;
    ++changed[at];
    EXPECT_TRUE(refused(changed)) << at;
    EXPECT_TRUE(refused(good.substr(0, at))) << at;
  }
  for (const char* line :
       {"\n", "role x=\n", "secret=again\n", "quota a ! k=nan\n", "scram bob SHA-1=4096 a b c\n",
        "scram bob SHA-256=4096 a b\n", "acl TOPIC REGEX t User%3Aa %2A READ DENY=\n"})
    EXPECT_TRUE(refused(with_checksum(std::string(kVersion1) + line))) << line;
  EXPECT_TRUE(refused(with_checksum("spool security 2\n")));
  EXPECT_FALSE(change({.create_acls = {acl_}}));
}

TEST_F(SecurityStateTest, FailedChangeKeepsTheOldState) {
  write(with_checksum(kVersion1));
  using test::Call;
  for (const Call call : {Call::kCreate, Call::kShortWrite, Call::kSync, Call::kRename}) {
    fs_.plan({.call = call, .only = ""});
    EXPECT_FALSE(store_changes(env_, read_state(env_).value(), {.delete_acls = {acl_}}));
  }
  fs_.heal();
  EXPECT_FALSE(change({.delete_acls = {acl_}, .create_acls = {Acl{}}}));
  EXPECT_FALSE(change({.credentials = {{"bob", ScramMechanism::kSha256, ScramVerifier{}}}}));
  EXPECT_EQ(read_file(fs_, path_).value(), with_checksum(kVersion1));
}

TEST_F(SecurityStateTest, FullStateCanOnlyShrink) {
  Records records = to_records(State().with({.create_acls = {acl_}}));
  records[kSecretRecord].resize(kStateBytesMax + 1);
  EXPECT_TRUE(plan_updates(records, {.delete_acls = {acl_}}));
  EXPECT_FALSE(plan_updates(records, {.quotas = {{{"bob"}, "producer_byte_rate", 1}}}));
}

TEST_F(SecurityStateTest, ControllerAppliesNoStaleOrRepeatedUpdate) {
  cluster::Controller controller({}, cluster::Image(), 0);
  const auto submit = [&](const cluster::SecurityUpdate& update) {
    const auto records = cluster::security_update_records(controller.draft(), update);
    return records && !controller.set_configs(*records).change.empty();
  };
  const cluster::SecurityUpdate grant{1, Uuid(), 0, true, {{"right", ""}, {"secret", "abc"}}};
  ASSERT_TRUE(submit(grant));
  const cluster::Image::Configs metadata_version_3{{{-2, "right"}, ""},
                                                   {{-2, "secret"}, "abc"},
                                                   {{-1, "#security.revision"}, "1"},
                                                   {{-1, "#security.sealed"}, "1"},
                                                   {{1, "#security.update"}, std::string(22, 'A')}};
  EXPECT_EQ(controller.draft().configs(), metadata_version_3);

  cluster::SecurityUpdate revoke{2, Uuid(), 0, true, {{"right", std::nullopt}}};
  EXPECT_FALSE(submit(revoke));
  revoke.revision = 1;
  EXPECT_TRUE(submit(revoke));
  EXPECT_TRUE(submit(grant));
  const auto restored = cluster::Image::restore(controller.draft().snapshot());
  EXPECT_EQ(cluster::security_records(restored.value()), (Records{{"secret", "abc"}}));
}

}  // namespace
}  // namespace spool::security
