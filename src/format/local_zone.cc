#include "format/local_zone.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <unistd.h>
#include <vector>

#include <fmt/format.h>

#include "base/shell_words.h"
#include "base/time_text.h"
#include "base/units.h"
#include "format/escapes.h"
#include "format/values.h"

namespace spool {
namespace {

constexpr const char* kZoneNameHint = "use a name from the tzdata package, as in TZ=Asia/Singapore";

struct ZoneAbbreviation {
  std::string_view name;
  int minutes;  ///< its customary offset, east of UTC
};
/// A name with two meanings has two rows.
constexpr auto kAbbreviations = std::to_array<ZoneAbbreviation>(
    {{"ACDT", 630},  {"ACST", 570},  {"ADT", -180}, {"AEDT", 660}, {"AEST", 600}, {"AKDT", -480},
     {"AKST", -540}, {"ALMT", 300},  {"ALMT", 360}, {"AMT", -240}, {"AMT", 240},  {"ART", -180},
     {"AST", -240},  {"AST", 180},   {"AWST", 480}, {"AZT", 240},  {"BDT", 360},  {"BRST", -120},
     {"BRT", -180},  {"BST", 60},    {"BST", 360},  {"CAT", 120},  {"CDT", -300}, {"CEST", 120},
     {"CET", 60},    {"CLST", -180}, {"CLT", -240}, {"COT", -300}, {"CST", -360}, {"CST", 480},
     {"ChST", 600},  {"EAT", 180},   {"ECT", -300}, {"EDT", -240}, {"EEST", 180}, {"EET", 120},
     {"EST", -300},  {"GMT", 0},     {"GST", 240},  {"HDT", -540}, {"HKT", 480},  {"HST", -600},
     {"ICT", 420},   {"IDT", 180},   {"IRST", 210}, {"IST", 330},  {"JST", 540},  {"KRAT", 420},
     {"KST", 540},   {"MDT", -360},  {"MEST", 120}, {"MET", 60},   {"MSK", 180},  {"MST", -420},
     {"MYT", 480},   {"NDT", -150},  {"NOVT", 420}, {"NPT", 345},  {"NST", -210}, {"NZDT", 780},
     {"NZST", 720},  {"PDT", -420},  {"PET", -300}, {"PHT", 480},  {"PKT", 300},  {"PST", -480},
     {"SAMT", 240},  {"SAST", 120},  {"SGT", 480},  {"SST", -660}, {"TRT", 180},  {"UTC", 0},
     {"UYT", -180},  {"UZT", 300},   {"VET", -240}, {"VLAT", 600}, {"WAT", 60},   {"WEST", 60},
     {"WET", 0},     {"WIB", 420},   {"WIT", 540},  {"WITA", 480}, {"YEKT", 300}});
static_assert(std::ranges::is_sorted(kAbbreviations, {}, &ZoneAbbreviation::name));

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

bool means_utc(std::string_view name) {
  return name.empty() ||
         lists_zone_word(" UTC utc GMT Etc/UTC Etc/GMT UTC0 GMT0 UTC+0 GMT+0 ", name);
}

/// Whether it means UTC anyway, or is a rule with an offset, such as EST5 or <+03>-3.
bool needs_no_zone_file(std::string_view name) {
  if (means_utc(name) || name == "/etc/localtime") return true;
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
    const std::tm local = local_parts(time.value() + shift);
    return (local.tm_zone != nullptr && name == local.tm_zone) ||
           std::ranges::any_of(kAbbreviations, [&](const ZoneAbbreviation& a) {
             return a.name == name && a.minutes * std::int64_t{60} == local.tm_gmtoff;
           });
  };
  if (has_name(0)) return 0;
  const std::int64_t repeated =
      local_offset_ms(time) - local_offset_ms(TimestampMs(time.value() + units::kDayMs));
  return has_name(repeated) ? std::optional(repeated) : std::nullopt;
}

/// setenv() may free the array that another thread is searching, so this leaves the old one alone.
void add_zone_variable(const std::string& name) {
  static auto* const variables = new std::vector<char*>;
  static auto* const entry = new std::string("TZ=" + name);
  for (char** variable = environ; *variable != nullptr; ++variable)
    variables->push_back(*variable);
  variables->insert(variables->end(), {entry->data(), nullptr});
  environ = variables->data();
  ::tzset();
}

}  // namespace

