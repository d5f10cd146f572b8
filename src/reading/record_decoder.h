#pragma once
/// Applies --key-schema, --value-schema and the filters to the records that a command reads, and
/// accounts for those that go no further.

#include <string>
#include <utility>

#include "backend/partition_reader.h"
#include "reading/printer.h"
#include "runtime/account.h"
#include "schema/serde.h"

namespace spool {

/// Not thread-safe.
class RecordDecoder {
 public:
  RecordDecoder(schema::Serdes serdes, const Printer& printer, bool skip_undecodable,
                Account& account)
      : serdes_(std::move(serdes)), printer_(printer), skip_(skip_undecodable), account_(account) {}

  /// The record in the form to print, valid until the next call; the caller must
  /// settle it. Null if it is filtered out or skipped, which is counted once: `counted` is the
  /// partition's offset after the last such record. An error names the record.
  /// `may_match` is false if the caller knows that --grep rejects it.
  [[nodiscard]] Result<const RecordView*> select(const FetchedRecord& stored, Offset& counted,
                                                 bool may_match = true) {
    TRY_ASSIGN(const Printer::Verdict verdict,
               may_match ? judge(stored) : Printer::Verdict::kFiltered);
    if (verdict != Printer::Verdict::kWanted) {
      TRY(drop(stored, verdict, counted));
      return nullptr;
    }
    if (account_.strict()) TRY(require_all_fields(stored));
    printer_.note_time(stored.record.timestamp, stored.newest);
    account_.take();
    return shown_;
  }
  /// After select() has failed: why, if its record could not be decoded. The record is then taken.
  [[nodiscard]] std::optional<Error> take_undecodable() {
    if (!std::exchange(stopped_at_undecodable_, false)) return std::nullopt;
    account_.take();
    return undecodable_;
  }
  /// Whether select() would return the record. Counts nothing.
  [[nodiscard]] Result<bool> selects(const FetchedRecord& stored) {
    TRY_ASSIGN(const Printer::Verdict verdict, judge(stored));
    return verdict == Printer::Verdict::kWanted;
  }
  /// What select() would do with the record. Counts nothing.
  [[nodiscard]] Result<Printer::Verdict> judge(const FetchedRecord& stored) {
    if ((serdes_.key || serdes_.value) && !stored.batch.control()) return decode(stored);
    shown_ = &stored.record;
    return printer_.judge(*shown_, stored.log.at);
  }
  /// After Verdict::kWanted: the form to print.
  [[nodiscard]] const RecordView& shown() const { return *shown_; }
  /// As Serde::snapshot(), for the decoder of another thread.
  [[nodiscard]] std::optional<schema::Serdes> snapshot() const;

 private:
  [[nodiscard]] Result<void> require_all_fields(const FetchedRecord& stored) const;
  [[nodiscard]] Result<Printer::Verdict> decode(const FetchedRecord& stored);
  [[nodiscard]] Result<void> drop(const FetchedRecord& stored, Printer::Verdict verdict,
                                  Offset& counted);

  schema::Serdes serdes_;
  const Printer& printer_;
  const bool skip_;
  bool stopped_at_undecodable_ = false;
  Account& account_;
  const RecordView* shown_ = nullptr;
  RecordView record_;
  std::string key_;
  std::string value_;
  Error undecodable_;
};

/// Points `data` at its JSON form in `json`, unless `serde` or `data` is null or decoding fails.
[[nodiscard]] Result<void> decode_in_place(schema::Serde* serde, std::string_view topic,
                                           const RecordView& record,
                                           std::optional<std::string_view>& data,
                                           std::string& json);

}  // namespace spool
