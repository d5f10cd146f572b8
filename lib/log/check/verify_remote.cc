#include "log/check/verify_remote.h"

#include <fmt/format.h>

#include "log/lookup.h"
#include "log/segment_source.h"

namespace spool {

Result<RemoteReport> verify_remote(const LogEnv& env, const PartitionPlace& place,
                                   VerifyProgress& progress) {
  RemoteReport out;
  const std::string manifest = join_path(place.dir, kRemoteLogFile);
  const auto log = read_remote_log(env, place);
  if (!log && log.error().code != Errc::kCorrupt) return fail(log.error());
  if (!log) out.findings.push_back(damage_in(manifest, log.error().message()));
  if (!log || !*log) return out;
  TRY_ASSIGN(const PartitionView view, view_partition(env, place, *log));
  if (!view.remote) return out;
  const auto& segments = view.remote->segments;
  for (std::size_t i = 0; i < segments.size(); ++i) {
    const RemoteSegment& segment = segments[i];
    if (segment.end <= view.log_start) continue;
    const Offset next = i + 1 < segments.size()
                            ? std::min(segments[i + 1].base, view.files.segments.front())
                            : view.files.segments.front();
    if (segment.end < next)
      out.findings.push_back(damage_at(manifest, 0, segment.end, next - 1,
                                       "these offsets are neither local nor offloaded"));
    for (const std::string_view suffix : kRemoteSuffixes) {
      const auto checked = check_remote(env, place, segment, suffix,
                                        [&](Bytes piece) { progress.bytes += std::ssize(piece); });
      if (checked || checked.error().code == Errc::kNotFound) continue;
      if (checked.error().code != Errc::kCorrupt) return fail(checked.error());
      out.findings.push_back(damage_at(
          segment.key(suffix), 0, segment.base, segment.end - 1,
          checked.error().message() +
              "; repair cannot fix this: put the object back, or trim the topic past it"));
    }
    if (view.remote_segment(segment.base) == nullptr) continue;
    out.batches += segment.batches;
    out.records += segment.records;
  }
  return out;
}

}  // namespace spool
