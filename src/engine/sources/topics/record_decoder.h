#pragma once
/// Applies --key-schema, --value-schema and the RecordFilter to each record that consume or replay
/// reads, before the record reaches a sink. It also counts the filtered and skipped records.
///
/// Headers and timestamp are tested first, then the key, and then the value. The key and the value
/// are each decoded only if the earlier tests have passed. So in a topic with several record types,
/// --header or --key can pick the one type that the schema fits. Markers are not decoded.

#include <string>
#include <utility>

#include "backend/partition_reader.h"
#include "engine/sources/topics/compacted_topics.h"
#include "engine/sources/topics/record_filter.h"
#include "format/schema/serde.h"
#include "runtime/record_counters.h"

namespace spool {

struct ConsumeOptions;

/// Call select() for each record that is to be delivered: it counts the record, and applies the
/// BadRecordPolicy. To test a record without counting it, as a search or a worker thread does, call
/// selects() for a yes or no, or decide() to tell bad records from filtered ones.
///
/// A record is bad if it cannot be decoded, or if a filter raises an error on it. The policy says
/// whether to stop, to skip the record or to dead-letter it. The class is not thread-safe.
class RecordDecoder {
 public:
  /// Borrows the filter and the record counters.
  RecordDecoder(schema::Serdes serdes, const RecordFilter& filter, BadRecordPolicy policy,
                RecordCounters& counters)
      : serdes_(std::move(serdes)), filter_(filter), policy_(policy), counters_(counters) {}

  /// If set, select() calls this on each selected record, and returns its error. consume uses it to
  /// stop at a field for which `--csv '*'` has no column.
  std::function<Result<void>(const RecordView&)> check;
  /// If set, a blank value on which --jq or `--csv '*'` fails is filtered out, unless this is true
  /// for its topic. Otherwise such a record is bad, so a worker thread leaves it to its caller.
  IsCompacted is_compacted;
  /// The sink parses each value as JSON, so a blank one is filtered out by the same rule.
  bool needs_json = false;

  /// The result of select(), valid until the decoder's next call. Both pointers are null if the
  /// record is filtered out or skipped. Otherwise one is set, and the record is counted as read.
  /// The caller must then count what becomes of it, such as being written or dead-lettered.
  struct Selection {
    const RecordView* record = nullptr;      ///< The selected record, in decoded form.
    const BadRecord* dead_letter = nullptr;  ///< The record must be dead-lettered for this reason.
  };
  /// Decodes, filters and counts a record. If the record must stop the command, returns an error
  /// that names it. `may_match` is false if the caller already knows that --grep rejects it.
  ///
  /// `counted` is the partition's offset below which filtered and skipped records are already
  /// counted. select() advances it, so that a record that is read again is not counted twice.
  [[nodiscard, gnu::always_inline]] Result<Selection> select(const FetchedRecord& stored,
                                                             Offset& counted,
                                                             bool may_match = true) {
    TRY_ASSIGN(const Verdict verdict, may_match ? decide(stored) : Verdict::kFiltered);
    if (verdict != Verdict::kWanted) return leave_out(stored, verdict, counted);
    TRY(JsonQuery::check_appends());
    if (check) TRY(apply_check(stored));
    counters_.count_read();
    return Selection{decoded_};
  }
  /// Returns whether the record is selected, and counts nothing. Fails if the record cannot be
  /// decoded and the policy does not skip such records.
  [[nodiscard]] Result<bool> selects(const FetchedRecord& stored);

  enum class Verdict : std::uint8_t {
    kWanted,
    kFiltered,
    kBad,      ///< A filter raised an error, or the record is undecodable and is to be skipped.
    kUnknown,  ///< The record is undecodable and is not to be skipped. It might have matched.
  };
  /// Decodes and filters a record, and counts nothing. Returns an error only if later records would
  /// fail too, as with an unreachable schema registry, an expression that mixes units of time, or a
  /// second schema id for an Avro file.
  [[nodiscard]] Result<Verdict> decide(const FetchedRecord& stored) {
    if ((serdes_.key || serdes_.value) && !stored.batch.control()) return decode(stored);
    decoded_ = &stored.record;
    return verdict_of(filter_.test(*decoded_, stored.log.at), stored.log.at);
  }
  [[nodiscard]] const RecordFilter& filter() const { return filter_; }
  /// Returns the decoded record, after decide() has returned Verdict::kWanted.
  [[nodiscard]] const RecordView& decoded() const { return *decoded_; }
  /// Returns copies of the schemas known so far, for the decoder of another thread. Returns nullopt
  /// if one of the codecs cannot be copied.
  [[nodiscard]] std::optional<schema::Serdes> snapshot() const;

 private:
  [[nodiscard]] Result<Verdict> verdict_of(RecordFilter::Outcome outcome,
                                           const TopicPartition& at) {
    if (outcome)
      return *outcome && !(needs_json && has_droppable_blank(at)) ? Verdict::kWanted
                                                                  : Verdict::kFiltered;
    if (outcome.error().why.code == Errc::kUsage) return fail(outcome.error().why);
    bad_ = std::move(outcome.error());
    return is_ignorable_blank(at) ? Verdict::kFiltered : Verdict::kBad;
  }
  [[nodiscard]] bool has_droppable_blank(const TopicPartition& at) const {
    return is_compacted && decoded_->value && is_blank_value(*decoded_->value) &&
           !is_compacted(at.topic);
  }
  [[nodiscard]] bool is_ignorable_blank(const TopicPartition& at) const;
  [[nodiscard]] Result<void> apply_check(const FetchedRecord& stored) const;
  [[nodiscard]] Result<Verdict> decode(const FetchedRecord& stored);
  [[nodiscard]] Result<Selection> leave_out(const FetchedRecord& stored, Verdict verdict,
                                            Offset& counted);
  [[nodiscard]] Error bad_record_error(const FetchedRecord& stored) const;

  schema::Serdes serdes_;
  const RecordFilter& filter_;
  const BadRecordPolicy policy_;
  RecordCounters& counters_;
  /// This is `record_`, or the stored record if not decoded.
  const RecordView* decoded_ = nullptr;
  RecordView record_;  ///< Its decoded parts point into `key_` and `value_`.
  std::string key_;
  std::string value_;
  BadRecord bad_ = {};  ///< This explains the last Verdict::kBad or Verdict::kUnknown.
};

/// Returns whether the query fails on a blank value. One with $value may provide for that itself.
[[nodiscard]] bool needs_json_value(const JsonQuery& query);
/// Returns RecordDecoder::needs_json for a job. The paths of --to-file are left to their store.
[[nodiscard]] bool sink_needs_json(const ConsumeOptions& options);

/// Decodes the key or the value of a `record` of `topic` with the schema codec `serde`. `data` is
/// that key or value. The decoded text goes into `json`, and `data` then points at it. Does nothing
/// if `serde` or `data` is null. Leaves `data` unchanged after an error.
[[nodiscard]] Result<void> decode_in_place(schema::Serde* serde, std::string_view topic,
                                           const RecordView& record,
                                           std::optional<std::string_view>& data,
                                           std::string& json);

}  // namespace spool
