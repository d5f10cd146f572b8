#include "tier/s3_digest.h"

#include <array>

#include "base/encoding.h"
#include "net/openssl.h"

namespace spool::tier {

Result<S3Digest> s3_digest(S3Hash hash, std::string_view data) {
  TRY_ASSIGN(const net::OpenSsl* const ssl, net::load_openssl());
  std::array<unsigned char, EVP_MAX_MD_SIZE> raw{};
  unsigned size = 0;
  if (ssl->EVP_Digest(data.data(), data.size(), raw.data(), &size,
                      hash == S3Hash::kMd5 ? ssl->EVP_md5() : ssl->EVP_sha256(), nullptr) != 1)
    return fail(Errc::kUnsupported, "S3 needs MD5 and SHA-256, but OpenSSL does not provide both");
  const std::string bytes(raw.data(), raw.data() + size);
  S3Digest digest{bytes, {}, to_base64(bytes)};
  append_hex(bytes, digest.hex);
  return digest;
}

}  // namespace spool::tier
