#include "record/record_checksum.h"

#include <xxhash.h>

#include "record/batch.h"

namespace spool {

std::uint64_t record_checksum(const std::optional<std::string_view>& key,
                              const std::optional<std::string_view>& value) {
  const std::uint64_t seed = key ? XXH3_64bits(key->data(), key->size()) : 0;
  return value ? XXH3_64bits(value->data(), value->size()) - seed * 3 : ~seed;
}

std::uint64_t source_checksum(const RecordView& record) {
  return record_checksum(record.key, record.value) +
         static_cast<std::uint64_t>(record.timestamp.value());
}

Result<void> with_record(const BatchView& batch, Offset offset,
                         const std::function<void(const RecordView&)>& visit) {
  constexpr std::size_t kStoredBatchBytesMax = std::size_t{1} << 30;
  if (batch.header.base_offset > offset || batch.header.count == 0) return {};
  Decompressor decompressor;
  Buffer scratch;
  TRY_ASSIGN(RecordIterator records,
             open_records(batch, decompressor, kStoredBatchBytesMax, scratch));
  const RecordView* record = records.next();
  while (record != nullptr && record->offset < offset)
    record = records.next();
  if (record != nullptr && record->offset == offset) visit(*record);
  return {};
}

}  // namespace spool
