#pragma once
/// Makes records of the text of produce, wherever that comes from. It asks the Framer for each
/// record, applies -c, the filters and --rate, and gives it to the LoadSink. Plain lines go in
/// blocks.

#include <optional>
#include <string_view>

#include "engine/files/text_sink.h"
#include "engine/produce/input_filter.h"
#include "engine/produce/input_waiter.h"
#include "engine/produce/load_sink.h"

namespace spool {

/// For one thread. A function that takes text returns false if the load is to stop.
class RecordLoader : public TextSink {
 public:
  /// Borrows all of it.
  struct Parts {
    Framer& framer;
    LoadSink& intake;
    BadRecordHandler& rejects;
    LoadTarget& target;
    InputWaiter& waiter;
    Restarts& restarts;
    LoadObserver& observer;
    const ProduceOptions& options;
    const EngineContext& common;
  };
  explicit RecordLoader(const Parts& parts);

  /// Earlier attempts have stored so many of the records of -c.
  void count_stored(std::int64_t records) { count_max_ -= records; }
  /// As if each file had Purpose::kCatchUp.
  void only_catch_up() { only_catches_up_ = true; }
  [[nodiscard]] bool count_reached() const { return intake_.taken() >= count_max_; }

  /// Before the text of each file. `path` is for messages.
  virtual void begin_input(const std::string& path, const InputFile& file,
                           Purpose purpose = Purpose::kLoad);
  /// Takes the records that `text` holds. JsonRecordParser::kPadding bytes after it must be
  /// readable.
  [[nodiscard]] Result<bool> take_text(std::string_view text, bool eof, ParseProgress& taken);
  /// Takes the records that stand on the command line.
  [[nodiscard]] Result<void> take_given();
  /// For a line that the framer must not see.
  [[nodiscard]] Result<void> reject_line(std::string_view line, const Error& why);
  /// As feed_run(). nullopt unless the input is at plain lines that go straight to the producer.
  [[nodiscard]] std::optional<std::int64_t> take_in_bulk(Input& input, Buffer& buffer);
  /// Whether the rest of the input would be dropped.
  [[nodiscard]] virtual bool has_had_enough() const { return false; }

  void begin_file(const TrackedFile& file, Purpose purpose) override;
  LastEventTimes& log_times() override { return target_.shaper()->times().logs; }
  void inspect(const std::string& path, std::string_view start) override {
    observer_.inspect(path, start);
  }
  Result<bool> take(std::string_view text, bool eof, ParseProgress& taken) override;
  void begin_run(const std::string& /*dialect*/) override {}
  bool end_run(const Result<void>& /*read*/, std::string& /*dialect*/) override { return true; }
  void begin_delivery(const TrackedFile& file, bool defers) override;
  Result<LoadStats> end_delivery() override;
  bool roll_back(const TrackedFile& file) override;
  Risk retention_risk(const LoadStats& stored) override { return target_.retention->risk(stored); }
  std::string rerun_hint(const TrackedFile& file, OptionChanges changes) override {
    return observer_.rerun_hint(file, changes);
  }
  Expressions expressions() override;
  bool has_all_evidence(bool waits) override;
  std::optional<Error> program_failure() override { return intake_.program_failure(); }
  bool pause(std::int64_t until_ms, int fd) override {
    return !restarts_.wanted() && waiter_.wait(until_ms, fd) &&
           !(options_.follow && stops_for_partitions());
  }
  void show_progress(std::int64_t done, std::int64_t total) override {
    observer_.progress().update(done, intake_.taken(), {done, total});
  }
  void note_working() override { restarts_.note_working(); }
  void note_caught_up() override;

 protected:
  /// The work of take_text().
  [[nodiscard]] virtual Result<bool> take_records(std::string_view text, bool eof,
                                                  ParseProgress& taken);
  /// Takes what the framer finds at the front of `text`.
  [[nodiscard]] Result<bool> take_next(std::string_view text, bool eof, ParseProgress& taken);
  // For an input that repeats records. False drops one, or text that is no record.
  [[nodiscard]] virtual Result<bool> is_new(const ParsedRecord& /*parsed*/) { return true; }
  [[nodiscard]] virtual Result<bool> is_new_text(std::string_view /*text*/) { return true; }
  /// The record has passed the filters.
  virtual void note_selected() {}

  /// Fails as Purpose::kCatchUp says.
  [[nodiscard]] Result<void> stop_if_caught_up() const {
    return catches_up() && !target_.numbers->is_ahead() ? fail(Errc::kCancelled, "")
                                                        : Result<void>();
  }
  /// Whether this attempt ends here, at a checkpoint, so that the next one uses added partitions.
  [[nodiscard]] bool stops_for_partitions();

  Framer& framer_;
  BadRecordHandler& rejects_;
  LoadTarget& target_;
  InputWaiter& waiter_;
  const ProduceOptions& options_;
  Purpose purpose_ = Purpose::kLoad;  ///< of the present file
  TimestampMs now_;                   ///< when the present text was read

 private:
  [[nodiscard]] bool catches_up() const {
    return only_catches_up_ || purpose_ == Purpose::kCatchUp;
  }
  [[nodiscard]] bool at_plain_lines() const;
  [[nodiscard]] bool take_plain_lines(std::string_view text, ParseProgress& taken);
  [[nodiscard]] Result<bool> take_step(const Framer::Step& step, std::string_view text,
                                       const ParsedRecord& record, ParseProgress& taken);
  [[nodiscard]] Result<bool> take_record(const ParsedRecord& parsed, std::string_view text = {});
  [[nodiscard]] Result<bool> passes_filter(const ParsedRecord& parsed, ProducerRecord record);
  [[nodiscard]] Result<bool> send(const ParsedRecord& parsed, ProducerRecord& record,
                                  std::string_view text);
  [[nodiscard]] Result<bool> reject(const Error& why);
  [[nodiscard]] Result<bool> send_letter(BadRecordHandler::Letter letter);
  void warn_about(const ParsedRecord& parsed);

  LoadSink& intake_;
  Restarts& restarts_;
  LoadObserver& observer_;
  const EngineContext& common_;
  std::optional<InputFilter> filter_;
  std::string file_name_;
  std::shared_ptr<FieldEvidence> evidence_;  ///< of the present file, if that has one
  std::int64_t count_max_ = options_.count.value_or(INT64_MAX);
  std::int64_t filtered_ = 0;
  struct {
    std::int32_t source = 0;
    Offset number;
    std::int64_t taken = 0;
  } before_delivery_;  ///< if it is deferred
  bool only_catches_up_ = false;
  bool warned_of_seconds_ = false;
};

}  // namespace spool
