#include "topic.h"

#include <map>
#include <set>

#include "record/builder.h"
#include "record/marker.h"

namespace spool::sim {

std::string make_batch(std::span<const Record> records, TimestampMs first, std::int64_t spacing_ms,
                       std::int64_t producer_id) {
  BatchBuilder builder;
  for (const Record& r : records)
    builder.add(first + spacing_ms * builder.count(),
                r.key.empty() ? std::nullopt : std::optional<std::string_view>(r.key), r.value);
  if (producer_id >= 0) builder.set_producer(producer_id, 0, 0);
  const MutableBytes sealed = must(builder.seal(Codec::kNone, nullptr));
  if (producer_id >= 0) set_transactional(sealed);
  return std::string(as_text(sealed));
}

std::string make_marker(std::int64_t producer_id, std::int16_t epoch, bool commit,
                        TimestampMs now) {
  return std::string(marker_batch({producer_id, epoch, 0, commit}, now).text());
}

BatchView view_of(const std::string& batch) {
  return {BatchHeader::decode(as_bytes(batch).data()), as_bytes(batch)};
}

MutableBytes bytes_of(std::string& batch) {
  return std::as_writable_bytes(std::span(batch));
}

void each_record(const std::string& batch, const std::function<void(const RecordView&)>& call) {
  static Decompressor decompressor;
  Buffer scratch;
  RecordIterator records = must(open_records(view_of(batch), decompressor, 1 << 20, scratch));
  while (const RecordView* record = records.next())
    call(*record);
}

std::vector<Record> committed_records(std::span<const std::string> batches) {
  std::vector<Record> out;
  std::map<std::int64_t, bool> commits;  // the next marker of each producer
  for (auto batch = batches.rbegin(); batch != batches.rend(); ++batch) {
    const BatchView view = view_of(*batch);
    const BatchHeader& h = view.header;
    if (h.count == 0) continue;
    if (h.control()) {
      commits[h.producer_id] = must(control_type(view)) == kControlCommit;
    } else if (!h.transactional() || commits[h.producer_id]) {
      each_record(*batch, [&](const RecordView& r) {
        out.push_back({std::string(r.key.value_or("")), std::string(*r.value), r.offset});
      });
    }
  }
  std::ranges::sort(out, {}, &Record::offset);
  return out;
}

std::size_t pick_cut(World& world, std::span<const std::string> batches) {
  std::size_t cut = world.pick<std::size_t>(0, batches.size() - 1);
  std::set<std::int64_t> losing_marker;
  for (std::size_t i = batches.size(); i-- > 0;) {
    const BatchHeader h = view_of(batches[i]).header;
    if (h.control() && i >= cut) losing_marker.insert(h.producer_id);
    if (h.control() && i < cut) losing_marker.erase(h.producer_id);
    if (!h.control() && i < cut && losing_marker.contains(h.producer_id)) {
      cut = i;
      i = batches.size();
      losing_marker.clear();
    }
  }
  return cut;
}

}  // namespace spool::sim
