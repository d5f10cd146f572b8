/// Loads libsimdjson on first use, by defining what its header takes from it. Distributions have
/// no static one, and the shared one would load the shared C++ library at every start.

#include <algorithm>
#include <array>
#include <stdexcept>

#include <simdjson.h>

#include "base/shared_library.h"

#define SPOOL_SIMDJSON_ERRORS "_ZN8simdjson8internal11error_codesE"

namespace spool {

using SimdjsonErrors = std::array<simdjson::internal::error_code_info, simdjson::NUM_ERROR_CODES>;

/// simdjson::internal::error_codes. It gets the library's messages before any text is parsed.
constinit SimdjsonErrors simdjson_errors __asm__(SPOOL_SIMDJSON_ERRORS) = [] {
  SimdjsonErrors errors{};
  errors.fill({simdjson::CAPACITY, "the document is too large"});
  return errors;
}();

namespace {

/// Names and keys up to this length do not load the library if they are ASCII.
constexpr std::size_t kShortTextBytes = 64;

struct Simdjson {
  decltype(&simdjson::get_active_implementation) implementation = nullptr;
  decltype(&simdjson::internal::to_chars) to_chars = nullptr;
};

Result<Simdjson> load_simdjson() {
  TRY_ASSIGN(auto library,
             SharedLibrary::open(SPOOL_SIMDJSON_SONAME, "simdjson", "libsimdjson-dev"));
  Simdjson functions;
  SimdjsonErrors::value_type* errors = nullptr;
  library.find("_ZN8simdjson25get_active_implementationEv", functions.implementation);
  library.find("_ZN8simdjson8internal8to_charsEPcPKcd", functions.to_chars);
  library.find(SPOOL_SIMDJSON_ERRORS, errors);
  TRY(library.found_all());
  std::copy_n(errors, simdjson_errors.size(), simdjson_errors.begin());
  return functions;
}

/// The callers cannot return an error, so a failure ends the program, as a lack of memory does.
const Simdjson& loaded_simdjson() {
  static const Result<Simdjson> loaded = load_simdjson();
  if (loaded) return *loaded;
  try {
    throw std::runtime_error(loaded.error().message());
  } catch (const std::exception&) {
    std::terminate();  // main()'s handler reports the current exception
  }
}

}  // namespace
}  // namespace spool

namespace simdjson {

internal::atomic_ptr<const implementation>& get_active_implementation() {
  static auto& active = spool::loaded_simdjson().implementation();
  return active;
}

bool validate_utf8(const char* text, std::size_t size) noexcept {
  const auto is_ascii = [](unsigned char byte) { return byte < 0x80; };
  return (size <= spool::kShortTextBytes && std::all_of(text, text + size, is_ascii)) ||
         get_active_implementation()->validate_utf8(text, size);
}

error_code minify(const char* text, std::size_t size, char* out, std::size_t& out_size) noexcept {
  return get_active_implementation()->minify(reinterpret_cast<const std::uint8_t*>(text), size,
                                             reinterpret_cast<std::uint8_t*>(out), out_size);
}

char* internal::to_chars(char* first, const char* last, double value) {
  return spool::loaded_simdjson().to_chars(first, last, value);
}

}  // namespace simdjson
