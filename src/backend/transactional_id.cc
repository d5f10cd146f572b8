#include "backend/transactional_id.h"

#include <charconv>

#include <fmt/format.h>

namespace spool {
namespace {

constexpr std::size_t kJobHexDigits = 16;

std::string moved_name(ResumeKind kind, std::int64_t job) {
  return fmt::format("spool-{}{:016x}", kind == ResumeKind::kReplay ? "replay-" : "", job);
}

}  // namespace

std::string moved_transactional_id(const std::string& prefix, const ResumeState& state) {
  return prefix + moved_name(state.kind, directory_job(state));
}

std::optional<std::int64_t> job_before_move(const ResumeState& state) {
  const std::string& id = state.transactional_id;
  if (id.size() < kJobHexDigits) return std::nullopt;
  const char* const end = id.data() + id.size();
  std::int64_t job = 0;
  (void)std::from_chars(end - kJobHexDigits, end, job, 16);
  return id.ends_with(moved_name(state.kind, job)) ? std::optional(job) : std::nullopt;
}

}  // namespace spool
