#pragma once
/// The bad records of produce. Each stops the load, is skipped, or waits here until all its text is
/// read, and then becomes a dead letter.
///
/// With --resume, a rerun must give each record the same number. A skipped record that is malformed
/// has none. One that the topic refuses has one, because the topic may take it at another time.

#include <functional>
#include <optional>
#include <string>

#include "engine/produce/counted_bad_records.h"
#include "engine/produce/load_target.h"
#include "runtime/restarts.h"

namespace spool {

/// For one thread. Borrows everything. Each call is about the framer's last record.
class BadRecordHandler {
 public:
  /// It also gets the records that the framer itself finds bad.
  BadRecordHandler(Framer& framer, LoadTarget& target, CountedBadRecords& tally, Restarts& restarts,
                   const ProduceOptions& options, RecordCounters& account);

  std::function<void()> on_bad;          ///< may be empty
  KeepReason doubt = KeepReason::kNone;  ///< about the text that is being taken
  void cast_doubt(KeepReason why) {
    if (why != KeepReason::kNone) doubt = harder(doubt, why);
  }

  /// With --resume, once the records are numbered.
  void begin_attempt();
  /// If the file's text `is_ignored`, so are its bad records.
  void begin_file(bool is_ignored);

  // These fail if the record stops the load.
  [[nodiscard]] Result<void> reject(const Error& why) {
    return framer_.bad(why.code, why.context, why.hints);
  }
  /// With --resume, for a record that the topic does not take.
  [[nodiscard]] Result<void> refuse(const ProducerRecord& record, const Error& why,
                                    bool chose_partition);
  /// Whether brokers have refused records in earlier attempts; and if this is one, why.
  [[nodiscard]] bool expects_refusals() const { return !restarts_.refusals.empty(); }
  [[nodiscard]] const Error* broker_refusal() const;
  /// Whether the job has refused such a record before.
  [[nodiscard]] bool is_of_refused_kind(const ProducerRecord& record) const;
  /// After each record. Returns whether a checkpoint must follow it.
  bool end_record() {
    at_refusal_ = false;
    return std::exchange(saves_refusal_, false);
  }

  /// Whether the record is to become a dead letter. It then needs its text, in any pieces.
  [[nodiscard]] bool has_letter() const { return letter_.has_value(); }
  void add_text(std::string_view text);
  struct Letter {
    Error why;
    std::string text = {};
    std::size_t bytes = 0;         ///< of input; beyond a limit, `text` does not grow with it
    bool chose_partition = false;  ///< the partitioner was asked for its record
    bool truncated = false;
  };
  [[nodiscard]] Letter take_letter() { return *std::exchange(letter_, std::nullopt); }
  /// Makes its text the value to store. Fails if the letter has been refused too.
  [[nodiscard]] Result<void> finish_letter(Letter& letter);
  /// That value depends only on the input, so that a rerun can compare it with the stored one.
  [[nodiscard]] std::string_view letter_value(std::string_view text) const;
  /// Before a letter is sent without a program. False if an earlier attempt has counted it.
  [[nodiscard]] bool count_letter();

  /// Sets the account to what the target has. Dead letters that it lacks stay counted only if the
  /// command `goes_on` to send them again.
  void count_stored(bool goes_on);
  /// Those letters.
  std::int64_t unsaved_letters() { return target_.numbers ? tally_.unsaved_letters(saved()) : 0; }
  /// After the delivery of this source was rolled back.
  void forget_delivery(std::int32_t source);

 private:
  [[nodiscard]] ResumeFile& file() const { return *target_.producer().resume_file(); }
  [[nodiscard]] const InputProgress& saved() const { return file().state().done.input; }
  [[nodiscard]] Result<void> pass_over(Error why);
  [[nodiscard]] bool is_new();

  Framer& framer_;
  LoadTarget& target_;
  CountedBadRecords& tally_;
  Restarts& restarts_;
  const ProduceOptions& options_;
  RecordCounters& account_;
  std::optional<Letter> letter_;
  bool is_ignored_ = false;
  bool at_refusal_ = false;     ///< the topic has refused the present record
  bool saves_refusal_ = false;  ///< a checkpoint must follow it
};

}  // namespace spool
