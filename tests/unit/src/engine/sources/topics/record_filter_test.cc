#include "engine/sources/topics/record_filter.h"

#include <gtest/gtest.h>

#include "format/jq/program_facts.h"

namespace spool {
namespace {

RecordFilter::Outcome filter_one(const RecordFilter& filter, std::optional<std::string_view> value,
                                 std::string_view key = "k") {
  const std::vector<HeaderView> headers{{"kind", "order"}};
  return filter.test({Offset(7), TimestampMs(100), key, value, &headers}, {"t", PartitionId(0)});
}

TEST(RecordFilter, EveryTestMustPass) {
  FilterOptions options;
  EXPECT_FALSE(RecordFilter::make(options)->filters());
  options.key_globs = {"k*"};
  options.headers = {{"kind", "ord*"}};
  options.greps = {"eur"};
  options.where = {".n > 1", "$offset == 7"};
  const auto filter = RecordFilter::make(options).value();
  EXPECT_TRUE(filter_one(filter, R"({"n":2,"eur":1})") == true);
  EXPECT_TRUE(filter_one(filter, R"({"n":2,"eur":1})", "other") == false);
  EXPECT_TRUE(filter_one(filter, R"({"n":1,"eur":1})") == false);
  EXPECT_TRUE(filter_one(filter, "no JSON, but --grep comes first") == false);
  options.before = TimestampMs(100);
  EXPECT_TRUE(filter_one(*RecordFilter::make(options), R"({"n":2,"eur":1})") == false);
}

TEST(RecordFilter, KeysMatchAsTextOrAsGlobs) {
  using namespace std::string_view_literals;
  FilterOptions options;
  options.key_globs = {"", "k", "k", "a]", "\xc3\xa9", "\xff"};
  for (int n = 0; n < 100; ++n)
    options.key_globs.push_back("user" + std::to_string(n));
  for (const char* added : {"b", "x*", "k?", "[cd]", "e\\*", "\\f"}) {
    options.key_globs.emplace_back(added);
    const auto filter = RecordFilter::make(options)->for_thread();
    EXPECT_FALSE(filter.wants_key(RecordView()));  // a null key is not the empty key
    for (const std::string_view key :
         {""sv, "k"sv, "K"sv, "kk"sv, "k\0"sv, "a]"sv, "\xc3\xa9"sv, "\xff"sv, "user"sv, "user99"sv,
          "user100"sv, "b"sv, "xy"sv, "c"sv, "[cd]"sv, "e*"sv, "e\\*"sv, "f"sv, "\\f"sv}) {
      const auto matches = [&](const std::string& glob) {
        return glob == key || glob_matches(glob, key);
      };
      EXPECT_TRUE(filter_one(filter, "v", key) == std::ranges::any_of(options.key_globs, matches))
          << "key " << key << " after adding " << added;
    }
  }
}

TEST(RecordFilter, NamesTheFaultOfABadRecord) {
  FilterOptions options;
  options.where = {".n"};
  options.jq = JsonQuery::compile(".n[]", "--jq", JsonQuery::Role::kProgram).value();
  const auto filter = RecordFilter::make(options, /*needs_objects=*/true).value();
  using Tally = RecordCounters::Cause;
  for (const auto& [value, fault, tally, option] :
       {std::tuple("oops", RecordFault::kUntestable, Tally::kNotJson, "--where"),
        std::tuple("[1]", RecordFault::kUntestable, Tally::kWrongType, "--where"),
        std::tuple(R"({"n":1})", RecordFault::kUnprintable, Tally::kWrongType, "--jq"),
        std::tuple(R"({"n":[1]})", RecordFault::kUnprintable, Tally::kNoObject, "--csv")}) {
    const auto outcome = filter_one(filter, value);
    ASSERT_FALSE(outcome.has_value()) << value;
    EXPECT_EQ(outcome.error().fault, fault) << value;
    EXPECT_EQ(outcome.error().skip_cause, tally) << value;
    EXPECT_TRUE(outcome.error().why.context.starts_with(option)) << value;
  }
  EXPECT_TRUE(filter_one(filter, R"({"n":[]})") == false);
  EXPECT_TRUE(filter_one(filter, R"({"n":[{},{}]})") == true);
  EXPECT_EQ(filter.results()->entries.size(), 2U);
}

TEST(RecordFilter, ATombstoneIsNoBadRecord) {
  FilterOptions options;
  options.where = {".n"};
  EXPECT_TRUE(filter_one(*RecordFilter::make(options), std::nullopt) == false);
  options.where = {R"($key == "k")"};
  EXPECT_TRUE(filter_one(*RecordFilter::make(options), std::nullopt) == true);
}

TEST(JsonQuery, KnowsWhetherItSelectsByMetadata) {
  const auto by_metadata = [](const char* text) {
    return selects_by_metadata(JsonQuery::compile(text, "--jq", JsonQuery::Role::kProgram).value());
  };
  for (const char* text :
       {R"(select($key == "a"))", R"(select($headers.kind == "a") | .name)",
        R"(select($key | startswith("a")))", R"(if $key == "a" then . else empty end)"})
    EXPECT_TRUE(by_metadata(text)) << text;
  for (const char* text :
       {".", "{id: $key}", "select(.n) | .id = $key", R"(select($key == "a" and .n))",
        "select($key == $value)", ".n as $n | select($key == $n)"})
    EXPECT_FALSE(by_metadata(text)) << text;
}

}  // namespace
}  // namespace spool
