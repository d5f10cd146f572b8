#include "tier/object_store.h"

#include <algorithm>
#include <map>
#include <sys/stat.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "io/posix_fs.h"
#include "net/xml.h"
#include "support/temp_dir.h"
#include "tier/aws_config.h"
#include "tier/s3_upload.h"

namespace spool::tier {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

template <class T>
std::optional<Errc> store_errc(const Result<T>& result) {
  return result ? std::nullopt : std::optional(result.error().code);
}

TEST(StoreUrl, RemovesTrailingSlashes) {
  EXPECT_EQ(normalize_store_url("s3://bucket/").value(), "s3://bucket");
  EXPECT_EQ(normalize_store_url("s3://a.b/x y/%&\u00e9//").value(), "s3://a.b/x y/%&\u00e9");
  EXPECT_EQ(normalize_store_url("file:///mnt/cold/").value(), "file:///mnt/cold");
}

TEST(StoreUrl, RejectsMalformedUrls) {
  for (const char* url :
       {"", "/mnt", "s3://", "s3:///x", "s3://..", "s3://b//x", "s3://b/./x", "s3://b/x/..",
        "s3://b?x", "s3://b/x\n", "s3://b/\xff", "file://", "file:///", "file://mnt/x", "file:x",
        "file:////x", "file:///a/../b", "http://b"})
    EXPECT_EQ(store_errc(normalize_store_url(url)), Errc::kUsage) << url;
  EXPECT_TRUE(normalize_store_url("s3://b/" + std::string(623, 'x')));
  EXPECT_FALSE(normalize_store_url("s3://b/" + std::string(624, 'x')));
  EXPECT_THAT(normalize_store_url("s3://id:hidden@b").error().message(), Not(HasSubstr("hidden")));
}

class FileStoreTest : public ::testing::Test {
 protected:
  Result<> put(const std::string& key, const std::string& content,
               const ObjectStore::Progress& progress = {},
               const ObjectStore::Cancelled& cancelled = {}) {
    test::spew(dir_ / "source", content + "beyond the size");
    const auto file = posix_fs().open(dir_ / "source", OpenMode::kRead, 0).value();
    return store_->write(key, *file, std::ssize(content), progress, cancelled);
  }

  Result<std::string> get(const std::string& key, std::int64_t at, std::size_t size) {
    std::string out(size, '\0');
    TRY(store_->read(key, at, std::as_writable_bytes(std::span(out)), {}));
    return out;
  }

  std::vector<std::string> keys(const std::string& prefix) {
    std::vector<std::string> out;
    const auto visit = [&out](const ObjectStore::Object& object) {
      out.push_back(fmt::format("{}:{}", object.key, object.size));
      return Result<>();
    };
    EXPECT_TRUE(store_->list(prefix, visit, {}));
    std::ranges::sort(out);
    return out;
  }

