#include "pipeline/results.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/clock.h"
#include "format/escapes.h"

namespace spool {
namespace {

/// Without --max-failures, so many dead letters in a row are worth a warning.
constexpr std::int64_t kFailuresWarned = 10;
constexpr std::int64_t kCaughtUpCommitMs = 10;
/// So many records without a result are worth a warning before the input pauses.
constexpr std::int64_t kFruitlessRecords = 10'000;
/// About what a batch adds to each record.
constexpr std::size_t kRecordFraming = 8;
constexpr std::string_view kDeadLetterPrefix = "spool.dlq.";

FramingOptions framing_of_outputs(const SinkContext& context, std::size_t record_bytes_max) {
  const ConsumeOptions& options = context.options;
  FramingOptions out;
  if (context.reads_files()) {
    out = *context.upstream->framing;
  } else if (options.json) {
    out.mode = FramingOptions::Mode::kJson;
    out.schemas.value = options.group.encoder != nullptr;
  } else if (!options.format) {
    out.delimiter = options.delimiter;
    out.key_delimiter = options.key_delimiter;
    if (!options.null_marker.empty()) out.null_marker = options.null_marker;
    if (out.delimiter.empty()) out.mode = FramingOptions::Mode::kWhole;
  }
  if (record_bytes_max < (context.reads_files() ? out.record_bytes_max : SIZE_MAX)) {
    out.record_bytes_max = record_bytes_max;
    out.limit_name = "max.message.bytes";
  }
  return out;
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

/// The same for every run of a static member, and for no other one: the last slash separates.
std::string transactional_name_of(const GroupOptions& group) {
  if (!group.name || group.instance_id.value_or("").empty()) return {};
  std::string out = *group.name + '/';
  for (const char c : *group.instance_id)
    out += c == '/' ? "%2F" : c == '%' ? "%25" : std::string(1, c);
  return out;
}

}  // namespace

Result<void> Results::open() {
  const ConsumeOptions& options = context_.options;
  const GroupOptions& group = options.group;
  const bool keeps_partition = options.json || !group.exec;
  ProducerOptions producing;
  producing.transactional = producing.commits_offsets = true;  // opens no partition
  producing.transactional_name = transactional_name_of(group);
  producing.notice = [this](const std::string& text) { context_.notice(text); };
  producing.on_created = context_.common.on_created;
  TRY_ASSIGN(auto producer, context_.upstream != nullptr ? context_.upstream->results()
                                                         : backend_.producer(producing));
  route_ = {};
  if (group.to_may_be_time)
    if (const auto topic = producer->find_topic(*group.to);
        !topic && topic.error().code == Errc::kNotFound)
      return fail(Errc::kUsage, fmt::format("{}; for a topic named '{}', create it first",
                                            kUntilAdvice, *group.to));
  TRY_ASSIGN(const auto sources, context_.subscription.topics_with_configs());
  const auto open_like = [&](const std::string& name, TopicSpec spec) -> Result<TopicProducer*> {
    TRY_ASSIGN(const TopicInfo topic, producer->find_or_create(name, std::move(spec)));
    return producer->open_topic(topic);
  };
  if (group.dead_letter) {
    TRY_ASSIGN(TopicSpec spec, topic_like(sources, {}));
    TRY(spec.config.set("retention.ms", "-1"));
    TRY_ASSIGN(dead_letters_, open_like(*group.dead_letter, std::move(spec)));
  }
  if (group.to) {
    const Likeness likeness{.partitions = keeps_partition,
                            .timestamps = keeps_partition || group.stream || group.keep_metadata};
    TRY_ASSIGN(TopicSpec spec, topic_like(sources, likeness));
    if (backend_.store() != nullptr) spec.config.erase("retention.ms");  // it keeps all by default
    TRY_ASSIGN(topic_, open_like(*group.to, spec));
    std::size_t record_bytes_max = topic_->record_bytes_max();
    for (const std::string& name : group.other_outputs) {
      TRY_ASSIGN(other_outputs_[name], open_like(name, spec));
      record_bytes_max = std::max(record_bytes_max, other_outputs_[name]->record_bytes_max());
    }
    framing_ = framing_of_outputs(context_, record_bytes_max);
    TRY(framer());
  }
  if (state) TRY(state->open(*producer, sources));
  // Until the transaction of a killed run has ended, the group's offsets cannot be fetched.
  if (!producing.transactional_name.empty()) TRY(producer->abort_transaction());
  producer_ = std::move(producer);
  bytes_max_ = producer_->transaction_bytes_max();
  broken_ = false;
  return {};
}

Result<void> Results::settle() {
  const GroupOptions& group = context_.options.group;
  if ((!producer_ || broken_) && (group.to || group.dead_letter)) TRY(open());
  if (!in_doubt_) return {};
  TRY_ASSIGN(const bool took_effect, producer_->settle());
  in_doubt_ = false;
  if (!took_effect) return {};
  producer_->discard();
  committed();
  return {};
}

Result<void> Results::send(TopicProducer& to, PartitionId partition, const ProducerRecord& record) {
  holds_records_ = true;
  staged_bytes_ += record.bytes() + kRecordFraming;
  if (to.send(partition, record)) return {};
  TRY(producer_->finish());
  return fail(Errc::kCancelled, "cancelled");
}

const Results::Route& Results::route_of(int lane) {
  if (route_.lane == lane) return route_;
  route_ = {lane, topic_};
  if (context_.upstream == nullptr) return route_;
  const auto& route = context_.upstream->routes.at(context_.subscription.find(lane)->at().topic);
  if (route.to != topic_->name()) route_.topic = other_outputs_.at(route.to);
  route_.partition = route.partition;
  return route_;
}

std::optional<PartitionId> Results::partition_of(const ProducerRecord& record,
                                                 std::optional<PartitionId> named,
                                                 const TopicProducer& topic, const Origin& origin) {
  const auto like_input_if = [&](bool like) {
    return like ? std::optional(topic.partition_like(origin.partition)) : std::nullopt;
  };
  switch (route_of(origin.lane).partition) {
    case ResultPartition::kNamedOrLikeInput:
      return named ? named : like_input_if(origin.kept != nullptr && !record.key);
    case ResultPartition::kNamed:
      return named;
    case ResultPartition::kByKey:
      return like_input_if(!record.key);
    case ResultPartition::kInputUnlessMoved:
      if (named && named != origin.partition) return named;
      return like_input_if(!record.key || (origin.kept != nullptr ? record.key == origin.kept->key
                                                                  : named && origin.same_key));
    case ResultPartition::kInput:
      break;
  }
  return like_input_if(true);
}

TopicProducer& Results::output_for(const ParsedRecord& parsed, int lane) {
  if (!parsed.topic || *parsed.topic == checked_topic_ || context_.upstream != nullptr)
    return *route_of(lane).topic;
  if (const auto other = other_outputs_.find(*parsed.topic); other != other_outputs_.end())
    return *other->second;
  checked_topic_ = *parsed.topic;
  if (checked_topic_ != topic_->name() && context_.subscription.readers(checked_topic_).empty() &&
      !std::exchange(warned_of_topic_, true))
    context_.notice(
        fmt::format("warning: a result names the topic {}, but goes to '{}'; to write "
                    "to both, give --to for each, or --state for a state topic",
                    in_quotes(checked_topic_), topic_->name()));
  return *topic_;
}

Result<void> Results::add(const ParsedRecord& parsed, Framer& framer, const Origin& origin,
                          bool send) {
  const JsonRecordParser* const json = framer.json();
  if (!parsed.value_given && !framing_.tombstones)
    return framer.bad(Errc::kInvalid, json->missing_value());
  ProducerRecord record{parsed.timestamp.value_or(kNoTimestamp), parsed.key, parsed.value,
                        parsed.headers, origin_of(origin.lane, origin.offset)};
  if (state && parsed.topic == *context_.options.group.state) {
    if (!parsed.key_given && origin.kept != nullptr) record.key = origin.kept->key;
    if (const auto valid = state->check(origin.partition, record); !valid)
      return framer.bad(valid.error().code, valid.error().context);
    if (send) state->update(origin.partition, record);
    staged_results_ += send ? 1 : 0;
    return {};
  }
  TopicProducer& topic = output_for(parsed, origin.lane);
  if (const RecordCopy* const kept = origin.kept) {
    if (!parsed.timestamp) record.timestamp = kept->timestamp;
    if (!parsed.key_given) record.key = kept->key;
    if (!parsed.headers_given && !kept->headers.empty()) {
      headers_.clear();
      for (const auto& [name, value] : kept->headers)
        headers_.push_back({name, value});
      record.headers = headers_;
    }
  }
  if (record.timestamp == kNoTimestamp) record.timestamp = SystemClock().now();
  if (context_.upstream != nullptr && context_.upstream->shape)
    if (const auto done = context_.upstream->shape(origin.offset, record); !done)
      return framer.bad(done.error().code, done.error().context);
  if (const GroupOptions& group = context_.options.group; group.encoder) {
    std::string_view text;
    if (const auto done = group.encoder->encode_value(topic.name(), record.value, text); !done)
      return framer.bad(done.error().code, done.error().context);
    group.encoder->drop_schema_ids(record.headers);
  }
  const auto partition =
      topic.assign(record, partition_of(record, parsed.partition, topic, origin), {});
  if (!partition) return framer.bad(partition.error().code, partition.error().context);
  if (!send) return {};
  if (context_.options.schemas.key && parsed.key && !std::exchange(warned_of_key_schema_, true))
    context_.notice(
        "warning: the key of a result is stored as text, without --key-schema; to keep the "
        "original key, leave it out of the result and use --stream or --keep-metadata");
  if (json == nullptr && (parsed.value == "{" || parsed.value == "[") &&
      !std::exchange(warned_of_fragments_, true))
    context_.notice(
        "warning: the command seems to print indented JSON, and each line of it becomes a record; "
        "make it print one line for each value, as with jq -c");
  ++staged_results_;
  if (json != nullptr && !json->warning().empty())
    context_.common.say("warning: " + framer.place() + ": " + json->warning());
  if (!origin.same_key && parsed.partition && record.key && !warned_of_key_ &&
      topic.partition_for(record.key) != *partition) {
    warned_of_key_ = true;
    context_.common.say(
        fmt::format("warning: a result with a changed key keeps partition {}, so records with that "
                    "key may be spread over partitions; remove the field, as with jq's "
                    "del(.partition)",
                    partition->value()));
  }
  return this->send(topic, *partition, record);
}

Result<bool> Results::add_plain(std::string_view value, const Origin& origin) {
  const RecordCopy& kept = *origin.kept;
  const ProducerRecord record{
      kept.timestamp, kept.key, value, {}, origin_of(origin.lane, kept.offset)};
  TopicProducer& topic = *route_of(origin.lane).topic;
  if (framing_.key_delimiter || framing_.null_marker || context_.options.group.encoder ||
      (context_.upstream != nullptr && context_.upstream->shape) || !kept.headers.empty() ||
      kept.timestamp == kNoTimestamp || value.size() == 1 || (!kept.key && topic.needs_key()) ||
      record.bytes() > std::min(framing_.record_bytes_max, topic.record_bytes_max()))
    return false;
  ++staged_results_;
  const auto partition = partition_of(record, std::nullopt, topic, origin);
  TRY(send(topic, partition ? *partition : topic.partition_for(record.key), record));
  return true;
}

void Results::warn_if_split(const TopicPartition& at, const RecordView& record) {
  const ConsumeOptions& options = context_.options;
  if (!options.group.to || options.json || options.format || warned_of_split_) return;
  const auto has = [](const std::optional<std::string_view>& text, std::string_view delimiter) {
    return text && !delimiter.empty() && text->find(delimiter) != std::string_view::npos;
  };
  const bool key = options.key_delimiter && has(record.key, *options.key_delimiter);
  warned_of_split_ = key || (options.group.batch > 1 && has(record.value, options.delimiter));
  if (warned_of_split_)
    context_.notice(fmt::format(
        "warning: {}: the {} contains its delimiter, so results may be split there; use -J",
        context_.place(at, record.offset), key ? "key" : "value"));
}

Result<void> Results::copy(const ConsumedPartition& from) {
  const RecordView& r = from.record();
  const ProducerRecord record{r.timestamp == kNoTimestamp ? SystemClock().now() : r.timestamp,
                              r.key, r.value, *r.headers};
  const bool keeps_partition = !r.key || from.topic_partitions == topic_->partition_count();
  const auto partition = topic_->assign(
      record,
      keeps_partition ? std::optional(topic_->partition_like(from.at().partition)) : std::nullopt,
      {});
  if (partition) return send(*topic_, *partition, record);
  return fail(partition.error().code, fmt::format("--to: cannot copy {} offset {}: {}", from.name(),
                                                  r.offset.value(), partition.error().context));
}

Result<void> Results::set_aside(DeadLetter letter) {
  const auto& limit = context_.options.group.max_failures;
  if (++failures_ == kFailuresWarned && !limit)
    context_.common.say(
        fmt::format("warning: {} records in a row have failed, and the rest may follow them into "
                    "'{}'; --max-failures N stops instead, and --retry-on waits for an outage",
                    failures_, *context_.options.group.dead_letter));
  if (!limit) return add_dead_letter(letter);
  held_.push_back(std::move(letter));
  if (failures_ < *limit) {
    const DeadLetter& last = held_.back();
    if (failures_ == 1 && context_.options.follow)
      context_.notice(fmt::format("{}: {}; it is dead-lettered once another record succeeds",
                                  context_.place(last.at, last.record.offset), last.failure.text));
    return {};
  }
  const auto held = std::exchange(held_, {});
  return fail(
      Errc::kCancelled,
      fmt::format("--max-failures: {} record{} in a row failed, and none of them is committed "
                  "or dead-lettered; the first is {}: {}",
                  failures_, failures_ == 1 ? "" : "s",
                  context_.place(held.front().at, held.front().record.offset),
                  held.front().failure.text));
}

Result<void> Results::end_failures() {
  // Nothing may be committed past the records that have stopped the command.
  if (failures_ >= context_.options.group.max_failures.value_or(INT64_MAX))
    return fail(Errc::kCancelled, "stopped by --max-failures");
  failures_ = 0;
  if (held_.empty()) return {};
  for (const DeadLetter& letter : std::exchange(held_, {})) {
    if (context_.subscription.find(letter.id) == nullptr) {
      context_.give_back(1);
    } else if (const auto added = add_dead_letter(letter); !added) {
      return spoil(added.error());
    }
  }
  return {};
}

std::optional<Error> Results::refusal(const ConsumedPartition& p) const {
  if (refusals_.empty()) return std::nullopt;
  const auto found = refusals_.find({p.at(), p.record().offset});
  return found == refusals_.end() ? std::nullopt : std::optional(found->second);
}

/// Whether the records are to be processed again, to find and set aside one whose result a broker
/// has refused. It refuses whole batches.
bool Results::trace_refusal(const Error& error) {
  if (dead_letters_ == nullptr || topic_ == nullptr || !is_bad_record(error) ||
      staged_records_ == 0 || context_.counted() || pending_signal() != 0)
    return false;
  if (staged_records_ > 1) {
    suspects_ = staged_records_;
    narrowed_ = std::max<std::int64_t>(std::min(suspects_, narrowed_.value_or(suspects_)) / 2, 1);
    return true;
  }
  narrowed_.reset();
  const ConsumedPartition* const p = context_.subscription.find(last_done_.lane);
  return p != nullptr &&
         refuse(p->at(), last_done_.next - 1,
                {error.code, 0, "the broker has refused its result: " + error.message()});
}

Result<void> Results::add_dead_letter(const DeadLetter& letter) {
  const GroupOptions& group = context_.options.group;
  const auto& [id, at, original, failure] = letter;
  const CommandEnd& end = failure.end;
  std::vector<std::pair<std::string_view, std::string>> facts;
  if (context_.reads_files()) {
    const auto [file, line] = context_.upstream->file_and_line(original.offset);
    if (!file.empty()) facts.emplace_back("spool.dlq.file", file);
    facts.emplace_back("spool.dlq.line", std::to_string(line));
  } else {
    facts = {{"spool.dlq.topic", at.topic},
             {"spool.dlq.partition", std::to_string(at.partition.value())},
             {"spool.dlq.offset", std::to_string(original.offset.value())},
             {"spool.dlq.timestamp", std::to_string(original.timestamp.value())}};
  }
  if (group.name) facts.emplace_back("spool.dlq.group", *group.name);
  facts.emplace_back("spool.dlq.exit-status", std::to_string(end.status));
  facts.emplace_back("spool.dlq.attempts", std::to_string(failure.attempts));
  std::vector<HeaderView> headers;
  for (const auto& [name, value] : original.headers)
    if (!name.starts_with(kDeadLetterPrefix) ||
        (context_.reads_files() && name == "spool.dlq.truncated"))
      headers.push_back({name, value});
  for (const auto& [name, value] : facts)
    headers.push_back({name, value});
  if (end.status == 0) headers.push_back({"spool.dlq.error", failure.text});
  if (!end.errors.empty()) headers.push_back({"spool.dlq.stderr", end.errors});
  ProducerRecord record{dead_letter_timestamp(original.timestamp, dead_letters_->config()),
                        original.key, original.value, headers, origin_of(id, original.offset)};
  if (!end.errors.empty() && record.bytes() > dead_letters_->record_bytes_max())
    record.headers = record.headers.first(headers.size() - 1);
  const auto partition = dead_letters_->assign(record, std::nullopt, {});
  if (!partition)
    return fail(partition.error().code,
                fmt::format("--dead-letter: cannot write to '{}': {}; {}", *group.dead_letter,
                            partition.error().context, context_.uncommitted(at, original.offset)));
  notices_.push_back(fmt::format("{}: {}; sent to '{}'", context_.place(at, original.offset),
                                 failure.text, *group.dead_letter));
  TRY(send(*dead_letters_, *partition, record));
  complete(id, original.offset + 1, 0);
  return {};
}

void Results::complete(int id, Offset next, std::int64_t records) {
  staged_records_ += records;
  if (records > 0) last_done_ = {id, next};
  staged_[id] = std::max(staged_[id], next);
  if (!context_.options.group.to && !holds_records_) committed();
}

bool Results::due() const {
  const std::int64_t ms = steady_ms() - committed_ms_;
  return !notices_.empty() || fills_link() || ms >= Committer::kTickMs ||
         (ms >= kCaughtUpCommitMs && !context_.has_input());
}

void Results::committed() {
  for (const auto& [id, next] : std::exchange(staged_, {})) {
    ConsumedPartition* const p = context_.subscription.find(id);
    if (p == nullptr) continue;
    p->processed = next;
    refusals_.erase(refusals_.lower_bound({p->at(), Offset(0)}),
                    refusals_.lower_bound({p->at(), next}));
    context_.committer.done(id, next);
    context_.subscription.consume_skipped(*p);
  }
  const GroupOptions& group = context_.options.group;
  const std::int64_t records = std::exchange(staged_records_, 0);
  const std::int64_t results = std::exchange(staged_results_, 0);
  suspects_ -= records;
  if (suspects_ <= 0) narrowed_.reset();
  Account& account = context_.account();
  // What a command prints by itself is not seen, so each of its records counts as a result.
  if (group.exec) account.process(records, group.to || group.stream ? results : records);
  if (!group.exec) account.write(records);
  account.dead_letter(std::ssize(notices_));
  if (account.totals().processed >= kFruitlessRecords ||
      (context_.options.follow && !context_.has_input()))
    warn_if_fruitless();
  for (const std::string& text : std::exchange(notices_, {}))
    context_.notice(text);
  holds_records_ = refused_ = false;
  staged_bytes_ = 0;
  if (producer_) bytes_max_ = producer_->transaction_bytes_max();
  if (state) state->committed();
  waiting_.reset();
  committed_ms_ = steady_ms();
  if (topic_ != nullptr) topic_->rotate();
  for (const auto& [name, other] : other_outputs_)
    other->rotate();
}

void Results::warn_if_fruitless() {
  const Account::Totals t = context_.account().totals();
  const auto& to = context_.options.group.to;
  if (!to || t.processed == 0 || t.written > 0 || std::exchange(warned_of_nothing_, true)) return;
  context_.notice(fmt::format(
      "warning: the command succeeded on {} record{} and printed nothing for '{}'; if it is a "
      "shell pipe, only the status of its last program counts",
      t.processed, t.processed == 1 ? "" : "s", *to));
}

void Results::discard() {
  context_.give_back(std::exchange(staged_records_, 0) + std::ssize(notices_));
  staged_results_ = 0;
  staged_bytes_ = 0;
  if (state) state->discard();
  if (std::exchange(holds_records_, false) && producer_) producer_->discard();
  staged_.clear();
  notices_.clear();
}

Result<void> Results::spoil(const Error& error) {
  spoiled_ = true;
  staged_.clear();
  return fail(error);
}

/// As after a crash: the group's offsets decide what is processed again.
void Results::abandon() {
  for (const auto& [id, next] : staged_)
    context_.subscription.reassign(id);
  discard();
  refused_ = in_doubt_ = false;
  waiting_.reset();
}

Result<void> Results::try_commit() {
  TRY(settle());
  if (staged_.empty()) return {};
  Subscription& subscription = context_.subscription;
  if (std::ranges::any_of(staged_, [&](const auto& s) { return !subscription.find(s.first); })) {
    abandon();
    return producer_->abort_transaction();
  }
  refused_ = true;
  if (state) {
    holds_records_ = true;
    if (!state->send()) TRY(producer_->finish());
  }
  // An older offset that was committed after a transaction in doubt would rewind the group, and the
  // transaction's records could be written twice. So older offsets go first.
  const auto flushed = [&](const auto& s) {
    return context_.committer.up_to_date(s.first, Extent::kTaken);
  };
  if (!std::ranges::all_of(staged_, flushed)) TRY(context_.committer.commit_now());
  if (!std::ranges::all_of(staged_, flushed)) return {};
  std::vector<LaneCommit> commits;
  for (const auto& [id, next] : staged_)
    commits.push_back({id, next});
  const auto done = context_.committer.commit_by(
      commits, [&](const auto& all) { return subscription.commit(all, producer_.get()); });
  in_doubt_ = !done;
  if (done) committed();
  if (done || done.error().code == Errc::kRebalancing) return {};
  if (trace_refusal(done.error())) {
    (void)producer_->abort_transaction();  // else its timeout does
    abandon();
    broken_ = true;
    return {};
  }
  if (!subscription.outlasts(done.error(), true)) return done;
  context_.notice(done.error().message() + "; continuing from the committed offsets");
  abandon();
  broken_ = true;
  return {};
}

Result<void> Results::commit() {
  if (staged_.empty()) return {};
  const auto done = try_commit();
  if (refused_ && !waiting_) waiting_.emplace("the group to accept a commit");
  if (done || context_.subscription.outlasts(done.error())) return {};
  // The loop drops the partitions of a deleted topic, and the next call finds them lost.
  const bool input_deleted =
      done.error().code == Errc::kDeleted && context_.subscription.has_deleted();
  return input_deleted ? Result<void>() : spoil(done.error());
}

Result<void> Results::finish() {
  Result<void> result = commit();
  for (const std::int64_t since = steady_ms(); result && !empty();) {
    if (steady_ms() - since > kFinalCommitMs || signal_overdue())
      return fail(Errc::kTimeout,
                  "the group is rebalancing: the last results are not stored and their offsets are "
                  "not committed; run again to retry");
    wait_for({}, Committer::kPipeTickMs);
    result = context_.subscription.poll_group();
    if (result) result = commit();
  }
  context_.give_back(std::ssize(std::exchange(held_, {})));
  if (producer_) (void)producer_->close();  // all that counts is committed
  warn_if_fruitless();
  if (const std::int64_t n = context_.account().totals().dead_lettered;
      n > 0 && !context_.reads_files())
    context_.notice(fmt::format("{} record{} dead-lettered to '{}'", n, n == 1 ? "" : "s",
                                *context_.options.group.dead_letter));
  return result;
}

}  // namespace spool
