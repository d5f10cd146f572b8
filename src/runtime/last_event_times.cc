#include "runtime/last_event_times.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/encoding.h"
#include "base/text_file.h"

namespace spool {
namespace {

constexpr std::string_view kTimeField = "time=";
constexpr std::string_view kZoneField = "zone=";
/// Dated file names make ever new logs, so those with the oldest times are forgotten.
constexpr std::size_t kLogsMax = 1000;

constexpr auto kByTime = [](const auto& a, const auto& b) { return a.second < b.second; };

}  // namespace

std::uint32_t LastEventTimes::key_of(std::string_view log) {
  return crc32c(as_bytes(log));
}

void LastEventTimes::set(std::uint32_t log, TimestampMs time) {
  if (times_.size() >= kLogsMax && !times_.contains(log))
    times_.erase(std::ranges::min_element(times_, kByTime));
  times_[log] = time;
  latest_.reset();
}

std::optional<TimestampMs> LastEventTimes::of(std::uint32_t log) const {
  const auto found = times_.find(log);
  return found != times_.end() ? std::optional(found->second) : std::nullopt;
}

std::optional<TimestampMs> LastEventTimes::latest() {
  if (!latest_ && !times_.empty()) latest_ = std::ranges::max_element(times_, kByTime)->second;
  return latest_;
}

std::string LastEventTimes::words() const {
  std::string out;
  for (const auto& [log, time] : times_)
    out += fmt::format(" {}{},{}", kTimeField, log, time.value());
  if (!zone.name) return out;
  out += fmt::format(" {}{:d},", kZoneField, zone.has_read_local);
  for (const char c : *zone.name)
    out += fmt::format("{:02x}", static_cast<unsigned char>(c));
  return out;
}

void LastEventTimes::parse_word(std::string_view word) {
  if (word.starts_with(kZoneField)) {
    word.remove_prefix(kZoneField.size());
    zone.has_read_local = take_field(word, ',') == "1";
    if (std::string name; decode_hex(word, name)) zone.name = name;
    return;
  }
  if (!word.starts_with(kTimeField)) return;
  word.remove_prefix(kTimeField.size());
  const std::size_t comma = word.find(',');
  std::uint32_t log = 0;
  if (std::int64_t ms = 0; number(word.substr(0, comma), log) && number(word.substr(comma + 1), ms))
    set(log, TimestampMs(ms));
}

}  // namespace spool
