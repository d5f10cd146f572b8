#include "engine/stages/results/result_builder.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/clock.h"
#include "engine/stages/core/program_state.h"
#include "engine/stages/failures/dead_letter.h"
#include "engine/stages/results/result_partition.h"

namespace spool {
namespace {

/// A batch adds about so many bytes to each record.
constexpr std::size_t kRecordFraming = 8;
/// A shorter line may be no result, a tombstone, or the start of indented JSON.
constexpr std::size_t kPlainValueMin = 2;

PartitioningFacts partitioning_facts(const std::optional<std::string_view>& key,
                                     std::optional<PartitionId> named, const ResultOrigin& origin) {
  const bool is_like_original = origin.original != nullptr && (!key || key == origin.original->key);
  if (!is_like_original && origin.keys != nullptr) return origin.keys->facts_for(key, named);
  return {.named = named,
          .input = origin.partition,
          .has_key = key.has_value(),
          .same_key = is_like_original};
}

}  // namespace

Result<void> ResultBuilder::open() {
  routes.forget();
  if (!rules_.options.to) return {};
  framing_ = rules_.framing;
  const bool lines_are_values = framing_.mode == FramingOptions::Mode::kDelimiter &&
                                !framing_.key_delimiter && !framing_.null_marker &&
                                !framing_.record_start;
  is_plain_ =
      lines_are_values && !rules_.select && rules_.shaper->is_identity() && !rules_.on_shaped;
  TRY(framer());
  return {};
}

Result<void> ResultBuilder::send(TopicProducer& topic, PartitionId partition,
                                 const ProducerRecord& record) {
  added.bytes += record.bytes() + kRecordFraming;
  return output_.add(topic, partition, record);
}

/// Returns the timestamp for a result of a command whose input has `time`.
TimestampMs ResultBuilder::inherited_time(TimestampMs time, const TopicProducer& topic) {
  if (!rules_.renews_expired_times || topic.age_limit_ms() == INT64_MAX) return time;
  const TimestampMs now = SystemClock().now();
  return topic.would_expire(time, now) ? now : time;
}

/// Returns whether the result has its input's timestamp. That of a run with several records cannot
/// be traced, and is taken for one of theirs unless it is older than all of them.
bool ResultBuilder::keeps_time(const ProducerRecord& result, const ResultOrigin& origin) const {
  if (origin.original != nullptr) return result.timestamp == origin.original->timestamp;
  return !rules_.options.shape.timestamp_from && result.timestamp >= oldest_input_;
}

/// Removes a dead letter's headers from a program's result, since they can quote masked text.
void ResultBuilder::drop_dead_letter_headers(ProducerRecord& record) {
  if (std::ranges::none_of(record.headers, is_dead_letter_header)) return;
  kept_headers_.assign(record.headers.begin(), record.headers.end());
  std::erase_if(kept_headers_, is_dead_letter_header);
  record.headers = kept_headers_;
}

/// Returns whether the command has got a tombstone as an empty value, and so cannot print one.
bool ResultBuilder::hides_tombstone(const ResultOrigin& origin) const {
  const bool is_tombstone = origin.original != nullptr && origin.original->is_tombstone;
  const bool can_show_null = rules_.json || framing_.null_marker;
  return is_tombstone && !can_show_null && !rules_.options.streams();
}

Result<void> ResultBuilder::add_tombstone(const ResultOrigin& origin, Pass pass) {
  TRY_ASSIGN(Framer unused, framer());
  ParsedRecord tombstone;
  tombstone.value_given = true;
  return add(tombstone, unused, origin, pass);
}

Result<void> ResultBuilder::add_no_output(const ResultOrigin& origin, Pass pass) {
  if (!hides_tombstone(origin)) return {};
  if (rules_.reads_one_topic) return add_tombstone(origin, pass);
  // The command may be dropping this topic, whose keys could delete those of another.
  Error why{.code = Errc::kInvalid,
            .context = "the command printed nothing for a tombstone of one of several topics",
            .hints = {"to delete its key in the target, print an empty line",
                      "to leave tombstones out, add --where '$value != null'"}};
  if (!rules_.options.bad_records.skips(RecordFault::kRefused)) return fail(std::move(why));
  return pass == Pass::kAdd ? skip(origin.offset, std::move(why)) : Result<void>();
}

Result<void> ResultBuilder::update_state(const ParsedRecord& parsed, Framer& framer,
                                         const ResultOrigin& origin, Pass pass) {
  ProgramState& state = *output_.program_state();
  ProducerRecord record{kNoTimestamp, parsed.key, parsed.value, {}};
  if (!parsed.key_given && origin.original != nullptr) record.key = origin.original->key;
  if (const auto valid = state.check_update(*origin.partition, record); !valid)
    return framer.bad(valid.error().code, valid.error().context, valid.error().hints);
  if (pass == Pass::kValidate) return {};
  if (parsed.key_is_json) warnings.warn_of_state_key(*record.key);
  state.add_update(*origin.partition, record);
  ++added.results;
  return {};
}

Result<void> ResultBuilder::skip(Offset offset, Error why) {
  TRY(rules_.on_skip(offset, std::move(why)));
  ++added.skipped;
  return {};
}

/// Handles a result that its topic does not accept: skips it, or reports it to Framer::bad().
Result<void> ResultBuilder::refuse(Error why, Framer& framer, Offset offset, Pass pass) {
  const BadRecordPolicy& policy = rules_.options.bad_records;
  if (policy.skips(RecordFault::kRefused))
    return pass == Pass::kAdd ? skip(offset, why.at(framer.place())) : Result<void>();
  // The runner adds the hint for --dead-letter.
  if (policy.stops(RecordFault::kRefused) && framing_.bad_hint.empty()) {
    why.hints.emplace_back("correct the command or the topic's config");
    why.hints.emplace_back(policy.skip_hint(RecordFault::kRefused));
  }
  return framer.bad(why.code, why.context, std::move(why.hints));
}

/// Gives the result a timestamp if it has none, and applies the filter and the RecordShaper.
/// Returns nullopt if the filter drops it.
[[gnu::always_inline]] inline Result<std::optional<RecordShaper::Shaped>> ResultBuilder::shape(
    ProducerRecord& record, const TopicProducer& topic, const JsonInput* fields, Pass pass) {
  const Offset offset = record.origin.offset;
  if (record.timestamp == kNoTimestamp) record.timestamp = SystemClock().now();
  if (is_plain_) return std::optional(RecordShaper::Shaped());
  if (rules_.select) {
    TRY_ASSIGN(const bool wanted, rules_.select(offset, record, pass == Pass::kValidate));
    if (!wanted) return std::nullopt;
  }
  const std::string_view file = rules_.file_name ? rules_.file_name(offset) : "";
  TRY_ASSIGN(const RecordShaper::Shaped shaped,
             rules_.shaper->apply(record, {topic.name(), file, fields}));
  if (rules_.on_shaped) TRY(rules_.on_shaped(record, topic.info()));
  if (shaped.new_key && rules_.decodes_keys)
    warnings.warn_of_text_key(
        "to encode the new key, pipe consume -J into produce -J --key-from PATH --key-schema "
        "SCHEMA --partitioner murmur2");
  return std::optional(shaped);
}

Result<ResultBuilder::Prepared> ResultBuilder::prepare(const InputRecord& input,
                                                       std::optional<std::string_view> value,
                                                       const JsonInput& fields,
                                                       const ParsedRecord* changes) {
  const RecordView& r = input.stored;
  TRY_ASSIGN(const ResultRoute route,
             changes != nullptr ? routes.of_result(*changes, input.id) : routes.of_input(input.id));
  ProducerRecord record{r.timestamp, r.key, value, *r.headers, {input.id, r.offset}};
  std::optional<PartitionId> named;
  if (changes != nullptr) {
    record.timestamp = changes->timestamp.value_or(r.timestamp);
    // `key: $key` keeps the bytes of a key that a schema has decoded.
    if (changes->key_given && !input.has_key(changes->key)) record.key = changes->key;
    if (changes->headers_given) record.headers = changes->headers;
    if (!rules_.options.shape.key_from) named = changes->partition;
    if (rules_.decodes_keys && record.key && record.key != r.key)
      warnings.warn_of_text_key("to keep the original key, leave it out of the result");
  }
  if (rules_.options.jq) drop_dead_letter_headers(record);
  if (const std::size_t bytes = content_bytes(record.key, value, record.headers);
      bytes > framing_.record_bytes_max)
    return fail(Errc::kTooLarge, fmt::format("a result has {} bytes, and {} is {}", bytes,
                                             framing_.limit_name, framing_.record_bytes_max));
  const auto unshaped = tombstones_.watches(*route.topic) ? std::optional(record) : std::nullopt;
  TRY_ASSIGN(const auto shaped, shape(record, *route.topic, &fields, Pass::kAdd));
  CHECK(shaped);  // only the output of --pipe is filtered
  const PartitioningFacts facts{.named = named,
                                .input = input.partition,
                                .has_key = record.key.has_value(),
                                .same_key = record.key == r.key,
                                .new_key = shaped->new_key};
  TRY_ASSIGN(const PartitionId partition,
             route.topic->assign(record, result_partition(route, facts), {}));
  TRY(route.topic->check_retention(partition, record.timestamp,
                                   record.timestamp == r.timestamp ? route.source : nullptr));
  if (unshaped && shaped->new_key)
    TRY(tombstones_.check(*unshaped, &fields, *record.key, route.topic->name()));
  return Prepared{*route.topic, partition, record};
}

Result<void> ResultBuilder::add(const ParsedRecord& parsed, Framer& framer,
                                const ResultOrigin& origin, Pass pass) {
  const JobOptions& options = rules_.options;
  // Another error, such as that of a registry, is not for --on-bad to skip.
  const auto bad = [&](const Error& error) -> Result<void> {
    return is_bad_record(error) ? framer.bad(error.code, error.context, error.hints) : fail(error);
  };
  if (!parsed.value_given && !framing_.tombstones) {
    const Error why = framer.missing_value();
    return framer.bad(why.code, why.context, why.hints);
  }
  if (options.state && parsed.topic == *options.state)
    return update_state(parsed, framer, origin, pass);
  const auto routed = routes.of_result(parsed, origin.id);
  if (!routed) return bad(routed.error());
  const ResultRoute& route = *routed;
  TopicProducer& topic = *route.topic;
  ProducerRecord record{parsed.timestamp.value_or(kNoTimestamp),
                        parsed.key,
                        parsed.value,
                        parsed.headers,
                        {origin.id, origin.offset}};
  if (const RecordCopy* const original = origin.original) {
    // A command of -J may print its input's timestamp back.
    if (parsed.timestamp.value_or(original->timestamp) == original->timestamp)
      record.timestamp = inherited_time(original->timestamp, topic);
    if (!parsed.key_given) record.key = original->key;
    if (!parsed.headers_given) record.headers = original->view(headers_).headers;
    if (record.value == "" && hides_tombstone(origin)) record.value.reset();
  }
  drop_dead_letter_headers(record);
  const auto unshaped = tombstones_.watches(topic) ? std::optional(record) : std::nullopt;
  const auto shaped = shape(record, topic, nullptr, pass);
  if (!shaped) return bad(shaped.error());
  if (!*shaped) return {};
  PartitioningFacts facts = partitioning_facts(record.key, parsed.partition, origin);
  facts.new_key = (*shaped)->new_key;
  // In consume and replay, a command cannot choose the partition for a key that it has not seen.
  if (options.shape.key_from) facts.named.reset();
  const auto partition = topic.assign(record, result_partition(route, facts), {});
  if (!partition) return refuse(partition.error(), framer, origin.offset, pass);
  // Time passes between the two passes of a job, and rows teach the guard. The second pass must not
  // fail.
  if (pass == Pass::kValidate || options.streams() || options.pipes_all() ||
      options.bad_records.skips(RecordFault::kRefused)) {
    auto timely = topic.check_timestamp(record.timestamp);
    if (timely)
      timely = topic.check_retention(*partition, record.timestamp,
                                     keeps_time(record, origin) ? route.source : nullptr);
    if (!timely) return refuse(timely.error(), framer, origin.offset, pass);
    if (unshaped && facts.new_key)
      if (const auto deletes = tombstones_.check(*unshaped, nullptr, *record.key, topic.name());
          !deletes)
        return refuse(deletes.error(), framer, origin.offset, pass);
  }
  if (pass == Pass::kValidate) return {};

  warnings.check_output(parsed, framer);
  if (origin.had_keys && !record.key && !parsed.key_given) warnings.warn_of_lost_key();
  if (facts.named && facts.named != facts.input)
    warnings.check_named_partition(topic, facts, facts.new_key && record.key != parsed.key,
                                   origin.keys);
  ++added.results;
  return send(topic, *partition, record);
}

Result<bool> ResultBuilder::add_value(std::string_view value, const ResultOrigin& origin) {
  if (!is_plain_) return false;
  const RecordCopy& original = *origin.original;
  const ResultRoute& route = routes.of_input(origin.id);
  TopicProducer& topic = *route.topic;
  const ProducerRecord record{inherited_time(original.timestamp, topic),
                              original.key,
                              value,
                              {},
                              {origin.id, origin.offset}};
  const bool has_plain_metadata = original.headers.empty() && original.timestamp != kNoTimestamp;
  const bool is_acceptable =
      (original.key || !topic.needs_key()) &&
      record.bytes() <= std::min(framing_.record_bytes_max, topic.record_bytes_max());
  if (value.size() < kPlainValueMin || !has_plain_metadata || !is_acceptable) return false;
  const auto followed = result_partition(route, {.named = std::nullopt,
                                                 .input = origin.partition,
                                                 .has_key = original.key.has_value(),
                                                 .same_key = true});
  const PartitionId partition = followed ? *followed : topic.partition_for(record.key);
  if (!topic.check_retention(partition, record.timestamp, route.source)) return false;
  ++added.results;
  TRY(send(topic, partition, record));
  return true;
}

Result<LineSpan> ResultBuilder::add_lines(std::string_view text, std::int64_t most,
                                          const ResultOrigin& origin, Pass pass) {
  if (!is_plain_ || framing_.delimiter.size() != 1 || rules_.chooses_singly) return LineSpan();
  const ResultRoute& route = routes.of_input(origin.id);
  TopicProducer& topic = *route.topic;
  if (topic.needs_key()) return LineSpan();
  CHECK(origin.original == nullptr || (!origin.original->key && origin.original->headers.empty()));
  const LineSpan lines = first_lines(text, framing_.delimiter.front(), most, kPlainValueMin,
                                     std::min(framing_.record_bytes_max, topic.record_bytes_max()));
  if (lines.count == 0 || pass == Pass::kValidate) return lines;
  if (origin.had_keys) warnings.warn_of_lost_key();
  const bool has_time = origin.original != nullptr && origin.original->timestamp != kNoTimestamp;
  const TimestampMs time =
      has_time ? inherited_time(origin.original->timestamp, topic) : SystemClock().now();
  const auto followed =
      result_partition(route, partitioning_facts(std::nullopt, std::nullopt, origin));
  const PartitionId partition = followed ? *followed : topic.partition_for(std::nullopt);
  if (!topic.check_retention(partition, time, route.source)) return LineSpan();
  added.results += lines.count;
  added.bytes += lines.bytes + static_cast<std::size_t>(lines.count) * (kRecordFraming - 1);
  TRY(output_.add_lines(topic, partition,
                        {text.substr(0, lines.bytes), time, {origin.id, origin.offset}}));
  return lines;
}

bool ResultBuilder::needs_keys(int id) {
  const bool prints_keys = framing_.mode == FramingOptions::Mode::kJson || framing_.key_delimiter;
  if (!rules_.options.to || !prints_keys) return false;
  return !rules_.options.pipes_all() || !rules_.options.other_outputs.empty() ||
         !rules_.options.to_patterns.empty() || routes.of_input(id).topic->partition_count() > 1;
}

}  // namespace spool
