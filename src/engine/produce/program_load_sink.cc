#include "engine/produce/program_load_sink.h"

#include <fmt/format.h>

#include "base/shell_words.h"
#include "engine/sources/files/file_names.h"

namespace spool {
namespace {

/// Returns the framer's last record as the program gets it, which is the form that its results have
/// too. The text may borrow from `scratch`.
std::string_view text_for_program(const FramingOptions& framing, const Framer& framer,
                                  const ParsedRecord& parsed, std::string& scratch) {
  if (framing.key_delimiter) return framer.text();
  if (framing.mode == FramingOptions::Mode::kJson) {
    // A JSON string has no raw line end, so these are between tokens and can be removed.
    scratch = framer.text();
    std::erase_if(scratch, [](char c) { return c == '\n' || c == '\r'; });
    return scratch;
  }
  if (parsed.value) return *parsed.value;
  return framing.null_marker ? std::string_view(*framing.null_marker) : std::string_view();
}

}  // namespace

Result<void> ProgramLoadSink::start(FileLoader* files) {
  files_ = files;
  target_.attach(framer_.csv(), false);
  const bool asked_to_go_on =
      options_.follow || options_.framing.on_bad == FramingOptions::OnBad::kSkip;
  const bool has_several_files = !options_.files.empty() && !options_.names_one_file();
  // With --dead-letter, a failure that stops the program is not that of one record or file.
  const bool failure_stops_all =
      options_.dead_letter || options_.producer.transactional || engine_.counters->strict();
  if (asked_to_go_on && has_several_files && !failure_stops_all && !restart_state_.failure)
    program_.on_failed_file = std::bind_front(&ProgramLoadSink::on_failed_file, this);
  program_.input().has_any_topic = true;
  const ProgramDriver::Partition all{{*options_.topic, PartitionId(0)},
                                     std::nullopt,
                                     {&target_.topic(), ResultRoute::Copies::kKeepPartition}};
  ProgramDriver::Job job{hooks_.make_runner_options(), {all}, target_.dead_letters()};
  if (options_.cursor) job.rules.refetched = refetched_;
  if (options_.piped) {
    // The output of a batch is parsed twice, and this reporter drops repeated messages.
    job.rules.framing.reporter = restarts_.reporter();
    job.rules.on_no_results = [this]() -> Result<void> {
      if (!is_archive_) return {};
      return fail(Errc::kInvalid,
                  "--pipe: the command gave no result for a file that spool cannot unpack",
                  {"make the command unpack it, or leave it out with --exclude " +
                   shell_word(base_name(file_->locate()))});
    };
  }
  TRY(restarts_.count_stored_by(target_.producer(), *engine_.counters,
                                [&] { return program_.start(std::move(job)); }));
  target_.begin_numbering(std::bind_front(&ProgramDriver::processed, &program_));
  if (restart_state_.failure) program_.leave_unfinished();
  return {};
}

void ProgramLoadSink::begin_file(const InputFile& file, TextSink::Purpose purpose) {
  file_ = std::make_shared<InputFile>(file);
  is_archive_ = purpose == TextSink::Purpose::kArchive;
}

Result<bool> ProgramLoadSink::admit(const ParsedRecord& /*parsed*/, ProducerRecord& record,
                                    std::string_view /*text*/) {
  const Error* const refusal = bad_records_.broker_refusal();
  if (refusal == nullptr) return true;
  TRY(bad_records_.refuse(record, *refusal, true));
  return false;
}

InputSource ProgramLoadSink::next_source(std::int64_t line) {
  const auto [source, number] =
      target_.numbers ? target_.numbers->upcoming() : std::pair(-1, Offset(accepted()));
  return {{source, number}, file_, line};
}

bool ProgramLoadSink::add(const ProducerRecord& record, std::optional<PartitionId> partition,
                          const Failure* rejected) {
  const InputQueue::Partition& all = program_.input()[0];
  headers_.assign(record.headers.begin(), record.headers.end());
  const RecordView stored{all.end, record.timestamp, record.key, record.value, &headers_};
  const bool added = program_.add({0, all.at, stored, record.value.value_or(""),
                                   options_.program_delimiter, record.key, partition},
                                  next_source(framer_.position().first), rejected);
  if (target_.numbers) target_.numbers->advance(1);
  return added;
}

bool ProgramLoadSink::send(const ParsedRecord& parsed, ProducerRecord& record,
                           TimestampMs /*now*/) {
  if (options_.program.jq) target_.shaper()->apply_given(record, file_->name);
  if (warns_of_split_ && framer_.position().second > 0) {
    warns_of_split_ = false;
    engine_.reporter.warning(
        "--input json has already split the array, so .[] in --jq splits each of its elements",
        {"to store each element as a record, leave out .[]"});
  }
  if (!options_.program.jq)
    record.value = text_for_program(options_.framing, framer_, parsed, text_);
  if (options_.shape.source_key) record.key = file_->name;  // -j keeps a key's order.
  if (parsed.partition && target_.topic().obeys_named_partitions() &&
      std::cmp_greater_equal(parsed.partition->value(), target_.topic().partition_count()) &&
      !std::exchange(warned_of_partitions_, true))
    engine_.reporter.advice(
        fmt::format("topic '{}' has fewer partitions than the input, so results "
                    "cannot stay in partition {}",
                    target_.topic().name(), parsed.partition->value()),
        {"to preserve the partitions, create the topic with --partitions N"});
  const bool added = add(record, parsed.partition, nullptr);
  count(1);
  return added;
}

Result<bool> ProgramLoadSink::send_dead_letter(const BadRecordHandler::DeadLetter& dead_letter) {
  Failure failure{.text = dead_letter.why.message(), .truncated = dead_letter.truncated};
  // The ProgramDriver adds the place itself.
  if (const std::string place = framer_.place() + ": "; failure.text.starts_with(place))
    failure.text.erase(0, place.size());
  return add({SystemClock().now(), std::nullopt, dead_letter.text, {}}, std::nullopt, &failure);
}

LineSpan ProgramLoadSink::count_lines(LineSpan lines) {
  if (target_.numbers) target_.numbers->advance(lines.count);
  count(lines.count);
  return lines;
}

std::optional<LineSpan> ProgramLoadSink::send_lines(std::string_view text, TimestampMs now) {
  return send_lines(text, line_bytes_max_, now);
}

std::optional<LineSpan> ProgramLoadSink::send_lines(std::string_view text, std::size_t line_max,
                                                    TimestampMs now) {
  const auto lines = program_.add_lines(text, line_max, options_.shape.timestamp.value_or(now),
                                        next_source(framer_.position().first + 1));
  if (!lines) return std::nullopt;
  return count_lines(*lines);
}

std::optional<LineSpan> ProgramLoadSink::send_joined(std::string_view text, std::int64_t lines,
                                                     TimestampMs now) {
  // A batch counts it as one record, which has the position of its last line.
  InputSource source = next_source(framer_.position().first + 1);
  source.origin.offset = source.origin.offset + (lines - 1);
  text_ = text.substr(0, text.size() - (text.ends_with('\n') ? 1 : 0));
  headers_.clear();
  const InputQueue::Partition& all = program_.input()[0];
  const RecordView stored{all.end, options_.shape.timestamp.value_or(now), std::nullopt, text_,
                          &headers_};
  if (!program_.add({0, all.at, stored, text, {}, std::nullopt, std::nullopt}, source))
    return std::nullopt;
  return count_lines({text.size(), lines});
}

std::optional<LineSpan> ProgramLoadSink::send_unended(std::string_view text, bool goes_on) {
  if (!program_.add_unended(text, goes_on, next_source(framer_.position().first + 1)))
    return std::nullopt;
  return count_lines({text.size(), goes_on ? 0 : 1});
}

bool ProgramLoadSink::roll_back(std::int64_t records, const std::string& log) {
  if (!program_.roll_back(target_.numbers->deferred, log)) return false;
  count(-records);
  bad_records_.count_stored(true);
  return true;
}

std::optional<Error> ProgramLoadSink::program_failure() {
  if (!program_.program_failed() || pending_signal() != 0) return std::nullopt;
  return program_.failure();
}

/// Reports that the program has failed on `file`. Returns whether this attempt can go on with the
/// other files. With --resume it cannot, because the reader's position has to go back.
bool ProgramLoadSink::on_failed_file(const InputFile& file, const Error& why) {
  if (restart_state_.failed_file != Errc::kCancelled) restart_state_.failed_file = why.code;
  holds_back_log_ = options_.resume.has_value();
  if (holds_back_log_ &&
      !files_->on_program_failure(hooks_.file_number_at(program_.input()[0].committed), why))
    return false;
  Diagnostic diagnostic{Level::kWarning, why.summary(), why.hints};
  diagnostic.hints.push_back(
      options_.resume
          ? fmt::format("other logs go on; the rest of '{}' waits for {}the next run", file.name,
                        options_.follow ? "a change to the failed file, or " : "")
          : fmt::format("other files go on, so give another run only the rest of '{}'", file.name));
  return engine_.counters->skip_file(std::move(diagnostic), {}) && !holds_back_log_;
}

bool ProgramLoadSink::must_catch_up(const Error& error) {
  if (options_.atomic_files || options_.cursor || restart_state_.failure || pending_signal() != 0)
    return false;
  if (program_.stopped_within_file() ||
      (options_.resume && program_.program_failed() && program_.unprocessed() > 0))
    restart_state_.failure = error;
  return restart_state_.failure.has_value();
}

}  // namespace spool
