#include "version.h"

#include <array>
#include <string_view>

#include <fmt/format.h>

#include "base/shared_library.h"
#include "client/rdkafka/rdkafka.h"
#include "format/schema/protobuf.h"
#include "replication/quorum/quorum.h"

namespace spool {

namespace {

constexpr const char* kMissingLibrary = "missing";
/// A library keeps its line, because scripts may read the lines by position.
constexpr const char* kUnusedLibrary = "unused";

/// Null if the library cannot be loaded.
template <class Signature>
Signature* library_function(const char* soname, const char* name) {
  Signature* function = nullptr;
  if (auto library = SharedLibrary::open(soname, "", "")) library->find(name, function);
  return function;
}

std::string first_word(std::string_view text) {
  return std::string(text.substr(0, text.find(' ')));
}

std::string librdkafka_version() {
  const auto library = remote::load_rdkafka();
  if (!library) return kMissingLibrary;
  const int hex = (*library)->version();
  return fmt::format("{}.{}.{}", hex >> 24, (hex >> 16) & 0xff, (hex >> 8) & 0xff);
}

std::string openssl_version() {
  constexpr int kVersionString = 6;  // OPENSSL_VERSION_STRING
  auto* const version = library_function<const char*(int)>("libssl.so.3", "OpenSSL_version");
  return version == nullptr ? kMissingLibrary : version(kVersionString);
}

std::string libcurl_version() {
  auto* const version = library_function<char*()>("libcurl.so.4", "curl_version");
  if (version == nullptr) return kMissingLibrary;
  const std::string word = first_word(version());  // libcurl/8.20.0
  return word.substr(word.find('/') + 1);
}

std::string pcre2_version() {
  constexpr unsigned kConfigVersion = 11;  // PCRE2_CONFIG_VERSION
  auto* const config = library_function<int(unsigned, void*)>("libpcre2-8.so.0", "pcre2_config_8");
  std::array<char, 64> text{};
  if (config == nullptr || config(kConfigVersion, text.data()) < 0) return kMissingLibrary;
  return first_word(text.data());
}

}  // namespace

std::string version_text(bool libraries) {
  std::string out = "spool " SPOOL_VERSION "\n";
  if (libraries)
    out += fmt::format(
        "librdkafka {}\nOpenSSL {}\nlibcurl {}\nlibavro {}\nlibprotobuf {}\nPCRE2 {}\nlibraft {}\n",
        librdkafka_version(), openssl_version(), libcurl_version(), kUnusedLibrary,
        schema::protobuf_version().value_or(kMissingLibrary), pcre2_version(),
        quorum::libraft_version().value_or(kMissingLibrary));
  return out;
}

}  // namespace spool
