/// How ProduceLoop makes records of the runs of a CursorCommand.

#include "produce/bad_records.h"
#include "produce/produce_loop.h"

namespace spool {

/// Whether the record is new, and has no fault that the cursor shows.
Result<bool> ProduceLoop::passes_cursor(const ParsedRecord& parsed) {
  std::optional<Error> bad;
  const auto is_new = run_.cursor->current().admit(parsed.value.value_or(""), bad);
  if (!is_new) return fail(is_new.error().at(framer_.place()));
  if (bad && options_.framing.json_lines &&
      (parsed.value == "{" || parsed.value.value_or("").starts_with('[')))
    bad->hints.emplace_back("for an array or indented JSON, add --input json");
  if (*is_new && bad) TRY(reject(*bad));
  return *is_new && !bad;
}

/// As set_aside(), for text that the cursor has not seen, because it is no record.
Result<ProduceLoop::Flow> ProduceLoop::set_aside_unless_known() {
  std::string_view text = bad_text_;
  // The last element of one run's array is the first of the next run's.
  if (options_.framing.mode == FramingOptions::Mode::kJsonValues) {
    text.remove_prefix(std::min(text.find_first_not_of("[, \t\r\n"), text.size()));
    text = text.substr(0, text.find_last_not_of("], \t\r\n") + 1);
  }
  const BadText bad = bad_text(text, options_.framing, *dead_letters_);
  TRY_ASSIGN(const bool is_new, run_.cursor->current().admit_unparsed(bad.value));
  if (is_new) return set_aside();
  bad_.reset();
  bad_text_.clear();
  bad_bytes_ = 0;
  return Flow::kOn;
}

Result<void> ProduceLoop::take_output(Buffer& text, std::size_t old, bool eof) {
  decoder_.convert(text, old, eof);
  if (eof || !decoder_.looks_like_utf8()) warn_of_encoding();
  text.make_room(JsonRecordParser::kPadding);
  std::size_t used = 0;
  for (Taken taken{.mark = {}, .partial = true}; std::exchange(taken, {}).partial;
       used += taken.used) {
    TRY_ASSIGN(const Flow flow, take_records(text.text().substr(used), eof, taken));
    if (flow == Flow::kStop) return fail(Errc::kCancelled, "cancelled");
  }
  text.consume_front(used);
  downstream_.poll();
  return {};
}

Result<void> ProduceLoop::load_from_cursor() {
  if (!run_.cursor) run_.cursor.emplace(*options_.cursor, common_, backend_.scratch_dir());
  numbers_->add(0);
  const auto begin_run = [this] {
    begin_file({}, {}, false);
    begin_log({}, std::nullopt);
    numbers_->select(0);
  };
  const auto goes_on = [this] {
    note_working();
    // They are known by their lines, which each run counts anew.
    run_.skipped.clear();
    skipped_earlier_.clear();
    if (!options_.follow) return true;
    producer_.follow_partitions();
    return !stops_for_partitions();
  };
  const auto loaded = run_.cursor->load(
      {producer_, begin_run, std::bind_front(&ProduceLoop::take_output, this), goes_on});
  timed_out_ = run_.cursor->timed_out();
  return loaded;
}

}  // namespace spool
