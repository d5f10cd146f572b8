/// The input is an Avro schema, a zero byte, and a value, which is tried as JSON and as binary
/// data.

#include "format/schema/avro.h"

#include <algorithm>
#include <set>

#include "base/check.h"
#include "base/printable.h"
#include "base/text_file.h"
#include "format/json_check.h"
#include "format/schema/avro_convert.h"
#include "fuzz/targets.h"

namespace spool::test {
namespace {

namespace avro = schema::avro;

void collect_types(const avro::Type* type, std::set<const avro::Type*>& all) {
  if (type == nullptr || !all.insert(type).second) return;
  CHECK(type->positions.size() == type->members.size());
  collect_types(type->items, all);
  for (const avro::Member& member : type->members)
    collect_types(member.type, all);
}

/// A few bytes of such a type convert to as much as 64 MiB, which would take all of a run's time.
bool inflates(const avro::Type* type) {
  std::string json;
  return type->size > 4096 ||
         (type->base == avro::Base::kArray && avro::binary_to_json(*type->items, "", json));
}

/// The decoder prints a malformed UUID and a decimal beyond its precision; the encoder refuses
/// them.
bool is_decoded_leniently(const avro::Type* type) {
  return type->logical == avro::Logical::kDecimal ||
         (type->logical == avro::Logical::kUuid && type->base == avro::Base::kString);
}

/// An error must be safe to print.
bool avro_succeeded(const auto& result) {
  if (result) return true;
  const Error& error = result.error();
  CHECK(error.code == Errc::kInvalid && printable(error.context) == error.context);
  return false;
}

/// Returns whether `data` is valid. If it is, its JSON encodes to the same value.
bool check_avro_data(schema::Codec& codec, std::string_view data, bool lenient) {
  std::string json;
  if (!avro_succeeded(codec.decode(data, json))) return false;
  CHECK(!json_error_position(json));
  std::string encoded;
  std::string same;
  if (avro_succeeded(codec.encode(json, encoded))) {
    CHECK(codec.decode(encoded, same) && same == json);
  } else {
    CHECK(lenient);
  }
  return true;
}

}  // namespace

void fuzz_avro(std::string_view input) {
  const schema::Source source{"f", std::string(take_field(input, '\0'))};
  avro::Types types;
  const auto root = types.add(source);
  if (!avro_succeeded(root)) return;
  std::set<const avro::Type*> all;
  collect_types(*root, all);
  if (std::ranges::any_of(all, inflates)) return;
  const bool lenient = std::ranges::any_of(all, is_decoded_leniently);

  const auto codec = schema::open_avro(source, {}, {}).value();
  (void)check_avro_data(*codec, input, lenient);
  if (std::string data; avro_succeeded(codec->encode(input, data)))
    CHECK(check_avro_data(*codec, data, lenient));
}

FuzzSeeds avro_seeds() {
  FuzzSeeds seeds;
  const auto add = [&](const std::string& type, const std::string& json) {
    std::string data;
    CHECK(schema::open_avro({"f", type}, {}, {}).value()->encode(json, data).has_value());
    seeds.push_back(type + '\0' + json);
    seeds.push_back(type + '\0' + data);
  };
  const auto add_logical = [&](const char* name, const char* base, const char* value) {
    add(fmt::format(R"({{"logicalType":"{}","type":{}}})", name, base),
        fmt::format("\"{}\"", value));
  };
  const auto add_default = [&](const char* type, const char* value) {
    add(fmt::format(
            R"({{"type":"record","name":"R","fields":[{{"name":"a","type":{},"default":{}}}]}})",
            type, value),
        "{}");
  };
  add(R"(["null","boolean","int","long","float","double","bytes","string"] // all)", "1.5e3");
  add(R"({"type":"array",/* of */"items":["float","string"]})", R"([1,"a",{"float":"NaN"}])");
  add(R"(["null",{"type":"map","values":["int","bytes"]}])", R"({"map":{"a":{"bytes":"\u00ff"}}})");
  add(R"({"type":"record","name":"R","namespace":"n",)"
      R"("fields":[{"name":"a","type":["null","n.R"]}]})",
      R"({"a":{"R":{}}})");
  add(R"([{"type":"error","name":"E","fields":[]},{"type":"map","values":"E"}])", R"({"a":{}})");
  add_default(R"({"type":"enum","name":"E","symbols":["A","B"]})", R"("B")");
  add_default(R"({"type":"array","items":["boolean","double"]})", "[true,-Infinity]");
  add_default(R"({"type":"bytes","logicalType":"decimal","precision":4})", R"("\u0000")");
  add_default(R"({"type":"bytes","logicalType":"big-decimal"})", R"("\u0002a\u0002")");
  add_logical("decimal", R"("bytes","precision":9,"scale":2)", "-12.50");
  add_logical("decimal", R"("fixed","name":"F","size":8,"precision":18)", "1e3");
  add_logical("big-decimal", R"("bytes")", "1.25e-7");
  for (const char* base : {R"("string")", R"("fixed","name":"F","size":16)"})
    add_logical("uuid", base, "01234567-89ab-cdef-0123-456789abcdef");
  add_logical("duration", R"("fixed","name":"F","size":12)", "P1M2DT3.004S");
  add_logical("date", R"("int")", "2024-02-29");
  add_logical("time-micros", R"("long")", "23:59:59.999999");
  add_logical("timestamp-millis", R"("long")", "2024-12-31T01:02:03.004+01:00");
  add_logical("local-timestamp-nanos", R"("long")", "1969-12-31T01:02:03");
  return seeds;
}

}  // namespace spool::test
