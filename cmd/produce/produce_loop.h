#pragma once
/// One attempt of `spool produce`. Another follows where Restarts asks for it.

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/clock.h"
#include "cli/console.h"
#include "cli/progress.h"
#include "endpoint/resuming.h"
#include "files/file_loader.h"
#include "files/input.h"
#include "format/pattern.h"
#include "format/text_decoder.h"
#include "pipeline/program_stage.h"
#include "produce/delivery_reporter.h"
#include "produce/input_filter.h"
#include "produce/produce_options.h"
#include "produce/retention_tally.h"
#include "runtime/child.h"
#include "schema/record_encoder.h"

namespace spool {

/// Whether named files are decompressed. Other framings take bytes as they are.
[[nodiscard]] inline bool unpacks(const Args& args) {
  if (args.has("pipe") || args.has("record-start")) return true;
  return !args.has("whole") && !args.has("format") && !args.has("delimiter") && !args.has("null");
}

/// What outlasts the ProduceLoops of a command.
struct ProduceRun {
  Restarts restarts;
  FileLoader::Memory files = {};
  std::optional<std::int64_t> stored_before = {};  ///< by earlier commands with the resume file
  /// By source, the place of the last skipped record, which a restart may read again.
  std::map<std::int32_t, std::pair<std::int64_t, std::int64_t>> skipped = {};
  /// Refused records are noted one by one, because brokers do not refuse them in input order.
  std::set<std::pair<std::int32_t, Offset>> counted_refusals = {};
  std::map<std::pair<std::int32_t, Offset>, int> refused_letters = {};
  /// The sources and numbers of the dead letters that are counted, and in no checkpoint yet.
  std::deque<std::pair<std::int32_t, Offset>> unsaved_letters = {};
  /// Of the program. The last attempt reads up to its record, so that the checkpoint is exactly
  /// there, and the file may be corrected from there on.
  std::optional<Error> failure = {};
  std::optional<Errc> failed_file = {};  ///< how the program failed on one, while others went on
  bool program_failed = false;           ///< in the last attempt
  std::set<std::string> started_within = {};  ///< the files of which the user knows that
  std::set<std::string> topics = {};      ///< created, or compared with the options for a new one
  std::vector<std::string> columns = {};  ///< the first distinct names in CSV input
  std::string last_hint = {};             ///< for say_stored()
  std::optional<CursorCommand> cursor = {};
};

class ProduceLoop final : private TextTaker {
 public:
  /// `reporter` is null without --report. `program` is null without --exec and --pipe.
  ProduceLoop(Backend& backend, Producer& producer, ProgramStage* program, ProduceRun& run,
              const ProduceOptions& options, const Common& common, const Args& args, Framer framer,
              schema::Serdes serdes, const DeliveryReporter* reporter)
      : backend_(backend),
        producer_(producer),
        program_(program),
        downstream_(program != nullptr ? static_cast<Downstream&>(*program) : producer),
        run_(run),
        options_(options),
        common_(common),
        account_(*common.account),
        delivery_reporter_(reporter),
        args_(args),
        unpacks_(unpacks(args)),
        input_(options.files, unpacks_),
        input_bytes_(options.command.empty() ? input_.total_bytes() : 0),
        progress_(args, options.command.empty() && !options.follow && input_.reads_file()),
        framer_(std::move(framer)),
        encoder_(std::make_shared<RecordEncoder>(
            std::move(serdes), options.framing.mode == FramingOptions::Mode::kJson)),
        shaper_(std::make_shared<RecordShaper>(
            options.shape, options.framing.schemas.any() ? encoder_ : nullptr, common.reporter)),
        skipped_earlier_(run.skipped) {
    if (options.filter)
      filter_.emplace(*options.filter, options.framing.mode == FramingOptions::Mode::kCsv);
    shaper_->times().place = std::bind_front(&Framer::place, &framer_);
    framer_.on_skip = std::bind_front(&ProduceLoop::on_skip, this);
  }

