#include "engine/produce/cursor_loader.h"

#include <algorithm>

namespace spool {

/// Whether the record is new, and has no fault that the cursor shows.
Result<bool> CursorLoader::is_new(const ParsedRecord& parsed) {
  std::optional<Error> bad;
  const auto is_unseen = command_.current().admit(parsed.value.value_or(""), bad);
  if (!is_unseen) return fail(is_unseen.error().at(framer_.place()));
  if (bad && options_.framing.json_lines &&
      (parsed.value == "{" || parsed.value.value_or("").starts_with('[')))
    bad->hints.emplace_back("for an array or indented JSON, add --input json");
  if (*is_unseen && bad) TRY(rejects_.reject(*bad));
  return *is_unseen && !bad;
}

Result<bool> CursorLoader::is_new_text(std::string_view text) {
  // The last element of one run's array is the first of the next run's.
  if (options_.framing.mode == FramingOptions::Mode::kJsonValues) {
    text.remove_prefix(std::min(text.find_first_not_of("[, \t\r\n"), text.size()));
    text = text.substr(0, text.find_last_not_of("], \t\r\n") + 1);
  }
  return command_.current().admit_unparsed(rejects_.letter_value(text));
}

Result<void> CursorLoader::take_output(Buffer& text, std::size_t old, bool eof) {
  decoder_.convert(text, old, eof);
  text.make_room(JsonRecordParser::kPadding);
  std::size_t used = 0;
  for (ParseProgress taken{.mark = {}, .partial = true}; std::exchange(taken, {}).partial;
       used += taken.used) {
    TRY_ASSIGN(const bool goes_on, take_text(text.text().substr(used), eof, taken));
    if (!goes_on) return fail(Errc::kCancelled, "cancelled");
  }
  text.consume_front(used);
  waiter_.downstream().poll();
  return {};
}

Result<void> CursorLoader::run() {
  rejects_.on_bad = [this] { command_.current().note_bad(); };
  target_.numbers->add(0);
  const auto begin_output = [this] {
    begin_input({}, {});
    decoder_.begin({});
    target_.numbers->select(0);
  };
  const auto goes_on = [this] {
    note_working();
    // Bad records are known by their lines, which each run counts anew.
    tally_.forget_places();
    if (!options_.follow) return true;
    target_.producer().follow_partitions();
    return !stops_for_partitions();
  };
  const auto loaded =
      command_.load({target_.producer(), waiter_.downstream(), options_.framing, begin_output,
                     std::bind_front(&CursorLoader::take_output, this), goes_on});
  decoder_.end();
  return loaded;
}

}  // namespace spool
