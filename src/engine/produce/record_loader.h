#pragma once
/// Turns the input text of `spool produce` into records. OnePassInput or FileLoader gives it the
/// text. It asks the Framer for each record, applies -c, the filters and --rate, and passes the
/// record to the LoadSink, or a bad one to the BadRecordHandler. Plain lines, which need no parsing
/// (ProduceOptions::plain_lines()), go to the sink in blocks. PipeLoader and CursorLoader extend
/// it.

#include <optional>
#include <string_view>

#include "engine/files/text_sink.h"
#include "engine/produce/input_filter.h"
#include "engine/produce/input_waiter.h"
#include "engine/produce/load_sink.h"

namespace spool {

/// Serves one attempt, on one thread. For each input, call begin_input() and then parse_text();
/// FileLoader does so through the overrides, which TextSink describes. A function that parses or
/// sends returns false if the load must stop: -c is reached, or the Downstream has failed.
class RecordLoader : public TextSink {
 public:
  /// Names the collaborators, all of which are borrowed.
  struct Parts {
    Framer& framer;
    LoadSink& sink;
    BadRecordHandler& bad_records;
    LoadTarget& target;
    InputWaiter& waiter;
    Restarts& restarts;
    LoadObserver& observer;
    const ProduceOptions& options;
    const EngineContext& engine;
  };
  explicit RecordLoader(const Parts& parts);

  /// Lowers the limit of -c by the records that earlier attempts have stored.
  void deduct_from_count(std::int64_t records) { count_max_ -= records; }
  /// Treats every file as Purpose::kCatchUp, for the attempt that follows a program's failure.
  void only_catch_up() { only_catches_up_ = true; }
  [[nodiscard]] bool count_reached() const { return sink_.accepted() >= count_max_; }

  /// Begins a file or another input. Messages call it `path`.
  virtual void begin_input(const std::string& path, const InputFile& file,
                           Purpose purpose = Purpose::kLoad);
  /// Parses and sends the records at the front of `text`, and fills in `progress`, even after an
  /// error. An incomplete last record may be left for the next call, unless `eof` says that the
  /// input ends here. JsonRecordParser::kPadding bytes after `text` must be readable.
  [[nodiscard]] Result<bool> parse_text(std::string_view text, bool eof, ParseProgress& progress);
  /// Sends the records of --value, or the one tombstone, in place of any input.
  [[nodiscard]] Result<void> send_given();
  /// Handles as a bad record a line that the caller has removed from the input.
  [[nodiscard]] Result<void> reject_line(std::string_view line, const Error& why);
  /// Stores much of a large file on two threads, with feed_run(), and returns the number of
  /// records. Returns nullopt unless plain lines come next, there is no program, and kFeedBytesMin
  /// are left.
  [[nodiscard]] std::optional<std::int64_t> send_in_bulk(Input& input, Buffer& buffer);
  /// Returns whether any further input would be dropped, so that reading can stop.
  [[nodiscard]] virtual bool drops_rest_of_input() const { return false; }

  void begin_file(const TrackedFile& file, Purpose purpose) override;
  LastEventTimes& log_times() override { return target_.shaper()->times().logs; }
  void inspect(const std::string& path, std::string_view start) override {
    observer_.inspect(path, start);
  }
  Result<bool> parse(std::string_view text, bool eof, ParseProgress& progress) override;
  void begin_run(const std::string& /*dialect*/) override {}
  bool end_run(const Result<void>& /*read*/, std::string& /*dialect*/) override { return true; }
  void begin_atomic_file(const TrackedFile& file, bool defers) override;
  Result<LoadStats> end_atomic_file() override;
  bool roll_back(const TrackedFile& file) override;
  Risk retention_risk(const LoadStats& stored) override { return target_.retention->risk(stored); }
  std::string rerun_hint(const TrackedFile& file, OptionChanges changes) override {
    return observer_.rerun_hint(file, changes);
  }
  Expressions expressions() override;
  bool has_all_evidence(bool waits) override;
  std::optional<Error> program_failure() override { return sink_.program_failure(); }
  bool pause(std::int64_t until_ms, int fd) override {
    return !restarts_.wanted() && waiter_.wait(until_ms, fd) &&
           !(options_.follow && stops_for_partitions());
  }
  void show_progress(std::int64_t done, std::int64_t total) override {
    observer_.progress().update(done, sink_.accepted(), {done, total});
  }
  void on_working() override { restarts_.on_working(); }
  void on_caught_up() override;