  test::TempDir dir_;
  std::string root_ = dir_ / "store";
  std::unique_ptr<ObjectStore> store_ = open_object_store("file://" + root_).value();
};

TEST_F(FileStoreTest, IsUnreachableWithoutTheMarker) {
  EXPECT_EQ(store_errc(store_->list("", {}, {})), Errc::kUnreachable);
  std::filesystem::create_directory(root_);
  EXPECT_THAT(keys(""), IsEmpty());
  EXPECT_EQ(store_errc(put("a/b", "x")), Errc::kUnreachable);
  EXPECT_EQ(store_errc(get("a/b", 0, 1)), Errc::kUnreachable);
  EXPECT_EQ(store_errc(store_->list_uploads("", {}, {})), Errc::kUnreachable);
  EXPECT_EQ(store_errc(store_->remove({"a/b"}, {})), Errc::kUnreachable);
  EXPECT_THAT(test::names_in(root_), IsEmpty());

  store_ = open_object_store("file://" + root_ + "/missing/parent").value();
  EXPECT_EQ(store_errc(put(kStoreMarker, "")), Errc::kUnreachable);
}

TEST_F(FileStoreTest, WritesReadsListsAndRemoves) {
  ASSERT_TRUE(put(kStoreMarker, ""));
  ASSERT_TRUE(put("a/b/c", "old"));
  ASSERT_TRUE(put("a/b/c", "hello"));
  ASSERT_TRUE(put("a-1", ""));
  EXPECT_EQ(get("a/b/c", 1, 4).value(), "ello");
  EXPECT_EQ(store_errc(get("a/b/c", 1, 5)), Errc::kCorrupt);
  EXPECT_EQ(store_errc(get("a/b/d", 0, 1)), Errc::kNotFound);
  EXPECT_EQ(store_errc(get("../source", 0, 1)), Errc::kInvalid);
  EXPECT_THAT(keys("a"), ElementsAre("a-1:0", "a/b/c:5"));
  EXPECT_THAT(keys("a/b/"), ElementsAre("a/b/c:5"));
  EXPECT_THAT(keys("b/"), IsEmpty());
  EXPECT_TRUE(store_->remove({"a/b/c"}, {}));
  EXPECT_TRUE(store_->remove({"a/b/c"}, {}));
  EXPECT_THAT(test::names_in(root_), ElementsAre("a-1", kStoreMarker));
}

TEST_F(FileStoreTest, InheritsTheModeOfTheRoot) {
  ASSERT_TRUE(put(kStoreMarker, ""));
  ASSERT_EQ(::chmod(root_.c_str(), 0770), 0);
  ASSERT_TRUE(put("a/b", "x"));
  EXPECT_EQ(posix_fs().stat(root_ + "/a")->mode, 0770U);
  EXPECT_EQ(posix_fs().stat(root_ + "/a/b")->mode, 0660U);
}

TEST_F(FileStoreTest, ListsAndAbortsAnUnfinishedUpload) {
  ASSERT_TRUE(put(kStoreMarker, ""));
  EXPECT_FALSE(put("a/b", "x", [&](std::int64_t) {
    EXPECT_THAT(keys("a"), IsEmpty());
    std::vector<std::string> uploads;
    const auto abort = [&](const ObjectStore::Object& upload) {
      uploads.push_back(upload.key);
      return store_->remove(upload, {});
    };
    EXPECT_TRUE(store_->list_uploads("a/", abort, {}));
    EXPECT_THAT(uploads, ElementsAre("a/b"));
  }));
  EXPECT_THAT(test::names_in(root_), ElementsAre(kStoreMarker));
}

TEST_F(FileStoreTest, KeepsTheOldObjectWhenAWriteFails) {
  ASSERT_TRUE(put(kStoreMarker, ""));
  ASSERT_TRUE(put("a", "old"));
  EXPECT_EQ(store_errc(put("a", "new", {}, [] { return true; })), Errc::kCancelled);
  const auto damage = [&](std::int64_t) {
    test::flip_bit(root_ + "/" + test::names_in(root_).at(1), 0);
  };
  EXPECT_EQ(store_errc(put("a", "new", damage)), Errc::kIo);
  EXPECT_EQ(get("a", 0, 3).value(), "old");
  EXPECT_THAT(test::names_in(root_), ElementsAre("a", kStoreMarker));
}

class AwsConfigTest : public ::testing::Test {
 protected:
  void write_credentials() {
    std::filesystem::create_directory(home_ / ".aws");
    test::spew(home_ / ".aws/credentials",
               "[default]\r\naws_access_key_id = id\r\nAWS_SECRET_ACCESS_KEY=a/b=\r\n"
               "# aws_session_token = old\n\n[ other ] ; comment\naws_access_key_id: id2\n"
               "aws_secret_access_key = s2\naws_session_token = t2\nregion = eu-west-1\n");
  }

  Result<AwsConfig> load(std::map<std::string, std::string> variables = {}) {
    variables["HOME"] = home_.path();
    return load_aws_config([&](const char* name) { return variables[name]; });
  }

