#include "engine/sources/tables/table_topic.h"

#include <fmt/format.h>
#include <xxhash.h>

#include "backend/signals.h"
#include "format/escapes.h"

namespace spool {
namespace {

/// What a comparison knows of a key, as KeyIndex::Entry::state.
enum KeyState : std::uint8_t {
  kKeyIsNew,
  kKeyIsMisplaced,  ///< It has records only in other partitions, from before some were added.
  kKeyIsStored,     ///< The entry's number is the hash of its value.
  kKeyIsDeleted,
  kKeyIsInTable,
};

bool is_live_key(const KeyIndex::Entry& entry) {
  return entry.state == kKeyIsStored || entry.state == kKeyIsMisplaced;
}

std::uint64_t hash_of_value(std::string_view value, std::span<const HeaderView> headers) {
  std::uint64_t out = XXH3_64bits(value.data(), value.size());
  for (const auto& [name, text] : headers)
    if (text && is_row_mark(name)) out ^= XXH3_64bits(text->data(), text->size());
  return out | 1;
}

Result<void> stop_at_signal() {
  return pending_signal() == 0 ? Result<void>() : fail(Errc::kCancelled, "cancelled");
}

}  // namespace

TableTopic::TableTopic(const CaptureContext& context, CaptureCommits& commits, TopicProducer& topic)
    : context_(context),
      commits_(commits),
      topic_(topic),
      rows_(context.backend, topic.info(), [this] {
        return keep_alive && pending_signal() == 0 ? keep_alive() : stop_at_signal();
      }) {}

Error TableTopic::about_row(const Error& error) const {
  return error.at(fmt::format("topic '{}', key {}", topic_.name(), in_quotes(*record_.key)));
}

Result<void> TableTopic::prepare(std::string_view key, const SourceRow* row,
                                 const RowEvent& event) {
  headers_.resize(1);
  headers_[0].value = event.op;
  if (row != nullptr && !row->marks.empty()) headers_.append_range(row->marks);
  record_ = {event.time, key,
             row != nullptr ? std::optional<std::string_view>(row->json) : std::nullopt, headers_};
  if (context_.shaper.is_identity() || (row == nullptr && context_.options.has_key_from)) return {};
  const auto shaped = context_.shaper.apply(record_, {topic_.name()});
  return shaped ? Result<void>() : fail(about_row(shaped.error()));
}

Result<void> TableTopic::send() {
  const auto partition = topic_.assign(record_, std::nullopt, {});
  if (!partition) return fail(about_row(partition.error()));
  return commits_.send(topic_, *partition, record_);
}

Result<void> TableTopic::send_and_remember() {
  if (std::exchange(held_since_, commits_.count) != commits_.count) held_.clear();
  held_[std::string(*record_.key)] = record_.value;
  return send();
}

Result<void> TableTopic::put(const SourceRow& row, const RowEvent& event) {
  TRY(prepare(row.key, &row, event));
  return send_and_remember();
}

Result<void> TableTopic::remove(std::string_view key, const RowEvent& event) {
  TRY(prepare(key, nullptr, event));
  return send_and_remember();
}

Result<void> TableTopic::refresh() {
  if (refreshed_at_ != commits_.count) TRY(rows_.refresh());
  refreshed_at_ = commits_.count;
  return {};
}

Result<bool> TableTopic::is_empty() {
  TRY(refresh());
  return rows_.read_all([](PartitionId, const RecordView&) { return false; });
}

Result<std::optional<std::string_view>> TableTopic::last_value(std::string_view key) {
  if (held_since_ == commits_.count)
    if (const auto held = held_.find(std::string(key)); held != held_.end())
      return std::optional<std::string_view>(held->second);
  TRY(refresh());
  return rows_.last_value(topic_.partition_for(key), key);
}

Result<bool> TableTopic::load(Share& share, const Comparison& with) {
  // The records of other topics may wait, so that a TRUNCATE of several tables stays whole.
  if (held_since_ == commits_.count || (share.count > 1 && commits_.holds_records()))
    TRY(commits_.commit());
  TRY(rows_.refresh());
  share = {share.number, share.count};
  return rows_.read_all([&](PartitionId partition, const RecordView& record) -> Result<bool> {
    const KeyHash key(*record.key);
    const bool is_home =
        topic_.partition_count() == 1 || partition == topic_.partition_for(record.key);
    if (!share.has(key) || (!is_home && !record.value)) return true;
    KeyIndex::Entry& entry = share.index.add(key);
    share.unseen -= is_live_key(entry) ? 1 : 0;
    if (is_home) {
      entry.state = record.value ? kKeyIsStored : kKeyIsDeleted;
      const bool counts = record.value && (!with.repeats_changes ||
                                           std::ranges::contains(*record.headers, with.event.op,
                                                                 &HeaderView::value));
      entry.number = counts ? hash_of_value(*record.value, *record.headers) : 0;
    } else if (entry.state == kKeyIsNew) {
      entry.state = kKeyIsMisplaced;
    }
    share.unseen += is_live_key(entry) ? 1 : 0;
    return !share.index.is_full();
  });
}

Result<bool> TableTopic::remove_absent(Share& share, const Comparison& with) {
  share.has_differences = share.unseen == 0 && !with.checks_keys;
  if (share.has_differences) return true;
  TRY(with.scan([&](const SourceRow& row) -> Result<void> {
    TRY(stop_at_signal());
    TRY(prepare(row.key, &row, with.event));
    const KeyHash key(*record_.key);
    if (!share.has(key) || share.index.is_full()) return {};
    KeyIndex::Entry* const entry = with.checks_keys ? &share.index.add(key) : share.index.find(key);
    share.has_differences |=
        entry == nullptr || entry->number != hash_of_value(*record_.value, headers_);
    if (entry == nullptr) return {};
    if (entry->state == kKeyIsInTable)
      return fail(about_row({Errc::kInvalid, 0, "several rows have this key"}));
    share.unseen -= is_live_key(*entry) ? 1 : 0;
    entry->state = kKeyIsInTable;
    return {};
  }));
  if (share.index.is_full() || share.unseen == 0) return !share.index.is_full();
  // The index has only hashes, so the keys come from a second read.
  TRY(rows_.read_all([&](PartitionId, const RecordView& record) -> Result<bool> {
    KeyIndex::Entry* const entry = share.index.find(KeyHash(*record.key));
    if (entry == nullptr || !is_live_key(*entry)) return true;
    entry->state = kKeyIsDeleted;
    TRY(remove(*record.key, with.event));
    if (commits_.is_full()) TRY(commits_.commit());
    return --share.unseen > 0;
  }));
  return true;
}

Result<void> TableTopic::put_differing(Share& share, const Comparison& with) {
  return with.scan([&](const SourceRow& row) -> Result<void> {
    TRY(stop_at_signal());
    TRY(prepare(row.key, &row, with.event));
    if (share.count > 1 || !share.index.empty()) {
      const KeyHash key(*record_.key);
      const KeyIndex::Entry* const entry = share.index.find(key);
      if (!share.has(key) ||
          (entry != nullptr && entry->number == hash_of_value(*record_.value, headers_)))
        return {};
    }
    TRY(send());
    return commits_.is_full() ? commits_.commit() : Result<void>();
  });
}

Result<void> TableTopic::preview(const Comparison& with) {
  return with.scan([&](const SourceRow& row) -> Result<void> {
    TRY(stop_at_signal());
    TRY(prepare(row.key, &row, with.event));
    return send();
  });
}

/// All tombstones come first. A retyped key, as from 1.5 to 1.50, is the same row in a replica, and
/// a new row may need the unique value of a deleted one.
Result<void> TableTopic::make_equal(const Comparison& with) {
  rows_.forget_offsets();
  Share share;
  for (std::uint32_t step = 0; step < 2 * share.count;) {
    share.number = step % share.count;
    TRY_ASSIGN(bool fits, step == 0 || share.count > 1 ? load(share, with) : true);
    if (fits && step < share.count) {
      TRY_ASSIGN(fits, remove_absent(share, with));
    } else if (fits && (share.count > 1 || share.has_differences)) {
      TRY(put_differing(share, with));
    }
    step = fits ? step + 1 : 0;
    if (!fits) share.count *= 2;
  }
  if (rows_.is_cut() && !topic_.config().compacts())
    context_.restarts.reporter().warning(
        fmt::format("topic '{}' has lost its oldest records, so their rows can get no tombstones",
                    topic_.name()),
        {"to keep each row, run: " +
         context_.producer.options().command(
             fmt::format("topics alter {} -c cleanup.policy=compact", topic_.name()))});
  return {};
}

}  // namespace spool
