#include "format/local_zone.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdlib>
#include <ctime>
#include <filesystem>

#include <fmt/format.h>

#include "base/units.h"
#include "format/escapes.h"
#include "format/values.h"

namespace spool {
namespace {

/// `list` has a blank on both sides of each word.
bool lists_zone_word(std::string_view list, std::string_view word) {
  for (std::size_t at = 0; (at = list.find(word, at + 1)) != std::string_view::npos;)
    if (list[at - 1] == ' ' && list[at + word.size()] == ' ') return true;
  return false;
}

std::string_view zone_setting() {
  const char* const name = std::getenv("TZ");
  return name == nullptr ? "/etc/localtime" : name + (*name == ':' ? 1 : 0);
}

std::filesystem::path zone_file(std::string_view name) {
  const char* const folder = std::getenv("TZDIR");
  return std::filesystem::path(folder != nullptr && *folder != '\0' ? folder
                                                                    : "/usr/share/zoneinfo") /
         name;
}

/// Whether it means UTC anyway, or is a rule with an offset, such as EST5 or <+03>-3.
bool needs_no_zone_file(std::string_view name) {
  if (name.empty() || lists_zone_word(" UTC utc GMT Etc/UTC Etc/GMT /etc/localtime ", name))
    return true;
  auto end = std::ranges::find_if_not(name, is_letter);
  if (end - name.begin() < 3) return name.starts_with('<');
  if (end != name.end() && (*end == '+' || *end == '-')) ++end;
  return end != name.end() && is_digit(*end);
}

std::tm local_parts(std::int64_t ms) {
  const std::time_t seconds = ms / units::kSecondMs;
  std::tm parts{};
  (void)::localtime_r(&seconds, &parts);
  return parts;
}

std::optional<std::int64_t> shift_for_abbreviation(std::string_view name, TimestampMs time) {
  const auto has_name = [&](std::int64_t shift) {
    const char* const local = local_parts(time.value() + shift).tm_zone;
    return local != nullptr && name == local;
  };
  if (has_name(0)) return 0;
  const std::int64_t repeated =
      local_offset_ms(time) - local_offset_ms(TimestampMs(time.value() + units::kDayMs));
  return has_name(repeated) ? std::optional(repeated) : std::nullopt;
}

}  // namespace

void warn_of_unknown_zone(const Reporter& reporter) {
  static std::atomic<bool> checked = false;
  if (checked || !reporter.shows(Level::kWarning) || checked.exchange(true)) return;
  const std::string_view name = zone_setting();
  if (std::error_code ignored;
      !needs_no_zone_file(name) && !std::filesystem::is_regular_file(zone_file(name), ignored))
    reporter.warning(
        "TZ=" + in_quotes(name) + " names no installed time zone, so local times are read as UTC",
        {"use a name from the tzdata package, as in TZ=America/Los_Angeles, or an offset, as in "
         "TZ=PST8"});
}

std::int64_t local_offset_ms(TimestampMs at) {
  return local_parts(at.value()).tm_gmtoff * units::kSecondMs;
}

std::string iso_text(TimestampMs time) {
  const std::time_t seconds = time.value() / 1000;
  const std::int64_t ms = time.value() % 1000;
  std::tm tm{};
  if (::localtime_r(&seconds, &tm) == nullptr) return fmt::format("@{}", time.value());
  std::array<char, 64> text{};
  std::string out(text.data(), std::strftime(text.data(), text.size(), "%FT%T%z", &tm));
  return ms == 0 ? out : out.insert(out.find_last_of("+-"), fmt::format(".{:03}", ms));
}

std::string_view leading_zone_name(std::string_view text) {
  static constexpr auto kAbbreviations = std::to_array<std::string_view>(
      {"ACDT", "ACST", "ADT",  "AEDT", "AEST", "AKDT", "AKST", "ALMT", "AMT", "ART",
       "AST",  "AWST", "AZT",  "BDT",  "BRST", "BRT",  "BST",  "CAT",  "CDT", "CEST",
       "CET",  "CLST", "CLT",  "COT",  "CST",  "ChST", "EAT",  "ECT",  "EDT", "EEST",
       "EET",  "EST",  "GMT",  "GST",  "HDT",  "HKT",  "HST",  "ICT",  "IDT", "IRST",
       "IST",  "JST",  "KRAT", "KST",  "MDT",  "MEST", "MET",  "MSK",  "MST", "MYT",
       "NDT",  "NOVT", "NPT",  "NST",  "NZDT", "NZST", "PDT",  "PET",  "PHT", "PKT",
       "PST",  "SAMT", "SAST", "SGT",  "SST",  "TRT",  "UTC",  "UYT",  "UZT", "VET",
       "VLAT", "WAT",  "WEST", "WET",  "WIB",  "WIT",  "WITA", "YEKT"});
  static_assert(std::ranges::is_sorted(kAbbreviations));
  if (text.empty() || text[0] < 'A' || text[0] > 'Z') return {};
  const std::string_view word(text.begin(), std::ranges::find_if_not(text, is_letter));
  if (!text.substr(word.size()).starts_with('/')) {
    // The last letter spares the usual log levels the search.
    const bool may_be = std::ranges::count("TABCK", word.back()) > 0;
    return may_be && std::ranges::binary_search(kAbbreviations, word) ? word : "";
  }
  if (!lists_zone_word(" Africa America Antarctica Arctic Asia Atlantic Australia Canada Etc "
                       "Europe Indian Pacific US ",
                       word))
    return {};
  return {text.begin(), std::ranges::find_if_not(text, [](char c) {
            return is_letter(c) || is_digit(c) || c == '/' || c == '_' || c == '-' || c == '+';
          })};
}

std::optional<TimestampMs> LocalZoneNames::apply(std::string_view name, TimestampMs time) {
  const bool is_region = name.find('/') != std::string_view::npos;
  if (const std::int64_t minute = is_region ? 0 : time.value() / 60'000;
      minute != minute_ || name != name_) {
    name_ = name;
    minute_ = minute;
    shift_ms_ = is_region ? std::nullopt : shift_for_abbreviation(name, time);
    if (std::error_code ignored;
        is_region &&
        std::filesystem::equivalent(zone_file(name), zone_file(zone_setting()), ignored))
      shift_ms_ = 0;
  }
  return shift_ms_ ? std::optional(TimestampMs(time.value() + *shift_ms_)) : std::nullopt;
}

}  // namespace spool
