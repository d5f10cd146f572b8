#include "tier/object_store.h"

#include <fmt/format.h>

#include "base/printable.h"
#include "io/posix_fs.h"
#include "tier/file_store.h"
#include "tier/s3_store.h"

namespace spool::tier {
namespace {

constexpr std::string_view kS3Scheme = "s3://";
constexpr std::string_view kFileScheme = "file://";
/// S3 allows keys of 1024 bytes. This leaves a slash and 400 bytes for the relative key.
constexpr std::size_t kS3PrefixBytesMax = 623;

std::pair<std::string, std::string> split_s3_url(std::string_view url) {
  url.remove_prefix(kS3Scheme.size());
  const std::size_t slash = url.find('/');
  return {std::string(url.substr(0, slash)),
          std::string(slash == std::string_view::npos ? "" : url.substr(slash + 1))};
}

bool is_bucket_name(std::string_view name) {
  constexpr std::string_view kAllowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
  return !name.empty() && name.size() <= 255 && name.front() != '.' &&
         name.find_first_not_of(kAllowed) == std::string_view::npos;
}

}  // namespace

Result<std::string> normalize_store_url(std::string_view url) {
  // The URL is not quoted, because a malformed one may contain credentials.
  const auto invalid = [](std::string_view why) {
    return fail(Errc::kUsage, fmt::format("invalid store URL: {}", why));
  };
  if (printable(url) != url) return invalid("it contains control characters or invalid UTF-8");
  while (url.ends_with('/') && !url.ends_with("://"))
    url.remove_suffix(1);

  std::string path;
  if (url.starts_with(kS3Scheme)) {
    const auto [bucket, prefix] = split_s3_url(url);
    if (bucket.find_first_of(":@") != std::string::npos)
      return invalid("set credentials and the endpoint with the AWS_* environment variables");
    if (!is_bucket_name(bucket))
      return invalid("expected a bucket name of letters, digits, '.', '-' and '_' after s3://");
    if (prefix.size() > kS3PrefixBytesMax)
      return invalid(fmt::format("the prefix is longer than {} bytes", kS3PrefixBytesMax));
    path = url.substr(kS3Scheme.size());
  } else if (url.starts_with("file:///")) {
    path = url.substr(kFileScheme.size() + 1);
  } else {
    return invalid("expected s3://BUCKET[/PREFIX] or file:///ABSOLUTE/PATH");
  }
  if (!is_plain_path(path)) return invalid("the path has an empty, '.' or '..' component");
  return std::string(url);
}

std::optional<std::string> store_directory(const std::string& url) {
  if (!url.starts_with(kFileScheme)) return std::nullopt;
  return url.substr(kFileScheme.size());
}

Result<std::unique_ptr<ObjectStore>> open_object_store(const std::string& url) {
  TRY_ASSIGN(const std::string checked, normalize_store_url(url));
  if (const auto path = store_directory(checked)) return make_file_store(log_dir_fs(), *path);
  const auto [bucket, prefix] = split_s3_url(checked);
  return make_s3_store(bucket, prefix);
}

}  // namespace spool::tier
