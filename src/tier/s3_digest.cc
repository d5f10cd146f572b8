#include "tier/s3_digest.h"

#include <array>

#include <fmt/format.h>

#include "net/openssl.h"

namespace spool::tier {

Result<S3Digest> s3_digest(S3Hash hash, std::string_view data) {
  TRY_ASSIGN(const net::OpenSsl* const ssl, net::load_openssl());
  std::array<unsigned char, EVP_MAX_MD_SIZE> raw{};
  unsigned size = 0;
  if (ssl->EVP_Digest(data.data(), data.size(), raw.data(), &size,
                      hash == S3Hash::kMd5 ? ssl->EVP_md5() : ssl->EVP_sha256(), nullptr) != 1)
    return fail(Errc::kUnsupported, "S3 needs MD5 and SHA-256, but OpenSSL does not provide both");
  std::array<unsigned char, 2 * EVP_MAX_MD_SIZE> text{};
  const int length = ssl->EVP_EncodeBlock(text.data(), raw.data(), static_cast<int>(size));
  S3Digest digest{{raw.data(), raw.data() + size}, {}, {text.data(), text.data() + length}};
  for (unsigned i = 0; i < size; ++i)
    digest.hex += fmt::format("{:02x}", raw[i]);
  return digest;
}

}  // namespace spool::tier
