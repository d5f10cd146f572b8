/// The errors that the manual states for percentiles and distinct counts, and their saved forms.

#include "engine/stages/totals/sketch.h"

#include <algorithm>
#include <cmath>
#include <random>
#include <vector>

#include <gtest/gtest.h>

namespace spool {
namespace {

/// Owns the bytes of a sketch.
class OwnedSketch {
 public:
  explicit OwnedSketch(Sketch::Kind kind) : kind_(kind) {
    Sketch::append_with_room(kind, nullptr, bytes_);
  }
  Sketch* operator->() { return reinterpret_cast<Sketch*>(bytes_.data()); }
  Sketch& with_room() {
    if (std::string larger; !(*this)->has_room(kind_)) {
      Sketch::append_with_room(kind_, operator->(), larger);
      bytes_ = std::move(larger);
    }
    return *operator->();
  }
  std::string saved() {
    std::string out;
    (*this)->save(kind_, out);
    return out;
  }
  bool load(const std::string& text) {
    bytes_.clear();
    return Sketch::load(kind_, text, bytes_);
  }
  double percentile(std::int64_t share) {
    std::string out;
    (*this)->append_percentile(share, out);
    return std::stod(out);
  }

 private:
  Sketch::Kind kind_;
  std::string bytes_;
};

TEST(SketchTest, ADistinctCountIsExactUpTo4096AndThenHasItsStatedError) {
  double squares = 0;
  int samples = 0;
  for (int seed = 0; seed < 12; ++seed) {
    OwnedSketch sketch(Sketch::Kind::kValues);
    for (int n = 1, next = 4096; n <= 140'000; ++n) {
      sketch.with_room().add_value(std::to_string(seed) + "/" + std::to_string(n));
      if (n != next) continue;
      next *= 2;
      const double error = static_cast<double>(sketch->distinct_values()) / n - 1;
      EXPECT_EQ(sketch->is_exact(), n == 4096);
      EXPECT_LE(std::abs(error), n == 4096 ? 0 : 0.024) << n;
      squares += error * error;
      samples += n > 4096 ? 1 : 0;
    }
  }
  EXPECT_LT(std::sqrt(squares / samples), 0.006);
}

TEST(SketchTest, APercentileOccurredAndIsAtMostItsStatedErrorTooHigh) {
  std::mt19937_64 random(1);
  for (const std::int64_t count : {1, 2, 4096, 50'000}) {
    OwnedSketch sketch(Sketch::Kind::kNumbers);
    std::vector<double> numbers;
    while (std::ssize(numbers) < count) {
      numbers.push_back(std::pow(10.0, std::uniform_real_distribution(-3.0, 6.0)(random)));
      sketch.with_room().add_number(numbers.back());
    }
    std::ranges::sort(numbers);
    for (std::int64_t percent = 0; percent <= 100; ++percent) {
      const std::int64_t rank = std::max<std::int64_t>((count * percent + 99) / 100, 1);
      const double exact = numbers[static_cast<std::size_t>(rank - 1)];
      const double given = sketch.percentile(percent * 10'000);
      EXPECT_TRUE(std::ranges::binary_search(numbers, given));
      EXPECT_GE(given, exact);
      EXPECT_LE(given, count <= 4096 ? exact : exact * 1.008);
    }
  }
}

TEST(SketchTest, NeitherTheOrderNorARestartChangesTheSavedForm) {
  std::mt19937_64 random(2);
  std::vector<double> numbers(20'000);
  std::ranges::generate(numbers, [&] { return std::normal_distribution(0.0, 50.0)(random); });
  for (const auto kind : {Sketch::Kind::kValues, Sketch::Kind::kNumbers}) {
    const auto saved_after = [&](std::size_t restart_every) {
      OwnedSketch sketch(kind);
      std::ranges::shuffle(numbers, random);
      for (std::size_t i = 0; i < numbers.size(); ++i) {
        if (i % restart_every == 0) {
          EXPECT_TRUE(sketch.load(sketch.saved()));
        }
        kind == Sketch::Kind::kValues ? sketch.with_room().add_value(std::to_string(numbers[i]))
                                      : sketch.with_room().add_number(numbers[i]);
      }
      return sketch.saved();
    };
    EXPECT_EQ(saved_after(20'000), saved_after(1365));
  }
}

TEST(SketchTest, ADamagedSavedFormIsRefused) {
  for (const char* text : {"", "x AAAAAAAAAAA=", "0 AAAA", "0 !", "1 AAAAAAAAAAA=", "53 "})
    EXPECT_FALSE(OwnedSketch(Sketch::Kind::kValues).load(text)) << text;
}

}  // namespace
}  // namespace spool
