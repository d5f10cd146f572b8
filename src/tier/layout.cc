#include "tier/layout.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/text_file.h"
#include "io/read_only_file.h"
#include "store/store.h"

namespace spool::tier {

namespace {

constexpr std::string_view kManifestName = "manifest-";
constexpr std::int64_t kStoredBytesMax = std::int64_t{1} << 30;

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

std::string new_upload_folder(const std::string& prefix, std::int64_t revision) {
  return fmt::format("{}{:010}-{}", prefix, revision, Uuid::random().text());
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
  if (!number(take_field(rest, '-'), out.revision) || !Uuid::parse(take_field(rest, '/')) ||
      std::ranges::none_of(kRemoteSuffixes, [&](std::string_view suffix) {
        return segment_base(rest, suffix).has_value();
      }))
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
  TRY_ASSIGN(auto objects, store.list(prefix + std::string(kManifestName), stop_of(env)));
  std::erase_if(objects, [](const ObjectStore::Object& o) { return !parse_key(o.key); });
  return objects.empty() ? std::nullopt : std::optional(objects.back());
}

Result<void> write_text(const LogEnv& env, ObjectStore& store, const std::string& key,
                        std::string_view text) {
  TextAsFile file(text);
  return store.write(key, file, std::ssize(text), [](std::int64_t) {}, stop_of(env));
}

Result<void> remove_objects(const LogEnv& env, ObjectStore& store, const std::string& prefix,
                            const std::function<bool(const ParsedKey&)>& obsolete) {
  TRY_ASSIGN(auto objects, store.list_uploads(prefix, stop_of(env)));
  TRY_ASSIGN(const auto finished, store.list(prefix, stop_of(env)));
  objects.insert(objects.end(), finished.begin(), finished.end());
  for (const bool manifests : {true, false})
    for (const ObjectStore::Object& object : objects) {
      auto key = parse_key(object.key);
      if (!key || key->folder.empty() != manifests) continue;
      key->unfinished = !object.upload_id.empty();
      if (obsolete(*key)) TRY(store.remove(object, stop_of(env)));
    }
  return {};
}

}  // namespace spool::tier
