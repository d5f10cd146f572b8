/// The input is a byte that chooses a message type, and binary data. Printing it straight from its
/// bytes must give what libprotobuf's parser and reflection give.

#include "format/schema/protobuf.h"

#include <memory>
#include <vector>

#include "base/check.h"
#include "format/json_check.h"
#include "fuzz/targets.h"

namespace spool::test {
namespace {

constexpr const char* kProto3 = R"(syntax = "proto3";
  import "google/protobuf/duration.proto"; import "google/protobuf/struct.proto";
  import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
  enum E { ZERO = 0; ONE = 1; MINUS = -1; }
  message M {
    int32 a = 1; int64 b = 2; uint32 c = 3; uint64 d = 4; sint32 e = 5; sint64 f = 6;
    fixed32 g = 7; fixed64 h = 8; sfixed32 i = 9; sfixed64 j = 10; float k = 11; double l = 12;
    bool m = 13; string n_n = 14; bytes o = 15; M child = 17; E p = 16; optional int32 q = 18;
    oneof one { string r = 19; M s = 20; bool t = 21; }
    repeated sint32 u = 22; repeated double v = 23; repeated string w = 24; repeated M x = 25;
    repeated E y = 26; map<string, int32> z = 27; google.protobuf.Timestamp at = 28;
    google.protobuf.Duration took = 29; google.protobuf.Int64Value boxed = 30;
    google.protobuf.NullValue none = 31; bool far = 100000 [json_name = "\"far\""];
  })";
constexpr const char* kProto2 = R"(syntax = "proto2";
  enum E { ONE = 1; TWO = 2; }
  message M {
    optional int32 a = 1 [default = 5]; optional string b = 2; optional E c = 3;
    repeated E d = 4 [packed = true]; repeated fixed32 e = 5; optional bool f = 6;
    optional group G = 7 { optional int32 x = 1; }
    message Needy { required int32 x = 1; }
    optional Needy needy = 8; optional float h = 9; repeated M children = 10;
    extensions 11 to 12;
  }
  extend M { optional int32 more = 11; })";

/// Empty in a build without libprotobuf.
const std::vector<std::unique_ptr<schema::Codec>>& protobuf_codecs() {
  static const auto codecs = [] {
    std::vector<std::unique_ptr<schema::Codec>> out;
    if (!schema::protobuf_version()) return out;
    for (const char* text : {kProto3, kProto2})
      out.push_back(schema::parse_proto({"f.proto", text}, {}).value()->codec("M").value());
    return out;
  }();
  return codecs;
}

}  // namespace

void fuzz_protobuf(std::string_view input) {
  if (input.empty() || protobuf_codecs().empty()) return;
  schema::Codec& codec = *protobuf_codecs()[input[0] % 2 == 0 ? 0 : 1];
  input.remove_prefix(1);
  // An unknown field is left out of the JSON, and sends the message through libprotobuf.
  constexpr std::string_view kUnknownField = "\xf8\xff\xff\xff\x0f\x01";
  std::string direct;
  std::string reflected;
  const bool is_valid =
      codec.decode(std::string(kUnknownField).append(input), reflected).has_value();
  CHECK(codec.decode(input, direct).has_value() == is_valid);
  if (is_valid) CHECK(direct == reflected && !json_error_position(direct));
}

FuzzSeeds protobuf_seeds() {
  FuzzSeeds seeds{std::string(1, '\0')};
  const auto add = [&](std::size_t type, std::string_view json) {
    if (protobuf_codecs().empty()) return;
    CHECK(protobuf_codecs()[type]->encode(json, seeds.emplace_back(1, static_cast<char>(type))));
  };
  add(0, R"({"a":-1,"b":"-2","c":3,"d":"18446744073709551615","e":-5,"f":"-6"})");
  add(0, R"({"g":7,"h":"8","i":-9,"j":"-10"})");
  add(0, R"({"k":0.1,"l":"NaN","m":true})");
  add(0, R"({"nN":"\u00e9\n","o":"AAE=","p":"MINUS","q":0})");
  add(0, R"({"child":{"r":""},"s":{"t":false},"x":[{},{"a":1}]})");
  add(0, R"({"u":[0,-1],"v":[-0.0,1e300],"w":["","a"],"y":["ZERO","ONE"]})");
  add(0, R"({"at":"1969-12-31T01:02:03.004Z","took":"-1.000000005s"})");
  add(0, R"({"a":1,"z":{"k":1},"boxed":"1"})");
  add(0, R"({"a":1,"\"far\"":true})");
  add(1, R"({"a":0,"b":"","c":"TWO","d":["ONE","TWO"],"e":[0,1],"f":false,"h":0})");
  add(1, R"({"children":[{"a":1},{}]})");
  add(1, R"({"g":{"x":1},"needy":{"x":0},"[more]":1})");
  // Concatenated messages are merged, so fields come twice and out of order.
  for (std::size_t i = 1, count = seeds.size(); i < count; ++i)
    seeds.push_back(seeds[i] + seeds[i].substr(1));
  if (seeds.size() > 1)
    seeds.emplace_back(std::string_view("\0\x9a\x01\0\xa8\x01\x01", 7));  // a oneof
  return seeds;
}

}  // namespace spool::test
