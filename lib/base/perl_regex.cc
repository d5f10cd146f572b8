#include "base/perl_regex.h"

#include <array>
#include <new>

#include <fmt/format.h>

#include "base/shared_library.h"

namespace spool {

const Result<Pcre2>& pcre2() {
  static const auto loaded = []() -> Result<Pcre2> {
    TRY_ASSIGN(auto library, SharedLibrary::open("libpcre2-8.so.0", "PCRE2", "libpcre2-8-0"));
    Pcre2 p{};
    library.find("pcre2_compile_8", p.compile);
    library.find("pcre2_code_free_8", p.code_free);
    library.find("pcre2_pattern_info_8", p.pattern_info);
    library.find("pcre2_substring_number_from_name_8", p.group_number);
    library.find("pcre2_substitute_8", p.substitute);
    library.find("pcre2_get_error_message_8", p.error_message);
    library.find("pcre2_match_data_create_8", p.match_data_create);
    library.find("pcre2_match_data_free_8", p.match_data_free);
    library.find("pcre2_match_8", p.match);
    TRY(library.found_all());
    return p;
  }();
  return loaded;
}

std::string pcre2_problem(int error) {
  std::array<char, 256> text{};
  pcre2()->error_message(error, text.data(), text.size());
  return text.data();
}

Result<PerlRegex> PerlRegex::compile(std::string_view pattern, std::string_view modes) {
  if (!pcre2()) return fail(pcre2().error());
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
