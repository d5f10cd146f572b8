#pragma once
/// The checksums in S3's headers. OpenSSL is loaded by the first call.

#include <string>
#include <string_view>

#include "base/result.h"

namespace spool::tier {

struct S3Digest {
  std::string bytes;
  std::string hex;
  std::string base64;
};

enum class S3Hash { kMd5, kSha256 };

[[nodiscard]] Result<S3Digest> s3_digest(S3Hash hash, std::string_view data);

}  // namespace spool::tier
