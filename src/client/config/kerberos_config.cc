#include "client/config/kerberos_config.h"

#include <cctype>
#include <ctime>
#include <unistd.h>

#include <fmt/format.h>

#include "base/properties.h"

namespace spool::remote {
namespace {

constexpr const char* kKerberosJaas = "sasl.jaas.config";
constexpr const char* kKinitProperty = "sasl.kerberos.kinit.cmd";
constexpr const char* kKerberosService = "sasl.kerberos.service.name";
constexpr std::time_t kFirstRenewalSeconds = 3;

/// Quotes text for the shell, and keeps librdkafka from expanding a %{property} in it.
std::string kinit_word(std::string_view text) {
  std::string out = "'";
  for (const char c : text) {
    out += c;
    if (c == '\'') out += "\\''";
    if (c == '%') out += "''";
  }
  return out + "'";
}

/// As kinit_word(), but the shell expands $NAME and ${NAME}.
std::string kinit_word_with_variables(std::string_view text) {
  std::string out;
  for (std::size_t at = 0; (at = text.find('$', at)) != std::string_view::npos;) {
    const bool braced = text.substr(at).starts_with("${");
    const std::size_t name = at + (braced ? 2 : 1);
    std::size_t end = name;
    while (end < text.size() &&
           (std::isalnum(static_cast<unsigned char>(text[end])) != 0 || text[end] == '_'))
      ++end;
    if (end == name || (braced && !text.substr(end).starts_with('}'))) {
      ++at;
      continue;
    }
    if (braced) ++end;
    out += fmt::format("{}\"{}\"", kinit_word(text.substr(0, at)), text.substr(at, end - at));
    text.remove_prefix(end);
    at = 0;
  }
  return out + kinit_word(text);
}

/// A kcat file may rely on the shell for a path such as $HOME/app.keytab. So $NAME and ${NAME} are
/// expanded, unless a file has this very name.
std::string kinit_path(const std::string& path) {
  return ::access(path.c_str(), F_OK) == 0 ? kinit_word(path) : kinit_word_with_variables(path);
}

/// Java takes a path, with or without "file:". MIT Kerberos reads up to a colon as a type.
std::string kerberos_file(const std::string& name) {
  constexpr std::string_view kType = "file:";
  return lower(name).starts_with(kType) ? "FILE:" + name.substr(kType.size()) : name;
}

class KerberosReader {
 public:
  explicit KerberosReader(const Settings& settings) : settings_(settings) {}

  Result<KerberosConfig> run() {
    if (has_jaas_) read_service();
    if (const std::string command = kcat_command(); !command.empty()) {
      out_.cache.emplace();
      set_command(command);
      if (has_jaas_)
        out_.warnings.push_back(fmt::format("ignoring the login in {}: {} is a whole command",
                                            kKerberosJaas, kKinitProperty));
      return std::move(out_);
    }
    TRY(read_credentials());
    set_renewal();
    // These concern Java's own objects, or ask for what spool does anyway.
    for (const char* name : {"storeKey", "doNotPrompt", "renewTGT", "renewTicket", "debug",
                             "refreshKrb5Config", "isInitiator", "client"})
      jaas_.options.erase(name);
    for (const auto& [name, value] : jaas_.options)
      out_.warnings.push_back(fmt::format("ignoring the option {} in {}", name, kKerberosJaas));
    return std::move(out_);
  }

 private:
  std::string get(std::string_view name) const {
    const std::string* const value = settings_.find(name);
    return value == nullptr ? std::string() : *value;
  }

  std::string take(const std::string& option) {
    const auto found = jaas_.options.extract(option);
    return found ? found.mapped() : std::string();
  }

  static Unexpected invalid(std::string_view why) {
    return bad_property(kKerberosJaas, fmt::format("property {}: {}", kKerberosJaas, why));
  }

  void read_service() {
    const std::string option = take("serviceName");
    const std::string property = get(kKerberosService);
    if (option.empty() || option == property) return;
    if (property.empty())
      out_.properties.emplace_back(kKerberosService, option);
    else
      out_.warnings.push_back(fmt::format("ignoring the option serviceName in {}: {} is set",
                                          kKerberosJaas, kKerberosService));
  }

