#include "tier/s3_upload.h"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>

#include "base/buffer.h"
#include "tier/s3_digest.h"

namespace spool::tier {
namespace {

struct S3Upload {
  S3Client& client;
  const std::string& key;
  File& from;
  const std::int64_t size;
  const std::int64_t part_size;
  const ObjectStore::Progress& progress;
  const ObjectStore::Cancelled& cancelled;
  Buffer part = {};
  std::string part_md5s = {};
  std::int64_t reported = 0;  ///< a repeated upload reports no byte twice

  static bool has_etag(const S3Response& response) { return !response.header("etag").empty(); }

  /// False if the stored object differs from the file.
  Result<bool> run() {
    part_md5s.clear();
    TRY_ASSIGN(const std::string etag, size <= part_size ? put_whole() : put_multipart());
    TRY_ASSIGN(const S3Response head,
               client.send({.method = "HEAD", .key = key, .valid = has_etag}, cancelled));
    if (head.header("content-length") != std::to_string(size)) return false;
    if (head.header("etag") == '"' + etag + '"') return true;
    // With SSE-KMS and on some servers, the ETag is not derived from the MD5.
    for (std::int64_t at = 0; at < size; at += part_size) {
      part.resize(static_cast<std::size_t>(std::min(part_size, size - at)));
      TRY(client.read(key, at, part.mutable_bytes(), cancelled));
      TRY_ASSIGN(const S3Digest md5, s3_digest(S3Hash::kMd5, part.text()));
      if (part_md5s.compare(static_cast<std::size_t>(at / part_size) * 16, 16, md5.bytes) != 0)
        return false;
    }
    return true;
  }

  struct Sent {
    std::string md5;
    std::string etag;
  };

  Result<Sent> put(std::int64_t at, std::map<std::string, std::string> query) {
    const std::int64_t end = std::min(at + part_size, size);
    part.resize(static_cast<std::size_t>(end - at));
    TRY_ASSIGN(const std::size_t got, from.read_at(part.mutable_bytes(), at));
    if (got != part.size())
      return fail(Errc::kCorrupt, fmt::format("'{}' is shorter than {} bytes", from.path(), size));
    TRY_ASSIGN(const S3Digest md5, s3_digest(S3Hash::kMd5, part.text()));
    const S3Request request{.method = "PUT",
                            .key = key,
                            .query = std::move(query),
                            .body = part.text(),
                            .headers = {{"content-md5", md5.base64}},
                            .valid = has_etag};
    TRY_ASSIGN(const S3Response response, client.send(request, cancelled));
    part_md5s += md5.bytes;
    if (progress && end > reported) progress(end - std::exchange(reported, end));
    return Sent{md5.hex, response.header("etag")};
  }

  /// Returns the expected ETag.
  Result<std::string> put_whole() {
    TRY_ASSIGN(const Sent sent, put(0, {}));
    return sent.md5;
  }

  /// Returns the expected ETag.
  Result<std::string> put_multipart() {
    const S3Request create{
        .method = "POST",
        .key = key,
        .query = {{"uploads", ""}},
        .body = "",
        .valid = [](const S3Response& response) { return !response.xml["UploadId"].empty(); }};
    TRY_ASSIGN(const S3Response created, client.send(create, cancelled));
    const std::string id = created.xml["UploadId"];
    if (Result<> stored = put_parts(id); !stored) {
      // The abort has its own deadline, so that it also runs after a cancellation.
      const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(1);
      (void)client.send({.method = "DELETE", .key = key, .query = {{"uploadId", id}}},
                        [&] { return std::chrono::steady_clock::now() > deadline; });
      return fail(std::move(stored).error());
    }
    TRY_ASSIGN(const S3Digest md5, s3_digest(S3Hash::kMd5, part_md5s));
    return fmt::format("{}-{}", md5.hex, (size + part_size - 1) / part_size);
  }

  Result<> put_parts(const std::string& id) {
    std::string parts =
        R"(<CompleteMultipartUpload xmlns="http://s3.amazonaws.com/doc/2006-03-01/">)";
    for (std::int64_t at = 0; at < size; at += part_size) {
      const std::string index = std::to_string(at / part_size + 1);
      TRY_ASSIGN(const Sent sent, put(at, {{"partNumber", index}, {"uploadId", id}}));
      parts += fmt::format("<Part><ETag>{}</ETag><PartNumber>{}</PartNumber></Part>",
                           net::xml_escape(sent.etag), index);
    }
    parts += "</CompleteMultipartUpload>";
    const S3Request complete{
        .method = "POST",
        .key = key,
        .query = {{"uploadId", id}},
        .body = parts,
        .valid = [](const S3Response& response) { return !response.xml["ETag"].empty(); },
        .timeout_factor = 5};  // the server may be silent while it joins the parts
    const Result<S3Response> done = client.send(complete, cancelled);
    // NoSuchUpload may follow an attempt whose response was lost. Verification decides.
    if (!done && done.error().code != Errc::kNotFound) return fail(done.error());
    return {};
  }
};

}  // namespace

Result<std::int64_t> s3_part_size(std::int64_t object_size) {
  constexpr std::int64_t kPartsMax = 10'000;
  constexpr std::int64_t kBytesMax = kPartsMax * (16 << 20);
  if (object_size > kBytesMax)
    return fail(Errc::kTooLarge, fmt::format("the object exceeds {} bytes", kBytesMax));
  return std::max<std::int64_t>(8 << 20, (object_size + kPartsMax - 1) / kPartsMax);
}

Result<> s3_upload(S3Client& client, const std::string& key, File& from, std::int64_t size,
                   const ObjectStore::Progress& progress, const ObjectStore::Cancelled& cancelled) {
  TRY_ASSIGN(const std::int64_t part_size, s3_part_size(size));
  TRY_ASSIGN(const AwsConfig config, client.config(cancelled));
  S3Upload upload{client, key, from, size, part_size, progress, cancelled};
  for (int attempt = 0; attempt < config.max_attempts; ++attempt) {
    const Result<bool> verified = upload.run();
    if (verified && *verified) return {};
    if (!verified && verified.error().code != Errc::kNotFound) return fail(verified.error());
  }
  return fail(Errc::kIo,
              "verification failed: the stored object is missing or differs from the local file");
}

}  // namespace spool::tier
