#include "engine/sources/topics/table_loader.h"

#include <fmt/format.h>

#include "backend/deletion/broker_defaults.h"
#include "backend/signals.h"
#include "base/long_wait.h"
#include "base/shell_words.h"
#include "engine/sources/topics/compaction_race_check.h"
#include "engine/sources/topics/record_decoder.h"
#include "format/confluent_frame.h"
#include "format/jq/query_settings.h"
#include "format/json_string.h"
#include "runtime/process_limits.h"

namespace spool {
namespace {

constexpr int kOpenTransactionPollMs = 20;
/// A fetcher that is never read claims so many peers, and so gets no memory to read ahead.
constexpr std::size_t kWatchPeers = SIZE_MAX;

Error lookup_error(const Error& error) {
  if (error.code == Errc::kCancelled) return error;
  return error.at("--lookup")
      .with_hint(error.code == Errc::kDenied
                     ? "the job needs the operations Describe and Read on the table's topic"
                     : "");
}

/// Returns the configs that a broker applies to the topic. Returns nullopt if they may not be read,
/// and for a directory without a running broker.
Result<std::optional<EffectiveConfigs>> configs_at_broker(Backend& backend,
                                                          const TopicInfo& topic) {
  if (backend.store() != nullptr) return served_configs(backend, topic.name);
  TRY_ASSIGN(const auto admin, backend.admin());
  std::vector<TopicInfo> topics{topic};
  TRY_ASSIGN(TopicDescription described, std::move(admin->describe_topics(topics).front()));
  return std::move(described.configs);
}

/// Fails if the broker's default retention deletes the rows of a table that has lost some. The
/// rows of a topic that sets its own retention are meant to expire.
Result<void> check_lost_rows(Backend& backend, const TopicInfo& topic) {
  TRY_ASSIGN(const auto configs, configs_at_broker(backend, topic));
  if (!configs) return {};
  TopicConfig config;
  for (const auto& [name, effective] : *configs) {
    const bool is_retention = name == "retention.ms" || name == "retention.bytes";
    if (is_retention && effective.source == "topic") return {};
    config.keep(name, effective.value);
  }
  const bool limits_age = config.is_set("retention.ms") && config.retention_ms() >= 0;
  const bool limits_size = config.retention_bytes() >= 0;
  if (config.compacts() || !config.deletes() || (!limits_age && !limits_size)) return {};

  std::string retention = fmt::format("retention.ms={}", limits_age ? config.retention_ms() : -1);
  if (limits_size) retention += fmt::format(" -c retention.bytes={}", config.retention_bytes());
  const auto alter = [&](std::string_view change) {
    return spool_command(fmt::format("topics alter {} -c {} -y", topic.name, change));
  };
  return fail(
      Errc::kOutOfRange,
      fmt::format("'{}' is not compacted, has the broker's default retention, and has lost "
                  "its oldest records",
                  topic.name),
      {"to keep every row, load any missing ones, and run: " + alter("cleanup.policy=compact"),
       "if its rows are meant to expire, run: " + alter(retention)});
}

/// Lets the cache misses of a batch overlap, which are most of the time of LookupTable::put().
void prefetch_rows(const LookupTable& table, RecordIterator records) {
  while (const RecordView* const record = records.next())
    if (record->key) table.rows().prefetch_slot(StringTable::hash_of(*record->key));
}

}  // namespace

Result<std::unique_ptr<TableLoader>> TableLoader::open(Backend& backend,
                                                       const ConsumerOptions& like,
                                                       const schema::SerdeOptions& schemas,
                                                       bool is_needed_at_once) {
  auto out = std::make_unique<TableLoader>();
  out->backend_ = &backend;
  out->bytes_max_ = usable_memory() / 2;
  TRY_ASSIGN(out->serdes_, schema::open_registry_serdes(schemas, like.reporter));
  TRY_ASSIGN(out->consumer_, backend.consumer({.follow = like.follow,
                                               .record_headers = out->serdes_.value != nullptr,
                                               .timeout_ms = like.timeout_ms,
                                               .reporter = like.reporter}));
  for (const auto& table : query_tables()) {
    TRY_ASSIGN(TopicInfo topic, out->consumer_->find_topic(table->topic()).map_error(lookup_error));
    out->sources_.push_back({std::move(topic), table});
  }
  // Destroying a million rows at exit would take a seventh of the time of loading them.
  [[maybe_unused]] static const auto* const kept = new auto(query_tables());
  // Most runs of a job under cron may find no record.
  if (like.follow || !like.commits || is_needed_at_once) TRY(out->catch_up(true));
  return out;
}

Result<void> TableLoader::check_usable(const Source& source) const {
  const std::string& name = source.topic.name;
  const auto is_cut = [](const auto& reader) { return reader->fetcher->log_start > Offset(0); };
  if (std::ranges::any_of(source.readers, is_cut)) TRY(check_lost_rows(*backend_, source.topic));
  if (source.has_records && !source.has_keys)
    return fail(Errc::kInvalid, fmt::format("no record of '{}' has a key", name),
                {"load the table with --key-from PATH or -K"});
  if (source.table->some_key() && !source.has_text)
    return fail(Errc::kInvalid, fmt::format("the values of '{}' are binary", name),
                {serdes_.value ? "" : "for rows in a registry's framing, add --schema-registry URL",
                 "to make a table of JSON, consume it with -g, --value-schema, --jq . and --to"});
  return {};
}

/// Adds readers for the partitions that the topic has gained.
Result<void> TableLoader::add_partitions(Source& source) {
  TRY_ASSIGN(const TopicInfo now, consumer_->find_topic(source.topic.name));
  if (now.id && source.topic.id && now.id != source.topic.id) return fail(topic_deleted(now.name));
  for (std::size_t i = source.readers.size(); i < now.partitions.size(); ++i) {
    auto p = std::make_unique<TablePartition>(*consumer_, now, now.partitions[i]);
    // A cluster tells the ends of all partitions in one request, but a directory searches each.
    if (consumer_->options.follow && !p->fetcher->on_cluster()) {
      p->watch = consumer_->fetcher(now, now.partitions[i]);
      TRY(p->watch->seek(Offset(0), Access::kInterleaved, kWatchPeers));
    }
    source.readers.push_back(std::move(p));
  }
  return {};
}

/// Returns the readers of the partitions that may have changed since they were last read.
Result<std::vector<PartitionReader*>> TableLoader::changed_partitions() {
  for (Source& source : sources_)
    TRY(add_partitions(source));
  if (backend_->store() != nullptr) {
    WaitSet unused;
    consumer_->prepare_wait(unused);  // Without this, poll() may put off its look.
    TRY(consumer_->poll());
  }
  std::vector<PartitionReader*> out;
  for (Source& source : sources_)
    for (const auto& p : source.readers) {
      if (!p->watch || std::exchange(p->watch->ready, false)) p->is_current = false;
      if (!p->is_current) out.push_back(p.get());
    }
  return out;
}

Result<void> await_transactions(Consumer& consumer, Fetcher& log) {
  std::optional<LongWait> waiting;
  const std::int64_t since_ms = steady_ms();
  for (const Offset end = log.high_watermark; log.last_stable < end;) {
    if (!waiting) waiting.emplace("a transaction in the table " + log.name() + " to end");
    if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
    if (const auto& timeout = consumer.options.timeout_ms;
        timeout && steady_ms() - since_ms >= *timeout)
      return fail(
          Errc::kTimeout,
          fmt::format("a transaction in {} is still open after {} ms", log.name(), *timeout),
          {"to see it, run: " + spool_command("topics describe " + log.at.topic)});
    wait_for({}, kOpenTransactionPollMs);
    TRY(consumer.load_offsets({&log}, {.last_stable = true}));
  }
  return {};
}

/// Puts the reader's record into the table. A value that cannot be decoded stays as it is, and so
/// fails only the records that need it. Such a key is an error, because it may replace any row.
Result<void> TableLoader::apply(Source& source, const PartitionReader& reader) {
  const RecordView& record = reader.record();
  source.has_records = true;
  if (!record.key) return {};
  source.has_keys = true;
  LookupTable::Change change{*record.key, record.value, reader.at().partition.value(),
                             record.timestamp.value()};
  const std::string& topic = source.topic.name;
  if (auto key = record.key;
      serdes_.key && schema::is_framed(*record.headers, schema::kKeySchemaIdHeader, *key)) {
    if (const auto done = decode_in_place(serdes_.key.get(), topic, record, key, key_); !done)
      return fail(done.error().at(fmt::format("{} offset {}: cannot decode the key", reader.name(),
                                              record.offset.value())));
    if (auto text = unquote_json(key_)) key_ = std::move(*text);
    change.key = key_;
  }
  if (serdes_.value && record.value &&
      schema::is_framed(*record.headers, schema::kValueSchemaIdHeader, *record.value)) {
    const auto done = decode_in_place(serdes_.value.get(), topic, record, change.value, value_);
    if (!done && done.error().code != Errc::kInvalid) return done;
    if (done) change.type = find_json_type(value_);
  }
  source.has_text = source.has_text || (change.value && is_text_row(*change.value));
  source.table->put(change);
  return {};
}

Result<void> TableLoader::check_memory() const {
  std::size_t bytes = 0;
  const LookupTable* largest = sources_.front().table.get();
  for (const Source& source : sources_) {
    bytes += source.table->bytes();
    if (source.table->bytes() > largest->bytes()) largest = source.table.get();
  }
  if (bytes <= bytes_max_) return {};
  return fail(
      Errc::kIo,
      fmt::format("'{}' {} more than {} MiB, which is half of the memory", largest->topic(),
                  sources_.size() > 1 ? "and the other tables need" : "needs", bytes_max_ >> 20),
      {"copy only the fields that you need into another topic, with --jq and --to"});
}

/// Reads from the reader's start to its end. After a failure, the next call continues there.
Result<void> TableLoader::read(PartitionReader& reader) {
  if (reader.start >= reader.end) return {};
  Source& source =
      *std::ranges::find(sources_, reader.at().topic, [](const Source& s) { return s.topic.name; });
  TRY(reader.open(reader.start, Access::kMerged, 1));
  for (;;) {
    const bool begins_batch = reader.between_batches();
    TRY_ASSIGN(const bool got, reader.next());
    if (!got) break;
    if (const RecordIterator* const rest = begins_batch ? reader.rest_of_batch() : nullptr)
      prefetch_rows(*source.table, *rest);
    TRY(apply(source, reader));
    ++records_read_;
    reader.start = reader.position();
    if (!reader.between_batches()) continue;
    if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
    if (source.readers.size() == 1) source.table->forget_deleted();
    TRY(check_memory());
  }
  reader.start = std::max(reader.start, reader.position());
  reader.close();
  return {};
}

Result<void> TableLoader::read_to_ends(bool awaits_transactions) {
  CompactionRaceCheck compaction_race(*backend_, *consumer_);
  TRY_ASSIGN(const auto changed, changed_partitions());
  if (changed.empty()) return {};
  TRY(consumer_->load_offsets(fetchers_of(changed), {.last_stable = true}));
  for (PartitionReader* const reader : changed) {
    if (awaits_transactions) TRY(await_transactions(*consumer_, *reader->fetcher));
    reader->start = std::max(reader->start, reader->fetcher->log_start);
    reader->end = reader->fetcher->last_stable;
    compaction_race.add(*reader);
  }
  records_read_ = 0;
  for (auto unread = changed; !unread.empty();) {
    for (PartitionReader* const reader : unread)
      TRY(read(*reader));
    TRY_ASSIGN(unread, compaction_race.read_on(records_read_));
  }
  for (PartitionReader* const reader : changed)
    static_cast<TablePartition*>(reader)->is_current =
        reader->start >= reader->fetcher->high_watermark;
  for (Source& source : sources_)
    source.table->forget_deleted();
  return {};
}

Result<void> TableLoader::catch_up(bool awaits_transactions) {
  auto done = read_to_ends(awaits_transactions);
  caught_up_ms_ = steady_ms();
  for (const Source& source : sources_)
    if (done && !is_loaded_) done = check_usable(source);
  is_loaded_ = is_loaded_ || done.has_value();
  return std::move(done).map_error(lookup_error);
}

Result<void> TableLoader::catch_up_if_idle() {
  return steady_ms() - caught_up_ms_ < kIdleMs ? Result<void>() : catch_up(false);
}

Result<void> TableLoader::cover(std::list<ConsumedPartition>& inputs, ConsumedPartition* current) {
  if (!is_loaded_ && current == nullptr) return {};
  // These offsets are taken before the tables are read, so all records below them are older.
  std::vector<std::pair<ConsumedPartition*, Offset>> ends;
  // The follower of a directory does not know its last stable offsets. That of a cluster learns
  // them from each fetch.
  const auto knows_end = [&](const ConsumedPartition& p) {
    return !consumer_->options.follow || p.fetcher->on_cluster();
  };
  for (ConsumedPartition& p : inputs)
    if (knows_end(p)) ends.emplace_back(&p, p.fetcher->last_stable);
  if (current != nullptr) ends.emplace_back(current, current->batch().next_offset());
  // One catch-up then serves all partitions that have records waiting.
  std::map<std::string, TopicInfo> topics;
  std::vector<std::pair<ConsumedPartition*, std::unique_ptr<Fetcher>>> waiting;
  std::vector<Fetcher*> logs;
  for (ConsumedPartition& p : inputs) {
    if (knows_end(p) || (&p != current && !p.has_records())) continue;
    const auto [topic, is_new] = topics.try_emplace(p.at().topic);
    if (is_new) {
      TRY_ASSIGN(topic->second, consumer_->find_topic(topic->first));
    }
    waiting.emplace_back(&p, consumer_->fetcher(topic->second, p.at().partition));
    logs.push_back(waiting.back().second.get());
  }
  if (!logs.empty()) TRY(consumer_->load_offsets(logs, {.last_stable = true}));
  for (const auto& [p, log] : waiting)
    ends.emplace_back(p, log->last_stable);
  TRY(catch_up(true));
  for (const auto& [p, end] : ends)
    p->covered = std::max(p->covered, end);
  return {};
}

}  // namespace spool
