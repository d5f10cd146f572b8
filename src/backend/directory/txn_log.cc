#include "backend/directory/txn_log.h"

#include <fmt/format.h>

namespace spool::client {

namespace {

using kafka::kTransactionTopic;

constexpr std::size_t kChunk = std::size_t{1} << 18;

}  // namespace

/// False when the topic does not exist.
Result<bool> TxnLog::open_topic() {
  if (topic_) return true;
  auto found = store_.find_topic(std::string(kTransactionTopic));
  if (!found && found.error().code == Errc::kNotFound) return false;
  if (!found) return fail(found.error());
  topic_ = std::move(*found);
  return true;
}

Result<void> TxnLog::make_topic() {
  TRY_ASSIGN(const bool there, open_topic());
  if (there) return {};
  TopicConfig config;
  TRY(config.set("cleanup.policy", "compact"));
  TRY(config.set("segment.bytes", kafka::kTransactionSegmentBytes));
  auto made = store_.create_topic(std::string(kTransactionTopic), 1, config);
  if (!made && made.error().code != Errc::kExists) return fail(made.error());
  TRY_ASSIGN(const bool now, open_topic());
  if (now) return {};
  return fail(Errc::kNotFound, fmt::format("topic '{}' was deleted", kTransactionTopic));
}

TxnLog::Part& TxnLog::part(PartitionId number) {
  auto& slot = parts_[number];
  if (!slot) {
    slot = std::make_unique<Part>();
    slot->place = store_.place(*topic_, number);
    slot->stream.emplace(store_.env(), slot->place, Offset(0),
                         RecordStream::Options{.read_committed = false, .chunk_bytes = kChunk});
  }
  return *slot;
}

/// By the same rule as for groups.
TxnLog::Part& TxnLog::part_of(const std::string& id) {
  return part(offsets_partition(id, topic_->partitions.back().value() + 1));
}

Appender& TxnLog::appender_of(Part& part) {
  if (!part.appender) part.appender = std::make_unique<Appender>(store_.env(), part.place);
  return *part.appender;
}

Result<void> TxnLog::catch_up(Part& part) {
  for (;;) {
    const auto step = part.stream->next();
    if (!step && step.error().code == Errc::kCorrupt) {
      store_.env().reporter.warning(
          "some transaction state may be missing: " + step.error().summary(), step.error().hints);
      part.stream->skip_damage();
      continue;
    }
    if (!step) return fail(step.error());
    if (*step != RecordStream::Step::kRecord) return {};
    const RecordView& r = part.stream->record();
    if (!r.key) continue;
    const auto key = kafka::read_transaction_key(as_bytes(*r.key));
    if (!key) continue;  // of a later version: nothing that we have begun
    const std::string id(key->transactional_id);
    if (!r.value) {
      part.known.erase(id);
      continue;
    }
    auto record = kafka::decode_transaction(*r.value);
    if (!record)
      return fail(Errc::kUnsupported, fmt::format("{}: offset {}: {}", part.place.name(),
                                                  r.offset.value(), record.error().message()));
    part.known.insert_or_assign(id, Known{std::move(*record), r.offset});
  }
}

Result<const TxnLog::Known*> TxnLog::find(const std::string& id) {
  TRY_ASSIGN(const bool there, open_topic());
  if (!there) return nullptr;
  Part& from = part_of(id);
  TRY(catch_up(from));
  const auto found = from.known.find(id);
  return found == from.known.end() ? nullptr : &found->second;
}

Result<TxnLog::All> TxnLog::all() {
  All out;
  TRY_ASSIGN(const bool there, open_topic());
  if (!there) return out;
  for (const PartitionId p : topic_->partitions) {
    Part& from = part(p);
    TRY(catch_up(from));
    out.insert(from.known.begin(), from.known.end());
  }
  return out;
}

Result<void> TxnLog::put(const std::string& id, const kafka::TxnRecord& record, Offset after,
                         bool synced) {
  TRY(make_topic());
  Part& to = part_of(id);
  TRY_ASSIGN(const auto encoded, kafka::encode_transaction(id, &record));
  builder_.reset();
  builder_.add(store_.env().clock.now(), encoded.key, encoded.value);
  TRY_ASSIGN(const MutableBytes batch, builder_.seal(Codec::kNone, nullptr));
  const auto appended = appender_of(to).append(batch, [&]() -> Result<void> {
    TRY(catch_up(to));
    const auto newest = to.known.find(id);
    if ((newest == to.known.end() ? Offset(-1) : newest->second.at) == after) return {};
    return fail(Errc::kConflict,
                fmt::format("the transaction of '{}' was ended by another process", id));
  });
  TRY(appended);
  return synced ? to.appender->sync() : Result<void>();
}

Result<std::int32_t> TxnLog::epoch(const std::string& id) {
  Part& of = part_of(id);
  if (!of.appender) TRY(appender_of(of).open());
  return of.appender->end().epoch.value();
}

}  // namespace spool::client
