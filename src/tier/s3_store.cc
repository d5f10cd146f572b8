#include "tier/s3_store.h"

#include <bit>

#include <fmt/format.h>

#include "base/printable.h"
#include "base/text_file.h"
#include "tier/s3_client.h"
#include "tier/s3_upload.h"

namespace spool::tier {
namespace {

class S3Store final : public ObjectStore {
 public:
  S3Store(const std::string& bucket, const std::string& prefix)
      : bucket_(bucket), root_(prefix.empty() ? "" : prefix + "/"), client_(bucket) {}

  std::string endpoint() override {
    const AwsConfig config = client_.place();
    return config.endpoint.empty() ? config.bucket_url(bucket_) : config.endpoint;
  }

  Result<> read(const std::string& key, std::int64_t at, MutableBytes out,
                const Cancelled& cancelled) override {
    return with_url("read", key, client_.read(root_ + key, at, out, cancelled));
  }

  Result<> write(const std::string& key, File& from, std::int64_t size, const Progress& progress,
                 const Cancelled& cancelled) override {
    return with_url("write", key, s3_upload(client_, root_ + key, from, size, progress, cancelled));
  }

  Result<> list(const std::string& prefix, const Visitor& visit,
                const Cancelled& cancelled) override {
    return list_pages(prefix, false, visit, cancelled);
  }

  Result<> list_uploads(const std::string& prefix, const Visitor& visit,
                        const Cancelled& cancelled) override {
    return list_pages(prefix, true, visit, cancelled);
  }

  Result<> remove(const Object& object, const Cancelled& cancelled) override {
    // Without a key, the request would delete the bucket.
    if (object.key.empty()) return fail(Errc::kInvalid, "cannot delete an object without a key");
    S3Request request{.method = "DELETE", .key = root_ + object.key};
    if (!object.upload_id.empty()) request.query["uploadId"] = object.upload_id;
    const auto done = with_url("delete", object.key, client_.send(request, cancelled));
    if (!done && done.error().code != Errc::kNotFound) return fail(done.error());
    return {};
  }

 private:
  using Query = std::map<std::string, std::string>;
  static constexpr unsigned kPagesMax = 100'000;

  template <class T>
  Result<T> with_url(const char* verb, const std::string& key, Result<T> result) const {
    if (!result) {
      result.error().context = fmt::format("cannot {} s3://{}/{}{}: {}", verb, bucket_, root_,
                                           printable(key), result.error().context);
    }
    return result;
  }

  /// The entries of one page with their whole keys; nullopt if the page is malformed.
  static std::optional<std::vector<Object>> parse_page(const net::XmlElement& page, bool uploads) {
    if (page["IsTruncated"] != "true" && page["IsTruncated"] != "false") return std::nullopt;
    std::vector<Object> objects;
    for (const net::XmlElement& entry : page.children) {
      if (entry.name != (uploads ? "Upload" : "Contents")) continue;
      Object object{entry["Key"], 0, entry["UploadId"]};
      if (object.key.empty() ||
          (uploads ? object.upload_id.empty() : !number(entry["Size"], object.size)))
        return std::nullopt;
      objects.push_back(std::move(object));
    }
    return objects;
  }

  /// Holds one page at a time.
  Result<> list_pages(const std::string& prefix, bool uploads, const Visitor& visit,
                      const Cancelled& cancelled) {
    // Listing uploads serves only to clean up, and servers without it fail in many ways.
    const auto failed = [&](Error error) {
      if (uploads && error.code != Errc::kCancelled) return Result<>();
      return with_url("list", prefix, Result<>(fail(std::move(error))));
    };
    std::vector<Object> entries;
    S3Request request{.query = uploads ? Query{{"uploads", ""}} : Query{{"list-type", "2"}}};
    request.query["prefix"] = root_ + prefix;
    if (uploads) request.max_attempts = 2;
    request.valid = [&](const S3Response& page) {
      auto parsed = parse_page(page.xml, uploads);
      if (parsed) entries = std::move(*parsed);
      return parsed.has_value();
    };
    Query earlier;  // for Brent's cycle detection
    for (unsigned number = 1; number <= kPagesMax; ++number) {
      if (request.query == earlier)
        return failed({Errc::kUnreachable, 0, "the server repeats a page of the listing"});
      if (std::has_single_bit(number)) earlier = request.query;
      const Result<S3Response> page = client_.send(request, cancelled);
      if (!page) return failed(page.error());
      for (Object& object : entries) {
        // A key that ends in a slash is a folder placeholder, as S3 consoles create them.
        if (!object.key.starts_with(root_ + prefix) || object.key.ends_with('/')) continue;
        object.key.erase(0, root_.size());
        TRY(visit(object));
      }
      if (page->xml["IsTruncated"] == "false") return {};
      if (uploads) {
        request.query["key-marker"] = page->xml["NextKeyMarker"];
        request.query["upload-id-marker"] = page->xml["NextUploadIdMarker"];
      } else {
        request.query["continuation-token"] = page->xml["NextContinuationToken"];
      }
    }
    return failed({Errc::kTooLarge, 0, fmt::format("the listing exceeds {} pages", kPagesMax)});
  }

  const std::string bucket_;
  const std::string root_;
  S3Client client_;
};

}  // namespace

std::unique_ptr<ObjectStore> make_s3_store(const std::string& bucket, const std::string& prefix) {
  return std::make_unique<S3Store>(bucket, prefix);
}

}  // namespace spool::tier
