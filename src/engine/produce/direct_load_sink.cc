#include "engine/produce/direct_load_sink.h"

#include <algorithm>

#include "base/clock.h"
#include "engine/programs/result_partition.h"

namespace spool {
namespace {

constexpr TopicProducer::Remedies kProduceRemedies{
    "-K DELIM or -k KEY gives keys",
    "--partitions N sets the count for a new topic; --partitioner repartitions the records"};

}  // namespace

Result<void> DirectLoadSink::start(FileLoader* /*files*/) {
  target_.attach(framer_.csv(), true);
  if (ResumeFile* const file = target_.producer().resume_file())
    rejects_tombstones_ =
        file->keeps_old_rules(options_.shape.timestamp_from &&
                              !options_.program.bad_records.stops(RecordFault::kTransform));
  target_.shaper()->times().keeps_old_shapes = rejects_tombstones_;
  target_.begin_numbering({});
  return {};
}

Result<void> DirectLoadSink::shape(const ParsedRecord& parsed, ProducerRecord& record) {
  TRY_ASSIGN(const auto shaped,
             target_.shaper()->apply(record, {target_.topic().name(), file_name_}));
  // Storing it would give the following records other numbers than an interrupted run gave them.
  if (rejects_tombstones_ && shaped.lacks_time)
    return fail(
        Errc::kInvalid,
        "--timestamp-from: a tombstone is a bad record in a job that an earlier release began",
        {"to store later tombstones, run the job once without --on-bad skip or --dead-letter"});
  if (shaped.new_key && parsed.partition && record.key != parsed.key &&
      !std::exchange(told_of_partitions_, true))
    advise_of_named_partitions(target_.topic(), advice_);
  return {};
}

Result<bool> DirectLoadSink::admit(const ParsedRecord& parsed, ProducerRecord& record,
                                   std::string_view text) {
  if (!target_.shaper()->is_identity())
    if (const auto shaped = shape(parsed, record); !shaped) {
      TRY(is_bad_record(shaped.error()) ? rejects_.reject(shaped.error()) : shaped);
      return false;
    }
  TopicProducer& topic = target_.topic();
  const bool numbered = numbers_ && numbers_->counts_refused();
  const auto partition = numbered
                             ? topic.choose(record, parsed.partition, kProduceRemedies.partition)
                             : topic.assign(record, parsed.partition, kProduceRemedies);
  if (!partition) {
    TRY(numbered ? rejects_.refuse(record, partition.error(), false)
                 : rejects_.reject(partition.error()));
    return false;
  }
  partition_ = *partition;
  return numbers_ ? admit_numbered(record, text) : true;
}

/// The topic's configs may have changed since an earlier attempt or run, so what happened to the
/// record then comes first.
Result<bool> DirectLoadSink::admit_numbered(ProducerRecord& record, std::string_view text) {
  const auto [source, number] = numbers_->upcoming();
  record.origin = {source, number};
  if (const Error* const refusal = rejects_.broker_refusal()) return refuse(record, *refusal);
  TRY_ASSIGN(const EarlierFate fate, target_.topic().earlier_fate(partition_, record));
  if (fate == EarlierFate::kStored) return true;
  const Result<void> allowed = target_.topic().check(record, kProduceRemedies.key);
  TRY_ASSIGN(const bool is_letter, has_dead_letter(record, text));
  if (!allowed) return refuse(record, allowed.error());
  const bool left_out = fate == EarlierFate::kLeftOut &&
                        !target_.producer().resume_file()->options.resend_doubtful &&
                        rejects_.is_of_refused_kind(record);
  if (!is_letter && !left_out) return true;
  return refuse(record, {Errc::kInvalid, 0, "the interrupted load went on without this record"});
}

Result<bool> DirectLoadSink::refuse(const ProducerRecord& record, const Error& why) {
  TRY(target_.topic().leave_out(partition_, record.origin));
  TRY(rejects_.refuse(record, why, true));
  return false;
}

/// Whether an interrupted run has stored the record that was read from `text` as a dead letter.
Result<bool> DirectLoadSink::has_dead_letter(const ProducerRecord& record, std::string_view text) {
  TopicProducer* const topic = target_.dead_letters();
  if (topic == nullptr) return false;
  const PartitionId partition = topic->info().partitions.front();
  if (topic->stored_ahead(record.origin.source, partition) < record.origin.offset) return false;
  const ProducerRecord letter{
      record.timestamp, std::nullopt, rejects_.letter_value(text), {}, record.origin};
  TRY_ASSIGN(const EarlierFate fate, topic->earlier_fate(partition, letter));
  return fate == EarlierFate::kStored;
}

bool DirectLoadSink::send(const ParsedRecord& /*parsed*/, ProducerRecord& record, TimestampMs now) {
  if (target_.retention)
    rejects_.cast_doubt(
        target_.retention->add({1, record.bytes(), record.timestamp, partition_}, now));
  record.origin.offset = Offset(taken());
  count(1);
  return numbers_ ? numbers_->send(target_.topic(), partition_, record)
                  : target_.topic().send(partition_, record);
}

Result<bool> DirectLoadSink::send_letter(const BadRecordHandler::Letter& letter) {
  TopicProducer& topic = *target_.dead_letters();
  // A rerun looks for the letter, so the partitioner has no say.
  const PartitionId partition = topic.info().partitions.front();
  bool is_new = false;
  bool sent = false;
  const auto send_one = [&](PartitionId /*chosen*/, ProducerRecord& record) {
    const bool stored = numbers_ && topic.stored_ahead(numbers_->upcoming().first, partition) >=
                                        numbers_->upcoming().second;
    is_new = !stored && rejects_.count_letter();
    // Each record number stands for one choice of the partitioner.
    if (numbers_ && !letter.chose_partition) (void)target_.topic().partition_for(std::nullopt);
    sent = numbers_ ? numbers_->send(topic, partition, record) : topic.send(partition, record);
    return Result<void>();
  };
  const DeadLetters::Facts facts{{.file = file_name_, .line = framer_.position().first},
                                 {.text = letter.why.message(), .truncated = letter.truncated}};
  TRY(letters_.add(topic, {SystemClock().now(), std::nullopt, letter.text, {}}, facts, letter.why,
                   send_one));
  is_new ? letters_.committed() : letters_.discard();
  return sent;
}

std::optional<std::size_t> DirectLoadSink::line_bytes_max() const {
  if (target_.topic().needs_key()) return std::nullopt;
  return std::min(options_.framing.record_bytes_max, target_.topic().record_bytes_max());
}

std::optional<LineSpan> DirectLoadSink::send_lines(std::string_view text, TimestampMs now) {
  const auto send_by = [&](auto& sender, auto... origin) {
    return sender.send_delimited(options_.shape.timestamp, text, options_.framing.delimiter.front(),
                                 line_bytes_max().value_or(0), origin...);
  };
  const auto sent =
      numbers_ ? send_by(*numbers_) : send_by(target_.topic(), RecordOrigin{-1, Offset(taken())});
  if (!sent) return std::nullopt;
  count(sent->records);
  if (const TimestampMs given = options_.shape.timestamp.value_or(kNoTimestamp);
      target_.retention && sent->records > 0)
    rejects_.cast_doubt(target_.retention->add(
        {sent->records, sent->bytes, given == kNoTimestamp ? now : given, {}}, now));
  return LineSpan{sent->bytes, sent->records};
}

bool DirectLoadSink::roll_back(std::int64_t records, const std::string& /*log*/) {
  count(-records);
  return true;
}

}  // namespace spool
