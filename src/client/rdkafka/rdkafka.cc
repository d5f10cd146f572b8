#include "client/rdkafka/rdkafka.h"

#include <string>

#include "base/shared_library.h"
#include "net/bundled.h"
#include "net/openssl.h"

namespace spool::remote {

namespace {

/// Cyrus SASL has Kerberos in a plugin, which the archive keeps beside the libraries.
void set_sasl_plugin_path(SharedLibrary& library) {
  constexpr int kPluginPath = 0;  // SASL_PATH_TYPE_PLUGIN
  int (*set_path)(int type, char* path) = nullptr;
  library.find("sasl_set_path", set_path);
  if (set_path == nullptr) return;
  std::string directory = net::bundled_directory(reinterpret_cast<void*>(set_path));
  if (!directory.empty()) set_path(kPluginPath, directory.append("/sasl2").data());
}

Result<Rdkafka> load() {
  (void)net::load_openssl();  // before librdkafka initializes it with an exit handler
  TRY_ASSIGN(
      auto library,
      SharedLibrary::open("librdkafka.so.1", "librdkafka, which is needed to connect to a cluster",
                          "librdkafka1"));
  Rdkafka out;
  library.find("rd_kafka_new", out.new_);
#define SPOOL_RDKAFKA_FIND(name) library.find("rd_kafka_" #name, out.name);
  SPOOL_RDKAFKA_FUNCTIONS(SPOOL_RDKAFKA_FIND)
#undef SPOOL_RDKAFKA_FIND
  if (const auto found = library.found_all(); !found)
    return fail(Errc::kUnsupported,
                found.error().message() + ": librdkafka 2.0 or newer is needed");
  Rdkafka::GroupMetadataAccessors get{};
  library.find("rd_kafka_consumer_group_metadata_group_id", get.group_id);
  library.find("rd_kafka_consumer_group_metadata_member_id", get.member_id);
  library.find("rd_kafka_consumer_group_metadata_group_instance_id", get.group_instance_id);
  library.find("rd_kafka_consumer_group_metadata_generation_id", get.generation_id);
  if (library.found_all()) out.group_metadata = get;
  set_sasl_plugin_path(library);
  return out;
}

}  // namespace

Result<const Rdkafka*> load_rdkafka() {
  static const Result<Rdkafka> loaded = load();
  if (!loaded) return fail(loaded.error());
  return &*loaded;
}

}  // namespace spool::remote
