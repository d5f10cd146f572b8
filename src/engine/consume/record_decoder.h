#pragma once
/// Applies --key-schema, --value-schema and the RecordFilter to each record that consume or replay
/// reads, before the record reaches a sink. It also counts the records that go no further.
///
/// Each part is decoded only if the filters so far have passed. The order is headers and time, key,
/// and value, so a header or a key can pick one record type from a topic that has several.
/// Transaction markers are not decoded.

#include <string>
#include <utility>

#include "backend/partition_reader.h"
#include "engine/consume/record_filter.h"
#include "format/schema/serde.h"
#include "runtime/record_counters.h"

namespace spool {

/// A record is bad if it cannot be decoded or a filter fails on it. The BadRecordPolicy then says
/// whether to stop, to skip it or to dead-letter it. The class is not thread-safe.
class RecordDecoder {
 public:
  /// Borrows the filter and the record counters.
  RecordDecoder(schema::Serdes serdes, const RecordFilter& filter, BadRecordPolicy policy,
                RecordCounters& counters)
      : serdes_(std::move(serdes)), filter_(filter), policy_(policy), counters_(counters) {}

  /// Under --strict, select() calls this on each selected record and returns its error. consume
  /// uses it to stop at a field that `--csv '*'` would leave out.
  std::function<Result<void>(const RecordView&)> strict_check;

  /// The pointers are valid until the decoder's next call. Both are null for a record that is
  /// filtered out or skipped. Otherwise the record is counted as read, and the caller must count
  /// its outcome.
  struct Selection {
    const RecordView* record = nullptr;      ///< The record is selected, and this is it decoded.
    const BadRecord* dead_letter = nullptr;  ///< The record must be dead-lettered for this reason.
  };
  /// Decodes, filters and counts a record. Returns an error that names the record if it must stop
  /// the command. `counted` is the partition's offset after the last record that was filtered out
  /// or skipped, which keeps such a record from being counted twice if it is read again.
  /// `may_match` is false if the caller already knows that --grep rejects the record.
  [[nodiscard, gnu::always_inline]] Result<Selection> select(const FetchedRecord& stored,
                                                             Offset& counted,
                                                             bool may_match = true) {
    TRY_ASSIGN(const Verdict verdict, may_match ? decide(stored) : Verdict::kFiltered);
    if (verdict != Verdict::kWanted) return leave_out(stored, verdict, counted);
    if (counters_.strict() && strict_check) TRY(check_strictly(stored));
    filter_.check_time_order(stored.record.timestamp, stored.newest);
    counters_.count_read();
    return Selection{decoded_};
  }
  /// Returns whether the record is selected, and counts nothing. Verdict::kUnknown is an error.
  [[nodiscard]] Result<bool> selects(const FetchedRecord& stored);

  enum class Verdict : std::uint8_t {
    kWanted,
    kFiltered,
    kBad,      ///< A filter has failed on it, or it cannot be decoded and the policy skips it.
    kUnknown,  ///< It cannot be decoded and is not skipped, so it may be a match.
  };
  /// Decodes and filters a record, and counts nothing. Returns an error only if decoding fails for
  /// a reason other than invalid data, such as an unreachable schema registry.
  [[nodiscard]] Result<Verdict> decide(const FetchedRecord& stored) {
    if ((serdes_.key || serdes_.value) && !stored.batch.control()) return decode(stored);
    decoded_ = &stored.record;
    return verdict_of(filter_.test(*decoded_, stored.log.at));
  }
  [[nodiscard]] const RecordFilter& filter() const { return filter_; }
  /// Returns the decoded record, after decide() has returned Verdict::kWanted.
  [[nodiscard]] const RecordView& decoded() const { return *decoded_; }
  /// Returns copies of the schemas known so far, for the decoder of another thread. Returns nullopt
  /// if one of the codecs cannot be copied.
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
  [[nodiscard]] Error bad_record_error(const FetchedRecord& stored) const;

  schema::Serdes serdes_;
  const RecordFilter& filter_;
  const BadRecordPolicy policy_;
  RecordCounters& counters_;
  const RecordView* decoded_ =
      nullptr;         ///< This is `record_`, or the stored record if not decoded.
  RecordView record_;  ///< Its decoded parts point into `key_` and `value_`.
  std::string key_;
  std::string value_;
  BadRecord bad_ = {};  ///< This explains the last Verdict::kBad or Verdict::kUnknown.
};

/// Decodes `data`, which is the record's key or value, into `json`, and points `data` at the
/// result. Does nothing if `serde` or `data` is null. Leaves `data` unchanged after an error.
[[nodiscard]] Result<void> decode_in_place(schema::Serde* serde, std::string_view topic,
                                           const RecordView& record,
                                           std::optional<std::string_view>& data,
                                           std::string& json);

}  // namespace spool
