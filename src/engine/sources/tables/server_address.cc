#include "engine/sources/tables/server_address.h"

#include <array>
#include <map>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text_file.h"
#include "engine/databases/postgres_connection.h"

namespace spool {
namespace {

class UnusedConnection final : private PostgresConnection {
 public:
  /// Only a connection shows its merged options. An invalid sslmode ends this one before it starts.
  Result<std::map<std::string, std::string>> options_of(const std::string& url) {
    TRY(load(url));
    const std::array<const char*, 3> keys{"dbname", "sslmode"};
    const std::array<const char*, 3> values{url.c_str(), "invalid"};
    connection_ = PQconnectStartParams(keys.data(), values.data(), 1);
    PQconninfoOption* const options = PQconninfo(connection_);
    if (options == nullptr) return lost(Errc::kIo);
    std::map<std::string, std::string> out;
    for (const PQconninfoOption* o = options; o->keyword != nullptr; ++o)
      if (o->val != nullptr) out[o->keyword] = o->val;
    PQconninfoFree(options);
    return out;
  }
};

}  // namespace

Result<std::string> server_address(const std::string& url) {
  TRY_ASSIGN(auto options, UnusedConnection().options_of(url));
  std::string_view names = options["host"];
  std::string_view numbers = options["hostaddr"];
  std::string_view ports = options["port"];
  const bool shares_port = !ports.contains(',');
  std::set<std::string> out;
  do {
    const std::string_view name = take_field(names, ',');
    const std::string_view numeric = take_field(numbers, ',');
    const std::string_view port = shares_port ? ports : take_field(ports, ',');
    const std::string_view host = numeric.empty() ? name : numeric;
    out.insert(
        fmt::format("{}:{}", host.empty() ? "(default)" : host, port.empty() ? "5432" : port));
  } while (!names.empty() || !numbers.empty());
  return fmt::format("{}", fmt::join(out, ","));
}

}  // namespace spool
