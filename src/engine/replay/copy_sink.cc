#include "engine/replay/copy_sink.h"

#include <algorithm>

#include <fmt/format.h>

namespace spool {
namespace {

/// Half of what sequence numbers can tell, because the file may be one checkpoint behind.
constexpr std::int64_t kOffsetsPerSave = kSequenceReach / 2;
constexpr SavedFact kLeftOutFact{SavedFact::Kind::kRefused};

}  // namespace

Result<bool> CopySink::pass_if_stored(ReplaySource& source) {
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
                   .with_hint(letters_.topic() != nullptr
                                  ? ""
                                  : "--resend-doubtful copies it, and repeats those")));
    return true;
  }
  TRY_ASSIGN(const bool sent, send(source));
  // It was only compared, and neither refused nor resent for being different.
  if (sent && is_stored()) {
    account_.write(-1);
    account_.give_back(1);
  }
  return true;
}

Result<bool> CopySink::take(ReplaySource& source, const RecordView& /*shown*/) {
  TRY(send(source));
  return true;
}

/// Fails if the target would refuse the record.
[[gnu::always_inline]] inline Result<void> CopySink::check(const ReplaySource& source,
                                                           const ProducerRecord& copy) {
  if (const Error* const refusal = letters_.refusal_of(source)) return fail(*refusal);
  TopicProducer& target = *source.target;
  // The topic's configs may have become stricter since an interrupted run stored it.
  const auto is_stored = [&] {
    return target.earlier_fate(partition_, copy) == EarlierFate::kStored;
  };
  // A compacted source is about to lose a keyless record too, but a cluster does not even take it.
  if (!copy.key && target.needs_key() &&
      (checkpoints_.holds_transaction() || !source.info->config.compacts())) {
    // That looks at the config again before it refuses.
    const auto assigned = target.assign(copy, partition_, {});
    if (!assigned && target.needs_key() && !is_stored()) return fail(assigned.error());
  }
  if (target.fits(copy) || is_stored()) return {};
  return fail(
      Errc::kTooLarge,
      fmt::format("a record of {} bytes exceeds max.message.bytes of topic '{}' on the target",
                  copy.bytes(), target.name()),
      {"raise that config"});
}

/// Whether the target takes a record now that it has refused in an interrupted run. It cannot be
/// stored in order any more.
bool CopySink::was_left_out(const ReplaySource& source) {
  const RecordView& r = source.record();
  const ProducerRecord copy{
      r.timestamp, r.key, r.value, *r.headers, {source.number, r.offset, source.batch().codec()}};
  return file_ != nullptr && file_->remembers(kLeftOutFact) && !file_->options.resend_doubtful &&
         source.target->earlier_fate(partition_, copy) == EarlierFate::kLeftOut &&
         check(source, copy);
}

/// A directory gets later records before the dead letter is stored. It must show the gap if a rerun
/// may find the record good, because a topic's config or a schema has changed.
Result<void> CopySink::reject(ReplaySource& source, const BadRecord& bad) {
  if (letters_.topic() != nullptr && !checkpoints_.holds_transaction() &&
      bad.fault != RecordFault::kUntestable) {
    if (file_->remember(kLeftOutFact)) TRY(checkpoints_.save(Downstream::Save::kNow));
    TRY(source.target->leave_out(source.target_partition(),
                                 {source.number, source.record().offset}));
  }
  return letters_.set_aside(source, bad);
}

/// False if the record has become a dead letter instead.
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
    source.done = record.offset;  // nothing lies between
    TRY(checkpoints_.save(Downstream::Save::kNow));
  }
  if (record.key && !source.rule->keep && source.rule->hash == PartitionerKind::kMurmur2)
    target.note_murmur2_key();
  if (copied_ids_ != nullptr) {
    copied_ids_->note_read(source.at().topic, target.name(), {copy.key, copy.value, copy.headers});
    copied_ids_->note_written({copy.key, copy.value, copy.headers});
  }
  source.first_unsaved = std::min(source.first_unsaved, record.offset);
  tally_.bytes += static_cast<std::int64_t>(copy.bytes());
  account_.write();
  if (target.send(partition_, copy)) return true;
  if (Downstream& producer = checkpoints_.downstream(); producer.failed()) TRY(producer.finish());
  return fail(Errc::kCancelled, "cancelled");
}

}  // namespace spool
