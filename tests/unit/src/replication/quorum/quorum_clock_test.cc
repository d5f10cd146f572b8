#include <gtest/gtest.h>

#include "replication/quorum/patient_clock.h"

namespace spool::quorum {
namespace {

TEST(PatientClock, GoesWithTheSteadyOneWhileTurnsComeInTime) {
  PatientClock clock(20, 100);
  clock.begin(5000);
  const std::int64_t start = clock.now();
  clock.expect(start + 500);
  clock.turn(5300);
  EXPECT_EQ(clock.now(), start + 300);
  clock.turn(5519);
  EXPECT_EQ(clock.now(), start + 519);
}

TEST(PatientClock, DoesNotCountWhatTheProcessSleptThroughButOnlyOnce) {
  PatientClock clock(20, 100);
  clock.begin(5000);
  const std::int64_t start = clock.now();
  clock.expect(start + 500);
  clock.turn(19000);  // it was stopped for 14 s
  EXPECT_EQ(clock.now(), start + 400);
  clock.turn(19200);  // nothing had come: the deadline has passed in earnest
  EXPECT_EQ(clock.now(), start + 600);
  clock.expect(start + 900);
  clock.turn(30000);
  EXPECT_EQ(clock.now(), start + 800);
}

TEST(PatientClock, SkipsWhatADiskTook) {
  PatientClock clock(20, 100);
  clock.begin(0);
  const std::int64_t start = clock.now();
  clock.skip(300);
  clock.turn(200);
  EXPECT_EQ(clock.now(), start);
  clock.turn(350);
  EXPECT_EQ(clock.now(), start + 50);
  clock.skip(300);
  clock.skip_nothing();
  clock.turn(450);
  EXPECT_EQ(clock.now(), start + 150);
}

TEST(PatientClock, NeverGoesBack) {
  PatientClock clock(20, 100);
  clock.begin(0);
  clock.turn(490);
  const std::int64_t now = clock.now();
  clock.expect(now + 10);
  clock.turn(900);
  EXPECT_EQ(clock.now(), now);
  clock.turn(800);
  EXPECT_EQ(clock.now(), now);
}

}  // namespace
}  // namespace spool::quorum
