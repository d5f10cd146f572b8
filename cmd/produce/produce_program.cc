/// ProduceLoop with --exec or --pipe: what the program reads, and how its results become records.

#include <algorithm>
#include <fnmatch.h>

#include <fmt/format.h>

#include "base/shell_words.h"
#include "files/file_names.h"
#include "files/load_notes.h"
#include "produce/produce_hints.h"
#include "produce/produce_loop.h"
#include "runtime/job_advice.h"

namespace spool {
namespace {

FramingOptions framing_of_results(const ProduceOptions& options) {
  using Mode = FramingOptions::Mode;
  const FramingOptions& given = options.framing;
  FramingOptions out;
  if (options.piped) {
    out = given;
    out.skip_lines = 0;
    out.padded = false;
    if (options.dead_letter) out.on_bad = FramingOptions::OnBad::kStop;  // its input goes there
    return out;
  }
  if (given.mode == Mode::kJson || given.mode == Mode::kWhole) out.mode = given.mode;
  if (given.mode != Mode::kWhole) out.delimiter = options.program_delimiter;
  out.key_delimiter = given.key_delimiter;
  out.null_marker = given.null_marker;
  out.schemas = given.schemas;
  out.tombstones = given.tombstones;
  if (given.on_bad == FramingOptions::OnBad::kKeyless) out.on_bad = given.on_bad;
  out.record_bytes_max = given.record_bytes_max;
  if (options.program.jq) out.bad_hint = given.bad_hint;
  return out;
}

/// The record that `framer` has just returned, in the form that the results have too. It may
/// borrow from `scratch`.
std::string_view text_for_program(const FramingOptions& framing, const Framer& framer,
                                  const ParsedRecord& parsed, std::string& scratch) {
  if (framing.key_delimiter) return framer.text();
  if (framing.mode == FramingOptions::Mode::kJson) {
    // A string has no raw line end, so these stand between tokens.
    scratch = framer.text();
    std::erase_if(scratch, [](char c) { return c == '\n' || c == '\r'; });
    return scratch;
  }
  if (parsed.value) return *parsed.value;
  return framing.null_marker ? std::string_view(*framing.null_marker) : std::string_view();
}

/// Also for its rotations and compressed copies.
bool is_table_name(const std::string& path) {
  std::vector<std::string> names = rotation_bases(absolute_name(path));
  names.push_back(path);
  return std::ranges::any_of(names, [](const std::string& name) {
    return ::fnmatch("*.[ct]sv", name.c_str(), FNM_CASEFOLD) == 0;
  });
}

InputFile& file_at(ProgramStage& program, Offset offset) {
  return *program.input()[0].span_of(offset).source.file;
}

/// Its TrackedFile::source. Requires a resume file.
std::int32_t file_number_at(ProgramStage& program, Offset offset) {
  const std::int32_t source = program.input()[0].origin_of(offset).source;
  return program.resume_file()->source(source).at.partition.value();
}

}  // namespace

void ProduceLoop::doubt_input(Offset offset, Doubt why) {
  if (!options_.resume || why == Doubt::kNone) return;
  const std::string note = LoadNotes::doubt_note(file_number_at(*program_, offset), why);
  // The records of a file may raise several doubts in turn, and each new note is a checkpoint.
  const std::vector<std::string>& notes = program_->resume_file()->input().notes;
  const auto recent =
      notes.end() - std::min<std::ptrdiff_t>(std::ssize(notes), static_cast<int>(Doubt::kLast));
  if (std::find(recent, notes.end(), note) == notes.end()) program_->add_note(note);
}

void ProduceLoop::tell_of_start(Offset offset) {
  const InputPlace place = program_->input().place({}, offset);
  if (place.line <= options_.framing.skip_lines + 1 ||
      !run_.started_within.insert(*place.file).second)
    return;
  const bool settle_helps = loader_ && !options_.settle_given && !options_.program.batched;
  std::string text = fmt::format(
      "--pipe: the command is started in the middle of {}, at line {}, so it sees no header or "
      "earlier line",
      place.file->empty() ? "the input"
                          : fmt::format("'{}'", place.path.empty() ? *place.file : place.path),
      place.line);
  Hints hints;
  if (settle_helps)
    hints.emplace_back("for files that are written once, --settle DUR waits for all of each");
  if (options_.program.batched)
    hints.emplace_back("without --batch, one command gets all of the new text");
  if (!place.file->empty() && is_table_name(*place.file))
    return console().warning(std::move(text), std::move(hints));
  JobAdvice{console(), program_->resume_file()}.give("mid-file", std::move(text), std::move(hints));
}

/// As ProgramRules::select.
Result<bool> ProduceLoop::select_result(Offset offset, ProducerRecord& record, bool is_trial) {
  const InputFile& file = file_at(*program_, offset);
  if (!options_.times_input()) shaper_->times().select(file.log, file.modified, is_trial);
  const auto time = options_.times_results && !options_.shape.timestamp_from
                        ? shaper_->times().of_line(record.value.value_or(""), record.timestamp)
                        : record.timestamp;
  record.timestamp = time.value_or(record.timestamp);
  if (options_.piped && filter_) {
    shaper_->apply_given(record, file.name);
    TRY_ASSIGN(const auto verdict, filter_->test(record, *options_.topic));
    if (verdict == InputFilter::Verdict::kFilteredInDoubt)
      doubt_input(offset, Doubt::kMistypedFilter);
    if (verdict != InputFilter::Verdict::kWanted) return false;
  }
  TRY(time);
  return true;
}

ProgramRules ProduceLoop::program_rules() {
  using Gap = ProgramRules::Gap;
  ProgramRules rules{.options = options_.program,
                     .follows = options_.follow || options_.live_pipe,
                     .is_live = options_.follow || options_.files.empty(),
                     .cuts_runs = options_.live_pipe,
                     .delimiter = options_.program_delimiter};
  rules.options.to = options_.topic;
  rules.options.bare_command = command_without_program("produce", args_.words(), args_);
  rules.rerun_repeats = !options_.resume && !options_.producer.transactional;
  rules.has_on_bad = options_.framing.on_bad != FramingOptions::OnBad::kStop;
  rules.rerun_keeps_offsets =
      options_.names_one_file() && !options_.producer.transactional && !rules.has_on_bad;
  rules.json = options_.framing.mode == FramingOptions::Mode::kJson;
  rules.reads_table = options_.framing.mode == FramingOptions::Mode::kCsv;
  rules.framing_advice = options_.framing.record_start
                             ? "with -0, a NUL byte ends each record and each result"
                             : "--pipe gives the command the file as it is";
  // --pipe would give the command other text than it gets now.
  if (options_.framing.mode != FramingOptions::Mode::kDelimiter || options_.framing.record_start)
    rules.filter_advice =
        "To drop records, use --grep or --where; --pipe takes any filter, but gives it the file as "
        "it is, and applies --input and other framing to its output";
  rules.framing = framing_of_results(options_);
  observe_tables(rules.framing.csv);
  rules.framing.csv.type_of = std::bind_front(&RecordEncoder::cell_type, encoder_, *options_.topic);
  // The output of a batch is parsed twice.
  if (options_.piped) rules.framing.reporter = run_.restarts.reporter();
  if (options_.piped && loader_) rules.framing.csv.check = loader_->header_check();
  rules.chooses_singly = options_.chooses_singly();
  rules.on_gap = [this](Gap gap, Offset from, Offset to) {
    for (Offset offset = from; offset < to; offset = offset + 1)
      doubt_input(offset, gap == Gap::kUnread            ? Doubt::kUnreadByProgram
                          : gap == Gap::kVanishedFailure ? Doubt::kVanishedFailure
                          : gap == Gap::kMistypedFilter  ? Doubt::kMistypedFilter
                          : gap == Gap::kGuessedForm     ? Doubt::kGuessedForm
                                                         : Doubt::kDroppedField);
  };
  const bool filters = options_.piped && options_.filter;
  const bool counts_results = options_.after && (options_.filter || options_.follow ||
                                                 topic_->config().retention_bytes() >= 0);
  rules.shaper = shaper_;
  if (ResumeFile* const file = producer_.resume_file())
    rules.keeps_unchanged_keys = file->keeps_old_rules(rules.json && options_.shape.key_from);
  if (options_.shape.source_key || options_.shape.source_header)
    rules.file_name = [this](Offset offset) -> std::string_view {
      return file_at(*program_, offset).name;
    };
  if (filters || options_.shape.timestamp_format || options_.shape.timestamp_from)
    rules.select = std::bind_front(&ProduceLoop::select_result, this);
  if (options_.resume && (!shaper_->is_identity() || filters || counts_results ||
                          rules.framing.mode != FramingOptions::Mode::kDelimiter))
    rules.on_shaped = [this](const ProducerRecord& record) {
      doubt_input(record.origin.offset,
                  retention_->add({1, record.bytes(), record.timestamp, {}}, clock_.now()));
    };
  rules.on_skip = [this](Offset offset, Error why) {
    if (!account_.strict()) doubt_input(offset, Doubt::kSkippedRecord);
    account_.take();
    return account_.skip(Account::Cause::kBadInput, std::move(why));
  };
  if (!options_.piped) return rules;

  rules.on_start = std::bind_front(&ProduceLoop::tell_of_start, this);
  rules.on_no_results = [this]() -> Result<void> {
    if (purpose_ != Purpose::kArchive) return {};
    return fail(Errc::kInvalid,
                "--pipe: the command gave no result for a file that spool cannot unpack",
                {"make the command unpack it, or leave it out with --exclude " +
                 shell_word(base_name(input_file_->locate()))});
  };
  if (rules.framing.mode != FramingOptions::Mode::kCsv) return rules;
  rules.dialect = [this](Offset offset) {
    return ProgramRules::Dialect{
        file_at(*program_, offset).dialect,
        program_->input().place({}, offset).line > options_.framing.skip_lines + 1};
  };
  rules.keep_dialect = [this](Offset offset, const std::string& dialect) {
    if (!dialect.empty() && std::exchange(file_at(*program_, offset).dialect, dialect) != dialect &&
        options_.resume)
      program_->add_note(LoadNotes::dialect_note(file_number_at(*program_, offset), dialect));
  };
  return rules;
}

/// With a resume file the reader's position has to go back, which takes another attempt.
bool ProduceLoop::on_failed_file(const InputFile& file, const Error& why) {
  if (run_.failed_file != Errc::kCancelled) run_.failed_file = why.code;
  holds_back_log_ = options_.resume.has_value();
  if (holds_back_log_ &&
      !loader_->note_failure(file_number_at(*program_, program_->input()[0].committed), why))
    return false;
  progress_.clear();
  Diagnostic told{Level::kWarning, why.summary(), why.hints};
  told.hints.push_back(
      options_.resume
          ? fmt::format("other logs go on; the rest of '{}' waits for {}the next run", file.name,
                        options_.follow ? "a change to the failed file, or " : "")
          : fmt::format("other files go on, so give another run only the rest of '{}'", file.name));
  return account_.skip_file(std::move(told), {}) && !holds_back_log_;
}

Result<void> ProduceLoop::start_program() {
  if (options_.pipes_records) {
    TRY_ASSIGN(record_start_, Regex::compile(*options_.framing.record_start, "--record-start"));
  }
  // With --dead-letter, a failure that stops the program is not that of one record or file.
  if ((options_.follow || options_.framing.on_bad == FramingOptions::OnBad::kSkip) &&
      !options_.files.empty() && !options_.names_one_file() && !options_.dead_letter &&
      !options_.producer.transactional && !account_.strict() && !run_.failure)
    program_->on_failed_file = std::bind_front(&ProduceLoop::on_failed_file, this);
  program_->input().has_any_topic = true;
  const ProgramStage::Partition all{{*options_.topic, PartitionId(0)},
                                    std::nullopt,
                                    {topic_, ResultRoute::Copies::kKeepPartition}};
  ProgramStage::Job job{program_rules(), {all}, dead_letters_};
  if (options_.program.bad_records.skips(RecordFault::kRefused))
    job.skip_note = [file = program_->resume_file()](std::int32_t source) {
      return LoadNotes::doubt_note(file->source(source).at.partition.value(),
                                   Doubt::kSkippedRecord);
    };
  return run_.restarts.counting(producer_, account_,
                                [&] { return program_->start(std::move(job)); });
}

InputSource ProduceLoop::next_source(std::int64_t line) {
  const auto [source, number] = numbers_ ? numbers_->upcoming() : std::pair(-1, Offset(taken_));
  return {{source, number}, input_file_, line};
}

ProduceLoop::Flow ProduceLoop::feed_program(const ProducerRecord& record,
                                            std::optional<PartitionId> partition,
                                            const Failure* rejected) {
  const InputQueue::Partition& all = program_->input()[0];
  program_headers_.assign(record.headers.begin(), record.headers.end());
  const RecordView stored{all.end, record.timestamp, record.key, record.value, &program_headers_};
  const bool added = program_->add({0, all.at, stored, record.value.value_or(""),
                                    options_.program_delimiter, record.key, partition},
                                   next_source(framer_.position().first), rejected);
  if (numbers_) numbers_->advance(1);
  return added ? Flow::kOn : Flow::kStop;
}

ProduceLoop::Flow ProduceLoop::feed_program(const ParsedRecord& parsed, ProducerRecord record) {
  if (options_.program.jq) shaper_->apply_given(record, source_name_);
  if (!options_.program.jq)
    record.value = text_for_program(options_.framing, framer_, parsed, program_text_);
  if (options_.shape.source_key) record.key = source_name_;  // so that -j keeps a file's order
  const ProducerOptions& routing = options_.producer;
  if (parsed.partition && !routing.partition && !routing.partitioner &&
      std::cmp_greater_equal(parsed.partition->value(), topic_->partition_count()) &&
      !std::exchange(told_of_partitions_, true))
    console().advice(fmt::format("topic '{}' has fewer partitions than the input, so results "
                                 "cannot stay in partition {}",
                                 topic_->name(), parsed.partition->value()),
                     {"to preserve the partitions, create the topic with --partitions N"});
  const Flow flow = feed_program(record, parsed.partition, nullptr);
  note_taken(1);
  return count_reached() ? Flow::kStop : flow;
}

std::optional<LineSpan> ProduceLoop::feed_lines(std::string_view text, std::size_t line_max) {
  const auto lines = program_->add_lines(text, line_max, options_.shape.timestamp.value_or(now_),
                                         next_source(framer_.position().first + 1));
  if (lines && numbers_) numbers_->advance(lines->count);
  return lines;
}

bool ProduceLoop::end_run(const Result<void>& read, std::string& dialect) {
  if (!std::exchange(run_has_text_, false)) return true;
  if (!read && !options_.program.batched) program_->abandon(read.error());
  program_->end_run(options_.framing.mode == FramingOptions::Mode::kCsv);
  dialect = input_file_->dialect;
  last_input_ms_ = steady_ms();
  return pending_signal() == 0 && !any_failed();
}

/// Without --resume: says what was read, and is not stored. `rest` was not given to the program.
void ProduceLoop::say_program_counts(std::int64_t rest, bool closing_failed) {
  std::int64_t results = 0;
  for (const auto& [name, topic] : producer_.topics())
    results += topic->sent();
  say_counts(producer_, results, closing_failed);
  const std::int64_t n = program_->unprocessed() + rest;
  if (n > 0 && pending_signal() != 0 && pipes_open_input())
    console().warning(fmt::format("--pipe: the signal discards {} record{} of standard input; {}",
                                  n, n == 1 ? "" : "s", following_hint()));
  else if (n > 0)
    console().error(n == 1
                        ? "the last record that was read is not processed"
                        : fmt::format("the last {} records that were read are not processed", n));
}

}  // namespace spool
