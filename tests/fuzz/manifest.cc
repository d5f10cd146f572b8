/// The input is the manifest of a backup that has lost all its other files.

#include "engine/backup/manifest.h"

#include "base/clock.h"
#include "fuzz/helpers.h"
#include "fuzz/targets.h"
#include "io/dir_locks.h"

namespace spool::test {
namespace {

std::optional<backup::Manifest> checked_manifest(std::string_view text) {
  return with_file(
      join_path("/", backup::kManifestFile), text,
      [](MemDisk& disk) -> std::optional<backup::Manifest> {
        ManualClock clock(TimestampMs(0));
        DirLocks locks(disk, "/", 0600);
        const LogEnv env{
            .fs = disk, .clock = clock, .locks = locks, .root = "/", .boot_id = {}, .reporter = {}};
        auto read = backup::read_manifest(env);
        if (!read) {
          CHECK(read.error().code == Errc::kCorrupt || read.error().code == Errc::kUnsupported);
          return std::nullopt;
        }
        CHECK(read->has_value() && backup::check_untouched(env, *read).has_value());
        return *read;
      });
}

}  // namespace

void fuzz_manifest(std::string_view input) {
  (void)checked_manifest(input);
  const auto manifest = checked_manifest(with_recomputed_checksums(input));
  if (!manifest) return;
  CHECK(checked_manifest(backup::format_manifest(*manifest)) == manifest);
  for (const auto& [name, partition] : manifest->partitions) {
    CHECK(name.find('/') == std::string::npos);
    for (const auto& [base, segment] : partition.segments)
      CHECK(segment.missing);
  }
}

FuzzSeeds manifest_seeds() {
  using Kind = backup::SavedSegment::Kind;
  backup::Manifest manifest;
  manifest.source = "source";
  manifest.files = {{"spool.topics", 1}};
  manifest.kept = {{"old", TimestampMs(2)}};
  manifest.omitted = {3};
  manifest.broker_defaults = {{"log.retention.ms", "4"}};
  backup::SavedPartition& partition = manifest.partitions["t-0"];
  for (const Kind kind : {Kind::kCopied, Kind::kDamaged, Kind::kAdded}) {
    partition.segments[partition.end] = {kind, 100, TimestampMs(5), partition.end + 10};
    partition.end += 10;
  }
  const FuzzSeeds seeds{
      backup::format_manifest(manifest),
      with_checksum("spool backup 1\nsource s\npartition t-0 9 1\ncopied 0 70 5 9 0 6\n")};
  for (const std::string& seed : seeds)
    CHECK(checked_manifest(seed));
  return seeds;
}

}  // namespace spool::test