std::string local_zone_name() {
  constexpr std::string_view kSystemZone = "/etc/localtime";
  constexpr std::string_view kFolder = "zoneinfo/";
  std::string name(zone_setting());
  if (std::error_code ignored; name == kSystemZone) {
    const std::string link = std::filesystem::read_symlink(kSystemZone, ignored);
    if (const auto at = link.find(kFolder); at != std::string::npos)
      name = link.substr(at + kFolder.size());
    if (!std::filesystem::exists(kSystemZone, ignored)) name.clear();
  }
  return name.empty() || name == "Etc/UTC" ? "UTC" : name;
}

bool is_same_zone(std::string_view name, std::string_view other) {
  std::error_code ignored;
  return name == other || (means_utc(name) && means_utc(other)) ||
         std::filesystem::equivalent(zone_file(name), zone_file(other), ignored);
}

std::string saved_zone_hint(std::string_view saved) {
  return fmt::format("unset TZ, or set TZ={}", shell_word(saved));
}

void keep_job_zone(JobZone& saved, const std::string& job, const Reporter& reporter) {
  const char* const given = std::getenv("TZ");
  if (given == nullptr && saved.name) add_zone_variable(*saved.name);
  if (given == nullptr || saved.name == given) return;
  if (saved.name && saved.has_read_local && !is_same_zone(*saved.name, given))
    reporter.warning(
        fmt::format("the job with '{}' has read local times with TZ={}, and now uses TZ={}", job,
                    in_quotes(*saved.name), in_quotes(given)),
        {"stored records keep their times; a run without TZ uses the job's latest zone"});
  saved.name = given;
}

void warn_of_posix_offset(const Reporter& reporter) {
  static std::atomic<bool> checked = false;
  if (checked || !reporter.shows(Level::kWarning) || checked.exchange(true)) return;
  const std::string_view name = zone_setting();
  if (const std::int64_t east = local_offset_ms(TimestampMs(0));
      east != 0 && (name.starts_with("UTC") || name.starts_with("GMT")))
    reporter.warning(fmt::format("TZ={} is {} of UTC, because POSIX counts its offset westwards",
                                 in_quotes(name), east > 0 ? "east" : "west"),
                     {kZoneNameHint});
}

Result<void> check_local_zone() {
  const std::string_view name = zone_setting();
  if (std::error_code ignored;
      needs_no_zone_file(name) || std::filesystem::is_regular_file(zone_file(name), ignored))
    return {};
  return fail(
      Errc::kUsage,
      fmt::format("cannot read a local time: TZ={} names no installed time zone", in_quotes(name)),
      {kZoneNameHint});
}

std::int64_t local_offset_ms(TimestampMs at) {
  return local_parts(at.value()).tm_gmtoff * units::kSecondMs;
}

std::string iso_text(TimestampMs time) {
  const std::int64_t ms = time.value() % 1000;
  std::string out = local_time_text("{:%FT%T%z}", time);
  return ms == 0 ? out : out.insert(out.find_last_of("+-"), fmt::format(".{:03}", ms));
}

std::string_view leading_zone_name(std::string_view text) {
  if (text.empty() || text[0] < 'A' || text[0] > 'Z') return {};
  const std::string_view word(text.begin(), std::ranges::find_if_not(text, is_letter));
  if (!text.substr(word.size()).starts_with('/')) {
    // The last letter spares the usual log levels the search.
    const bool may_be = std::ranges::count("TABCK", word.back()) > 0;
    return may_be && std::ranges::binary_search(kAbbreviations, word, {}, &ZoneAbbreviation::name)
               ? word
               : "";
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
    if (is_region && is_same_zone(name, zone_setting())) shift_ms_ = 0;
  }
  return shift_ms_ ? std::optional(TimestampMs(time.value() + *shift_ms_)) : std::nullopt;
}

}  // namespace spool
