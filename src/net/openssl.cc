#include "net/openssl.h"

#include <ctime>

#include "base/shared_library.h"

namespace spool::net {

namespace {

Result<OpenSsl> load() {
  // It brings libcrypto with it, where its functions are looked for too.
  TRY_ASSIGN(auto library,
             SharedLibrary::open("libssl.so.3", "OpenSSL, which TLS and SASL need", "libssl3"));
  OpenSsl out;
#define SPOOL_OPENSSL_FIND(name) library.find(#name, out.name);
  SPOOL_OPENSSL_FUNCTIONS(SPOOL_OPENSSL_FIND)
#undef SPOOL_OPENSSL_FIND
  decltype(&::OPENSSL_init_crypto) init_crypto = nullptr;
  library.find("OPENSSL_init_crypto", init_crypto);
  TRY(library.found_all());
  // A group client that does not shut down in time keeps its threads while the process exits.
  // OpenSSL's exit handler would free the locks and tables that they use, and lose their per-thread
  // state. Only the first call into OpenSSL can turn the handler off.
  if (init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr) != 1)
    return fail(Errc::kUnsupported, "cannot initialize OpenSSL");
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