  /// The exit status.
  int run();

 private:
  enum class Flow { kOn, kStop };

  void observe_tables(CsvOptions& csv);

  [[nodiscard]] bool count_reached() const {
    return options_.count && taken_earlier_ + taken_ >= *options_.count;
  }
  /// Whether the next records need no parsing or validation beyond finding the delimiter.
  [[nodiscard]] bool at_plain_lines() const {
    return options_.plain_lines() && (program_ != nullptr || !topic_->needs_key()) &&
           framer_.at_record() && run_.restarts.refusals.empty() && !skips_ && !catches_up();
  }
  [[nodiscard]] std::size_t line_bytes_max() const {
    if (program_ != nullptr) return input_options_.framing.record_bytes_max;
    return std::min(options_.framing.record_bytes_max, topic_->record_bytes_max());
  }
  /// Lines are taken for UTF-16 only in named files.
  [[nodiscard]] TextDecoder::Options decoding(bool named) const {
    using Utf16 = TextDecoder::Utf16;
    return {framer_.transcodes() ? Utf16::kByMarkOrZeros
            : unpacks_ && named  ? Utf16::kByMark
                                 : Utf16::kNever,
            options_.encoding};
  }
  void flush() {
    if (downstream_.flush()) flush_at_ms_ = 0;
  }
  void note_taken(std::int64_t records) {
    taken_ += records;
    if (program_ == nullptr) account_.take(records);
    if (program_ == nullptr) account_.write(records);
    if (options_.producer.linger_ms && flush_at_ms_ == 0)
      flush_at_ms_ = steady_ms() + *options_.producer.linger_ms;
  }
  /// Fails, or skips the record, as --on-bad says.
  [[nodiscard]] Result<Flow> reject(Errc code, const std::string& why, Hints hints = {}) {
    TRY(framer_.bad(code, why, std::move(hints)));
    return Flow::kOn;
  }
  [[nodiscard]] Result<Flow> reject(const Error& why) {
    return reject(why.code, why.context, why.hints);
  }

  [[nodiscard]] bool catches_up() const { return run_.failure || purpose_ == Purpose::kCatchUp; }
  [[nodiscard]] Result<void> stop_if_failed_here() const {
    return catches_up() && !numbers_->is_ahead() ? fail(Errc::kCancelled, "") : Result<void>();
  }
  [[nodiscard]] Result<void> open_topic(std::string_view name);
  [[nodiscard]] Result<void> on_skip(Error why);
  [[nodiscard]] Result<bool> admit(ProducerRecord& record, PartitionId partition,
                                   std::string_view text, std::string_view key_hint);
  [[nodiscard]] Result<bool> has_dead_letter(const RecordOrigin& origin, std::string_view text);
  [[nodiscard]] Result<Flow> refuse(const ProducerRecord& record, const Error& why,
                                    bool chose_partition);
  [[nodiscard]] bool is_counted();
  void forget_saved_letters();
  void count_stored(bool goes_on);
  void collect_bad_text(std::string_view text);
  [[nodiscard]] Result<Flow> set_aside();
  void cast_doubt(Doubt why) {
    if (doubt_ == Doubt::kNone) doubt_ = why;
  }
  [[nodiscard]] Result<void> drop_cut_line(std::size_t from);
  [[nodiscard]] bool any_failed();
  [[nodiscard]] Flow wait_for_input(std::int64_t until_ms, int watch_fd);
  void begin_file(const std::string& path, const std::string& name, bool skips);
  void begin_file(const TrackedFile& file, Purpose purpose) override;
  void begin_log(const std::string& log, std::optional<TimestampMs> modified);
  LogTimes& log_times() override { return shaper_->times().logs; }
  std::optional<Error> program_failure() override;
  void inspect(const std::string& path, std::string_view start) override;
  Result<bool> take(std::string_view text, bool eof, Taken& taken) override;
  bool pause(std::int64_t until_ms, int fd) override {
    return !run_.restarts.wanted() && wait_for_input(until_ms, fd) == Flow::kOn &&
           !(options_.follow && stops_for_partitions());
  }
  /// Whether this attempt ends here, at a checkpoint, so that the next one uses added partitions.
  [[nodiscard]] bool stops_for_partitions() {
    if (run_.failure || !producer_.must_reopen()) return false;
    run_.restarts.again();
    return true;
  }
  void show_progress(std::int64_t done, std::int64_t total) override {
    progress_.update(done, taken_, {done, total});
  }
  Risk retention_risk(const Yield& stored) override { return retention_->risk(stored); }
  void note_working() override { run_.restarts.note_working(); }

