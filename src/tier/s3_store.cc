#include "tier/s3_store.h"

#include <algorithm>
#include <set>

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

  Result<> read(const std::string& key, std::int64_t at, MutableBytes out,
                const Cancelled& cancelled) override {
    return with_url("read", key, client_.read(root_ + key, at, out, cancelled));
  }

  Result<> write(const std::string& key, File& from, std::int64_t size, const Progress& progress,
                 const Cancelled& cancelled) override {
    return with_url("write", key, s3_upload(client_, root_ + key, from, size, progress, cancelled));
  }

  Result<std::vector<Object>> list(const std::string& prefix, const Cancelled& cancelled) override {
    return with_url("list", prefix, list_pages(prefix, false, cancelled));
  }

  Result<std::vector<Object>> list_uploads(const std::string& prefix,
                                           const Cancelled& cancelled) override {
    return with_url("list uploads in", prefix, list_pages(prefix, true, cancelled));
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

  template <class T>
  Result<T> with_url(const char* verb, const std::string& key, Result<T> result) const {
    if (!result) {
      result.error().context = fmt::format("cannot {} s3://{}/{}{}: {}", verb, bucket_, root_,
                                           printable(key), result.error().context);
    }
    return result;
  }

  /// The entries of one page with their whole keys; nullopt if the page is malformed.
  static std::optional<std::vector<Object>> parse_page(const XmlElement& page, bool uploads) {
    if (page["IsTruncated"] != "true" && page["IsTruncated"] != "false") return std::nullopt;
    std::vector<Object> objects;
    for (const XmlElement& entry : page.children) {
      if (entry.name != (uploads ? "Upload" : "Contents")) continue;
      Object object{entry["Key"], 0, entry["UploadId"]};
      if (object.key.empty() ||
          (uploads ? object.upload_id.empty() : !number(entry["Size"], object.size)))
        return std::nullopt;
      objects.push_back(std::move(object));
    }
    return objects;
  }

  /// libcurl 8.14 signs an escaped '+' in a query as a space, and AWS's tokens often contain one.
  static Query::value_type next_page(const std::string& token, const std::vector<Object>& page) {
    if (token.find('+') == token.npos || page.empty()) return {"continuation-token", token};
    return {"start-after", page.back().key};
  }

  Result<std::vector<Object>> list_pages(const std::string& prefix, bool uploads,
                                         const Cancelled& cancelled) {
    std::optional<std::vector<Object>> entries;
    S3Request request{.query = uploads ? Query{{"uploads", ""}} : Query{{"list-type", "2"}}};
    request.query["prefix"] = root_ + prefix;
    request.valid = [&](const S3Response& page) {
      entries = parse_page(page.xml, uploads);
      return entries.has_value();
    };
    std::vector<Object> found;
    for (std::set<Query> asked; asked.insert(request.query).second;) {
      TRY_ASSIGN(const S3Response page, client_.send(request, cancelled));
      for (Object object : *entries) {
        // A key that ends in a slash is a folder placeholder, as S3 consoles create them.
        if (!object.key.starts_with(root_ + prefix) || object.key.ends_with('/')) continue;
        object.key.erase(0, root_.size());
        found.push_back(std::move(object));
      }
      if (page.xml["IsTruncated"] == "false") {
        const auto id = [](const Object& object) { return std::tie(object.key, object.upload_id); };
        std::ranges::sort(found, {}, id);
        found.erase(std::ranges::unique(found, {}, id).begin(), found.end());
        return found;
      }
      if (uploads) {
        request.query["key-marker"] = page.xml["NextKeyMarker"];
        request.query["upload-id-marker"] = page.xml["NextUploadIdMarker"];
      } else {
        request.query.erase("continuation-token");
        request.query.erase("start-after");
        request.query.insert(next_page(page.xml["NextContinuationToken"], *entries));
      }
    }
    return fail(Errc::kUnreachable, "the server repeats a page of the listing");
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
