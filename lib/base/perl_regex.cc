#include "base/perl_regex.h"

#include <array>
#include <dlfcn.h>
#include <new>

#include <fmt/format.h>

namespace spool {

const std::optional<Pcre2>& pcre2() {
  static const auto loaded = []() -> std::optional<Pcre2> {
    void* const library = ::dlopen("libpcre2-8.so.0", RTLD_NOW | RTLD_LOCAL);
    const auto find = [&](auto& function, const char* name) {
      function =
          reinterpret_cast<std::remove_reference_t<decltype(function)>>(::dlsym(library, name));
      return function != nullptr;
    };
    Pcre2 p{};
    if (library != nullptr && find(p.compile, "pcre2_compile_8") &&
        find(p.code_free, "pcre2_code_free_8") && find(p.pattern_info, "pcre2_pattern_info_8") &&
        find(p.group_number, "pcre2_substring_number_from_name_8") &&
        find(p.substitute, "pcre2_substitute_8") &&
        find(p.error_message, "pcre2_get_error_message_8") &&
        find(p.match_data_create, "pcre2_match_data_create_8") &&
        find(p.match_data_free, "pcre2_match_data_free_8") && find(p.match, "pcre2_match_8"))
      return p;
    return std::nullopt;
  }();
  return loaded;
}

std::string pcre2_problem(int error) {
  std::array<char, 256> text{};
  pcre2()->error_message(error, text.data(), text.size());
  return text.data();
}

Result<PerlRegex> PerlRegex::compile(std::string_view pattern, std::string_view modes) {
  if (!pcre2())
    return fail(Errc::kUnsupported, "cannot load PCRE2; install it (libpcre2-8-0 on Debian)");
  const std::string limited = fmt::format("(*LIMIT_HEAP=16384)(?{}){}", modes, pattern);
  int error = 0;
  std::size_t at = 0;
  void* const code = pcre2()->compile(limited.data(), limited.size(),
                                      Pcre2::kUtf | Pcre2::kUnicodeClasses, &error, &at, nullptr);
  if (code == nullptr) return fail(Errc::kUsage, pcre2_problem(error));
  PerlRegex out;
  out.code_ = std::shared_ptr<void>(code, pcre2()->code_free);
  return out;
}

std::optional<bool> PerlRegex::finds(std::string_view text) const {
  constexpr int kNoMatch = -1;
  thread_local const std::unique_ptr<void, void (*)(void*)> match(
      pcre2()->match_data_create(1, nullptr), pcre2()->match_data_free);
  if (!match) throw std::bad_alloc();
  const int result = pcre2()->match(code_.get(), text.empty() ? "" : text.data(), text.size(), 0, 0,
                                    match.get(), nullptr);
  return result >= kNoMatch ? std::optional(result != kNoMatch) : std::nullopt;
}

}  // namespace spool