  test::TempDir home_;
};

TEST_F(AwsConfigTest, ReadsTheSelectedProfile) {
  EXPECT_EQ(store_errc(load()), Errc::kUnreachable);
  write_credentials();
  EXPECT_EQ(load().value().secret_access_key, "a/b=");
  EXPECT_EQ(load().value().session_token, "");
  EXPECT_EQ(load().value().region, "us-east-1");
  const AwsConfig other = load({{"AWS_PROFILE", "other"}}).value();
  EXPECT_EQ(other.access_key_id, "id2");
  EXPECT_EQ(other.session_token, "t2");
  EXPECT_EQ(other.region, "eu-west-1");
  EXPECT_EQ(store_errc(load({{"AWS_PROFILE", "absent"}})), Errc::kUnreachable);
  EXPECT_EQ(store_errc(load({{"AWS_SHARED_CREDENTIALS_FILE", home_ / "absent"}})),
            Errc::kUnreachable);
}

TEST_F(AwsConfigTest, PrefersVariablesAndNeverMixesCredentials) {
  write_credentials();
  const AwsConfig config = load({{"AWS_PROFILE", "other"},
                                 {"AWS_ACCESS_KEY_ID", "e"},
                                 {"AWS_SECRET_ACCESS_KEY", "s"},
                                 {"AWS_DEFAULT_REGION", "us-west-2"}})
                               .value();
  EXPECT_EQ(config.access_key_id, "e");
  EXPECT_EQ(config.session_token, "");
  EXPECT_EQ(config.region, "us-west-2");
  EXPECT_EQ(store_errc(load({{"AWS_ACCESS_KEY_ID", "e"}})), Errc::kUnreachable);
}

TEST_F(AwsConfigTest, ReadsTheConfigFile) {
  write_credentials();
  test::spew(
      home_ / ".aws/config",
      "[default]\nregion = eu-north-1\ns3 =\n  region = nested\nendpoint_url = http://all\n"
      "[profile other]\nregion = overridden\nservices = local\nendpoint_url = http://all\n"
      "[services local]\nsts =\n  endpoint_url = http://sts\ns3 =\n  endpoint_url = http://s3\n"
      "[profile 'a b']\naws_access_key_id = id3\naws_secret_access_key = s3\n"
      "[bare]\naws_access_key_id = id4\naws_secret_access_key = s4\n");
  EXPECT_EQ(load().value().region, "eu-north-1");
  EXPECT_EQ(load().value().endpoint, "http://all");
  EXPECT_EQ(load({{"AWS_ENDPOINT_URL", "http://e"}}).value().endpoint, "http://e");
  EXPECT_EQ(load({{"AWS_PROFILE", "other"}}).value().region, "eu-west-1");
  EXPECT_EQ(load({{"AWS_PROFILE", "other"}}).value().endpoint, "http://s3");
  EXPECT_EQ(load({{"AWS_PROFILE", "a b"}}).value().access_key_id, "id3");
  EXPECT_EQ(store_errc(load({{"AWS_PROFILE", "bare"}})), Errc::kUnreachable);
}

TEST_F(AwsConfigTest, KeysInTheCredentialsFileOverrideWhatIsUnsupported) {
  write_credentials();
  test::spew(home_ / ".aws/config", "[default]\nrole_arn = r\nsource_profile = default\n");
  EXPECT_EQ(load().value().access_key_id, "id");
  EXPECT_EQ(load({{"AWS_CONFIG_FILE", home_.path()}}).value().access_key_id, "id");
}

TEST_F(AwsConfigTest, RejectsInvalidValues) {
  write_credentials();
  for (const auto& [name, value] : {std::pair{"AWS_MAX_ATTEMPTS", "0"},
                                    {"SPOOL_S3_TIMEOUT_MS", "1s"},
                                    {"AWS_REGION", "a/b"},
                                    {"AWS_ENDPOINT_URL", "localhost:9000"},
                                    {"AWS_ENDPOINT_URL", "http://"},
                                    {"AWS_ENDPOINT_URL", "http://id:secret@localhost"}})
    EXPECT_EQ(store_errc(load({{name, value}})), Errc::kUsage) << name << '=' << value;
}

TEST_F(AwsConfigTest, ChoosesTheAddressingStyle) {
  write_credentials();
  EXPECT_EQ(load().value().bucket_url("logs"), "https://logs.s3.us-east-1.amazonaws.com");
  EXPECT_EQ(load().value().bucket_url("a.b"), "https://s3.us-east-1.amazonaws.com/a.b");
  const auto custom =
      load({{"AWS_ENDPOINT_URL", "http://a"}, {"AWS_ENDPOINT_URL_S3", "http://b/"}});
  EXPECT_EQ(custom.value().bucket_url("logs"), "http://b/logs");
}

TEST(S3Xml, DecodesElementsAndEntities) {
  const net::XmlElement root =
      net::parse_xml(
          " <?xml version=\"1.0\"?>\n<R xmlns=\"http://x/\"><E/><C><K>inner</K></C>"
          "<K> &amp;lt;&#34;&#xe9;&#x1F600;</K></R>\n")
          .value();
  EXPECT_EQ(root.name, "R");
  EXPECT_EQ(root.children.size(), 3U);
  EXPECT_EQ(root["K"], " &lt;\"\u00e9\U0001f600");
  EXPECT_EQ(root["absent"], "");
  EXPECT_EQ(net::parse_xml("<a>" + net::xml_escape("<&>\"'") + "</a>").value().text, "<&>\"'");
}

TEST(S3Xml, RejectsTruncatedAndMalformedDocuments) {
  const std::string whole = "<?xml version=\"1.0\"?><R><K>a&amp;b</K><K/></R>";
  for (std::size_t size = 0; size < whole.size(); ++size)
    EXPECT_EQ(net::parse_xml(whole.substr(0, size)).value().name, "") << size;
  for (const char* text : {"text", "<a></b>", "</a>", "</>", "<a/><a/>", "<a/>x", "<a>&b;</a>",
                           "<a>&#;</a>", "<a>&#x;</a>", "<a>&#xd800;</a>", "<a>&#x110000;</a>"})
    EXPECT_EQ(net::parse_xml(text).value().name, "") << text;
}

TEST(S3Xml, LimitsTheDepth) {
  std::string text;
  for (int depth = 1; depth < 20; ++depth) {
    text = fmt::format("<a>{}</a>", text);
    EXPECT_EQ(net::parse_xml(text).value().name, depth < 16 ? "a" : "") << depth;
  }
}

TEST(S3PartSize, StaysWithinTheMultipartLimits) {
  constexpr std::int64_t kMiB = 1 << 20;
  EXPECT_EQ(s3_part_size(0).value(), 8 * kMiB);
  EXPECT_EQ(s3_part_size(80'000 * kMiB).value(), 8 * kMiB);
  EXPECT_EQ(s3_part_size(80'000 * kMiB + 1).value(), 8 * kMiB + 1);
  EXPECT_EQ(s3_part_size(160'000 * kMiB).value(), 16 * kMiB);
  EXPECT_EQ(store_errc(s3_part_size(160'000 * kMiB + 1)), Errc::kTooLarge);
}

}  // namespace
}  // namespace spool::tier
