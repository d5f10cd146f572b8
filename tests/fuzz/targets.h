#pragma once
/// What reads bytes that others wrote, each as one call that must survive any of them. A target
/// aborts where something that always holds does not.

#include <span>
#include <string_view>

namespace spool::test {

struct FuzzTarget {
  std::string_view name;  ///< also of the folder with its corpus
  void (*run)(std::string_view input);
};
[[nodiscard]] std::span<const FuzzTarget> fuzz_targets();

void fuzz_csv_input(std::string_view input);
void fuzz_framing(std::string_view input);
void fuzz_json_input(std::string_view input);
void fuzz_json_stream(std::string_view input);
void fuzz_sasl(std::string_view input);

}  // namespace spool::test