 protected:
  /// Does the work of parse_text().
  [[nodiscard]] virtual Result<bool> parse_records(std::string_view text, bool eof,
                                                   ParseProgress& progress);
  /// Parses and handles only the next record, or other piece of text, at the front of `text`.
  [[nodiscard]] Result<bool> parse_next(std::string_view text, bool eof, ParseProgress& progress);
  // CursorLoader overrides these three, because its input repeats records. If one of the first two
  // returns false, the record or the malformed text is dropped without being counted.
  [[nodiscard]] virtual Result<bool> is_new(const ParsedRecord& /*parsed*/) { return true; }
  [[nodiscard]] virtual Result<bool> is_new_text(std::string_view /*text*/) { return true; }
  /// Is called when a record has passed the filters.
  virtual void on_selected() {}

  /// Fails with Errc::kCancelled if this attempt only catches up, and the next record is a new one.
  [[nodiscard]] Result<void> stop_if_caught_up() const {
    return catches_up() && !target_.numbers->is_ahead() ? fail(Errc::kCancelled, "")
                                                        : Result<void>();
  }
  /// Returns true, and asks for another attempt, if the topic has gained partitions that a job with
  /// --resume can use only after a checkpoint. The caller must then send nothing more.
  [[nodiscard]] bool stops_for_partitions();

  Framer& framer_;
  BadRecordHandler& bad_records_;
  LoadTarget& target_;
  InputWaiter& waiter_;
  const ProduceOptions& options_;
  Purpose purpose_ = Purpose::kLoad;  ///< It says why the present file is read.
  TimestampMs now_;                   ///< The time at which the present text was read.

 private:
  [[nodiscard]] bool catches_up() const {
    return only_catches_up_ || purpose_ == Purpose::kCatchUp;
  }
  [[nodiscard]] bool at_plain_lines() const;
  [[nodiscard]] bool may_need_checkpoint(const ParseProgress& progress, std::size_t record_bytes);
  [[nodiscard]] bool send_plain_lines(std::string_view text, ParseProgress& progress);
  [[nodiscard]] Result<bool> handle_step(const Framer::Step& step, std::string_view text,
                                         const ParsedRecord& record, ParseProgress& progress);
  [[nodiscard]] Result<bool> accept_record(const ParsedRecord& parsed, std::string_view text = {});
  [[nodiscard]] Result<bool> passes_filter(const ParsedRecord& parsed, ProducerRecord record);
  [[nodiscard]] Result<bool> send(const ParsedRecord& parsed, ProducerRecord& record,
                                  std::string_view text);
  [[nodiscard]] Result<bool> reject(const Error& why);
  [[nodiscard]] Result<bool> send_dead_letter(BadRecordHandler::DeadLetter dead_letter);
  void warn_about(const ParsedRecord& parsed);

  LoadSink& sink_;
  Restarts& restarts_;
  LoadObserver& observer_;
  const EngineContext& engine_;
  std::optional<InputFilter> filter_;
  std::string file_name_;
  /// What the filters have met in the present file; it may be null.
  std::shared_ptr<FieldEvidence> evidence_;
  /// The limit of -c for this attempt.
  std::int64_t count_max_ = options_.count.value_or(INT64_MAX);
  std::int64_t filtered_ = 0;  ///< The number of records that the filters have dropped.
  /// This is the state before an atomic load whose records are deferred, for rolling it back.
  struct {
    std::int32_t source = 0;
    Offset number;
    std::int64_t accepted = 0;
  } before_atomic_load_;
  bool only_catches_up_ = false;
  bool warned_of_seconds_ = false;
};

}  // namespace spool