  // In produce_program.cc.
  [[nodiscard]] Result<void> start_program();
  [[nodiscard]] ProgramRules program_rules();
  [[nodiscard]] Result<bool> select_result(Offset offset, ProducerRecord& record, bool is_trial);
  void doubt_input(Offset offset, Doubt why);
  void tell_of_start(Offset offset);
  [[nodiscard]] InputSource next_source(std::int64_t line);
  [[nodiscard]] Flow feed_program(const ParsedRecord& parsed, ProducerRecord record);
  [[nodiscard]] Flow feed_program(const ProducerRecord& record,
                                  std::optional<PartitionId> partition, const Failure* rejected);
  [[nodiscard]] std::optional<LineSpan> feed_lines(std::string_view text, std::size_t line_max);
  [[nodiscard]] bool on_failed_file(const InputFile& file, const Error& why);
  void begin_run(const std::string& dialect) override { input_file_->dialect = dialect; }
  bool end_run(const Result<void>& read, std::string& dialect) override;
  void say_program_counts(std::int64_t rest, bool closing_failed);

  // In produce_deliveries.cc.
  void begin_delivery(const TrackedFile& file, bool defers) override;
  Result<Yield> end_delivery() override;
  bool roll_back(const TrackedFile& file) override;
  void forget_delivery(std::int32_t source);
  void start_over(std::int32_t dropped_source);
  std::string rerun_hint(const TrackedFile& file, OptionChanges changes) override;

  // In produce_cursor.cc.
  [[nodiscard]] Result<bool> passes_cursor(const ParsedRecord& parsed);
  [[nodiscard]] Result<Flow> set_aside_unless_known();
  [[nodiscard]] Result<void> take_output(Buffer& text, std::size_t old, bool eof);
  [[nodiscard]] Result<void> load_from_cursor();

  // In produce_piped.cc.
  [[nodiscard]] bool pipes_open_input() const;
  [[nodiscard]] std::string following_hint() const;
  [[nodiscard]] std::optional<LineSpan> feed_joined(std::string_view text, bool eof);
  [[nodiscard]] Result<Flow> take_piped(std::string_view text, bool eof, Taken& taken);

  [[nodiscard]] std::optional<LineSpan> send_plain_lines(std::string_view text);
  [[nodiscard]] Flow pace();
  void tee(std::string_view text);
  [[nodiscard]] Result<Flow> accept(const ParsedRecord& parsed, std::string_view text = {});
  [[nodiscard]] Flow take_plain_lines(std::string_view text, Taken& taken);
  [[nodiscard]] bool feed();
  [[nodiscard]] Result<Flow> take_step(const Framer::Step& step, std::string_view text,
                                       const ParsedRecord& record, Taken& taken);
  [[nodiscard]] Result<Flow> reject_long_line(std::string_view text, bool eof, Taken& taken);
  [[nodiscard]] Result<Flow> take_records(std::string_view text, bool eof, Taken& taken);
  [[nodiscard]] Result<Flow> take_buffer(std::size_t bytes, bool eof);
  [[nodiscard]] Result<Flow> wait_for_text();
  [[nodiscard]] Result<void> send_given();
  [[nodiscard]] Result<void> pump();
  [[nodiscard]] std::int64_t count_rest();
  void say_lost_output();
  bool check(const Result<void>& done);
  [[nodiscard]] Result<Flow> reject_tombstone();
  void warn_about(const ParsedRecord& parsed);
  void warn_of_encoding();
  void end_decoding();
  void finish(const Result<void>& pumped);
  void finish_transaction(const Result<void>& pumped);

