/// The conversion of JSON values for the columns of a table.

#include "engine/databases/sql_value.h"

#include <gtest/gtest.h>

namespace spool {
namespace {

std::string converted(const SqlColumn& column, std::string_view json) {
  SqlValue out;
  if (!convert_json(json, column, out)) return "bad";
  return out.kind == SqlValue::Kind::kNull ? "NULL" : out.text;
}
std::string converted(SqlColumn::Type type, std::string_view json, bool is_array = false) {
  return converted({.name = "c", .type = type, .is_array = is_array}, json);
}

TEST(SqlValue, IntegersKeepEveryDigit) {
  for (const auto& [json, text] : {std::pair{"1.0", "1"},
                                   {"1E+3", "1000"},
                                   {"-0.0", "0"},
                                   {"1200e-2", "12"},
                                   {"9007199254740993.000", "9007199254740993"},
                                   {"1.5", "1.5"},
                                   {"1e999", "1e999"},
                                   {R"("")", "NULL"}})
    EXPECT_EQ(converted(SqlColumn::Type::kInteger, json), text);
}

TEST(SqlValue, TimesBecomeUtc) {
  for (const auto& [json, text] :
       {std::pair{"1769860800", "2026-01-31 12:00:00+00"},
        {"1.7698608e12", "2026-01-31 12:00:00.000+00"},
        {"1769860800123456789", "2026-01-31 12:00:00.123456789+00"},
        {"0", "1970-01-01 00:00:00+00"},
        {"20260131", "bad"},
        {"-5", "bad"},
        {"253402300799999999999", "9999-12-31 23:59:59.999999+00"},
        {"253402300800", "1978-01-11 21:31:40.800+00"},
        {R"("20260131")", "20260131"},
        {R"("2026-01-31+01:00")", "bad"},
        {R"("2026-01-01T00:30:00.25+05:30")", "2025-12-31 19:00:00.25+00"},
        {R"("1960-01-31 12:00 -08")", "1960-01-31 20:00:00+00"},
        {R"("2026-01-31T12:00:00Z")", "2026-01-31T12:00:00Z"},
        {R"("2026-01-31")", "2026-01-31"},
        {R"("2026-02-30T12:00:00+01:00")", "bad"}})
    EXPECT_EQ(converted(SqlColumn::Type::kTimestamp, json), text);
}

TEST(SqlValue, SqliteRoundsADecimalOnlyBeyondItsScale) {
  SqlColumn column{.name = "c", .type = SqlColumn::Type::kDecimal, .is_lax = true};
  const char* const third = "0.33333333333333333333";
  const char* const large = "12345678901234567.89";
  EXPECT_EQ(converted(column, third), "bad");
  column.scale = 2;
  EXPECT_EQ(converted(column, third), third);
  EXPECT_EQ(converted(column, large), "bad");
  column.is_measure = true;
  EXPECT_EQ(converted(column, large), large);
}

TEST(SqlValue, OwnNumericColumnKeepsCodesOut) {
  const SqlColumn column{.name = "c", .type = SqlColumn::Type::kDecimal, .is_own = true};
  for (const auto& [json, text] : {std::pair{R"("0.50")", "0.50"},
                                   {R"("NaN")", "NaN"},
                                   {R"("")", "NULL"},
                                   {R"("007")", "bad"},
                                   {R"("+49301")", "bad"},
                                   {"true", "bad"}})
    EXPECT_EQ(converted(column, json), text);
}

TEST(SqlValue, ArraysQuoteTheirElements) {
  EXPECT_EQ(converted(SqlColumn::Type::kText, R"([["a,\"", null], [ ]])", true),
            R"({{"a,\"",null},{}})");
  EXPECT_EQ(converted(SqlColumn::Type::kJson, R"([{"a":1},[2],"s"])", true),
            R"({"{\"a\":1}","[2]","\"s\""})");
  EXPECT_EQ(converted(SqlColumn::Type::kBytes, R"(["AP8="])", true), R"({"\\x00ff"})");
}

}  // namespace
}  // namespace spool