  /// As librdkafka's default, which leaves the keytab and the principal to the shell's expansions.
  std::string default_command() const {
    const std::string principal = get("sasl.kerberos.principal");
    return fmt::format(
        "kinit -R -t {0} -k {1} || kinit -t {0} -k {1}", kinit_path(keytab_),
        principal.empty() ? "%{sasl.kerberos.principal}" : kinit_word_with_variables(principal));
  }

  /// Empty if the properties have Java's meaning, in which kinit.cmd is only a program's path.
  std::string kcat_command() const {
    if (kinit_.empty()) return has_jaas_ || keytab_.empty() ? "" : default_command();
    const bool path =
        kinit_.find_first_of(" \t") == std::string::npos || ::access(kinit_.c_str(), X_OK) == 0;
    return path && (has_jaas_ || ("/" + kinit_).ends_with("/kinit")) ? "" : kinit_;
  }

  Result<void> read_credentials() {
    if (settings_.find("sasl.mechanism") == nullptr && !get("sasl.username").empty())
      return bad_property("sasl.mechanism",
                          "property sasl.mechanism is missing: a user name and password need "
                          "PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512");
    if (has_jaas_ && (jaas_.module != "Krb5LoginModule" || !jaas_.well_formed))
      return invalid("sasl.mechanism=GSSAPI needs 'Krb5LoginModule required NAME=\"VALUE\"...;'");
    const std::string cache = kerberos_file(take("ticketCache"));
    const std::string keytab = kerberos_file(take("keyTab"));
    if (lower(take("useKeyTab")) == "true") out_.keytab = keytab;
    if (!keytab_.empty()) out_.keytab = keytab_;
    if (has_jaas_ ? lower(take("useTicketCache")) == "true" : !out_.keytab) out_.cache = cache;
    if (!out_.cache && !out_.keytab)
      return invalid("set useKeyTab=true or useTicketCache=true; spool asks for no password");
    if (!out_.cache && !cache.empty()) return invalid("ticketCache needs useTicketCache=true");
    out_.principal = take("principal");
    // Without a keytab, kcat makes no use of this property.
    if (const std::string name = get("sasl.kerberos.principal"); !name.empty() && out_.keytab)
      out_.principal = name;
    if (out_.keytab && out_.principal.empty())
      return invalid("a keytab needs principal=\"NAME@REALM\", or sasl.kerberos.principal");
    return {};
  }

  /// librdkafka also runs the command when it starts, where a short job needs no renewal. A ticket
  /// need not be renewable, and a login reports one that has expired, so kinit stays silent.
  void set_renewal() {
    if (!out_.cache) return set_command(":");
    set_command(fmt::format("[ \"$(date +%s)\" -lt {} ] || {} -R{} >/dev/null 2>&1",
                            std::time(nullptr) + kFirstRenewalSeconds,
                            kinit_word(kinit_.empty() ? "kinit" : kinit_),
                            out_.cache->empty() ? "" : " -c " + kinit_word(*out_.cache)));
  }

  /// librdkafka calls system(), whose shell inherits the descriptors that carry spool's records.
  void set_command(const std::string& command) {
    out_.properties.emplace_back(kKinitProperty, "exec </dev/null >&2; " + command);
  }

  const Settings& settings_;
  const bool has_jaas_ = !get(kKerberosJaas).empty();
  const std::string kinit_ = get(kKinitProperty);
  const std::string keytab_ = get("sasl.kerberos.keytab");
  JaasEntry jaas_ = parse_jaas(get(kKerberosJaas));
  KerberosConfig out_;
};

}  // namespace

bool uses_kerberos(const Settings& settings) {
  const std::string* const protocol = settings.find("security.protocol");
  const std::string* const mechanism = settings.find("sasl.mechanism");
  return protocol != nullptr && lower(*protocol).starts_with("sasl_") &&
         (mechanism == nullptr || *mechanism == "GSSAPI");
}

Result<KerberosConfig> read_kerberos(const Settings& settings) {
  return KerberosReader(settings).run();
}

Settings without_kerberos(Settings settings) {
  if (uses_kerberos(settings))
    settings.set("security.protocol",
                 settings.find("security.protocol")->substr(std::string_view("sasl_").size()));
  return settings;
}

}  // namespace spool::remote