  Backend& backend_;
  Producer& producer_;
  ProgramStage* const program_;
  Downstream& downstream_;  ///< the program if there is one, else the producer
  ProduceRun& run_;
  const ProduceOptions& options_;
  const FileOptions input_options_ = options_.of_input();
  const Common& common_;
  Account& account_;
  const DeliveryReporter* const delivery_reporter_;
  const Args& args_;
  InputCommand command_;
  const bool unpacks_;
  Input input_;
  const std::int64_t input_bytes_;
  Progress progress_;
  Framer framer_;
  std::unique_ptr<FileLoader> loader_;    ///< with --resume or -f, instead of input_
  std::optional<RecordNumbers> numbers_;  ///< with --resume
  const std::shared_ptr<RecordEncoder> encoder_;
  const std::shared_ptr<RecordShaper> shaper_;
  std::optional<InputFilter> filter_;
  bool rejects_tombstones_ = false;
  bool warned_of_seconds_ = false;
  decltype(ProduceRun::skipped) skipped_earlier_;
  TextDecoder decoder_;
  bool told_of_encoding_ = false;  ///< of the present input
  bool told_of_partitions_ = false;
  Buffer buffer_;
  TopicProducer* topic_ = nullptr;  ///< of the last record
  TopicProducer* dead_letters_ = nullptr;
  std::optional<Error> bad_;      ///< why the last record is to go there
  bool chose_partition_ = false;  ///< for that record
  bool at_refusal_ = false;       ///< the topic has refused the present record
  bool saves_refusal_ = false;    ///< a checkpoint must follow it
  bool skips_ = false;            ///< the present file's text existed before --skip-existing
  /// Its text so far, which may come in several pieces. Beyond a limit only `bad_bytes_` grows.
  std::string bad_text_;
  std::size_t bad_bytes_ = 0;
  Doubt doubt_ = Doubt::kNone;               ///< about the text since the last take()
  std::optional<RetentionTally> retention_;  ///< with --resume
  struct {
    std::int32_t source = 0;
    Offset number;
    std::int64_t taken = 0;
  } before_delivery_;  ///< if it is deferred
  std::string program_text_;
  std::vector<HeaderView> program_headers_;
  std::shared_ptr<InputFile> input_file_ = std::make_shared<InputFile>();  ///< of the next record
  bool run_has_text_ = false;
  Purpose purpose_ = Purpose::kLoad;
  bool holds_back_log_ = false;  ///< the next attempt does, because the program has failed on it
  std::optional<Regex> record_start_;  ///< with --pipe
  LineSpan joined_;  ///< the lines that are known to belong to the record that waits for its end
  std::size_t long_line_bytes_ = 0;  ///< that the command of --pipe has had of an unfinished line
  std::int64_t filtered_ = 0;
  std::string source_name_;
  SystemClock clock_;
  TimestampMs now_;
  int feed_pause_ = 0;      ///< reads before feed() tries again
  std::int64_t taken_ = 0;  ///< valid records, including one that the producer failed to send
  std::int64_t taken_earlier_ = 0;  ///< by this command, up to the checkpoint that it resumes from
  std::int64_t flush_at_ms_ = 0;    ///< when --linger ends; 0 if no record lingers
  std::int64_t last_input_ms_ = 0;
  std::int64_t rate_start_ms_ = 0;
  std::size_t tee_lost_ = 0;  ///< bytes of the failed write to stdout
  bool timed_out_ = false;
  bool interrupted_ = false;  ///< exit by the pending signal, even after an error
  int output_problem_ = 0;
  int status_ = status::kOk;
  std::string last_error_;
};

}  // namespace spool
