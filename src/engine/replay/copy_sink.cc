#include "engine/replay/copy_sink.h"

#include <algorithm>

#include <fmt/format.h>

namespace spool {
namespace {

/// A checkpoint is saved at least once in this many offsets. That is half of what sequence numbers
/// can identify, because the file may be one checkpoint behind.
constexpr std::int64_t kOffsetsPerSave = kSequenceReach / 2;
constexpr SavedFact kLeftOutFact{SavedFact::Kind::kRefused};

}  // namespace

Result<bool> CopySink::skip_if_stored(ReplaySource& source) {
  const RecordView& record = source.record();
  partition_ = source.target_partition();
  const auto is_stored = [&] {
    return source.target->stored_ahead(source.number, partition_) >= record.offset;
  };
  if (file_ == nullptr || !is_stored()) return false;
  if (was_left_out(source)) {
    TRY(refuse(source,
               Error{Errc::kInvalid, 0,
                     "the interrupted replay left this record out, and has stored later ones"}
                   .with_hint(dead_letters_.topic() != nullptr
                                  ? ""
                                  : "--resend-doubtful copies it, and repeats those")));
    return true;
  }
  TRY_ASSIGN(const bool sent, send(source));
  // The record was only compared, and was neither refused nor resent for being different.
  if (sent && is_stored()) {
    counters_.write(-1);
    counters_.give_back(1);
  }
  return true;
}

Result<bool> CopySink::accept(ReplaySource& source, const RecordView& /*decoded*/) {
  TRY(send(source));
  return true;
}

/// Fails if the target would refuse the record.
[[gnu::always_inline]] inline Result<void> CopySink::check(const ReplaySource& source,
                                                           const ProducerRecord& copy) {
  if (const Error* const refusal = dead_letters_.refusal_of(source)) return fail(*refusal);
  TopicProducer& target = *source.target;
  // The topic's configs may have become stricter since an interrupted run stored it.
  const auto is_stored = [&] {
    return target.earlier_fate(partition_, copy) == EarlierFate::kStored;
  };
  // A compacted source may hold a keyless record, and so may its copy in a directory. A cluster
  // refuses it.
  if (!copy.key && target.needs_key() &&
      (checkpoints_.holds_transaction() || !source.info->config.compacts())) {
    // assign() reads the config again before it refuses.
    const auto assigned = target.assign(copy, partition_, {});
    if (!assigned && target.needs_key() && !is_stored()) return fail(assigned.error());
  }
  // The shaper of a copy can only give it the current time.
  if (auto kept = target.check_retention(partition_, copy.timestamp, source.retention);
      !kept && !is_stored())
    return kept;
  if (target.fits(copy) || is_stored()) return {};
  return fail(
      Errc::kTooLarge,
      fmt::format("a record of {} bytes exceeds max.message.bytes of topic '{}' on the target",
                  copy.bytes(), target.name()),
      {"raise that config"});
}

/// Returns whether the target would now accept a record that it refused in an interrupted run.
bool CopySink::was_left_out(const ReplaySource& source) {
  const RecordView& r = source.record();
  const ProducerRecord copy{
      r.timestamp, r.key, r.value, *r.headers, {source.number, r.offset, source.batch().codec()}};
  const bool may_have_gaps = file_ != nullptr && file_->remembers(kLeftOutFact);
  return may_have_gaps && !file_->options.resend_doubtful &&
         source.target->earlier_fate(partition_, copy) == EarlierFate::kLeftOut &&
         check(source, copy);
}

/// A directory gets later records before the dead letter is stored. So the log must show that this
/// record was left out, if a rerun may find it good after a change of a config or a schema.
Result<void> CopySink::reject(ReplaySource& source, const BadRecord& bad) {
  if (dead_letters_.topic() != nullptr && !checkpoints_.holds_transaction() &&
      bad.fault != RecordFault::kUntestable) {
    if (file_->remember(kLeftOutFact)) TRY(checkpoints_.save(Downstream::Save::kNow));
    TRY(source.target->leave_out(source.target_partition(),
                                 {source.number, source.record().offset}));
  }
  return dead_letters_.add(source, bad);
}

/// Sends the current record. Returns false if it has become a dead letter instead.
Result<bool> CopySink::send(ReplaySource& source) {
  const RecordView& record = source.record();
  TopicProducer& target = *source.target;
  ProducerRecord copy{record.timestamp,
                      record.key,
                      record.value,
                      origin_headers_ ? origin_headers_->with(source, record) : *record.headers,
                      {source.number, record.offset, source.batch().codec()}};
  if (!shaper_.is_identity()) TRY(shaper_.apply(copy, {target.name()}));
  if (const auto allowed = check(source, copy); !allowed) {
    TRY(refuse(source, allowed.error()));
    return false;
  }
  if (file_ != nullptr && record.offset - file_->source(source.number).next >= kOffsetsPerSave) {
    source.done = record.offset;  // All earlier records were sent or left out.
    TRY(checkpoints_.save(Downstream::Save::kNow));
  }
  if (copied_ids_ != nullptr) {
    copied_ids_->note_read(source.at().topic, target.name(), {copy.key, copy.value, copy.headers});
    if (const auto fits = copied_ids_->check_written({copy.key, copy.value, copy.headers}); !fits)
      return fail(source.at_offset(record.offset, fits.error()));
  }
  source.first_unsaved = std::min(source.first_unsaved, record.offset);
  tally_.bytes += static_cast<std::int64_t>(copy.bytes());
  counters_.write();
  if (target.send(partition_, copy)) return true;
  if (Downstream& producer = checkpoints_.downstream(); producer.failed()) TRY(producer.finish());
  return fail(Errc::kCancelled, "cancelled");
}

}  // namespace spool
