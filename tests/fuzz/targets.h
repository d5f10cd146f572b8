#pragma once
/// What reads bytes that others wrote, each as one call that must survive any of them. A target
/// aborts where something that always holds does not.

#include <string>
#include <string_view>
#include <vector>

namespace spool::test {

using FuzzSeeds = std::vector<std::string>;

struct FuzzTarget {
  std::string_view name;  ///< also of its folder in corpus/, if it has one
  void (*run)(std::string_view input);
  /// Generates inputs to start from, in addition to that folder.
  FuzzSeeds (*seeds)() = [] { return FuzzSeeds(); };
};
/// Null for an unknown name.
[[nodiscard]] const FuzzTarget* find_fuzz_target(std::string_view name);

void fuzz_avro(std::string_view input);
void fuzz_csv_input(std::string_view input);
void fuzz_csv_rows(std::string_view input);
void fuzz_framing(std::string_view input);
void fuzz_http(std::string_view input);
void fuzz_jq(std::string_view input);
void fuzz_json_input(std::string_view input);
void fuzz_json_shapes(std::string_view input);
void fuzz_json_stream(std::string_view input);
void fuzz_manifest(std::string_view input);
void fuzz_pgoutput(std::string_view input);
void fuzz_protobuf(std::string_view input);
void fuzz_resume(std::string_view input);
void fuzz_sasl(std::string_view input);
void fuzz_xml(std::string_view input);

[[nodiscard]] FuzzSeeds avro_seeds();
[[nodiscard]] FuzzSeeds csv_rows_seeds();
[[nodiscard]] FuzzSeeds http_seeds();
[[nodiscard]] FuzzSeeds jq_seeds();
[[nodiscard]] FuzzSeeds json_shapes_seeds();
[[nodiscard]] FuzzSeeds manifest_seeds();
[[nodiscard]] FuzzSeeds pgoutput_seeds();
[[nodiscard]] FuzzSeeds protobuf_seeds();
[[nodiscard]] FuzzSeeds resume_seeds();
[[nodiscard]] FuzzSeeds xml_seeds();

}  // namespace spool::test
