#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "security/acl_index.h"
#include "security/state.h"

namespace spool::security {
namespace {

class AuthorizerTest : public ::testing::Test {
 protected:
  static bool covers(const Acl& acl, ResourceType type, const std::string& name) {
    if (acl.type != type) return false;
    if (acl.pattern == PatternType::kPrefixed) return name.starts_with(acl.name);
    return acl.name == name || acl.name == "*";
  }

  static bool implies(Operation held, Operation wanted) {
    if (wanted == Operation::kDescribeConfigs) return held == Operation::kAlterConfigs;
    return wanted == Operation::kDescribe &&
           (held == Operation::kRead || held == Operation::kWrite || held == Operation::kDelete ||
            held == Operation::kAlter);
  }

  static bool model(const State& state, const Access& access, const std::string& name) {
    bool covered = false;
    bool allowed = false;
    for (const Acl& acl : state.acls()) {
      if (!covers(acl, access.type, name)) continue;
      covered = true;
      if (acl.principal != access.principal && acl.principal != "User:*") continue;
      if (acl.host != access.host && acl.host != "*") continue;
      const bool named = acl.operation == access.operation || acl.operation == Operation::kAll;
      if (acl.permission == Permission::kDeny && named) return false;
      if (acl.permission == Permission::kAllow)
        allowed = allowed || named || implies(acl.operation, access.operation);
    }
    return covered ? allowed : access.allow_if_no_acl;
  }

  template <class T>
  T pick(std::initializer_list<T> all) {
    return all.begin()[random_() % all.size()];
  }

  State random_state() {
    Changes changes;
    for (auto count = random_() % 30; count > 0; --count)
      changes.create_acls.push_back(
          {pick({ResourceType::kTopic, ResourceType::kTopic, ResourceType::kGroup}),
           pick({"a", "ab", "abc", "b", "*"}),
           pick({PatternType::kLiteral, PatternType::kPrefixed}),
           pick({"User:alice", "User:alice", "User:al", "User:*", "Group:*"}),
           pick({"*", "10.0.0.1", "10.0.0.11"}), static_cast<Operation>(2 + random_() % 14),
           pick({Permission::kAllow, Permission::kAllow, Permission::kDeny})});
    return State().with(changes);
  }

  /// Each name of an ACL, an extension of each, and an unrelated one.
  const std::vector<std::string> names_{"a",   "ab",   "abc", "b",  "*", "az",
                                        "abz", "abcz", "bz",  "*z", "z"};
  const Acl valid_{ResourceType::kTopic, "t", PatternType::kLiteral,
                   "User:alice",         "*", Operation::kRead};
  std::mt19937 random_{27};
};

TEST_F(AuthorizerTest, AgreesWithALinearScan) {
  int allowed = 0;
  for (int round = 0; round < 1000; ++round) {
    const State state = random_state();
    for (int operation = 3; operation <= 15; ++operation) {
      const Access access{"User:alice", "10.0.0.1", static_cast<Operation>(operation),
                          ResourceType::kTopic, round % 2 == 0};
      bool any = false;
      for (const std::string& name : names_) {
        const bool expected = model(state, access, name);
        ASSERT_EQ(state.acl_index().allows(access, name), expected) << round << ' ' << name;
        any = any || expected;
      }
      ASSERT_EQ(state.acl_index().allows_any(access), any) << round;
      allowed += any ? 1 : 0;
    }
  }
  EXPECT_GT(allowed, 3000);
  EXPECT_LT(allowed, 10'000);
}

TEST_F(AuthorizerTest, FiltersAgreeWithALinearScan) {
  for (int round = 0; round < 100; ++round) {
    const State state = random_state();
    const auto check = [&](const AclFilter& filter, const auto& wanted) {
      std::vector<Acl> expected(state.acls().begin(), state.acls().end());
      std::erase_if(expected, [&](const Acl& acl) { return !wanted(acl); });
      EXPECT_TRUE(state.acls(filter) == expected) << round;
    };
    const ResourceType topic = ResourceType::kTopic;
    for (const std::string& name : names_) {
      check({topic, name, PatternType::kMatch},
            [&](const Acl& a) { return covers(a, topic, name); });
      check({topic, name, PatternType::kLiteral, "User:al"}, [&](const Acl& a) {
        return a.type == topic && a.name == name && a.pattern == PatternType::kLiteral &&
               a.principal == "User:al";
      });
      check({topic, name}, [&](const Acl& a) { return a.type == topic && a.name == name; });
    }
    check({.pattern = PatternType::kMatch}, [](const Acl&) { return true; });
    check({.pattern = PatternType::kPrefixed},
          [](const Acl& a) { return a.pattern == PatternType::kPrefixed; });
    check({.principal = "User:*", .host = "*"},
          [](const Acl& a) { return a.principal == "User:*" && a.host == "*"; });
    check({.operation = Operation::kAll, .permission = Permission::kDeny}, [](const Acl& a) {
      return a.operation == Operation::kAll && a.permission == Permission::kDeny;
    });
  }
}

TEST_F(AuthorizerTest, HostsMatchInAnySpelling) {
  for (const auto& [written, client] :
       std::vector<std::pair<std::string, std::string>>{{"0:0:0:0:0:0:0:1", "::1"},
                                                        {"[2001:DB8::0A]", "2001:db8::a"},
                                                        {"::ffff:a00:1", "10.0.0.1"},
                                                        {"fe80::1%eth0", "fe80::1"}}) {
    Acl acl = valid_;
    acl.host = written;
    const State state = State().with({.create_acls = {acl}});
    EXPECT_TRUE(state.acl_index().allows({acl.principal, client, acl.operation, acl.type}, "t"));
    EXPECT_FALSE(state.acl_index().allows({acl.principal, "::2", acl.operation, acl.type}, "t"));
    EXPECT_EQ(state.acls({.host = client}).size(), 1U);
  }
}

TEST_F(AuthorizerTest, RejectsInvalidBindings) {
  const auto accepts = [&](auto member, auto value) {
    Acl acl = valid_;
    acl.*member = value;
    return validate(acl).has_value();
  };
  EXPECT_TRUE(accepts(&Acl::operation, Operation::kAll));
  EXPECT_FALSE(accepts(&Acl::operation, Operation::kAny));
  EXPECT_FALSE(accepts(&Acl::pattern, PatternType::kMatch));
  EXPECT_FALSE(accepts(&Acl::permission, Permission::kUnknown));
  EXPECT_FALSE(accepts(&Acl::type, ResourceType::kCluster));
  EXPECT_FALSE(accepts(&Acl::name, ""));
  EXPECT_FALSE(accepts(&Acl::name, std::string(32'768, 'a')));
  EXPECT_FALSE(accepts(&Acl::principal, "alice"));
}

}  // namespace
}  // namespace spool::security
