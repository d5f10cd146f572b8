#include "consume/exec_topic.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <unistd.h>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/clock.h"
#include "cli/context.h"

namespace spool {

namespace {

constexpr std::size_t kOutputReadBytes = std::size_t{256} << 10;

FramingOptions framing_of_outputs(const ConsumeOptions& options, std::size_t record_bytes_max) {
  FramingOptions out;
  if (options.json) {
    out.mode = FramingOptions::Mode::kJson;
  } else if (!options.format) {
    out.delimiter = options.delimiter;
    out.key_delimiter = options.key_delimiter;
    if (!options.null_marker.empty()) out.null_marker = options.null_marker;
    if (out.delimiter.empty()) out.mode = FramingOptions::Mode::kWhole;
  }
  if (record_bytes_max != SIZE_MAX) {
    out.record_bytes_max = record_bytes_max;
    out.limit_name = "max.message.bytes";
  }
  out.padded = true;
  return out;
}

/// Creates a missing topic whose records do not expire.
Result<void> create_dead_letter_topic(Backend& backend, const std::string& name) {
  ProducerOptions options;
  options.transactional = options.commits_offsets = true;  // opens no partition
  TRY(options.new_config.set("retention.ms", "-1"));
  TRY_ASSIGN(const auto producer, backend.producer(options));
  TRY(producer->open_topic(name));
  return {};
}

/// Retention counts from the timestamp, so an old one could expire the dead letter on arrival.
/// Brokers also reject timestamps far from their clock; half of each limit leaves room for skew.
TimestampMs dead_letter_timestamp(TimestampMs original, const TopicConfig& config) {
  const TimestampMs now = SystemClock().now();
  const bool expires_soon = config.deletes() && config.retention_ms() >= 0 &&
                            original.value() < now.value() - config.retention_ms() / 2;
  const std::int64_t age = now.value() - std::max<std::int64_t>(original.value(), 0);
  const bool rejected = age > config.message_timestamp_before_max_ms() / 2 ||
                        -age > config.message_timestamp_after_max_ms() / 2;
  return expires_soon || rejected || original == kNoTimestamp ? now : original;
}

}  // namespace

Result<std::unique_ptr<ExecTopic>> ExecTopic::open(Backend& backend,
                                                   const ConsumeOptions& options) {
  ProducerOptions producing;
  producing.transactional = producing.commits_offsets = true;
  auto out = std::make_unique<ExecTopic>();
  TRY_ASSIGN(out->producer_, backend.producer(producing));
  out->group_ = options.group;
  if (options.group.dead_letter) {
    TRY(create_dead_letter_topic(backend, *options.group.dead_letter));
    TRY_ASSIGN(out->dead_letters_, out->producer_->open_topic(*options.group.dead_letter));
  }
  if (!options.group.to) return out;
  TRY_ASSIGN(out->topic_, out->producer_->open_topic(*options.group.to));
  out->framing_ = framing_of_outputs(options, out->topic_->record_bytes_max());
  TRY(Framer::make(out->framing_));
  return out;
}

Result<void> ExecTopic::send(const ParsedRecord& parsed, TimestampMs now, Framer& framer) {
  ProducerRecord record{parsed.timestamp.value_or(now), parsed.key, parsed.value, parsed.headers};
  if (record.timestamp == kNoTimestamp) record.timestamp = now;
  const auto partition = topic_->assign(record, parsed.partition, {});
  if (!partition) return framer.bad(partition.error().code, partition.error().context);
  if (const auto* json = framer.json(); json != nullptr && !json->warning().empty())
    say("warning: " + framer.place() + ": " + json->warning());
  if (topic_->send(*partition, record)) return {};
  TRY(producer_->finish());
  return fail(Errc::kCancelled, "cancelled");
}

Result<void> ExecTopic::hold_dead_letter(const ExecJob& job, int exit_status) {
  const std::array<std::pair<std::string_view, std::string>, 7> failure{{
      {"spool.dlq.topic", job.at.topic},
      {"spool.dlq.partition", std::to_string(job.at.partition.value())},
      {"spool.dlq.offset", std::to_string(job.first().value())},
      {"spool.dlq.timestamp", std::to_string(job.original().timestamp.value())},
      {"spool.dlq.group", *group_.name},
      {"spool.dlq.exit-status", std::to_string(exit_status)},
      {"spool.dlq.attempts", std::to_string(job.failures())},
  }};
  const OriginalRecord& original = job.original();
  std::vector<HeaderView> headers;
  for (const auto& [name, value] : original.headers)
    if (!name.starts_with("spool.dlq.")) headers.push_back({name, value});
  for (const auto& [name, value] : failure)
    headers.push_back({name, value});
  const ProducerRecord record{dead_letter_timestamp(original.timestamp, dead_letters_->config()),
                              original.key, original.value, headers};
  const auto partition = dead_letters_->assign(record, std::nullopt, {});
  if (!partition)
    return fail(
        partition.error().code,
        fmt::format("--dead-letter: cannot write to '{}': {}; {} is not committed from offset {}",
                    *group_.dead_letter, partition.error().context, job.name(),
                    job.first().value()));
  if (dead_letters_->send(*partition, record)) return {};
  TRY(producer_->finish());
  return fail(Errc::kCancelled, "cancelled");
}

Result<void> ExecTopic::hold(int output) {
  const TimestampMs now = SystemClock().now();
  topic_->rotate();
  TRY_ASSIGN(Framer framer, Framer::make(framing_));
  framer.begin_file("--exec");
  Buffer buffer;
  std::int64_t at = 0;
  for (bool end = false; !end;) {
    buffer.make_room(kOutputReadBytes + JsonRecordParser::kPadding);
    const ssize_t n = ::pread(output, buffer.end(), kOutputReadBytes, at);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return fail(system_error(errno, "cannot read the command's output"));
    if (n == 0 && at == 0) break;  // it has printed nothing, which is no empty record
    buffer.resize(buffer.size() + static_cast<std::size_t>(n));
    at += n;
    end = n == 0;
    std::size_t used = 0;
    for (ParsedRecord record;;) {
      TRY_ASSIGN(const Framer::Step step, framer.next(buffer.text().substr(used), end, record));
      if (step.got == Framer::Got::kRecord) TRY(send(record, now, framer));
      used += step.consumed;
      if (step.got == Framer::Got::kNeedMore || step.got == Framer::Got::kEnd) break;
    }
    buffer.consume_front(used);
  }
  return {};
}

}  // namespace spool
