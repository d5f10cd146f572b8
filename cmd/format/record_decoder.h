#pragma once
/// Applies --key-schema, --value-schema and the filters to the records that a command reads.

#include <string>
#include <utility>

#include "backend/partition_reader.h"
#include "format/printer.h"
#include "schema/serde.h"

namespace spool {

/// Not thread-safe.
class RecordDecoder {
 public:
  RecordDecoder(schema::Serdes serdes, const Printer& printer, bool skip_undecodable)
      : serdes_(std::move(serdes)), printer_(printer), skip_(skip_undecodable) {}

  /// The reader's current record in the form to print, valid until the next call. Null if it is
  /// filtered out or skipped. An error names the record.
  [[nodiscard]] Result<const RecordView*> select(const PartitionReader& reader) {
    if ((serdes_.key || serdes_.value) && !reader.batch().control()) return decode(reader);
    return printer_.wants(reader.record()) ? &reader.record() : nullptr;
  }

 private:
  [[nodiscard]] Result<const RecordView*> decode(const PartitionReader& reader);

  schema::Serdes serdes_;
  const Printer& printer_;
  const bool skip_;
  RecordView record_;
  std::string key_;
  std::string value_;
};

/// Points `data` at its JSON form in `json`, unless `serde` or `data` is null or decoding fails.
[[nodiscard]] Result<void> decode_in_place(schema::Serde* serde, std::string_view topic,
                                           const RecordView& record,
                                           std::optional<std::string_view>& data,
                                           std::string& json);

}  // namespace spool
