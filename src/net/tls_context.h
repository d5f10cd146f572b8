#pragma once
/// The steps of setting up an OpenSSL context that clients and listeners share.

#include <string>

#include "base/result.h"
#include "net/openssl.h"
#include "net/tls_client.h"

namespace spool::net {

/// A server names CAs in its request for a client certificate.
enum class CertificateUse : unsigned char { kOwnChain, kTrusted, kTrustedAndNamed };

[[nodiscard]] Result<void> add_certificates(const OpenSsl& o, SSL_CTX* c, const std::string& pem,
                                            CertificateUse use);
/// False if the key cannot be decrypted or does not belong to the certificate.
[[nodiscard]] bool set_private_key(const OpenSsl& o, SSL_CTX* c, const std::string& pem,
                                   std::string password);
/// Applies the ciphers, curves, signature algorithms and lowest version.
[[nodiscard]] Result<void> set_algorithms(const OpenSsl& o, SSL_CTX* c, TlsClientOptions options);

}  // namespace spool::net
