/// What a Producer does after a broker has refused a batch. librdkafka cannot split or recompress a
/// batch, so it is halted, hands back what it has not stored, and is replaced.
///
/// A record is sent again only if no broker can have stored it, and no later record of its
/// partition is stored. The evidence for the latter is that all of them have come back. Idempotence
/// is not enough: a broker that has forgotten a producer accepts any sequence number from it.
///
/// A follower treats an error that may pass in the same way, and takes the broker's word that the
/// batch is not stored. Without --resume, it also resends when the broker has lost the state of its
/// producer id, and warns that acknowledged records may be lost too.

#include <cstdlib>

#include "client/cluster/produce_rules.h"
#include "client/cluster/retry.h"
#include "client/cluster/session.h"
#include "client/rdkafka/producer.h"
#include "client/rdkafka/record_tag.h"

namespace spool::remote {
namespace {

constexpr std::int64_t kErrorPauseMs = 500;

}  // namespace

bool Producer::outlasts(kafka::ErrorCode code) const {
  return options_.transactional_id.empty() && ((options_.follows && may_pass(code)) ||
                                               (options_.renews_id && means_producer_lost(code)));
}

Producer::Kept::Fate Producer::fate_of(const rd_kafka_message_t& message) const {
  using enum Kept::Fate;
  // librdkafka calls such a batch possibly persisted even if it was sent only once.
  if (means_producer_lost(static_cast<kafka::ErrorCode>(message.err))) return kNotStored;
  if (rd_.message_status(&message) != RD_KAFKA_MSG_STATUS_NOT_PERSISTED) return kUnknown;
  if (message.err != RD_KAFKA_RESP_ERR__PURGE_QUEUE) return kNotStored;
  return rd_.message_broker_id(&message) < 0 ? kNotStored : kPurged;
}

void Producer::note_suspect(std::int64_t number) {
  if (options_.resumes && !options_.transactional_id.empty())
    suspects_.push_back(marks_.at(number));
}

bool Producer::keep_returned(const rd_kafka_message_t& message, std::int64_t number) {
  if (const auto code = static_cast<kafka::ErrorCode>(message.err);
      refuses_contents(code) || outlasts(code)) {
    refusal_ = code;
    if (means_producer_lost(code) && !std::exchange(told_of_loss_, true)) {
      const TopicPartition at{rd_.topic_name(message.rkt), PartitionId(message.partition)};
      options_.client.reporter.warning(
          lost_producer_warning(kafka::error_of(code, name_of(at)), /*may_repeat=*/true));
    }
  } else if (message.err != RD_KAFKA_RESP_ERR__PURGE_QUEUE &&
             message.err != kRefusedForAnotherRecord) {
    return false;
  }
  if (message.err != RD_KAFKA_RESP_ERR__PURGE_QUEUE) note_suspect(number);
  if (!options_.transactional_id.empty() || given_up_ || failed()) return false;
  // librdkafka tells no timestamp while the error is set, and takes no copy of the message.
  auto& error = const_cast<rd_kafka_resp_err_t&>(message.err);  // NOLINT
  const auto code = std::exchange(error, RD_KAFKA_RESP_ERR_NO_ERROR);
  Kept& kept = returned_[number];
  keep(message, kept, true);
  error = code;
  kept.fate = fate_of(message);
  kept.position = RecordTag(message._private).position();
  return true;
}

/// Empty if there is none.
std::string_view Producer::reason_not_to_resend() const {
  using enum Kept::Fate;
  if (binary_header_names_) return "a header name contains a NUL byte";
  // By partition: where its queue ends if every record from the first returned one is back.
  std::map<std::pair<const Topic*, std::int32_t>, std::uint32_t> ends;
  for (const auto& [number, r] : returned_) {
    if (r.fate == kUnknown || (r.fate == kPurged && sent_.unanswered_produce != 0))
      return "the response for another batch was lost";
    ++ends.try_emplace({r.topic, r.partition.value()}, r.position).first->second;
  }
  for (const auto& [at, end] : ends)
    if (((at.first->queued.at(at.second) - end) & RecordTag::kPositionMask) != 0)
      return "later records were stored";
  return {};
}

bool Producer::halted() const {
  if (!returned_.empty()) return true;
  const rd_kafka_resp_err_t fatal = fatal_error();
  return fatal == RD_KAFKA_RESP_ERR__GAPLESS_GUARANTEE ||
         outlasts(static_cast<kafka::ErrorCode>(fatal));
}

bool Producer::adapt_to_refusal(std::size_t bytes) {
  if (refuses_size(refusal_)) {
    const auto now = std::strtoul(client_->resolved().find("batch.size")->c_str(), nullptr, 0);
    options_.batch_bytes = std::max<std::size_t>(std::min(now, bytes) / 4, 1);
    return now > kBatchHeaderBytes;
  }
  if (!refuses_codec(refusal_) || codec_given_ || options_.codec == Codec::kNone) return false;
  options_.codec = Codec::kNone;
  return true;
}

/// Waits for the outcome of the requests in flight. True if a refusal is all that went wrong.
bool Producer::take_back() {
  do {
    if (failed() || options_.give_up()) return false;
    (void)rd_.purge(client_->handle(), RD_KAFKA_PURGE_F_QUEUE);
  } while (!flush());
  if (refusal_ == kafka::ErrorCode::kNone && !returned_.empty())
    fail_on(returned_.begin()->second, RD_KAFKA_RESP_ERR__PURGE_QUEUE);
  return !failed() && !returned_.empty();
}

/// False if the returned records must not be sent again, or would be refused in any case.
bool Producer::replace_client() {
  const auto code = static_cast<rd_kafka_resp_err_t>(refusal_);
  const auto& [number, first] = *returned_.begin();
  if (const std::string_view why = reason_not_to_resend(); !why.empty()) {
    fail_on(first, code);
    failure_->context.append("; it was not sent again, because ").append(why);
    return false;
  }
  if (outlasts(refusal_)) return outlast_error();
  std::size_t bytes = 0;
  for (const auto& [n, r] : returned_)
    bytes += r.bytes();
  const bool adapted = adapt_to_refusal(bytes);
  if (refuses_codec(refusal_) ? !adapted : returned_.size() == 1) {
    if (!refuses_codec(refusal_)) refused_ = marks_.at(number);
    fail_on(first, code);
  } else if (const auto opened = reopen(); !opened) {
    fail_with(opened.error());
  }
  return !failed();
}

/// For an error that the producer outlasts: names it, pauses, and replaces the client, until
/// --timeout.
bool Producer::outlast_error() {
  const Kept& first = returned_.begin()->second;
  const Error why = kafka::error_of(refusal_, name_of({first.topic->name, first.partition}));
  if (!erring_since_ms_) {
    erring_since_ms_ = steady_ms();
    outage_ = {};
    // The others are returned before a broker writes. The new client has another producer id.
    if (refusal_ == kafka::ErrorCode::kUnknownServerError)
      options_.client.reporter.warning(why.summary() +
                                       "; if the broker has stored that batch, it is stored twice");
  }
  outage_.note_failure(options_.client, why.message() + ", trying again");
  if (steady_ms() - *erring_since_ms_ > options_.timeout_ms.value_or(INT64_MAX)) {
    fail_with({Errc::kUnreachable, 0, why.context});
  } else if (!back_off(kErrorPauseMs, options_.give_up)) {
    fail_with(unacknowledged());
  } else if (const auto opened = reopen(); !opened) {
    fail_with(opened.error());
  }
  return !failed();
}

/// Bisects the returned records in the order of their adds, so that all before a guilty one are
/// stored.
bool Producer::resend() {
  std::map<std::int64_t, Kept> unsent;
  std::size_t suspects = 0;  // so many at the front of `unsent` include a refused batch
  while (halted() || !unsent.empty()) {
    if (halted()) {
      if (!take_back()) break;
      suspects = refuses_codec(refusal_) || outlasts(refusal_) ? 0 : returned_.size();
      if (!replace_client()) break;
      unsent.merge(returned_);
    }
    std::size_t left = suspects == 0 ? unsent.size() : (suspects + 1) / 2;
    for (suspects /= 2; left > 0; --left) {
      const auto& [number, r] = *unsent.begin();
      if (!enqueue(*r.topic, r.partition, r.timestamp, r.key, r.value, r.header_views(), number))
        break;
      unsent.erase(unsent.begin());
    }
    if ((left > 0 || !await_acknowledgements()) && !halted()) {
      fail_with(unacknowledged());
      break;
    }
  }
  erring_since_ms_.reset();
  told_of_loss_ = false;
  if (halted()) fail_with(unacknowledged());
  unsent.merge(returned_);
  for (const auto& [number, r] : unsent)
    ++r.topic->refused;
  return !failed();
}

}  // namespace spool::remote
