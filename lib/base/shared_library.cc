#include "base/shared_library.h"

#include <dlfcn.h>

#include <fmt/format.h>

namespace spool {
namespace {

#ifdef SPOOL_BUNDLED
constexpr bool kLibrariesAreBundled = true;
#else
constexpr bool kLibrariesAreBundled = false;
#endif

}  // namespace

Result<SharedLibrary> SharedLibrary::open(std::string file, std::string_view title,
                                          std::string_view package) {
  if (kLibrariesAreBundled && file.starts_with("lib")) file.insert(3, "spool-");
  if (void* const handle = ::dlopen(file.c_str(), RTLD_NOW | RTLD_LOCAL))
    return SharedLibrary(handle, std::move(file));
  const char* const why = ::dlerror();  // NOLINT(concurrency-mt-unsafe): glibc's is per thread
  return fail(Errc::kUnsupported,
              fmt::format("cannot load {}: {}", title, why == nullptr ? file : why),
              {kLibrariesAreBundled ? "unpack spool's archive again, with all of lib/spool"
                                    : fmt::format("install it ({} on Debian)", package)});
}

void* SharedLibrary::address(const char* name) {
  void* const symbol = ::dlsym(handle_, name);
  if (symbol == nullptr) missing_ = name;
  return symbol;
}

Result<void> SharedLibrary::found_all() const {
  if (missing_.empty()) return {};
  return fail(Errc::kUnsupported, fmt::format("{} lacks the symbol {}", file_, missing_));
}

}  // namespace spool
