// The broker's SASL mechanisms, with the examples of RFC 4616 and RFC 7677.
#include "security/sasl_server.h"

#include <string>

#include <gtest/gtest.h>

#include "base/encoding.h"

namespace spool::security {
namespace {

using std::string_view_literals::operator""sv;

class SaslServerTest : public testing::Test {
 protected:
  SaslServerTest() {
    state_.set_secret("secret");
    store("user", salt_, 4096);
  }

  void store(const std::string& user, const std::string& salt, int iterations) {
    const std::string salted = crypto_.salted_password("pencil", salt, iterations);
    Changes changes;
    changes.credentials.push_back(
        {user, crypto_.mechanism(), crypto_.verifier(salted, salt, iterations)});
    state_ = state_.with(changes);
  }

  /// Signs the messages with the right password. The server's part of the nonce is "S".
  bool logs_in(const std::string& header, const std::string& first, const std::string& last) {
    const auto server = scram_server(crypto_.mechanism(), "S");
    const auto response = server->evaluate(header + first, state_);
    if (!response) return false;
    const std::string proof = crypto_.proof(crypto_.salted_password("pencil", salt_, 4096),
                                            first + "," + *response + "," + last);
    (void)server->evaluate(last + ",p=" + to_base64(proof), state_);
    return server->complete();
  }

  std::string challenge(const std::string& user) {
    return scram_server(crypto_.mechanism(), "S")
        ->evaluate("n,,n=" + user + ",r=C", state_)
        .value();
  }

  const ScramCrypto crypto_ = ScramCrypto::load(ScramMechanism::kSha256).value();
  const std::string salt_ = from_base64("W22ZaJ0SNY7soEsUEjb6gQ==").value_or("");
  State state_;
};

TEST_F(SaslServerTest, ScramMatchesRfc7677) {
  const std::string suffix = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
  const std::string nonce = "r=rOprNGfwEbeRWgbNEkqO" + suffix;
  const std::string last = "c=biws," + nonce + ",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
  const auto server = scram_server(ScramMechanism::kSha256, suffix);
  EXPECT_EQ(server->evaluate("n,,n=user,r=rOprNGfwEbeRWgbNEkqO", state_).value(),
            nonce + ",s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096");
  EXPECT_FALSE(server->complete());
  EXPECT_EQ(server->evaluate(last, state_).value(),
            "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
  EXPECT_TRUE(server->complete());

  const auto replayed = scram_server(ScramMechanism::kSha256);
  EXPECT_TRUE(replayed->evaluate("n,,n=user,r=rOprNGfwEbeRWgbNEkqO", state_));
  EXPECT_FALSE(replayed->evaluate(last, state_));
}

TEST_F(SaslServerTest, ScramAcceptsWhatClientsSend) {
  store("a,b=c", salt_, 4096);
  EXPECT_TRUE(logs_in("n,,", "n=a=2Cb=3Dc,r=C", "c=biws,r=CS"));
  EXPECT_TRUE(logs_in("y,,", "n=user,r=C", "c=eSws,r=CS"));
  EXPECT_TRUE(logs_in("n,a=user,", "n=user,r=C", "c=bixhPXVzZXIs,r=CS"));
  EXPECT_TRUE(logs_in("n,,", "n=user,r=C,tokenauth=false,x=1", "c=biws,r=CS,y=2"));
  EXPECT_TRUE(logs_in("n,,", "n=user,r=C", "c=biws,r=CCS"));  // old librdkafka
}

TEST_F(SaslServerTest, ScramRefusesBadMessagesDespiteTheRightPassword) {
  for (const char* const first :
       {"", "n=user", "n=,r=C", "r=C,n=user", "n=user=,r=C", "n=nobody,r=C", "m=1,n=user,r=C",
        "n=user,r=C,", "n=user,r=C,m=1", "n=user,r=C,tokenauth=true"})
    EXPECT_FALSE(logs_in("n,,", first, "c=biws,r=CS")) << first;
  for (const char* const last : {"c=biws", "c=biws,r=C", "c=biws,r=XCS", "c=eSws,r=CS"})
    EXPECT_FALSE(logs_in("n,,", "n=user,r=C", last)) << last;
  for (const char* const header : {"n,a=admin,", "n,user,", "p=tls-unique,,"})
    EXPECT_FALSE(logs_in(header, "n=user,r=C", "c=" + to_base64(header) + ",r=CS"));
}

TEST_F(SaslServerTest, UnknownUsersLookLikeRealOnes) {
  const std::string before = challenge("nobody");
  EXPECT_EQ(before.size(), challenge("user").size());
  EXPECT_NE(before, challenge("somebody"));
  store("user", "another 16 bytes", 4096);
  EXPECT_EQ(before, challenge("nobody"));
  state_.set_secret("another cluster");
  EXPECT_NE(before, challenge("nobody"));

  store("user", "1hx0c5o7rjp2m9zq4kd8w3vb6e", 8192);  // as from kafka-configs.sh
  const std::string java = challenge("nobody").substr("r=CS,s="sv.size());
  EXPECT_TRUE(java.ends_with(",i=8192"));
  const std::string salt = from_base64(java.substr(0, java.find(','))).value_or("");
  EXPECT_TRUE(salt.size() == 25 || salt.size() == 26) << salt;
  EXPECT_EQ(salt.find_first_not_of("0123456789abcdefghijklmnopqrstuvwxyz"), std::string::npos);
}

TEST_F(SaslServerTest, PlainMatchesRfc4616) {
  const Passwords passwords{{"tim", "tanstaaftanstaaf"}, {"Kurt", "xipj3plmq"}, {"empty", ""}};
  for (const auto good : {"\0tim\0tanstaaftanstaaf"sv, "Kurt\0Kurt\0xipj3plmq"sv})
    EXPECT_TRUE(plain_server(&passwords)->evaluate(good, state_));
  for (const auto bad : {""sv, "Ursel\0Kurt\0xipj3plmq"sv, "Kurt\0xipj3plmq"sv, "\0Kurt\0xipj3"sv,
                         "\0Kurt\0xipj3plmq\0"sv, "\0empty\0"sv, "\0user\0pencil"sv}) {
    const auto server = plain_server(&passwords);
    EXPECT_FALSE(server->evaluate(bad, state_));
    EXPECT_FALSE(server->evaluate("\0Kurt\0xipj3plmq"sv, state_));
  }
}

TEST_F(SaslServerTest, PlainChecksStoredVerifiers) {
  EXPECT_TRUE(plain_server(nullptr)->evaluate("\0user\0pencil"sv, state_));
  EXPECT_FALSE(plain_server(nullptr)->evaluate("\0user\0pen"sv, state_));
  EXPECT_FALSE(plain_server(nullptr)->evaluate("\0nobody\0pencil"sv, state_));
}

}  // namespace
}  // namespace spool::security
