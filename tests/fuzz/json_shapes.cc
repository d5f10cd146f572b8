/// Compares the scan of JSON records with the parser. The input is a series of records, each of
/// which ends with the byte 0x1e, because a newline may be a blank within one.

#include <ranges>

#include "base/check.h"
#include "fuzz/targets.h"
#include "support/json_records.h"
#include "support/scan_comparison.h"

namespace spool::test {
namespace {

constexpr char kScannedRecordEnd = '\x1e';

}  // namespace

void fuzz_json_shapes(std::string_view input) {
  ScanComparison comparison;
  for (const auto record : std::views::split(input, kScannedRecordEnd))
    CHECK(comparison.difference(std::string_view(record)).empty());
}

FuzzSeeds json_shapes_seeds() {
  FuzzSeeds seeds(40);
  JsonRecords records(1);
  for (std::string& seed : seeds)
    for (const std::string& record : records.series() | std::views::take(9))
      seed += record + kScannedRecordEnd;
  return seeds;
}

}  // namespace spool::test
