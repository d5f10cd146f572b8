#include "engine/replay/restored_dead_letters.h"

#include <fmt/format.h>

#include "backend/admin.h"

namespace spool {

Result<std::uint64_t> dead_letters_end(Backend& source, const std::string& topic) {
  TRY_ASSIGN(const auto admin, source.admin());
  const auto found = admin->find_topic(topic);
  if (!found && found.error().code == Errc::kNotFound) return 0;
  TRY(found);
  TRY_ASSIGN(const auto ranges, admin->log_ranges(*found, found->partitions));
  std::uint64_t sum = 0;
  for (const auto& [partition, range] : ranges) {
    TRY(range);
    sum += static_cast<std::uint64_t>(range->end.value());
  }
  return sum;
}

Result<bool> check_dead_letters(ResumeFile& file, Backend& source,
                                const std::optional<std::string>& topic, bool is_source_restored) {
  using enum SavedFact::Kind;
  const bool went_back = file.value_of(kWentBack).has_value();
  file.set_value(kWentBack, std::nullopt);
  if (!topic || !file.loaded() || (!went_back && !is_source_restored)) return false;
  const std::uint64_t saved = file.value_of(kDeadLettersEnd).value_or(0);
  TRY_ASSIGN(const std::uint64_t now, dead_letters_end(source, *topic));
  if (!is_source_restored && now > saved)
    file.reporter().warning(
        fmt::format("'{}' was not restored with the target, so its dead letters since the backup "
                    "will be stored again",
                    *topic));
  if (!is_source_restored || now >= saved) return false;
  TRY_ASSIGN(const ResumeFile::Answer answer,
             file.decide(fmt::format("the source was restored, and '{}' has lost dead letters of "
                                     "records that this replay has passed",
                                     *topic),
                         "copy everything again, which repeats the records that the target has",
                         "continue without those dead letters"));
  return answer == ResumeFile::Answer::kResend;
}

}  // namespace spool
