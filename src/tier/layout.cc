#include "tier/layout.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/text_file.h"
#include "io/read_only_file.h"
#include "log/batch_reader.h"
#include "store/store.h"

namespace spool::tier {

namespace {

constexpr std::string_view kManifestName = "manifest-";
constexpr std::int64_t kStoredBytesMax = std::int64_t{1} << 30;
constexpr std::int64_t kBatchesBytesMax = std::int64_t{16} << 20;

class TextAsFile final : public ReadOnlyFile {
 public:
  explicit TextAsFile(std::string_view text) : text_(text) {}
  Result<std::size_t> read_at(MutableBytes out, std::int64_t at) override {
    return text_.copy(reinterpret_cast<char*>(out.data()), out.size(),
                      std::min(static_cast<std::size_t>(at), text_.size()));
  }
  Result<FileStat> stat() override { return FileStat{.size = std::ssize(text_)}; }

 private:
  std::string_view text_;
};

}  // namespace

std::string topic_path(std::string_view topic, const Uuid& id) {
  return fmt::format("{}/{}", topic, id.text());
}

std::string partition_prefix(std::string_view owner, const PartitionPlace& place) {
  return fmt::format("{}/{}/{}/", owner, topic_path(place.topic, *place.topic_id),
                     place.partition.value());
}

std::string upload_folders(const std::string& prefix, std::int64_t revision) {
  return fmt::format("{}{:010}-", prefix, revision);
}

std::string manifest_key(const std::string& prefix, std::int64_t revision) {
  return fmt::format("{}{}{:010}", prefix, kManifestName, revision);
}

std::optional<ParsedKey> parse_key(std::string_view key) {
  ParsedKey out;
  std::string_view rest = key;
  out.owner = take_field(rest, '/');
  out.topic = take_field(rest, '/');
  const auto id = Uuid::parse(take_field(rest, '/'));
  std::int32_t partition = 0;
  if (!Uuid::parse(out.owner) || !check_topic_name(out.topic) || !id ||
      !number(take_field(rest, '/'), partition))
    return std::nullopt;
  out.topic_id = *id;
  out.partition = PartitionId(partition);
  if (rest.starts_with(kManifestName))
    return number(rest.substr(kManifestName.size()), out.revision) ? std::optional(out)
                                                                   : std::nullopt;
  const auto has = [&](std::string_view suffix) { return segment_base(rest, suffix).has_value(); };
  if (!number(take_field(rest, '-'), out.revision) || !Uuid::parse(take_field(rest, '/')) ||
      !(has(kMarkersSuffix) || std::ranges::any_of(kRemoteSuffixes, has)))
    return std::nullopt;
  out.folder = key.substr(0, key.rfind('/'));
  return out;
}

std::string format_stored(const StoredManifest& manifest) {
  return with_checksum(fmt::format("spool manifest 1\nwritten {}\n{}{}", manifest.written.value(),
                                   format_catalogue({{manifest.topic}, {}}),
                                   format_remote_log(*manifest.log)));
}

Result<StoredManifest> read_stored(ObjectStore& store, const ObjectStore::Object& object,
                                   const ObjectStore::Cancelled& stop) {
  const auto malformed = [&] {
    return fail(Errc::kCorrupt, fmt::format("the object '{}' is not a manifest", object.key));
  };
  if (object.size <= 0 || object.size > kStoredBytesMax) return malformed();
  Buffer text;
  text.resize(static_cast<std::size_t>(object.size));
  TRY(store.read(object.key, 0, text.mutable_bytes(), stop));
  TRY_ASSIGN(std::string_view body, version_1_body(text.text(), "manifest", object.key));
  std::string_view line = next_line(body);
  std::int64_t written = 0;
  const std::size_t split = body.find("\nspool remote ");
  if (take_field(line) != "written" || !number(line, written) || split == std::string_view::npos)
    return malformed();
  TRY_ASSIGN(Catalogue catalogue, parse_catalogue(body.substr(0, split + 1), object.key));
  TRY_ASSIGN(RemoteLogPtr log, parse_remote_log(body.substr(split + 1), object.key));
  const auto key = parse_key(object.key);
  if (!key || catalogue.topics.size() != 1 || catalogue.topics[0].name != key->topic ||
      catalogue.topics[0].id != key->topic_id || key->partition < PartitionId(0) ||
      key->partition.value() >= catalogue.topics[0].partitions)
    return malformed();
  return StoredManifest{TimestampMs(written), std::move(catalogue.topics[0]), std::move(log)};
}

Result<std::optional<ObjectStore::Object>> newest_manifest(const LogEnv& env, ObjectStore& store,
                                                           const std::string& prefix) {
  std::optional<ObjectStore::Object> newest;
  const auto visit = [&newest](const ObjectStore::Object& object) {
    if (parse_key(object.key) && (!newest || newest->key < object.key)) newest = object;
    return Result<void>();
  };
  TRY(store.list(prefix + std::string(kManifestName), visit, stop_of(env)));
  return newest;
}

Result<void> read_batches(const LogEnv& env, ObjectStore& store, const ObjectStore::Object& object,
                          const std::function<void(const BatchView&)>& on_batch) {
  Buffer bytes;
  bytes.resize(
      static_cast<std::size_t>(std::clamp<std::int64_t>(object.size, 0, kBatchesBytesMax)));
  TRY(store.read(object.key, 0, bytes.mutable_bytes(), stop_of(env)));
  BatchReader reader(std::make_shared<TextAsFile>(bytes.text()), 0, std::size_t{1} << 16);
  while (reader.position() < object.size) {
    TRY_ASSIGN(const BatchReader::Item item, reader.next());
    if (item != BatchReader::Item::kBatch)
      return fail(Errc::kCorrupt, fmt::format("the object '{}' is damaged", object.key));
    on_batch(reader.view());
  }
  return {};
}

Result<void> write_text(const LogEnv& env, ObjectStore& store, const std::string& key,
                        std::string_view text) {
  TextAsFile file(text);
  return store.write(key, file, std::ssize(text), [](std::int64_t) {}, stop_of(env));
}

Result<void> remove_objects(const LogEnv& env, ObjectStore& store, const std::string& prefix,
                            const std::function<bool(const ParsedKey&)>& obsolete) {
  bool manifests_only = true;
  bool skipped = false;
  const auto visit = [&](const ObjectStore::Object& object) -> Result<void> {
    auto key = parse_key(object.key);
    if (!key) return {};
    key->unfinished = !object.upload_id.empty();
    if (!obsolete(*key)) return {};
    if (!manifests_only || key->folder.empty()) return store.remove(object, stop_of(env));
    skipped = true;
    return {};
  };
  TRY(store.list(prefix, visit, stop_of(env)));
  manifests_only = false;
  if (skipped) TRY(store.list(prefix, visit, stop_of(env)));
  return store.list_uploads(prefix, visit, stop_of(env));
}

}  // namespace spool::tier
