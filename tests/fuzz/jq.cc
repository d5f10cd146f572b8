/// The first line of the input is a jq program, and the rest is the value that it gets.

#include "base/check.h"
#include "format/jq/json_query.h"
#include "format/json_value.h"
#include "fuzz/targets.h"

namespace spool::test {

void fuzz_jq(std::string_view input) {
  using Role = JsonQuery::Role;
  const std::string_view program = input.substr(0, input.find('\n'));
  const std::string_view value = input.substr(program.size());
  const std::vector<HeaderView> headers{{"h", "\xff"}, {"h", std::nullopt}};
  const RecordView record{Offset(1), TimestampMs(2), "k\x80", value, &headers};
  const JsonInput in{value, &record, "t"};

  static const JsonQuery identity = *JsonQuery::compile(".", "--jq", Role::kProgram);
  static JsonDocument simdjson;
  JsonResults before;
  const bool is_json = identity.transform(in, before) == true;
  CHECK(value.size() > 1000 || is_json == (simdjson.parse(value) != nullptr));

  JsonResults results;
  if (const auto query = JsonQuery::compile(program, "--jq", Role::kProgram)) {
    const bool has_results = query->transform(in, results) == true;
    CHECK(has_results == !results.entries.empty());
    results.entries.resize(std::min<std::size_t>(results.entries.size(), 100));
    for (const JsonResults::Entry& entry : results.entries)
      CHECK(!entry.is_json || entry.size > 10'000 ||
            simdjson.parse(results.text_of(entry)) != nullptr);
  }
  // Only a program that has ended is worth running again.
  if (const auto query = JsonQuery::compile(program, "--where", Role::kFilter);
      query && !results.entries.empty()) {
    (void)query->match(in);
    query->append(in, results.text);
  }
  // No assignment has changed the cached input.
  (void)identity.transform(in, results);
  CHECK(results.text == before.text);
}

FuzzSeeds jq_seeds() {
  FuzzSeeds out{
      R"j(select(.n > 1 and .s != "x") | {n, $key, "a\(.n)": .a[1:], (.s): -.n % 2} | del(.n))j",
      R"j((.a[], .o.x) |= [., .] | .a[1:2] = [] | .z[3] //= 1 | del(.a[0], .a[:1][0]))j",
      R"j(def f($x; g): if $x < 1 then g elif . then $x else empty end; f(.n, 0; .s)?)j",
      R"j(reduce .a[] as $x (0; . + 1), foreach . as {a: [$p], $n} (1; . * $n; [$p]))j",
      R"j(label $l | try (.a[] | error) catch (., break $l) // $headers)j",
      R"j(.s | gsub("(?<c>.)"; .c + "-"), match("(a)|"; "g"), splits("b"), scan("a"))j",
      R"j(.s | @base64 | @base64d, @uri, @urid, @sh "\(.)", (explode | implode), trim, . / "")j",
      R"j(.n | todate | fromdate | gmtime | strftime("%F %s") | strptime("%F") | mktime)j",
      R"j(.a | sort, group_by(type), flatten, indices(1), (map(tojson) | @csv, join(","), add))j",
      R"j(with_entries(.) * {o: {}} | walk(values), [paths], pick(.o.x), contains({a: []}))j",
      R"j([limit(3; ..)], ($value | fromjson | keys), (.n | until(. > 9; . + 1) | sqrt))j"};
  for (std::string& seed : out)
    seed +=
        "\n"
        R"({"n":2.50,"s":"a\u00e9\ud83d\ude00b","a":[1,[-1e3],null],"o":{"x":true,"x":7}})";
  return out;
}

}  // namespace spool::test
