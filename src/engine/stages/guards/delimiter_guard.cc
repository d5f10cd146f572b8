#include "engine/stages/guards/delimiter_guard.h"

#include <algorithm>

#include "engine/stages/failures/failure_hints.h"
#include "format/json_check.h"

namespace spool {

DelimiterGuard::DelimiterGuard(const RunnerOptions& rules, bool csv,
                               std::function<bool(int id)> fills_table)
    : delimiter_(rules.delimiter),
      tombstones_bypass_(rules.tombstones_bypass),
      value_hint_(rules.framing_advice) {
  const JobOptions& options = rules.options;
  if (!options.has_command() || !options.to || rules.json) return;
  // A command for a single record gets it whole, whatever it contains, and a tombstone stays one.
  const bool gets_several = options.pipes() || options.batches() || options.streams();
  if (gets_several && rules.shows_null_as_empty &&
      (rules.key_delimiter || options.shape.key_from)) {
    fills_table_ = std::move(fills_table);
    tombstone_hint_ =
        options.shape.key_from
            ? "in place of --key-from, use -J, and make the command print each record's \"key\" "
              "and \"value\", also if that is null"
            : "add --null-marker NULL, and make the command print each record whose value is NULL";
  }
  if (csv) return;
  key_delimiter_ = rules.key_delimiter;
  checks_values_ = !delimiter_.empty() && gets_several;
}

Result<void> DelimiterGuard::fit(InputRecord& record, std::optional<std::string_view> value) {
  if (tombstones_bypass_ && !record.stored.value) return {};
  if (!record.stored.value && fills_table_ && fills_table_(record.id))
    return fail(
        Errc::kInvalid,
        "the command would get a tombstone as an empty value, so its row would stay in the "
        "compacted target",
        {std::string(tombstone_hint_), "to leave tombstones out, add --where '$value != null'"});
  if (key_delimiter_ && record.decoded_key) TRY(check_key(record));
  return checks_values_ && value ? fit_value(record, *value) : Result<void>();
}

/// The text begins with the key. A longer delimiter may begin in the key and end after it.
Result<void> DelimiterGuard::check_key(const InputRecord& record) const {
  const std::size_t size = record.decoded_key->size();
  const auto cuts = [&](std::string_view delimiter) {
    return !delimiter.empty() &&
           record.text.substr(0, size + delimiter.size()).find(delimiter) < size;
  };
  if (cuts(*key_delimiter_))
    return fail(Errc::kInvalid, "the key contains the delimiter of -K",
                {"adapt the command and use -J, or choose a -K that no key contains"});
  if (cuts(delimiter_))
    return fail(Errc::kInvalid, "the key contains the record delimiter",
                {std::string(value_hint_)});
  return {};
}

Result<void> DelimiterGuard::fit_value(InputRecord& record, std::string_view value) {
  if (value.find(delimiter_.front()) == std::string_view::npos) return {};
  text_.assign(record.text).append(record.ending);
  std::string_view line = text_;
  if (line.ends_with(delimiter_)) line.remove_suffix(delimiter_.size());
  // The format of -F may leave the value out.
  const std::size_t begin = line.rfind(value);
  if (begin == std::string_view::npos) return {};
  const std::size_t end = begin + value.size();
  const std::size_t cut = text_.find(delimiter_, begin);
  if (cut >= end) return {};
  if (cut > begin && cut + delimiter_.size() == end) {
    text_.erase(cut, delimiter_.size());
  } else if (delimiter_ == "\n" && !json_error_position(value)) {
    const auto is_line_end = [](char c) { return c == '\n' || c == '\r'; };
    std::ranges::replace_if(text_.data() + begin, text_.data() + end, is_line_end, ' ');
  } else {
    return fail(Errc::kInvalid, "the value contains the record delimiter",
                {std::string(value_hint_)});
  }
  record.text = text_;
  record.ending = {};
  return {};
}

Error cut_record_error(const RunnerOptions& rules, const InputRecord& record, const Error& why) {
  const InputPlace place{record.at, record.stored.offset};
  return why.at(std::string(rules.options.flag()) + ": " + place.text())
      .with_hint(dead_letter_hint(rules, record.at));
}

}  // namespace spool
