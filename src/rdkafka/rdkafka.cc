#include "rdkafka/rdkafka.h"

#include <dlfcn.h>
#include <string>

#include <fmt/format.h>

#include "net/bundled.h"

namespace spool::remote {

namespace {

constexpr const char* kLibrary = "librdkafka.so.1";

template <class Function>
bool find(void* library, const char* name, Function& out) {
  out = reinterpret_cast<Function>(::dlsym(library, name));
  return out != nullptr;
}

/// Cyrus SASL has Kerberos in a plugin, which the archive keeps beside the libraries.
void set_sasl_plugin_path(void* library) {
  constexpr int kPluginPath = 0;  // SASL_PATH_TYPE_PLUGIN
  int (*set_path)(int type, char* path) = nullptr;
  if (!find(library, "sasl_set_path", set_path)) return;
  std::string directory = net::bundled_directory(reinterpret_cast<void*>(set_path));
  if (!directory.empty()) set_path(kPluginPath, directory.append("/sasl2").data());
}

Result<Rdkafka> load() {
  void* const library = ::dlopen(kLibrary, RTLD_NOW | RTLD_LOCAL);
  if (library == nullptr) {
    const char* const why = ::dlerror();  // NOLINT(concurrency-mt-unsafe): glibc's is per thread
    return fail(Errc::kUnsupported,
                fmt::format("cannot load librdkafka, which is needed to connect to a cluster (on "
                            "Debian, install librdkafka1): {}",
                            why == nullptr ? kLibrary : why));
  }
  Rdkafka out;
  const char* missing = nullptr;
  if (!find(library, "rd_kafka_new", out.new_)) missing = "rd_kafka_new";
#define SPOOL_RDKAFKA_FIND(name) \
  if (!find(library, "rd_kafka_" #name, out.name)) missing = "rd_kafka_" #name;
  SPOOL_RDKAFKA_FUNCTIONS(SPOOL_RDKAFKA_FIND)
#undef SPOOL_RDKAFKA_FIND
  if (missing != nullptr)
    return fail(Errc::kUnsupported,
                fmt::format("{} has no {}: librdkafka 2.0 or newer is needed", kLibrary, missing));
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
