#pragma once
/// The settings of each PostgreSQL session that reads rows. They fix the text of all types, make
/// row security an error, and lift the timeouts that a long scan would run into.

#include <string>

namespace spool {

/// A pooler gives an ordinary session to others, so only that of replication may keep a setting.
enum class SettingScope : bool { kTransaction, kSession };

/// Returns a query that sets those which the server has.
[[nodiscard]] inline std::string row_settings(SettingScope scope) {
  return std::string("select set_config(name, value, ") +
         (scope == SettingScope::kTransaction ? "true" : "false") + R"sql()
    from pg_settings join (values ('DateStyle', 'ISO'), ('TimeZone', 'UTC'),
      ('IntervalStyle', 'iso_8601'), ('extra_float_digits', '3'), ('bytea_output', 'hex'),
      ('lc_monetary', 'C'), ('row_security', 'off'), ('synchronize_seqscans', 'off'),
      ('statement_timeout', '0'), ('lock_timeout', '0'), ('transaction_timeout', '0'),
      ('idle_session_timeout', '0'), ('idle_in_transaction_session_timeout', '0'),
      ('tcp_keepalives_idle', '30')) wanted (name, value) using (name))sql";
}

}  // namespace spool
