#pragma once
/// Uploads a file to S3 and verifies the object.

#include <cstdint>
#include <string>

#include "tier/s3_client.h"

namespace spool::tier {

/// The part size for an object; an object of at most this size is sent in one request.
/// Errc::kTooLarge if 10,000 parts of 16 MiB cannot hold it.
[[nodiscard]] Result<std::int64_t> s3_part_size(std::int64_t object_size);

/// As ObjectStore::write(), with the whole key. Holds one part in memory. An object that fails
/// verification in every attempt stays in the bucket.
[[nodiscard]] Result<> s3_upload(S3Client& client, const std::string& key, File& from,
                                 std::int64_t size, const ObjectStore::Progress& progress,
                                 const ObjectStore::Cancelled& cancelled);

}  // namespace spool::tier
