#pragma once
/// Applies --key-schema, --value-schema and the filters to the records that a command reads, and
/// accounts for those that go no further.

#include <string>
#include <utility>

#include "backend/partition_reader.h"
#include "engine/consume/record_filter.h"
#include "format/schema/serde.h"
#include "runtime/record_counters.h"

namespace spool {

/// Not thread-safe.
class RecordDecoder {
 public:
  RecordDecoder(schema::Serdes serdes, const RecordFilter& filter, BadRecordPolicy policy,
                RecordCounters& account)
      : serdes_(std::move(serdes)), filter_(filter), policy_(policy), account_(account) {}

  /// If set, it sees each selected record under --strict, and its error stops the command.
  std::function<Result<void>(const RecordView&)> strict_check;

  /// Valid until the next call. If either is set, the caller must settle the record.
  struct Selection {
    const RecordView* record = nullptr;  ///< in the form to print
    const BadRecord* dead_letter = nullptr;
  };
  /// A record that is filtered out or skipped is counted once: `counted` is the partition's offset
  /// after the last such record. An error names the record.
  /// `may_match` is false if the caller knows that --grep rejects it.
  [[nodiscard, gnu::always_inline]] Result<Selection> select(const FetchedRecord& stored,
                                                             Offset& counted,
                                                             bool may_match = true) {
    TRY_ASSIGN(const Verdict verdict, may_match ? judge(stored) : Verdict::kFiltered);
    if (verdict != Verdict::kWanted) return leave_out(stored, verdict, counted);
    if (account_.strict() && strict_check) TRY(check_strictly(stored));
    filter_.note_time(stored.record.timestamp, stored.newest);
    account_.take();
    return Selection{shown_};
  }
  /// Whether the record counts as a match. Counts nothing.
  [[nodiscard]] Result<bool> selects(const FetchedRecord& stored);

  enum class Verdict : std::uint8_t {
    kWanted,
    kFiltered,
    kBad,      ///< and no match
    kUnknown,  ///< it cannot be decoded and is not skipped, so it may be a match
  };
  /// What select() would find. Counts nothing.
  [[nodiscard]] Result<Verdict> judge(const FetchedRecord& stored) {
    if ((serdes_.key || serdes_.value) && !stored.batch.control()) return decode(stored);
    shown_ = &stored.record;
    return verdict_of(filter_.test(*shown_, stored.log.at));
  }
  [[nodiscard]] const RecordFilter& filter() const { return filter_; }
  /// After Verdict::kWanted: the form to print.
  [[nodiscard]] const RecordView& shown() const { return *shown_; }
  /// As Serde::snapshot(), for the decoder of another thread.
  [[nodiscard]] std::optional<schema::Serdes> snapshot() const;

 private:
  [[nodiscard]] Verdict verdict_of(RecordFilter::Outcome outcome) {
    if (outcome) return *outcome ? Verdict::kWanted : Verdict::kFiltered;
    bad_ = std::move(outcome.error());
    return Verdict::kBad;
  }
  [[nodiscard]] Result<void> check_strictly(const FetchedRecord& stored) const;
  [[nodiscard]] Result<Verdict> decode(const FetchedRecord& stored);
  [[nodiscard]] Result<Selection> leave_out(const FetchedRecord& stored, Verdict verdict,
                                            Offset& counted);
  [[nodiscard]] Error explained(const FetchedRecord& stored) const;

  schema::Serdes serdes_;
  const RecordFilter& filter_;
  const BadRecordPolicy policy_;
  RecordCounters& account_;
  const RecordView* shown_ = nullptr;
  RecordView record_;
  std::string key_;
  std::string value_;
  BadRecord bad_ = {};  ///< after Verdict::kBad and kUnknown
};

/// Points `data` at its JSON form in `json`, unless `serde` or `data` is null or decoding fails.
[[nodiscard]] Result<void> decode_in_place(schema::Serde* serde, std::string_view topic,
                                           const RecordView& record,
                                           std::optional<std::string_view>& data,
                                           std::string& json);

}  // namespace spool
