#pragma once
/// Regular expressions with the syntax of Perl, Java and jq, which POSIX lacks.
///
/// Unlike std::regex, PCRE2 backtracks on the heap and within limits. GNU grep needs it, so it is
/// installed nearly everywhere, though without its header. It is loaded by the first use.

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace spool {

struct Pcre2 {
  static constexpr std::uint32_t kUtf = 0x80000, kUnicodeClasses = 0x20000;
  static constexpr std::uint32_t kAnchored = 0x80000000, kEndAnchored = 0x20000000;
  static constexpr std::uint32_t kGlobal = 0x100, kExtended = 0x200, kUnsetEmpty = 0x400;
  static constexpr std::uint32_t kInfoCaptureCount = 4;

  void* (*compile)(const char* pattern, std::size_t size, std::uint32_t options, int* error,
                   std::size_t* error_at, void* context);
  void (*code_free)(void* code);
  int (*pattern_info)(const void* code, std::uint32_t what, void* out);
  int (*group_number)(const void* code, const char* name);
  int (*substitute)(const void* code, const char* subject, std::size_t size, std::size_t start,
                    std::uint32_t options, void* match, void* context, const char* replacement,
                    std::size_t replacement_size, char* out, std::size_t* out_size);
  int (*error_message)(int error, char* out, std::size_t size);
  void* (*match_data_create)(std::uint32_t pairs, void* context);
  void (*match_data_free)(void* match);
  std::size_t* (*match_offsets)(void* match);
  int (*match)(const void* code, const char* subject, std::size_t size, std::size_t start,
               std::uint32_t options, void* match, void* context);
};

/// Errc::kUnsupported if it is not installed.
[[nodiscard]] const Result<Pcre2>& pcre2();
[[nodiscard]] std::string pcre2_problem(int error);

/// Thread-safe.
class PerlRegex {
 public:
  /// `modes` are letters as in (?i). Errc::kUsage for a wrong pattern; Errc::kUnsupported.
  [[nodiscard]] static Result<PerlRegex> compile(std::string_view pattern, std::string_view modes);
  /// By number; empty for a group without a name. Group 0 is the whole match.
  [[nodiscard]] const std::vector<std::string>& group_names() const { return names_; }
  /// Whether a part of the valid UTF-8 text matches, from the character at `from` on; nullopt if
  /// the search passes its limits. `groups` gets an entry for each group, with null data if it is
  /// unset.
  [[nodiscard]] std::optional<bool> search(std::string_view text, std::size_t from, bool not_empty,
                                           std::span<std::string_view> groups) const;

 private:
  std::shared_ptr<void> code_;
  std::vector<std::string> names_;
};

}  // namespace spool
