#include "engine/stages/failures/dead_letter.h"

#include <algorithm>

#include <fmt/format.h>

#include "backend/record_limit.h"
#include "base/clock.h"

namespace spool {
namespace {

constexpr std::size_t kDeadLetterErrorBytes = 2048;
constexpr std::size_t kDeadLetterBytesMax = kRecordBytesMax + (std::size_t{1} << 20);
/// This limit is tried if the cluster's policy refuses the larger one.
constexpr std::size_t kModestDeadLetterBytes = std::size_t{8} << 20;

/// Retention counts from the timestamp, so an old one could expire the dead letter on arrival.
/// Brokers also reject timestamps far from their clock; half of each limit leaves room for skew.
TimestampMs dead_letter_timestamp(TimestampMs original, const TopicProducer& topic) {
  const TopicConfig& config = topic.config();
  const TimestampMs now = SystemClock().now();
  const std::int64_t age = now.value() - std::max<std::int64_t>(original.value(), 0);
  const bool expires_soon = age > 0 && topic.would_expire(original, now + age);
  const bool rejected = age > config.message_timestamp_before_max_ms() / 2 ||
                        -age > config.message_timestamp_after_max_ms() / 2;
  return expires_soon || rejected || original == kNoTimestamp ? now : original;
}

Result<PartitionId> assign_dead_letter(TopicProducer& topic, const ProducerRecord& record) {
  auto partition = topic.assign(record, std::nullopt, {});
  if (partition) return partition;
  const Error error =
      partition.error().at(fmt::format("--dead-letter: cannot write to '{}'", topic.name()));
  if (error.code != Errc::kTooLarge)
    return fail(error.with_hint("name a new topic for --dead-letter"));
  return fail(error.with_hint(
      "to raise the limit, run: " +
      spool_command(fmt::format("topics alter {} -c max.message.bytes={}", shell_word(topic.name()),
                                2 * (record.bytes() + kRecordOverhead)))));
}

auto dead_letter_headers(const ProducerRecord& original, const DeadLetters::Facts& facts) {
  std::vector<std::pair<std::string_view, std::string>> out;
  const InputPlace& place = facts.place;
  const Failure& failure = facts.failure;
  if (facts.target) {
    out = {{"spool.dlq.target", *facts.target},
           {"spool.dlq.timestamp", std::to_string(original.timestamp.value())}};
  } else if (place.file) {
    if (!place.file->empty()) out.emplace_back("spool.dlq.file", *place.file);
    out.emplace_back("spool.dlq.line", std::to_string(place.line));
  } else {
    out = {{"spool.dlq.topic", place.at.topic},
           {"spool.dlq.partition", std::to_string(place.at.partition.value())},
           {"spool.dlq.offset", std::to_string(place.offset.value())},
           {"spool.dlq.timestamp", std::to_string(original.timestamp.value())}};
  }
  if (facts.group) out.emplace_back("spool.dlq.group", *facts.group);
  if (facts.has_program) {
    out.emplace_back("spool.dlq.exit-status", std::to_string(failure.end.status));
    out.emplace_back("spool.dlq.attempts", std::to_string(failure.attempts));
  }
  if (failure.end.status == 0)
    out.emplace_back("spool.dlq.error", failure.text.substr(0, kDeadLetterErrorBytes));
  if (failure.truncated) out.emplace_back("spool.dlq.truncated", "true");
  if (!failure.end.errors.empty()) out.emplace_back("spool.dlq.stderr", failure.end.errors);
  return out;
}

}  // namespace

Result<TopicProducer*> open_dead_letter_topic(Producer& producer, const std::string& name,
                                              TopicSpec spec) {
  TRY(spec.config.set("retention.ms", "-1"));
  spec.preferred_limits = {kDeadLetterBytesMax, kModestDeadLetterBytes};
  TRY_ASSIGN(const TopicInfo topic, producer.find_or_create(name, std::move(spec)));
  return producer.open_topic(topic);
}

Result<void> DeadLetters::add(TopicProducer& topic, const ProducerRecord& original,
                              const Facts& facts, const Error& cause, const Send& send) {
  std::vector<HeaderView> headers;
  for (const HeaderView& header : original.headers)
    if (!is_dead_letter_header(header)) headers.push_back(header);
  const auto added = dead_letter_headers(original, facts);
  for (const auto& [name, value] : added)
    headers.push_back({name, value});
  // A job whose records all fail would not notice a new limit, or a broker that has started.
  if (topic.info().ours) (void)topic.renew_before_refusing();
  ProducerRecord dead_letter{dead_letter_timestamp(original.timestamp, topic), original.key,
                             original.value, headers};
  if (!facts.failure.end.errors.empty() && dead_letter.bytes() > topic.record_bytes_max())
    dead_letter.headers = dead_letter.headers.first(headers.size() - 1);
  TRY_ASSIGN(const PartitionId partition, assign_dead_letter(topic, dead_letter));
  TRY(send(partition, dead_letter));
  pending_.push_back(
      {Level::kEvent, fmt::format("{}; sent to '{}'", cause.summary(), topic.name()), cause.hints});
  return {};
}

void DeadLetters::committed() {
  counters_.dead_letter(pending());
  report();
}

void DeadLetters::report() {
  for (Diagnostic& dead_letter : pending_)
    counters_.report_dead_letter(std::move(dead_letter));
  pending_.clear();
}

void report_dead_letters(const EngineContext& engine, const std::optional<std::string>& topic) {
  if (const std::int64_t n = engine.counters->totals().dead_lettered; n > 0)
    engine.reporter.event(fmt::format("{} record{} {}dead-lettered to '{}'", n, n == 1 ? "" : "s",
                                      engine.dry_run ? "would be " : "", *topic));
}

}  // namespace spool
