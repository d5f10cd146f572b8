#include "runtime/deferred_records.h"

#include <algorithm>

namespace spool {
namespace {

/// Reading a larger file costs about as much as the restart that deferring would save.
constexpr std::size_t kDeferredBytesMax = std::size_t{16} << 20;

}  // namespace

bool DeferredRecords::add(const ProducerRecord& record, Send send) {
  bytes_ += sizeof(Entry) + record.bytes();
  if (bytes_ > kDeferredBytesMax) return release() && send(record);
  Entry& entry = entries_.emplace_back(Entry{record, {}, {}, std::move(send)});
  entry.bytes.reserve(record.bytes());
  const auto copy = [&](std::optional<std::string_view> text) {
    const std::size_t at = entry.bytes.size();
    if (text) text = std::string_view(entry.bytes.append(*text)).substr(at);
    return text;
  };
  entry.record.key = copy(record.key);
  entry.record.value = copy(record.value);
  for (const HeaderView& header : record.headers)
    entry.headers.push_back({*copy(header.name), copy(header.value)});
  entry.record.headers = entry.headers;
  return true;
}

bool DeferredRecords::release() {
  const bool sent = std::ranges::all_of(entries_, [](const Entry& e) { return e.send(e.record); });
  drop();
  return sent;
}

void DeferredRecords::drop() {
  entries_.clear();
  bytes_ = 0;
  is_active_ = false;
}

}  // namespace spool
