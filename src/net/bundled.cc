#include "net/bundled.h"

#include <cstdlib>
#include <dlfcn.h>
#include <string_view>
#include <unistd.h>

namespace spool::net {

std::string bundled_directory(const void* symbol) {
  Dl_info library{};
  if (::dladdr(symbol, &library) == 0 || library.dli_fname == nullptr) return {};
  const std::string_view path = library.dli_fname;
  std::string_view directory = path.substr(0, path.rfind('/'));
  while (directory.ends_with("/."))  // their own RPATH is $ORIGIN/.
    directory.remove_suffix(2);
  return directory.ends_with("/lib/spool") ? std::string(directory) : std::string();
}

std::string ca_file_for(const void* symbol) {
  if (bundled_directory(symbol).empty()) return {};
  for (const char* const path : {
           "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu
           "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Red Hat, Amazon Linux
           "/etc/pki/tls/certs/ca-bundle.crt",                   // their older name for it
           "/etc/ssl/ca-bundle.pem",                             // SUSE
           "/etc/ssl/cert.pem",
       })
    if (::access(path, R_OK) == 0) return path;
  return {};
}

bool environment_names_cas() {
  for (const char* const name : {"SSL_CERT_FILE", "SSL_CERT_DIR"})
    if (const char* const value = std::getenv(name); value != nullptr && *value != '\0')
      return true;
  return false;
}

}  // namespace spool::net
