#include "net/openssl.h"

#include <ctime>
#include <dlfcn.h>

#include <fmt/format.h>

namespace spool::net {

namespace {

/// It brings libcrypto with it, where its functions are looked for too.
constexpr const char* kLibrary = "libssl.so.3";

template <class Function>
bool find(void* library, const char* name, Function& out) {
  out = reinterpret_cast<Function>(::dlsym(library, name));
  return out != nullptr;
}

Result<OpenSsl> load() {
  void* const library = ::dlopen(kLibrary, RTLD_NOW | RTLD_LOCAL);
  if (library == nullptr) {
    const char* const why = ::dlerror();  // NOLINT(concurrency-mt-unsafe): glibc's is per thread
    return fail(
        Errc::kUnsupported,
        fmt::format(
            "cannot load OpenSSL, which TLS and SASL need; install it (libssl3 on Debian): {}",
            why == nullptr ? kLibrary : why));
  }
  OpenSsl out;
  const char* missing = nullptr;
#define SPOOL_OPENSSL_FIND(name) \
  if (!find(library, #name, out.name)) missing = #name;
  SPOOL_OPENSSL_FUNCTIONS(SPOOL_OPENSSL_FIND)
#undef SPOOL_OPENSSL_FIND
  if (missing != nullptr)
    return fail(Errc::kUnsupported, fmt::format("{} lacks the symbol {}", kLibrary, missing));
  return out;
}

}  // namespace

Result<const OpenSsl*> load_openssl() {
  static const Result<OpenSsl> loaded = load();
  if (!loaded) return fail(loaded.error());
  return &*loaded;
}

std::int64_t certificate_expiry(const OpenSsl& o, const SSL_CTX* context) {
  std::tm end{};
  if (o.ASN1_TIME_to_tm(o.X509_get0_notAfter(o.SSL_CTX_get0_certificate(context)), &end) != 1)
    return 0;
  return ::timegm(&end);
}

}  // namespace spool::net
