#pragma once
/// An object store under a key prefix of an S3 bucket.

#include <memory>
#include <string>

#include "tier/object_store.h"

namespace spool::tier {

/// `prefix` has no trailing slash and may be empty. The settings are checked by the first call.
[[nodiscard]] std::unique_ptr<ObjectStore> make_s3_store(const std::string& bucket,
                                                         const std::string& prefix);

}  // namespace spool::tier
