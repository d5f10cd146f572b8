#include "engine/produce/cursor_loader.h"

#include <algorithm>

namespace spool {

/// Returns whether the record is to be stored. A new one on which the cursor's query fails is bad.
Result<bool> CursorLoader::is_new(const ParsedRecord& parsed) {
  met_entry_ = true;
  std::optional<Error> bad;
  const auto is_unseen = command_.current().admit(parsed.value.value_or(""), bad);
  if (!is_unseen) return fail(is_unseen.error().at(framer_.place()));
  if (!*is_unseen && program_ != nullptr)
    program_->refetched().on_repeat(command_.current().last_input().text);
  if (bad && options_.framing.json_lines &&
      (parsed.value == "{" || parsed.value.value_or("").starts_with('[')))
    bad->hints.emplace_back("for an array or indented JSON, add --input json");
  if (*is_unseen && bad) TRY(bad_records_.reject(*bad));
  return *is_unseen && !bad;
}

void CursorLoader::on_selected() {
  command_.current().on_selected();
  if (program_ != nullptr)
    program_->refetched().announce(program_->program().input()[0].end,
                                   command_.current().last_input());
}

Result<void> CursorLoader::collect_results() {
  if (program_ == nullptr) return {};
  TRY(program_->drain());
  command_.current().take_results(program_->refetched());
  return {};
}

Result<bool> CursorLoader::is_new_text(std::string_view text) {
  // A tie may end one run's array and begin the next one's, so the brackets must not be compared.
  if (options_.framing.mode == FramingOptions::Mode::kJsonValues) {
    text.remove_prefix(std::min(text.find_first_not_of("[, \t\r\n"), text.size()));
    text = text.substr(0, text.find_last_not_of("], \t\r\n") + 1);
  }
  return command_.current().admit_unparsed(bad_records_.dead_letter_value(text));
}

Result<bool> CursorLoader::parse_records(std::string_view text, bool eof, ParseProgress& progress) {
  if (!page_ || page_->released() == INT64_MAX)
    return RecordLoader::parse_records(text, eof, progress);
  // An entry that is too large takes several steps, and its end may not have been read yet.
  while (entries_ < page_->released() || !framer_.at_record()) {
    const std::size_t before = progress.used;
    TRY_ASSIGN(const bool goes_on, parse_next(text.substr(before), eof, progress));
    bad_records_.end_record();
    const bool is_entry = std::exchange(met_entry_, false);
    if (is_entry) ++entries_;
    if (!goes_on || (!is_entry && progress.used == before)) return goes_on;
  }
  return true;
}

FramingOptions CursorLoader::page_framing() {
  FramingOptions framing = options_.framing;
  framing.csv = framer_.csv();
  return framing;
}

void CursorLoader::begin_output() {
  begin_input({}, {});
  decoder_ = TextDecoder(options_.decoding(framer_));
  target_.numbers->select(0);
  if (program_ != nullptr) program_->refetched().begin(command_.current().state().results);
  if (!options_.cursor->paged) return;
  page_.emplace(page_framing(), command_.current());
  entries_ = 0;
  met_entry_ = false;
}

Result<CursorRun> CursorLoader::measure(Process& command, const CursorRun& start,
                                        const std::function<bool(const CursorRun&)>& is_enough) {
  PageCutter page(page_framing(), start);
  TextDecoder decoder(options_.decoding(framer_));
  Buffer text;
  command.rewind();
  // At the end, and after an error, the cutter either cuts the page or releases all of it.
  while (!page.is_cut() && page.released() != INT64_MAX && !is_enough(page.run())) {
    const std::size_t old = text.size();
    TRY_ASSIGN(const std::size_t got, command.read(text));
    if (!decoder.convert(text, old, got == 0)) break;
    text.make_room(JsonRecordParser::kPadding);
    page.read_ahead(text.text(), got == 0);
    text.consume_front(page.read_bytes());
    page.on_parsed(page.read_bytes());
  }
  return page.run();
}

Result<void> CursorLoader::parse_output(Buffer& text, std::size_t old, bool eof) {
  TRY(decoder_.convert(text, old, eof));
  text.make_room(JsonRecordParser::kPadding);
  framer_.invalid = decoder_.invalid_in(text.text());
  if (page_) page_->read_ahead(text.text(), eof);
  std::size_t used = 0;
  for (ParseProgress progress{.position = {}, .has_more = true};
       std::exchange(progress, {}).has_more; used += progress.used) {
    TRY_ASSIGN(const bool goes_on, parse_text(text.text().substr(used), eof, progress));
    if (!goes_on) return fail(Errc::kCancelled, "cancelled");
  }
  if (page_ && page_->is_cut()) {
    command_.current().on_cut(page_->run());
    used = text.size();
  }
  if (page_) page_->on_parsed(used);
  text.consume_front(used);
  waiter_.downstream().poll();
  return {};
}

Result<void> CursorLoader::run() {
  bad_records_.on_bad = [this] {
    met_entry_ = true;
    command_.current().on_bad_record();
  };
  target_.numbers->add(0);
  const auto goes_on = [this] {
    on_working();
    // Bad records are known by their lines, which each run counts anew.
    counted_.forget_positions();
    if (!options_.follow) return true;
    target_.producer().follow_partitions();
    return !stops_for_partitions();
  };
  return command_.load({target_.producer(), waiter_.downstream(), options_.framing,
                        std::bind_front(&CursorLoader::begin_output, this),
                        std::bind_front(&CursorLoader::parse_output, this),
                        std::bind_front(&CursorLoader::collect_results, this), goes_on,
                        std::bind_front(&CursorLoader::measure, this)});
}

}  // namespace spool
