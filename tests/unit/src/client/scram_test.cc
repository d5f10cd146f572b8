// Logging in by SCRAM: the examples of RFC 7677 and of Kafka's SHA-512.
#include "client/scram.h"

#include <gtest/gtest.h>

namespace spool::client {
namespace {

const net::OpenSsl& library() {
  return **net::load_openssl();
}

TEST(Scram, GivesTheMessagesOfTheRfc) {
  Scram scram(library(), Scram::Hash::kSha256, "user", "pencil", "rOprNGfwEbeRWgbNEkqO");
  EXPECT_EQ(scram.first(), "n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
  const auto last = scram.last(
      "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096");
  ASSERT_TRUE(last);
  EXPECT_EQ(*last,
            "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,"
            "p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=");
  EXPECT_TRUE(scram.check("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="));
  EXPECT_FALSE(scram.check("v=7rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="));
  EXPECT_FALSE(scram.check("e=invalid-proof"));
  EXPECT_FALSE(scram.check(""));
}

TEST(Scram, RefusesWhatIsNoAnswerToIt) {
  Scram scram(library(), Scram::Hash::kSha512, "a,b=c", "x", "mine");
  EXPECT_EQ(scram.first(), "n,,n=a=2Cb=3Dc,r=mine");
  for (const char* const bad :
       {"", "r=mine,s=AAAA,i=4096", "r=theirs,s=AAAA,i=4096", "r=mine1,s=AAA,i=4096",
        "r=mine1,i=4096", "r=mine1,s=AAAA,i=0", "r=mine1,s=AAAA,i=99999999", "r=mine1,s=AAAA"})
    EXPECT_FALSE(scram.last(bad)) << bad;
  EXPECT_FALSE(scram.last("r=mine1,s=AAAA,i=4095"));
  EXPECT_TRUE(scram.last("r=mine1,s=AAAA,i=4096"));
  EXPECT_FALSE(scram.check("v=AAAA"));
}

}  // namespace
}  // namespace spool::client
