#include "security/state_file.h"

#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "io/atomic_file.h"
#include "log/place.h"

namespace spool::security {

namespace {

/// Tells a lost state file from one that never existed. Under allow.everyone.if.no.acl.found, an
/// empty state would open every resource.
constexpr const char* kSecuredMarker = "spool.secured";
constexpr std::string_view kSecurityHeader = "spool security 1\n";
constexpr std::string_view kReplicatedLine = "replicated\n";
constexpr std::uint32_t kSecurityFileMode = 0600;

Unexpected unusable_state(const LogEnv& env, const std::string& problem) {
  const bool member = env.fs.stat(join_path(env.root, "spool.quorum")).has_value();
  return fail(Errc::kCorrupt, std::string(problem),
              {fmt::format("restore it from a backup, or delete both {} and {} to {}",
                           kSecurityFile, kSecuredMarker,
                           member ? "copy the users, ACLs and quotas from the cluster again"
                                  : "start again without any users, ACLs and quotas")});
}

Result<StateFile> parse_state_file(const LogEnv& env, const std::string& path,
                                   std::string_view text) {
  const auto checked = version_1_body(text, "security", path);
  if (!checked && checked.error().code == Errc::kUnsupported)
    return fail(Errc::kCorrupt, checked.error().context, checked.error().hints);
  if (!checked) return unusable_state(env, checked.error().message());
  std::string_view body = *checked;
  const bool replicated = body.starts_with(kReplicatedLine);
  if (replicated) body.remove_prefix(kReplicatedLine.size());
  Records records;
  for (int number = replicated ? 3 : 2; !body.empty(); ++number) {
    const std::string_view line = body.substr(0, body.find('\n'));
    const std::size_t equals = line.find('=');
    if (equals == std::string_view::npos ||
        !records.emplace(line.substr(0, equals), line.substr(equals + 1)).second)
      return unusable_state(env, fmt::format("'{}' is malformed in line {}", path, number));
    body.remove_prefix(line.size() + 1);
  }
  auto state = from_records(records);
  if (!state) return unusable_state(env, fmt::format("'{}': {}", path, state.error().message()));
  return StateFile{*std::move(state), replicated};
}

}  // namespace

Result<StateFile> read_state_file(const LogEnv& env) {
  const std::string path = join_path(env.root, kSecurityFile);
  // In the opposite order of a concurrent first write.
  const auto marker = env.fs.stat(join_path(env.root, kSecuredMarker));
  const auto text = read_file(env.fs, path, 4 * kStateBytesMax);
  if (text) return parse_state_file(env, path, *text);
  if (text.error().code == Errc::kTooLarge) return unusable_state(env, text.error().message());
  if (text.error().code != Errc::kNotFound) return fail(text.error());
  if (marker) return unusable_state(env, fmt::format("'{}' is missing", path));
  if (marker.error().code != Errc::kNotFound) return fail(marker.error());
  return StateFile{};
}

Result<State> read_state(const LogEnv& env) {
  TRY_ASSIGN(StateFile file, read_state_file(env));
  return std::move(file.state);
}

Result<void> write_records(const LogEnv& env, const Records& records, bool replicated,
                           const char* name) {
  std::string text(kSecurityHeader);
  if (replicated) text += kReplicatedLine;
  for (const auto& [key, value] : records)
    text.append(key).append("=").append(value).append("\n");
  const std::string path = join_path(env.root, name);
  // A leftover temporary file of another user would keep its owner and mode.
  const auto removed = env.fs.unlink(path + ".tmp");
  if (!removed && removed.error().code != Errc::kNotFound) return removed;
  TRY(replace_file(env.fs, path, with_checksum(std::move(text)), kSecurityFileMode,
                   Durability::kNamed));
  mark_secured(env);
  return {};
}

void mark_secured(const LogEnv& env) {
  const std::string marker = join_path(env.root, kSecuredMarker);
  if (env.fs.stat(marker)) return;
  const auto written = replace_file(env.fs, marker, "", env.file_mode, Durability::kNamed);
  if (!written) env.reporter.event(written.error().message());
}

Result<State> store_changes(const LogEnv& env, const State& state, const Changes& changes) {
  Records records = to_records(state);
  TRY_ASSIGN(const RecordUpdates updates, plan_updates(records, changes));
  if (updates.empty()) return state;
  for (const auto& [key, value] : updates) {
    if (value)
      records[key] = *value;
    else
      records.erase(key);
  }
  TRY(write_records(env, records, false));
  State out = state.with(changes);
  out.set_secret(records[kSecretRecord]);
  return out;
}

Result<void> change_offline(const LogEnv& env, const Edit& edit) {
  TRY_ASSIGN(const auto operation, env.locks.begin());
  TRY_ASSIGN(const auto lock, env.locks.lock_byte("security"));
  TRY_ASSIGN(const State state, read_state(env));
  TRY(store_changes(env, state, edit(state)));
  return {};
}

}  // namespace spool::security
