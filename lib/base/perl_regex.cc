#include "base/perl_regex.h"

#include <array>
#include <new>
#include <utility>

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
    library.find("pcre2_get_ovector_pointer_8", p.match_offsets);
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
  // \C could leave a match in the middle of a character.
  constexpr std::uint32_t kNeverBackslashC = 0x100000;
  constexpr std::uint32_t kNameCount = 17, kNameEntrySize = 18, kNameTable = 19;
  if (!pcre2()) return fail(pcre2().error());
  const std::string limited = fmt::format("(*LIMIT_HEAP=16384)(?{}){}", modes, pattern);
  int error = 0;
  std::size_t at = 0;
  void* const code = pcre2()->compile(limited.data(), limited.size(),
                                      Pcre2::kUtf | Pcre2::kUnicodeClasses | kNeverBackslashC,
                                      &error, &at, nullptr);
  if (code == nullptr) return fail(Errc::kUsage, pcre2_problem(error));
  PerlRegex out;
  out.code_ = std::shared_ptr<void>(code, pcre2()->code_free);
  const auto info = [&](std::uint32_t what, auto value) {
    pcre2()->pattern_info(code, what, &value);
    return value;
  };
  out.names_.resize(info(Pcre2::kInfoCaptureCount, 0U) + 1);
  // Each entry is a number in two bytes, and a name.
  const char* entry = info(kNameTable, "");
  for (unsigned left = info(kNameCount, 0U); left > 0; --left, entry += info(kNameEntrySize, 0U))
    out.names_[static_cast<unsigned char>(entry[0]) * 256U + static_cast<unsigned char>(entry[1])] =
        entry + 2;
  return out;
}

std::optional<bool> PerlRegex::search(std::string_view text, std::size_t from, bool not_empty,
                                      std::span<std::string_view> groups) const {
  constexpr int kNoMatch = -1;
  constexpr std::uint32_t kNotEmpty = 4, kNoUtfCheck = 0x40000000;
  thread_local std::unique_ptr<void, void (*)(void*)> match(nullptr, pcre2()->match_data_free);
  thread_local std::size_t room = 0;
  if (room < groups.size()) {
    room = groups.size();
    match.reset(pcre2()->match_data_create(static_cast<std::uint32_t>(room), nullptr));
  }
  if (!match) throw std::bad_alloc();
  const int set = pcre2()->match(code_.get(), text.data(), text.size(), from,
                                 kNoUtfCheck | (not_empty ? kNotEmpty : 0), match.get(), nullptr);
  if (set < 0) return set == kNoMatch ? std::optional(false) : std::nullopt;
  const std::size_t* pair = pcre2()->match_offsets(match.get());
  for (std::size_t i = 0; i < groups.size(); ++i, pair += 2)
    groups[i] = std::cmp_less(i, set) && pair[0] <= text.size()
                    ? text.substr(pair[0], pair[1] - pair[0])
                    : std::string_view();
  return true;
}

}  // namespace spool
