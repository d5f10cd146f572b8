#include "endpoint/resuming.h"

namespace spool {

Result<std::optional<ResumeOptions>> read_resume(const Args& args, ResumeKind kind) {
  const auto path = args.value("resume");
  if (!path) return std::nullopt;
  if (path->empty()) return fail(Errc::kUsage, "--resume requires a file name, not ''");
  return std::optional(ResumeOptions{.path = *path,
                                     .kind = kind,
                                     .is_users = true,
                                     .resend_doubtful = args.has("resend-doubtful"),
                                     .skip_doubtful = args.has("skip-doubtful"),
                                     .at_least_once = args.has("at-least-once"),
                                     .has_program = args.has("exec") || args.has("jq")});
}

void attach(Restarts& restarts, Endpoint& endpoint) {
  endpoint.reporter = restarts.reporter();
  if (restarts.follows()) endpoint.on_outage = std::bind_front(&Restarts::begin_outage, &restarts);
}

}  // namespace spool
