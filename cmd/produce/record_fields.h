#pragma once
/// What produce takes from a record's JSON value: --key-from, --timestamp-from and the encodings.

#include <cstdint>
#include <string>
#include <string_view>

#include "produce/produce_options.h"
#include "produce/record_encoder.h"

namespace spool {

/// Borrows everything. The framer names the record in messages.
class RecordFields {
 public:
  RecordFields(const ProduceOptions& options, const Framer& framer, RecordEncoder& encoder,
               bool quiet)
      : options_(options), framer_(framer), encoder_(encoder), quiet_(quiet) {}

  [[nodiscard]] bool applies() const {
    return options_.framing.schemas.any() || options_.key_from || options_.timestamp_from;
  }
  /// `record` borrows from this until the next call.
  [[nodiscard]] Result<void> apply(std::string_view topic, ProducerRecord& record);
  void warn_about(const ParsedRecord& parsed);
  /// At the end of the command.
  void report() const;

 private:
  [[nodiscard]] Result<TimestampMs> field_timestamp(std::string_view json);
  [[nodiscard]] Result<void> take_fields(std::string_view json, ProducerRecord& record);
  [[nodiscard]] Result<void> encode(std::string_view topic, ProducerRecord& record);

  const ProduceOptions& options_;
  const Framer& framer_;
  RecordEncoder& encoder_;
  const bool quiet_;
  std::string field_key_;
  std::int64_t untimed_ = 0;  ///< records kept although --timestamp-from failed
  bool warned_of_seconds_ = false;
};

}  // namespace spool
