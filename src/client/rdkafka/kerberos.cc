#include "client/rdkafka/kerberos.h"

#include <array>
#include <cerrno>
#include <dlfcn.h>
#include <mutex>
#include <unistd.h>

#include <climits>
#include <fmt/format.h>

#include "base/shared_library.h"

namespace spool::remote {
namespace {

constexpr std::string_view kGssapiPackages =
    "libsasl2-modules-gssapi-mit on Debian, cyrus-sasl-gssapi on Red Hat";

/// The parts of RFC 2744 and of MIT's extensions that are used, so that a build needs no headers.
struct Gssapi {
  using Status = std::uint32_t;
  struct Text {
    std::size_t size = 0;
    const char* data = nullptr;
  };
  struct StoreEntry {
    const char* key;
    const char* value;
  };
  struct Store {
    std::uint32_t count;
    const StoreEntry* entries;
  };
  static constexpr int kInitiate = 1;
  static constexpr int kMajorCode = 1;
  static constexpr int kMinorCode = 2;
  static constexpr auto kKdcUnreachable = static_cast<Status>(-1765328228);

  void** principal_type;
  void** mechanisms;
  Status (*import_name)(Status*, Text*, void* type, void** name);
  Status (*release_name)(Status*, void** name);
  Status (*acquire_cred_from)(Status*, void* name, std::uint32_t seconds, void* mechanisms,
                              int usage, const Store*, void** credential, void** actual_mechanisms,
                              std::uint32_t* seconds_left);
  Status (*release_cred)(Status*, void** credential);
  Status (*display_status)(Status*, Status code, int type, void* mechanism, Status* more, Text*);
  Status (*release_buffer)(Status*, Text*);
  Status (*ccache_name)(Status*, const char* name, const char** previous);
  std::string default_cache;
  std::string default_keytab;
};

/// Loads the plugins of Cyrus SASL, if librdkafka has not done so yet.
bool lacks_gssapi_plugin() {
  static const bool lacks = [] {
    auto library = SharedLibrary::open("librdkafka.so.1", "librdkafka", "librdkafka1");
    if (!library) return false;
    int (*init)(const void* callbacks) = nullptr;
    const char** (*list)() = nullptr;
    library->find("sasl_client_init", init);
    library->find("sasl_global_listmech", list);
    if (!library->found_all() || init(nullptr) != 0) return false;
    for (const char** name = list(); name != nullptr && *name != nullptr; ++name)
      if (std::string_view(*name) == "GSSAPI") return false;
    return true;
  }();
  return lacks;
}

Result<void> read_kerberos_defaults(SharedLibrary& library, Gssapi& out) {
  std::int32_t (*init)(void** context) = nullptr;
  void (*release)(void* context) = nullptr;
  const char* (*cache_name)(void* context) = nullptr;
  std::int32_t (*keytab_name)(void* context, char* name, int size) = nullptr;
  library.find("krb5_init_context", init);
  library.find("krb5_free_context", release);
  library.find("krb5_cc_default_name", cache_name);
  library.find("krb5_kt_default_name", keytab_name);
  TRY(library.found_all());
  void* context = nullptr;
  if (init(&context) != 0)
    return fail(Errc::kLoginRefused, "Kerberos cannot read its krb5.conf; 'klist' shows why");
  if (const char* const name = cache_name(context)) out.default_cache = name;
  if (std::array<char, PATH_MAX> name{}; keytab_name(context, name.data(), PATH_MAX) == 0)
    out.default_keytab = name.data();
  release(context);
  return {};
}

Result<Gssapi> load_gssapi() {
  // Heimdal's plugin would ignore the choice of a cache, and log in as the wrong principal.
  if (!lacks_gssapi_plugin() && ::dlopen("libgssapi.so.3", RTLD_NOW | RTLD_NOLOAD) != nullptr)
    return fail(Errc::kLoginRefused,
                fmt::format("a keytab, cache or principal in sasl.jaas.config needs MIT Kerberos, "
                            "but Heimdal is loaded: install {}",
                            kGssapiPackages));
  TRY_ASSIGN(auto library, SharedLibrary::open("libgssapi_krb5.so.2", "MIT Kerberos",
                                               "libsasl2-modules-gssapi-mit"));
  Gssapi out{};
  library.find("GSS_KRB5_NT_PRINCIPAL_NAME", out.principal_type);
  library.find("gss_mech_set_krb5", out.mechanisms);
  library.find("gss_import_name", out.import_name);
  library.find("gss_release_name", out.release_name);
  library.find("gss_acquire_cred_from", out.acquire_cred_from);
  library.find("gss_release_cred", out.release_cred);
  library.find("gss_display_status", out.display_status);
  library.find("gss_release_buffer", out.release_buffer);
  library.find("gss_krb5_ccache_name", out.ccache_name);
  TRY(read_kerberos_defaults(library, out));
  return out;
}

Error gssapi_error(const Gssapi& gss, Gssapi::Status major, Gssapi::Status minor) {
  Gssapi::Status ignored = 0;
  Gssapi::Status more = 0;
  Gssapi::Text text;
  gss.display_status(&ignored, minor != 0 ? minor : major,
                     minor != 0 ? Gssapi::kMinorCode : Gssapi::kMajorCode, nullptr, &more, &text);
  Error out{minor == Gssapi::kKdcUnreachable ? Errc::kUnreachable : Errc::kLoginRefused, 0,
            std::string(std::string_view(text.data, text.size))};
  gss.release_buffer(&ignored, &text);
  return out;
}

/// Checks that `cache` has a valid ticket. With a keytab, MIT Kerberos gets one if there is none,
/// or if half of its lifetime has passed.
Result<void> acquire_ticket(const Gssapi& gss, const std::string& principal,
                            const std::string& cache, const char* keytab) {
  Gssapi::Status major = 0;
  Gssapi::Status minor = 0;
  void* name = nullptr;
  if (Gssapi::Text text{principal.size(), principal.data()}; !principal.empty())
    major = gss.import_name(&minor, &text, *gss.principal_type, &name);
  const std::array<Gssapi::StoreEntry, 2> entries{
      {{"ccache", cache.c_str()}, {"client_keytab", keytab}}};
  const Gssapi::Store store{keytab == nullptr ? 1U : 2U, entries.data()};
  void* credential = nullptr;
  std::uint32_t seconds_left = 0;
  if (major == 0)
    major = gss.acquire_cred_from(&minor, name, UINT32_MAX, *gss.mechanisms, Gssapi::kInitiate,
                                  &store, &credential, nullptr, &seconds_left);
  Result<void> out;
  if (major != 0)
    out = fail(gssapi_error(gss, major, minor));
  else if (static_cast<std::int32_t>(seconds_left) <= 0)
    out = fail(keytab == nullptr ? Errc::kLoginRefused : Errc::kUnreachable,
               "the ticket has expired");
  gss.release_cred(&minor, &credential);
  gss.release_name(&minor, &name);
  return out;
}

/// MIT Kerberos blames the empty cache for a keytab that it cannot read.
Result<void> check_keytab(std::string path) {
  if (path.starts_with("FILE:"))
    path.erase(0, path.find(':') + 1);
  else if (!path.starts_with('/') && path.find(':') != std::string::npos)
    return {};  // another type of keytab
  if (::access(path.c_str(), R_OK) == 0) return {};
  return fail(Errc::kLoginRefused, system_error(errno, "cannot read it").message());
}

/// Returns the name of the cache that has the ticket.
Result<std::string> find_ticket(const Gssapi& gss, const KerberosConfig& config) {
  const auto failure = [&](const Error& why, std::string_view kind, const std::string& name) {
    return fail(why.code,
                fmt::format("cannot get a Kerberos ticket{} from the {} '{}': {}",
                            config.principal.empty() ? "" : " for '" + config.principal + "'", kind,
                            name, why.context),
                {kerberos_plugin_advice()});
  };
  if (config.cache) {
    const std::string& cache = config.cache->empty() ? gss.default_cache : *config.cache;
    const auto found = acquire_ticket(gss, config.principal, cache, nullptr);
    if (found) return cache;
    if (!config.keytab) return failure(found.error(), "cache", cache);
  }
  const std::string& keytab = config.keytab->empty() ? gss.default_keytab : *config.keytab;
  std::string cache = fmt::format("MEMORY:spool {} {}", config.principal, keytab);
  const auto found = acquire_ticket(gss, config.principal, cache, keytab.c_str());
  if (found) return cache;
  const auto readable = check_keytab(keytab);
  return failure(readable ? found.error() : readable.error(), "keytab", keytab);
}

}  // namespace

Result<void> select_kerberos_ticket(const KerberosConfig& config) {
  if (!config.keytab && config.cache == "" && config.principal.empty()) return {};
  static const Result<Gssapi> gss = load_gssapi();
  if (!gss) return fail(gss.error());
  static std::mutex mutex;  // one thread at a time refreshes a cache
  const std::lock_guard guard(mutex);
  const auto cache = find_ticket(*gss, config);
  Gssapi::Status minor = 0;
  gss->ccache_name(&minor, cache ? cache->c_str() : "MEMORY:no valid ticket", nullptr);
  TRY(cache);
  return {};
}

std::string kerberos_plugin_advice() {
  if (!lacks_gssapi_plugin()) return {};
  return fmt::format("Kerberos needs the GSSAPI plugin of Cyrus SASL: install {}", kGssapiPackages);
}

}  // namespace spool::remote
