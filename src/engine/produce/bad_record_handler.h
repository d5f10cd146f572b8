#pragma once
/// Applies --on-bad and --dead-letter to the input of `spool produce`. A record is bad if it is
/// malformed, or if the topic refuses it. A bad record stops the load, is skipped, or becomes a
/// dead letter. A dead letter waits here until all of its text is read; RecordLoader then passes it
/// to the LoadSink.
///
/// --resume numbers the records of each file, and a rerun must give each record the same number. A
/// malformed record that is skipped gets no number. A refused record gets a number, because the
/// topic may accept it in another run.

#include <functional>
#include <optional>
#include <string>

#include "engine/produce/counted_bad_records.h"
#include "engine/produce/load_target.h"
#include "runtime/restarts.h"

namespace spool {

/// Call begin_file() for each input, reject() or refuse() for a bad record, and end_record() after
/// every record. The handler serves one attempt, on one thread, and borrows its arguments.
///
/// The Framer splits the input into records. "The record" below is the one that it has parsed last.
class BadRecordHandler {
 public:
  /// Sets Framer::on_skip, to receive the records that the framer itself finds malformed.
  BadRecordHandler(Framer& framer, LoadTarget& target, CountedBadRecords& counted,
                   Restarts& restarts, const ProduceOptions& options, RecordCounters& counters);

  /// If set, this is called for each record that is skipped or becomes a dead letter.
  std::function<void()> on_bad;

  /// Resets the counters to what is stored, and forgets the refusals that the checkpoint has
  /// passed. Call it only with --resume, after LoadTarget::begin_numbering().
  void begin_attempt();
  /// Begins a file. With `is_ignored` (--skip-existing), its bad records are dropped uncounted.
  void begin_file(bool is_ignored);

  /// Skips a malformed record, or begins its dead letter. Fails if the record must stop the load.
  [[nodiscard]] Result<void> reject(const Error& why) {
    return framer_.bad(why.code, why.context, why.hints);
  }
  /// Works as reject() for a record that the topic refuses. It requires --resume.
  ///
  /// Pass true for `chose_partition` if the partitioner was already asked for this record.
  /// Otherwise refuse() asks it, because a rerun chooses the same partitions only if the
  /// partitioner is asked once for each record number.
  [[nodiscard]] Result<void> refuse(const ProducerRecord& record, const Error& why,
                                    bool chose_partition);
  /// Returns whether a broker refused any record in an earlier attempt.
  [[nodiscard]] bool expects_refusals() const { return !restarts_.refusals.empty(); }
  /// Returns the error with which a broker refused this record in an earlier attempt, or null.
  [[nodiscard]] const Error* broker_refusal() const;
  /// Returns whether the resume file shows that the topic has refused a similar record. A rerun
  /// asks this about a record that the interrupted run left out, to decide whether to do the same.
  /// - A refusal for size is rounded down to a power of two: 1500 bytes match 1024 or more.
  /// - Any other refusal of a record without a key matches all records without a key.
  /// - Any other refusal of a record with a key matches all records.
  [[nodiscard]] bool is_of_refused_kind(const ProducerRecord& record) const;
  /// Ends a record. Returns true if the caller must save a checkpoint before the next record, so
  /// that the refusal of this one is remembered.
  bool end_record() {
    at_refusal_ = false;
    return std::exchange(saves_refusal_, false);
  }

  /// Returns whether the record is to become a dead letter. If so, pass its input to add_text(), in
  /// any number of pieces, and then call take_dead_letter() and finish_dead_letter().
  [[nodiscard]] bool has_dead_letter() const { return dead_letter_.has_value(); }
  void add_text(std::string_view text);
  struct DeadLetter {
    Error why;
    std::string text = {};
    std::size_t bytes = 0;  ///< The size of the record's input; `text` stops growing at a limit.
    bool chose_partition = false;  ///< The partitioner was already asked for the record.
    bool truncated = false;
  };
  [[nodiscard]] DeadLetter take_dead_letter() { return *std::exchange(dead_letter_, std::nullopt); }
  /// Replaces the dead letter's text by dead_letter_value(). Fails with Errc::kConflict if brokers
  /// have refused the record or its dead letter in over 20 attempts.
  [[nodiscard]] Result<void> finish_dead_letter(DeadLetter& dead_letter);
  /// Returns `text` without the delimiter or separators around it, truncated to fit the dead-letter
  /// topic. The value does not depend on how the input was read, so a rerun can compare it with the
  /// stored value.
  [[nodiscard]] std::string_view dead_letter_value(std::string_view text) const;
  /// Counts the input of a dead letter as read; DirectLoadSink calls it before sending one. Returns
  /// false, and counts nothing, if an earlier attempt has counted the record.
  [[nodiscard]] bool count_dead_letter();

  /// Sets the record counters to what the target has stored. Pass true for `goes_on` if the command
  /// continues. Dead letters after the last checkpoint then stay counted, as they will be resent.
  void count_stored(bool goes_on);
  /// Returns how many counted dead letters no checkpoint covers yet; 0 without --resume.
  std::int64_t unsaved_dead_letters() {
    return target_.numbers ? counted_.unsaved_dead_letters(saved()) : 0;
  }
  /// Forgets the unsaved dead letters and the refusals of an atomic file that was rolled back.
  /// `source` is the file's index in the checkpoint.
  void forget_atomic_load(std::int32_t source);

 private:
  [[nodiscard]] ResumeFile& file() const { return *target_.producer().resume_file(); }
  [[nodiscard]] const InputProgress& saved() const { return file().state().done.input; }
  [[nodiscard]] Result<void> skip_or_dead_letter(Error why);
  [[nodiscard]] bool is_new();

  Framer& framer_;
  LoadTarget& target_;
  CountedBadRecords& counted_;
  Restarts& restarts_;
  const ProduceOptions& options_;
  RecordCounters& counters_;
  std::optional<DeadLetter> dead_letter_;  ///< The dead letter whose text is being collected.
  bool is_ignored_ = false;
  bool at_refusal_ = false;     ///< The topic has refused the present record.
  bool saves_refusal_ = false;  ///< A checkpoint must follow the present record.
};

}  // namespace spool
