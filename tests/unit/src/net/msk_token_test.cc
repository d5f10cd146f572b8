#include "net/msk_token.h"

#include <gtest/gtest.h>

namespace spool::net {
namespace {

// The tokens are those of aws-msk-iam-sasl-signer-python 1.0.2, with "spool" as the User-Agent.
TEST(MskTokenTest, EqualsThePythonSigners) {
  const TimestampMs now(1440938160000);
  AwsCredentials keys{"AKIDEXAMPLE", "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY", ""};
  const MskToken lasting = sign_msk_token(keys, "eu-west-1", now).value();
  EXPECT_EQ(lasting.token,
            "aHR0cHM6Ly9rYWZrYS5ldS13ZXN0LTEuYW1hem9uYXdzLmNvbS8_QWN0aW9uPWthZmthLWNsdXN0ZXIlM0FD"
            "b25uZWN0JlgtQW16LUFsZ29yaXRobT1BV1M0LUhNQUMtU0hBMjU2JlgtQW16LUNyZWRlbnRpYWw9QUtJREVY"
            "QU1QTEUlMkYyMDE1MDgzMCUyRmV1LXdlc3QtMSUyRmthZmthLWNsdXN0ZXIlMkZhd3M0X3JlcXVlc3QmWC1B"
            "bXotRGF0ZT0yMDE1MDgzMFQxMjM2MDBaJlgtQW16LUV4cGlyZXM9OTAwJlgtQW16LVNpZ25lZEhlYWRlcnM9"
            "aG9zdCZYLUFtei1TaWduYXR1cmU9ZjI4ZThmNWQ1ODQ2MWVhZGQ3ZjI5NzI3YjM3YzAwYmEyNzFhZjAzNGE3"
            "ZDBjMGMxNTEwZmEwNzQ2N2IyMjg2MiZVc2VyLUFnZW50PXNwb29s");
  EXPECT_EQ(lasting.lifetime_ms, 900'000);

  keys.session_token = "a+token/= ~";
  keys.expires_ms = now.value() + 5000;
  const MskToken temporary = sign_msk_token(keys, "cn-north-1", now).value();
  EXPECT_EQ(temporary.token,
            "aHR0cHM6Ly9rYWZrYS5jbi1ub3J0aC0xLmFtYXpvbmF3cy5jb20vP0FjdGlvbj1rYWZrYS1jbHVzdGVyJTNB"
            "Q29ubmVjdCZYLUFtei1BbGdvcml0aG09QVdTNC1ITUFDLVNIQTI1NiZYLUFtei1DcmVkZW50aWFsPUFLSURF"
            "WEFNUExFJTJGMjAxNTA4MzAlMkZjbi1ub3J0aC0xJTJGa2Fma2EtY2x1c3RlciUyRmF3czRfcmVxdWVzdCZY"
            "LUFtei1EYXRlPTIwMTUwODMwVDEyMzYwMFomWC1BbXotRXhwaXJlcz05MDAmWC1BbXotU2lnbmVkSGVhZGVy"
            "cz1ob3N0JlgtQW16LVNlY3VyaXR5LVRva2VuPWElMkJ0b2tlbiUyRiUzRCUyMH4mWC1BbXotU2lnbmF0dXJl"
            "PTU3MmFlNjExMmUxYWRkNzI0MmRiMmViMjI4ZDdlNWI1MjA4MDAwZWRlNjYyOTYxNDA3NGQxNTI2MTQ4MmZh"
            "ZmMmVXNlci1BZ2VudD1zcG9vbA");
  EXPECT_EQ(temporary.lifetime_ms, 5000);
}

TEST(MskTokenTest, FindsTheRegionInTheHostName) {
  EXPECT_EQ(msk_host_region("b-1.x.kafka.eu-west-1.amazonaws.com"), "eu-west-1");
  EXPECT_EQ(msk_host_region("boot-x.kafka-serverless.us-east-1.amazonaws.com"), "us-east-1");
  EXPECT_EQ(msk_host_region("b-1.x.kafka.cn-north-1.amazonaws.com.cn"), "cn-north-1");
  for (const char* host :
       {"", "localhost", "a.kafka.example.com", "a.elb.amazonaws.com", ".amazonaws.com"})
    EXPECT_EQ(msk_host_region(host), "") << host;
}

TEST(MskTokenTest, ANamedProfileIgnoresKeysInTheEnvironment) {
  const auto variable = [](std::string_view name) {
    return name.ends_with("ACCESS_KEY_ID") || name.ends_with("ACCESS_KEY") ? "key" : "";
  };
  EXPECT_TRUE(AwsProfile(variable).credentials({}));
  EXPECT_FALSE(AwsProfile(variable, "named").credentials({}));
}

}  // namespace
}  // namespace spool::net
