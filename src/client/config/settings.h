#pragma once
/// How a cluster is reached: its servers and librdkafka's properties, from options and from a file.
///
/// The file is a Java or kcat properties file. `[NAME]` begins a profile; properties before the
/// first one apply to all. `sasl.jaas.config` supplies the user name and password.

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"

namespace spool::remote {

using Properties = std::vector<std::pair<std::string, std::string>>;

struct Settings {
  std::string servers;  ///< HOST:PORT,..; empty: not said
  /// One entry per property, under its canonical name.
  Properties properties;
  /// The file and line of each property that a config file has set.
  Properties origins = {};

  /// Replaces any earlier value, whichever alias or `topic.` prefix it was given with.
  void set(std::string name, std::string value);
  [[nodiscard]] const std::string* find(std::string_view name) const;
  /// Adds the file and line of the property that is the error's subject, if a file has set it.
  [[nodiscard]] Error locate(Error error) const;
};

/// Errc::kUsage with the property as its subject.
[[nodiscard]] inline Unexpected bad_property(std::string name, std::string message,
                                             Hints hints = {}) {
  return fail(
      {Errc::kUsage, 0, std::move(message), Cause::kOther, std::move(name), std::move(hints)});
}

/// A value that takes precedence over `-X` and the config file.
struct Override {
  std::string name;
  std::string value;  ///< empty: the property is removed
  /// The guarantee that requires the value. Empty for an explicit flag, which needs no warning.
  std::string_view reason = {};
};

struct Resolved {
  Settings settings;
  std::vector<std::string> warnings;  ///< one for each user property that a guarantee replaced
};

/// The settings that a client runs with. In order of precedence: `overrides` (guarantees and
/// explicit flags), `user` (`-X`, then the file), `defaults`. In each list the last value wins.
[[nodiscard]] Resolved resolve(const Properties& defaults, const Settings& user,
                               const std::vector<Override>& overrides);

/// Whether to read committed records only: by the flag, else by isolation.level, else true.
[[nodiscard]] Result<bool> resolve_read_committed(const Settings& user,
                                                  const std::optional<std::string>& flag);
[[nodiscard]] Override isolation_level(bool read_committed);

/// Moves a `PROTOCOL://` prefix of the servers into security.protocol and validates their ports.
/// Errc::kUsage for an unknown or contradictory protocol.
[[nodiscard]] Result<void> resolve_servers(Settings& settings);

/// librdkafka ignores the case of booleans and enumerations.
[[nodiscard]] std::string lower(std::string_view text);
[[nodiscard]] bool is_false(std::string_view value);

/// Adds what the file says to `out`. Errc::kUsage names the line that does not fit, and for a
/// profile that is not there those that are. `path` is for messages.
[[nodiscard]] Result<void> read_settings(std::string_view text, const std::string& path,
                                         const std::optional<std::string>& profile, Settings& out);

/// The sections of such a file; none if it cannot be parsed.
[[nodiscard]] std::vector<std::string> profile_names(std::string_view text);

/// NAME=VALUE. Errc::kUsage.
[[nodiscard]] Result<std::pair<std::string, std::string>> parse_property(std::string_view text);

}  // namespace spool::remote
