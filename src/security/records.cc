#include "security/records.h"

#include <charconv>
#include <cmath>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/percent_encoding.h"
#include "base/printable.h"
#include "base/uuid.h"

namespace spool::security {

namespace {

std::string acl_key(const Acl& acl) {
  return fmt::format("acl {} {} {} {} {} {} {}", name_of(acl.type), name_of(acl.pattern),
                     percent_encode(acl.name), percent_encode(acl.principal),
                     percent_encode(acl.host), name_of(acl.operation), name_of(acl.permission));
}

std::string credential_key(const std::string& user, ScramMechanism mechanism) {
  return fmt::format("scram {} {}", percent_encode(user),
                     mechanism == ScramMechanism::kSha256 ? "SHA-256" : "SHA-512");
}

std::string credential_value(const ScramVerifier& verifier) {
  return fmt::format("{} {} {} {}", verifier.iterations, percent_encode(verifier.salt),
                     percent_encode(verifier.stored_key), percent_encode(verifier.server_key));
}

std::string quota_record_key(const QuotaEntity& entity, const std::string& key) {
  const auto field = [](const std::optional<std::string>& name) {
    return name ? percent_encode(*name) : std::string("!");
  };
  return fmt::format("quota {} {} {}", field(entity.user), field(entity.client_id),
                     percent_encode(key));
}

/// Reads space-separated fields without checking them; see parse_security_record().
class RecordFieldReader {
 public:
  explicit RecordFieldReader(std::string_view line) : rest_(line) {}

  std::string_view word() {
    const std::string_view out = rest_.substr(0, rest_.find(' '));
    rest_.remove_prefix(out.size() < rest_.size() ? out.size() + 1 : out.size());
    return out;
  }
  std::string text() { return percent_decode(word()); }
  std::optional<std::string> optional_text() {
    const std::string_view field = word();
    return field == "!" ? std::nullopt : std::optional(percent_decode(field));
  }
  template <class Number>
  bool number(Number& out) {
    const std::string_view field = word();
    const auto [end, error] = std::from_chars(field.data(), field.data() + field.size(), out);
    return error == std::errc() && end == field.data() + field.size();
  }
  template <class Enum>
  Enum enumerator() {
    const std::string_view field = word();
    for (int i = 1; name_of(static_cast<Enum>(i)) != "UNKNOWN"; ++i)
      if (name_of(static_cast<Enum>(i)) == field) return static_cast<Enum>(i);
    return Enum::kUnknown;
  }

 private:
  std::string_view rest_;
};

/// A key must encode back to the same text, or a later deletion would miss the record.
bool parse_security_record(const std::string& key, const std::string& value, Changes& out) {
  RecordFieldReader keys(key);
  RecordFieldReader values(value);
  const std::string_view kind = keys.word();
  if (kind == "acl") {
    Acl& acl = out.create_acls.emplace_back();
    acl.type = keys.enumerator<ResourceType>();
    acl.pattern = keys.enumerator<PatternType>();
    acl.name = keys.text();
    acl.principal = keys.text();
    acl.host = keys.text();
    acl.operation = keys.enumerator<Operation>();
    acl.permission = keys.enumerator<Permission>();
    return validate(acl) && key == acl_key(acl) && value.empty();
  }
  if (kind == "scram") {
    Changes::Credential& credential = out.credentials.emplace_back();
    credential.user = keys.text();
    if (keys.word() == "SHA-512") credential.mechanism = ScramMechanism::kSha512;
    ScramVerifier& verifier = credential.verifier.emplace();
    if (!values.number(verifier.iterations) || verifier.iterations < 1) return false;
    verifier.salt = values.text();
    verifier.stored_key = values.text();
    verifier.server_key = values.text();
    return key == credential_key(credential.user, credential.mechanism) &&
           value == credential_value(verifier);
  }
  if (kind == "quota") {
    Changes::Quota& quota = out.quotas.emplace_back();
    quota.entity.user = keys.optional_text();
    quota.entity.client_id = keys.optional_text();
    quota.key = keys.text();
    double& rate = quota.value.emplace();
    return key == quota_record_key(quota.entity, quota.key) && values.number(rate) &&
           std::isfinite(rate) && values.word().empty();
  }
  return key == kSecretRecord;
}

/// Never shows the value, which may be secret.
std::string invalid_record_message(const std::string& key) {
  return fmt::format("the record '{}' is invalid", printable(key.substr(0, 200)));
}

RecordUpdates encode_changes(const Changes& changes) {
  RecordUpdates out;
  for (const Changes::Credential& c : changes.credentials)
    out[credential_key(c.user, c.mechanism)] =
        c.verifier ? std::optional(credential_value(*c.verifier)) : std::nullopt;
  for (const Acl& acl : changes.delete_acls)
    out[acl_key(acl)].reset();
  for (const Acl& acl : changes.create_acls)
    out[acl_key(acl)].emplace();
  for (const Changes::Quota& q : changes.quotas)
    out[quota_record_key(q.entity, q.key)] =
        q.value ? std::optional(fmt::to_string(*q.value)) : std::nullopt;
  return out;
}

}  // namespace

Records to_records(const State& state) {
  Records out;
  for (const Acl& acl : state.acls())
    out.emplace_hint(out.end(), acl_key(acl), "");
  for (const auto& [entity, values] : state.quotas())
    for (const auto& [key, value] : values)
      out.emplace(quota_record_key(entity, key), fmt::to_string(value));
  for (const auto& [user, verifiers] : state.users())
    for (const auto& [mechanism, verifier] : verifiers)
      out.emplace(credential_key(user, mechanism), credential_value(verifier));
  if (!state.secret().empty()) out.emplace(kSecretRecord, state.secret());
  return out;
}

Result<State> from_records(const Records& records) {
  Changes all;
  for (const auto& [key, value] : records)
    if (!parse_security_record(key, value, all))
      return fail(Errc::kCorrupt, invalid_record_message(key));
  State out = State().with(all);
  if (const auto at = records.find(kSecretRecord); at != records.end()) out.set_secret(at->second);
  return out;
}

Result<RecordUpdates> plan_updates(const Records& records, const Changes& changes) {
  for (const Acl& acl : changes.create_acls)
    TRY(validate(acl));
  std::size_t before = 0;
  for (const auto& [key, value] : records)
    before += key.size() + value.size();
  std::size_t after = before;
  RecordUpdates out;
  for (auto& [key, value] : encode_changes(changes)) {
    const auto old = records.find(key);
    if (old == records.end() ? !value : value == old->second) continue;
    // A stored record that does not parse would stop every node.
    if (Changes parsed; value && !parse_security_record(key, *value, parsed))
      return fail(Errc::kInvalid, invalid_record_message(key));
    if (old != records.end()) after -= key.size() + old->second.size();
    if (value) after += key.size() + value->size();
    out.emplace(key, std::move(value));
  }
  if (after > kStateBytesMax && after > before)
    return fail(
        Errc::kTooLarge,
        fmt::format("users, ACLs and quotas are limited to {} MiB in total", kStateBytesMax >> 20));
  if (!out.empty() && !records.contains(kSecretRecord))
    out[kSecretRecord] = Uuid::random().text() + Uuid::random().text();
  return out;
}

}  // namespace spool::security
