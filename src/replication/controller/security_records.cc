#include "replication/controller/security_records.h"

#include <cstdlib>

namespace spool::cluster {

namespace {

constexpr NodeId kSecurityTable = -2;
constexpr const char* kSecurityRevision = "#security.revision";
constexpr const char* kSecuritySealed = "#security.sealed";
constexpr const char* kSecurityUpdateId = "#security.update";

}  // namespace

std::int64_t security_revision(const Image& image) {
  const auto at = image.configs().find({kNobody, kSecurityRevision});
  return at == image.configs().end() ? 0 : std::strtoll(at->second.c_str(), nullptr, 10);
}

bool security_sealed(const Image& image) {
  return image.configs().contains({kNobody, kSecuritySealed});
}

std::map<std::string, std::string> security_records(const Image& image) {
  std::map<std::string, std::string> out;
  for (const auto& [key, value] : image.configs())
    if (key.first == kSecurityTable) out.emplace_hint(out.end(), key.second, value);
  return out;
}

std::optional<std::vector<Change::Config>> security_update_records(const Image& image,
                                                                   const SecurityUpdate& update) {
  std::vector<Change::Config> out{{update.node, kSecurityUpdateId, update.id.text()}};
  const auto last = image.configs().find({update.node, kSecurityUpdateId});
  // A retry writes only the id again, so that its reply waits until the original is committed.
  if (last != image.configs().end() && last->second == update.id.text()) return out;
  if (update.revision != security_revision(image)) return std::nullopt;
  out.push_back({kNobody, kSecurityRevision, std::to_string(update.revision + 1)});
  if (update.seal) out.push_back({kNobody, kSecuritySealed, "1"});
  for (const auto& [name, value] : update.records)
    out.push_back({kSecurityTable, name, value});
  return out;
}

}  // namespace spool::cluster
